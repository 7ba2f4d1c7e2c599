package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.next;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class LifecycleTest {
    private static final String RECIPE = """
            return {
              add = function(tx) tx:set('/tally', tostring(tonumber(tx:get('/tally')) + 1)) end,
              await = function(tx, path) if not tx:exists(path) then return tx:wait(path) end end,
            }
            """;
    private static TestServer server;

    @BeforeAll
    static void shareOneServer(TestServer shared) {
        server = shared;
        try (var client = server.builder().connect()) {
            client.create("/tidelock/recipes/own", RECIPE, WriteOptions.parents());
        }
    }

    @Test
    void callRunsNoWorkUnderAReleasedGrant(Tidelock client) throws Exception {
        var lock = client.lock("/once");
        assertEquals(7, lock.call(() -> 7));
        assertFails("lock_lost", () -> lock.call(() -> fail("the work ran")));
    }

    @Test
    void callRepeatsAnInterruptThatTheWorkAbsorbs(Tidelock client, Tidelock other) {
        var lock = client.lock("/absorbed");
        assertFails("lock_lost", () -> lock.call(() -> {
            try {
                other.async().delete(lock.path);
                Thread.sleep(Long.MAX_VALUE);
            } catch (InterruptedException absorbed) {
                Thread.sleep(Long.MAX_VALUE);
            }
            return null;
        }));
        assertFalse(Thread.interrupted());
    }

    @Test
    void aTransactionIsGuardedByEveryLock(Tidelock other) throws IOException {
        try (var relay = new Relay(server)) {
            var locks = relay.client.multiLock(List.of("/ann", "/bob")).acquireAsync().join();
            relay.hold();
            other.delete("/bob/holder");
            assertFails("timeout", () -> relay.client.withTimeout(Duration.ofMillis(100)).transaction().guard(locks)
                    .create("/transfer", "").commit());
            relay.resume();
            relay.client.create("/after-transfer", "", WriteOptions.unguarded());
            assertTrue(other.find("/transfer").isEmpty());
        }
    }

    @Test
    void theResponseToAReleaseReportsALoss(Tidelock other) throws IOException, InterruptedException {
        try (var relay = new Relay(server)) {
            var lock = relay.client.lock("/late");
            relay.hold();
            other.delete(lock.path);
            var closing = CompletableFuture.runAsync(() -> assertFails("lock_lost", lock::close));
            eventually(() -> !lock.held());
            relay.resume();
            closing.join();
        }
    }

    @Test
    void closingAClientWaitsForAThreadInItsBlock(Tidelock client, Tidelock other) {
        var lock = client.lock("/closing");
        var closing = CompletableFuture.runAsync(client::close);
        assertEquals("closed", lock.lost().join().name);
        assertFails("timeout", () -> other.lock("/closing", Duration.ofMillis(200)));
        assertFails("lock_lost", lock::close);
        closing.join();
        assertTrue(other.tryLock("/closing").isPresent());
    }

    @Test
    void aLeaderLoopSurvivesAnErrorAndLimitsItsClose(Tidelock client) throws InterruptedException {
        var failures = new LinkedBlockingQueue<Throwable>();
        var failed = new CountDownLatch(1);
        var stuck = new Semaphore(0);
        var loop = client.whileLeading("/error", "a", term -> {
            if (failed.getCount() > 0) {
                failed.countDown();
                throw new StackOverflowError();
            }
            stuck.acquireUninterruptibly();
        }).onError(failures::add);
        assertInstanceOf(StackOverflowError.class, next(failures));
        eventually(stuck::hasQueuedThreads);
        assertFalse(loop.close(Duration.ofMillis(50)));
        assertFalse(loop.isLeading());
        assertTrue(client.election("/error").leader().isPresent());
        stuck.release();
        assertTrue(loop.close(PATIENCE));
        eventually(() -> client.election("/error").leader().isEmpty()); // a lost term is released in the background
    }

    @Test
    void aFollowerSurvivesAnError(Tidelock client) throws InterruptedException {
        var failures = new LinkedBlockingQueue<Throwable>();
        client.config("/followed").follow(version -> {
            throw new AssertionError(version.text());
        }).onError(failures::add);
        for (String text : List.of("a", "b")) {
            client.config("/followed").put(text);
            assertEquals(text, next(failures).getMessage());
        }
    }

    @Test
    void writesDoNotOvertakeCallsThatNeverWait() throws IOException {
        try (var relay = new Relay(server)) {
            var async = relay.client.async();
            relay.client.create("/tally", "0");
            relay.hold();
            var calls = Stream.generate(() -> async.call("own.add", Map.of())).limit(4100).toList();
            var reset = async.set("/tally", "0");
            relay.resume();
            calls.forEach(CompletableFuture::join);
            assertEquals(4101, reset.join());
        }
    }

    @Test
    void writesOvertakeCallsThatWaitBeyondTheServersLimit(Tidelock client) {
        var calls = Stream.generate(() -> client.async().call("own.await", "/crowd")).limit(4200).toList();
        client.create("/crowd", "");
        calls.forEach(CompletableFuture::join);
    }

    @Test
    void theTimeoutLimitsARecipeUnlessItWaits(Tidelock other) throws IOException {
        try (var client = server.builder().timeout(Duration.ofSeconds(2)).connect(); var relay = new Relay(server)) {
            var waiting = client.async().call("own.await", "/awaited");
            relay.hold();
            var engine = relay.client.mutex("/").calls.engine();
            assertFails("timeout", () -> new Calls(engine, Duration.ofMillis(2500).toNanos(), false)
                    .run(Request.call("own.await", "/", Map.of())));
            relay.resume();
            assertFalse(waiting.isDone());
            other.create("/awaited", "");
            waiting.join();
        }
    }
}
