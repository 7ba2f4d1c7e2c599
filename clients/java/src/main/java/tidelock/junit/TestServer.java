package tidelock.junit;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import tidelock.Tidelock;
import tidelock.TidelockBuilder;

/**
 * A {@code tidelockd --dev} process with a free loopback port and a temporary data directory. The system property
 * {@code tidelockd} or the environment variable {@code TIDELOCKD} names the binary. By default it comes from the PATH,
 * from a {@code .venv} or {@code node_modules} directory of the project, or from {@code /usr/local/bin}.
 */
public final class TestServer implements AutoCloseable {
    private static final Duration WAIT_MAX = Duration.ofSeconds(30);
    private static final Pattern LISTENING = Pattern.compile("listening.* client=(\\S+)\\s");

    private final Path directory; // null if the server is attached
    private final List<String> flags;
    private final Thread exitHook = new Thread(this::remove);
    private volatile Process process;
    private String address = "127.0.0.1:0";
    private String access;

    private TestServer(Path directory, List<String> flags) {
        this.directory = directory;
        this.flags = flags;
    }

    /**
     * Starts a server and waits until it listens. If there are no flags and {@code TIDELOCK_TEST_SERVER} is set, it
     * {@linkplain #attach attaches} to that address instead, with the access file {@code TIDELOCK_TEST_ACCESS}.
     *
     * @param flags additional flags for tidelockd
     * @return the server
     */
    public static TestServer start(String... flags) {
        String running = System.getenv().getOrDefault("TIDELOCK_TEST_SERVER", "");
        if (flags.length == 0 && !running.isEmpty()) {
            return attach(running, System.getenv("TIDELOCK_TEST_ACCESS"));
        }
        TestServer server;
        try {
            server = new TestServer(Files.createTempDirectory("tidelock-"), List.of(flags));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Runtime.getRuntime().addShutdownHook(server.exitHook);
        try {
            server.restart();
        } catch (RuntimeException e) {
            server.close();
            throw e;
        }
        return server;
    }

    /**
     * Uses a running server, for example in a container. The server keeps its data, and cannot be stopped.
     *
     * @param address the server's address, as HOST:PORT
     * @param access an administrator's access file, or null if the server is not secured
     * @return the server
     */
    public static TestServer attach(String address, String access) {
        var server = new TestServer(null, List.of());
        server.address = address;
        server.access = access;
        return server;
    }

    /** {@return the server's address, as HOST:PORT} */
    public String address() {
        return address;
    }

    /** {@return a builder for a client of this server, which ignores the TIDELOCK environment variables} */
    public TidelockBuilder builder() {
        return Tidelock.builder().plaintext().access(access).servers(address);
    }

    /** {@return a builder for a client with every permission, even if the server requires authentication} */
    public TidelockBuilder admin() {
        if (directory == null) {
            return builder();
        }
        return Tidelock.builder().plaintext().servers("unix:" + directory.resolve("data/admin.sock"));
    }

    /**
     * Ends a client's session, and waits until that client has noticed it. Its grants are then lost, and its locks are
     * free after their lock delay.
     *
     * @param client a client of this server that has a session
     */
    public void expireSession(Tidelock client) {
        long session = client.sessionId();
        if (session == 0) {
            throw new IllegalStateException("the client has no session to expire");
        }
        try (var admin = admin().withoutSession().connect()) {
            admin.read("session.end", session);
        }
        await(() -> client.sessionId() != session, "the client did not notice in time that its session had ended");
    }

    /** Kills the server, as a crash would. Its data is kept for {@link #restart}. */
    public void stop() {
        if (directory == null) {
            throw new IllegalStateException(
                    "an attached server cannot be stopped: run this test without TIDELOCK_TEST_SERVER");
        }
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }

    /** Stops the server if it is running, and starts it with the same address and data. */
    public void restart() {
        stop();
        String binary = findBinary();
        var command = new ArrayList<>(List.of(binary, "--dev", "--client", address, "--admin", "off",
                "--data", directory.resolve("data").toString()));
        command.addAll(flags);
        try {
            process = new ProcessBuilder(command).redirectErrorStream(true)
                    .redirectOutput(directory.resolve("log").toFile()).start();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot run " + binary + ": install it, set TIDELOCKD to its path, "
                    + "or set TIDELOCK_TEST_SERVER to the address of a running server", e);
        }
        await(() -> !process.isAlive() || LISTENING.matcher(log()).find(), "tidelockd did not start");
        var listening = LISTENING.matcher(log());
        if (!listening.find()) {
            throw new IllegalStateException("tidelockd has exited:\n" + log());
        }
        address = listening.group(1);
    }

    private static String findBinary() {
        String named = System.getProperty("tidelockd", System.getenv().getOrDefault("TIDELOCKD", ""));
        if (!named.isEmpty()) {
            return named;
        }
        var places = new ArrayList<>(List.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator)));
        for (Path above = Path.of("").toAbsolutePath(); above != null; above = above.getParent()) {
            places.add(above.resolve(".venv/bin").toString());
            places.add(above.resolve("node_modules/.bin").toString());
        }
        places.add("/usr/local/bin");
        return places.stream().map(place -> new File(place, "tidelockd"))
                .filter(file -> file.isFile() && file.canExecute())
                .map(File::getAbsolutePath).findFirst().orElse("tidelockd");
    }

    /** {@return what the server has logged since its last start, or nothing if the server is attached} */
    public String log() {
        if (directory == null) {
            return "";
        }
        try {
            return new String(Files.readAllBytes(directory.resolve("log")), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void await(BooleanSupplier condition, String failure) {
        long deadline = System.nanoTime() + WAIT_MAX.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(failure + " within " + WAIT_MAX.toSeconds() + " seconds:\n" + log());
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
        }
    }

    /** Kills the server and deletes its data, unless the server is attached. */
    @Override
    public void close() {
        if (Runtime.getRuntime().removeShutdownHook(exitHook)) {
            remove();
        }
    }

    private void remove() {
        stop();
        try (var files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
