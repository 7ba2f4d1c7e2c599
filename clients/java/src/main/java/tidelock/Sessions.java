package tidelock;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Opens, attaches, renews and closes the sessions of a client, and detects a server that has stopped responding. */
final class Sessions {
    private static final long PING_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final long NETWORK_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    final List<Consumer<SessionEvent>> listeners = new CopyOnWriteArrayList<>();
    /** The live session, or null. */
    volatile Session current;

    private final Engine engine;
    private final Settings settings;
    /** Sessions that this client is closing. */
    private final Set<Session> abandoned = new HashSet<>();
    private CompletableFuture<Void> lastEvent = CompletableFuture.completedFuture(null);
    private TidelockException expiry;
    private boolean wanted;
    private boolean opening;
    private boolean probing;
    private long probedAt;

    Sessions(Engine engine, Settings settings) {
        this.engine = engine;
        this.settings = settings;
        wanted = settings.mode() != Settings.SessionMode.NEVER;
    }

    boolean needsConnection() {
        return current != null || wanted || opening || !abandoned.isEmpty();
    }

    /** A session's remaining time must suffice to try several servers. */
    long handshakeNanos() {
        return current == null ? Engine.HANDSHAKE_NANOS : current.timeoutNanos / 6 + NETWORK_NANOS;
    }

    void checkEnabled() {
        if (settings.mode() == Settings.SessionMode.NEVER) {
            throw TidelockException.of("config",
                    "writes and locks need a session: build the client without calling withoutSession()");
        }
    }

    /** Fails unless the write will have a session. */
    void admit(Request write) {
        checkEnabled();
        checkDeadline();
        wanted |= current == null && write.opensSession;
        if (current == null && !wanted) {
            throw expiry.copy();
        }
        openIfWanted();
    }

    /** Continues the handshake after hello. */
    void connected(Connection connection) {
        checkDeadline();
        for (Session old : abandoned) {
            closeAbandoned(connection, old);
        }
        Session session = current;
        if (session == null) {
            ready(connection);
            return;
        }
        long sentAt = System.nanoTime();
        engine.control(connection, "session.attach", (result, error) -> {
            if (error != null && !(error instanceof TidelockException.SessionExpired)) {
                throw error;
            }
            renewed(session, sentAt, error);
            if (abandoned.contains(session)) { // it ended while the request was in flight
                closeAttached(connection, session);
            }
            ready(connection);
        }, session.id, session.secret);
    }

    private void ready(Connection connection) {
        probing = false;
        probedAt = System.nanoTime();
        boolean hasMoved = engine.ready(connection);
        if (current != null) {
            current.reattached();
        }
        if (!hasMoved) {
            publish(SessionEvent.RECONNECTED);
        }
        if (settings.mode() == Settings.SessionMode.NEVER) {
            engine.started.complete(null);
        }
        openIfWanted();
    }

    void disconnected(boolean isMove) {
        opening = false;
        if (!isMove) {
            publish(SessionEvent.DISCONNECTED);
        }
    }

    boolean canMove() {
        return !opening && (current == null || current.nanosLeft() > current.timeoutNanos / 2);
    }

    private void openIfWanted() {
        Connection link = engine.link;
        if (current != null || !wanted || opening || link == null) {
            return;
        }
        opening = true;
        long sentAt = System.nanoTime();
        var timer = engine.later(Engine.HANDSHAKE_NANOS, () -> engine.drop(link, "no session was opened in time"));
        link.send("session.open", (result, error) -> {
            timer.cancel(false);
            opening = false;
            if (error == null) {
                opened(link, new Session(engine, result, sentAt));
            } else if (error.isTemporary()) {
                engine.retry(link, error, this::openIfWanted);
            } else {
                engine.started.completeExceptionally(error);
                engine.requests.failWrites(error);
                wanted &= settings.mode() == Settings.SessionMode.AFTER_EACH_EXPIRY || expiry == null;
            }
            engine.terminateIfDone();
        }, Map.of("timeout_ms", settings.sessionMs()));
    }

