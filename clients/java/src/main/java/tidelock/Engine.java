package tidelock;

import java.io.EOFException;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLException;

/**
 * Keeps a client connected, and passes each message to the part that handles it: {@link Requests},
 * {@link Sessions}, {@link Holds} or {@link Watches}.
 *
 * <p>The monitor of this object guards the state of all these parts. No code blocks or calls the application while
 * it holds the monitor.
 */
final class Engine {
    /** The time for connecting and authenticating. A server takes one second to reject an invalid key. */
    static final long HANDSHAKE_NANOS = TimeUnit.SECONDS.toNanos(3);
    static final long CLOSE_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);
    /** After an outage that is longer than a failover, the client pauses between its rounds through the servers. */
    private static final long FAILOVER_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final long ROUND_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);
    private static final long LIMITED_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);
    private static final long TICK_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(250);

    final Settings settings;
    final Threads threads = new Threads();
    final Requests requests = new Requests(this);
    final Holds holds = new Holds(this);
    final Watches watches = new Watches(this);
    final Cleanups cleanups = new Cleanups(this);
    final Joins joins = new Joins(this);
    final Fence fence = new Fence(this, System.getenv("TIDELOCK_GUARDS"));
    final Ephemerals ephemerals;
    final Endpoints endpoints;
    final Log log;
    final Meter meter;
    final Shutdown shutdown = new Shutdown(this);
    final Sessions sessions;
    final Set<Loop> loops = ConcurrentHashMap.newKeySet();
    final Map<ThreadLock.Owner, ThreadLock.Entries> threadLocks = new ConcurrentHashMap<>();
    /** Completes when the client is first usable. */
    final CompletableFuture<Void> started = new CompletableFuture<>();
    /** The connection on which the current session, if there is one, is attached. Null while disconnected. */
    Connection link;
    /** Belongs to the link, and is null while disconnected. */
    Keepalive keepalive;
    /** Set when close is called. The session stays usable until closing is set too, but acquires nothing. */
    volatile boolean stopping;
    volatile boolean closing;
    /** Why the last connection or request failed. */
    volatile String trouble = "no server has responded";

    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private final Nearest nearest = new Nearest(this);
    private final String clientName;
    private Endpoints.Target firstTarget;
    private Thread connector;
    private Connection attempt;
    /** Whether the attempt has become the link. */
    private boolean wasReady;
    private Endpoints.Target attemptTarget;
    /** The server to which the client moves, until the attempt begins. */
    private volatile Address destination;
    /** The application is not notified of a move that succeeds. */
    private boolean isMoving;
    private Future<?> handshakeTimer;
    private Future<?> tickTimer;
    private long neededAt = System.nanoTime();
    private long outageAt = System.nanoTime();
    /** The names of the errors that the current outage has logged as warnings. */
    private final Set<String> outageErrors = new HashSet<>();

    Engine(Settings settings) {
        this.settings = settings;
        log = new Log(settings.prefix());
        meter = new Meter(settings.telemetry(), settings.prefix(), log);
        ephemerals = new Ephemerals(settings.prefix());
        sessions = new Sessions(this, settings);
        endpoints = new Endpoints(settings);
        firstTarget = endpoints.next(); // reports invalid settings to the caller
        clientName = settings.clientName();
    }

    /** Starts connecting, unless the client already does. Fails if the client is closed. */
    synchronized void activate() {
        if (closing) {
            throw closed();
        }
        neededAt = System.nanoTime();
        if (connector == null) {
            outageAt = neededAt;
            connector = Threads.start("tidelock-reader", this::connectRepeatedly);
            tick();
        }
    }

    boolean mayShareCluster(Engine other) {
        return endpoints.founding == 0 || endpoints.founding == other.endpoints.founding;
    }

    static TidelockException closed() {
        return TidelockException.of("closed", "the client was closed");
    }

    static long jitterNanos() {
        return TimeUnit.MILLISECONDS.toNanos(ThreadLocalRandom.current().nextLong(20, 200));
    }

    /** Returns a random time between half of the limit and the limit. */
    static long withJitter(long limit) {
        return limit - ThreadLocalRandom.current().nextLong(limit / 2 + 1);
    }

    /** Runs the task under the lock after a delay. */
    Future<?> later(long delayNanos, Runnable task) {
        return threads.schedule(delayNanos, () -> {
            synchronized (this) {
                task.run();
            }
        });
    }

    /** After a retryable error, moves to another server or repeats the action later on the same connection. */
    void retry(Connection connection, String operation, String path, TidelockException error, Runnable action) {
        trouble = connection.address + ": " + error.getMessage();
        if (error.needsAnotherServer()) {
            drop(link == null ? connection : link, error.getMessage()); // an auxiliary connection has the same server
            return;
        }
        long delayMs = Math.min(Values.number(error.details, "retry_ms"), 1000);
        long delay = delayMs > 0 ? TimeUnit.MILLISECONDS.toNanos(delayMs) : jitterNanos();
        log.retrying(Level.DEBUG, operation, path, error, delay);
        later(delay, () -> {
            if (!connection.isClosed()) {
                action.run();
            }
        });
    }

    /** Sends one of the client's own requests, and repeats it after retryable errors while the connection lasts. */
    void control(Connection connection, String method, Connection.Handler handler, Object... params) {
        connection.send(method, (result, error) -> {
            if (error != null && error.isRetryable()) {
                retry(connection, method, null, error, () -> control(connection, method, handler, params));
            } else {
                handler.handle(result, error);
            }
        }, params);
    }

    /** Runs an action under the lock, and sends its requests in one socket write. */
    synchronized void sendTogether(Runnable action) {
        if (link == null) {
            action.run();
        } else {
            link.sendTogether(action);
        }
    }

    /** Closes a connection. Whatever was pending on it continues on the next one. */
    synchronized void drop(Connection connection, String reason) {
        if (!connection.isClosed()) {
            connection.close(reason);
            trouble = connection.address + ": " + reason;
        }
        if (link == connection) {
            if (!stopping) {
                log.event(isMoving || isIdle() ? Level.DEBUG : Level.WARNING, "disconnected", "cause", reason);
            }
            outageAt = System.nanoTime();
            link = null;
            keepalive.closeAuxiliary();
            keepalive = null;
            nearest.stop();
            requests.disconnected();
            watches.disconnected();
            sessions.disconnected(isMoving);
        } else if (isMoving && destination == null && connection == attempt) {
            isMoving = false;
            sessions.disconnected(false);
        }
    }

    /** A move would repeat session.open, and would restart an incomplete snapshot. */
    boolean canMove() {
        return !closing && sessions.canMove() && !watches.isLoading();
    }

    void move(Address nearer) {
        destination = nearer;
        isMoving = true;
        drop(link, "the client is moving to a nearer server");
    }

    /** Makes the connection available to requests. Returns true if that completes a move. */
    boolean ready(Connection connection) {
        boolean hasMoved = isMoving;
        isMoving = false;
        handshakeTimer.cancel(false);
        link = connection;
        wasReady = true;
        keepalive = new Keepalive(this, connection, attemptTarget);
        outageErrors.clear();
        log.event(Level.DEBUG, "connected");
        nearest.connected(connection, attemptTarget);
        requests.connected();
        holds.connected();
        watches.connected();
        return hasMoved;
    }

    private void connectRepeatedly() {
        while (keepsConnecting()) {
            try {
                var target = firstTarget == null ? endpoints.next() : firstTarget;
                firstTarget = null;
                serve(destination == null ? target : target.at(destination));
            } catch (IOException | TidelockException e) {
                trouble = e.getMessage(); // for example, the access file is being replaced
                connectFailed(e, trouble);
                LockSupport.parkNanos(destination == null ? 0 : jitterNanos());
            }
            if (!terminated.isDone() && destination == null) {
                pause();
            }
        }
    }

    /** Sleeps in short steps, because a new call can shorten the pause. */
    private void pause() {
        long began = System.nanoTime();
        double share = ThreadLocalRandom.current().nextDouble(0.5, 1);
        do {
            LockSupport.parkNanos(jitterNanos());
        } while (!terminated.isDone() && System.nanoTime() - began + jitterNanos() < share * roundPause(began));
    }

    private synchronized long roundPause(long now) {
        if (now - outageAt < FAILOVER_NANOS || !endpoints.hasTriedAll()) {
            return 0;
        }
        boolean isAwaited = !started.isDone() || stopping || requests.hasTimeLimits();
        long pause = Math.min((now - outageAt) / 4, isAwaited ? LIMITED_PAUSE_NANOS_MAX : ROUND_PAUSE_NANOS_MAX);
        return sessions.current == null ? pause : Math.min(pause, sessions.current.nanosLeft() / 4);
    }

    /** Warns once per outage about each kind of failure. */
    private synchronized void connectFailed(Exception failure, String cause) {
        boolean isNew = outageErrors.add(failure instanceof TidelockException error ? error.name : "");
        if (!stopping) {
            log.event(isNew ? Level.WARNING : Level.DEBUG, "connect_failed", "cause", cause);
        }
        if (isNew && failure instanceof TidelockException error && !error.isTemporary()) {
            loops.forEach(loop -> loop.reportLogged(error));
        }
    }

    private synchronized boolean keepsConnecting() {
        if (terminated.isDone() || isIdle()) {
            connector = null;
        }
        return connector != null;
    }

    /** A client whose session has expired and that nobody uses frees its connection, even if it is never closed. */
    private boolean isIdle() {
        if (sessions.needsConnection() || !requests.isEmpty() || !watches.isEmpty()) {
            neededAt = System.nanoTime();
        }
        return System.nanoTime() - neededAt > IDLE_NANOS;
    }

    private void serve(Endpoints.Target target) throws IOException {
        var connection = new Connection(target.address());
        begin(connection, target);
        Exception failure = null;
        try {
            exchange(connection, target, (hello, error) -> greeted(connection, hello, error));
        } catch (IOException | RuntimeException e) {
            failure = e;
            failed(connection, e);
        }
        if (!wasReady) {
            connectFailed(failure, connection.closeReason());
        }
    }

    /** Opens the connection, sends hello, and handles the input until the connection is closed. */
    void exchange(Connection connection, Endpoints.Target target, Connection.Handler greeted) throws IOException {
        connection.open(target.tls(), target.round());
        Threads.start("tidelock-writer", connection::writeUntilClosed);
        synchronized (this) {
            connection.send("hello", (hello, error) -> {
                if (error == null) {
                    endpoints.checkIdentity(hello);
                }
                greeted.handle(hello, error);
            }, 2, endpoints.helloOptions(target));
        }
        connection.readUntilClosed(batch -> receive(connection, batch));
    }

    private synchronized void begin(Connection connection, Endpoints.Target target) {
        attempt = connection;
        wasReady = false;
        log.server = connection.address.toString();
        attemptTarget = target;
        destination = null;
        if (handshakeTimer != null) {
            handshakeTimer.cancel(false);
        }
        handshakeTimer = later(sessions.handshakeNanos(), () -> drop(connection, "the server did not respond in time"));
        if (terminated.isDone()) {
            connection.close("the client was closed");
        }
    }

    private synchronized void failed(Connection connection, Exception failure) {
        boolean tlsRejected = failure instanceof SSLException && !connection.isClosed()
                && !(failure.getCause() instanceof EOFException || failure.getCause() instanceof SocketException);
        drop(connection, connection.farewell != null ? connection.farewell
                : failure instanceof TidelockException ? failure.getMessage() : failure.toString());
        // Before the first success, a permanent error means that the settings are wrong.
        if (failure instanceof TidelockException error && !error.isTemporary()
                && !(error.name.equals("wrong_cluster") && endpoints.isPinned())) {
            started.completeExceptionally(error);
        } else if (tlsRejected) {
            started.completeExceptionally(TidelockException.of("unreachable", trouble));
        }
    }

    private void greeted(Connection connection, Map<String, Object> hello, TidelockException error) {
        if (error != null) {
            throw error;
        }
        if (endpoints.accept(hello)) {
            watches.restart();
        }
        connection.origin = endpoints.origin(attemptTarget);
        connection.mayHaveNearer = !hello.getOrDefault("zone_count", 1L).equals(1L);
        connection.send("client.name", (result, ignored) -> { }, clientName);
        sessions.connected(connection);
    }

    private void receive(Connection connection, List<Inbox.Received> batch) {
        var completions = new ArrayList<Runnable>();
        try {
            synchronized (this) {
                threads.collect(completions, () -> handleAll(connection, batch));
            }
        } finally {
            threads.completeAll(completions, connection);
        }
    }

    private void handleAll(Connection connection, List<Inbox.Received> batch) {
        for (var received : batch) {
            if (connection.isClosed()) {
                return;
            }
            connection.receivedBytes = received.bytes();
            handle(connection, received.message());
        }
    }

    private void handle(Connection connection, List<?> message) {
        if (message.get(0).equals(1L)) {
            connection.dispatch(message);
            return;
        }
        List<?> params = Values.list(message.get(2));
        switch (String.valueOf(message.get(1))) {
            case "events" -> watches.events(params);
            case "nodes" -> watches.nodes(params);
            case "progress" -> watches.progress(params);
            case "lagged" -> watches.lagged(params);
            case "recall" -> watches.recall(connection, params);
            case "ephemeral_deleted" -> holds.deleted(params);
            case "grant_stopping" -> holds.recall(params);
            case "session_ended" -> sessions.endedByServer((Long) params.get(0));
            case "members" -> endpoints.discover(params.get(0));
            case "closing" -> connection.farewell = String.valueOf(params.get(0));
            default -> { } // a later server may add notifications
        }
    }

    private void tick() {
        if (tickTimer != null) {
            tickTimer.cancel(false);
        }
        if (connector == null) {
            return;
        }
        long next = sessions.tick();
        if (link != null) {
            keepalive.tick();
        }
        requests.tick();
        ThreadLock.releaseAbandoned(this);
        if (link != null && isIdle()) {
            drop(link, "the client was idle");
        }
        tickTimer = later(Math.min(next, TICK_NANOS_MAX), this::tick);
    }

    synchronized Status status() {
        sessions.checkDeadline();
        Session session = sessions.current;
        Status.State state = stopping ? Status.State.CLOSED : sessions.hasEnded() ? Status.State.EXPIRED
                : link == null ? Status.State.CONNECTING : Status.State.CONNECTED;
        var running = loops.stream().filter(loop -> !stopping).map(loop -> loop.status(link == null ? trouble : null))
                .sorted(Comparator.comparing(Status.Loop::path)).toList();
        return new Status(state, link == null ? "" : log.server, session == null ? 0 : session.id,
                Duration.ofNanos(session == null ? 0 : session.nanosLeft()), holds.all().size(),
                link == null ? trouble : "", running);
    }

    /** Starts closing. The returned future completes when the session is closed, or after the time limit. */
    synchronized CompletableFuture<Void> close(long limitNanos) {
        if (!closing) {
            stopping = true;
            closing = true;
            requests.failUnsent(closed());
            watches.closeAll(closed());
            sessions.close();
            later(limitNanos, this::terminate);
            terminateIfDone();
        }
        return terminated;
    }

    void terminateIfDone() {
        if (closing && !sessions.needsConnection() && !watches.isLeased) {
            terminate();
        }
    }

    private void terminate() {
        requests.failAll(closed());
        if (attempt != null) {
            drop(attempt, "the client was closed");
        }
        threads.shutDown();
        terminated.complete(null);
        LockSupport.unpark(connector);
    }
}
