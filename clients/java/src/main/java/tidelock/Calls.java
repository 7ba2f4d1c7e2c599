package tidelock;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs requests for the application, with a time limit and with cancellation.
 *
 * @param timeoutNanos the limit for requests that do not wait on the server
 * @param limitsWaiting whether that limit also applies to calls that wait
 * @param opensSession whether a write opens a new session after an expiry
 */
record Calls(Engine engine, long timeoutNanos, boolean limitsWaiting, boolean opensSession, Prefix prefix, View view) {
    /** About 70 years, which is safe to add to System.nanoTime(). */
    static final long FOREVER = Long.MAX_VALUE / 4;
    /** How long the local timer lets the server report the end of a wait itself. */
    static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    Calls(Engine engine, long timeoutNanos, boolean limitsWaiting) {
        this(engine, timeoutNanos, limitsWaiting, false, engine.settings.prefix(), View.PLAIN);
    }

    /** Converts a duration of any size. A negative duration means zero. */
    static long nanos(Duration duration) {
        return Math.max(0, Math.min(FOREVER, TimeUnit.NANOSECONDS.convert(duration)));
    }

    /** Rounds up, because 0 can have a special meaning. A negative duration means zero. */
    static long millis(Duration duration) {
        return TimeUnit.NANOSECONDS.toMillis(nanos(duration) + TimeUnit.MILLISECONDS.toNanos(1) - 1);
    }

    /** Returns the options for a wait, which is null for an unlimited wait. To a server, 0 would mean unlimited. */
    static Map<String, Object> waiting(Duration wait) {
        if (wait == null || nanos(wait) == FOREVER) {
            return Map.of();
        }
        if (TimeUnit.NANOSECONDS.toMillis(nanos(wait)) > TimeUnit.DAYS.toMillis(1)) {
            throw TidelockException.of("bad_option",
                    "the wait limit must be at most one day: to wait without a limit, omit the argument");
        }
        return Map.of("timeout_ms", Math.max(1, millis(wait)));
    }

    static TidelockException interrupted() {
        return TidelockException.of("interrupted", "the thread was interrupted");
    }

    private long limitOf(Request request) {
        boolean isExempt = request.mayWait && !limitsWaiting;
        request.isLimitProvisional = isExempt && request.waitMs == 0 && !request.waits;
        long limit = isExempt && !request.isLimitProvisional ? FOREVER : timeoutNanos;
        if (request.waits && limitsWaiting && limit < TimeUnit.DAYS.toNanos(1) - GRACE_NANOS) {
            request.announcedWaitMs = TimeUnit.NANOSECONDS.toMillis(limit + GRACE_NANOS);
        }
        request.hasTimeLimit = limit < FOREVER || request.waitMs > 0;
        return request.waitMs == 0 ? limit : Math.min(limit, nanos(Duration.ofMillis(request.waitMs)) + GRACE_NANOS);
    }

    /** Blocks until the request completes. If the result and an interrupt coincide, the result is returned. */
    Request.Reply run(Request request) {
        return run(request, engine.requests::submit);
    }

    /** Like {@link #run(Request)}, for a caller that submits the request itself. It must not be a recipe call. */
    Request.Reply run(Request request, Consumer<Request> submit) {
        if (Thread.currentThread().isInterrupted()) {
            throw interrupted();
        }
        var watch = begin(request);
        try {
            await(request, submit);
            Request.Reply reply = resultOf(request.outcome);
            watch.stop(Telemetry.Type.REQUEST, null);
            return reply;
        } catch (TidelockException e) {
            watch.stop(Telemetry.Type.REQUEST, e);
            throw request.explain(e);
        }
    }

    private Meter.Stopwatch begin(Request request) {
        if (engine.stopping) {
            throw request.explain(Engine.closed());
        }
        request.opensSession = opensSession;
        return engine.meter.start(request.operation(), request.path);
    }

