import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tidelock.Tidelock;

/** For each input line "OPERATION SECONDS", runs the operation for that long and prints its rate per second. */
public final class Benchmark {
    private static final int DEPTH = 64;
    private static final int KEYS = 1024;
    private static final String[] PATHS =
            IntStream.range(0, KEYS).mapToObj(key -> "/bench/k-" + key).toArray(String[]::new);

    private Benchmark() { }

    /**
     * Measures set, get, lock or curator until the end of the input.
     *
     * @param args the address of a ZooKeeper server, for the operation curator
     * @throws Exception if an operation fails
     */
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        byte[] value = new byte[100];
        Callable<?> curator = args.length == 0 ? null : curatorLock(args[0]);
        try (var client = Tidelock.builder().connect()) {
            var async = client.async();
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                String[] words = line.split(" ");
                double seconds = Double.parseDouble(words[1]);
                System.out.println(switch (words[0]) {
                    case "set" -> pipelined(seconds, path -> async.set(path, value));
                    case "get" -> pipelined(seconds, async::get);
                    case "curator" -> repeated(seconds, curator);
                    default -> repeated(seconds, () -> {
                        client.lock("/benchmark").close();
                        return null;
                    });
                });
            }
        }
        System.exit(0);
    }

    /** Uses reflection, so that only this comparison needs Curator, and the linter does not. */
    private static Callable<?> curatorLock(String address) throws ReflectiveOperationException {
        Class<?> framework = Class.forName("org.apache.curator.framework.CuratorFramework");
        Object retry = Class.forName("org.apache.curator.retry.RetryNTimes").getConstructor(int.class, int.class)
                .newInstance(10, 100);
        Object client = Class.forName("org.apache.curator.framework.CuratorFrameworkFactory")
                .getMethod("newClient", String.class, Class.forName("org.apache.curator.RetryPolicy"))
                .invoke(null, address, retry);
        framework.getMethod("start").invoke(client);
        Class<?> mutex = Class.forName("org.apache.curator.framework.recipes.locks.InterProcessMutex");
        Object lock = mutex.getConstructor(framework, String.class).newInstance(client, "/benchmark");
        var acquire = mutex.getMethod("acquire");
        var release = mutex.getMethod("release");
        return () -> {
            acquire.invoke(lock);
            return release.invoke(lock);
        };
    }

    private static double repeated(double seconds, Callable<?> operation) throws Exception {
        long start = System.nanoTime();
        long count = 0;
        for (; System.nanoTime() - start < seconds * 1e9; count++) {
            operation.call();
        }
        return count * 1e9 / (System.nanoTime() - start);
    }

    /** Like `tidelock bench`, whose nodes it uses, starts the next operation when one completes. */
    private static double pipelined(double seconds, Function<String, CompletableFuture<?>> operation) {
        long start = System.nanoTime();
        var count = new AtomicLong();
        var chains = Stream.generate(CompletableFuture<Void>::new).limit(DEPTH).toList();
        for (var chain : chains) {
            chain(() -> operation.apply(PATHS[(int) (count.getAndIncrement() % KEYS)]),
                    start + (long) (seconds * 1e9), chain);
        }
        chains.forEach(CompletableFuture::join);
        return count.get() * 1e9 / (System.nanoTime() - start);
    }

    private static void chain(Supplier<CompletableFuture<?>> operation, long end, CompletableFuture<Void> done) {
        operation.get().whenComplete((result, error) -> {
            if (error != null) {
                done.completeExceptionally(error);
            } else if (System.nanoTime() - end < 0) {
                chain(operation, end, done);
            } else {
                done.complete(null);
            }
        });
    }
}
