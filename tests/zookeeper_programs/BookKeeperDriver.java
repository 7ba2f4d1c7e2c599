import java.util.Scanner;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.FutureTask;
import org.apache.bookkeeper.client.BookKeeper;
import org.apache.bookkeeper.client.BookKeeper.DigestType;
import org.apache.bookkeeper.client.BookKeeperAdmin;
import org.apache.bookkeeper.conf.ClientConfiguration;
import org.apache.bookkeeper.conf.ServerConfiguration;

/** The client of bookkeeper.py. Answers each command with one line, and exits on any error. */
public final class BookKeeperDriver {
    private static final byte[] PASSWORD = {};
    private static final ConcurrentSkipListSet<Long> LEDGERS = new ConcurrentSkipListSet<>();
    private static BookKeeper client;
    private static FutureTask<Void> writer;
    private static volatile boolean writing;

    public static void main(String[] args) {
        try (Scanner input = new Scanner(System.in)) {
            while (input.hasNextLine()) {
                System.out.println(execute(input.nextLine().split(" ")));
            }
        } catch (Exception e) {
            e.printStackTrace();
        }
        System.exit(1);
    }

    private static Object execute(String[] words) throws Exception {
        return switch (words[0]) {
            case "format" -> BookKeeperAdmin.initNewCluster(new ServerConfiguration().setMetadataServiceUri(words[1]));
            case "connect" -> client = new BookKeeper(
                    new ClientConfiguration().setZkTimeout(10_000).setMetadataServiceUri(words[1]));
            case "bookies" -> new BookKeeperAdmin(client).getAvailableBookies().size();
            case "start" -> start();
            case "progress" -> writer.isDone() ? stop() : LEDGERS.size();
            case "stop" -> stop();
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    private static String start() {
        writing = true;
        writer = new FutureTask<>(() -> {
            while (writing) {
                Thread.sleep(50);
                writeLedger();
            }
            return null;
        });
        new Thread(writer).start();
        return "started";
    }

    private static void writeLedger() throws Exception {
        try (var ledger = client.createLedger(1, 1, DigestType.CRC32, PASSWORD)) {
            if (!LEDGERS.isEmpty() && ledger.getId() <= LEDGERS.last()) {
                throw new IllegalStateException("ledger ID " + ledger.getId() + " follows " + LEDGERS.last());
            }
            ledger.addEntry(Long.toString(ledger.getId()).getBytes());
            LEDGERS.add(ledger.getId());
        }
    }

    /** Stops writing, reads every ledger, and closes the client. */
    private static int stop() throws Exception {
        writing = false;
        writer.get();
        for (long id : LEDGERS) {
            try (var ledger = client.openLedger(id, DigestType.CRC32, PASSWORD)) {
                if (!new String(ledger.readEntries(0, 0).nextElement().getEntry()).equals(Long.toString(id))) {
                    throw new IllegalStateException("ledger " + id + " has the wrong entry");
                }
            }
        }
        client.close();
        return LEDGERS.size();
    }
}
