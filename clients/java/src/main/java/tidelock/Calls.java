package tidelock;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs requests for the application, with a time limit and with cancellation.
 *
 * @param timeoutNanos the limit for requests that do not wait on the server
 * @param limitsWaiting whether that limit also applies to calls that wait
 */
record Calls(Engine engine, long timeoutNanos, boolean limitsWaiting) {
    /** About 70 years, which is safe to add to System.nanoTime(). */
    static final long FOREVER = Long.MAX_VALUE / 4;
    /** How long the local timer lets the server report the end of a wait itself. */
    static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Converts a duration of any size. A negative duration means zero. */
    static long nanos(Duration duration) {
        return Math.max(0, Math.min(FOREVER, TimeUnit.NANOSECONDS.convert(duration)));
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
        return Map.of("timeout_ms", Math.max(1, TimeUnit.NANOSECONDS.toMillis(nanos(wait))));
    }

    static TidelockException interrupted() {
        return TidelockException.of("interrupted", "the thread was interrupted");
    }

    private long limitOf(Request request) {
        long limit = request.mayWait && !limitsWaiting ? FOREVER : timeoutNanos;
        return request.waitMs == 0 ? limit : Math.min(limit, nanos(Duration.ofMillis(request.waitMs)) + GRACE_NANOS);
    }

    /** Blocks until the request completes. If the result and an interrupt coincide, the result is returned. */
    Request.Reply run(Request request) {
        if (Thread.currentThread().isInterrupted()) {
            throw interrupted();
        }
        long limit = limitOf(request);
        long deadline = System.nanoTime() + limit;
        var outcome = engine.exchange(limit, () -> {
            engine.requests.submit(request);
            return request.outcome;
        });
        try {
            return outcome.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            engine.requests.timeOut(request);
        } catch (InterruptedException e) {
            engine.requests.withdraw(request, interrupted());
            Thread.currentThread().interrupt();
        } catch (ExecutionException e) {
            throw ((TidelockException) e.getCause()).copy();
        }
        return resultOf(request.outcome);
    }

    /** Returns the result of a completed future, or throws its error with the caller's stack trace. */
    static <T> T resultOf(CompletableFuture<T> completed) {
        try {
            return completed.join();
        } catch (CompletionException e) {
            throw ((TidelockException) e.getCause()).copy();
        }
    }

    /** Starts a request. Completing the future from outside, as by cancel or orTimeout, withdraws the request. */
    <T> CompletableFuture<T> start(Supplier<Request> encode, Function<Request.Reply, T> convert) {
        try {
            Request request = encode.get();
            var future = futureOf(request, convert);
            engine.requests.submit(request, limitOf(request));
            return future;
        } catch (TidelockException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private <T> CompletableFuture<T> futureOf(Request request, Function<Request.Reply, T> convert) {
        var future = new CompletableFuture<T>();
        request.outcome.whenComplete((reply, error) -> engine.threads.complete(() -> {
            try {
                if (error != null) {
                    future.completeExceptionally(error);
                } else if (!future.complete(convert.apply(reply))) {
                    engine.holds.undo(request, reply);
                }
            } catch (RuntimeException e) {
                future.completeExceptionally(e);
            }
        }));
        future.whenComplete((value, error) -> {
            if (!request.outcome.isDone()) {
                engine.requests.withdraw(request, TidelockException.of("cancelled", "the future was cancelled"));
            }
        });
        return future;
    }

    Object call(String function, Map<String, Object> args, Map<String, Object> options) {
        return run(Request.call(function, args, options)).value();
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
