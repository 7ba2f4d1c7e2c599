import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import tidelock.Acquirable;
import tidelock.Mirror;
import tidelock.Registration;
import tidelock.ServiceRegistry;
import tidelock.SessionEvent;
import tidelock.Status;
import tidelock.Subscription;
import tidelock.Tidelock;
import tidelock.TidelockException;
import tidelock.WorkQueue;
import tidelock.Worker;
import tidelock.WriteOptions;

/** Runs the commands of the conformance suite with the Java client, each on its own thread. */
public final class Driver {
    private static final Logger LOGGER = Logger.getLogger("tidelock");

    private final Map<Object, Thread> running = new ConcurrentHashMap<>();
    private volatile tidelock.Lease lease;
    private final Map<Object, Tidelock.Grant> grants = new ConcurrentHashMap<>();
    private final Map<Object, Stream> streams = new ConcurrentHashMap<>();
    private final Map<Object, BlockingQueue<Object>> tells = new ConcurrentHashMap<>();
    private volatile Tidelock client;
    private volatile Mirror mirror;

    private interface Source {
        Object next(Duration wait) throws InterruptedException;
    }

    private record Stream(Source source, Subscription subscription) { }

    /** An error that the suite expects where the client has no exception. */
    @SuppressWarnings("serial")
    private static final class Failure extends RuntimeException {
        Failure(String name) {
            super(name);
        }
    }

    /** Emits each log record of the form "event name={0} name={1}" as an event. */
    private static final class Events extends Handler {
        @Override
        public void publish(LogRecord record) {
            if (record.getParameters() == null) {
                return;
            }
            String[] words = record.getMessage().split(" ");
            var fields = new HashMap<String, Object>();
            for (int i = 1; i < words.length; i++) {
                String value = (String) record.getParameters()[i - 1];
                fields.put(words[i].split("=")[0], value.matches("\\d+") ? (Object) Long.valueOf(value) : value);
            }
            emit("log", words[0], fields);
        }

        @Override
        public void flush() { }

        @Override
        public void close() { }
    }

    private Driver() { }

