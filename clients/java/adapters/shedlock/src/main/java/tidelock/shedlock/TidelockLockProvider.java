package tidelock.shedlock;

import java.lang.System.Logger.Level;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import tidelock.Tidelock;
import tidelock.TidelockException;

/**
 * A ShedLock provider. As ShedLock requires, a lock outlives its process and its session: it ends with its task or
 * after {@code lockAtMostFor}, and not before {@code lockAtLeastFor}. ShedLock does not stop a task whose lock has
 * expired, so the task should protect its writes with its {@link #fence}.
 *
 * <p>A release that an outage holds up continues in the background. The user needs the permissions read, create and
 * delete on the directory.
 */
public final class TidelockLockProvider implements ExtensibleLockProvider, AutoCloseable {
    private static final System.Logger LOGGER = System.getLogger("tidelock");
    /** Long enough for a server to reject invalid credentials, so that those still fail the application's start. */
    private static final Duration CONNECT_WAIT = Duration.ofSeconds(3);
    /** Long enough for a failover, because the process may exit after its task. */
    private static final Duration RELEASE_WAIT = Duration.ofSeconds(10);
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(3);
    private static final Duration RETRY_PAUSE = Duration.ofMillis(200);

    private final Tidelock owned;
    private final Tidelock client;
    private final String directory;
    private final Map<Task, Fence> running = new ConcurrentHashMap<>();
    /** The leases that are being acquired, held or released. */
    private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    private volatile boolean isClosed;

    private record Task(Thread thread, String name) { }

    /**
     * The identity of one acquisition. Extending the lock does not change it.
     *
     * @param path the lock's node
     * @param token the fencing token, which is higher than the token of every earlier holder
     */
    public record Fence(String path, long token) {
        /** {@return the option that makes a write fail after the lock's end, for a client with the same prefix} */
        public Map<String, Object> guard() {
            return Map.of("guard", List.of(List.of(path, token)));
        }
    }

    /** Connects as the environment specifies, and keeps the locks in {@code /shedlock}. No server need be up. */
    public TidelockLockProvider() {
        this(Tidelock.builder().connectTimeout(CONNECT_WAIT).connectEventually(), "/shedlock", true);
    }

    /**
     * Uses the application's client, and opens a new session in it after an expiry.
     *
     * @param client stays open when this provider is closed
     * @param directory has a node for each lock, with the URL-encoded name of the lock
     */
    public TidelockLockProvider(Tidelock client, String directory) {
        this(client, directory, false);
    }

    private TidelockLockProvider(Tidelock client, String directory, boolean isOwned) {
        this.owned = isOwned ? client : null;
        this.client = client.reopening().unguarded(); // these locks do not depend on the client's grants
        this.directory = directory.endsWith("/") ? directory : directory + "/";
    }

    /**
     * {@return the fence of the task that runs on the calling thread}
     *
     * @param name the lock's name
     * @throws IllegalStateException if the thread does not run that task
     */
    public Fence fence(String name) {
        return Optional.ofNullable(running.get(new Task(Thread.currentThread(), name)))
                .orElseThrow(() -> new IllegalStateException("this thread runs no task under the lock " + name));
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        awaitReleases(configuration.getName());
        var lease = new Lease(configuration);
        leases.add(lease); // before the check, so that close either waits for it or prevents it
        if (isClosed) {
            lease.forget();
            throw new LockException("cannot acquire the lock " + configuration.getName() + ": the provider is closed");
        }
        return lease.acquire() ? Optional.of(new Handle(configuration, lease)) : Optional.empty();
    }

    /** Keeps a run from being skipped for this process's own old lock, and limits the number of releases. */
    private void awaitReleases(String name) {
        leases.removeIf(lease -> !lease.isReleasing && !lease.mayBeHeld()); // their tasks have never unlocked
        for (Lease lease : leases) {
            if (lease.isReleasing && lease.task.name().equals(name) && !await(lease.ended, RELEASE_WAIT)) {
                throw new LockException("cannot acquire the lock " + name + ": its last release has not completed",
                        lease.failure);
            }
        }
    }

    /**
     * Waits up to 3 seconds for running tasks and their releases. If this provider has opened the client, it closes
     * the client once they have ended.
     */
    @Override
    public void close() {
        isClosed = true;
        var closed = new CountDownLatch(1);
        inBackground(() -> {
            while (leases.stream().anyMatch(Lease::mayBeHeld)) {
                LockSupport.parkNanos(RETRY_PAUSE.toNanos());
            }
            if (owned != null) {
                owned.close();
            }
            closed.countDown();
        });
        await(closed, CLOSE_WAIT);
    }

