package tidelock;

import java.lang.ref.WeakReference;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Interrupts the thread that works under a grant when the grant ends, and again until the work has stopped. */
final class Interrupter {
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Thread thread = Thread.currentThread();
    private final Hold hold;
    private boolean isRunning = true;
    private boolean hasInterrupted;
    /** What the thread was waiting for at its latest interrupt, or null. */
    private volatile Object awaited;

    Interrupter(Hold hold) {
        this.hold = hold;
        hold.addWorker();
        hold.ended.thenAccept(loss -> {
            if (loss != null || Thread.currentThread() != thread) { // work that releases its grant needs no interrupt
                interrupt(loss instanceof TidelockException.Closed ? Engine.CLOSE_NANOS : REPEAT_NANOS);
            }
        });
    }

    private synchronized void interrupt(long repeatNanos) {
        if (isRunning) {
            hasInterrupted = true;
            awaited = LockSupport.getBlocker(thread);
            thread.interrupt();
            CompletableFuture.delayedExecutor(repeatNanos, TimeUnit.NANOSECONDS, Runnable::run) // outlasts the client
                    .execute(() -> interrupt(REPEAT_NANOS));
        }
    }

    /** Runs on the working thread. If the interrupt has ended a wait for a future, its job is still running. */
    void failed(Throwable failure) {
        if (failure instanceof TidelockException
                || !(failure instanceof InterruptedException || failure.getCause() instanceof InterruptedException)) {
            return;
        }
        if (awaited instanceof FutureTask<?> task) {
            var job = new WeakReference<Future<?>>(task); // an executor that was shut down may never run it
            hold.session.engine.fence.outlast(hold, () -> {
                Future<?> future = job.get();
                return future == null || future.isDone();
            });
        } else if (awaited instanceof Future) { // it stands in for a CompletableFuture, and never completes
            long end = System.nanoTime() + hold.session.timeoutNanos;
            hold.session.engine.fence.outlast(hold, () -> System.nanoTime() - end >= 0);
        }
    }

    /** Runs on the working thread, and withdraws an interrupt that was meant for the work only. */
    synchronized void finish() {
        isRunning = false;
        if (hasInterrupted) {
            Thread.interrupted();
        }
    }
}
