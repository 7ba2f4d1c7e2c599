package tidelock;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;

/** Chooses the server and the credentials for each connection. Only the connecting thread changes it. */
final class Endpoints {
    private final Settings settings;
    private volatile List<Address> discovered = List.of();
    private final int firstServer = ThreadLocalRandom.current().nextInt(1 << 20);
    private int attempts;
    private int serverCount = 1;
    private Address last;
    private String cluster;
    private String credentials;
    /** The cluster's ID, or 0 before the first handshake. */
    volatile long founding;
    private long recoveries;

    /**
     * What one connection attempt needs. The key and the TLS configuration may be null.
     *
     * @param round how often the list of servers was tried, which selects among the IP addresses of a host name
     * @param listed the configured servers, without those that were discovered
     */
    record Target(Address address, int round, String key, Tls tls, List<Address> listed) {
        Target at(Address other) {
            return new Target(other, round, key, tls, listed);
        }

        @Override
        public String toString() {
            return address.toString(); // without the key
        }
    }

    Endpoints(Settings settings) {
        this.settings = settings;
        this.cluster = settings.cluster();
    }

    /** Rereads the files, so that keys, certificates and servers can change, and picks the next server. */
    Target next() {
        var file = new AccessFile();
        if (settings.credentials() != null) {
            file.readCredentials(loadCredentials());
        } else if (settings.access() != null) {
            file.read(settings.access());
        }
        if (file.certificates.isEmpty() && settings.tls() != null) {
            for (String name : settings.tls().split(",")) {
                if (!name.isBlank()) {
                    file.read(name.strip());
                }
            }
        }
        String listed = Settings.first(settings.servers(), file.setting("servers"), settings.defaultServers());
        String source = Settings.first(settings.servers()) != null ? "servers()"
                : Settings.first(file.setting("servers")) == null ? "TIDELOCK_SERVERS" : file.name();
        var servers = new LinkedHashSet<>(Address.parseList(listed == null ? "" : listed, source));
        boolean hasFile = settings.credentials() != null || settings.access() != null || settings.tls() != null;
        boolean onlyUnix = !servers.isEmpty() && servers.stream().allMatch(Address::isUnix);
        Tls tls = hasFile && !onlyUnix ? Tls.of(file) : null;
        if (servers.isEmpty()) {
            throw TidelockException.of("config", "no servers are specified: set TIDELOCK_SERVERS or TIDELOCK_ACCESS");
        }
        var configured = List.copyOf(servers);
        if (!onlyUnix) {
            servers.addAll(discovered);
        }
        serverCount = servers.size();
        var all = new ArrayList<>(servers);
        if (serverCount > 1 && all.get(Math.floorMod(firstServer + attempts, serverCount)).equals(last)) {
            attempts++; // the list has changed
        }
        last = all.get(Math.floorMod(firstServer + attempts, serverCount));
        return new Target(last, attempts++ / serverCount, file.setting("key"), tls, configured);
    }

    /** A failure of the application's secret store must not keep the client from reconnecting. */
    private String loadCredentials() {
        try {
            credentials = Objects.requireNonNull(settings.credentials().get(), "the supplier returned null");
        } catch (Throwable e) {
            if (credentials == null) {
                throw TidelockException.of("config", "credentials() failed: " + e);
            }
        }
        return credentials;
    }

    /** Whether the last attempt has completed a round through the servers. */
    boolean hasTriedAll() {
        return attempts % serverCount == 0;
    }

    /** Returns a value that changes with the cluster's history, and when the credentials name another user. */
    List<?> origin(Target target) {
        return Arrays.asList(founding, recoveries, target.key() == null ? null : target.key().split("\\.")[0],
                target.tls() == null ? null : target.tls().certificate());
    }

    Map<String, Object> helloOptions(Target target) {
        Map<String, Object> always = Map.of("members", true, "packed_stat", true);
        return Values.with(Values.with(always, "cluster", cluster), "key", target.key());
    }

    /** Rejects the response to hello unless it is from the cluster that this client first connected to. */
    void checkIdentity(Map<String, Object> hello) {
        if (founding != 0 && Values.number(hello, "founding") != founding) {
            throw TidelockException.of("wrong_cluster", "the server belongs to another cluster than the one that this "
                    + "client first connected to. If the cluster was replaced on purpose, restart the application");
        }
        if (founding != 0 && Values.number(hello, "recoveries") < recoveries) {
            throw TidelockException.of("wrong_cluster",
                    "the server has outdated data from before the cluster's last restore or recovery");
        }
    }

    boolean isPinned() {
        return founding != 0;
    }

    /** Records the response to hello. Returns true if the cluster's history was replaced, as by a restore. */
    boolean accept(Map<String, Object> hello) {
        boolean replaced = isPinned() && Values.number(hello, "recoveries") != recoveries;
        cluster = (String) hello.get("cluster");
        discover(hello.get("members"));
        founding = Values.number(hello, "founding");
        recoveries = Values.number(hello, "recoveries");
        return replaced;
    }

    void discover(Object members) {
        discovered = Values.list(members).stream()
                .flatMap(member -> Address.parse(Values.text(member, "client")).stream())
                .filter(address -> !address.isWildcard() && !address.isUnix()).toList();
    }
}
