package tidelock;

import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Campaigns, runs a task for the length of the term, and campaigns again. It survives outages of any length. If the
 * session has expired, it opens a new one, which then serves the whole client.
 *
 * <p>When the term ends, the loop interrupts the task and waits for it to return. If the task returns or throws
 * first, the loop resigns and rejoins the queue of candidates. It pauses for half a second after a failure, and after
 * a term that was shorter than that. The loop's thread is a daemon thread.
 */
public final class LeaderLoop implements Subscription {
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final Set<String> TRANSIENT_ERRORS = Set.of("session_expired", "bad_secret", "lock_lost",
            "cancelled", "timeout", "busy", "disk_full", "over_quota", "over_budget", "resting");

    private final Engine engine;
    private final Acquirable<Election.Term> candidacy;
    private final Task task;
    private final Failures failures;
    private final CompletableFuture<Void> finished = new CompletableFuture<>();
    private Thread thread;
    private volatile boolean stopping;
    private volatile Election.Term term;

    /** The work of a leader. */
    @FunctionalInterface
    public interface Task {
        /**
         * Runs until the work is done or the thread is interrupted.
         *
         * @param term the term, for guarding writes
         * @throws Exception if the work fails. An interruption at the end of the term is not reported as a failure
         */
        void run(Election.Term term) throws Exception;
    }

    private LeaderLoop(Engine engine, Acquirable<Election.Term> candidacy, Task task) {
        this.engine = engine;
        this.candidacy = candidacy;
        this.task = task;
        failures = new Failures("the LeaderLoop of the election " + candidacy.args.get("path"));
    }

    static LeaderLoop start(Engine engine, Acquirable<Election.Term> candidacy, Task task) {
        NodePaths.check((String) candidacy.args.get("path"));
        engine.sessions.checkEnabled();
        engine.activate();
        var loop = new LeaderLoop(engine, candidacy, task);
        synchronized (loop) {
            engine.loops.add(loop);
            loop.thread = Threads.start("tidelock-leader", loop::run);
        }
        return loop;
    }

    /** {@return whether the task is running in a term that is still held} */
    public boolean isLeading() {
        Election.Term current = term;
        return current != null && current.held();
    }

    /**
     * Sets the handler for failures, which are otherwise logged. The loop continues after an exception of the task,
     * and ends after a permanent error of the campaign, such as {@code not_permitted}.
     *
     * @param handler receives each failure
     * @return this loop
     */
    public LeaderLoop onError(Consumer<Throwable> handler) {
        failures.setHandler(handler);
        return this;
    }

    private void run() {
        try {
            while (!stopping && !engine.closing) {
                if (!campaignAndLead() && !stopping) {
                    pause();
                }
            }
        } catch (RuntimeException | Error e) {
            if (!(e instanceof TidelockException && (stopping || engine.closing))) {
                failures.report(e);
            }
        } finally {
            engine.loops.remove(this);
            finished.complete(null);
        }
    }

    private static void pause() {
        try {
            TimeUnit.NANOSECONDS.sleep(RETRY_NANOS);
        } catch (InterruptedException e) {
            return; // the caller checks whether the loop is stopping
        }
    }

    /** Returns whether the next campaign may start at once. */
    private boolean campaignAndLead() {
        Election.Term won;
        try {
            won = candidacy.acquireInAnySession();
        } catch (TidelockException e) {
            if (TRANSIENT_ERRORS.contains(e.name)) {
                return false;
            }
            throw e;
        }
        long began = System.nanoTime();
        Exception failure;
        try {
            failure = lead(won);
        } finally {
            won.release();
        }
        if (failure != null) {
            failures.report(failure);
        }
        return failure == null && System.nanoTime() - began >= RETRY_NANOS;
    }

    /** Runs the task. Returns its exception, unless the end of the term explains that exception. */
    private Exception lead(Election.Term won) {
        term = won;
        won.hold.ended.thenRun(() -> interruptTask(won));
        try {
            if (!stopping && won.held()) {
                task.run(won);
            }
            return null;
        } catch (InterruptedException | ClosedByInterruptException | InterruptedIOException | TidelockException e) {
            return stopping || !won.held() ? null : e;
        } catch (Exception e) {
            return e;
        } finally {
            synchronized (this) {
                term = null;
                Thread.interrupted(); // the interrupt was meant for this term only
            }
        }
    }

    private synchronized void interruptTask(Election.Term ended) {
        // A task that resigns needs no interrupt, but a task whose own call has detected the expiry does.
        if (term == ended && (Thread.currentThread() != thread || ended.hold.ended.join() != null)) {
            thread.interrupt();
        }
    }

    /** Starts stopping. The future completes when the loop has ended, or at once for the loop's own thread. */
    synchronized CompletableFuture<Void> stop() {
        stopping = true;
        if (Thread.currentThread() == thread) {
            return CompletableFuture.completedFuture(null);
        }
        thread.interrupt();
        return finished;
    }

    /**
     * Leaves the election. If the task is running, this method interrupts it and waits until it has returned and the
     * loop has resigned, so that the next leader cannot overlap with it.
     */
    @Override
    public void close() {
        Threads.awaitUninterruptibly(stop(), Calls.FOREVER);
    }
}
