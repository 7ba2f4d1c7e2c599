package tidelock;

import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The thread that keeps the task of one partition running while that partition is assigned. */
final class PartitionRun {
    final Thread thread;
    /** Completes when the task has returned for the last time, and the partition is released. */
    final CompletableFuture<Void> finished = new CompletableFuture<>();
    private final PartitionLoop owner;
    private final Tidelock.Grant member;
    private final Acquirable<Partition> source;
    /** Each partition has its own pause. The status does not list this loop. */
    private final Loop attempts;
    private volatile boolean stopping;
    private volatile Partition current;

    /** The run starts its work after the previous run of the same partition, which may be null. */
    PartitionRun(PartitionLoop owner, Tidelock.Grant member, int number, PartitionRun previous) {
        this.owner = owner;
        this.member = member;
        Calls calls = member.calls;
        source = new Acquirable<>(calls, GrantKind.DECLARED, "partitions.acquire",
                Map.of("path", owner.loop.path, "member", member.token, "partition", number),
                hold -> new Partition(calls, hold, number));
        attempts = new Loop(calls.engine(), "partitions", owner.loop.path);
        var start = previous == null ? CompletableFuture.completedFuture(null) : previous.finished;
        thread = Threads.daemon("tidelock-partition-" + number, Scope.inheritance().apply(() -> run(start)));
    }

    private void run(CompletableFuture<?> start) {
        try {
            Threads.awaitUninterruptibly(start, Calls.FOREVER);
            while (isWanted()) {
                pause(acquireAndRun());
            }
        } catch (TidelockException e) {
            owner.reject(e);
        } finally {
            finished.complete(null);
        }
    }

    private boolean isWanted() {
        return !stopping && member.held();
    }

    private void pause(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(isWanted() ? nanos : 0);
        } catch (InterruptedException e) {
            return; // the caller checks whether the run is stopping
        }
    }

    /** Returns the time before the next acquisition. */
    private long acquireAndRun() {
        try {
            Thread.interrupted(); // an interrupt was meant for the last task, unless the run is stopping
            return isWanted() ? runTask(source.acquireInAnySession()) : 0;
        } catch (TidelockException e) {
            if (!isWanted() || e.name.equals("interrupted")) {
                return 0;
            }
            if (e instanceof TidelockException.Refused refused && "not_assigned".equals(refused.code())) {
                return Loop.PAUSE_NANOS_MIN; // the owner is about to stop this run
            }
            // After another refusal, the owner learns that the member is gone.
            if (!Loop.isTransient(e) && !(e instanceof TidelockException.Refused)) {
                throw e;
            }
            return attempts.failed("partitions.acquire", e, Loop.PAUSE_NANOS_MAX);
        }
    }

    private long runTask(Partition partition) {
        Throwable failure = callTask(partition);
        if (failure != null && !isConsequence(failure, partition)) {
            owner.loop.report(failure);
        }
        if (!isWanted() || partition.error() != null) {
            attempts.enter(Status.LoopState.WAITING);
            return 0;
        }
        return attempts.failed("partitions.run", failure != null ? failure
                : TidelockException.of("returned", "the task has returned while its partition is assigned"),
                Loop.PAUSE_NANOS_MAX);
    }

    /** Whether the stop or the loss explains a failure. */
    private boolean isConsequence(Throwable failure, Partition partition) {
        return (!isWanted() || partition.error() != null) && (failure instanceof InterruptedException
                || failure instanceof ClosedByInterruptException || failure instanceof InterruptedIOException
                || failure instanceof TidelockException);
    }

    private Throwable callTask(Partition partition) {
        current = partition;
        attempts.enter(Status.LoopState.ACTIVE);
        try {
            return partition.call(() -> {
                try {
                    if (isWanted()) {
                        owner.task.run(partition);
                    }
                    return null;
                } finally {
                    partition.hold.isHandedOver |= !isWanted();
                }
            });
        } catch (Throwable e) {
            return e;
        } finally {
            current = null;
        }
    }

    /** Interrupts only once, and not after a loss, because a further interrupt would fail the task's last writes. */
    void stop() {
        if (stopping) {
            return;
        }
        stopping = true;
        Partition running = current;
        if (running != null) {
            running.hold.recalled.complete(null);
        }
        if (running == null || running.error() == null) {
            thread.interrupt();
        }
    }
}
