package tidelock;

import static java.util.Map.entry;

import java.util.Map;
import java.util.Set;

/** The properties of the built-in recipe functions that affect how a call is sent and withdrawn. */
final class Recipes {
    private static final Map<String, String> RELEASES = Map.ofEntries(
            entry("lock.acquire_all", "lock.release"),
            entry("lock.acquire", "lock.release"),
            entry("rwlock.read", "rwlock.release"),
            entry("rwlock.write", "rwlock.release"),
            entry("rwlock.upgrade", "rwlock.release"),
            entry("rwlock.downgrade", "rwlock.release"),
            entry("semaphore.acquire", "semaphore.release"),
            entry("election.campaign", "election.resign"),
            entry("queue.claim", "queue.give_back"),
            entry("registry.join", "registry.leave"),
            entry("id.lease", "id.release"));
    private static final Set<String> IMMEDIATE = Set.of("lock.release", "lock.holder", "lock.state", "rwlock.release",
            "rwlock.downgrade", "semaphore.release", "semaphore.resize", "election.resign", "election.proclaim",
            "config.put", "config.get", "config.rollback", "queue.add", "queue.done", "queue.give_back",
            "counter.add", "counter.get", "counter.set", "id.next", "id.release", "registry.join", "registry.update",
            "registry.leave", "registry.heartbeat", "lock.remaining", "queue.extend", "queue.retry", "queue.requeue",
            "queue.remove");

    private Recipes() { }

    /** Returns the function that releases the result of the given function, or null. */
    static String releaseOf(String function) {
        return RELEASES.get(function);
    }

    /** A release is never abandoned, because its grant would then stay held for as long as the session lives. */
    static boolean isRelease(String function) {
        return function.endsWith(".release") || function.endsWith(".resign");
    }

    /** These functions create a node, so they fail on a full disk. */
    static boolean releaseNeedsSpace(String function) {
        return function.equals("queue.give_back") || function.equals("registry.leave");
    }

    /** Whether the function is known to wait for other clients. Any other function must first show that it waits. */
    static boolean waits(String function) {
        return mayWait(function) && (releaseOf(function) != null || function.equals("queue.take"));
    }

    /** Any function that is not known to return immediately may wait. */
    static boolean mayWait(String function) {
        return !IMMEDIATE.contains(function);
    }
}
