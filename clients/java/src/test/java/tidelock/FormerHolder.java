package tidelock;

import java.time.Duration;
import java.util.Scanner;
import java.util.Timer;
import java.util.TimerTask;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.logging.Logger;

/** The process of {@link FenceTest}. It holds two locks, and writes from every kind of place on a line of input. */
final class FormerHolder {
    private static final Logger LOGGER = Logger.getLogger("tidelock");
    private static final int WRITERS = 9;

    private final String path;
    private final CountDownLatch ready = new CountDownLatch(WRITERS);
    private final CompletableFuture<Void> start = new CompletableFuture<>();
    private final Phaser finished = new Phaser(WRITERS);

    private FormerHolder(String path) {
        this.path = path;
    }

    public static void main(String[] args) throws Exception {
        LOGGER.setUseParentHandlers(false);
        var builder = Tidelock.builder().plaintext().servers(args[0]).session(Duration.ofMinutes(1));
        for (var in = new Scanner(System.in); in.hasNext();) {
            try (var client = builder.connect(); var second = builder.connect()) {
                new FormerHolder(in.next()).run(client, second, in);
            }
            System.out.println("finished");
        }
        System.exit(0);
    }

    private void run(Tidelock client, Tidelock second, Scanner in) throws Exception {
        var mutex = client.mutex(path + "/lock").delay(Duration.ZERO);
        var kept = client.mutex(path + "/kept").acquireAsync().join();
        Threads.start("other", () -> {
            try {
                kept.call(() -> write(client, "other-lock"));
            } catch (Exception lostWithTheSession) {
                return;
            }
        });
        var lock = (path.contains("time-limit") ? mutex.maxHold(Duration.ofSeconds(2)) : mutex).acquire();
        try {
            var pool = Executors.newSingleThreadExecutor();
            pool.execute(() -> write(client, "pool"));
            CompletableFuture.runAsync(() -> write(lock.guarded(), "view"));
            new Timer().schedule(new TimerTask() {
                @Override
                public void run() {
                    write(client, "timer");
                }
            }, 0);
            client.election(path + "/observed").follow(leader -> write(client, "listener"));
            client.election(path + "/observed").follow(leader -> write(second, "listener-with-second-client"));
            ready.countDown();
            ready.countDown();
            ready.countDown();
            ready.await();
            System.out.println(client.sessionId());
            if (in.next().equals("notified")) {
                lock.lost().join();
                pool.execute(() -> write(second, "pool-with-second-client"));
            } else {
                finished.arrive();
            }
            start.complete(null);
            write(client, "block");
            write(second, "second-client");
            finished.awaitAdvance(0);
        } finally {
            lock.release();
        }
    }

    private Object write(Tidelock client, String place) {
        ready.countDown();
        Threads.awaitUninterruptibly(start, Calls.FOREVER);
        try {
            return client.create(path + "/written/" + place, "");
        } catch (TidelockException e) {
            return null;
        } finally {
            finished.arrive();
        }
    }
}
