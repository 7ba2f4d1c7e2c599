package tidelock;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * The grants, of any client, under which each thread works. {@link Fence} covers the writes of all other threads.
 *
 * <ol>
 * <li>A blocking acquisition guards its thread until the grant is released. Any thread may release it, because
 *     applications hand permits and claims to other threads. A release by the grant's loss callback does not count,
 *     because the work may still be running.
 * <li>A block, which is {@link Tidelock.Grant#call} or a leader's task, guards its thread until it ends. Only a release
 *     on that thread lifts the guard earlier, and only if the grant was not lost.
 * <li>Loops, listeners and continuations inherit the entries of the thread that starts them. An inherited entry only
 *     adds refusals: once its grant was taken away, writes fail, except in a block that began after its end.
 * </ol>
 */
final class Scope {
    /** Null while the thread has no entry. */
    private static final ThreadLocal<Frame> FRAME = new ThreadLocal<>();
    private static final ThreadLocal<Hold> REPORTED_LOSS = new ThreadLocal<>();

    /** A thread's entries, innermost last. A pooled thread has a new ID for each task. */
    private record Frame(Object id, List<Entry> entries) { }

    /** One thread's work under one grant. */
    static final class Entry {
        final Tidelock.Grant grant;
        final Thread thread = Thread.currentThread();
        final boolean isBlock;
        private final Object frame = FRAME.get().id;
        /** The outer entries that do not apply while this one lasts. */
        private volatile List<Entry> replaced = List.of();
        /** The holder has ended the grant, so only a loss still fails a write. */
        private volatile boolean isLifted;
        /** The thread has moved on to the code that follows the work. */
        private volatile boolean hasEnded;

        private Entry(Tidelock.Grant grant, boolean isBlock) {
            this.grant = grant;
            this.isBlock = isBlock;
        }

        private boolean isOwn() {
            return frame == FRAME.get().id;
        }

        private void end(boolean lifts) {
            isLifted |= lifts;
            hasEnded = true;
            replaced = List.of();
        }

        /** A thread that drives two clients, as in a test, may take over a lock that one of them no longer has. */
        private boolean isReplaceable(Engine engine) {
            return hasEnded || grant.calls.engine() != engine
                    && (grant.isReleasedHere() || !isBlock && grant.error() != null);
        }

        private boolean isTakenAway() {
            return !grant.held() && (!isLifted || grant.error() != null || grant.hold.isHandedOver);
        }
    }

    private Scope() { }

    static Entry enter(Tidelock.Grant grant, boolean isBlock) {
        if (FRAME.get() == null) {
            FRAME.set(new Frame(new Object(), new ArrayList<>(2)));
        }
        var entry = new Entry(grant, isBlock);
        List<Entry> outer = FRAME.get().entries;
        if (!outer.isEmpty()) {
            entry.replaced = outer.stream().filter(each -> each.isReplaceable(grant.calls.engine())).toList();
        }
        outer.add(entry);
        grant.hold.entries.add(entry);
        return entry;
    }

    static void leave(Entry block) {
        block.end(block.grant.held() || block.grant.isReleasedHere());
        block.grant.hold.entries.remove(block);
        prune();
    }

    /** Records that the calling thread ends the grant. */
    static void released(Hold hold) {
        for (Entry entry : hold.entries) {
            if (entry.isBlock) {
                entry.isLifted |= entry.thread == Thread.currentThread() && !entry.grant.isReleasedElsewhere();
            }
        }
        committed(hold);
    }

    /** Ends the guard of a blocking acquisition, but not that of a block. */
    static void committed(Hold hold) {
        for (Entry entry : hold.entries) {
            if (!entry.isBlock && REPORTED_LOSS.get() != hold) {
                entry.end(true);
            }
        }
        prune();
    }

    /** A thread that closes a client has finished with its acquisitions, and may continue with another client. */
    static void closed(Engine engine) {
        prune().stream().filter(entry -> !entry.isBlock && entry.isOwn() && entry.grant.calls.engine() == engine)
                .forEach(entry -> entry.end(false));
        prune();
    }

    private static List<Entry> prune() {
        Frame frame = FRAME.get();
        if (frame == null) {
            return List.of();
        }
        if (frame.entries.removeIf(entry -> entry.hasEnded && entry.isOwn()) && frame.entries.isEmpty()) {
            FRAME.remove(); // a pooled thread must not keep the client in memory
        }
        return frame.entries;
    }

    /** Runs a loss callback. */
    static void reportLoss(Hold hold, Runnable callback) {
        REPORTED_LOSS.set(hold);
        try {
            callback.run();
        } finally {
            REPORTED_LOSS.remove();
        }
    }

    /** Returns a task for one of the client's pooled threads, whose grants must not guard the next task. */
    static Runnable isolating(Runnable task) {
        return () -> {
            try {
                task.run();
            } finally {
                FRAME.remove();
            }
        };
    }

    /** Returns a wrapper for tasks of the client's threads, which then run under the calling thread's grants. */
    static UnaryOperator<Runnable> inheritance() {
        List<Entry> inherited = FRAME.get() == null ? List.of() : current(null).stream()
                .filter(entry -> !entry.hasEnded || entry.isTakenAway()).toList();
        return inherited.isEmpty() ? UnaryOperator.identity() : task -> () -> {
            FRAME.set(new Frame(new Object(), new ArrayList<>(inherited)));
            task.run();
        };
    }

    /** Returns the entries that apply to the requests of a client, or with null to those of all clients. */
    private static List<Entry> current(Engine engine) {
        List<Entry> all = prune();
        if (all.size() < 2) {
            return all;
        }
        var current = new ArrayList<>(all);
        all.stream().flatMap(entry -> entry.replaced.stream())
                .filter(outer -> engine == null ? outer.hasEnded : outer.isReplaceable(engine))
                .forEach(current::remove);
        return current;
    }

    /** Fails if a grant was taken away. An acquisition is not failed by the entries that it will replace. */
    static void check(Engine engine, boolean acquires) {
        for (Entry entry : current(engine)) {
            if (entry.isTakenAway() && !(acquires && entry.isReplaceable(engine))
                    && engine.mayShareCluster(entry.grant.calls.engine())) {
                throw refusal(engine, entry.grant);
            }
        }
    }

    /** Returns the entries on which a request depends. */
    static List<Entry> active(Engine engine) {
        return FRAME.get() == null ? List.of() : current(engine).stream()
                .filter(entry -> !entry.isLifted && engine.mayShareCluster(entry.grant.calls.engine())).toList();
    }

    static TidelockException refusal(Engine engine, Tidelock.Grant grant) {
        return engine.stopping ? Engine.closed() : TidelockException.of("guard_failed", "this call runs under a grant "
                + "that has ended (" + grant.lossError().getMessage() + "). For cleanup after a loss, pass "
                + "WriteOptions.unguarded()");
    }

    /** Adds the guards of the thread's own grants of this client, and returns the other grants. */
    static List<Hold> addGuards(Engine engine, List<Entry> entries, Set<Object> guards) {
        var others = new ArrayList<Hold>();
        Frame frame = FRAME.get(); // null if another thread has just released the last grant
        for (Entry entry : entries) {
            if ((frame == null || entry.isOwn()) && entry.grant.calls.engine() == engine) {
                guards.addAll(entry.grant.guards());
            } else {
                others.add(entry.grant.hold);
            }
        }
        return others;
    }
}
