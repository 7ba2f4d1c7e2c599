package tidelock;

import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Passes changes to a listener. It needs no session and continues through outages of any length.
 *
 * <p>The listener receives one change at a time, in order, on a thread of the client. It may block and may call the
 * client without delaying other listeners. An idle follower uses no thread.
 */
public final class Follower implements Subscription {
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Engine engine;
    private final Consumer<Follower> step;
    private final Failures failures;
    /** Signals that have not been handled. Whoever raises this from 0 starts the one thread that handles them. */
    private final AtomicInteger signals = new AtomicInteger();
    private volatile Watcher watcher;
    private volatile boolean closed;
    /** Whether a missing permission was reported, and no step has succeeded since. */
    private volatile boolean denied;
    private volatile Request pending;

    private Follower(Engine engine, String path, boolean recursive, boolean events, Consumer<Follower> step) {
        this.engine = engine;
        this.step = step;
        watcher = events ? Watcher.storing(engine, path, recursive, this::signal)
                : Watcher.signalling(engine, path, recursive, this::signal);
        NodePaths.check(path);
        failures = new Failures("the subscription to " + path);
    }

    static Follower ofEvents(Engine engine, String path, boolean recursive, Consumer<Tidelock.Event> listener) {
        return new Follower(engine, path, recursive, true, self -> {
            for (var event = self.watcher.poll(); event != null; event = self.watcher.poll()) {
                self.emit(listener, event);
            }
        }).start();
    }

    /** Runs the step at first, and again whenever something may have changed at the path. */
    static Follower ofChanges(Engine engine, String path, boolean recursive, Consumer<Follower> step) {
        return new Follower(engine, path, recursive, false, self -> {
            if (self.watcher.failure() != null) {
                throw self.watcher.failure();
            }
            step.accept(self);
        }).start();
    }

    private Follower start() {
        engine.watches.add(watcher);
        return this;
    }

    /**
     * Sets the handler for failures, which are otherwise logged. The follower continues after an exception of the
     * listener. A follower of a recipe reports {@code not_permitted} once, and tries again every second until it has
     * the permission. Any other error ends the follower.
     *
     * @param handler receives each failure
     * @return this follower
     */
    public Follower onError(Consumer<Throwable> handler) {
        failures.setHandler(handler);
        return this;
    }

    private void signal() {
        if (!closed && signals.getAndIncrement() == 0) {
            engine.threads.callback(this::run);
        }
    }

    private void run() {
        try {
            for (int seen = signals.get(); seen != 0 && !closed; seen = signals.addAndGet(-seen)) {
                step.accept(this);
                denied = false;
            }
        } catch (RuntimeException | Error e) {
            if (e instanceof TidelockException error && error.name.equals("not_permitted") && !watcher.storesEvents) {
                retryLater(error);
                return;
            }
            boolean expected = e instanceof TidelockException && (closed || engine.closing);
            close();
            if (!expected) {
                failures.report(e);
            }
        }
    }

    /** No step runs until the restart, because the count of signals stays above 0. */
    private void retryLater(TidelockException denial) {
        if (!denied) {
            denied = true;
            failures.report(denial);
        }
        synchronized (engine) {
            watcher.close();
            if (!closed && !engine.closing) {
                engine.later(RETRY_NANOS, this::restart);
            }
        }
    }

    private void restart() {
        if (!closed && !engine.closing) {
            watcher = Watcher.signalling(engine, watcher.path, watcher.recursive, this::signal);
            signals.set(0);
            start();
        }
    }

    /** Runs a query that waits for a server for as long as the follower is open. */
    Object query(String function, Map<String, Object> args) {
        return Calls.query(function, args, request -> {
            synchronized (engine) {
                if (closed) {
                    throw Engine.closed();
                }
                engine.requests.submit(request);
                pending = request;
            }
            try {
                return request.outcome.join();
            } catch (CompletionException e) {
                throw (TidelockException) e.getCause();
            } finally {
                pending = null;
            }
        });
    }

    <T> void emit(Consumer<T> listener, T change) {
        try {
            if (!closed && !engine.closing) {
                listener.accept(change);
            }
        } catch (RuntimeException e) {
            failures.report(e);
        }
    }

    /** Stops following. This method does not wait for a listener call that has already begun. */
    @Override
    public void close() {
        synchronized (engine) {
            closed = true;
            watcher.close();
            Request request = pending;
            if (request != null) {
                engine.requests.withdraw(request, Engine.closed());
            }
        }
    }
}
