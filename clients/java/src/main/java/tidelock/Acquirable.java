package tidelock;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Something that clients acquire in the order of their requests. The object is immutable and holds nothing itself;
 * each acquisition returns its own grant. An acquisition that times out or is cancelled leaves nothing behind.
 *
 * @param <G> the kind of grant
 */
public class Acquirable<G extends Tidelock.Grant> {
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
        return grant(calls.run(request(args, wait)));
    }

    /** {@return the grant, or nothing if the caller would have to wait for it} */
    public final Optional<G> tryAcquire() {
        var reply = calls.run(request(Values.with(args, "try", true), null));
        return reply.hold() == null ? Optional.empty() : Optional.of(grant(reply));
    }

    /**
     * {@return the future grant} Cancelling this future withdraws the request, as in {@link AsyncTidelock}. Cancelling
     * a future that was derived from it, for example with {@code thenApply}, does not.
     */
    public final CompletableFuture<G> acquireAsync() {
        return calls.start(() -> request(args, null), this::grant);
    }

    /** Waits without a limit, in a new session if the previous one has expired. */
    final G acquireInAnySession() {
        var request = request(args, null);
        request.opensSession = true;
        return grant(new Calls(calls.engine(), Calls.FOREVER, false).run(request));
    }

    private Request request(Map<String, Object> arguments, Duration wait) {
        var request = Request.call(function, arguments, Calls.waiting(wait));
        request.acquires = true;
        return request;
    }

    private G grant(Request.Reply reply) {
        G grant = wrap.apply(reply);
        if (grant.held()) { // false if the process was paused after the response arrived
            return grant;
        }
        if (calls.engine().closing) {
            throw Engine.closed();
        }
        throw grant.error() instanceof TidelockException.SessionExpired expired ? expired.copy() : grant.lossError();
    }
}
