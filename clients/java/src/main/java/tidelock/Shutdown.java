package tidelock;

import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Closes a client: it stops the work under the grants before it hands them over. Any number of threads may run it. */
final class Shutdown {
    private final Engine engine;
    /** Work that has called close cannot end before close returns. */
    private final Set<Thread> callers = ConcurrentHashMap.newKeySet();
    private final CompletableFuture<Void> finished = new CompletableFuture<>();

    Shutdown(Engine engine) {
        this.engine = engine;
    }

    void run() {
        callers.add(Thread.currentThread());
        if (!stopWork()) {
            Threads.awaitUninterruptibly(finished, 3 * Engine.CLOSE_NANOS);
            return;
        }
        try {
            awaitWork();
            long deadline = System.nanoTime() + Engine.CLOSE_NANOS;
            Threads.awaitWhile(engine.requests::movesQueueItem, Engine.CLOSE_NANOS / 2);
            Threads.awaitUninterruptibly(engine.close(deadline - System.nanoTime()), Engine.CLOSE_NANOS);
            engine.log.outbox.finish();
            engine.meter.outbox.finish();
        } finally {
            finished.complete(null);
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
            engine.requests.withdrawAcquisitions(Engine.closed());
            engine.loops.forEach(loop -> loop.onClose.run());
            return true;
        }
    }

    private void awaitWork() {
        Threads.awaitWhile(() -> !inUse().isEmpty(), Engine.CLOSE_NANOS);
        inUse().forEach(hold -> engine.log.event(Level.WARNING, "close_timeout", "path", hold.path));
    }

    private List<Hold> inUse() {
        return engine.holds.unreleased().stream().filter(hold -> hold.workers().stream()
                .anyMatch(worker -> !callers.contains(worker) && Threads.canReturn(worker))).toList();
    }
}
