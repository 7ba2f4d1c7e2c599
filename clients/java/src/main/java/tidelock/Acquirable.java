package tidelock;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * A source of grants, such as a lock. The object is immutable and holds nothing itself; each acquisition returns its
 * own grant. An acquisition that times out or is cancelled leaves nothing behind.
 *
 * @param <G> the kind of grant
 */
public class Acquirable<G extends Tidelock.Grant> {
    /** The time is read again if an acquisition took more than one in so many of the maximum hold time. */
    private static final int HOLD_REFRESH_SHARE = 20;

    final Calls calls;
    final Map<String, Object> args;
    final Copies copies = new Copies();
    /** The path for telemetry. A downgrade has the node of a grant in its arguments. */
    private final String lockPath;
    private final GrantKind kind;
    private final String function;
    private final Function<Hold, G> wrap;

    Acquirable(Calls calls, GrantKind kind, String function, Map<String, Object> args, Function<Hold, G> wrap) {
        this(calls, kind, function, args, wrap, args.get("paths") instanceof List<?> paths && !paths.isEmpty()
                ? paths.get(0) : args.get("path"));
    }

    Acquirable(Calls calls, GrantKind kind, String function, Map<String, Object> args, Function<Hold, G> wrap,
            Object path) {
        this.lockPath = path == null ? null : path.toString();
        this.calls = calls;
        this.kind = kind;
        this.function = function;
        this.args = args;
        this.wrap = wrap;
    }

    static Acquirable<Tidelock.Grant> plain(Calls calls, GrantKind kind, String function, Map<String, Object> args) {
        return new Acquirable<>(calls, kind, function, args, hold -> new Tidelock.Grant(calls, hold));
    }

    /** Returns the copy that an option has made. */
    final <A extends Acquirable<G>> A copy(String option, A copy) {
        copies.add(copy.copies, option);
        return copy;
    }

    /**
     * Waits without a time limit. The grant guards the calling thread's writes until it is released.
     *
     * @return the grant
     */
    public final G acquire() {
        return acquire(null);
    }

    /**
     * Waits for a limited time.
     *
     * @param wait the longest wait, or null for no limit. Zero acquires only what is free
     * @return the grant
     * @throws TidelockException.Timeout if the wait ends first, or half a second later if no server responds
     */
    public final G acquire(Duration wait) {
        return worked(required(run(calls, request(calls.view(), args, wait))));
    }

    /** {@return the grant, or nothing if the caller would have to wait for it} */
    public final Optional<G> tryAcquire() {
        return Optional.ofNullable(run(calls, request(calls.view(), Values.with(args, "try", true), null)))
                .map(this::worked);
    }

    /**
     * {@return the future grant} Cancelling this future withdraws the request, as in {@link AsyncTidelock}. Cancelling
     * a future that was derived from it, for example with {@code thenApply}, does not. The grant guards no thread
     * until {@link Tidelock.Grant#call}, so write through {@link Tidelock.Grant#guarded}.
     */
    public final CompletableFuture<G> acquireAsync() {
        return start(calls.view(), args, this::required);
    }

    /** For a downgrade, which continues although another grant of the thread was lost, and for a worker's wait. */
    final CompletableFuture<G> acquireUnguarded() {
        return start(View.UNGUARDED, args, this::required);
    }

    final CompletableFuture<Optional<G>> tryAcquireAsync() {
        return start(calls.view(), Values.with(args, "try", true), Optional::ofNullable);
    }

    /** Waits without a limit, in a new session if the previous one has expired. */
    final G acquireInAnySession() {
        var patient = new Calls(calls.engine(), Calls.FOREVER, false, true, calls.prefix(), View.UNGUARDED);
        return required(run(patient, request(View.UNGUARDED, args, null)));
    }

    private G required(G grant) {
        if (grant == null) {
            throw TidelockException.of("timeout", "the recipe function " + function + " returned without a grant");
        }
        return grant;
    }

    /** Returns null after an unsuccessful try. */
    private G run(Calls through, Request request) {
        var wait = startWait();
        long sent = System.nanoTime();
        try {
            G grant = grant(through.run(request), sent, wait);
            wait.stopWait(grant != null, null);
            return grant;
        } catch (RuntimeException e) {
            wait.stopWait(false, e);
            throw e;
        }
    }

    private <T> CompletableFuture<T> start(View view, Map<String, Object> arguments, Function<G, T> convert) {
        var wait = startWait();
        long sent = System.nanoTime();
        var future = calls.start(() -> request(view, arguments, null),
                reply -> convert.apply(grant(reply, sent, wait)));
        if (wait.isRunning()) {
            future.whenComplete((result, error) -> wait.stopWait(!Optional.empty().equals(result), error));
        }
        return future;
    }

    private Meter.Stopwatch startWait() {
        return calls.engine().meter.start(function, lockPath);
    }

    /** Closing the client waits for a thread that has acquired a grant. */
    final G worked(G grant) {
        if (!kind.is(GrantKind.Trait.SHARED)) {
            grant.hold.addWorker();
        }
        Scope.enter(grant, false);
        return grant;
    }

    private Request request(View view, Map<String, Object> arguments, Duration wait) {
        copies.use();
        var options = view.acquisition(calls.engine(), Calls.waiting(wait));
        return Request.call(function, arguments, kind.release() == null ? Values.with(options, "grant", true) : options)
                .acquiring(kind);
    }

    private static long remainingNanos(Object result) {
        return TimeUnit.MILLISECONDS.toNanos(Values.number(result, "remaining"));
    }

    /**
     * Starts the local deadline. The remaining time counts from {@code sent}, so after a wait the hold time is read
     * again, and a lease is restarted.
     */
    private void limit(Tidelock.Grant grant, long remaining, long sent) {
        long now = System.nanoTime();
        var limited = new Calls(calls.engine(), Math.min(remaining, calls.timeoutNanos()), true);
        if (now - sent <= remaining / HOLD_REFRESH_SHARE) {
            calls.engine().holds.limit(grant.hold, sent + remaining);
        } else if (grant.leaseNanos() > 0) {
            grant.renew();
        } else {
            Object current = limited.upkeep(kind.remaining() != null ? kind.remaining() : function + "._remaining",
                    Map.of("path", grant.hold.path, "token", grant.token), Map.of());
            calls.engine().holds.limit(grant.hold, now + remainingNanos(current));
        }
    }

    private G grant(Request.Reply reply, long sent, Meter.Stopwatch wait) {
        if (reply.value() == null) {
            return null;
        }
        if (reply.hold() == null) {
            throw Values.rejected(function + " has run, but its result is not a grant: declare `grant = {}` in the "
                    + "function's `about` entry, or return {path, token} and pass a release function to acquirable");
        }
        try {
            G grant = wrap.apply(reply.hold());
            if (grant.leaseNanos() > 0) {
                limit(grant, grant.leaseNanos(), sent);
            } else if (Values.map(reply.value()).get("remaining") != null) {
                limit(grant, remainingNanos(reply.value()), sent);
            }
            if (grant.held()) { // false if the process was paused after the response arrived
                grant.hold.measure(wait.next(function));
                return grant;
            }
            throw calls.engine().stopping ? Engine.closed()
                    : grant.error() instanceof TidelockException.SessionExpired e ? e.copy() : grant.lossError();
        } catch (RuntimeException e) {
            calls.engine().holds.release(reply.hold(), reply.hold().release, true);
            throw e;
        }
    }
}