    private void opened(Connection link, Session session) {
        if (engine.closing || session.nanosLeft() <= 0) {
            abandoned.add(session);
            closeAttached(link, session);
            openIfWanted();
            return;
        }
        current = session;
        wanted = settings.mode() == Settings.SessionMode.AFTER_EACH_EXPIRY;
        publish(SessionEvent.OPENED);
        engine.started.complete(null);
        engine.requests.drain();
    }

    private void renewed(Session session, long sentAt, TidelockException error) {
        checkDeadline(); // a late response must not revive grants that were already reported as lost
        if (session == current && error == null) {
            session.renewedAt = sentAt;
        } else if (session == current && error instanceof TidelockException.SessionExpired) {
            endedByServer(session.id);
        }
    }

    /** Checks the deadline and the connection. Returns the time until the next check is due. */
    long tick() {
        checkDeadline();
        Session session = current;
        long period = session == null ? PING_PERIOD_NANOS : session.timeoutNanos / 3;
        long now = System.nanoTime();
        Connection link = engine.link;
        if (link != null && probing) {
            // A connection that still delivers data gets more time, because the response may be behind that data.
            if (now - probedAt > period || now - probedAt > period / 2 && now - link.receivedAt > period / 2) {
                engine.drop(link, "the server has stopped responding");
            }
        } else if (link != null && now - (session == null ? probedAt : session.renewedAt) >= period) {
            probe(link, session);
        }
        return session == null ? period / 12 : Math.min(period / 12, session.nanosLeft());
    }

    private void probe(Connection link, Session session) {
        long sentAt = System.nanoTime();
        probing = true;
        probedAt = sentAt;
        var message = session == null ? Message.read("ping", List.of())
                : Message.read("session.renew", List.of(session.id));
        link.send(message, null, (result, error) -> {
            probing = false; // after an error, the next tick sends another renewal
            if (error != null && error.needsAnotherServer()) {
                engine.drop(link, error.getMessage());
            } else if (session != null) {
                renewed(session, sentAt, error);
            }
        }, true);
    }

    void checkDeadline() {
        if (current != null && current.nanosLeft() <= 0) {
            expire("the session was not renewed in time (" + engine.trouble + ")");
        }
    }

    void endedByServer(long id) {
        if (current != null && current.id == id) {
            expire("the server has ended the session");
        }
    }

    /** Leaves the session to expire on the servers, because closing it would skip the lock delay. */
    private void expire(String reason) {
        current = null;
        expiry = TidelockException.of("session_expired", reason);
        engine.holds.endAll(expiry);
        engine.requests.failWrites(expiry);
        publish(SessionEvent.EXPIRED);
        openIfWanted();
    }

    void close() {
        wanted = false;
        checkDeadline();
        Session session = current;
        current = null;
        engine.holds.endAll(null);
        if (session != null) {
            abandon(session);
        }
    }

    private void abandon(Session session) {
        abandoned.add(session);
        if (engine.link != null) {
            closeAttached(engine.link, session);
        }
    }

    private void closeAbandoned(Connection connection, Session session) {
        engine.control(connection, "session.attach", (result, error) -> {
            if (error == null) {
                closeAttached(connection, session);
            } else {
                forget(session);
            }
        }, session.id, session.secret);
    }

    private void closeAttached(Connection connection, Session session) {
        engine.control(connection, "session.close", (result, error) -> forget(session), session.id);
    }

    private void forget(Session session) {
        abandoned.remove(session);
        engine.terminateIfDone();
    }

    /** Notifies the listeners on another thread, one event at a time. */
    private void publish(SessionEvent event) {
        if (!engine.started.isDone() || engine.closing) {
            return;
        }
        for (var listener : listeners) {
            lastEvent = lastEvent.thenRunAsync(() -> listener.accept(event), engine.threads::callback)
                    .exceptionally(failure -> {
                        Threads.logUnhandled(failure);
                        return null;
                    });
        }
    }
}
