package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.Diagnostic;
import javax.tools.DiagnosticCollector;
import javax.tools.JavaFileObject;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class IgnoredCopyTest {
    @Test
    void aStatementThatIgnoresACopyDoesNotCompile(@TempDir Path directory) throws IOException {
        Path source = Files.writeString(directory.resolve("Program.java"), """
                class Program {
                    void run(tidelock.Tidelock client, java.time.Duration time) {
                        var limited = client.mutex("/a").maxHold(time);
                        client.queue("/q").delay(time).add("item");
                        limited.delay(time);
                        client.withTimeout(time);
                        Runnable later = () -> { client.queue("/q").maxAttempts(1); };
                        limited.acquire();
                    }
                }
                """);
        var compiler = ToolProvider.getSystemJavaCompiler();
        var errors = new DiagnosticCollector<JavaFileObject>();
        try (var files = compiler.getStandardFileManager(null, null, null)) {
            compiler.getTask(null, files, errors, List.of("-proc:none", "-d", directory.toString()), null,
                    files.getJavaFileObjects(source)).call();
        }
        assertEquals(List.of(5L, 6L, 7L), errors.getDiagnostics().stream().map(Diagnostic::getLineNumber).toList());
    }
}
