package tidelock;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;

/** The instances of a service. An instance is listed until it leaves or its session ends. */
public final class ServiceRegistry {
    static final GrantKind KIND = GrantKind.of(new Ending("registry.leave", "left", Ending.OnFullDisk.DELETE_NODES),
            GrantKind.Trait.IMMEDIATE, GrantKind.Trait.SHARED);

    final Calls calls;
    final Map<String, Object> at;

    /** Whether an instance accepts work. */
    public enum State {
        /** It accepts work. */
        UP,
        /** It finishes its current work and accepts no more. */
        DRAINING,
        /** It does not work, or has a state that this client does not know. */
        DOWN;

        String text() {
            return name().toLowerCase(Locale.ROOT);
        }

        private static State of(String text) {
            return text.equals("up") ? UP : text.equals("draining") ? DRAINING : DOWN;
        }
    }

    /**
     * One instance.
     *
     * @param id its unique name
     * @param data what it has published, such as its address
     * @param state whether it accepts work
     * @param token increases each time the ID is registered
     */
    public record Member(String id, String data, State state, long token) { }

    /** This client's entry. Releasing it leaves the registry. */
    public static final class Membership extends Tidelock.Grant {
        private final Map<String, Object> member;

        private Membership(Calls calls, Hold hold, Map<String, Object> member) {
            super(calls, hold);
            this.member = member;
        }

        /**
         * Changes the instance's state.
         *
         * @param state the new state
         */
        public void update(State state) {
            change(Map.of("state", state.text()));
        }

        /**
         * Changes the instance's data.
         *
         * @param data at most 4,096 bytes
         */
        public void update(String data) {
            change(Values.with(Map.of(), "data", data));
        }

        /** Reports that the instance is healthy. It fails with {@code guard_failed} if the membership has ended. */
        public void heartbeat() {
            calls.upkeep("registry.heartbeat", member, guard());
        }

        /** The guard protects a successor that has registered the same ID. */
        void change(Map<String, Object> fields) {
            var args = new HashMap<>(member);
            args.putAll(fields);
            calls.upkeep("registry.update", args, guard());
        }
    }

    ServiceRegistry(Calls calls, Map<String, Object> at) {
        this.calls = calls;
        this.at = at;
    }

    /**
     * Registers an instance as {@link State#UP}. If another session has the ID, the call is refused with the code
     * {@code taken}.
     *
     * @param id a unique name without a slash
     * @param data at most 4,096 bytes, such as an address
     * @return the membership
     */
    public Membership join(String id, String data) {
        return join(id, data, null);
    }

    /**
     * Registers an instance that is marked {@link State#DOWN} unless it keeps calling {@link Membership#heartbeat}.
     *
     * @param id a unique name without a slash
     * @param data at most 4,096 bytes, such as an address
     * @param healthTimeout the longest time between two heartbeats, or null for no limit
     * @return the membership
     */
    public Membership join(String id, String data, Duration healthTimeout) {
        return join(joinArgs(id, data, healthTimeout), Acquirable::acquire);
    }

    /**
     * Registers an instance in the background, and again whenever its membership is lost.
     *
     * @param id a unique name without a slash
     * @param data at most 4,096 bytes, such as an address
     * @return the registration, which runs until it is closed
     */
    public Registration register(String id, String data) {
        return register(id, data, null);
    }

    /**
     * Like {@link #register(String, String)}, for an instance that keeps calling {@link Registration#heartbeat}.
     *
     * @param id a unique name without a slash
     * @param data at most 4,096 bytes, such as an address
     * @param healthTimeout the longest time between two heartbeats, or null for no limit
     * @return the registration, which runs until it is closed
     */
    public Registration register(String id, String data, Duration healthTimeout) {
        if (id == null || id.contains("/")) {
            throw Values.rejected("a member's ID must be a name without a slash");
        }
        return Registration.start(this, joinArgs(id, data, healthTimeout));
    }

    private Map<String, Object> joinArgs(String id, String data, Duration healthTimeout) {
        return Values.with(Values.with(Values.with(at, "id", id), "data", data),
                "health_timeout", healthTimeout == null ? null : Calls.millis(healthTimeout));
    }

    Membership join(Map<String, Object> args, Function<Acquirable<Membership>, Membership> acquire) {
        var member = Values.with(at, "id", args.get("id"));
        var source = new Acquirable<>(calls, KIND, "registry.join", args, hold -> new Membership(calls, hold, member));
        try {
            return acquire.apply(source);
        } catch (TidelockException.Refused e) {
            if (!"taken".equals(e.code()) || !calls.engine().sessions.hasAnyExpired() || !removeOwn(member)) {
                throw e;
            }
            return acquire.apply(source);
        }
    }

    /**
     * Removes a member that an expired session of this client has left behind, and returns whether the ID may be free
     * now. The token keeps it from removing any other member.
     */
    private boolean removeOwn(Map<String, Object> member) {
        Object found = calls.query("registry.get", member);
        if (found != null && calls.engine().sessions.hasExpired(Values.number(found, "session"))) {
            calls.upkeep("registry.leave", Values.with(member, "token", Values.number(found, "token")), Map.of());
            return true;
        }
        return found == null;
    }

    /** {@return all instances, sorted by ID} */
    public List<Member> members() {
        return Listing.query(calls, "registry.list", at, "members").stream().map(ServiceRegistry::memberOf).toList();
    }

    /**
     * Reports the current instances, and then the new list after each change. Rapid changes are combined.
     *
     * @param listener receives all instances, sorted by ID
     * @return the follower, which runs until it is closed
     */
    public Follower follow(Consumer<List<Member>> listener) {
        var last = new AtomicReference<List<Member>>();
        var copy = new MemberList(this);
        return Follower.ofChanges(calls.engine(), (String) at.get("path"), "/members", true, follower -> {
            var members = copy.refresh(follower);
            if (!members.equals(last.getAndSet(members))) {
                follower.emit(listener, members);
            }
        });
    }

    static Member memberOf(Object member) {
        return new Member(Values.text(member, "id"), Values.text(member, "data"),
                State.of(Values.text(member, "state")), Values.number(member, "token"));
    }
}