    private static void inBackground(Runnable work) {
        var thread = new Thread(work, "tidelock-shedlock");
        thread.setDaemon(true);
        thread.start();
    }

    /** An earlier interrupt does not end the wait, because a shutdown interrupts the tasks and then exits. */
    private static boolean await(CountDownLatch latch, Duration limit) {
        boolean isInterrupted = Thread.interrupted();
        try {
            return latch.await(limit.toNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            isInterrupted = true;
            return false;
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** One acquisition, from its request to the end of its release. */
    private final class Lease {
        private final Task task;
        private final String path;
        private final LockNode node;
        private final CountDownLatch ended = new CountDownLatch(1);
        /** The latest end that was requested, whatever became of the request. */
        private volatile Instant latestEnd;
        private volatile Fence fence;
        private volatile boolean isReleasing;
        private volatile TidelockException failure;

        Lease(LockConfiguration configuration) {
            task = new Task(Thread.currentThread(), configuration.getName());
            path = directory + URLEncoder.encode(task.name(), StandardCharsets.UTF_8);
            node = new LockNode(client, path);
            latestEnd = configuration.getLockAtMostUntil();
        }

        boolean mayBeHeld() {
            return latestEnd.isAfter(ClockProvider.now());
        }

        boolean acquire() {
            try {
                OptionalLong token = node.acquire(latestEnd);
                if (token.isEmpty()) {
                    forget();
                    return false;
                }
                fence = new Fence(path, token.getAsLong());
                running.put(task, fence);
                return true;
            } catch (TidelockException e) {
                startRelease(Instant.MIN); // the request may have been applied, and no task would unlock
                throw new LockException("cannot acquire the lock " + task.name(), e);
            }
        }

        boolean extend(Instant until) {
            boolean isInterrupted = Thread.interrupted();
            try {
                latestEnd = until.isAfter(latestEnd) ? until : latestEnd;
                return node.endAt(until);
            } catch (TidelockException.NoNode e) {
                return false;
            } catch (TidelockException e) {
                throw new LockException("cannot extend the lock " + task.name(), e);
            } finally {
                if (isInterrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }

        void unlock(Instant until) {
            running.remove(task, fence);
            startRelease(until);
            if (!await(ended, RELEASE_WAIT)) {
                LOGGER.log(Level.WARNING, "The release of the lock {0} continues in the background", task.name());
            } else if (failure != null && isPermanent(failure) && mayBeHeld()) {
                throw new LockException("cannot release the lock " + task.name(), failure);
            }
        }

        private void startRelease(Instant until) {
            isReleasing = true;
            inBackground(() -> {
                try {
                    while (!tryRelease(until) && mayBeHeld()) {
                        LockSupport.parkNanos(RETRY_PAUSE.toNanos());
                    }
                } finally {
                    forget();
                }
            });
        }

        /** Returns false if another attempt is needed. */
        private boolean tryRelease(Instant until) {
            try {
                node.endAt(until);
                return true;
            } catch (TidelockException.NoNode e) {
                if (fence != null && failure == null) {
                    LOGGER.log(Level.WARNING, "The lock {0} ended before its task: increase lockAtMostFor",
                            task.name());
                }
                return true;
            } catch (TidelockException e) {
                failure = e;
                return isPermanent(e);
            }
        }

        private static boolean isPermanent(TidelockException e) {
            return e instanceof TidelockException.Closed || e instanceof TidelockException.InvalidRequest
                    || e instanceof TidelockException.Misconfigured || e.name.equals("not_permitted");
        }

        void forget() {
            leases.remove(this);
            ended.countDown();
        }
    }

    /** ShedLock invalidates this object when it extends the lock, even if the extension is denied. */
    private static final class Handle extends AbstractSimpleLock {
        private final Lease lease;

        Handle(LockConfiguration configuration, Lease lease) {
            super(configuration);
            this.lease = lease;
        }

        @Override
        protected void doUnlock() {
            lease.unlock(lockConfiguration.getLockAtLeastUntil());
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration next) {
            if (lockConfiguration.getLockAtMostUntil().isAfter(ClockProvider.now())
                    && lease.extend(next.getLockAtMostUntil())) {
                return Optional.of(new Handle(next, lease));
            }
            lease.startRelease(Instant.MIN);
            return Optional.empty();
        }
    }
}
