package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.next;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each test starts with the turn. The test also plays the server, and this object's monitor is the engine's lock. */
class CallerReadTest {
    private static final byte[] NOTIFICATION = {(byte) 0x93, 2, (byte) 0xa1, 'x', (byte) 0x90};

    private final BlockingQueue<Thread> receivers = new LinkedBlockingQueue<>();
    private final BlockingQueue<String> failures = new LinkedBlockingQueue<>();
    private Connection connection;
    private Socket peer;
    private CompletableFuture<Void> received;

    @BeforeEach
    void borrowTheTurn() throws IOException, InterruptedException {
        try (var listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            connection = new Connection(Address.parse("127.0.0.1:" + listener.getLocalPort()).orElseThrow());
            connection.open(null, 0);
            peer = listener.accept();
        }
        Threads.start("tidelock-reader", this::read);
        while (!borrow()) {
            peer.getOutputStream().write(NOTIFICATION);
            next(receivers);
        }
    }

    @AfterEach
    void close() throws IOException {
        connection.close("the test has ended");
        peer.close();
    }

    private void read() {
        try {
            connection.readUntilClosed((batch, isDrained) -> receive(isDrained));
        } catch (IOException e) {
            failures.add(e.getMessage());
        }
    }

    private synchronized void receive(boolean isDrained) {
        receivers.add(Thread.currentThread());
        received.complete(null);
        if (isDrained) {
            connection.offerTurn();
        }
    }

    private synchronized boolean borrow() {
        received = new CompletableFuture<>();
        return connection.borrowTurn();
    }

    private synchronized void giveBack() {
        connection.returnTurn(false);
    }

    @Test
    void aCallerReadsAWholeMessageItself() throws IOException, InterruptedException {
        peer.getOutputStream().write(NOTIFICATION);
        while (!received.isDone()) {
            connection.readUntilDone(received);
        }
        giveBack();
        assertEquals(Thread.currentThread(), next(receivers));
    }

    @Test
    void theReaderGetsAMessageThatArrivesLate() throws IOException, InterruptedException {
        connection.readUntilDone(received);
        assertFalse(received.isDone());
        giveBack();
        Thread.sleep(50); // the caller's timeout must not remain on the socket
        peer.getOutputStream().write(NOTIFICATION);
        assertNotSame(Thread.currentThread(), next(receivers));
        assertTrue(failures.isEmpty());
    }

    @Test
    void theReaderCompletesAMessageThatArrivesInParts() throws IOException, InterruptedException {
        peer.getOutputStream().write(Arrays.copyOf(NOTIFICATION, 3));
        assertTimeoutPreemptively(PATIENCE, () -> connection.readUntilDone(received));
        giveBack();
        peer.getOutputStream().write(NOTIFICATION, 3, 2);
        assertNotSame(Thread.currentThread(), next(receivers));
        assertTrue(failures.isEmpty());
    }

    @Test
    void theReaderReportsAFailureThatTheCallerHasSeen() throws IOException, InterruptedException {
        peer.getOutputStream().write(7);
        connection.readUntilDone(received);
        giveBack();
        assertTrue(next(failures).contains("does not use Tidelock's client protocol"));
    }
}
