package tidelock;

import java.io.InterruptedIOException;
import java.lang.System.Logger.Level;
import java.nio.channels.ClosedByInterruptException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Campaigns, runs a task for the length of the term, and campaigns again. It survives outages of any length. If the
 * session has expired, it opens a new one, which then serves the whole client.
 *
 * <p>When the term ends or the leader is asked to stop, the loop interrupts the task and waits for it to return.
 * If the task returns or throws first, the loop resigns and rejoins the queue of candidates. It pauses for half a
 * second after a term that was shorter than that, and for up to five seconds after repeated failures. The
 * loop's thread is a daemon thread.
 */
public final class LeaderLoop implements Subscription {
    private static final long SHORT_TERM_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final Duration CLOSE_LIMIT = Duration.ofSeconds(10);

    private final Engine engine;
    private final Acquirable<Election.Term> candidacy;
    private final Task task;
    private final Loop loop;
    private final CompletableFuture<Void> finished = new CompletableFuture<>();
    private final Thread thread;
    private volatile boolean stopping;
    private volatile Election.Term term;

    /** The work of a leader. */
    @FunctionalInterface
    public interface Task {
        /**
         * Runs until the work is done or the thread is interrupted.
         *
         * @param term the term, which guards the writes of this thread
         * @throws Exception if the work fails. An interruption at the end of the term is not reported as a failure
         */
        void run(Election.Term term) throws Exception;
    }

    private LeaderLoop(Engine engine, Acquirable<Election.Term> candidacy, Task task) {
        this.engine = engine;
        this.candidacy = candidacy;
        this.task = task;
        loop = new Loop(engine, "leader", (String) candidacy.args.get("path"));
        loop.onClose = this::stopCampaign;
        thread = Threads.daemon("tidelock-leader", Scope.inheritance().apply(this::run));
    }

    static LeaderLoop start(Engine engine, Acquirable<Election.Term> candidacy, Task task) {
        NodePaths.check((String) candidacy.args.get("path"));
        engine.sessions.checkEnabled();
        var leader = new LeaderLoop(engine, candidacy, task);
        synchronized (engine) {
            leader.loop.start();
            leader.thread.start();
        }
        return leader;
    }

    /** {@return false once the loop has ended, because it was closed or the cluster has rejected its campaign} */
    public boolean isRunning() {
        return !finished.isDone();
    }

    /** {@return whether the task is running in a term that is still held} */
    public boolean isLeading() {
        Election.Term current = term;
        return current != null && current.held();
    }

    /**
     * Sets the handler for failures, which are otherwise logged. The loop continues after any failure of the task,
     * and ends after a permanent error of the campaign, such as {@code not_permitted}.
     *
     * @param handler receives each failure
     * @return this loop
     */
    public LeaderLoop onError(Consumer<Throwable> handler) {
        loop.setHandler(handler);
        return this;
    }

    private void run() {
        try {
            while (!stopping) {
                pause(campaignAndLead());
            }
        } catch (RuntimeException | Error e) {
            if (!(e instanceof TidelockException && stopping)) {
                loop.report(e);
            }
        } finally {
            loop.end();
            finished.complete(null);
        }
    }

    private void pause(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(stopping ? 0 : nanos);
        } catch (InterruptedException e) {
            return; // the caller checks whether the loop is stopping
        }
    }

    /** Returns the time before the next campaign. */
    private long campaignAndLead() {
        try {
            loop.enter(Status.LoopState.WAITING);
            return lead(candidacy.acquireInAnySession());
        } catch (TidelockException e) {
            if (stopping || !Loop.isTransient(e) && !e.name.equals("interrupted")) {
                throw e;
            }
            Thread.interrupted(); // a late interrupt from the task's own code must not end the loop
            return loop.failed("election.campaign", e, Loop.PAUSE_NANOS_MAX);
        }
    }

    private long lead(Election.Term won) {
        long began = System.nanoTime();
        var block = Scope.enter(won, true);
        Throwable failure;
        try {
            failure = runTask(won);
            won.release();
        } finally {
            Scope.leave(block);
        }
        if (failure != null) {
            long pause = loop.failed("election.run", failure, Loop.PAUSE_NANOS_MAX);
            loop.report(failure);
            return Math.max(pause, SHORT_TERM_NANOS);
        }
        boolean wasShort = won.error() == null && System.nanoTime() - began < SHORT_TERM_NANOS;
        return wasShort ? SHORT_TERM_NANOS : 0;
    }

    /** Returns the task's failure, unless the end of the term explains it. */
    private Throwable runTask(Election.Term won) {
        term = won;
        won.hold.recalled.thenRun(() -> interruptTask(won));
        loop.enter(Status.LoopState.ACTIVE);
        try {
            return stopping ? null : won.runInterruptibly(() -> {
                task.run(won);
                return null;
            });
        } catch (InterruptedException | ClosedByInterruptException | InterruptedIOException | TidelockException e) {
            return stopping || won.isStopping() ? null : e;
        } catch (Throwable e) {
            return e;
        } finally {
            synchronized (finished) {
                term = null;
            }
            Thread.interrupted(); // the interrupt was meant for this term only
        }
    }

    private void interruptTask(Election.Term recalled) {
        synchronized (finished) {
            if (term == recalled) {
                thread.interrupt();
            }
        }
    }

    /** The loss of the term interrupts a running task. A second interrupt would disturb its cleanup. */
    private void stopCampaign() {
        stopping = true;
        if (term == null) {
            stop();
        }
    }

    private void stop() {
        stopping = true;
        if (Thread.currentThread() != thread) {
            thread.interrupt();
        }
    }

    /** Leaves the election as {@link #close(Duration)} does, with a limit of ten seconds. */
    @Override
    public void close() {
        close(CLOSE_LIMIT);
    }

    /**
     * Leaves the election. If the task is running, this method interrupts it and waits until it has returned and the
     * loop has resigned. A task that outlasts the limit sees its term as lost. The loop resigns only when the task has
     * returned, so that the next leader does not overlap with it.
     *
     * @param limit the longest wait
     * @return whether the loop has ended
     */
    public boolean close(Duration limit) {
        stop();
        if (Thread.currentThread() == thread) {
            return false;
        }
        Threads.awaitWhile(() -> isRunning() && Threads.canReturn(thread), Calls.nanos(limit));
        Election.Term overdue = term;
        if (overdue != null) {
            engine.log.event(Level.WARNING, "close_timeout", "path", loop.path);
            engine.holds.lose(overdue.hold, TidelockException.of("closed", "the leader loop was closed"));
        }
        return !isRunning();
    }
}
