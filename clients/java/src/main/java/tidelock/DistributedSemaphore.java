package tidelock;

import java.util.Map;

/** A fair counting semaphore. Each acquisition takes one permit unless it has a {@link #weight}. */
public final class DistributedSemaphore extends Acquirable<Tidelock.Grant> {
    private static final GrantKind KIND = GrantKind.of(Ending.deleting("semaphore.release"));

    DistributedSemaphore(Calls calls, Map<String, Object> args) {
        super(calls, KIND, "semaphore.acquire", args, hold -> new Tidelock.Grant(calls, hold));
    }

    DistributedSemaphore withArgument(String name, long value) {
        return new DistributedSemaphore(calls, Values.with(args, name, value));
    }

    /**
     * {@return a semaphore whose acquisitions take several permits at once}
     *
     * @param permits at most the limit
     */
    @CheckReturnValue
    public DistributedSemaphore weight(long permits) {
        return copy("weight", withArgument("weight", permits));
    }

    /**
     * Changes the limit for all clients. Holders keep their permits. An acquisition that specifies the old limit then
     * fails with the code {@code conflict}, so use {@link Tidelock#semaphore(String)} for a limit that changes.
     *
     * @param limit the new total number of permits
     * @param guards any {@linkplain Tidelock.Grant#guard guards}
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final void resize(long limit, Map<String, Object>... guards) {
        calls.call("semaphore.resize", Map.of("path", args.get("path"), "limit", limit), WriteOptions.merge(guards));
    }
}
