package tidelock;

import java.lang.System.Logger.Level;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * What leader loops, registrations, followers and mirrors share: a state for {@link Status}, a pause that grows with
 * each failure, and the application's handler for failures.
 */
final class Loop {
    /** A loop that is active for this long starts again with the shortest pause. */
    static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(5);
    static final long PAUSE_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(100);
    /** The application sets its handler after the loop has started, so an early failure waits this long for it. */
    private static final long HANDLER_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final Set<String> TRANSIENT_ERRORS = Set.of("session_expired", "bad_secret", "lock_lost",
            "cancelled", "timeout", "busy", "disk_full", "over_quota", "over_budget", "resting", "bad_key",
            "unreachable", "no_quorum", "stopping");

    final String path;
    /** Runs when the client starts to close. It must not block. */
    volatile Runnable onClose = () -> { };
    private final Engine engine;
    private final String kind;
    private final long handlerDueAt = System.nanoTime() + HANDLER_NANOS;
    private Status.LoopState state = Status.LoopState.WAITING;
    private String error = "";
    private long activeSince;
    private long pauseNanos;
    private Consumer<Throwable> handler;
    private Throwable unhandled;

    Loop(Engine engine, String kind, String path) {
        this.engine = engine;
        this.kind = kind;
        this.path = path;
    }

    /** Whether an error comes from the cluster's condition and not from the request. */
    static boolean isTransient(Throwable failure) {
        return failure instanceof TidelockException e && TRANSIENT_ERRORS.contains(e.name);
    }

    /** Lists the loop in the client's status. Fails if the client is closing. */
    void start() {
        synchronized (engine) {
            if (engine.stopping) {
                throw Engine.closed();
            }
            engine.activate();
            engine.loops.add(this);
        }
    }

    void end() {
        engine.loops.remove(this);
    }

    synchronized void enter(Status.LoopState next) {
        if (next == Status.LoopState.ACTIVE && state != next) {
            activeSince = System.nanoTime();
            error = "";
        } else if (state == Status.LoopState.ACTIVE && System.nanoTime() - activeSince >= PAUSE_NANOS_MAX) {
            resetPause();
        }
        state = next;
    }

    synchronized void resetPause() {
        pauseNanos = 0;
    }

    /** Records a failure, and returns the time before the next attempt. */
    long failed(String operation, Throwable cause, long pauseNanosMax) {
        String text = Log.textOf(cause);
        long pause;
        synchronized (this) {
            enter(Status.LoopState.RETRYING);
            error = text;
            pauseNanos = Math.min(Math.max(2 * pauseNanos, PAUSE_NANOS_MIN), pauseNanosMax);
            pause = Engine.withJitter(pauseNanos);
        }
        engine.log.retrying(Level.WARNING, operation, path, cause, pause);
        return pause;
    }

    /** The outage is null while the client is connected. A grant outlasts a short outage, but a watch does not. */
    synchronized Status.Loop status(String outage) {
        boolean works = state == Status.LoopState.ACTIVE && !kind.equals("follower") && !kind.equals("mirror");
        String shown = engine.settings.prefix().strip(path);
        return outage == null || works ? new Status.Loop(kind, shown, state, error)
                : new Status.Loop(kind, shown, Status.LoopState.RETRYING, outage);
    }

    void setHandler(Consumer<Throwable> newHandler) {
        Throwable earlier;
        synchronized (this) {
            handler = newHandler;
            earlier = unhandled;
            unhandled = null;
            notifyAll();
        }
        if (earlier != null) {
            report(earlier);
        }
    }

    /** Passes a failure that is logged elsewhere to the handler, on another thread. */
    synchronized void reportLogged(TidelockException failure) {
        if (handler != null) {
            engine.threads.callback(() -> report(failure));
        }
    }

    /** Passes a failure to the handler, or logs it with its stack trace. */
    void report(Throwable failure) {
        try {
            handlerFor(failure).accept(failure);
        } catch (Throwable e) {
            logUnhandled(e);
        }
    }

    private void logUnhandled(Throwable failure) {
        Threads.logUnhandled("the " + kind + " of " + path, failure);
    }

    private synchronized Consumer<Throwable> handlerFor(Throwable failure) {
        try {
            while (handler == null && handlerDueAt - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, handlerDueAt - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (handler != null) {
            return handler;
        }
        unhandled = failure;
        return this::logUnhandled;
    }
}
