package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

/** The shared suite covers {@code call}. These tests cover the grants of a thread, and workers. */
@ExtendWith(TidelockExtension.class)
@Tag("server")
class ScopeTest {
    @BeforeAll
    static void shareOneServer(TestServer shared) { }

    private static void revoke(Tidelock other, Tidelock.Grant grant) {
        other.delete(grant.path, WriteOptions.unguarded());
        grant.lost().join();
    }

    @Test
    void everyKindOfWriteFailsUntilTheThreadReleasesItsLostGrant(Tidelock client, Tidelock other) {
        var lock = client.lock("/kinds");
        revoke(other, lock);
        List<Runnable> writes = List.of(() -> client.create("/x", ""), () -> client.delete("/x"),
                () -> client.reopening().set("/x", ""), () -> client.transaction().create("/x", "").commit(),
                () -> Calls.resultOf(client.async().create("/x", "")), () -> client.config("/x").rollback(1),
                () -> client.counter("/x").compareAndSet(0, 1), () -> client.queue("/x").add(""),
                () -> client.queue("/x").poll(), () -> client.tryLock("/x"));
        writes.forEach(write -> assertFails("guard_failed", write::run));
        assertFails("guard_failed", () -> other.create("/by-another-client", ""));
        client.create("/cleanup", "", WriteOptions.unguarded());
        client.transaction().unguarded().delete("/cleanup").commit();
        assertFails("lock_lost", lock::close);
        client.create("/after-the-block", "");
    }

    @Test
    void aThreadLockGuardsItsThread(Tidelock client, Tidelock other) {
        var both = client.readWriteLock("/per-thread").perThread();
        both.writeLock().lock();
        both.readLock().lock();
        both.writeLock().unlock();
        client.counter("/downgraded").add(1);
        revoke(other, both.readLock().grant());
        assertFails("guard_failed", () -> client.counter("/downgraded").add(1));
        assertFails("lock_lost", both.readLock()::unlock);
        assertEquals(2, client.counter("/downgraded").add(1));
    }

    @Test
    void aGrantThatWasHandedToAnotherThreadStopsGuardingAtItsRelease(Tidelock client) {
        CompletableFuture.runAsync(client.semaphore("/handed", 1).acquire()::release).join();
        client.create("/after-the-handover", "");
    }

    @Test
    void aReleaseByTheLossCallbackDoesNotLiftTheGuard(Tidelock client, Tidelock other) {
        var lock = client.lock("/callback");
        var released = lock.lost().thenRun(lock::release);
        other.delete(lock.path);
        Threads.awaitWhile(() -> !released.isDone(), Support.PATIENCE.toNanos()); // join could run the callback here
        assertFails("guard_failed", () -> client.create("/after-the-callback", ""));
    }

    @Test
    void aBlockThatRequestsItsOwnLockGetsADeadlock(Tidelock client) {
        assertFails("deadlock", () -> client.lock("/twice").call(() -> client.lock("/twice")));
    }

    @Test
    void aTryBlockAndAThreadLockAreLinksOfADeadlock(Tidelock client, Tidelock other) {
        CompletableFuture<Tidelock.Grant> detached;
        try (var lock = client.lock("/cycle")) {
            detached = client.unguarded().mutex("/cycle").acquireAsync();
            assertFails("deadlock", client.mutex("/cycle").perThread()::lock);
            assertFails("deadlock", () -> other.lock("/cycle"));
            assertFails("timeout", () -> client.withTimeout(Duration.ofSeconds(3)).lock("/cycle"));
            assertTrue(lock.held());
        }
        detached.join().close();
    }

    @Test
    void anEmptyGuardIsAnError(Tidelock client) {
        for (Object guard : new Object[] {null, false, List.of(), Collections.singletonList(null)}) {
            Map<String, Object> option = Collections.singletonMap("guard", guard);
            assertFails("bad_params", () -> client.create("/no-guard", "", option));
            assertFails("bad_params", () -> client.create("/no-guard", "", WriteOptions.parents(), option));
        }
    }

    @Test
    void aTryBlockThatReadsItsItemMustDecide(Tidelock client) {
        var queue = client.queue("/undecided");
        queue.add("item");
        queue.claims().acquire().close();
        assertFails("bad_params", () -> {
            try (var claim = queue.claims().acquire()) {
                claim.data();
            }
        });
        try (var claim = queue.claims().acquire()) {
            claim.retry(Duration.ZERO, new String(claim.data()));
        }
        assertEquals(1, client.counter("/after-the-retry").add(1));
    }

    @Test
    void closeKeepsTheLockOfAThreadThatIsStillWorking(Tidelock client, Tidelock other) {
        var lock = client.lock("/working");
        CompletableFuture.runAsync(client::close).join();
        assertTrue(other.tryLock("/working").isEmpty());
        assertFails("closed", () -> client.create("/late", ""));
        lock.release();
        other.lock("/working", Support.PATIENCE);
    }

    @Test
    void aWorkerEndsWithTheGrantThatEnclosesIt(Tidelock client, Tidelock other) throws InterruptedException {
        var lock = client.lock("/enclosing");
        var worker = client.queue("/enclosed").work(claim -> { }).onError(error -> { });
        Support.eventually(() -> other.query("queue.state", Map.of("path", "/enclosed")) instanceof Map<?, ?> state
                && state.get("waiting").equals(1L));
        revoke(other, lock);
        lock.release();
        other.queue("/enclosed").maxAttempts(1).add("item");
        assertFails("guard_failed", worker::await);
        assertEquals(1, other.queue("/enclosed").claims().acquire().attempts());
    }

    @Test
    void aWorkerKeepsItsLeaseWhileTheClientCloses(Tidelock client, Tidelock other) throws InterruptedException {
        other.queue("/leased").add("item");
        var closed = new CountDownLatch(1);
        var checked = new CompletableFuture<Void>();
        var worker = client.queue("/leased").work(new Worker.Options().lease(Duration.ofSeconds(9)), claim -> {
            client.close();
            closed.countDown();
            checked.join();
        });
        closed.await();
        assertFails("timeout", () -> other.queue("/leased").claims().acquire(Duration.ofSeconds(10)));
        checked.complete(null);
        worker.await();
        other.queue("/leased").claims().acquire(Support.PATIENCE);
    }
}
