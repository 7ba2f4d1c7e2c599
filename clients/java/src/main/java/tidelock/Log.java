package tidelock;

import java.lang.System.Logger.Level;
import java.util.concurrent.TimeUnit;

/** Passes a client's events to the System.Logger in order, on a thread that holds no lock. */
final class Log {
    /** Further events are dropped until the logger catches up. */
    private static final int QUEUE_MAX = 1024;

    /** The address of the current or last connection attempt. */
    volatile String server = "";
    final Outbox outbox = new Outbox("tidelock-log", QUEUE_MAX);
    private final Prefix prefix;

    Log(Prefix prefix) {
        this.prefix = prefix;
    }

    /** The fields alternate between names and values. */
    void event(Level level, String event, Object... fields) {
        var format = new StringBuilder(event + " server={0}");
        Object[] values = new Object[1 + fields.length / 2];
        values[0] = server;
        for (int i = 1; i < values.length; i++) {
            format.append(' ').append(fields[2 * i - 2]).append("={").append(i).append('}');
            String value = String.valueOf(fields[2 * i - 1]).replaceAll("\\p{Cc}", " "); // may have an item's data
            values[i] = fields[2 * i - 2].equals("path") ? prefix.strip(value) : value;
        }
        outbox.execute(() -> write(level, format.toString(), values));
    }

    private static void write(Level level, String format, Object[] values) {
        try {
            System.getLogger("tidelock").log(level, format, values);
        } catch (RuntimeException e) {
            return; // there is nowhere to report a failure of the logger
        }
    }

    void retrying(Level level, String operation, String path, Throwable cause, long delayNanos) {
        event(level, "retrying", "operation", operation, "path", path == null ? "" : path, "cause", textOf(cause),
                "delay_ms", TimeUnit.NANOSECONDS.toMillis(delayNanos));
    }

    static String textOf(Throwable failure) {
        return failure instanceof TidelockException ? failure.getMessage() : failure.toString();
    }
}
