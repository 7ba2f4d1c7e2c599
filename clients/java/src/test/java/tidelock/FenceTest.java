package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.next;

import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class FenceTest {
    @BeforeAll
    static void shareOneServer(TestServer shared) { }

    private static void signal(Process process, String name, String moment) throws Exception {
        if (moment.equals("paused")) {
            assertEquals(0, new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor());
        }
    }

    private static void takeOver(Tidelock client, String path, String cause, long session) {
        switch (cause) {
            case "expiry" -> client.read("session.end", session);
            case "deletion" -> client.delete(path + "/lock/holder");
            case "revocation" -> client.call("evict.now", Map.of("path", path + "/lock/holder"));
            default -> { }
        }
        client.lock(path + "/lock").close();
    }

    @Test
    @Timeout(value = 3, unit = TimeUnit.MINUTES)
    void noWriteOfAFormerHolderLands(TestServer server, Tidelock client, @TempDir Path recipes) throws Exception {
        Files.writeString(recipes.resolve("evict.lua"), "return { now = function(tx, a) tx:revoke(a.path) end }");
        client.putRecipes(recipes);
        Process holder = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:ActiveProcessorCount=4", "-cp",
                System.getProperty("java.class.path"), FormerHolder.class.getName(), server.address())
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        try (var in = new PrintStream(holder.getOutputStream(), true); var out = new Scanner(holder.getInputStream())) {
            for (String cause : List.of("expiry", "deletion", "revocation", "time-limit")) {
                for (String moment : List.of("notified", "paused")) {
                    String path = "/" + cause + "-" + moment;
                    client.create(path + "/written", "", WriteOptions.parents());
                    in.println(path);
                    long session = out.nextLong();
                    signal(holder, "STOP", moment);
                    takeOver(client, path, cause, session);
                    in.println(moment);
                    signal(holder, "CONT", moment);
                    assertEquals("finished", out.next());
                    assertEquals(cause.equals("expiry") ? List.of() : List.of("other-lock"),
                            client.children(path + "/written"), path);
                }
            }
        } finally {
            holder.destroyForcibly();
        }
    }

    @Test
    void theLeaderFencesAClientThatHasNotBeenNotified(TestServer server, Tidelock other) throws Exception {
        try (var relay = new Relay(server)) {
            var lock = relay.client.lock("/unnoticed");
            relay.hold();
            other.delete(lock.path);
            assertFails("guard_failed", () -> other.create("/unnoticed-second", ""));
            var late = CompletableFuture.supplyAsync(() -> relay.client.async().create("/unnoticed-late", "")).join();
            relay.client.async().create("/unnoticed-later", "", WriteOptions.unguarded());
            eventually(() -> other.find("/unnoticed-later").isPresent());
            relay.resume();
            assertTrue(assertFails("guard_failed", () -> Calls.resultOf(late)).getMessage().contains(lock.path));
        }
    }

    /** Starts a listener that runs the first task that the queue receives. */
    private static BlockingQueue<Runnable> listener(Tidelock client) {
        var tasks = new LinkedBlockingQueue<Runnable>();
        client.election("/unused").follow(leader -> {
            try {
                next(tasks).run();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        return tasks;
    }

    private static void runIn(BlockingQueue<Runnable> listener, Runnable task) {
        CompletableFuture.runAsync(task, listener::add).join();
    }

    @Test
    void aListenerOfALostBlockWritesOnlyInANewBlock(Tidelock client, Tidelock other) {
        var started = new CompletableFuture<BlockingQueue<Runnable>>();
        var lock = client.lock("/listening");
        assertFails("lock_lost", () -> lock.call(() -> {
            started.complete(listener(client));
            other.async().delete(lock.path);
            return new CompletableFuture<>().get();
        }));
        client.counter("/listened").add(1);
        runIn(started.join(), () -> {
            try (var next = client.lock("/listening-anew")) {
                client.counter("/listened").add(next.token);
            }
            assertFails("guard_failed", () -> client.counter("/listened").add(1));
        });
    }

    /** Interrupts a block that waits for a job, and returns the error of the job's later write. */
    private static String writeAfterInterrupt(Tidelock client, Tidelock other, String path,
            Function<Runnable, Future<?>> executor) {
        var lock = client.lock(path);
        var blockEnded = new CompletableFuture<Void>();
        var outcome = new CompletableFuture<String>();
        Thread block = Thread.currentThread();
        assertFails("lock_lost", () -> lock.call(() -> executor.apply(() -> {
            try {
                eventually(() -> LockSupport.getBlocker(block) instanceof Future);
                other.unguarded().delete(lock.path);
                blockEnded.join();
                outcome.complete(client.create(path + "-late", ""));
            } catch (TidelockException e) {
                outcome.complete(e.name);
            } catch (Exception e) {
                outcome.completeExceptionally(e);
            }
        }).get()));
        client.create(path + "-cleanup", "");
        blockEnded.complete(null);
        return outcome.join();
    }

    @Test
    void theFenceOutlastsABlockThatWasWaitingForAJob(Tidelock client, Tidelock other) throws Exception {
        var pool = Executors.newSingleThreadExecutor();
        try {
            assertEquals("guard_failed", writeAfterInterrupt(client, other, "/submitted", pool::submit));
            pool.submit(() -> client.create("/next-job", "")).get();
            assertEquals("guard_failed",
                    writeAfterInterrupt(client, other, "/async", job -> CompletableFuture.runAsync(job, pool)));
        } finally {
            pool.shutdown();
        }
    }

    @Test
    void aFailedBlockDisablesNothing(Tidelock client) {
        var started = new CompletableFuture<BlockingQueue<Runnable>>();
        assertThrows(ArithmeticException.class, () -> client.lock("/failing").call(() -> {
            started.complete(listener(client));
            throw new ArithmeticException();
        }));
        runIn(started.join(), () -> client.create("/after-the-failure", ""));
    }

    @Test
    void anyThreadCanLeaveATryBlock(Tidelock client, Tidelock other) {
        CompletableFuture.runAsync(client.lock("/left-elsewhere")::close).join();
        other.tryLock("/left-elsewhere").orElseThrow().close();
        client.create("/after-leaving", "");
    }

    @Test
    void aLostEphemeralNodeFencesUntilItIsAcknowledged(TestServer server, Tidelock client) {
        client.transaction().create("/deleted", "", WriteOptions.ephemeral())
                .create("/owner", "", WriteOptions.ephemeral()).commit();
        client.transaction().delete("/deleted").commit();
        server.expireSession(client);
        assertTrue(assertFails("session_expired", () -> client.reopening().create("/shard", "")).getMessage()
                .contains("/owner"));
        client.openSession();
        client.create("/shard", "");
    }
}
