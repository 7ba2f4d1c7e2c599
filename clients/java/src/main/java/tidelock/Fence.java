package tidelock;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;

/**
 * A write without a guard may rely on any grant that the application has not released. It lists them all in the option
 * fence, so the leader rejects it after a loss that the client has yet to notice.
 *
 * <p>No context follows a job into an executor. So the fence outlasts a block that was interrupted while it waited for
 * a job, and a client that has never had a grant follows the known losses of other clients' threads. A client with
 * grants of its own may be the next holder.
 */
final class Fence {
    private static final Pattern OUTER_LOCK = Pattern.compile("([0-9a-f]{1,16}) ([0-9]{1,18}) (/.*)", Pattern.DOTALL);
    /** Beyond this many grants, a write lists none: its session and the known losses fence it. */
    private static final int LISTED_MAX = 1000;
    /** Of the open clients that have had a grant. Their writes lock no other engine, so there is no cycle of locks. */
    private static final Set<Fence> HOLDERS = ConcurrentHashMap.newKeySet();

    /** The grants of the commands, such as {@code tidelock lock}, under which the process runs. */
    final List<List<?>> outerLocks = new ArrayList<>();
    private final Engine engine;
    private final List<Job> jobs = new ArrayList<>();
    private boolean hasHadGrant;
    /** Before this value of System.nanoTime(), no grant is known to be lost. Null stands for never. */
    private Long nextLoss;

    /** Work on an unknown thread, for which the block of a lost grant was waiting. */
    private record Job(Hold hold, Thread waiter, BooleanSupplier isOver) { }

    Fence(Engine engine, String variable) {
        this.engine = engine;
        for (String line : variable == null || variable.isEmpty() ? new String[0] : variable.split("\n")) {
            var fields = OUTER_LOCK.matcher(line);
            if (!fields.matches()) {
                throw TidelockException.of("config", "TIDELOCK_GUARDS is damaged: pass it on unchanged, or unset it");
            }
            outerLocks.add(List.of(fields.group(3), Long.valueOf(fields.group(2)), fields.group(1)));
        }
    }

    /**
     * Completes a write's option, or fails the write if it may rely on something that is lost. This runs in the
     * critical section that queues the write, so a later release is also applied later.
     */
    void apply(Request write) {
        if (write.isBare) {
            check(this);
            if (!hasHadGrant) {
                HOLDERS.forEach(other -> other.check(this));
            }
            engine.ephemerals.check(write);
        }
        List<Hold> unreleased = write.isBare && engine.holds.unreleasedCount() <= LISTED_MAX
                ? engine.holds.unreleased() : List.of();
        if (write.reliesOn != null && write.reliesOn.size() + unreleased.size() + outerLocks.size() > 0) {
            Set<Hold> all = new LinkedHashSet<>(write.reliesOn);
            all.addAll(unreleased);
            write.reliesOn = List.copyOf(all);
            encode(write);
        }
    }

    void grantArrived() {
        if (!hasHadGrant && !engine.stopping) {
            HOLDERS.add(this);
        }
        hasHadGrant = true;
    }

    void close() {
        HOLDERS.remove(this);
    }

    void expectLoss(Long time) {
        if (time != null && (nextLoss == null || time - nextLoss < 0)) {
            nextLoss = time;
        }
    }

    /** Keeps all threads but the caller fenced until a job is over. */
    void outlast(Hold hold, BooleanSupplier isOver) {
        synchronized (engine) {
            jobs.removeIf(job -> job.isOver.getAsBoolean());
            jobs.add(new Job(hold, Thread.currentThread(), isOver));
        }
    }

    /** Fails a bare write of this or another client if this client knows of a loss that concerns it. */
    private void check(Fence writer) {
        if (writer.engine.endpoints.founding != engine.endpoints.founding) {
            return;
        }
        synchronized (engine) {
            for (Job job : jobs) {
                if (job.waiter != Thread.currentThread() && !job.isOver.getAsBoolean()) {
                    throw TidelockException.of("guard_failed", "the grant " + job.hold.path + " was lost while its "
                            + "block waited for a job, which may be making this write: write through the guarded() "
                            + "view of another grant, or pass WriteOptions.unguarded()");
                }
            }
            if (writer != this) {
                engine.sessions.checkDeadline();
            }
            if (nextLoss == null || System.nanoTime() - nextLoss < 0) {
                return;
            }
            List<Hold> all = engine.holds.unreleased().stream().filter(hold -> !hold.isManaged).toList();
            List<Hold> lost = all.stream().filter(hold -> !engine.holds.isHeld(hold)).toList();
            for (Hold hold : lost) {
                if (writer == this || hold.entries.stream().anyMatch(entry -> entry.thread.isAlive())) {
                    throw refusal(hold);
                }
            }
            if (lost.isEmpty()) {
                nextLoss = null;
                all.forEach(hold -> expectLoss(hold.deadline));
            }
        }
    }

    /** Omits the grants that the application has given up, or is converting. It is repeated if a write is overtaken. */
    void encode(Request write) {
        var entries = new ArrayList<>(outerLocks);
        for (Hold hold : write.reliesOn) {
            if (!hold.isManaged && hold.conversions == 0 && !hold.wasGivenUp()) {
                entries.addAll(hold.entriesFor(engine));
            }
        }
        write.fence = entries.isEmpty() ? null : write.message.encodeOption(entries);
    }

    private TidelockException refusal(Hold hold) {
        TidelockException cause = hold.ended.join();
        boolean hasExpired = cause instanceof TidelockException.SessionExpired
                && hold.entries.stream().noneMatch(entry -> entry.isBlock);
        return engine.stopping ? Engine.closed() : TidelockException.of(hasExpired ? "session_expired" : "guard_failed",
                "the grant " + engine.settings.prefix().strip(hold.path) + " was lost (" + cause.getMessage()
                + "), and this write may rely on it: release that grant first, write through the guarded() view of "
                + "another grant, or pass WriteOptions.unguarded()");
    }
}
