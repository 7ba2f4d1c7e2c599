import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Set;
import java.util.logging.Logger;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs JUnit tests and prints their results as TAP. */
public final class TapRunner implements TestExecutionListener {
    private static final Logger LOGGER = Logger.getLogger("tidelock");

    private int count;
    private boolean failed;

    private TapRunner() { }

    /**
     * Runs the tests, several classes at a time.
     *
     * @param args the directory of the test classes
     */
    public static void main(String[] args) {
        LOGGER.setUseParentHandlers(false); // the tests cause warnings on purpose
        var runner = new TapRunner();
        LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClasspathRoots(Set.of(Path.of(args[0]))))
                .configurationParameter("junit.jupiter.execution.timeout.default", "60s")
                .configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
                .configurationParameter("junit.jupiter.execution.parallel.mode.classes.default", "concurrent")
                .configurationParameter("junit.jupiter.execution.parallel.config.strategy", "fixed")
                .configurationParameter("junit.jupiter.execution.parallel.config.fixed.parallelism", "4")
                .build(), runner);
        System.out.println("1.." + runner.count);
        System.exit(runner.failed || runner.count == 0 ? 1 : 0);
    }

    @Override
    public synchronized void executionFinished(TestIdentifier test, TestExecutionResult result) {
        boolean passed = result.getStatus() == TestExecutionResult.Status.SUCCESSFUL;
        if (!test.isTest() && passed) {
            return;
        }
        failed |= !passed;
        String name = test.getSource().orElse(null) instanceof MethodSource method
                ? method.getJavaClass().getSimpleName() + ": " + method.getMethodName() : test.getDisplayName();
        System.out.println((passed ? "ok " : "not ok ") + ++count + " - " + name);
        result.getThrowable().ifPresent(failure -> {
            var trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            trace.toString().lines().filter(line -> !line.matches("\\s+at (org\\.junit|java\\.base).*"))
                    .forEach(line -> System.out.println("# " + line));
        });
    }

    @Override
    public synchronized void executionSkipped(TestIdentifier test, String reason) {
        System.out.println("ok " + ++count + " - " + test.getDisplayName() + " # SKIP " + reason);
    }
}
