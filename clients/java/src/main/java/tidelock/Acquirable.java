package tidelock;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Something that clients acquire in the order of their requests. The object is immutable and holds nothing itself;
 * each acquisition returns its own grant. An acquisition that times out or is cancelled leaves nothing behind.
 *
 * @param <G> the kind of grant
 */
public class Acquirable<G extends Tidelock.Grant> {
    /** The time is read again if an acquisition took more than one in so many of the maximum hold time. */
    private static final int HOLD_REFRESH_SHARE = 20;

    final Calls calls;
    final Map<String, Object> args;
    private final String function;
    private final Function<Request.Reply, G> wrap;

    Acquirable(Calls calls, String function, Map<String, Object> args, Function<Request.Reply, G> wrap) {
        this.calls = calls;
        this.function = function;
        this.args = args;
        this.wrap = wrap;
    }

    /**
     * Waits without a time limit.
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
        long sent = System.nanoTime();
        return grant(calls.run(request(args, wait)), sent);
    }

    /** {@return the grant, or nothing if the caller would have to wait for it} */
    public final Optional<G> tryAcquire() {
        long sent = System.nanoTime();
        var reply = calls.run(request(Values.with(args, "try", true), null));
        return reply.hold() == null ? Optional.empty() : Optional.of(grant(reply, sent));
    }

    /**
     * {@return the future grant} Cancelling this future withdraws the request, as in {@link AsyncTidelock}. Cancelling
     * a future that was derived from it, for example with {@code thenApply}, does not.
     */
    public final CompletableFuture<G> acquireAsync() {
        long sent = System.nanoTime();
        return calls.start(() -> request(args, null), reply -> grant(reply, sent));
    }

    /** Waits without a limit, in a new session if the previous one has expired. */
    final G acquireInAnySession() {
        var request = request(args, null);
        request.opensSession = true;
        long sent = System.nanoTime();
        return grant(new Calls(calls.engine(), Calls.FOREVER, false).run(request), sent);
    }

    private Request request(Map<String, Object> arguments, Duration wait) {
        var request = Request.call(function, arguments, Calls.waiting(wait));
        request.acquires = true;
        return request;
    }

    private static long remainingNanos(Object result) {
        return TimeUnit.MILLISECONDS.toNanos(Values.number(result, "remaining"));
    }

    /** Starts the local deadline. The remaining time counts from {@code sent}, so after a wait it is read again. */
    private void limit(Hold hold, long remaining, long sent) {
        long now = System.nanoTime();
        long deadline = sent + remaining;
        if (now - sent > remaining / HOLD_REFRESH_SHARE) {
            var limited = new Calls(calls.engine(), Math.min(remaining, calls.timeoutNanos()), true);
            try {
                deadline = now + remainingNanos(limited.call("lock.remaining", hold.releaseArgs, Map.of()));
            } catch (TidelockException e) {
                calls.engine().holds.release(hold, hold.releaseFunction);
                throw e;
            }
        }
        calls.engine().holds.limit(hold, deadline);
    }

    private G grant(Request.Reply reply, long sent) {
        G grant = wrap.apply(reply);
        if (Values.map(reply.value()).get("remaining") != null) {
            limit(grant.hold, remainingNanos(reply.value()), sent);
        }
        if (grant.held()) { // false if the process was paused after the response arrived
            return grant;
        }
        calls.engine().holds.release(grant.hold, grant.hold.releaseFunction);
        if (calls.engine().closing) {
            throw Engine.closed();
        }
        throw grant.error() instanceof TidelockException.SessionExpired expired ? expired.copy() : grant.lossError();
    }
}
