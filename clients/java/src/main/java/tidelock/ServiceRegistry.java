package tidelock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Consumer;

/** The instances of a service. An instance is listed until it leaves or its session ends. */
public final class ServiceRegistry {
    private final Calls calls;
    private final Map<String, Object> at;

    /** Whether an instance accepts work. */
    public enum State {
        /** It accepts work. */
        UP,
        /** It finishes its current work and accepts no more. */
        DRAINING,
        /** It does not work, or has a state that this client does not know. */
        DOWN;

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
            super(calls, hold, true);
            this.member = member;
        }

        /**
         * Changes the instance's state.
         *
         * @param state the new state
         */
        public void update(State state) {
            change("state", state.name().toLowerCase(Locale.ROOT));
        }

        /**
         * Changes the instance's data.
         *
         * @param data at most 4,096 bytes
         */
        public void update(String data) {
            change("data", data);
        }

        /** Reports that the instance is healthy. It fails with {@code guard_failed} if the membership has ended. */
        public void heartbeat() {
            calls.call("registry.heartbeat", member, guard());
        }

        /** The guard protects a successor that has registered the same ID. */
        private void change(String field, String value) {
            calls.call("registry.update", Values.with(member, field, value), guard());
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
        var member = Values.with(at, "id", id);
        Long timeout = healthTimeout == null ? null : TimeUnit.MILLISECONDS.convert(healthTimeout);
        return new Acquirable<>(calls, "registry.join",
                Values.with(Values.with(member, "data", data), "health_timeout", timeout),
                reply -> new Membership(calls, reply.hold(), member)).acquire();
    }

    /** {@return all instances, sorted by ID} */
    public List<Member> members() {
        return list(calls::query);
    }

    /**
     * Reports the current instances, and then the new list after each change. Rapid changes are combined.
     *
     * @param listener receives all instances, sorted by ID
     * @return the follower, which runs until it is closed
     */
    public Follower follow(Consumer<List<Member>> listener) {
        var last = new AtomicReference<List<Member>>();
        return Follower.ofChanges(calls.engine(), at.get("path") + "/members", true, follower -> {
            var members = list(follower::query);
            if (!members.equals(last.getAndSet(members))) {
                follower.emit(listener, members);
            }
        });
    }

    private List<Member> list(BiFunction<String, Map<String, Object>, Object> query) {
        var members = new ArrayList<Member>();
        for (Object after = null;;) {
            var page = Values.map(query.apply("registry.list", Values.with(at, "after", after)));
            for (Object member : Values.list(page.get("members"))) {
                members.add(new Member(Values.text(member, "id"), Values.text(member, "data"),
                        State.of(Values.text(member, "state")), Values.number(member, "token")));
            }
            if (!Values.flag(page, "more")) {
                return List.copyOf(members);
            }
            after = page.get("after");
        }
    }
}
