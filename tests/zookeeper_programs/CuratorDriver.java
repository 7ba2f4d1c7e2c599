import static java.util.concurrent.TimeUnit.SECONDS;

import java.io.Closeable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;

/**
 * The clients of curator.py. Answers each command with one line, and exits on any violation. All
 * clients are in this process, so plain counters show whether two of them hold a lock at once.
 */
public final class CuratorDriver {
    private static final int CLIENTS = 3;
    private static final int QUEUED = 20;
    private static final Map<String, AtomicInteger> STEPS = new ConcurrentSkipListMap<>();
    private static final Map<String, AtomicInteger> HOLDERS = new ConcurrentHashMap<>();
    private static final Set<Long> COUNTED = ConcurrentHashMap.newKeySet();
    private static final AtomicInteger SUSPENSIONS = new AtomicInteger();
    private static final List<Thread> THREADS = new ArrayList<>();
    private static final List<GroupMember> MEMBERS = new ArrayList<>();
    private static final List<CuratorCache> CACHES = new ArrayList<>();
    private static final List<SharedCount> SHARED_COUNTS = new ArrayList<>();
    private static final Deque<Closeable> OPEN = new ArrayDeque<>();
    private static int savedVersion;
    private static volatile boolean running;

    private interface Step {
        void run() throws Exception;
    }

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> fail(e));
        Scanner input = new Scanner(System.in);
        try {
            while (input.hasNextLine()) {
                System.out.println(execute(input.nextLine().split(" ")));
            }
        } catch (Exception e) {
            fail(e);
        }
        System.exit(0);
    }

    private static Object execute(String[] words) throws Exception {
        return switch (words[0]) {
            case "start" -> start(words[1]);
            case "progress" -> STEPS.values().stream().mapToInt(AtomicInteger::get).min().orElse(0);
            case "stop" -> stop();
            case "save" -> save(words[1]);
            case "check-saved" -> checkSaved(words[1]);
            case "expire-leader" -> expireLeader(words[1]);
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private static void fail(Throwable cause) {
        cause.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static void check(boolean holds, String rule) {
        if (!holds) {
            fail(new AssertionError("violated: " + rule));
        }
    }

    private static void await(Callable<Boolean> condition, String rule) throws Exception {
        long deadline = System.nanoTime() + SECONDS.toNanos(120);
        while (!condition.call()) {
            check(System.nanoTime() < deadline, rule);
            Thread.sleep(50);
        }
    }

    private static CuratorFramework connect(String servers, int sessionMs) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(servers)
                .sessionTimeoutMs(sessionMs).connectionTimeoutMs(sessionMs)
                .authorization("digest", "app:secret".getBytes())
                .retryPolicy(new RetryNTimes(100, 200)).build();
        client.start();
        check(client.blockUntilConnected(120, SECONDS), "the client connects");
        return client;
    }

    private static <T extends Closeable> T closeOnStop(T item) {
        OPEN.push(item);
        return item;
    }

    /** Repeats a step until "stop". Progress counts the steps of the slowest load. */
    private static void repeat(String name, Step step) {
        AtomicInteger count = STEPS.computeIfAbsent(name, key -> new AtomicInteger());
        Thread thread = new Thread(() -> {
            try {
                while (running) {
                    step.run();
                    count.incrementAndGet();
                    Thread.sleep(20);
                }
            } catch (Exception e) {
                fail(e);
            }
        }, name);
        THREADS.add(thread);
        thread.start();
    }

    /** Occupies some of a resource's capacity for a moment. */
    private static void hold(String resource, int weight, int capacity) throws InterruptedException {
        AtomicInteger used = HOLDERS.computeIfAbsent(resource, key -> new AtomicInteger());
        try {
            check(used.addAndGet(weight) <= capacity, resource + " stays within its capacity");
            Thread.sleep(20);
        } finally {
            used.addAndGet(-weight);
        }
    }

    private static void lock(InterProcessLock lock, String resource, int weight) throws Exception {
        check(lock.acquire(120, SECONDS), resource + " is acquired");
        hold(resource, weight, CLIENTS);
        lock.release();
    }

    private static String start(String servers) throws Exception {
        running = true;
        STEPS.clear();
        SUSPENSIONS.set(0);
        for (int i = 0; i < CLIENTS; i++) {
            CuratorFramework client = closeOnStop(connect(servers, 40_000));
            client.getConnectionStateListenable().addListener((source, state) -> {
                check(state != ConnectionState.LOST, "sessions survive a failover");
                SUSPENSIONS.addAndGet(state == ConnectionState.SUSPENDED ? 1 : 0);
            });
            startLocks(client);
            startElections(client);
            startSharedState(client, "client-" + i);
        }
        return "started";
    }

    private static void startLocks(CuratorFramework client) {
        var mutex = new InterProcessMutex(client, "/locks/mutex");
        var readWrite = new InterProcessReadWriteLock(client, "/locks/read-write");
        var semaphore = new InterProcessSemaphoreV2(client, "/locks/semaphore", 2);
        repeat("mutex", () -> lock(mutex, "mutex", CLIENTS));
        repeat("read lock", () -> lock(readWrite.readLock(), "read-write lock", 1));
        repeat("write lock", () -> lock(readWrite.writeLock(), "read-write lock", CLIENTS));
        repeat("semaphore", () -> {
            var lease = semaphore.acquire(120, SECONDS);
            check(lease != null, "the semaphore is acquired");
            hold("semaphore", 1, 2);
            lease.close();
        });
    }

    private static void startElections(CuratorFramework client) {
        repeat("latch", () -> {
            try (var latch = new LeaderLatch(client, "/elections/latch")) {
                latch.start();
                check(latch.await(120, SECONDS), "the latch leads");
                hold("latch", 1, 1);
            }
        });
        repeat("selector", () -> {
            var done = new CountDownLatch(1);
            try (var selector = new LeaderSelector(client, "/elections/selector", new LeaderSelectorListenerAdapter() {
                @Override
                public void takeLeadership(CuratorFramework leader) throws InterruptedException {
                    hold("selector", 1, 1);
                    done.countDown();
                }
            })) {
                selector.autoRequeue();
                selector.start();
                check(done.await(120, SECONDS), "the selector leads");
            }
        });
    }

    private static void startSharedState(CuratorFramework client, String name) throws Exception {
        var counter = new DistributedAtomicLong(client, "/state/counter", new RetryNTimes(20, 10));
        repeat("counter", () -> {
            var result = counter.increment();
            check(!result.succeeded() || COUNTED.add(result.postValue()), "no count is returned twice");
        });
        var shared = closeOnStop(new SharedCount(client, "/state/shared", 0));
        shared.start();
        SHARED_COUNTS.add(shared);
        repeat("shared count", () -> {
            var current = shared.getVersionedValue();
            shared.trySetCount(current, current.getValue() + 1);
        });
        var barrier = new DistributedBarrier(client, "/barriers/" + name);
        repeat("barrier", () -> {
            barrier.setBarrier();
            check(!barrier.waitOnBarrier(0, SECONDS), "the barrier blocks");
            barrier.removeBarrier();
            check(barrier.waitOnBarrier(120, SECONDS), "the barrier opens");
        });
        MEMBERS.add(closeOnStop(new GroupMember(client, "/group", name)));
        MEMBERS.get(MEMBERS.size() - 1).start();
        CACHES.add(closeOnStop(CuratorCache.build(client, "/state")));
        CACHES.get(CACHES.size() - 1).start();
    }

    /** Stops the load, checks that all views have caught up, and closes the clients. */
    private static String stop() throws Exception {
        running = false;
        for (Thread thread : THREADS) {
            thread.join();
        }
        CuratorFramework client = (CuratorFramework) OPEN.getLast();
        for (int i = 0; i < CLIENTS; i++) {
            var cache = CACHES.get(i);
            var shared = SHARED_COUNTS.get(i);
            var member = MEMBERS.get(i);
            await(() -> Arrays.equals(cache.get("/state/counter").orElseThrow().getData(),
                    client.getData().forPath("/state/counter")), "the cache has the last value");
            await(() -> shared.getCount() == client.checkExists().forPath("/state/shared").getVersion(),
                    "the shared count equals the number of its updates");
            await(() -> member.getCurrentMembers().size() == CLIENTS, "the group is complete");
        }
        while (!OPEN.isEmpty()) {
            OPEN.pop().close();
        }
        List.of(THREADS, CACHES, SHARED_COUNTS, MEMBERS).forEach(List::clear);
        return STEPS + ", " + SUSPENSIONS + " suspensions";
    }

    private static String nextSequential(CuratorFramework client) throws Exception {
        return client.create().creatingParentsIfNeeded().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).forPath("/ids/n");
    }

    private static String save(String servers) throws Exception {
        try (var client = connect(servers, 40_000)) {
            var queue = new SimpleDistributedQueue(client, "/queue");
            for (int i = 0; i < QUEUED; i++) {
                queue.offer(new byte[] {(byte) i});
                nextSequential(client);
            }
            client.create().withACL(ZooDefs.Ids.READ_ACL_UNSAFE).forPath("/read-only");
            client.create().forPath("/versioned");
            savedVersion = client.setData().forPath("/versioned").getVersion();
        }
        return "saved";
    }

    private static String checkSaved(String servers) throws Exception {
        try (var client = connect(servers, 40_000)) {
            var queue = new SimpleDistributedQueue(client, "/queue");
            queue.offer(new byte[] {QUEUED});
            for (int i = 0; i <= QUEUED; i++) {
                check(queue.remove()[0] == i, "the queue keeps its order");
            }
            check(nextSequential(client).equals("/ids/n%010d".formatted(QUEUED)), "the sequence continues");
            client.setData().withVersion(savedVersion).forPath("/versioned");
            try {
                client.setData().forPath("/read-only");
                check(false, "the ACL is enforced");
            } catch (KeeperException.NoAuthException expected) {
                return "intact";
            }
        }
        return "changed";
    }

    /** A client that has lost its session must lead again with a new one. */
    private static String expireLeader(String servers) throws Exception {
        try (var client = connect(servers, 10_000); var latch = new LeaderLatch(client, "/elections/expiry")) {
            latch.start();
            await(latch::hasLeadership, "the latch leads");
            String first = latch.getLastPathIsLeader();
            client.getZookeeperClient().getZooKeeper().getTestable().injectSessionExpiration();
            await(() -> latch.hasLeadership() && !first.equals(latch.getLastPathIsLeader()), "the latch leads again");
            check(client.checkExists().forPath(first) == null, "the expired session's node is gone");
        }
        return "the latch leads again after its session expired";
    }
}
