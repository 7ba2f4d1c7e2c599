import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Lets conformance.py drive the Java client. orders.py says what comes and goes. */
public final class Driver {
    private static volatile Tidelock client;
    private static final Map<String, Tidelock.Grant> grants = new ConcurrentHashMap<>();
    private static final Map<String, Tidelock.Watch> watches = new ConcurrentHashMap<>();

    private static Duration ms(Object given) {
        return given == null ? null : Duration.ofMillis((Long) given);
    }

    private static List<Object> granted(String path, Tidelock.Grant grant) {
        grants.put(path, grant);
        return List.of(grant.path, grant.token);
    }

    @SuppressWarnings("unchecked")
    private static Object act(String name, List<?> args) throws InterruptedException {
        if (name.equals("connect")) {
            var where = (Map<String, Object>) args.get(0);
            client = Tidelock.connect((String) where.get("servers"), (String) where.get("access"),
                    (String) where.get("cluster"), ms(where.get("session_ms")), ms(where.get("timeout_ms")));
            return null;
        }
        if (name.equals("close")) {
            client.close();
            return null;
        }
        var path = (String) args.get(0);
        switch (name) {
            case "create":
                return client.create(path, args.get(1), (Map<String, Object>) args.get(2));
            case "get":
                var node = client.get(path);
                return Arrays.asList(node.data(), node.version());
            case "set":
                var with = new HashMap<String, Object>();
                if (args.get(2) != null) with.put("version", args.get(2));
                if (args.get(3) != null) with.putAll(grants.get(args.get(3)).guard());
                return client.set(path, args.get(1), with);
            case "delete":
                client.delete(path);
                return null;
            case "children":
                return client.children(path);
            case "call":
                return client.call(path, args.get(1));
            case "lock":
                var wait = ms(args.get(1));
                return granted(path, wait == null ? client.lock(path) : client.lock(path, wait));
            case "lead":
                return granted(path, client.lead(path, (String) args.get(1), ms(args.get(2))));
            case "release":
                grants.get(path).close();
                return null;
            case "held":
                return grants.get(path).held();
            case "lost":
                var lost = new CountDownLatch(1);
                grants.get(path).onLost(lost::countDown);
                return lost.await((Long) args.get(1), TimeUnit.MILLISECONDS) ? grants.get(path).error().name : null;
            case "watch":
                watches.put(path, client.watch(path, (Boolean) args.get(1)));
                return null;
            case "next":
                var event = watches.get(path).next(ms(args.get(1)));
                return event == null ? null : Arrays.asList(event.kind(), event.path(), event.data());
            default:
                throw new IllegalArgumentException("this driver has no " + name);
        }
    }

    private static void answer(List<?> order) {
        List<Object> answer;
        try {
            answer = Arrays.asList(order.get(0), null, act((String) order.get(1), order.subList(2, order.size())));
        } catch (Tidelock.Refusal e) {
            answer = Arrays.asList(order.get(0), List.of(e.name, e.getMessage()), null);
        } catch (Exception e) {
            answer = Arrays.asList(order.get(0), List.of("exception", e.toString()), null);
        }
        System.out.println(HexFormat.of().formatHex(Tidelock.pack(answer)));
    }

    public static void main(String[] args) throws IOException {
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (var line = in.readLine(); line != null; line = in.readLine()) {
            var raw = new ByteArrayInputStream(HexFormat.of().parseHex(line));
            var order = (List<?>) Tidelock.unpack(new DataInputStream(raw));
            new Thread(() -> answer(order)).start();
        }
        System.exit(0);
    }
}
