package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.waiting;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class GrantTest {
    @Test
    void closeReportsALossOnce(Tidelock client, Tidelock other) {
        var lock = client.lock("/lost");
        other.delete(lock.path);
        assertEquals("no_node", lock.lost().join().name);
        assertEquals("no_node", ((TidelockException) assertFails("lock_lost", lock::close).getCause()).name);
        lock.close();
    }

    @Test
    void aGrantServesOneThread(Tidelock client, Tidelock other) throws Exception {
        var lock = client.lock("/one-thread");
        lock.call(() -> {
            CompletableFuture.runAsync(() -> assertFails("lock_lost", () -> lock.call(() -> 1))).join();
            assertEquals(1, lock.call(() -> 1));
            assertTrue(lock.held());
            lock.release();
            return null;
        });
        lock.close();
        assertTrue(other.tryLock("/one-thread").isPresent());
    }

    @Test
    void aBlockFailsIfOtherCodeEndsItsGrant(Tidelock client) {
        var tried = client.lock("/overtaken-try");
        CompletableFuture.runAsync(tried::close).join();
        assertFails("lock_lost", tried::close);
        var called = client.lock("/overtaken-call");
        assertFails("lock_lost", () -> called.call(() -> CompletableFuture.runAsync(called::release).join()));
        var deleted = client.lock("/overtaken-node");
        assertFails("lock_lost", () -> deleted.call(() -> {
            client.delete(deleted.path);
            Thread.sleep(Support.PATIENCE.toMillis());
            return null;
        }));
    }

    @Test
    void closingTwiceReleasesOneReentrantHold(Tidelock client) {
        var mutex = client.mutex("/reentrant").reentrant();
        var outer = mutex.acquire(ChronoUnit.FOREVER.getDuration());
        var inner = mutex.acquire();
        inner.close();
        inner.release();
        assertEquals(outer.token, mutex.holder().orElseThrow().token());
        assertTrue(outer.held());
        assertNull(inner.error());
    }

    @Test
    void anInterruptedThreadStartsNothingButCanClose(Tidelock client, Tidelock other) {
        var lock = client.lock("/interrupted");
        var second = client.lock("/interrupted-2");
        Thread.currentThread().interrupt();
        assertFails("interrupted", () -> client.create("/never", ""));
        lock.close();
        client.close();
        assertTrue(Thread.interrupted());
        assertFalse(second.held());
        assertTrue(other.tryLock("/interrupted").isPresent() && other.tryLock("/interrupted-2").isPresent());
        assertTrue(other.find("/never").isEmpty());
    }

    @Test
    void cancelledFuturesLeaveNoLockAndNoWaiter(Tidelock client, Tidelock other) throws InterruptedException {
        for (int i = 0; i < 100; i++) {
            var future = client.mutex("/cancelled").acquireAsync();
            if (i % 2 == 0) {
                client.get("/"); // lets the grant race with the cancellation
            }
            if (!future.cancel(true)) {
                future.join().close();
            }
        }
        other.lock("/cancelled", Support.PATIENCE);
        client.async().call("lock.acquire", Map.of("path", "/cancelled")).cancel(true);
        client.counter("/barrier").add(1);
        eventually(() -> waiting(other, "lock", "/cancelled") == 0);
    }

    @Test
    void aCancelledUntypedTakeLosesNoItem(Tidelock client) throws InterruptedException {
        int kept = 0;
        for (int i = 0; i < 20; i++) {
            client.queue("/untyped").add("item");
            kept += client.async().call("queue.take", Map.of("path", "/untyped")).cancel(true) ? 1 : 0;
        }
        client.counter("/barrier").add(1);
        int expected = kept;
        eventually(() -> client.queue("/untyped").size() == expected);
    }

    @Test
    void aWriteWithTwoGuardsNeedsBoth(Tidelock client) {
        var first = client.lock("/first");
        var second = client.lock("/second");
        first.close();
        assertFails("guard_failed", () -> client.create("/guarded", "", first.guard(), second.guard()));
    }

    @Test
    void waitersBeyondTheServersLimitBlockNothing(Tidelock client) throws InterruptedException {
        var lock = client.lock("/crowded");
        var waiters = Stream.generate(client.unguarded().mutex("/crowded")::acquireAsync).limit(4200).toList();
        client.lock("/uncrowded").close();
        assertEquals(4000, waiting(client, "lock", "/crowded"));
        lock.close();
        waiters.get(0).join().close();
        eventually(() -> waiting(client, "lock", "/crowded") == 4000);
        client.close();
        eventually(() -> waiters.stream().allMatch(CompletableFuture::isDone));
    }

    @Test
    void aZeroWaitAcquiresOnlyAFreeLock(Tidelock client) throws InterruptedException {
        eventually(() -> {
            try {
                return client.lock("/zero", Duration.ZERO).held();
            } catch (TidelockException.Timeout e) {
                return false; // the server took more than half a second
            }
        });
        assertFails("timeout", () -> client.lock("/zero", Duration.ZERO));
    }
}
