package tidelock;

import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Opens, attaches and closes the sessions of a client, and ends them at their local deadline. */
final class Sessions {
    /** More than can expire within the longest session timeout. */
    private static final int EXPIRED_MAX = 1024;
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
    /** The IDs of the newest expired sessions, which the servers may still have. */
    private final ArrayDeque<Long> expired = new ArrayDeque<>();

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

    /** Fails unless a write will have a session. */
    void admit(boolean opensSession) {
        checkEnabled();
        checkDeadline();
        wanted |= current == null && opensSession;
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
        boolean hasMoved = engine.ready(connection);
        if (current != null) {
            current.reattached();
            engine.keepalive.renewedBy(current.renewedAt);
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
                engine.retry(link, "session.open", null, error, this::openIfWanted);
            } else {
                engine.started.completeExceptionally(error);
                engine.requests.failWrites(error);
                wanted &= settings.reopens() || expiry == null;
            }
            engine.terminateIfDone();
        }, settings.leaseMs() == 0 ? Map.of("timeout_ms", settings.sessionMs())
                : Map.of("timeout_ms", settings.sessionMs(), "lease_ms", settings.leaseMs()));
    }

    private void opened(Connection link, Session session) {
        if (engine.closing || session.nanosLeft() <= 0) {
            abandoned.add(session);
            closeAttached(link, session);
            openIfWanted();
            return;
        }
        current = session;
        engine.keepalive.renewedBy(session.renewedAt);
        engine.log.event(Level.DEBUG, "session_opened", "session", session.id);
        wanted = settings.reopens();
        publish(SessionEvent.OPENED);
        engine.started.complete(null);
        engine.requests.drain();
    }

    void renewed(Session session, long sentAt, TidelockException error) {
        checkDeadline(); // a late response must not revive grants that were already reported as lost
        if (session == current && error == null) {
            session.renewedAt += Math.max(0, sentAt - session.renewedAt); // two connections may renew it
        } else if (session == current && error instanceof TidelockException.SessionExpired) {
            endedByServer(session.id);
        }
    }

    /** Checks the deadline. Returns the time until the next check of the session and its connection is due. */
    long tick() {
        checkDeadline();
        return current == null ? Calls.FOREVER : Math.min(current.timeoutNanos / 36, current.nanosLeft());
    }

    /** Whether the session has expired and no other will be opened. */
    boolean hasEnded() {
        return current == null && expiry != null && !wanted;
    }

    /** Whether this client has given up a session with this ID. Callers need not hold the engine's lock. */
    boolean hasExpired(long id) {
        synchronized (engine) {
            return expired.contains(id);
        }
    }

    boolean hasAnyExpired() {
        synchronized (engine) {
            return !expired.isEmpty();
        }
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
        expiry = TidelockException.of("session_expired", reason);
        engine.log.event(Level.WARNING, "session_expired", "session", current.id, "cause", expiry.getMessage());
        if (expired.add(current.id) && expired.size() > EXPIRED_MAX) {
            expired.remove();
        }
        current = null;
        if (engine.keepalive != null) {
            engine.keepalive.closeAuxiliary();
        }
        engine.ephemerals.expire();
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
        engine.holds.endAll(Engine.closed());
        if (session != null) {
            abandon(session);
        }
    }

    /** The session has become a lease, so nothing more is sent in it. */
    void leave() {
        wanted = false;
        engine.holds.endAll(Engine.closed());
        current = null;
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
