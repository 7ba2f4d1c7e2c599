package tidelock;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinWorkerThread;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/** The daemon threads of one client. Application code never runs on the timer or on a connection's threads. */
final class Threads {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1,
            task -> daemon("tidelock-timer", task), new ThreadPoolExecutor.DiscardPolicy());
    private final ExecutorService callbacks = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 1, TimeUnit.SECONDS,
            new SynchronousQueue<>(), task -> daemon("tidelock-callback", task),
            (task, closedPool) -> start("tidelock-callback", task));
    // One thread suffices: the pool adds another while a continuation waits for a future or for a blocking call.
    private final ForkJoinPool completions = new ForkJoinPool(1, pool -> {
        var thread = ForkJoinPool.defaultForkJoinWorkerThreadFactory.newThread(pool);
        thread.setName("tidelock-async");
        thread.setContextClassLoader(Thread.currentThread().getContextClassLoader());
        return thread;
    }, null, true);
    private volatile Thread collector;
    private List<Runnable> collected; // used only by the collector

    Threads() {
        timer.setRemoveOnCancelPolicy(true);
        timer.setKeepAliveTime(10, TimeUnit.SECONDS);
        timer.allowCoreThreadTimeOut(true);
    }

    static Thread daemon(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    static Thread start(String name, Runnable task) {
        var thread = daemon(name, task);
        thread.start();
        return thread;
    }

    /** Runs a task that never blocks after a delay, unless the client is closed by then. */
    Future<?> schedule(long delayNanos, Runnable task) {
        return timer.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    }

    /** Runs application code at once, independently of all other callbacks. */
    void callback(Runnable task) {
        callbacks.execute(Scope.isolating(task));
    }

    /** Completes an application's future, which runs its continuations. */
    void complete(Runnable task) {
        if (Thread.currentThread() == collector) {
            collected.add(task);
            return;
        }
        try {
            completions.execute(Scope.isolating(task));
        } catch (RejectedExecutionException closed) {
            callback(task);
        }
    }

    /**
     * Runs an action under the engine's lock, and adds the completions that it causes to the list. Continuations
     * usually send requests, so they would only wait for the lock if they started earlier.
     */
    void collect(List<Runnable> tasks, Runnable action) {
        collected = tasks;
        collector = Thread.currentThread();
        try {
            action.run();
        } finally {
            collector = null;
            collected = null;
        }
    }

    /** Starts the collected completions. The requests of their continuations form a batch. */
    void completeAll(List<Runnable> tasks, Connection connection) {
        if (tasks.size() > 1) {
            tasks.add(0, connection::beginBatch);
            tasks.add(connection::endBatch);
        }
        tasks.forEach(this::complete);
    }

    /** Whether a thread can still finish its work. System.exit never returns, and waits for the shutdown hooks. */
    static boolean canReturn(Thread thread) {
        return thread.isAlive() && !isExiting(thread);
    }

    static boolean isExiting(Thread thread) {
        return Arrays.stream(thread.getStackTrace()).anyMatch(
                frame -> frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
    }

    /** Delays a normal exit of the process until the future completes, for at most {@link Engine#CLOSE_NANOS}. */
    static void finishBeforeExit(CompletableFuture<?> future) {
        if (future.isDone()) {
            return;
        }
        var hook = new Thread(() -> awaitUninterruptibly(future, Engine.CLOSE_NANOS), "tidelock-exit");
        try {
            Runtime.getRuntime().addShutdownHook(hook);
            future.whenComplete((result, error) -> Runtime.getRuntime().removeShutdownHook(hook));
        } catch (IllegalStateException e) {
            return; // the process is already exiting
        }
    }

    void shutDown() {
        timer.shutdownNow();
        callbacks.shutdown();
        completions.shutdown();
    }

    /** Reports a failure for which the application has no handler. */
    static void logUnhandled(Throwable failure) {
        logUnhandled("a background task", failure);
    }

    static void logUnhandled(String subject, Throwable failure) {
        System.getLogger("tidelock").log(System.Logger.Level.WARNING, "Unhandled failure in " + subject, failure);
    }

    /** Polls a condition for a limited time, as {@link #awaitUninterruptibly} waits. */
    static void awaitWhile(BooleanSupplier condition, long nanos) {
        long deadline = System.nanoTime() + nanos;
        while (condition.getAsBoolean() && deadline - System.nanoTime() > 0) {
            awaitUninterruptibly(new CompletableFuture<>(), POLL_NANOS);
        }
    }

    /** Waits for the future or the time limit. An interrupt does not end the wait, and its flag is preserved. */
    static void awaitUninterruptibly(CompletableFuture<?> future, long nanos) {
        long deadline = System.nanoTime() + nanos;
        boolean interrupted = false;
        for (boolean waiting = true; waiting;) {
            try {
                await(future, deadline - System.nanoTime());
                waiting = false;
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Returns whether the future has completed in time. Every wait for a future goes through here: on a thread of a
     * ForkJoinPool, the future's own get and join run other queued tasks, which would then share the thread's locks.
     */
    static boolean await(CompletableFuture<?> future, long nanos) throws InterruptedException {
        if (!future.isDone() && Thread.currentThread() instanceof ForkJoinWorkerThread) {
            new PoolWait(future, nanos).run();
            return future.isDone();
        }
        try {
            future.get(nanos, TimeUnit.NANOSECONDS);
            return true;
        } catch (ExecutionException | CancellationException | TimeoutException e) {
            return future.isDone();
        }
    }

    /** Blocks a thread of a ForkJoinPool, which may start a spare thread meanwhile. */
    private static final class PoolWait implements ForkJoinPool.ManagedBlocker {
        private final CountDownLatch done = new CountDownLatch(1);
        private final long deadline;

        PoolWait(CompletableFuture<?> future, long nanos) {
            deadline = System.nanoTime() + nanos;
            future.whenComplete((result, error) -> done.countDown());
        }

        void run() throws InterruptedException {
            try {
                ForkJoinPool.managedBlock(this);
            } catch (RejectedExecutionException noSpareThread) {
                block();
            }
        }

        @Override
        public boolean block() throws InterruptedException {
            done.await(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
            return true;
        }

        @Override
        public boolean isReleasable() {
            return done.getCount() == 0;
        }
    }
}