    private void await(Request request, Consumer<Request> submit) {
        long limit = limitOf(request);
        if (request.isLimitProvisional) {
            engine.requests.submit(request, limit);
        } else {
            submit.accept(request);
        }
        try {
            if (!Threads.await(request.outcome, request.isLimitProvisional ? FOREVER : limit)) {
                engine.requests.timeOut(request);
            }
        } catch (InterruptedException e) {
            engine.requests.withdraw(request, interrupted());
            Thread.currentThread().interrupt();
        }
    }

    /** Waits for a future, ignoring interrupts. Throws its error with the caller's stack trace. */
    static <T> T resultOf(CompletableFuture<T> future) {
        if (!future.isDone()) {
            Threads.awaitUninterruptibly(future, FOREVER);
        }
        try {
            return future.join();
        } catch (CompletionException e) {
            throw ((TidelockException) e.getCause()).copy();
        }
    }

    /** Starts a request. Completing the future from outside, as by cancel or orTimeout, withdraws the request. */
    <T> CompletableFuture<T> start(Supplier<Request> encode, Function<Request.Reply, T> convert) {
        Meter.Stopwatch watch = null;
        try {
            Request request = encode.get();
            watch = begin(request);
            var future = futureOf(request, watch, convert);
            engine.requests.submit(request, limitOf(request));
            return future;
        } catch (TidelockException e) {
            if (watch != null) {
                watch.stop(Telemetry.Type.REQUEST, e);
            }
            return CompletableFuture.failedFuture(e);
        }
    }

    private <T> CompletableFuture<T> futureOf(Request request, Meter.Stopwatch watch,
            Function<Request.Reply, T> convert) {
        var future = new CompletableFuture<T>();
        var inheritance = Scope.inheritance();
        request.outcome.whenComplete((reply, error) -> engine.threads.complete(inheritance.apply(() -> {
            watch.stop(Telemetry.Type.REQUEST, error);
            try {
                if (error != null) {
                    future.completeExceptionally(request.explain(error));
                } else if (!future.complete(convert.apply(reply))) {
                    engine.cleanups.undo(request, reply);
                }
            } catch (RuntimeException e) {
                future.completeExceptionally(e);
            }
        })));
        future.whenComplete((value, error) -> {
            if (!request.outcome.isDone()) {
                engine.requests.withdraw(request, TidelockException.of("cancelled", "the future was cancelled"));
            }
        });
        return future;
    }

    /** Encodes one of the application's writes, with the grants on which it depends. */
    Request write(String method, List<?> args, Map<String, Object> options) {
        boolean takesGuards = !"user.add".equals(method) && !"user.remove".equals(method);
        return view.write(engine, options, "call".equals(method), takesGuards,
                sent -> prefix.write(method, args, sent));
    }

    /** Calls a function that never waits, as one of the application's writes. The arguments have complete paths. */
    Object call(String function, Map<String, Object> args, Map<String, Object> options) {
        return run(view.write(engine, options, false, true,
                sent -> Request.call(function, args, prefix.guards(sent)).immediate())).value();
    }

    /** Calls a function that maintains or ends a grant, and so must not depend on other grants. */
    Object upkeep(String function, Map<String, Object> args, Map<String, Object> options) {
        return run(Request.call(function, args, options).immediate()).value();
    }

    /** Returns the calls of a loop, which wait without a limit and open a new session after an expiry. */
    Calls forLoop() {
        return new Calls(engine, timeoutNanos, false, true, prefix, view);
    }

    Calls with(View other) {
        return new Calls(engine, timeoutNanos, limitsWaiting, opensSession, prefix, other);
    }

    /** Runs a read-only function. It needs no session. */
    Object query(String function, Map<String, Object> args) {
        return query(function, args, this::run);
    }

    /**
     * Runs a function that must be safe to repeat. The config recipe has to write when it first sees a plain write
     * of its node, which a query cannot do.
     */
    static Object query(String function, Map<String, Object> args, Function<Request, Request.Reply> runner) {
        try {
            return runner.apply(Request.read("query", function, args)).value();
        } catch (TidelockException e) {
            if (!e.name.equals("read_only")) {
                throw e.explainDenial(function, function.substring(0, function.indexOf('.')), args.get("path"));
            }
            return runner.apply(Request.read("call", function, args)).value();
        }
    }
}
