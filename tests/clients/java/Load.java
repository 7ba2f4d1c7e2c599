import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import java.util.stream.IntStream;
import tidelock.Tidelock;

/** The Java load program of ../bench.py, which describes its input and output. */
public final class Load {
    private static final int DEPTH = 64;
    private static final int KEYS = 1024; // `tidelock bench` creates them
    private static final String[] PATHS =
            IntStream.range(0, KEYS).mapToObj(key -> "/bench/k-" + key).toArray(String[]::new);
    private static final Tidelock CLIENT = Tidelock.builder().connect();
    private static volatile boolean running;

    private Load() { }

    /**
     * Runs the commands on the standard input.
     *
     * @param args unused
     * @throws Exception if an operation fails
     */
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        byte[] value = new byte[100];
        var async = CLIENT.async();
        try {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                List<String> words = List.of(line.split(" "));
                long start = System.nanoTime();
                running = true;
                var counts = switch (words.get(0)) {
                    case "set" -> pipelined(path -> async.set(path, value));
                    case "set_explicit" -> List.of(guarded(true, value));
                    case "set_implicit" -> List.of(guarded(false, value));
                    case "get" -> pipelined(async::get);
                    case "connect" -> List.of(connecting());
                    default -> throw new IllegalArgumentException(line);
                };
                Thread.sleep((long) (Double.parseDouble(words.get(1)) * 1000));
                running = false;
                long total = 0;
                for (var count : counts) {
                    total += count.get();
                }
                System.out.println(total + " " + (System.nanoTime() - start) / 1e9);
            }
        } finally {
            running = false;
        }
    }

    private static FutureTask<Long> connecting() {
        var task = new FutureTask<>(() -> {
            long count = 0;
            for (; running; count++) {
                try (var client = Tidelock.builder().connect()) {
                    client.lock("/bench/connect").close();
                }
            }
            return count;
        });
        new Thread(task).start();
        return task;
    }

    /** Pipelines sets under a lock from one thread, because a grant guards only its own thread's writes. */
    private static FutureTask<Long> guarded(boolean isExplicit, byte[] value) {
        var task = new FutureTask<>(() -> {
            var async = CLIENT.async();
            var mutex = CLIENT.mutex("/bench/guard");
            try (var lock = isExplicit ? mutex.acquireAsync().join() : mutex.acquire()) {
                var pending = new ArrayDeque<CompletableFuture<?>>();
                long count = 0;
                for (; running; count++) {
                    String path = PATHS[(int) (count % KEYS)];
                    pending.add(isExplicit ? async.set(path, value, lock.guard()) : async.set(path, value));
                    if (pending.size() == DEPTH) {
                        pending.remove().join();
                    }
                }
                pending.forEach(CompletableFuture::join);
                return count;
            }
        });
        new Thread(task).start();
        return task;
    }

    /** Like `tidelock bench`, starts the next operation when one completes. */
    private static List<CompletableFuture<Long>> pipelined(Function<String, CompletableFuture<?>> operation) {
        var counts = new ArrayList<CompletableFuture<Long>>();
        for (int i = 0; i < DEPTH; i++) {
            counts.add(new CompletableFuture<>());
            chain(operation, i * KEYS / DEPTH, 1, counts.get(i));
        }
        return counts;
    }

    private static void chain(Function<String, CompletableFuture<?>> operation, int key, long count,
            CompletableFuture<Long> done) {
        operation.apply(PATHS[key]).whenComplete((result, error) -> {
            if (error != null) {
                done.completeExceptionally(error);
            } else if (running) {
                chain(operation, (key + 1) % KEYS, count + 1, done);
            } else {
                done.complete(count);
            }
        });
    }
}
