package tidelock;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The methods of {@link Tidelock} without blocking. Writes are applied in the order of the calls.
 *
 * <p>Every error arrives through the future. Cancelling the returned future, or completing it as {@code orTimeout}
 * does, withdraws the request; cancelling a dependent future does not. Continuations share one thread, so give slow
 * ones their own executor.
 */
public final class AsyncTidelock {
    private final Calls calls;

    AsyncTidelock(Calls calls) {
        this.calls = calls;
    }

    /**
     * {@return the future of {@link Tidelock#get}}
     *
     * @param path the node's path
     */
    public CompletableFuture<Tidelock.Node> get(String path) {
        return calls.start(() -> Request.read("get", calls.prefix().add(path)), Tidelock.Node::of);
    }

    /**
     * {@return the future of {@link Tidelock#create}}
     *
     * @param path the node's path
     * @param data its data
     * @param options options and guards
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<String> create(String path, Object data, Map<String, Object>... options) {
        return start("create", Arrays.asList(path, data), options,
                reply -> calls.prefix().strip((String) reply.result().get("path")));
    }

    /**
     * {@return the future of {@link Tidelock#set}}
     *
     * @param path the node's path
     * @param data its new data
     * @param options options and guards
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<Long> set(String path, Object data, Map<String, Object>... options) {
        return start("set", Arrays.asList(path, data), options,
                reply -> Values.number(reply.result().get("stat"), "version"));
    }

    /**
     * {@return the future of {@link Tidelock#put}}
     *
     * @param path the node's path
     * @param data its new data
     * @param options options and guards
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<Long> put(String path, Object data, Map<String, Object>... options) {
        return start("put", Arrays.asList(path, data), options,
                reply -> Values.number(reply.result().get("stat"), "version"));
    }

    /**
     * {@return the future of {@link Tidelock#delete}}
     *
     * @param path the node's path
     * @param options options and guards
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<Void> delete(String path, Map<String, Object>... options) {
        return start("delete", Arrays.asList(path), options, reply -> null);
    }

    /**
     * {@return the future of {@link Tidelock#call}}
     *
     * @param function the recipe function
     * @param args its arguments
     * @param options options and guards
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<Object> call(String function, Object args, Map<String, Object>... options) {
        return start("call", Arrays.asList(function, args), options, Request.Reply::value);
    }

    /**
     * {@return the future of {@link Tidelock#read}}
     *
     * @param method the method's name
     * @param params its arguments and options
     */
    public CompletableFuture<Map<String, Object>> read(String method, Object... params) {
        return calls.start(() -> calls.prefix().read(method, params), reply -> calls.prefix().result(method, reply));
    }

    /**
     * {@return the future of {@link Tidelock#write}}
     *
     * @param method the method's name
     * @param args its arguments
     * @param options its options
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final CompletableFuture<Map<String, Object>> write(
            String method, List<?> args, Map<String, Object>... options) {
        return start(method, args, options, reply -> calls.prefix().result(method, reply));
    }

    private <T> CompletableFuture<T> start(
            String method, List<?> args, Map<String, Object>[] options, Function<Request.Reply, T> convert) {
        return calls.start(() -> calls.write(method, args, WriteOptions.merge(options)), convert);
    }
}
