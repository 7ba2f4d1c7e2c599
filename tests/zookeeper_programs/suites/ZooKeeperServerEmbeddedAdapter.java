package org.apache.curator.test;

import java.io.File;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import suites.TidelockServer;

/** Hides the class of this name through which Curator's tests start every server. */
public final class ZooKeeperServerEmbeddedAdapter implements ZooKeeperMainFace {
    private TidelockServer server;
    private int port;

    @Override
    public void start(QuorumPeerConfigBuilder builder) {
        try {
            Properties settings = builder.buildProperties();
            port = Integer.parseInt(settings.getProperty("clientPort"));
            port = port != 0 ? port : TidelockServer.freePort();
            server = new TidelockServer(new File(settings.getProperty("dataDir")), port,
                    Integer.parseInt(settings.getProperty("tickTime")),
                    Integer.parseInt(settings.getProperty("minSessionTimeout")),
                    clusterFlags(settings, builder.getInstanceSpec().getServerId()));
        } catch (Exception e) {
            throw new FailedServerStartException(e);
        }
    }

    /** Each member is a setting of the form server.ID=HOST:QUORUM_PORT:... */
    private static List<String> clusterFlags(Properties settings, int id) {
        List<String> members = new ArrayList<>();
        for (String key : settings.stringPropertyNames()) {
            if (key.startsWith("server.")) {
                members.add(key.split("\\.")[1] + "=127.0.0.1:" + settings.getProperty(key).split(":")[1]);
            }
        }
        return members.isEmpty() ? members
                : List.of("--id", String.valueOf(id), "--members", String.join(",", members));
    }

    @Override
    public void kill() {
        if (server != null) {
            server.kill();
        }
    }

    @Override
    public void close() {
        kill();
    }

    @Override
    public int getClientPort() {
        return port;
    }
}
