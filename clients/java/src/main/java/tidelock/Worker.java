package tidelock;

import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Passes the items of a queue to a handler, which runs as in {@link Tidelock.Grant#call}: its writes are guarded, and
 * the loss of its claim interrupts it. If the handler returns, the item is removed. If it throws, the item is delivered
 * again after a delay, or becomes a dead letter. So it is if the handler exceeds its {@linkplain Options#timeout time
 * limit}, and a new thread then takes its place.
 *
 * <p>The worker survives outages and expired sessions. Closing the client interrupts the handlers, and their items keep
 * their attempts. The worker's threads are daemon threads, so a program that only works calls {@link #await}.
 */
public final class Worker implements Subscription {
    private static final int ERROR_BYTES_MAX = 1024;

    private final Engine engine;
    private final Acquirable<WorkQueue.Claim> claims;
    private final Handler handler;
    private final long retryDelayMs;
    private final long timeoutMs;
    private final Long leaseMs;
    private final Loop loop;
    private final Runnable slot = Scope.inheritance().apply(this::run);
    /** A handler's end races with its time limit. Whichever removes the claim from this set owns the slot. */
    private final Set<WorkQueue.Claim> running = ConcurrentHashMap.newKeySet();
    private final Set<Thread> threads = ConcurrentHashMap.newKeySet();
    private final CountDownLatch finished;
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private final Set<CompletableFuture<?>> waitingClaims = ConcurrentHashMap.newKeySet();
    private volatile TidelockException rejection;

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
        Integer maxAttempts;
        private long timeoutMs = TimeUnit.MINUTES.toMillis(5);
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

        /**
         * {@return these options}
         *
         * @param limit how long a handler may run, or null for no limit. Default: five minutes
         */
        public Options timeout(Duration limit) {
            timeoutMs = limit == null ? Long.MAX_VALUE : Calls.millis(limit);
            return this;
        }

        /**
         * {@return these options}
         *
         * @param attempts the failed deliveries after which an item becomes a dead letter. Default: the item's limit
         */
        public Options maxAttempts(int attempts) {
            maxAttempts = attempts;
            return this;
        }
    }

    private Worker(Acquirable<WorkQueue.Claim> claims, Options options, Handler handler) {
        this.claims = claims;
        this.handler = handler;
        engine = claims.calls.engine();
        retryDelayMs = options.retryDelayMs;
        timeoutMs = options.timeoutMs;
        leaseMs = options.leaseMs;
        finished = new CountDownLatch(options.concurrency);
        loop = new Loop(engine, "worker", (String) claims.args.get("path"));
        loop.onClose = () -> stopped.complete(null);
    }

    static Worker start(Acquirable<WorkQueue.Claim> claims, Options options, Handler handler) {
        if (options.concurrency < 1 || options.timeoutMs < 1 || handler == null) {
            throw Values.rejected("a worker needs a handler, a concurrency of at least 1, and a positive timeout");
        }
        NodePaths.check((String) claims.args.get("path"));
        claims.calls.engine().sessions.checkEnabled();
        var worker = new Worker(claims, options, handler);
        worker.loop.start();
        worker.extendLeases();
        for (int i = 0; i < options.concurrency; i++) {
            worker.startSlot();
        }
        return worker;
    }

    private void startSlot() {
        Thread thread = Threads.daemon("tidelock-worker", slot);
        threads.add(thread);
        thread.start();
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
            while (!stopped.isDone() && threads.contains(Thread.currentThread())) {
                claimAndProcess();
            }
        } catch (TidelockException e) {
            reject(e);
        } finally {
            synchronized (loop) {
                if (threads.contains(Thread.currentThread())) {
                    if (finished.getCount() == 1) {
                        loop.end();
                    }
                    finished.countDown();
                }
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
        updateState();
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
    private void updateState() {
        synchronized (loop) {
            loop.enter(running.isEmpty() ? Status.LoopState.WAITING : Status.LoopState.ACTIVE);
            if (!running.isEmpty()) {
                loop.resetPause();
            }
        }
    }

    private void process(WorkQueue.Claim claim) {
        try {
            claim.call(() -> attempt(claim));
        } catch (Exception e) {
            return; // the claim was lost, which is logged, or the item was given back
        } finally {
            Thread.interrupted(); // an interrupt was meant for this item only
        }
    }

    private Void attempt(WorkQueue.Claim claim) {
        Throwable failure = null;
        Thread thread = Thread.currentThread();
        running.add(claim);
        updateState();
        Future<?> limit = engine.later(TimeUnit.MILLISECONDS.toNanos(timeoutMs), () -> abandon(claim, thread));
        try {
            handler.handle(claim);
        } catch (Throwable e) {
            failure = e;
        }
        synchronized (engine) { // waits for a running abandon
            running.remove(claim);
            limit.cancel(false);
        }
        Thread.interrupted();
        if (claim.held() && failure == null) {
            claim.done();
        } else if (failure != null && claim.error() == null) {
            retry(claim, failure);
        }
        return null;
    }

    private void retry(WorkQueue.Claim claim, Throwable failure) {
        Object delayMs = null;
        try {
            if (claim.held()) {
                delayMs = Values.map(claim.fail("backoff", retryDelayMs, reasonOf(failure))).get("delay");
            }
        } finally {
            engine.log.retrying(Level.WARNING, "queue.work", loop.path, failure,
                    delayMs instanceof Long ms ? TimeUnit.MILLISECONDS.toNanos(ms) : 0);
        }
    }

    /** Takes the claim and the slot from a running handler. Only the handler's own writes stay fenced. */
    private void abandon(WorkQueue.Claim claim, Thread thread) {
        if (!running.remove(claim)) {
            return;
        }
        var loss = TidelockException.of("no_node", "the handler exceeded its time limit of " + timeoutMs
                + " ms: set a larger timeout in Worker.Options if it needs longer");
        engine.log.retrying(Level.WARNING, "queue.work", loop.path, loss, 0);
        if (claim.held()) {
            engine.holds.lose(claim.hold, loss);
            engine.cleanups.send(claim.hold.session, WorkQueue.RETRY, Values.with(
                    Values.with(claim.hold.releaseArgs, "backoff", retryDelayMs), "error", loss.getMessage()));
        }
        engine.holds.release(claim.hold, claim.hold.release, false);
        threads.remove(thread);
        startSlot();
    }

    /** The conversion replaces half of a surrogate pair, which a request must not contain. */
    private static String reasonOf(Throwable failure) {
        byte[] text = Log.textOf(failure).getBytes(StandardCharsets.UTF_8);
        return new String(text, 0, Math.min(text.length, ERROR_BYTES_MAX), StandardCharsets.UTF_8);
    }

    /** One timer serves all handlers, so that it keeps no finished item in memory. */
    private void extendLeases() {
        for (WorkQueue.Claim claim : running) {
            if (claim.held()) {
                engine.threads.callback(() -> extend(claim));
            } else if (engine.stopping) { // the servers keep the claim while its handler runs
                engine.cleanups.send(claim.hold.session, WorkQueue.EXTEND, claim.hold.releaseArgs);
            }
        }
        if (leaseMs != null && finished.getCount() > 0) {
            engine.later(TimeUnit.MILLISECONDS.toNanos(Math.max(leaseMs / 3, 1)), this::extendLeases);
        }
    }

    private static void extend(WorkQueue.Claim claim) {
        try {
            claim.extend();
        } catch (TidelockException e) {
            return; // if the next extensions fail too, the lease reports the loss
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
