package tidelock;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/**
 * The grants that guard each thread's writes through one client.
 *
 * <ol>
 * <li>A blocking acquisition guards its thread until the grant is released. Any thread may release it, because
 *     applications hand permits and claims to other threads. A release by the grant's loss callback does not count,
 *     because the work may still be running.
 * <li>A block, which is {@link Tidelock.Grant#call} or a leader's task, guards its thread until it ends. Only a release
 *     on that thread lifts the guard earlier, and only if the grant was not lost.
 * <li>A loop's threads inherit the entries of the thread that starts it. After a loss, those fail for good.
 * </ol>
 */
final class Scope {
    static final String UNGUARDED = "(unguarded)";

    /** Innermost last, or null. */
    private final ThreadLocal<List<Entry>> entries = new ThreadLocal<>();
    private final ThreadLocal<Hold> reportedLoss = new ThreadLocal<>();

    /** One thread's work under one grant. */
    static final class Entry {
        final Tidelock.Grant grant;
        final Thread thread = Thread.currentThread();
        final boolean isBlock;
        /** The holder has ended the grant, so only a loss still fails a write. */
        volatile boolean isLifted;
        /** The thread has moved on to the code that follows the work. */
        volatile boolean hasEnded;

        private Entry(Tidelock.Grant grant, boolean isBlock) {
            this.grant = grant;
            this.isBlock = isBlock;
        }

        private boolean isObsolete() {
            return hasEnded && thread == Thread.currentThread();
        }

        /** Returns whether the grant guards the caller's writes. Fails if they must not be sent. */
        private boolean guards() {
            if (grant.held()) {
                return !isLifted;
            }
            if (isLifted && grant.error() == null) {
                return false;
            }
            throw grant.calls.engine().stopping ? Engine.closed() : TidelockException.of("guard_failed",
                    "this thread works under a grant that has ended (" + grant.lossError().getMessage() + "). Release "
                    + "the grant before you continue, or pass WriteOptions.unguarded() for cleanup after a loss");
        }
    }

    Entry enter(Tidelock.Grant grant, boolean isBlock) {
        var entry = new Entry(grant, isBlock);
        if (entries.get() == null) {
            entries.set(new ArrayList<>(2));
        }
        entries.get().add(entry);
        grant.hold.entries.add(entry);
        return entry;
    }

    void leave(Entry block) {
        block.isLifted |= block.grant.held();
        block.hasEnded = true;
        block.grant.hold.entries.remove(block);
        prune();
    }

    /** Records that the calling thread ends the grant. */
    void released(Hold hold) {
        for (Entry entry : hold.entries) {
            if (entry.isBlock) {
                entry.isLifted |= entry.thread == Thread.currentThread() && !entry.grant.isReleasedElsewhere();
            }
        }
        committed(hold);
    }

    /** Ends the guard of a blocking acquisition, but not that of a block. */
    void committed(Hold hold) {
        for (Entry entry : hold.entries) {
            if (!entry.isBlock && reportedLoss.get() != hold) {
                entry.isLifted = true;
                entry.hasEnded = true;
            }
        }
        prune();
    }

    private List<Entry> prune() {
        List<Entry> own = entries.get();
        if (own != null && own.removeIf(Entry::isObsolete) && own.isEmpty()) {
            entries.remove(); // a pooled thread must not keep the client in memory
        }
        return own == null ? List.of() : own;
    }

    /** Runs a loss callback. */
    void reportLoss(Hold hold, Runnable callback) {
        reportedLoss.set(hold);
        try {
            callback.run();
        } finally {
            reportedLoss.remove();
        }
    }

    /** Returns a task for one of the client's pooled threads, whose grants must not guard the next task. */
    Runnable isolating(Runnable task) {
        return () -> {
            try {
                task.run();
            } finally {
                entries.remove();
            }
        };
    }

    /** Returns a task for a new thread, which runs under the calling thread's grants. */
    Runnable inheriting(Runnable task) {
        var inherited = List.copyOf(prune());
        return () -> {
            entries.set(new ArrayList<>(inherited));
            task.run();
        };
    }

    /** Fails if a grant of the calling thread is known to be lost. */
    void check() {
        prune().forEach(Entry::guards);
    }

    /**
     * Returns the options of an unlimited wait. They tell the leader which grants stay held meanwhile: those of the
     * thread's own blocks. The guard of the root node announces them.
     */
    Map<String, Object> whileBlocked() {
        var guards = new ArrayList<Object>();
        for (Entry entry : prune()) {
            if (entry.isBlock && entry.thread == Thread.currentThread() && entry.guards()) {
                entry.grant.hold.paths.forEach(path -> guards.add(new Guard(entry.grant, path)));
            }
        }
        if (guards.isEmpty()) {
            return Map.of();
        }
        guards.add(0, List.of("/", 0L));
        return Map.of("guard", guards);
    }

    /** Returns the options of a write, with the guards of the calling thread's grants. */
    Map<String, Object> guard(String method, Map<String, Object> options) {
        if (options.containsKey(UNGUARDED)) {
            var others = new LinkedHashMap<>(options);
            others.remove(UNGUARDED);
            return others;
        }
        if (entries.get() == null) {
            return options;
        }
        var guards = new LinkedHashSet<>(Prefix.listOf(options.get("guard")));
        for (Entry entry : prune()) {
            if (entry.guards()) {
                entry.grant.hold.paths.forEach(path -> guards.add(new Guard(entry.grant, path)));
            }
        }
        boolean takesGuards = !"user.add".equals(method) && !"user.remove".equals(method);
        return guards.isEmpty() || !takesGuards ? options : Values.with(options, "guard", List.copyOf(guards));
    }
}
