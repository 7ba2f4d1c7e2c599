package tidelock;

import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;

/**
 * Closes a client: it stops the work under the grants, and keeps the session until that work has ended. Any number of
 * threads may run it. They wait for a limited time, and a daemon thread does the rest.
 */
final class Shutdown {
    private static final long SLOW_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Engine engine;
    /** Work that has called close cannot end before close returns. */
    private final Set<Thread> callers = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean hasTimedOut = new AtomicBoolean();
    private final CompletableFuture<Void> workEnded = new CompletableFuture<>();
    private final CompletableFuture<Void> finished = new CompletableFuture<>();

    Shutdown(Engine engine) {
        this.engine = engine;
    }

    void run() {
        callers.add(Thread.currentThread());
        Scope.closed(engine);
        if (stopWork()) {
            engine.fence.close();
            Threads.start("tidelock-close", this::finish);
        }
        Threads.awaitWhile(() -> !hasTimedOut.get() && !awaited().isEmpty(), Engine.CLOSE_NANOS);
        List<Hold> overdue = awaited();
        if (!overdue.isEmpty() && !hasTimedOut.getAndSet(true)) {
            overdue.forEach(hold -> engine.log.event(Level.WARNING, "close_timeout", "path", hold.path));
        }
        if (keepsSession()) {
            failWaitingCalls();
            engine.log.outbox.flush();
        } else {
            workEnded.complete(null);
            Threads.awaitUninterruptibly(finished, 2 * Engine.CLOSE_NANOS);
        }
    }

    /** Returns false if another thread has done so. */
    private boolean stopWork() {
        synchronized (engine) {
            if (engine.stopping) {
                return false;
            }
            engine.sessions.checkDeadline();
            engine.stopping = true;
            engine.holds.endAll(Engine.closed());
            engine.requests.withdrawAll(request -> request.kind != null, Engine.closed());
            engine.loops.forEach(loop -> loop.onClose.run());
            return true;
        }
    }

    /** The end of the session would end these calls, but the remaining work may be waiting in one of them. */
    private void failWaitingCalls() {
        synchronized (engine) {
            engine.requests.withdrawAll(request -> request.mayWait || !request.isWrite, Engine.closed());
            engine.watches.closeAll(Engine.closed());
        }
    }

    private void finish() {
        try {
            while (!workEnded.isDone() && keepsSession()) {
                Threads.awaitUninterruptibly(workEnded, SLOW_POLL_NANOS);
            }
            long deadline = System.nanoTime() + Engine.CLOSE_NANOS;
            Threads.awaitWhile(engine.requests::hasCallsToFinish, Engine.CLOSE_NANOS / 2);
            Threads.awaitUninterruptibly(engine.close(deadline - System.nanoTime()), Engine.CLOSE_NANOS);
            engine.log.outbox.finish();
            engine.meter.outbox.finish();
        } finally {
            finished.complete(null);
        }
    }

    private List<Hold> awaited() {
        return inUse((hold, worker) -> !callers.contains(worker));
    }

    /** A caller's own grant is freed, unless the caller is in a block, whose end is still to come. */
    private boolean keepsSession() {
        return !inUse((hold, worker) -> hold.session == engine.sessions.current
                && (!callers.contains(worker) || hold.runsBlockOn(worker))).isEmpty();
    }

    private List<Hold> inUse(BiPredicate<Hold, Thread> counts) {
        return engine.holds.unreleased().stream().filter(hold -> hold.workers().stream()
                .anyMatch(worker -> counts.test(hold, worker) && Threads.canReturn(worker))).toList();
    }
}
