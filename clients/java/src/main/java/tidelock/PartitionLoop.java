package tidelock;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * Shares partitions with other workers, and runs a task for each partition that this worker owns. Each task has its
 * own thread, and runs as in {@link Tidelock.Grant#call}.
 *
 * <p>When a partition moves to another worker, its task is interrupted once, and the partition is handed over after
 * the task has returned. Until then, the task's writes succeed. A task that returns or throws while its partition is
 * assigned is restarted after a pause. The loop survives outages and expired sessions. Its threads are daemon threads,
 * so a program that only works calls {@link #await}.
 */
public final class PartitionLoop implements Subscription {
    final Loop loop;
    final Task task;
    private final Calls calls;
    private final Acquirable<Tidelock.Grant> memberships;
    private final Thread thread;
    /** The runs that have not finished, including those that are stopping. */
    private final Set<PartitionRun> runs = ConcurrentHashMap.newKeySet();
    private final CountDownLatch finished = new CountDownLatch(1);
    private final AtomicReference<TidelockException> rejection = new AtomicReference<>();
    private volatile boolean stopping;

    /** The work for one partition. */
    @FunctionalInterface
    public interface Task {
        /**
         * Runs until the thread is interrupted or {@link Partition#isStopping} is true.
         *
         * @param partition the partition, which guards the writes of this thread
         * @throws Exception if the work fails. An interruption at a stop is not reported as a failure
         */
        void run(Partition partition) throws Exception;
    }

    private PartitionLoop(Calls calls, Map<String, Object> args, Task task) {
        this.calls = calls;
        this.task = task;
        memberships = Acquirable.plain(calls, GrantKind.DECLARED, "partitions.join", args);
        loop = new Loop(calls.engine(), "partitions", (String) args.get("path"));
        loop.onClose = this::stop;
        thread = Threads.daemon("tidelock-partitions", Scope.inheritance().apply(this::run));
    }

    static PartitionLoop start(Calls calls, Map<String, Object> args, Task task) {
        if (task == null) {
            throw Values.rejected("a partition loop needs a task");
        }
        NodePaths.check((String) args.get("path"));
        calls.engine().sessions.checkEnabled();
        var partitions = new PartitionLoop(calls.forLoop(), args, task);
        synchronized (calls.engine()) {
            partitions.loop.start();
            partitions.thread.start();
        }
        return partitions;
    }

    /**
     * Sets the handler for the failures of tasks and for the error that ends the loop, which are otherwise logged.
     *
     * @param handler receives each failure
     * @return this loop
     */
    public PartitionLoop onError(Consumer<Throwable> handler) {
        loop.setHandler(handler);
        return this;
    }

    /**
     * Waits until the loop or its client is closed, and its tasks have returned.
     *
     * @throws InterruptedException if the thread is interrupted. The loop continues
     * @throws TidelockException if the loop has ended because the cluster rejects its requests
     */
    public void await() throws InterruptedException {
        finished.await();
        if (rejection.get() != null) {
            throw rejection.get().copy();
        }
    }

    private void run() {
        try {
            while (!stopping) {
                loop.enter(Status.LoopState.WAITING);
                retrying("partitions.join", () -> serve(memberships.acquireInAnySession()));
            }
        } catch (TidelockException e) {
            reject(e);
        } finally {
            loop.end();
            finished.countDown();
        }
    }

    /** Runs a step, and pauses if it fails for a passing reason. After an interrupt, the caller checks why it came. */
    private void retrying(String operation, Runnable step) {
        try {
            step.run();
        } catch (TidelockException e) {
            if (e.name.equals("interrupted")) {
                Thread.interrupted();
            } else if (!Loop.isTransient(e)) {
                throw e;
            } else if (!stopping) {
                pause(loop.failed(operation, e, Loop.PAUSE_NANOS_MAX));
            }
        }
    }

    private static void pause(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
        } catch (InterruptedException e) {
            return; // the caller checks whether the loop is stopping
        }
    }

    /** Runs the tasks of one membership, and leaves after they have released their partitions. */
    private void serve(Tidelock.Grant member) {
        member.hold.isManaged = true;
        member.hold.ended.thenAccept(loss -> {
            if (loss != null) {
                thread.interrupt();
            }
        });
        try {
            var assignment = new Assignment(member);
            while (!stopping && member.held()) {
                retrying("partitions.assigned", assignment::follow);
            }
        } finally {
            runs.forEach(PartitionRun::stop);
            runs.forEach(run -> Threads.awaitUninterruptibly(run.finished, Calls.FOREVER));
            var left = member.startRelease(member.hold.release, false);
            Threads.awaitUninterruptibly(left, Engine.CLOSE_NANOS);
            Threads.finishBeforeExit(left);
        }
        if (!stopping) {
            Thread.interrupted();
            throw member.lossError();
        }
    }

    /** The partitions of one membership. Only the loop's thread uses it. */
    private final class Assignment {
        private final Tidelock.Grant member;
        private final Map<Object, PartitionRun> latest = new HashMap<>();
        private List<?> assigned = List.of();
        /** False after a failure, so that the next response, which ends the retrying, is immediate. */
        private boolean isKnown;

        Assignment(Tidelock.Grant member) {
            this.member = member;
        }

        /** Waits for the next change, and starts and stops runs accordingly. */
        void follow() {
            var args = Values.with(Map.of("path", loop.path, "member", member.token), "known",
                    isKnown ? assigned : null);
            isKnown = false;
            try {
                Object result = calls.run(Request.call("partitions.assigned", args, Map.of()).waiting()).value();
                change(Values.list(Values.map(result).get("partitions")));
            } catch (TidelockException.Refused gone) {
                calls.engine().holds.lose(member.hold, Holds.deletion(member.hold));
            }
        }

        private void change(List<?> next) {
            Set<?> before = Set.copyOf(assigned);
            Set<?> after = Set.copyOf(next);
            assigned.stream().filter(number -> !after.contains(number)).forEach(number -> latest.get(number).stop());
            next.stream().filter(number -> !before.contains(number)).forEach(this::start);
            assigned = next;
            isKnown = true;
            loop.enter(Status.LoopState.ACTIVE);
        }

        private void start(Object number) {
            var run = new PartitionRun(PartitionLoop.this, member, ((Long) number).intValue(), latest.get(number));
            latest.put(number, run);
            runs.add(run);
            run.finished.thenRun(() -> runs.remove(run));
            run.thread.start();
        }
    }

    /** Ends the loop because of a request that cannot succeed. */
    void reject(TidelockException error) {
        if (!stopping && !calls.engine().stopping && rejection.compareAndSet(null, error)) {
            stop();
            loop.report(error);
        }
    }

    private void stop() {
        stopping = true;
        if (Thread.currentThread() != thread) {
            thread.interrupt();
        }
    }

    /**
     * Stops the tasks, waits until they have returned and their partitions are released, and leaves the workers. In a
     * task, or after an interrupt, this method does not wait.
     */
    @Override
    public void close() {
        stop();
        Thread caller = Thread.currentThread();
        Threads.awaitWhile(() -> finished.getCount() > 0 && caller != thread && !caller.isInterrupted()
                && runs.stream().noneMatch(run -> run.thread == caller || Threads.isExiting(run.thread)),
                Calls.FOREVER);
    }
}
