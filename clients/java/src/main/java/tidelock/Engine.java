package tidelock;

import java.io.EOFException;
import java.io.IOException;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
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
    private static final long TICK_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(250);

    final Settings settings;
    final Threads threads = new Threads();
    final Requests requests = new Requests(this);
    final Holds holds = new Holds(this);
    final Watches watches = new Watches(this);
    final Sessions sessions;
    final Set<LeaderLoop> loops = ConcurrentHashMap.newKeySet();
    /** Completes when the client is first usable. */
    final CompletableFuture<Void> started = new CompletableFuture<>();
    /** The connection on which the current session, if there is one, is attached. Null while disconnected. */
    Connection link;
    volatile boolean closing;
    /** Why the last connection or request failed. */
    volatile String trouble = "no server has responded";

    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private final Endpoints endpoints;
    private final Nearest nearest = new Nearest(this);
    private final String clientName;
    private Endpoints.Target firstTarget;
    private Thread connector;
    private Connection attempt;
    private Endpoints.Target attemptTarget;
    /** The server to which the client moves, until the attempt begins. */
    private volatile Address destination;
    /** The application is not notified of a move that succeeds. */
    private boolean isMoving;
    private Future<?> handshakeTimer;
    private Future<?> tickTimer;
    private long neededAt = System.nanoTime();

    Engine(Settings settings) {
        this.settings = settings;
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
            connector = Threads.start("tidelock-reader", this::connectRepeatedly);
            tick();
        }
    }

    static TidelockException closed() {
        return TidelockException.of("closed", "the client was closed");
    }

    static long jitterNanos() {
        return TimeUnit.MILLISECONDS.toNanos(ThreadLocalRandom.current().nextLong(20, 200));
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
    void retry(Connection connection, TidelockException error, Runnable action) {
        trouble = connection.address + ": " + error.getMessage();
        if (error.needsAnotherServer()) {
            drop(connection, error.getMessage());
            return;
        }
        long delayMs = Math.min(Values.number(error.details, "retry_ms"), 1000);
        later(delayMs > 0 ? TimeUnit.MILLISECONDS.toNanos(delayMs) : jitterNanos(), () -> {
            if (!connection.isClosed()) {
                action.run();
            }
        });
    }

    /** Sends one of the client's own requests, and repeats it after retryable errors while the connection lasts. */
    void control(Connection connection, String method, Connection.Handler handler, Object... params) {
        connection.send(method, (result, error) -> {
            if (error != null && error.isRetryable()) {
                retry(connection, error, () -> control(connection, method, handler, params));
            } else {
                handler.handle(result, error);
            }
        }, params);
    }

    /** Closes a connection. Whatever was pending on it continues on the next one. */
    synchronized void drop(Connection connection, String reason) {
        if (!connection.isClosed()) {
            connection.close(reason);
            trouble = connection.address + ": " + reason;
        }
        if (link == connection) {
            link = null;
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
                LockSupport.parkNanos(destination == null ? 0 : jitterNanos());
            }
            if (!terminated.isDone() && destination == null) {
                LockSupport.parkNanos(jitterNanos());
            }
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
        try {
            connection.open(target.tls(), target.round());
            Threads.start("tidelock-writer", connection::writeUntilClosed);
            synchronized (this) {
                connection.send("hello", (hello, error) -> greeted(connection, hello, error), 2,
                        endpoints.helloOptions(target));
            }
            connection.readUntilClosed((batch, isDrained) -> receive(connection, batch, isDrained));
        } catch (IOException | RuntimeException e) {
            failed(connection, e);
        }
    }

    private synchronized void begin(Connection connection, Endpoints.Target target) {
        attempt = connection;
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
        if (failure instanceof TidelockException error && !error.isTemporary()) {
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
        connection.features = Values.list(hello.getOrDefault("features", List.of()));
        connection.mayHaveNearer = !hello.getOrDefault("zone_count", 1L).equals(1L);
        connection.send("client.name", (result, ignored) -> { }, clientName);
        sessions.connected(connection);
    }

    /**
     * Starts a request for which the caller is about to wait, and tries to read the response on the caller's thread.
     * Returns within {@link ReadTurn#GAP_NANOS} and within the caller's limit, whether or not the future is done.
     */
    <T> CompletableFuture<T> exchange(long limitNanos, Supplier<CompletableFuture<T>> start) {
        Connection borrowed = limitNanos > ReadTurn.GAP_NANOS && Threads.mayReadSocket() ? borrowTurn() : null;
        if (borrowed == null) {
            return start.get();
        }
        try {
            var outcome = start.get();
            borrowed.readUntilDone(outcome);
            return outcome;
        } finally {
            synchronized (this) {
                borrowed.returnTurn(expectsEvents());
            }
        }
    }

    private synchronized Connection borrowTurn() {
        return link != null && link.borrowTurn() ? link : null;
    }

    /** Events must not wait for a vacant turn. */
    private boolean expectsEvents() {
        return !watches.isEmpty();
    }

    /** Offers the turn before it releases the lock, so that a caller that it has woken finds the turn vacant. */
    private void receive(Connection connection, List<Inbox.Received> batch, boolean isDrained) {
        var completions = new ArrayList<Runnable>();
        try {
            synchronized (this) {
                threads.collect(completions, () -> handleAll(connection, batch));
                if (isDrained && completions.isEmpty() && !expectsEvents()) {
                    connection.offerTurn();
                }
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
        requests.tick();
        if (link != null && isIdle()) {
            drop(link, "the client was idle");
        }
        tickTimer = later(Math.min(next, TICK_NANOS_MAX), this::tick);
    }

    /** Starts closing. The returned future completes when the session is closed, or after {@link #CLOSE_NANOS}. */
    synchronized CompletableFuture<Void> close() {
        if (!closing) {
            closing = true;
            requests.failUnsent(closed());
            watches.closeAll(closed());
            sessions.close();
            later(CLOSE_NANOS, this::terminate);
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
