import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import tidelock.Tidelock;
import tidelock.WorkQueue;
import tidelock.Worker;

/** The worker of ../supervised_workers.py. */
public final class Supervised {
    private Supervised() { }

    private static void handle(WorkQueue.Claim claim) {
        String name = new String(claim.data(), StandardCharsets.US_ASCII).split(" ", 2)[0];
        Runtime runtime = Runtime.getRuntime();
        switch (name) {
            case "throw" -> throw new IllegalStateException("bad \033 item");
            case "kill" -> runtime.halt(9);
            case "hang" -> new Semaphore(0).acquireUninterruptibly();
            case "memory" -> {
                runtime.gc();
                System.out.println("memory " + (runtime.totalMemory() - runtime.freeMemory()));
            }
            default -> System.out.println(name);
        }
    }

    /**
     * Works until it is killed.
     *
     * @param args the queue, and optionally a time limit in milliseconds
     * @throws InterruptedException never
     */
    public static void main(String[] args) throws InterruptedException {
        var options = new Worker.Options();
        if (args.length > 1) {
            options.timeout(Duration.ofMillis(Long.parseLong(args[1])));
        }
        Tidelock.connect().queue(args[0]).work(options, Supervised::handle).await();
    }
}
