package tidelock;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.next;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class RecipesTest {
    private static TestServer server;

    @BeforeAll
    static void shareOneServer(TestServer shared) {
        server = shared;
    }

    @Test
    void aBurstOfWritesIsAppliedInOrder(Tidelock client) {
        client.create("/burst", "");
        var versions = IntStream.range(0, 3000).mapToObj(i -> client.async().set("/burst", "x")).toList();
        for (int i = 0; i < versions.size(); i++) {
            assertEquals(i + 1, versions.get(i).join());
        }
    }

    @Test
    void aContinuationMayWaitForTheClient(Tidelock client) {
        var gate = client.lock("/continuation");
        CompletableFuture<Long> sum = client.mutex("/continuation").acquireAsync()
                .thenApply(lock -> client.async().get(lock.path).join().token() - client.get(lock.path).token());
        gate.close();
        assertEquals(0, sum.join());
    }

    @Test
    void aTransactionIsAtomic(Tidelock client) {
        client.transaction().create("/tx/a", "1", WriteOptions.parents()).set("/tx/a", "2").commit();
        var error = assertFails("bad_version", () -> client.transaction().delete("/tx/a").check("/tx", 9).commit());
        assertEquals(1L, error.details.get("index"));
        assertEquals(List.of("a"), client.children("/tx"));
    }

    @Test
    void aClaimIsRedeliveredUnlessItIsDone(Tidelock client, Tidelock other) {
        client.queue("/jobs").add(new byte[] {-1});
        var claim = other.queue("/jobs").claims().acquire();
        assertTrue(client.queue("/jobs").poll().isEmpty());
        server.expireSession(other);
        assertFails("lock_lost", claim::done);
        assertArrayEquals(new byte[] {-1}, client.queue("/jobs").take());
        assertFails("timeout", () -> client.queue("/jobs").take(Duration.ZERO));
    }

    @Test
    void aCounterComparesAndSets(Tidelock client) {
        var counter = client.counter("/counter");
        assertEquals(0, counter.set(5));
        assertFalse(counter.compareAndSet(4, 9));
        assertTrue(counter.compareAndSet(5, 9));
        assertEquals(9, counter.get());
    }

    @Test
    void aResizedSemaphoreAdmitsMoreHolders(Tidelock client) {
        client.semaphore("/permits", 2).weight(2).acquire();
        assertTrue(client.semaphore("/permits").tryAcquire().isEmpty());
        client.semaphore("/permits").resize(3);
        assertTrue(client.semaphore("/permits").tryAcquire().isPresent());
    }

    @Test
    void anElectionFollowerSeesEachLeader(Tidelock client) throws InterruptedException {
        var seen = new LinkedBlockingQueue<Optional<String>>();
        client.election("/election").follow(leader -> seen.add(leader.map(Election.Leader::value)));
        assertEquals(Optional.empty(), next(seen));
        try (var term = client.election("/election").candidacy("a").acquire()) {
            assertEquals(Optional.of("a"), next(seen));
            term.proclaim("b");
            assertEquals(Optional.of("b"), next(seen));
        }
        assertEquals(Optional.empty(), next(seen));
    }

    @Test
    void aRegistryFollowerSeesStatesAndExpiries(Tidelock client, Tidelock other) throws InterruptedException {
        var seen = new LinkedBlockingQueue<List<ServiceRegistry.Member>>();
        client.registry("/web").follow(seen::add);
        assertEquals(List.of(), next(seen));
        var membership = other.registry("/web").join("a", "host:1");
        assertEquals("host:1", next(seen).get(0).data());
        membership.update(ServiceRegistry.State.DRAINING);
        assertEquals(ServiceRegistry.State.DRAINING, next(seen).get(0).state());
        server.expireSession(other);
        assertEquals(List.of(), next(seen));
    }

    @Test
    void aFollowerSurvivesItsListenerAndRejectsABadPath(Tidelock client) throws InterruptedException {
        var failures = new LinkedBlockingQueue<Throwable>();
        client.config("/config").put("a");
        client.config("/config").follow(version -> {
            throw new IllegalStateException(version.text());
        }).onError(failures::add);
        assertEquals("a", next(failures).getMessage());
        client.set("/config", "plain");
        assertEquals("plain", next(failures).getMessage());
        assertFails("bad_path", () -> client.config("no-slash").follow(version -> { }));
    }

    @Test
    void aLeaderLoopRejectsABadPathInTheCaller(Tidelock client) {
        for (String path : List.of("", "no-slash", "/a/", "/a//b", "/a/../b", "/.", "/a\n")) {
            assertFails("bad_path", () -> client.whileLeading(path, "a", term -> { }));
        }
        client.whileLeading("/.a/.../\u00fc", "a", term -> { }).close();
    }

    @Test
    void aLeaderLoopPausesAfterAShortTerm(Tidelock client) throws InterruptedException {
        var starts = new LinkedBlockingQueue<Long>();
        client.whileLeading("/short", "a", term -> starts.add(System.nanoTime()));
        long first = next(starts);
        assertTrue(next(starts) - first >= Duration.ofMillis(490).toNanos());
    }

    @Test
    void closingAViewLeavesTheClientOpen(Tidelock client) {
        var lock = client.lock("/view");
        client.withTimeout(Support.PATIENCE).close();
        assertTrue(lock.held());
        lock.close();
    }

    @Test
    void aMissingGuardFailsTheWrite(Tidelock client) {
        var held = client.lock("/held");
        var missing = client.tryLock("/held");
        var guard = missing.map(Tidelock.Grant::guard).orElse(null);
        assertFails("bad_params", () -> client.create("/unguarded", "", guard));
        assertFails("bad_params", () -> client.config("/unguarded").put("", held.guard(), guard));
        assertFails("bad_params", () -> client.transaction().guard(missing.orElse(null)));
        assertTrue(client.find("/unguarded").isEmpty());
    }

    @Test
    void aDurationOutOfRangeIsReportedByItsName(Tidelock client) {
        for (var timeout : List.of(Duration.ofMillis(999), Duration.ofHours(1))) {
            var error = assertFails("bad_option", () -> server.builder().session(timeout).connect());
            assertTrue(error.getMessage().contains("session timeout"), error.getMessage());
        }
        var error = assertFails("bad_option", () -> client.lock("/long", Duration.ofHours(25)));
        assertTrue(error.getMessage().contains("the wait"), error.getMessage());
    }

    @Test
    void aLeaderLoopContinuesAfterAFailedTask(Tidelock client) throws InterruptedException {
        var failure = new IllegalStateException();
        var failures = new LinkedBlockingQueue<Throwable>();
        try (var loop = client.whileLeading("/failing", "a", term -> {
            throw failure;
        })) {
            loop.onError(failures::add);
            assertSame(failure, next(failures));
            assertSame(failure, next(failures));
        }
        eventually(() -> client.election("/failing").leader().isEmpty());
    }

    @Test
    void closingAClientStopsItsLeaderBeforeItResigns(Tidelock client, Tidelock other) throws InterruptedException {
        var stillLeader = new LinkedBlockingQueue<Boolean>();
        client.whileLeading("/closing", "a", term -> {
            try {
                stillLeader.add(true);
                Thread.sleep(Long.MAX_VALUE);
            } finally {
                stillLeader.add(other.election("/closing").leader().isPresent());
            }
        });
        next(stillLeader);
        client.close();
        assertTrue(next(stillLeader));
        assertTrue(other.election("/closing").leader().isEmpty());
    }
}
