package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.waiting;

import java.util.Map;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class CommitTest {
    @Test
    void aCommitWritesAndReleasesWithoutALoss(Tidelock client, Tidelock other) throws Exception {
        var lock = client.lock("/plain-lock");
        lock.call(() -> {
            assertEquals(1, client.transaction().create("/plain", "done").commitAndRelease(lock).size());
            assertFalse(lock.held());
            assertTrue(other.tryLock("/plain-lock").isPresent());
            return assertFails("guard_failed", () -> client.create("/plain/late", ""));
        });
        client.create("/plain/unguarded", "");
        assertNull(lock.error());
        assertEquals("done", new String(other.get("/plain").data()));
    }

    @Test
    void aFailedCommitStillReleases(Tidelock client, Tidelock other) {
        Map.of("no_node", "", "bad_params", new Object()).forEach((error, data) -> {
            try (var lock = client.lock("/failed-" + error)) {
                assertFails(error, () -> client.transaction().set("/missing", data).commitAndRelease(lock));
                assertTrue(other.tryLock("/failed-" + error).isPresent());
                assertFails("guard_failed", () -> client.create("/fallback-" + error, ""));
            }
            client.create("/fallback-" + error, "");
        });
    }

    @Test
    void aCommitAfterAnUnnoticedLossWritesNothing(TestServer server, Tidelock other) throws Exception {
        try (var relay = new Relay(server)) {
            var lock = relay.client.mutex("/lost-lock").acquireAsync().join(); // it guards no thread
            relay.hold();
            other.delete(lock.path);
            var commit = new FutureTask<>(() -> assertFails("guard_failed",
                    () -> relay.client.transaction().create("/lost", "").commitAndRelease(lock)));
            Threads.start("commit", commit);
            eventually(() -> !lock.held());
            relay.resume();
            commit.get();
            assertTrue(other.find("/lost").isEmpty());
        }
    }

    @Test
    void aCommitEndsOneReentrantHoldOnce(Tidelock client, Tidelock other) {
        var mutex = client.mutex("/twice-lock").reentrant();
        var outer = mutex.acquire();
        try (var inner = mutex.acquire()) {
            client.transaction().create("/twice", "first").commitAndRelease(inner);
            assertFails("guard_failed", () -> client.transaction().set("/twice", "second").commitAndRelease(inner));
        }
        assertEquals("first", new String(other.get("/twice").data()));
        assertTrue(other.tryLock("/twice-lock").isEmpty());
        client.transaction().delete("/twice").commitAndRelease(outer);
        assertTrue(other.tryLock("/twice-lock").isPresent());
    }

    @Test
    void aCommitReleasesADeclaredGrantUnderAPrefix(TestServer server, Tidelock root) {
        root.create("/app", "");
        try (var client = server.builder().session(PATIENCE).prefix("/app").connect();
                var shard = client.acquire("id.lease", Map.of("path", "/app/shards", "size", 1))) {
            assertEquals("/data", client.transaction().create("/data", "").commitAndRelease(shard).get(0).get("path"));
            assertTrue(client.find(shard.path).isEmpty());
        }
    }

    @Test
    void aCommitReleasesNoGrantOfAnotherClient(Tidelock client, Tidelock other) {
        try (var lock = other.lock("/foreign-lock")) {
            assertFails("bad_params", () -> client.transaction().create("/foreign", "").commitAndRelease(lock));
            assertFails("bad_params", () -> client.transaction().create("/foreign", "").commitAndRelease(null));
            assertTrue(lock.held());
        }
    }

    @Test
    void aCommitDoesNotGiveAClaimBack(Tidelock client) {
        var queue = client.queue("/committed-queue");
        queue.add("job");
        var claim = queue.claims().acquire();
        assertFails("bad_params", () -> client.transaction().create("/claimed", "").commitAndRelease(claim));
        claim.done();
    }

    @Test
    void theNextHolderSeesTheCommitAcrossRestarts(TestServer server) throws Exception {
        try (var holder = server.builder().session(PATIENCE).connect();
                var waiter = server.builder().session(PATIENCE).connect()) {
            for (int round = 0; round < 3; round++) {
                String path = "/round-" + round;
                var lock = holder.lock("/handover");
                var seen = new FutureTask<>(() -> waiter.lock("/handover").call(() -> waiter.get(path)));
                Threads.start("waiter", seen);
                eventually(() -> waiting(holder, "lock", "/handover") == 1);
                if (round == 1) {
                    server.stop();
                }
                var commit = new FutureTask<>(() -> holder.transaction().create(path, "").commitAndRelease(lock));
                Threads.start("commit", commit);
                eventually(() -> !lock.held());
                if (round > 0) {
                    server.restart();
                }
                commit.get();
                seen.get();
            }
        }
    }
}
