package tidelock;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Supplier;

/**
 * The options of a client, combined with the environment.
 *
 * @param tls a comma-separated list of PEM files, used if the access file has no certificates
 * @param defaultServers the servers to use if neither the application nor the access file lists any
 * @param credentials replaces access and tls unless it is null
 */
record Settings(String servers, String access, String tls, String defaultServers, String cluster, String name,
        long sessionMs, SessionMode mode, boolean ignoreDistance, Supplier<String> credentials, Prefix prefix,
        Telemetry telemetry, long leaseMs) {
    private static final int NAME_LENGTH_MAX = 63;

    /** When the client opens sessions. */
    enum SessionMode { NEVER, ONCE, AFTER_EACH_EXPIRY }

    boolean reopens() {
        return mode == SessionMode.AFTER_EACH_EXPIRY;
    }

    /** Returns an environment variable without the quotes that an environment file can leave around it, or null. */
    static String variable(String name) {
        String value = System.getenv(name);
        return value == null ? null : first(value.replace("\ufeff", "").strip().replaceFirst("^([\"'])(.*)\\1$", "$2"));
    }

    /** Returns the first value that is set, or null. */
    static String first(String... values) {
        for (String value : values) {
            if (value != null && !value.isBlank()) {
                return value;
            }
        }
        return null;
    }

    /** Returns the name that operators see, by default program@host:pid. */
    String clientName() {
        String full = name;
        if (full == null) {
            String command = first(System.getProperty("sun.java.command"), "java").strip().split(" ")[0];
            String program = command.replaceFirst("\\.(jar|java)$", "").replaceFirst(".*[/\\\\]", "");
            String process = "@" + cut(hostName(), 32) + ":" + ProcessHandle.current().pid();
            full = program.substring(Math.max(0, program.length() + process.length() - NAME_LENGTH_MAX)) + process;
        }
        return cut(full.replaceAll("[^ -~]", "?"), NAME_LENGTH_MAX);
    }

    private static String cut(String text, int length) {
        return text.substring(0, Math.min(text.length(), length));
    }

    private static String hostName() {
        var linux = Path.of("/proc/sys/kernel/hostname"); // avoids a DNS lookup, which can take seconds
        try {
            return Files.isReadable(linux) ? Files.readAllLines(linux).get(0)
                    : InetAddress.getLocalHost().getHostName();
        } catch (IOException e) {
            return "unknown";
        }
    }
}
