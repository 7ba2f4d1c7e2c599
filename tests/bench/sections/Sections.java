import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.support.Observers;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import tidelock.Tidelock;

/** The Java worker. workers.py describes its input and output. */
public final class Sections {
    private static final byte[] VALUE = new byte[100];
    private static final Map<String, Callable<Section>> CLIENTS = new HashMap<>();

    private Sections() { }

    private record Section(long entered, long left, long version) { }

    /**
     * Runs the commands on the standard input.
     *
     * @param args unused
     */
    public static void main(String[] args) {
        try (var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))) {
            for (String line = in.readLine(); line != null; line = in.readLine()) {
                run(line.split(" "));
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
        System.exit(0); // the libraries' threads are still running
    }

    private static void run(String[] words) throws Exception {
        var tasks = new ArrayList<FutureTask<String>>();
        long nanos = (long) (Double.parseDouble(words[2]) * 1e9);
        for (int i = 3; i < words.length; i++) {
            String key = words[0] + " " + i + " " + words[i];
            if (!CLIENTS.containsKey(key)) {
                CLIENTS.put(key, connect(words[0], words[1], "/locks/" + words[i], "/" + words[i]));
            }
            var client = CLIENTS.get(key);
            tasks.add(new FutureTask<>(() -> repeat(client, nanos)));
        }
        tasks.forEach(task -> new Thread(task).start());
        for (var task : tasks) {
            System.out.println(task.get());
        }
    }

    private static String repeat(Callable<Section> client, long nanos) throws Exception {
        var line = new StringBuilder();
        for (long end = System.nanoTime() + nanos; System.nanoTime() - end < 0;) {
            Section done = client.call();
            line.append(done.entered).append(' ').append(done.left).append(' ').append(done.version).append(' ');
        }
        return line.toString();
    }

    private static Callable<Section> connect(String variant, String address, String lock, String node)
            throws Exception {
        return switch (variant) {
            case "tidelock" -> threeCalls(Tidelock.connect(address), lock, node);
            case "combined" -> combined(Tidelock.connect(address), lock, node);
            case "zookeeper" -> curator(address, lock, node);
            case "etcd" -> jetcd(address, bytes(lock), bytes(node));
            default -> throw new IllegalArgumentException(variant);
        };
    }

    private static Callable<Section> threeCalls(Tidelock client, String lock, String node) {
        return () -> {
            try (var grant = client.lock(lock)) {
                long entered = System.nanoTime();
                long version = client.set(node, VALUE);
                return new Section(entered, System.nanoTime(), version);
            }
        };
    }

    private static Callable<Section> combined(Tidelock client, String lock, String node) {
        return () -> {
            try (var grant = client.lock(lock)) {
                long entered = System.nanoTime();
                var results = client.transaction().set(node, VALUE).commitAndRelease(grant);
                var stat = (Map<?, ?>) results.get(0).get("stat");
                return new Section(entered, entered, ((Number) stat.get("version")).longValue());
            }
        };
    }

    private static Callable<Section> curator(String address, String lock, String node) {
        var client = CuratorFrameworkFactory.newClient(address, new RetryNTimes(10, 100));
        client.start();
        var mutex = new InterProcessMutex(client, lock);
        return () -> {
            mutex.acquire();
            long entered = System.nanoTime();
            long version = client.setData().forPath(node, VALUE).getVersion();
            var section = new Section(entered, System.nanoTime(), version);
            mutex.release();
            return section;
        };
    }

    private static Callable<Section> jetcd(String address, ByteSequence lock, ByteSequence node) throws Exception {
        var client = Client.builder().endpoints("http://" + address).build();
        long lease = client.getLeaseClient().grant(60).get().getID();
        client.getLeaseClient().keepAlive(lease, Observers.observer(response -> { }));
        var put = Op.put(node, ByteSequence.from(VALUE), PutOption.DEFAULT);
        return () -> {
            var key = client.getLockClient().lock(lock, lease).get().getKey();
            long entered = System.nanoTime();
            var isHeld = new Cmp(key, Cmp.Op.GREATER, CmpTarget.version(0));
            var response = client.getKVClient().txn().If(isHeld).Then(put).commit().get();
            if (!response.isSucceeded()) {
                throw new IllegalStateException("the lock was lost");
            }
            var section = new Section(entered, System.nanoTime(), response.getHeader().getRevision());
            client.getLockClient().unlock(key).get();
            return section;
        };
    }

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, StandardCharsets.US_ASCII);
    }
}
