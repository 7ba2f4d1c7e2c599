import java.time.Duration;
import tidelock.Tidelock;

/** What the workers of ../faults.py share. */
final class Holds {
    private Holds() { }

    static Tidelock connect() {
        return Tidelock.builder().session(Duration.ofSeconds(4)).connectTimeout(Duration.ofMinutes(2)).connect();
    }

    static void work(long token, boolean isShared) throws InterruptedException {
        String hold = System.getenv("WORKER") + " " + token;
        System.out.println("enter " + hold + (isShared ? " shared" : ""));
        try {
            Thread.sleep(50);
        } finally {
            System.out.println("exit " + hold);
        }
    }
}
