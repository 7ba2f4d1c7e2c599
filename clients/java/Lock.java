/**
 * One machine at a time does the work: javac *.java && java Lock
 *
 * <p>Start it twice: the second one waits. Kill the first, and the second goes on when the session of the
 * first has expired.
 */
public final class Lock {
    public static void main(String[] args) throws InterruptedException {
        try (var client = Tidelock.connect()) { // the servers: $TIDELOCK_SERVERS, or $TIDELOCK_ACCESS
            System.out.println("waiting for the lock");
            try (var lock = client.lock("/locks/report")) {
                System.out.println("I hold it, by token " + lock.token);
                Thread.sleep(5000); // the work
                // Refused if somebody else has got the lock meanwhile:
                var numbered = java.util.Map.<String, Object>of("sequential", true, "parents", true);
                client.create("/reports/", "done", lock.guard(), numbered);
            }
            System.out.println("done: " + client.children("/reports").size() + " reports");
        }
    }
}
