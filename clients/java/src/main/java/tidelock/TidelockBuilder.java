package tidelock;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The options of a new client. Without any, the client uses the environment variables {@code TIDELOCK_ACCESS},
 * {@code TIDELOCK_SERVERS} and {@code TIDELOCK_TLS}. A builder is not safe for concurrent use.
 */
public final class TidelockBuilder {
    private static final long SESSION_MS_MIN = 1_000;
    private static final long SESSION_MS_MAX = 600_000;
    private static final Duration TIMEOUT_BEYOND_SESSION = Duration.ofSeconds(20);

    private String servers;
    private String access = Settings.variable("TIDELOCK_ACCESS");
    private String tls = Settings.variable("TIDELOCK_TLS");
    private Supplier<String> credentials;
    private String prefix;
    private Telemetry telemetry;
    private String cluster;
    private String name;
    private Duration session = Duration.ofSeconds(10);
    private Duration connectTimeout = Duration.ofSeconds(10);
    private Duration timeout;
    private long leaseMs;
    private Settings.SessionMode mode = Settings.SessionMode.AFTER_EACH_EXPIRY;
    private boolean ignoreDistance = !Settings.first(Settings.variable("TIDELOCK_IGNORE_DISTANCE"), "0").equals("0");

    TidelockBuilder() { }

    /**
     * Sets the servers. One is enough, because the client discovers the others.
     *
     * @param list {@code HOST:PORT} or {@code unix:/PATH}, separated by commas. Default: the servers in the access
     *     file, then {@code TIDELOCK_SERVERS}
     * @return this builder
     */
    public TidelockBuilder servers(String list) {
        servers = list;
        return this;
    }

    /**
     * Sets the access file, which enables TLS. The client reads it again for each connection.
     *
     * @param file an access file, or a PEM file with the cluster's CA. Default: {@code TIDELOCK_ACCESS}
     * @return this builder
     */
    public TidelockBuilder access(String file) {
        access = Settings.first(file, access);
        credentials = Settings.first(file) == null ? credentials : null;
        return this;
    }

    /**
     * Replaces the access file and {@code TIDELOCK_TLS} by text in memory, which enables TLS.
     *
     * @param parts the text of an access file, or parts such as a CA, a certificate and its private key in PEM
     * @return this builder
     */
    public TidelockBuilder credentials(String... parts) {
        String text = String.join("\n", List.of(parts));
        return credentials(() -> text);
    }

    /**
     * Like {@link #credentials(String...)}, for credentials that change.
     *
     * @param text is called before each connection, which waits for it. It should return a cached value, and must not
     *     use the client. If a later call throws, the client keeps the previous text
     * @return this builder
     */
    public TidelockBuilder credentials(Supplier<String> text) {
        plaintext();
        credentials = Objects.requireNonNull(text);
        return this;
    }

    /**
     * Puts a prefix before every path that the client is given, and removes it from every path that it returns. The
     * methods {@code call} and {@code query} take and return full paths: see {@link Tidelock#fullPath}.
     *
     * @param path for example {@code /apps/a}
     * @return this builder
     */
    public TidelockBuilder prefix(String path) {
        prefix = path;
        return this;
    }

    /**
     * Measures requests, waits, holds and losses.
     *
     * @param hook receives the measurements
     * @return this builder
     */
    public TidelockBuilder telemetry(Telemetry hook) {
        telemetry = hook;
        return this;
    }

    /**
     * Discards the access file and {@code TIDELOCK_TLS}, so that the client connects without TLS and without a key.
     *
     * @return this builder
     */
    public TidelockBuilder plaintext() {
        access = null;
        tls = null;
        credentials = null;
        return this;
    }

    /**
     * Rejects servers of any other cluster.
     *
     * @param clusterName the cluster's name. Default: the name that the first server reports
     * @return this builder
     */
    public TidelockBuilder cluster(String clusterName) {
        cluster = clusterName;
        return this;
    }

    /**
     * Sets the name under which operators see this client.
     *
     * @param clientName at most 63 printable ASCII characters. Default: {@code program@host:pid}
     * @return this builder
     */
    public TidelockBuilder name(String clientName) {
        name = clientName;
        return this;
    }

