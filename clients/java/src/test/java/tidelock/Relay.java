package tidelock;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import tidelock.junit.TestServer;

/** A client whose only connection passes through a relay that can hold back the server's messages. */
final class Relay implements AutoCloseable {
    final Tidelock client;
    private final Semaphore open = new Semaphore(1, true);

    Relay(TestServer server) throws IOException {
        var loopback = InetAddress.getByName("127.0.0.1");
        try (var listener = new ServerSocket(0, 1, loopback)) {
            var far = new Socket(loopback, Address.parse(server.address()).orElseThrow().port());
            Threads.start("relay", () -> accept(listener, far));
            client = Tidelock.builder().plaintext().servers("127.0.0.1:" + listener.getLocalPort())
                    .session(Duration.ofMinutes(2)).connect();
        }
    }

    void hold() {
        open.acquireUninterruptibly();
    }

    void resume() {
        open.release();
    }

    private void accept(ServerSocket listener, Socket far) {
        try {
            Socket near = listener.accept();
            Threads.start("relay", () -> copy(near, far, new Semaphore(1)));
            copy(far, near, open);
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void copy(Socket from, Socket to, Semaphore gate) {
        try (from; to) {
            byte[] buffer = new byte[64 << 10];
            for (int count = 0; count >= 0; count = from.getInputStream().read(buffer)) {
                gate.acquireUninterruptibly();
                gate.release();
                to.getOutputStream().write(buffer, 0, count);
            }
        } catch (IOException e) {
            return; // one side has closed
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
