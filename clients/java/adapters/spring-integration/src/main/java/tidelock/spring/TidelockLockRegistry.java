package tidelock.spring;

import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import org.springframework.integration.support.locks.LockRegistry;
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
        return client.mutex(directory + URLEncoder.encode(name, StandardCharsets.UTF_8)).perThread();
    }
}
