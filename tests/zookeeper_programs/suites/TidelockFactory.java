package suites;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/**
 * The value of zookeeper.serverCnxnFactory. It starts Tidelock on the port that a test asks for,
 * and leaves the test's embedded server stopped.
 */
public final class TidelockFactory extends NIOServerCnxnFactory {
    private TidelockServer server;
    private int port;

    @Override
    public void configure(InetSocketAddress address, int connections, int backlog, boolean secure) {
        port = address.getPort();
    }

    @Override
    public void startup(ZooKeeperServer embedded, boolean start) throws IOException {
        setZooKeeperServer(embedded);
        server = new TidelockServer(embedded.getTxnLogFactory().getSnapDir().getParentFile(), port,
                embedded.getTickTime(), embedded.getMinSessionTimeout(), List.of());
    }

    @Override
    public void start() {
        throw new UnsupportedOperationException("this test needs an embedded quorum");
    }

    @Override
    public int getLocalPort() {
        return port;
    }

    @Override
    public InetSocketAddress getLocalAddress() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    }

    @Override
    public void shutdown() {
        if (server != null) {
            server.kill();
        }
    }
}
