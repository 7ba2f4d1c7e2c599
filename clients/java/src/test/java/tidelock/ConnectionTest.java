package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static tidelock.Support.PATIENCE;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import org.junit.jupiter.api.Test;
import org.msgpack.core.MessagePack;

/** Uses a peer that never responds. */
class ConnectionTest {
    private interface Scenario {
        void run(Connection connection, Decoder peer) throws IOException;
    }

    private static void withConnection(Scenario scenario) throws IOException {
        try (var listener = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            var connection = new Connection(Address.parse("127.0.0.1:" + listener.getLocalPort()).orElseThrow());
            connection.open(null, 0);
            Threads.start("tidelock-writer", connection::writeUntilClosed);
            try (Socket peer = listener.accept()) {
                var decoder = new Decoder(MessagePack.newDefaultUnpacker(peer.getInputStream()));
                assertTimeoutPreemptively(PATIENCE, () -> scenario.run(connection, decoder));
            } finally {
                connection.close("the test has ended");
            }
        }
    }

    private static void expectIds(Decoder peer, long first, long last) throws IOException {
        for (long id = first; id <= last; id++) {
            assertEquals(id, Values.list(peer.read()).get(1));
        }
    }

    @Test
    void theRequestsOfABatchThatNeverEndsAreSentInOrder() throws IOException {
        withConnection((connection, peer) -> {
            for (int round = 0; round < 3; round++) {
                connection.beginBatch();
                for (int i = 0; i < 40; i++) {
                    connection.send("ping", (result, error) -> { });
                }
                expectIds(peer, 40L * round + 1, 40L * round + 40);
            }
        });
    }

    @Test
    void sendingDoesNotBlockIfThePeerStopsReading() throws IOException {
        withConnection((connection, peer) -> {
            for (int i = 0; i < 32; i++) {
                connection.beginBatch();
                connection.send("set", (result, error) -> { }, "/", new byte[1 << 20]);
                connection.endBatch();
            }
            expectIds(peer, 1, 32);
        });
    }
}
