package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.assertFails;
import static tidelock.Support.eventually;
import static tidelock.Support.waiting;

import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class ThreadLockTest {
    private static TestServer server;

    @BeforeAll
    static void shareOneServer(TestServer shared) {
        server = shared;
    }

    private static boolean isFree(Lock lock) {
        return CompletableFuture.supplyAsync(() -> {
            boolean isFree = lock.tryLock();
            if (isFree) {
                lock.unlock();
            }
            return isFree;
        }, task -> Threads.start("other", task)).join();
    }

    @Test
    void itIsReentrantForOneThreadAndExcludesTheOthers(Tidelock client) throws InterruptedException {
        Lock lock = client.mutex("/a").reentrant().perThread();
        lock.lock();
        assertTrue(client.mutex("/a").perThread().tryLock(0, TimeUnit.SECONDS));
        CompletableFuture.runAsync(() -> assertThrows(IllegalMonitorStateException.class, lock::unlock)).join();
        lock.unlock();
        assertFalse(isFree(lock));
        lock.unlock();
        assertTrue(isFree(lock));
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
    }

    @Test
    void aWaitingThreadOfAForkJoinPoolRunsNoOtherTask(Tidelock client) {
        assertTrue(ForkJoinPool.getCommonPoolParallelism() > 1, "runAsync does not use the common pool");
        var lock = client.mutex("/pooled").perThread();
        var isWaiting = ThreadLocal.withInitial(() -> false);
        for (int round = 0; round < 20; round++) {
            assertFalse(CompletableFuture.supplyAsync(() -> {
                var queued = Stream.generate(() -> CompletableFuture.supplyAsync(isWaiting::get)).limit(8).toList();
                isWaiting.set(true);
                lock.lock();
                client.counter("/deposits").add(1);
                lock.unlock();
                isWaiting.set(false);
                return queued;
            }).join().stream().anyMatch(CompletableFuture::join));
        }
    }

    @Test
    void theLockOfAThreadThatHasEndedIsReleased(Tidelock client) throws InterruptedException {
        var lock = client.mutex("/abandoned").perThread();
        Threads.start("forgetful", lock::lock).join();
        assertTrue(lock.tryLock(30, TimeUnit.SECONDS));
        lock.unlock();
        client.create("/after-the-abandoned", "");
    }

    @Test
    void anOptionWhoseResultIsDroppedFailsTheNextUse(Tidelock client) {
        var mutex = client.mutex("/dropped");
        mutex.maxHold(Support.PATIENCE).acquire().close();
        mutex.acquire().close();
        mutex.maxHold(Support.PATIENCE);
        assertTrue(assertFails("bad_option", mutex::acquire).getMessage().contains("maxHold"));
        assertFails("bad_option", mutex::perThread);
        var queue = client.queue("/dropped-queue");
        queue.maxAttempts(1);
        assertFails("bad_option", () -> queue.add("item"));
    }

    @Test
    void aLostLockCannotBeEnteredAgain(Tidelock client) {
        Lock lock = client.mutex("/lost").perThread();
        lock.lock();
        server.expireSession(client);
        assertFails("lock_lost", lock::tryLock);
        assertFails("lock_lost", lock::unlock);
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
    }

    @Test
    void onlyTheInterruptibleMethodsReactToAnInterrupt(Tidelock client) throws Exception {
        Lock lock = client.mutex("/interrupted").perThread();
        Thread.currentThread().interrupt();
        lock.lock();
        assertTrue(Thread.interrupted());
        var waiter = new FutureTask<>(() -> {
            assertFalse(lock.tryLock(20, TimeUnit.MILLISECONDS));
            return assertThrows(InterruptedException.class, lock::lockInterruptibly);
        });
        Thread thread = Threads.start("waiter", waiter);
        eventually(() -> Arrays.toString(thread.getStackTrace()).contains("lockInterruptibly"));
        thread.interrupt();
        waiter.get();
        eventually(() -> waiting(client, "lock", "/interrupted") == 0);
        lock.unlock();
    }

    @Test
    void aWriterCanBecomeAReaderButNotTheReverse(Tidelock client) {
        var lock = client.readWriteLock("/schema").perThread();
        lock.writeLock().lock();
        lock.readLock().lock();
        assertFalse(isFree(lock.readLock()));
        lock.writeLock().unlock();
        assertTrue(isFree(lock.readLock()));
        assertFalse(isFree(lock.writeLock()));
        assertEquals("/guarded", client.create("/guarded", "", lock.readLock().grant().guard()));
        assertThrows(IllegalStateException.class, lock.writeLock()::lock);
        lock.readLock().unlock();
        assertTrue(isFree(lock.writeLock()));
    }

    @Test
    void aReopeningViewLocksAgainAfterAnExpiry(TestServer server) {
        try (var client = server.builder().reopenSession(false).connect()) {
            server.expireSession(client);
            Support.assertFails("session_expired", client.mutex("/reopened").perThread()::lock);
            var lock = client.reopening().withTimeout(Support.PATIENCE).mutex("/reopened").perThread();
            lock.lock();
            lock.unlock();
        }
    }
}
