package tidelock;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The options of writes. Each is a map with the protocol's option names, and a write accepts several. */
public final class WriteOptions {
    private WriteOptions() { }

    /** {@return the option that also creates missing parents} */
    public static Map<String, Object> parents() {
        return Map.of("parents", true);
    }

    /** {@return the option that deletes the new node when the session ends} */
    public static Map<String, Object> ephemeral() {
        return Map.of("ephemeral", true);
    }

    /** {@return the option that appends an increasing number to the new node's path} */
    public static Map<String, Object> sequential() {
        return Map.of("sequential", true);
    }

    /** {@return the option that deletes the new node together with its last child} */
    public static Map<String, Object> container() {
        return Map.of("container", true);
    }

    /**
     * {@return the option that deletes the new node when it has no children and is left unchanged}
     *
     * @param ttl how long the node may stay unchanged
     */
    public static Map<String, Object> ttl(Duration ttl) {
        return Map.of("ttl_ms", Math.max(1, Calls.millis(ttl)));
    }

    /**
     * {@return the option that makes a set or delete fail with {@code bad_version} if the node was changed}
     *
     * @param version the version that the node must have
     */
    public static Map<String, Object> version(long version) {
        return Map.of("version", version);
    }

    /**
     * {@return the option that makes a waiting recipe call fail with {@code timeout}}
     *
     * @param wait the longest wait
     */
    public static Map<String, Object> waitAtMost(Duration wait) {
        return Calls.waiting(wait);
    }

    /**
     * {@return the option that exempts a write from the grants of its thread or view, and from the client's losses}
     * Use it for cleanup that must also happen after a loss. Explicit guards still apply.
     */
    public static Map<String, Object> unguarded() {
        return Map.of(View.OPT_OUT, true);
    }

    static TidelockException missingGuard() {
        return Values.rejected("a guard or another write option is null or empty: check that the lock was acquired, "
                + "or pass WriteOptions.unguarded() to write without a guard");
    }

    /** Combines options. Guards add up, so that a write under two locks depends on both. */
    static Map<String, Object> merge(Map<String, Object>[] options) {
        if (options == null) {
            throw missingGuard();
        }
        if (options.length == 1) {
            guardsOf(options[0]);
            return options[0];
        }
        var all = new HashMap<String, Object>();
        for (var some : options) {
            List<Object> guards = guardsOf(some);
            Object earlier = all.get("guard");
            all.putAll(some);
            if (earlier != null && !guards.isEmpty()) {
                guards.addAll(0, Prefix.listOf(earlier));
                all.put("guard", guards);
            }
        }
        return all;
    }

    private static List<Object> guardsOf(Map<String, Object> options) {
        if (options != null && !options.containsKey("guard")) {
            return List.of();
        }
        List<Object> guards = Prefix.listOf(options == null ? null : options.get("guard"));
        if (guards.isEmpty() || guards.contains(null) || guards.contains(false)) {
            throw missingGuard();
        }
        return guards;
    }
}
