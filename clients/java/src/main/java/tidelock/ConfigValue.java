package tidelock;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** A configuration value with numbered versions and a history. Reading and following it needs no session. */
public final class ConfigValue {
    private final Calls calls;
    private final Map<String, Object> at;

    /**
     * One version of the value.
     *
     * @param data the value
     * @param version its number, starting at 1
     * @param zxid the transaction that stored it
     * @param time when it was stored
     * @param skipped for a follower: versions before this one were discarded before they could be delivered
     * @param anew for a follower: the value was deleted or restored from a backup, so numbers may repeat
     */
    public record Version(byte[] data, long version, long zxid, Instant time, boolean skipped, boolean anew) {
        private static Version of(Object found, boolean skipped, boolean anew) {
            return new Version(Values.bytes(found, "data"), Values.number(found, "version"),
                    Values.number(found, "zxid"), Instant.ofEpochMilli(Values.number(found, "time")), skipped, anew);
        }

        /** {@return the value, decoded as UTF-8} */
        public String text() {
            return new String(data, StandardCharsets.UTF_8);
        }
    }

    ConfigValue(Calls calls, Map<String, Object> at) {
        this.calls = calls;
        this.at = at;
    }

    /** {@return the latest version, or nothing if no value was stored} */
    public Optional<Version> get() {
        return Optional.ofNullable(calls.query("config.get", at)).map(found -> Version.of(found, false, false));
    }

    /**
     * {@return an earlier version} If it is no longer retained, the call is refused with the code {@code not_kept}.
     *
     * @param version its number
     */
    public Version get(long version) {
        return Version.of(calls.query("config.get", Values.with(at, "version", version)), false, false);
    }

    /**
     * Stores a new version.
     *
     * @param data a String, byte[] or ByteBuffer of at most 1,000,000 bytes
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     * @return the new version's number
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final long put(Object data, Map<String, Object>... guards) {
        return store("config.put", Values.with(at, "data", data), WriteOptions.merge(guards));
    }

    /**
     * Stores a new version unless another client was faster, in which case it is refused with the code
     * {@code conflict}.
     *
     * @param latest the number of the latest version, or 0 if no value may exist yet
     * @param data as for {@link #put}
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     * @return the new version's number
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final long putIfVersion(long latest, Object data, Map<String, Object>... guards) {
        return store("config.put", Values.with(Values.with(at, "data", data), "version", latest),
                WriteOptions.merge(guards));
    }

    /**
     * Stores an earlier version's value as a new version.
     *
     * @param version the earlier version's number
     * @return the new version's number
     */
    public long rollback(long version) {
        return store("config.rollback", Values.with(at, "version", version), Map.of());
    }

    private long store(String function, Map<String, Object> args, Map<String, Object> options) {
        return Values.number(calls.call(function, args, options), "version");
    }

    /**
     * Delivers the latest version, if there is one, and then every new version in order.
     *
     * @param listener receives the versions
     * @return the follower, which runs until it is closed
     */
    public Follower follow(Consumer<Version> listener) {
        return Follower.ofChanges(calls.engine(), (String) at.get("path"), "", false, new Position(listener));
    }

    /** Remembers the version that a follower has delivered last. */
    private final class Position implements Consumer<Follower> {
        private final Consumer<Version> listener;
        private Map<String, Object> after;

        Position(Consumer<Version> listener) {
            this.listener = listener;
        }

        @Override
        public void accept(Follower follower) {
            if (after == null) {
                Object latest = follower.query("config.get", at);
                after = Values.with(at, "after", 0);
                if (latest != null) {
                    deliver(follower, Version.of(latest, false, false));
                }
                return;
            }
            for (boolean more = true; more;) {
                Object page = follower.query("config.history", after);
                boolean first = true;
                for (Object found : Values.list(Values.map(page).get("versions"))) {
                    deliver(follower, Version.of(found, first && Values.flag(page, "skipped"),
                            first && Values.flag(page, "anew")));
                    first = false;
                }
                more = Values.flag(page, "more");
            }
        }

        private void deliver(Follower follower, Version version) {
            after = Map.of("path", at.get("path"), "after", version.version(), "zxid", version.zxid());
            follower.emit(listener, version);
        }
    }
}
