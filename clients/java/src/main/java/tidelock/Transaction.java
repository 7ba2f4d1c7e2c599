package tidelock;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Up to 1,024 operations that are applied together or not at all. It is not safe for concurrent use. */
public final class Transaction {
    private final Calls calls;
    private final List<List<?>> operations = new ArrayList<>();
    /** For the further locks of a multi-lock. As an option, they leave the positions of the operations unchanged. */
    private final List<Guard> guards = new ArrayList<>();
    private Map<String, Object> commitOptions = Map.of();

    Transaction(Calls calls) {
        this.calls = calls;
    }

    private Transaction add(Object... operation) {
        operations.add(Arrays.asList(operation));
        return this;
    }

    /**
     * Creates a node.
     *
     * @param path the node's path
     * @param data as for {@link Tidelock#create}
     * @param options any {@link WriteOptions} for a new node
     * @return this transaction
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final Transaction create(String path, Object data, Map<String, Object>... options) {
        return add("create", path, data, WriteOptions.merge(options));
    }

    /**
     * Replaces a node's data.
     *
     * @param path the node's path
     * @param data as for {@link Tidelock#set}
     * @return this transaction
     */
    public Transaction set(String path, Object data) {
        return add("set", path, data);
    }

    /**
     * Creates a node with its parents, or replaces its data.
     *
     * @param path the node's path
     * @param data as for {@link Tidelock#put}
     * @return this transaction
     */
    public Transaction put(String path, Object data) {
        return add("put", path, data);
    }

    /**
     * Deletes a node that has no children.
     *
     * @param path the node's path
     * @return this transaction
     */
    public Transaction delete(String path) {
        return add("delete", path);
    }

    /**
     * Requires a node to have a version.
     *
     * @param path the node's path
     * @param version the version
     * @return this transaction
     */
    public Transaction check(String path, long version) {
        return add("check", path, version);
    }

    /**
     * Requires a grant to be held, with all its locks.
     *
     * @param grant the grant
     * @return this transaction
     */
    public Transaction guard(Tidelock.Grant grant) {
        if (grant == null) {
            throw WriteOptions.missingGuard();
        }
        operations.add(new Guard(grant, "guard", grant.hold.path));
        grant.hold.paths.stream().filter(path -> !path.equals(grant.hold.path))
                .forEach(path -> guards.add(new Guard(grant, path)));
        return this;
    }

    /**
     * Requires a node to have a token, as for a grant that another process holds.
     *
     * @param path the node's path
     * @param token the number of the transaction that created the node
     * @return this transaction
     */
    public Transaction guard(String path, long token) {
        return add("guard", path, token);
    }

    /** {@return this transaction, which drops the guards of its thread as {@link WriteOptions#unguarded} does} */
    public Transaction unguarded() {
        commitOptions = WriteOptions.unguarded();
        return this;
    }

    /**
     * Applies the operations. If one fails, {@code index} in the error's details is its position.
     *
     * @return the protocol's result for each operation
     */
    public List<Map<String, Object>> commit() {
        return resultsOf(calls.run(request(guards)));
    }

    /**
     * Sends the operations together with the release of a grant, which guards them. This saves a round trip and a disk
     * sync. The method returns or throws after the grant has been released. The grant is released whether or not the
     * transaction succeeds, and never before the transaction is decided. After a timeout, the release continues in the
     * background. An error of the release itself is logged. Later writes fail with {@code guard_failed} until the end
     * of {@link Tidelock.Grant#call}, and after a failed transaction until you close or release the grant.
     *
     * @param grant a grant of this client, except a claim. Any other fails with {@code bad_params}, and is not released
     * @return the protocol's result for each operation
     * @throws TidelockException.GuardFailed if the grant was already lost or released
     */
    public List<Map<String, Object>> commitAndRelease(Tidelock.Grant grant) {
        if (grant == null || grant.calls.engine() != calls.engine()) {
            throw Values.rejected("a transaction can release only a grant that this client has acquired");
        }
        if (grant.hold.kind.is(GrantKind.Trait.HAS_ITEM)) {
            throw Values.rejected("releasing a claim would give its item back: write first, and then call done()");
        }
        long deadline = System.nanoTime() + calls.timeoutNanos();
        var all = new ArrayList<>(guards);
        all.addAll(grant.guards());
        try {
            var reply = calls.run(request(all), grant::submitLastWrite);
            Scope.committed(grant.hold);
            return resultsOf(reply);
        } finally {
            grant.releaseAfterLastWrite(deadline - System.nanoTime());
        }
    }

    private Request request(List<Guard> sentGuards) {
        return calls.write("multi", List.of(operations),
                Values.with(commitOptions, "guard", sentGuards.isEmpty() ? null : sentGuards));
    }

    private List<Map<String, Object>> resultsOf(Request.Reply reply) {
        return Values.list(calls.prefix().result("multi", reply).get("results")).stream().map(Values::map).toList();
    }
}