    /**
     * Runs commands until the end of the input.
     *
     * @param args not used
     * @throws IOException if the input is invalid
     */
    public static void main(String[] args) throws IOException {
        LOGGER.setUseParentHandlers(false);
        LOGGER.addHandler(new Events());
        var driver = new Driver();
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            var bytes = new ByteArrayInputStream(HexFormat.of().parseHex(line));
            var command = (List<?>) Tidelock.unpack(new DataInputStream(bytes));
            var thread = new Thread(() -> driver.respond(command));
            driver.running.put(command.get(0), thread);
            thread.start();
        }
        System.exit(0);
    }

    private void respond(List<?> command) {
        Object value = null;
        List<?> error = null;
        try {
            value = run(client, (String) command.get(1), command.subList(2, command.size()));
        } catch (TidelockException.Refused e) {
            error = Arrays.asList(e.name, e.getMessage(), e.code());
        } catch (TidelockException e) {
            error = List.of(e instanceof TidelockException.Cancelled ? "cancelled" : e.name, e.getMessage());
        } catch (Failure e) {
            error = List.of(e.getMessage(), e.getMessage());
        } catch (Exception e) {
            error = List.of("exception", e.toString());
        }
        running.remove(command.get(0));
        print(command.get(0), error, value);
    }

    private static void print(Object... response) {
        System.out.println(HexFormat.of().formatHex(Tidelock.pack(response)));
    }

    private static void emit(Object... event) {
        print(0, null, event);
    }

    private BlockingQueue<Object> tellsOf(Object id) {
        return tells.computeIfAbsent(id, key -> new LinkedBlockingQueue<>());
    }

    /** A command that a body runs on its own thread. */
    private record Inside(String name, List<?> args, CompletableFuture<Object> result) { }

    /** The code of a block, a leader's task or a handler. It is slow to stop: only a tell ends it. */
    private Object body(Tidelock c, Object id, Tidelock.Grant grant) {
        var told = tellsOf(id);
        emit("entered", id, grant.token);
        for (boolean interrupted = false;;) {
            Object what;
            try {
                what = told.take();
            } catch (InterruptedException e) {
                what = "signal";
            }
            if (what instanceof Inside command && runInside(c, command) || what.equals("signal")) {
                if (!interrupted) {
                    emit("interrupted", id);
                }
                interrupted = true;
            } else if (what.equals("close")) {
                c.close();
                emit("closed", id);
            } else if (what instanceof String) {
                emit("left", id);
                if (what.equals("throw")) {
                    throw new Failure("thrown");
                }
                return what;
            }
        }
    }

    /** Repeats a command that a loss has interrupted, and returns whether that has happened. */
    private boolean runInside(Tidelock c, Inside command) {
        boolean interrupted = false;
        while (!command.result.isDone()) {
            interrupted |= Thread.interrupted();
            try {
                command.result.complete(run(c, command.name, command.args));
            } catch (TidelockException.Cancelled | InterruptedException e) {
                interrupted = true;
            } catch (Exception e) {
                command.result.completeExceptionally(e);
            }
        }
        return interrupted;
    }

    private Object inside(Object id, String name, List<?> args) {
        var command = new Inside(name, args, new CompletableFuture<>());
        tellsOf(id).add(command);
        try {
            return command.result.join();
        } catch (CompletionException e) {
            throw (RuntimeException) e.getCause();
        }
    }

    private void block(Tidelock c, Object id, Tidelock.Grant grant) throws Exception {
        grant.call(() -> {
            if (body(c, id, grant).equals("return") && grant instanceof WorkQueue.Claim claim) {
                claim.done();
            }
            return null;
        });
    }

    private void work(Tidelock c, String path, Map<String, Object> given) {
        var options = new Worker.Options().concurrency(((Long) given.get("concurrency")).intValue());
        if (given.get("lease_ms") != null) {
            options.lease(ms(given.get("lease_ms")));
        }
        if (given.get("retry_delay_ms") != null) {
            options.retryDelay(ms(given.get("retry_delay_ms")));
        }
        if (given.get("max_attempts") != null) {
            options.maxAttempts(((Long) given.get("max_attempts")).intValue());
        }
        if (given.get("timeout_ms") != null) {
            options.timeout(ms(given.get("timeout_ms")));
        }
        try (var worker = c.queue(path).work(options, claim -> body(c,
                Long.valueOf(new String(claim.data(), StandardCharsets.US_ASCII)), claim)).onError(failure -> { })) {
            worker.await();
        } catch (InterruptedException cancelled) {
            return;
        }
    }

    private void partitions(Tidelock c, String path, Map<String, Object> options) {
        try (var loop = c.runPartitions(path, ((Long) options.get("count")).intValue(), partition -> {
            grants.put("partition-" + partition.number(), partition);
            body(c, (long) partition.number(), partition);
        }).onError(failure -> { })) {
            loop.await();
        } catch (InterruptedException cancelled) {
            return;
        }
    }

    private void loop(Tidelock c, Object id, String path) {
        var loop = c.whileLeading(path, "", term -> {
            grants.put(path, term);
            body(c, id, term);
        }).onError(failure -> { });
        try {
            while (loop.isRunning()) {
                Thread.sleep(5);
            }
        } catch (InterruptedException cancelled) {
            loop.close(Duration.ofMinutes(1));
        }
    }

    private void close(Tidelock c, Tidelock.Grant afterLossOf) {
        if (afterLossOf == null) {
            c.close();
        } else {
            var closed = new CompletableFuture<Void>();
            // The client would wait for this thread, as for a block, if it registered the callback itself.
            new Thread(() -> afterLossOf.onLost(() -> {
                c.close();
                closed.complete(null);
            })).start();
            closed.join();
        }
    }

    private Object run(Tidelock c, String name, List<?> args) throws Exception {
        switch (name) {
            case "connect" -> connect(map(args.get(0)));
            case "close" -> close(c, args.isEmpty() || args.get(0) == null ? null : grants.get(args.get(0)));
            case "block" -> block(c, args.get(0), grants.get(args.get(1)));
            case "loop" -> loop(c, args.get(0), (String) args.get(1));
            case "work" -> work(c, (String) args.get(0), map(args.get(1)));
            case "partitions" -> partitions(c, (String) args.get(0), map(args.get(1)));
            case "inside" -> {
                return inside(args.get(0), (String) args.get(1), args.subList(2, args.size()));
            }
            case "tell" -> tellsOf(args.get(0)).add((String) args.get(1));
            case "cancel" -> running.getOrDefault(args.get(0), Thread.currentThread()).interrupt();
            case "unencodable" -> c.call("echo.back", Map.of("value", new Object()));
            case "status" -> {
                return describe(c.status());
            }
            case "tasks" -> {
                return Thread.activeCount();
            }
            case "keep", "renew_lease", "release_lease" -> {
                return runLease(c, name, args);
            }
            case "within" -> {
                return run(c.withTimeout(ms(args.get(0))), (String) args.get(1), args.subList(2, args.size()));
            }
            case "acquire" -> {
                return acquire(c, (String) args.get(0), (String) args.get(1), map(args.get(2)));
            }
            default -> {
                return runAt(c, name, args.isEmpty() ? null : (String) args.get(0), args);
            }
        }
        return null;
    }

    private Object runLease(Tidelock c, String name, List<?> args) {
        if (name.equals("renew_lease")) {
            lease = c.renewLease((String) args.get(0));
            return lease.token;
        }
        return name.equals("keep") ? c.keep() : c.releaseLease((String) args.get(0));
    }

    private Object runAt(Tidelock c, String name, String path, List<?> args) throws InterruptedException {
        Object second = args.size() > 1 ? args.get(1) : null;
        Object third = args.size() > 2 ? args.get(2) : null;
        return switch (name) {
            case "create" -> c.create(path, second, map(third));
            case "get" -> describe(c.get(path));
            case "set" -> through(c, args.get(3))
                    .set(path, second, third == null ? Map.of() : Map.of("version", third), guard(args.get(3)));
            case "put" -> through(c, args.get(3)).put(path, second, Map.of("ttl_ms", third), guard(args.get(3)));
            case "children" -> c.children(path);
            case "mirror_get" -> describe(mirror.get(path));
            case "mirror_exists" -> mirror.exists(path);
            case "mirror_children" -> mirror.children(path);
            case "mirror" -> openMirror(c, path, second, (Long) third, (Boolean) args.get(3));
            case "mirror_sizes" -> mirrorSizes(path);
            case "mirror_stats" -> mirrorStats();
            case "call" -> through(c, third).call(path, second, guard(third));
            case "lock" -> keep(path, c.lock(path, ms(second)));
            case "lead" -> keep(path, c.lead(path, (String) second, ms(third)));
            case "held" -> grants.get(path).held();
            case "field" -> grants.get(path).result().get(second);
            case "lost" -> awaitLoss(grants.get(path), (Long) second);
            case "next" -> streams.get(path).source().next(ms(second));
            case "item" -> List.of(claim(path).id().orElseThrow(), claim(path).attempts());
            case "retry" -> claim(path).retry(ms(second), (String) third);
            case "queue_add_once" -> (map(args.get(3)).containsKey("again") ? c.queue(path).again() : c.queue(path))
                    .delay(ms(map(args.get(3)).get("delay_ms")))
                    .maxAttempts(((Long) map(args.get(3)).get("max_attempts")).intValue())
                    .addOnce((String) second, third);
            case "queue_dead" -> c.queue(path).deadLetters().stream()
                    .map(letter -> List.of(letter.id(), letter.data(), letter.attempts(), letter.error())).toList();
            case "queue_requeue" -> c.queue(path).requeue((String) second);
            case "queue_remove" -> c.queue(path).remove((String) second);
            case "queue_size" -> c.queue(path).size();
            case "queue_take" -> c.queue(path).take(ms(second));
            case "config_put" -> third == null ? c.config(path).put(second)
                    : c.config(path).putIfVersion((Long) third, second);
            case "config_get" -> c.config(path).get().map(found -> List.of(found.data(), found.version()))
                    .orElseThrow(() -> new Failure("no_node"));
            case "counter_add" -> c.counter(path).add((Long) second);
            case "put_recipes" -> c.putRecipes(Path.of(path)).size();
            case "counter_get" -> c.counter(path).get();
            case "members" -> describe(c.registry(path).members());
            default -> {
                runWithoutResult(c, name, path, second, third);
                yield null;
            }
        };
    }

    private void runWithoutResult(Tidelock c, String name, String path, Object second, Object third) {
        switch (name) {
            case "delete" -> c.delete(path);
            case "release" -> grants.get(path).release();
            case "stopping" -> grants.get(path).stopping().join();
            case "done" -> claim(path).done();
            case "extend" -> claim(path).extend();
            case "heartbeat" -> ((ServiceRegistry.Membership) grants.get(path)).heartbeat();
            case "queue_add" -> c.queue(path).add(second, third == null ? 500 : ((Long) third).intValue());
            case "watch" -> watch(c, path, (Boolean) second);
            case "follow" -> follow(c, path);
            case "give_back_unused" -> claim(path).releaseUnused();
            case "give_up" -> claim(path).giveUp((String) second);
            case "follow_members" -> followMembers(c, path);
            case "register" -> streams.put(path, new Stream(null,
                    c.registry(path).register((String) map(second).get("id"), (String) map(second).get("data"))));
            case "register_update" -> update((Registration) streams.get(path).subscription(), second, third);
            case "mirror_close" -> mirror.close();
            case "while_leading" -> whileLeading(c, path, (String) second, (String) third);
            case "stop" -> streams.get(path).subscription().close();
            default -> throw new Failure("unknown_order");
        }
    }

    private Object openMirror(Tidelock c, String path, Object stalenessMs, Long maxBytes, boolean linearizable) {
        if (linearizable == (stalenessMs != null)) {
            throw new Failure("bad_option"); // Mirror.Options cannot express both kinds, or neither
        }
        var options = linearizable ? Mirror.Options.linearizable() : Mirror.Options.maxStaleness(ms(stalenessMs));
        mirror = c.mirror(path, maxBytes == null ? options : options.maxBytes(maxBytes));
        return null;
    }

    private List<?> mirrorStats() {
        Mirror.Stats stats = mirror.stats();
        return Arrays.asList(stats.localReads(), stats.serverReads(), stats.bytes(), stats.problem());
    }

    private List<Integer> mirrorSizes(String path) {
        var sizes = new TreeSet<Integer>();
        for (var names = mirror.children(path); !names.isEmpty(); names = mirror.children(path)) {
            sizes.add(names.size());
            Thread.yield(); // a monitor is not fair
        }
        return List.of(sizes.first(), sizes.last());
    }

    private void connect(Map<String, Object> options) {
        var builder = Tidelock.builder().servers((String) options.get("servers")).access((String) options.get("access"))
                .cluster((String) options.get("cluster")).connectTimeout(ms(options.get("timeout_ms")));
        if (options.get("session_ms").equals(0L)) {
            builder.withoutSession();
        } else {
            builder.session(ms(options.get("session_ms")));
        }
        if (Boolean.TRUE.equals(options.get("ignore_distance"))) {
            builder.ignoreDistance();
        }
        if (options.get("reopen") instanceof Boolean reopens && !options.get("session_ms").equals(0L)) {
            builder.reopenSession(reopens);
        }
        if (options.get("lease_ms") != null) {
            builder.lease(ms(options.get("lease_ms")));
        }
        builder.prefix((String) options.get("prefix"));
        LOGGER.setLevel(Boolean.TRUE.equals(options.get("log")) ? Level.ALL : Level.OFF);
        client = builder.connect();
        tells.clear();
        grants.clear();
        var items = new LinkedBlockingQueue<>();
        addStream("session", items, client.onSessionEvent(event -> {
            if (event == SessionEvent.EXPIRED || event == SessionEvent.OPENED) {
                items.add(List.of(event.name().toLowerCase(Locale.ROOT)));
            }
        }));
    }

    private Object acquire(Tidelock c, String kind, String path, Map<String, Object> options) {
        Object key = options.getOrDefault("as", path);
        if (kind.equals("join")) {
            return keep(key, c.registry(path).join((String) options.get("id"), (String) options.get("data"),
                    ms(options.get("health_timeout_ms"))));
        }
        Acquirable<?> source = !kind.contains(".") ? sourceOf(c, kind, path, options)
                : c.acquirable(kind, map(options.getOrDefault("args", Map.of())), (String) options.get("release"));
        if (Boolean.TRUE.equals(options.get("try"))) {
            return source.tryAcquire().map(grant -> keep(key, grant)).orElse(null);
        }
        return keep(key, source.acquire(ms(options.get("wait_ms"))));
    }

    private WorkQueue.Claim claim(String key) {
        return (WorkQueue.Claim) grants.get(key);
    }

    private static Acquirable<?> multiLock(Tidelock c, Map<String, Object> options) {
        var locks = c.multiLock(((List<?>) options.get("paths")).stream().map(String::valueOf).toList())
                .delay(ms(options.get("delay_ms")));
        return options.get("max_hold_ms") == null ? locks : locks.maxHold(ms(options.get("max_hold_ms")));
    }

    private static Acquirable<?> sourceOf(Tidelock c, String kind, String path, Map<String, Object> options) {
        boolean reentrant = Boolean.TRUE.equals(options.get("reentrant"));
        var shared = reentrant ? c.readWriteLock(path).reentrant() : c.readWriteLock(path);
        var mutex = reentrant ? c.mutex(path).reentrant() : c.mutex(path);
        mutex = options.get("min_hold_ms") == null ? mutex : mutex.minHold(ms(options.get("min_hold_ms")));
        var lock = options.get("max_hold_ms") == null ? mutex : mutex.maxHold(ms(options.get("max_hold_ms")));
        return switch (kind) {
            case "lock" -> options.get("delay_ms") == null ? lock : lock.delay(ms(options.get("delay_ms")));
            case "locks" -> multiLock(c, options);
            case "read" -> shared.readLock();
            case "write" -> shared.writeLock();
            case "semaphore" -> (options.get("limit") instanceof Long limit ? c.semaphore(path, limit)
                    : c.semaphore(path)).weight(options.get("weight") instanceof Long weight ? weight : 1);
            case "claim" -> options.get("lease_ms") == null ? c.queue(path).claims()
                    : c.queue(path).claims(ms(options.get("lease_ms")));
            default -> throw new Failure("unknown_order");
        };
    }

    private List<Object> keep(Object key, Tidelock.Grant grant) {
        grants.put(key, grant);
        var described = new ArrayList<Object>(List.of(grant.path, grant.token));
        if (grant instanceof WorkQueue.Claim claim) {
            described.add(claim.data());
        }
        return described;
    }

    private static String awaitLoss(Tidelock.Grant grant, long ms) throws InterruptedException {
        var lost = new CountDownLatch(1);
        grant.onLost(lost::countDown);
        return lost.await(ms, TimeUnit.MILLISECONDS) ? grant.error().name : null;
    }

    private void watch(Tidelock c, String path, boolean recursive) {
        var watch = c.watch(path, recursive);
        streams.put(path, new Stream(wait -> {
            var event = watch.next(wait);
            return event == null ? null : Arrays.asList(event.kind(), event.path(), event.data());
        }, watch::close));
    }

    private void follow(Tidelock c, String path) {
        var items = new LinkedBlockingQueue<>();
        addStream(path, items, c.config(path).follow(one -> items.add(one.deleted() ? List.of("deleted", path)
                : List.of("version", path, one.data(), one.version(), one.skipped(), one.anew())))
                .onError(items::add));
    }

    private void followMembers(Tidelock c, String path) {
        var items = new LinkedBlockingQueue<>();
        addStream(path, items, c.registry(path).follow(members -> items.add(List.of("members", describe(members))))
                .onError(items::add));
    }

    private static void update(Registration registration, Object data, Object state) {
        if (data != null) {
            registration.update((String) data);
        }
        if (state != null) {
            registration.update(ServiceRegistry.State.valueOf(((String) state).toUpperCase(Locale.ROOT)));
        }
    }

    private static String lower(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    private static List<?> describe(List<ServiceRegistry.Member> members) {
        return members.stream().map(one -> List.of(one.id(), one.data(), lower(one.state()))).toList();
    }

    private static Map<String, Object> describe(Status status) {
        var loops = status.loops().stream().map(loop -> Map.of("kind", loop.kind(), "path", loop.path(),
                "state", lower(loop.state()), "error", loop.error())).toList();
        return Map.of("state", lower(status.state()), "server", status.server(), "session", status.session(),
                "session_remaining_ms", status.sessionRemaining().toMillis(), "grants", status.grants(),
                "last_error", status.lastError(), "loops", loops);
    }

    private void whileLeading(Tidelock c, String path, String value, String call) {
        var items = new LinkedBlockingQueue<>();
        var election = call == null ? c.election(path) : c.election(path).using(call, Map.of("zone", "far"));
        addStream(path, items, election.whileLeading(value, term -> {
            grants.put(path, term);
            items.add(List.of("elected", path, term.token));
            try {
                new CountDownLatch(1).await();
            } finally {
                items.add(Arrays.asList("deposed", path, term.error() == null ? null : term.error().name));
            }
        }).onError(items::add));
    }

    private void addStream(String key, BlockingQueue<Object> items, Subscription subscription) {
        streams.put(key, new Stream(wait -> {
            Object item;
            do { // a loop reports an invalid key, and continues
                item = items.poll(wait.toNanos(), TimeUnit.NANOSECONDS);
            } while (item instanceof TidelockException error && error.name.equals("bad_key"));
            if (item instanceof RuntimeException failure) {
                throw failure;
            }
            return item;
        }, subscription));
    }

    private static boolean isView(Object key) {
        return key instanceof String name && name.startsWith("view:");
    }

    private Tidelock through(Tidelock c, Object key) {
        return isView(key) ? grants.get(((String) key).substring("view:".length())).guarded() : c;
    }

    private Map<String, Object> guard(Object key) {
        return key == null || isView(key) ? Map.of() : key.equals("null") ? null : key.equals("lease") ? lease.guard()
                : key.equals("unguarded") ? WriteOptions.unguarded() : grants.get(key).guard();
    }

    private static List<Object> describe(Mirror.Node node) {
        return Arrays.asList(node.data(), node.mzxid());
    }

    private static List<Object> describe(Tidelock.Node node) {
        return Arrays.asList(node.data(), node.version());
    }

    private static Duration ms(Object count) {
        return count == null ? null : Duration.ofMillis((Long) count);
    }

    private static Map<String, Object> map(Object value) {
        var copy = new HashMap<String, Object>();
        ((Map<?, ?>) value).forEach((key, member) -> copy.put((String) key, member));
        return copy;
    }
}