    /**
     * Sets the session timeout, after which others get the grants of a client that has failed.
     *
     * @param sessionTimeout 1 second to 10 minutes. Default: 10 seconds
     * @return this builder
     */
    public TidelockBuilder session(Duration sessionTimeout) {
        session = sessionTimeout;
        return this;
    }

    /**
     * Sets how long the client's grants stay held after {@link Tidelock#keep} or a renewal.
     *
     * @param timeToLive 1 second to 30 days
     * @return this builder
     */
    public TidelockBuilder lease(Duration timeToLive) {
        leaseMs = Math.max(1, Calls.millis(timeToLive));
        return this;
    }

    /**
     * Opens a new session whenever one has expired, which is the default.
     *
     * @return this builder
     * @see Tidelock#onSessionEvent
     */
    public TidelockBuilder reopenSession() {
        return reopenSession(true);
    }

    /**
     * Sets whether the client opens a new session whenever one has expired.
     *
     * @param reopens false makes writes fail with {@code session_expired} after an expiry
     * @return this builder
     */
    public TidelockBuilder reopenSession(boolean reopens) {
        mode = reopens ? Settings.SessionMode.AFTER_EACH_EXPIRY : Settings.SessionMode.ONCE;
        return this;
    }

    /**
     * Opens no session. Reads, watches and followers work; writes and acquisitions fail with {@code config}.
     *
     * @return this builder
     */
    public TidelockBuilder withoutSession() {
        mode = Settings.SessionMode.NEVER;
        return this;
    }

    /**
     * Keeps the client on its server although another listed server is much nearer. The environment variable
     * {@code TIDELOCK_IGNORE_DISTANCE=1} has the same effect.
     *
     * @return this builder
     */
    public TidelockBuilder ignoreDistance() {
        ignoreDistance = true;
        return this;
    }

    /**
     * Limits how long {@link #connect} waits for a server.
     *
     * @param limit default: 10 seconds
     * @return this builder
     */
    public TidelockBuilder connectTimeout(Duration limit) {
        connectTimeout = limit;
        return this;
    }

    /**
     * Limits every call except those that wait for other clients, which have their own limits.
     *
     * @param limit default: 20 seconds more than the session timeout
     * @return this builder
     * @see Tidelock#withTimeout
     */
    public TidelockBuilder timeout(Duration limit) {
        timeout = limit;
        return this;
    }

    /**
     * Connects, and opens the session.
     *
     * @return the client
     * @throws TidelockException if the options are invalid, a server rejects the client, or no server responds in time
     */
    public Tidelock connect() {
        return new Tidelock(open(true), false);
    }

    /**
     * Like {@link #connect}, for an application that must start during an outage. If no server responds in time, the
     * client keeps connecting in the background, and its calls wait as in any outage.
     *
     * @return the client
     * @throws TidelockException if the options are invalid, or a server rejects the client
     */
    public Tidelock connectEventually() {
        return new Tidelock(open(false), false);
    }

    private Calls open(boolean needsServer) {
        if (Thread.currentThread().isInterrupted()) {
            throw Calls.interrupted();
        }
        long sessionMs = TimeUnit.NANOSECONDS.toMillis(Calls.nanos(session));
        if (mode != Settings.SessionMode.NEVER && (sessionMs < SESSION_MS_MIN || sessionMs > SESSION_MS_MAX)) {
            throw TidelockException.of("bad_option", String.format(
                    "the session timeout must be between 1 second and 10 minutes, not %s ms", sessionMs));
        }
        long limit = Calls.nanos(connectTimeout);
        long timeoutNanos = timeout != null ? Calls.nanos(timeout)
                : Calls.nanos(session) + TIMEOUT_BEYOND_SESSION.toNanos();
        var engine = new Engine(new Settings(servers, Settings.first(access), Settings.first(tls),
                Settings.variable("TIDELOCK_SERVERS"), cluster, name, sessionMs, mode, ignoreDistance, credentials,
                Prefix.of(prefix), telemetry, leaseMs));
        engine.activate();
        TidelockException failure;
        try {
            if (Threads.await(engine.started, limit)) {
                Calls.resultOf(engine.started);
            } else if (needsServer) {
                throw TidelockException.of("unreachable", engine.trouble);
            }
            return new Calls(engine, timeoutNanos, false);
        } catch (TidelockException e) {
            failure = e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            failure = Calls.interrupted();
        }
        engine.close(Engine.CLOSE_NANOS);
        throw failure;
    }
}
