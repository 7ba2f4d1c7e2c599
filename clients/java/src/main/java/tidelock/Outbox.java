package tidelock;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Runs an application's logger or hook in order, on a thread that holds no lock. A full queue drops tasks. */
final class Outbox extends ThreadPoolExecutor {
    private static final long FLUSH_MS = 200;

    Outbox(String name, int tasksMax) {
        super(0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(tasksMax), task -> Threads.daemon(name, task),
                new DiscardPolicy());
    }

    /** Waits briefly for the queued tasks, because the process may be about to exit. */
    void finish() {
        shutdown();
        try {
            awaitTermination(FLUSH_MS, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
