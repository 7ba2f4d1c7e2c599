package tidelock;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.Supplier;

/**
 * A {@link Lock} that belongs to a thread and is re-entrant for that thread. All objects for one path and client are
 * the same lock.
 *
 * <p>Unlike a local lock, it can be lost. Locking it again then throws {@link TidelockException.LockLost}, and so does
 * the last {@link #unlock}. The thread's writes fail after a loss, and {@link #grant} signals it. If the
 * thread ends without unlocking, the client logs a warning and releases the lock.
 */
public final class ThreadLock implements Lock {
    private final Acquirable<Tidelock.Grant> source;
    private final boolean isShared;
    private final Engine engine;
    private final String path;

    /**
     * The two sides of a read-write lock. The writer may also take the read lock, and keeps it after it has unlocked
     * the write lock. A reader that requests the write lock gets an IllegalStateException instead of a deadlock.
     *
     * @param readLock the shared side
     * @param writeLock the exclusive side
     */
    public record Pair(ThreadLock readLock, ThreadLock writeLock) implements ReadWriteLock { }

    record Owner(Thread thread, String path) { }

    /** What one thread holds at one path. Only that thread uses it, for as long as it is alive. */
    static final class Entries {
        private Tidelock.Grant grant;
        private int shared;
        private int exclusive;
    }

    ThreadLock(Acquirable<Tidelock.Grant> source, boolean isShared) {
        this.source = source;
        this.isShared = isShared;
        engine = source.calls.engine();
        path = (String) source.args.get("path");
    }

    /** Releases the locks of threads that have ended, which nothing else could unlock. */
    static void releaseAbandoned(Engine engine) {
        engine.threadLocks.forEach((owner, entries) -> {
            if (!owner.thread.isAlive()) {
                engine.threadLocks.remove(owner);
                Hold hold = entries.grant.hold;
                engine.holds.lose(hold, TidelockException.of("no_node",
                        "the thread " + owner.thread.getName() + " has ended without unlocking it"));
                engine.holds.release(hold, hold.release, false);
            }
        });
    }

    private Owner caller() {
        return new Owner(Thread.currentThread(), path);
    }

    @Override
    public void lock() {
        enter(() -> Optional.of(source.worked(Calls.resultOf(source.acquireAsync()))));
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        enterInterruptibly(null);
    }

    @Override
    public boolean tryLock() {
        return enter(() -> Calls.resultOf(source.tryAcquireAsync()).map(source::worked));
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        long deadline = System.nanoTime() + Math.max(0, Math.min(unit.toNanos(time), Calls.FOREVER));
        while (true) { // a server waits for at most one day
            try {
                enterInterruptibly(Duration.ofNanos(Math.min(deadline - System.nanoTime(), TimeUnit.DAYS.toNanos(1))));
                return true;
            } catch (TidelockException.Timeout e) {
                if (deadline - System.nanoTime() < TimeUnit.SECONDS.toNanos(1) || source.calls.limitsWaiting()) {
                    return false;
                }
            }
        }
    }

    private void enterInterruptibly(Duration wait) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        try {
            enter(() -> Optional.of(source.acquire(wait)));
        } catch (TidelockException.Cancelled e) {
            if (Thread.interrupted()) {
                throw new InterruptedException(e.getMessage());
            }
            throw e;
        }
    }

    private boolean enter(Supplier<Optional<Tidelock.Grant>> acquire) {
        Entries entries = engine.threadLocks.get(caller());
        if (entries == null) {
            entries = new Entries();
            entries.grant = acquire.get().orElse(null);
            if (entries.grant == null) {
                return false;
            }
            engine.threadLocks.put(caller(), entries);
        } else if (!entries.grant.held()) {
            throw entries.grant.lossError();
        } else if (!isShared && entries.exclusive == 0) {
            throw new IllegalStateException("a thread that holds the read lock " + path
                    + " cannot get the write lock: unlock the read lock first");
        }
        count(entries, 1);
        return true;
    }

    private void count(Entries entries, int change) {
        if (isShared) {
            entries.shared += change;
        } else {
            entries.exclusive += change;
        }
    }

    private Entries own() {
        Entries entries = engine.threadLocks.get(caller());
        if (entries == null || (isShared ? entries.shared : entries.exclusive) == 0) {
            throw new IllegalMonitorStateException("this thread has not locked " + path);
        }
        return entries;
    }

    /** {@return whether the calling thread has locked this lock, and has not lost it} */
    public boolean isHeldByCurrentThread() {
        Entries entries = engine.threadLocks.get(caller());
        return entries != null && (isShared ? entries.shared : entries.exclusive) > 0 && entries.grant.held();
    }

    /**
     * {@return the calling thread's grant} Do not release it.
     *
     * @throws IllegalMonitorStateException if the thread has not locked this lock
     */
    public Tidelock.Grant grant() {
        return own().grant;
    }

    @Override
    public void unlock() {
        Entries entries = own();
        count(entries, -1);
        if (entries.shared + entries.exclusive == 0) {
            engine.threadLocks.remove(caller());
            entries.grant.close();
        } else if (!isShared && entries.exclusive == 0) {
            downgrade(entries);
        }
    }

    /** After a failure, the thread is left with a lost grant. */
    private void downgrade(Entries entries) {
        Tidelock.Grant write = entries.grant;
        Calls calls = source.calls;
        if (!write.held()) {
            throw write.lossError();
        }
        var read = new Acquirable<>(calls, GrantKind.of(DistributedReadWriteLock.RELEASE, GrantKind.Trait.IMMEDIATE),
                "rwlock.downgrade", write.hold.releaseArgs, hold -> new Tidelock.Grant(calls, hold), path);
        engine.holds.convert(write.hold, () -> {
            try {
                entries.grant = read.worked(Calls.resultOf(read.acquireUnguarded()));
            } catch (TidelockException e) {
                engine.holds.lose(write.hold, e);
                throw write.lossError();
            }
            engine.holds.forget(write.hold);
            return null;
        });
    }

    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a distributed lock has no conditions: use a watch or a queue");
    }
}
