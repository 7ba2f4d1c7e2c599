package tidelock;

import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Passes the items of a queue to a handler, which runs as in {@link Tidelock.Grant#call}: its writes are guarded, and
 * the loss of its claim interrupts it. If the handler returns, the item is removed. If it throws, the item is delivered
 * again after a delay, or becomes a dead letter.
 *
 * <p>The worker survives outages and expired sessions. Closing the client interrupts the handlers, and their items keep
 * their attempts. The worker's threads are daemon threads, so a program that only works calls {@link #await}.
 */
public final class Worker implements Subscription {
    private static final long DELAY_MS_MAX = TimeUnit.MINUTES.toMillis(5);
    private static final int ERROR_BYTES_MAX = 1024;

    private final Engine engine;
    private final Acquirable<WorkQueue.Claim> claims;
    private final Handler handler;
    private final long retryDelayMs;
    private final Long leaseMs;
    private final Loop loop;
    private final List<Thread> threads = new ArrayList<>();
    private final CountDownLatch finished;
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private final Set<CompletableFuture<?>> waitingClaims = ConcurrentHashMap.newKeySet();
    private volatile TidelockException rejection;
    /** The number of running handlers. The loop's monitor guards it. */
    private int running;

    /** The work for one item. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Processes the item.
         *
         * @param claim the item. The handler may end the claim itself
         * @throws Exception if the attempt has failed
         */
        void handle(WorkQueue.Claim claim) throws Exception;
    }

    /** The options of a worker. Each method changes this object, which a worker reads when it starts. */
    public static final class Options {
        Long leaseMs;
        private int concurrency = 1;
        private long retryDelayMs = 1000;

        /** Creates the default options. */
        public Options() { }

        /**
         * {@return these options}
         *
         * @param handlers how many items are processed at once, each on its own thread. Default: 1
         */
        public Options concurrency(int handlers) {
            concurrency = handlers;
            return this;
        }

        /**
         * {@return these options}
         *
         * @param lease the time limit of a claim, which the worker extends while the handler runs. Default: none
         */
        public Options lease(Duration lease) {
            leaseMs = Calls.millis(lease);
            return this;
        }

        /**
         * {@return these options}
         *
         * @param delay after an item's first failure. It doubles with each attempt, up to five minutes. Default: 1 s
         */
        public Options retryDelay(Duration delay) {
            retryDelayMs = Calls.millis(delay);
            return this;
        }
    }

    private Worker(Acquirable<WorkQueue.Claim> claims, Options options, Handler handler) {
        this.claims = claims;
        this.handler = handler;
        engine = claims.calls.engine();
        retryDelayMs = options.retryDelayMs;
        leaseMs = options.leaseMs;
        finished = new CountDownLatch(options.concurrency);
        loop = new Loop(engine, "worker", (String) claims.args.get("path"));
        loop.onClose = () -> stopped.complete(null);
        while (threads.size() < options.concurrency) {
            threads.add(Threads.daemon("tidelock-worker", Scope.inheritance().apply(this::run)));
        }
    }

    static Worker start(Acquirable<WorkQueue.Claim> claims, Options options, Handler handler) {
        if (options.concurrency < 1 || handler == null) {
            throw Values.rejected("a worker needs a handler, and a concurrency of at least 1");
        }
        NodePaths.check((String) claims.args.get("path"));
        claims.calls.engine().sessions.checkEnabled();
        var worker = new Worker(claims, options, handler);
        worker.loop.start();
        worker.threads.forEach(Thread::start);
        return worker;
    }

    /**
     * Sets the handler for the error that ends the worker, such as {@code not_permitted}, which is otherwise logged.
     *
     * @param errorHandler receives the error
     * @return this worker
     */
    public Worker onError(Consumer<Throwable> errorHandler) {
        loop.setHandler(errorHandler);
        return this;
    }

    /**
     * Waits until the worker or its client is closed, and its handlers have returned.
     *
     * @throws InterruptedException if the thread is interrupted. The worker continues
     * @throws TidelockException if the worker has ended because the cluster rejects its claims, or because it was
     *     started under a grant that is lost
     */
    public void await() throws InterruptedException {
        finished.await();
        if (rejection != null) {
            throw rejection.copy();
        }
    }

    private void run() {
        try {
            while (!stopped.isDone()) {
                claimAndProcess();
            }
        } catch (TidelockException e) {
            reject(e);
        } finally {
            synchronized (loop) {
                if (finished.getCount() == 1) {
                    loop.end();
                }
                finished.countDown();
            }
        }
    }

    private void reject(TidelockException error) {
        if (!engine.stopping && stop()) {
            rejection = error;
            loop.report(error);
        }
    }

    private void claimAndProcess() {
        count(0);
        WorkQueue.Claim claim = next();
        if (claim != null && stopped.isDone()) {
            claim.releaseUnused();
        } else if (claim != null) {
            claim.checkEnclosing();
            process(claim);
        }
    }

    /** Returns null after a stop or a temporary failure. */
    private WorkQueue.Claim next() {
        claims.calls.view().check(engine);
        var waiting = claims.acquireUnguarded();
        waitingClaims.add(waiting);
        try {
            if (stopped.isDone()) {
                waiting.cancel(false);
            }
            return Calls.resultOf(waiting);
        } catch (CancellationException e) {
            return null;
        } catch (TidelockException e) {
            if (!Loop.isTransient(e)) {
                throw e;
            }
            Threads.awaitUninterruptibly(stopped, loop.failed("queue.claim", e, Loop.PAUSE_NANOS_MAX));
            return null;
        } finally {
            waitingClaims.remove(waiting);
        }
    }

    /** The loop is active while a handler runs. */
    private void count(int started) {
        synchronized (loop) {
            running += started;
            loop.enter(running > 0 ? Status.LoopState.ACTIVE : Status.LoopState.WAITING);
            if (running > 0) {
                loop.resetPause();
            }
        }
    }

    private void process(WorkQueue.Claim claim) {
        count(1);
        var isRunning = new AtomicBoolean(true);
        try {
            extendLater(claim, isRunning);
            claim.call(() -> attempt(claim));
        } catch (Exception e) {
            return; // the claim was lost, which is logged, or the item was given back
        } finally {
            isRunning.set(false);
            Thread.interrupted(); // an interrupt was meant for this item only
            count(-1);
        }
    }

    private Void attempt(WorkQueue.Claim claim) {
        Throwable failure = null;
        try {
            handler.handle(claim);
        } catch (Throwable e) {
            failure = e;
        }
        Thread.interrupted();
        if (claim.held() && failure == null) {
            claim.done();
        } else if (claim.held()) {
            var delay = Duration.ofMillis(delayAfter(claim.attempts()));
            engine.log.retrying(Level.WARNING, "queue.work", loop.path, failure, delay.toNanos());
            claim.retry(delay, reasonOf(failure));
        }
        return null;
    }

    /** The conversion replaces half of a surrogate pair, which a request must not contain. */
    private static String reasonOf(Throwable failure) {
        byte[] text = Log.textOf(failure).getBytes(StandardCharsets.UTF_8);
        return new String(text, 0, Math.min(text.length, ERROR_BYTES_MAX), StandardCharsets.UTF_8);
    }

    private long delayAfter(long attempts) {
        long delayMs = retryDelayMs;
        for (long attempt = 1; attempt < attempts && delayMs > 0 && delayMs < DELAY_MS_MAX; attempt++) {
            delayMs = Math.min(2 * delayMs, DELAY_MS_MAX);
        }
        return delayMs;
    }

    private void extendLater(WorkQueue.Claim claim, AtomicBoolean isRunning) {
        if (leaseMs == null) {
            return;
        }
        engine.later(TimeUnit.MILLISECONDS.toNanos(leaseMs) / 3, () -> {
            if (isRunning.get() && claim.held()) {
                engine.threads.callback(() -> extend(claim, isRunning));
            } else if (isRunning.get() && engine.stopping) { // the servers keep the claim while its handler runs
                engine.cleanups.send(claim.hold.session, WorkQueue.EXTEND, claim.hold.releaseArgs);
                extendLater(claim, isRunning);
            }
        });
    }

    private void extend(WorkQueue.Claim claim, AtomicBoolean isRunning) {
        try {
            claim.extend();
        } catch (TidelockException e) {
            return; // if the next extensions fail too, the lease reports the loss
        } finally {
            extendLater(claim, isRunning);
        }
    }

    /** Returns whether this call has stopped the worker. */
    private boolean stop() {
        boolean isFirst = stopped.complete(null);
        waitingClaims.forEach(waiting -> waiting.cancel(false));
        return isFirst;
    }

    /**
     * Stops claiming, and waits until the running handlers have returned and their items are finished. An item whose
     * handler has not started keeps its attempt. In a handler, or after an interrupt, this method does not wait.
     */
    @Override
    public void close() {
        stop();
        Thread caller = Thread.currentThread();
        Threads.awaitWhile(() -> !threads.contains(caller) && !caller.isInterrupted()
                && threads.stream().anyMatch(Threads::canReturn), Calls.FOREVER);
    }
}
