package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.assertFails;
import static tidelock.Support.next;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class OutageTest {
    @Test
    void aRestartKeepsGrantsAndDropsWritesThatTimedOutUnsent(TestServer server) throws InterruptedException {
        try (var client = server.builder().session(PATIENCE).connect()) {
            var events = new LinkedBlockingQueue<SessionEvent>();
            client.onSessionEvent(events::add);
            var lock = client.lock("/lock");
            server.stop();
            assertEquals(SessionEvent.DISCONNECTED, next(events));
            assertFails("timeout", () -> client.withTimeout(Duration.ofMillis(20)).create("/unsent", ""));
            server.restart();
            assertEquals(SessionEvent.RECONNECTED, next(events));
            client.create("/later", "", lock.guard());
            assertTrue(client.find("/unsent").isEmpty());
        }
    }

    @Test
    void aFutureTimesOutWhetherItsTimerStartsAtOnceOrLater(TestServer server) {
        try (var client = server.builder().session(PATIENCE).connect()) {
            server.stop();
            for (var limit : List.of(Duration.ofMillis(20), Duration.ofMillis(2100))) {
                long start = System.nanoTime();
                var async = client.withTimeout(limit).async();
                for (var future : List.of(async.get("/"), async.create("/unsent", ""))) {
                    future.handle((value, error) -> null).orTimeout(PATIENCE.toSeconds(), TimeUnit.SECONDS).join();
                    assertFails("timeout", () -> Calls.resultOf(future));
                    assertTrue(System.nanoTime() - start >= limit.toNanos());
                }
            }
            server.restart();
        }
    }

    @Test
    void aReopeningClientLosesItsGrantsAndContinues(TestServer server) throws InterruptedException {
        try (var client = server.builder().reopenSession().connect()) {
            var events = new LinkedBlockingQueue<SessionEvent>();
            client.onSessionEvent(events::add);
            long first = client.sessionId();
            var lock = client.lock("/lock");
            server.expireSession(client);
            assertFalse(lock.held());
            assertFails("guard_failed", () -> client.create("/late", "", lock.guard()));
            assertEquals(SessionEvent.EXPIRED, next(events));
            assertEquals(SessionEvent.OPENED, next(events));
            assertNotEquals(first, client.sessionId());
        }
    }

    @Test
    void aWatchThatNobodyReadsIsSuspendedAndMissesNothing(Tidelock client) throws InterruptedException {
        client.create("/large", "");
        try (var watch = client.watch("/large", false)) {
            assertEquals("node", watch.next(PATIENCE).kind());
            assertEquals("ready", watch.next(PATIENCE).kind());
            for (int i = 0; i < 70; i++) {
                client.set("/large", new byte[1_000_000 + i]);
            }
            assertTrue(((Watcher) watch).suspended);
            for (int i = 0; i < 70; i++) {
                assertEquals(1_000_000 + i, watch.next(PATIENCE).data().length);
            }
            assertNull(watch.next(Duration.ZERO));
        }
    }
}
