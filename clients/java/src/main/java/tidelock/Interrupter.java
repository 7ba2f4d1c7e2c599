package tidelock;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Interrupts the thread that works under a grant when the grant ends, and again until the work has stopped. */
final class Interrupter {
    private static final long REPEAT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Thread thread = Thread.currentThread();
    private boolean isRunning = true;
    private boolean hasInterrupted;

    Interrupter(Hold hold) {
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
            thread.interrupt();
            CompletableFuture.delayedExecutor(repeatNanos, TimeUnit.NANOSECONDS, Runnable::run) // outlasts the client
                    .execute(() -> interrupt(REPEAT_NANOS));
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
