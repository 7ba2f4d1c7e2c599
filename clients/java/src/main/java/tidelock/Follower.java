package tidelock;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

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
    private final Loop loop;
    private final UnaryOperator<Runnable> inheritance = Scope.inheritance();
    /** Signals that have not been handled. Whoever raises this from 0 starts the one thread that handles them. */
    private final AtomicInteger signals = new AtomicInteger();
    private volatile Watcher watcher;
    private volatile boolean closed;
    /** Whether a missing permission was reported, and no step has succeeded since. */
    private volatile boolean denied;
    private volatile Request pending;

    private Follower(Engine engine, String root, String child, boolean recursive, boolean events,
            Consumer<Follower> step) {
        String path = root == null ? null : root + child;
        this.engine = engine;
        this.step = step;
        watcher = events ? Watcher.storing(engine, path, recursive, this::signal)
                : Watcher.signalling(engine, path, recursive, this::signal);
        NodePaths.check(path);
        loop = new Loop(engine, "follower", root);
    }

    static Follower ofEvents(Engine engine, String path, boolean recursive, Consumer<Tidelock.Event> listener) {
        return new Follower(engine, path, "", recursive, true, self -> {
            for (var event = self.watcher.poll(); event != null; event = self.watcher.poll()) {
                self.emit(listener, event);
            }
        }).start();
    }

    /** Runs the step at first, and again whenever something may have changed at the path followed by the child. */
    static Follower ofChanges(Engine engine, String path, String child, boolean recursive, Consumer<Follower> step) {
        return new Follower(engine, path, child, recursive, false, self -> {
            if (self.watcher.failure() != null) {
                throw self.watcher.failure();
            }
            step.accept(self);
        }).start();
    }

    private Follower start() {
        loop.start();
        engine.watches.add(watcher);
        return this;
    }

    /**
     * Sets the handler for failures, which are otherwise logged. The follower continues after any failure of the
     * listener, and retries temporary errors. A follower of a recipe reports {@code not_permitted} once, and tries
     * again at least every second until it has the permission. Any other error ends the follower.
     *
     * @param handler receives each failure
     * @return this follower
     */
    public Follower onError(Consumer<Throwable> handler) {
        loop.setHandler(handler);
        return this;
    }

    private void signal() {
        if (!closed && signals.getAndIncrement() == 0) {
            engine.threads.callback(inheritance.apply(this::handleSignals));
        }
    }

    private void handleSignals() {
        try {
            for (int seen = signals.get(); seen != 0 && !closed; seen = signals.addAndGet(-seen)) {
                step.accept(this);
                denied = false;
                loop.enter(Status.LoopState.ACTIVE);
            }
        } catch (RuntimeException | Error e) {
            if (e instanceof TidelockException error && !watcher.storesEvents
                    && (error.name.equals("not_permitted") || Loop.isTransient(error))) {
                retryLater(error);
                return;
            }
            boolean expected = e instanceof TidelockException && (closed || engine.stopping);
            close();
            if (!expected) {
                loop.report(e);
            }
        }
    }

    /** No step runs until the restart, because the count of signals stays above 0. */
    private void retryLater(TidelockException error) {
        boolean isDenial = error.name.equals("not_permitted");
        long pause = loop.failed("follow", error, isDenial ? RETRY_NANOS : Loop.PAUSE_NANOS_MAX);
        if (isDenial && !denied) {
            denied = true;
            loop.report(error);
        }
        synchronized (engine) {
            watcher.close();
            if (!closed && !engine.stopping) {
                engine.later(pause, this::restart);
            }
        }
    }

    private void restart() {
        if (!closed && !engine.stopping) {
            watcher = Watcher.signalling(engine, watcher.path, watcher.recursive, this::signal);
            signals.set(0);
            start();
        }
    }

    /** Runs a query that waits for a server for as long as the follower is open. */
    Object query(String function, Map<String, Object> args) {
        return Calls.query(function, args, this::run);
    }

    Request.Reply run(Request request) {
        synchronized (engine) {
            if (closed) {
                throw Engine.closed();
            }
            engine.requests.submit(request);
            pending = request;
        }
        try {
            return Calls.resultOf(request.outcome);
        } catch (TidelockException e) {
            throw request.explain(e);
        } finally {
            pending = null;
        }
    }

    <T> void emit(Consumer<T> listener, T change) {
        try {
            if (!closed && !engine.stopping) {
                listener.accept(change);
            }
        } catch (Throwable e) { // other JVM languages throw checked exceptions without declaring them
            loop.report(e);
        }
    }

    /** Stops following. This method does not wait for a listener call that has already begun. */
    @Override
    public void close() {
        synchronized (engine) {
            closed = true;
            loop.end();
            watcher.close();
            Request request = pending;
            if (request != null) {
                engine.requests.withdraw(request, Engine.closed());
            }
        }
    }
}
