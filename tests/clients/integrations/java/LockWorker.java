import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import tidelock.ThreadLock;
import tidelock.TidelockException;
import tidelock.spring.TidelockLockRegistry;

/** Takes a re-entrant lock on two threads: from a Spring registry, or with the argument "rw" a read-write lock. */
public final class LockWorker {
    private LockWorker() { }

    public static void main(String[] args) {
        var client = Holds.connect();
        var registry = new TidelockLockRegistry(client, "/locks");
        var sides = client.reopening().readWriteLock("/rw").perThread();
        boolean hasReaders = args.length > 0;
        new Thread(() -> repeat(hasReaders, shared -> !hasReaders ? registry.obtain("a/b c")
                : shared ? sides.readLock() : sides.writeLock())).start();
        repeat(false, shared -> hasReaders ? sides.writeLock() : registry.obtain("a/b c"));
    }

    private static void repeat(boolean mayRead, Function<Boolean, ThreadLock> locks) {
        while (true) {
            boolean isShared = mayRead && ThreadLocalRandom.current().nextInt(4) > 0;
            try {
                hold(locks, isShared, 2);
            } catch (TidelockException | InterruptedException e) {
                System.out.println(e);
            }
        }
    }

    private static void hold(Function<Boolean, ThreadLock> locks, boolean isShared, int depth)
            throws InterruptedException {
        ThreadLock lock = locks.apply(isShared);
        lock.lock();
        try {
            if (depth > 1) {
                hold(locks, isShared, depth - 1);
            } else {
                Holds.work(lock.grant().token, isShared);
            }
        } finally {
            lock.unlock();
        }
    }
}
