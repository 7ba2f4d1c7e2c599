package tidelock.spring;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.integration.util.CheckedCallable;
import tidelock.ThreadLock;
import tidelock.Tidelock;

/**
 * A Spring Integration lock registry. Its locks are re-entrant for each thread, and it stores nothing for a free lock.
 *
 * <p>After a loss, locking again throws {@code LockLost}, and so does the last {@code unlock}. A
 * {@code LockRegistryLeaderInitiator} locks again at each heartbeat, and so revokes a lost leadership. Keep its
 * heartbeat well below the lock delay of 5 seconds. {@link ThreadLock#grant} has the fencing token.
 */
public final class TidelockLockRegistry implements LockRegistry {
    private final Tidelock client;
    private final String directory;

    /**
     * Uses the application's client, and opens a new session in it after an expiry.
     *
     * @param client the client
     * @param directory has a lock for each key, with the URL-encoded key as its name
     */
    public TidelockLockRegistry(Tidelock client, String directory) {
        this.client = client.reopening();
        this.directory = directory.endsWith("/") ? directory : directory + "/";
    }

    @Override
    public ThreadLock obtain(Object key) {
        if (!(key instanceof String name) || name.isEmpty()) { // toString() could differ between processes
            throw new IllegalArgumentException("the lock key must be a String that is not empty");
        }
        String encoded = name.matches("\\.\\.?") ? name.replace(".", "%2E") // not valid node names
                : URLEncoder.encode(name, StandardCharsets.UTF_8);
        return client.mutex(directory + encoded).perThread();
    }

    @Override
    public <T, E extends Throwable> T executeLocked(Object key, CheckedCallable<T, E> work)
            throws E, InterruptedException {
        ThreadLock lock = obtain(key);
        lock.lockInterruptibly();
        return callAndUnlock(lock, work);
    }

    @Override
    public <T, E extends Throwable> T executeLocked(Object key, Duration wait, CheckedCallable<T, E> work)
            throws E, InterruptedException, TimeoutException {
        ThreadLock lock = obtain(key);
        if (!lock.tryLock(wait.toMillis(), TimeUnit.MILLISECONDS)) {
            throw new TimeoutException("the lock " + key + " was not free within " + wait);
        }
        return callAndUnlock(lock, work);
    }

    /** Spring unlocks in a finally block, where a loss would replace the work's own exception. */
    private static <T, E extends Throwable> T callAndUnlock(ThreadLock lock, CheckedCallable<T, E> work) throws E {
        T result;
        try {
            result = work.call();
        } catch (Throwable failure) {
            try {
                lock.unlock();
            } catch (RuntimeException loss) {
                if (loss != failure) {
                    failure.addSuppressed(loss);
                }
            }
            throw failure;
        }
        lock.unlock();
        return result;
    }
}
