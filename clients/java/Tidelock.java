import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/**
 * A client of Tidelock in one file: copy it beside your program.
 *
 * <pre>
 * try (var client = Tidelock.connect("10.0.0.1:7400,10.0.0.2:7400");
 *         var lock = client.lock("/locks/report")) { // waits for its turn
 *     client.create("/report", "done", lock.guard()); // refused if the lock was lost
 * }
 * </pre>
 *
 * It needs Java 17 and nothing else. A client has one session, which it keeps alive on whichever server can
 * be reached. Each write is done once, also when a connection or a server is lost in the middle; reads see
 * everything that was written before. When no server was reached for the session's whole time, the client is
 * over: what it held is free, everything fails with session_expired, and the program makes another one.
 * Threads may share a client. One that is interrupted gives up waiting: a lock or a lead that is granted later
 * is given back, any other write may still be done. A write that fails with busy or disk_full had no effect.
 */
public final class Tidelock implements AutoCloseable {
    /** A refusal. The name is for programs, such as no_node; details hold the "value" of a recipe. */
    @SuppressWarnings("serial")
    public static final class Refusal extends RuntimeException {
        public final String name;
        public final transient Map<String, Object> details;

        Refusal(String name, String message, Object details) {
            super(message.startsWith(name) ? message : name + ": " + message);
            this.name = name;
            this.details = details == null ? Map.of() : map(details);
        }

        private boolean isRetryable() {
            return AGAIN.contains(name) || ELSEWHERE.contains(name);
        }

        /** Whether a retry can succeed, on this server or on another. */
        private boolean isTemporary() {
            return isRetryable() && !Boolean.TRUE.equals(details.get("persistent"));
        }
    }

    /** What stands at a path. The token is the number of the transaction that created it. */
    public record Node(byte[] data, long version, long token, Map<String, Object> stat) {}

    /**
     * What a watch tells. Kinds are node (stands there already), ready (those were all), created, changed,
     * deleted, and lagged: forget what you know of it, all nodes are told anew.
     */
    public record Event(String kind, String path, byte[] data, long zxid) {}

    /** What this client holds: a lock, or the lead. Its token is higher than that of any holder before. */
    public final class Grant implements AutoCloseable {
        public final String path;
        public final long token;
        private final String back;
        private final CompletableFuture<Refusal> ended = new CompletableFuture<>(); // null: released

        private Grant(Object grant, String back) {
            this.path = (String) map(grant).get("path");
            this.token = (Long) map(grant).get("token");
            this.back = back;
        }

        /** Goes with a write that only the holder may do: refused if somebody else has got it since. */
        public Map<String, Object> guard() {
            return Map.of("guard", List.of(List.of(path, token)));
        }

        /** False once it is released or lost, or the session may be over by this machine's clock. */
        public boolean held() {
            return !ended.isDone() && System.nanoTime() - until < 0;
        }

        /**
         * Runs the callback once on another thread when the grant is lost, or at once if it is already lost. The
         * callback does not run after this client has released the grant or was closed.
         */
        public void onLost(Runnable callback) {
            ended.thenAccept(error -> {
                if (error != null) threads.execute(callback);
            });
        }

        /** Why the grant was lost: no_node if its node was deleted, or session_expired. Otherwise null. */
        public Refusal error() {
            return ended.getNow(null);
        }

        /** Gives it back, also on an interrupted thread. When the session is over it is free by itself. */
        @Override
        public void close() {
            drop(null); // before another client can acquire it
            try {
                start("call", List.of(back, Map.of("path", path, "token", token)), Map.of()).outcome.join();
            } catch (CompletionException e) {
                if (over == null) throw forCaller(e.getCause());
            }
        }

        private void drop(Refusal error) {
            ended.complete(error);
            grants.remove(this);
        }

        private Refusal deleted() {
            return new Refusal("no_node", "the grant " + path + " was deleted", null);
        }

        /** Checks that the node exists, and subscribes the connection to its deletion. */
        private void check() {
            try {
                if (Boolean.FALSE.equals(read("grant.watch", id, path, token).get("held"))) drop(deleted());
            } catch (Refusal e) {
                drop(e);
            }
        }
    }

    /** A queue of events, none left out. */
    public final class Watch implements AutoCloseable {
        private final String path;
        private final long number = numbers.incrementAndGet();
        private volatile long since; // everything up to this zxid was told; 0: not even all that stands there
        private volatile boolean told;
        private volatile Link armed; // there it is
        private volatile Refusal end;
        private final LinkedBlockingQueue<Event> events = new LinkedBlockingQueue<>();

        private Watch(String path) {
            this.path = path;
        }

        /** The next event; null when none comes in this time. */
        public Event next(Duration wait) throws InterruptedException {
            for (long late = System.nanoTime() + wait.toNanos(); ;) {
                var event = events.poll(Math.min(late - System.nanoTime(), 50_000_000), TimeUnit.NANOSECONDS);
                if (event != null) return event;
                if (end != null && events.isEmpty()) throw end;
                if (System.nanoTime() - late >= 0) return null;
            }
        }

        @Override
        public void close() {
            end = new Refusal("closed", "this watch was closed", null);
            if (watches.remove(number) != null && over == null) read("unwatch", number);
        }
    }

    private static final Set<String> AGAIN = Set.of("busy", "pending"); // the same server will do it later
    private static final Set<String> ELSEWHERE =
            Set.of("no_quorum", "stopping", "disk_full", "closed", "not_attached");
    // How long a write is retried after these rejections.
    private static final Map<String, Long> RETRY_MS = Map.of("busy", 10_000L, "disk_full", 5_000L);
    // The client's own requests, which are retried even after a persistent rejection.
    private static final Set<String> UPKEEP =
            Set.of("session.renew", "session.close", "session.ack", "call.cancel", "grant.watch", "unwatch");
    // These methods are skipped if the server lacks the feature.
    private static final Map<String, String> NEEDS =
            Map.of("session.ack", "session_ack", "grant.watch", "grant_watch");
    // Limits for the results that no write has acknowledged. The overhead also limits their number.
    private static final int ACK_SOON_BYTES = 8 << 10, ACK_NOW_BYTES = 1 << 20, RESULT_OVERHEAD_BYTES = 128;
    private static final int ACK_EXCEPT_MAX = 8192;
    private static final int REQUEST_BYTES_MAX = (1 << 20) + 3072; // leaves room for the session's options
    private static final int DEPTH_MAX = 16;
    private static final Pattern ADDRESS = Pattern.compile("(\\[[^\\]]+\\]|[^:\\[\\]]+)(?::(\\d{1,5}))?");
    private static final String ROLE = "tidelock:server:"; // in certificates, before the cluster's name

    private final ExecutorService threads = Executors.newCachedThreadPool(work -> {
        var thread = new Thread(work, "tidelock");
        thread.setDaemon(true);
        return thread;
    });
    private final String given;
    private final String access;
    private final String role; // the cluster's name in certificates; that in hello may be another one
    private final SSLContext seal;
    private volatile String cluster;
    private volatile long timeoutMs;
    private volatile List<String> learnt = List.of(); // addresses, from the servers themselves
    private volatile long id, until; // the session lives at least so long
    private volatile Refusal over; // what ended the client
    private volatile String trouble = "no server was tried";
    private Object secret;
    private Link link; // once the session is attached there
    private long seq;
    private long newest, unacked; // the highest seq with a result; unacknowledged bytes of results
    private boolean ackDue;
    private volatile boolean closing;
    private final AtomicLong numbers = new AtomicLong();
    private final Set<Grant> grants = ConcurrentHashMap.newKeySet(); // those still held
    private final TreeSet<Long> open = new TreeSet<>(); // the numbers of writes without an answer
    private final Map<Long, Watch> watches = new ConcurrentHashMap<>();

    // --- what programs use ---

    /** Opens a session of 10 seconds at $TIDELOCK_SERVERS, or as $TIDELOCK_ACCESS or $TIDELOCK_TLS says. */
    public static Tidelock connect() {
        return connect(null);
    }

    /** The same at "host:port,host:port"; one is enough. */
    public static Tidelock connect(String servers) {
        return connect(servers, null, null, Duration.ofSeconds(10), Duration.ofSeconds(10));
    }

    /**
     * Opens a session.
     *
     * @param access an access file, or one with the cluster's CA alone: encrypts
     * @param cluster its name: another one is refused
     * @param session after which others get what this client held when it is gone
     * @param wait for a first server
     */
    public static Tidelock connect(
            String servers, String access, String cluster, Duration session, Duration wait) {
        var client = new Tidelock(servers, access, cluster, session);
        client.until = System.nanoTime() + wait.toNanos();
        client.threads.execute(client::live);
        client.linked();
        client.threads.execute(client::keep);
        client.threads.execute(client::awaitDeadline);
        return client;
    }

    /** The node, with all that was written before; no_node when there is none. */
    public Node get(String path) {
        var got = read("get", path);
        var stat = map(got.get("stat"));
        return new Node((byte[]) got.get("data"), (Long) stat.get("version"), (Long) stat.get("czxid"), stat);
    }

    /** The names below a node, in order. */
    public List<String> children(String path) {
        var names = new ArrayList<String>();
        for (var page = read("children", path); ; ) {
            for (var name : list(page.get("children"))) names.add((String) name);
            if (page.get("more").equals(false)) return names;
            page = read("children", path, Map.of("after", names.get(names.size() - 1)));
        }
    }

    /**
     * Creates a node and returns its path. Data is a String, byte[] or null. Options are a guard, and parents,
     * ephemeral (it goes with the session), sequential (a number is put behind the path), container, ttl_ms.
     */
    @SafeVarargs
    public final String create(String path, Object data, Map<String, Object>... options) {
        return (String) write("create", listOf(path, data), options).get("path");
    }

    /** Replaces a node's data and returns its version. Options: a guard; version, which it must have. */
    @SafeVarargs
    public final long set(String path, Object data, Map<String, Object>... options) {
        return (Long) map(write("set", listOf(path, data), options).get("stat")).get("version");
    }

    /** Deletes a node without children. Options as of set. */
    @SafeVarargs
    public final void delete(String path, Map<String, Object>... options) {
        write("delete", List.of(path), options);
    }

    /** Runs a recipe's function as one transaction. It may wait; the option timeout_ms limits that. */
    @SafeVarargs
    public final Object call(String function, Object args, Map<String, Object>... options) {
        return write("call", listOf(function, args), options).get("value");
    }

    /** Waits for the lock. */
    public Grant lock(String path) {
        return grant("lock.acquire", Map.of("path", path), "lock.release", null);
    }

    /** Waits for the lock for so long: then it is refused, timeout. */
    public Grant lock(String path, Duration wait) {
        return grant("lock.acquire", Map.of("path", path), "lock.release", wait);
    }

    /** Stands for election and waits to lead; wait may be null. Others see the value, such as an address. */
    public Grant lead(String path, String value, Duration wait) {
        return grant("election.campaign", Map.of("path", path, "value", value), "election.resign", wait);
    }

    private Grant grant(String function, Map<String, Object> args, String back, Duration wait) {
        Map<String, Object> limit = wait == null ? Map.of() : Map.of("timeout_ms", Math.max(1, wait.toMillis()));
        var grant = new Grant(write("call", List.of(function, args), limit, back).get("value"), back);
        synchronized (this) {
            if (System.nanoTime() - until >= 0) expire(); // the process was paused after the response arrived
            if (over != null) throw forCaller(over);
            grants.add(grant);
        }
        threads.execute(grant::check);
        return grant;
    }

    /** What stands there, then each change; with recursive of all nodes below it, too. */
    public Watch watch(String path, boolean recursive) {
        var watch = new Watch(path);
        watches.put(watch.number, watch);
        threads.execute(() -> follow(watch, recursive));
        return watch;
    }

    /** Asks any method that changes nothing: stat, tree, query, ... Options are a map behind the arguments. */
    public Map<String, Object> read(String method, Object... params) {
        checkRequest(method, listOf(params));
        return ask(method, null, link -> listOf(params)).result;
    }

    /** Asks any method that takes a session: multi, touch, delete_tree, copy, ... */
    @SafeVarargs
    public final Map<String, Object> write(String method, List<?> args, Map<String, Object>... options) {
        var all = new HashMap<String, Object>();
        for (var some : options) all.putAll(some);
        return write(method, args, all, null);
    }

    /** Ends the session: what it held is free at once. */
    @Override
    public void close() {
        closing = true;
        for (var grant : grants) grant.drop(null);
        // This wait ignores interrupts. Without a response the session expires by itself.
        CompletableFuture.runAsync(() -> read("session.close", id), threads)
                .orTimeout(3, TimeUnit.SECONDS).exceptionally(e -> null).join();
        end(new Refusal("closed", "this client was closed", null));
    }

    // --- requests and watches go from connection to connection ---

    /**
     * Asks until there is an answer. A write is done once all the same: its number, seq, stays. On each
     * connection writes go in the order of seq, for a read between them waits for all that came before it.
     */
    private Answer ask(String method, Write write, Function<Link, List<?>> params) {
        var number = write == null ? 0 : write.number;
        while (true) {
            var link = linked(number);
            if (NEEDS.containsKey(method) && !link.features.contains(NEEDS.get(method))) {
                return new Answer(Map.of(), link);
            }
            try {
                var answer = link.send(method, params.apply(link));
                passed(link, number);
                if (write != null && write.withdrawn) write.cancel();
                return new Answer(link.await(answer, Long.MAX_VALUE), link);
            } catch (Refusal e) {
                var insists = e.isRetryable() && (write != null || UPKEEP.contains(method));
                if (!insists && !e.isTemporary()) throw e;
                if (write != null && rejected(write, link, e)) continue;
                if (AGAIN.contains(e.name) || !e.isTemporary()) pause(20 + ThreadLocalRandom.current().nextInt(180));
                else lose(link, new IOException(e.getMessage())); // the other requests were not rejected
            } catch (IOException e) {
                if (write != null) write.unsure = true;
                lose(link, e);
            }
        }
    }

    private record Answer(Map<String, Object> result, Link from) {}

    /** Lets the writes behind this one go. */
    private synchronized void passed(Link link, long number) {
        if (link != null && link.unsent.remove(number)) notifyAll();
    }

    /** A write from its first copy to its final response, which the caller may not wait for. */
    private final class Write {
        private final long number;
        private final String method, function;
        private final List<?> args;
        private final Map<String, Object> options;
        private final long began = System.nanoTime();
        private final CompletableFuture<Map<String, Object>> outcome = new CompletableFuture<>();
        private Long rejectedAt;
        private boolean unsure; // a copy without a response may still take effect
        private volatile boolean withdrawn;
        private Refusal abandoned; // the rejection that ended the retries

        Write(long number, String method, List<?> args, Map<String, Object> options) {
            this.number = number;
            this.method = method;
            this.function = method.equals("call") && !args.isEmpty() ? String.valueOf(args.get(0)) : "";
            this.args = args;
            this.options = options;
        }

        boolean shouldAbandon(Refusal error) {
            var now = System.nanoTime();
            if (rejectedAt == null) rejectedAt = now;
            if (abandoned != null || function.endsWith(".release") || function.endsWith(".resign")) return false;
            if (method.startsWith("user.")) return false; // these methods lack the option
            var late = options.get("timeout_ms") instanceof Number limit && limit.longValue() > 0
                    && TimeUnit.NANOSECONDS.toMillis(now - began) + 200 >= limit.longValue();
            if (!error.isTemporary() || withdrawn || late) return true;
            return !function.equals("election.campaign")
                    && TimeUnit.NANOSECONDS.toMillis(now - rejectedAt) >= RETRY_MS.get(error.name);
        }

        /** Follows each copy of a withdrawn call: a server ignores a cancellation that is early. */
        void cancel() {
            if (method.equals("call")) CompletableFuture.runAsync(() -> read("call.cancel", id, number), threads);
        }
    }

    /** back is the function that returns what was granted when nobody waits any more. */
    private Map<String, Object> write(String method, List<?> args, Map<String, Object> options, String back) {
        var write = start(method, args, options);
        try {
            return write.outcome.get();
        } catch (ExecutionException e) {
            throw forCaller(e.getCause());
        } catch (InterruptedException e) {
            write.withdrawn = true;
            write.cancel();
            if (back != null) write.outcome.thenAcceptAsync(late -> call(back, late.get("value")), threads);
            Thread.currentThread().interrupt();
            throw new Refusal("interrupted", "this thread was interrupted", null);
        }
    }

    /** Copies another thread's exception, so that it has the caller's stack trace. */
    private static RuntimeException forCaller(Throwable cause) {
        if (cause instanceof Refusal r) return new Refusal(r.name, r.getMessage(), r.details);
        return new IllegalStateException(cause);
    }

    private Write start(String method, List<?> args, Map<String, Object> options) {
        checkRequest(method, paramsOf(args, options));
        final Write write;
        synchronized (this) {
            write = new Write(++seq, method, args, options);
            open.add(write.number);
            if (link != null) link.unsent.add(write.number);
        }
        // In a thread of its own, for its number must get an answer whether or not somebody waits.
        threads.execute(() -> complete(write));
        return write;
    }

    private void complete(Write write) {
        try {
            var result = ask(write.method, write, link -> numbered(write, link)).result;
            done(write.number, pack(result).length);
            write.outcome.complete(result);
        } catch (Refusal e) {
            done(write.number, pack(e.details).length);
            if (e.name.equals("session_expired")) end(e);
            var confirmed = write.abandoned != null && Set.of("cancelled", "guard_failed").contains(e.name);
            write.outcome.completeExceptionally(confirmed ? write.abandoned : e);
        } catch (RuntimeException e) {
            done(write.number, 0);
            write.outcome.completeExceptionally(e);
        }
    }

    /** Returns the parameters of the write's next copy. */
    private synchronized List<?> numbered(Write write, Link to) {
        if (open.first() > newest) unacked = 0;
        var all = new HashMap<>(write.options);
        all.putAll(Map.of("session", id, "seq", write.number, "ack", open.first() - 1)); // all below it have answers
        if (write.abandoned != null && to.features.contains("abandon")) {
            all.put("abandon", true);
        } else if (write.abandoned != null) { // on an older server, a guard that cannot hold has the same effect
            all.put("guard", List.of(List.of("/", Long.MAX_VALUE)));
        }
        return paramsOf(write.args, all);
    }

    private static List<?> paramsOf(List<?> args, Map<String, Object> options) {
        var params = new ArrayList<Object>(args);
        params.add(options);
        return params;
    }

    /** Prepares the write's next copy. Returns true if the write is abandoned from now on. */
    private synchronized boolean rejected(Write write, Link from, Refusal error) {
        from.unsent.add(write.number);
        if (!RETRY_MS.containsKey(error.name)) {
            write.unsure = true;
        } else if (from.features.contains("abandon") && write.shouldAbandon(error)) {
            write.abandoned = error;
            // After a lost copy, only the final response shows what happened.
            if (!write.unsure) write.outcome.completeExceptionally(error);
            return true;
        }
        return false;
    }

    private synchronized void done(long number, int resultBytes) {
        open.remove(number);
        passed(link, number); // the answer came on the connection before
        newest = Math.max(newest, number);
        unacked += RESULT_OVERHEAD_BYTES + resultBytes;
        if (unacked >= ACK_NOW_BYTES) {
            acknowledge();
        } else if (unacked >= ACK_SOON_BYTES && !ackDue) {
            ackDue = true;
            threads.execute(() -> {
                pause(100); // the next write usually makes a separate request unnecessary
                acknowledge();
            });
        }
    }

    /** Lets the servers drop the results that follow a waiting call or the last write. */
    private synchronized void acknowledge() {
        ackDue = false;
        if (unacked < ACK_SOON_BYTES) return;
        unacked = 0;
        var waiting = new ArrayList<>(open.headSet(newest));
        var through = waiting.size() > ACK_EXCEPT_MAX ? waiting.get(ACK_EXCEPT_MAX) - 1 : newest;
        var except = waiting.subList(0, Math.min(waiting.size(), ACK_EXCEPT_MAX));
        CompletableFuture.runAsync(() -> read("session.ack", id, through, except), threads);
    }

    /** Rejects a request that cannot be sent, which would otherwise be retried forever. */
    private static void checkRequest(String method, List<?> params) {
        var message = List.of(0, 0, method, params);
        if (isTooDeep(message, DEPTH_MAX)) {
            throw new Refusal("bad_params", "the request is nested more than " + DEPTH_MAX + " levels deep", null);
        }
        if (pack(message).length > REQUEST_BYTES_MAX) throw new Refusal("too_large", "the request exceeds 1 MiB", null);
    }

    private static boolean isTooDeep(Object value, int levels) {
        if (value instanceof Map<?, ?> members) return isTooDeep(members.values(), levels);
        return value instanceof Collection<?> values
                && values.stream().anyMatch(inner -> levels == 0 || isTooDeep(inner, levels - 1));
    }

    /** Arms the watch on each connection: behind what was told, or from the beginning. */
    private void follow(Watch watch, boolean recursive) {
        while (watch.end == null) {
            if (watch.told && watch.since == 0) watch.events.add(new Event("lagged", watch.path, null, 0));
            try {
                var armed = ask("watch", null, link -> List.of(watch.path, watch.number, watch.since == 0
                        ? Map.of("value", true, "recursive", recursive, "snapshot", true)
                        : Map.of("value", true, "recursive", recursive, "since", watch.since)));
                watch.armed = armed.from;
                armed.from.lost.join();
            } catch (Refusal e) {
                if (e.name.equals("lagged")) watch.since = 0;
                else watch.end = e;
            }
        }
    }

    /** What a server says unasked; what a later one may add is passed over. */
    private void told(Link from, String what, List<?> params) {
        if (what.equals("members")) learn(params.get(0));
        if (what.equals("closing")) from.farewell = (String) params.get(0); // the error for hello may still follow
        if (what.equals("session_ended") && params.get(0).equals(id) && !closing) {
            end(new Refusal("session_expired", "the server ended the session", null));
        }
        if (what.equals("ephemeral_deleted") && params.get(0).equals(id)) { // [session, path, token, by_owner]
            for (var grant : grants) {
                if (!params.get(1).equals(grant.path) || !params.get(2).equals(grant.token)) continue;
                grant.drop(params.get(3).equals(true) ? null : grant.deleted());
            }
        }
        if (what.equals("lagged")) lose(from, new IOException("this client was too slow")); // watches go on then
        var watch = what.equals("nodes") ? watches.get(params.get(1)) : null;
        if (watch != null) {
            for (var one : list(params.get(2))) {
                var node = list(one);
                watch.events.add(new Event("node", (String) node.get(0), (byte[]) node.get(2), (Long) node.get(1)));
            }
            watch.told = true;
            if (params.get(3).equals(false)) {
                watch.since = (Long) params.get(0);
                watch.events.add(new Event("ready", watch.path, null, watch.since));
            }
        }
        if (what.equals("events")) {
            for (var one : list(params.get(1))) {
                var event = list(one);
                var data = event.size() > 3 ? (byte[]) event.get(3) : null;
                for (var number : event.get(0) instanceof List<?> several ? several : List.of(event.get(0))) {
                    var armed = watches.get(number);
                    if (armed == null || !Set.of("created", "changed", "deleted").contains(event.get(1))) continue;
                    var zxid = (Long) params.get(0);
                    armed.events.add(new Event((String) event.get(1), (String) event.get(2), data, zxid));
                    if (armed.since != 0) armed.since = zxid;
                }
            }
        }
        if (what.equals("events") || what.equals("progress")) { // so much was told to all that are armed
            for (var armed : watches.values()) {
                if (armed.armed == from && armed.since != 0) armed.since = (Long) params.get(0);
            }
        }
    }
    // --- the session and its connections ---

    private Tidelock(String servers, String access, String cluster, Duration session) {
        var env = System.getenv();
        var file = first(access, env.get("TIDELOCK_ACCESS"), env.get("TIDELOCK_TLS"));
        Map<String, String> known;
        try {
            known = readAccess(file);
            if (file != null && known.get("ca") == null) throw new IOException(file + " holds no certificate of a CA");
            seal = file == null ? null : trusting(known.get("ca"));
        } catch (IOException | GeneralSecurityException e) {
            throw new Refusal("config", "the access file cannot be used: " + e, null);
        }
        this.given = first(servers, known.get("servers"), env.get("TIDELOCK_SERVERS"));
        this.cluster = cluster;
        this.role = known.get("cluster");
        this.access = file;
        this.timeoutMs = session.toMillis();
        if (given == null) throw new Refusal("config", "no servers are named: set TIDELOCK_SERVERS", null);
        for (var address : given.split("[, ]+")) {
            if (ADDRESS.matcher(address).matches()) continue;
            throw new Refusal("config", "'" + address + "' is no address: write host:port", null);
        }
    }

    /** Lines `name = value`, then the CA. */
    private static Map<String, String> readAccess(String file) throws IOException {
        var known = new HashMap<String, String>();
        var text = file == null ? "" : Files.readString(Path.of(file));
        var ca = text.indexOf("-----BEGIN");
        var line = Pattern.compile("(?m)^[ \t]*(\\w+)[ \t]*=[ \t]*(.*?)[ \t\r]*$");
        for (var m = line.matcher(ca < 0 ? text : text.substring(0, ca)); m.find(); ) {
            known.put(m.group(1), m.group(2));
        }
        if (ca >= 0) known.put("ca", text.substring(ca));
        return known;
    }

    private static String first(String... values) {
        for (var value : values) if (value != null && !value.isBlank()) return value;
        return null;
    }

    private static SSLContext trusting(String pem) throws IOException, GeneralSecurityException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        var in = new ByteArrayInputStream(pem.getBytes(StandardCharsets.US_ASCII));
        for (var ca : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
            store.setCertificateEntry("ca" + store.size(), ca);
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLSv1.3");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    private Link linked() {
        return linked(0);
    }

    /** The connection, as soon as there is one and it is this write's turn there. */
    private synchronized Link linked(long number) {
        while (over == null && (link == null || !link.unsent.headSet(number).isEmpty())) {
            var left = TimeUnit.NANOSECONDS.toMillis(until - System.nanoTime());
            if (left <= 0) {
                end(new Refusal(id == 0 ? "unreachable" : "session_expired", trouble, null));
            } else {
                try {
                    wait(left);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new Refusal("interrupted", "this thread was interrupted", null);
                }
            }
        }
        if (over != null) throw over;
        return link;
    }

    private synchronized void lose(Link lost, Exception why) {
        lost.close(why);
        if (link == lost) link = null;
    }

    /** Nothing comes after this. */
    private synchronized void end(Refusal why) {
        if (over == null) over = why;
        for (var watch : watches.values()) watch.end = over;
        for (var grant : grants) grant.drop(over);
        if (link != null) link.close(over);
        notifyAll();
    }

    private void expire() {
        end(new Refusal("session_expired", "no server was reached: " + trouble, null));
    }

    /** Ends the session at its local deadline, even if a connection is open. */
    private void awaitDeadline() {
        while (over == null) {
            var left = until - System.nanoTime();
            if (left <= 0) expire();
            else pause(TimeUnit.NANOSECONDS.toMillis(left) + 1);
        }
    }

    /** Makes one connection after the other until the client is over. */
    private void live() {
        for (int turn = ThreadLocalRandom.current().nextInt(1000); over == null; turn++) {
            var servers = new ArrayList<>(List.of(given.split("[, ]+")));
            servers.addAll(learnt);
            var address = servers.get(turn % servers.size());
            try {
                var made = greet(address);
                synchronized (this) {
                    made.unsent.addAll(open);
                    link = made;
                    for (var grant : grants) threads.execute(grant::check);
                    notifyAll();
                }
                var why = made.lost.join();
                lose(made, why);
                trouble = address + ": " + why.getMessage();
            } catch (Refusal e) {
                trouble = address + ": " + e.getMessage();
                // What is refused before there is a session would be refused for ever.
                if (id == 0 && !e.isTemporary()) end(e);
            } catch (IOException | RuntimeException e) {
                trouble = address + ": " + e.getMessage();
                if (id == 0 && e instanceof SSLException) end(new Refusal("unreachable", trouble, null));
            }
            pause(20 + ThreadLocalRandom.current().nextInt(180));
        }
    }

    /** Connects, says hello, and opens the session or attaches it. */
    private Link greet(String address) throws IOException {
        var parts = ADDRESS.matcher(address);
        if (!parts.matches()) throw new IOException("this is no address");
        var host = parts.group(1).replaceAll("[\\[\\]]", "");
        var port = parts.group(2) == null ? 7400 : Integer.parseInt(parts.group(2));
        // A session leaves time for others; a refusal of the key takes a second.
        var limit = id == 0 ? 3000 : (int) (timeoutMs / 6 + 200);
        final var plain = new Socket(); // TLS would close with ceremony, and wait for the other side
        Socket socket = plain;
        Link made = null;
        try {
            socket.connect(new InetSocketAddress(host, port), limit);
            socket.setTcpNoDelay(true);
            socket.setSoTimeout(limit);
            if (seal != null) {
                var sealed = (SSLSocket) seal.getSocketFactory().createSocket(socket, host, port, true);
                sealed.startHandshake();
                checkRole(host, (X509Certificate) sealed.getSession().getPeerCertificates()[0]);
                socket = sealed;
            }
            // Renewals are answered after each third of the session's time: half of it is no rest.
            socket.setSoTimeout((int) (timeoutMs / 2));
            made = new Link(socket, plain);
            threads.execute(made::read);
            var options = new HashMap<String, Object>(Map.of("members", true));
            if (cluster != null) options.put("cluster", cluster);
            var key = readAccess(access).get("key"); // it may be another one by now
            if (key != null) options.put("key", key); // never in the clear: there is a CA, too
            var hello = made.ask("hello", List.of(2, options), limit);
            cluster = (String) hello.get("cluster"); // from now on this one and no other
            made.features = list(hello.getOrDefault("features", List.of()));
            learn(hello.get("members"));
            var sent = System.nanoTime();
            if (id == 0) {
                var opened = made.ask("session.open", List.of(Map.of("timeout_ms", timeoutMs)), limit);
                secret = opened.get("secret");
                timeoutMs = (Long) opened.get("timeout_ms");
                id = (Long) opened.get("id");
            } else {
                made.ask("session.attach", List.of(id, secret), limit);
            }
            until = sent + TimeUnit.MILLISECONDS.toNanos(timeoutMs);
            return made;
        } catch (IOException | RuntimeException e) {
            if (made != null) made.close(e);
            plain.close();
            if (e instanceof Refusal r && Set.of("session_expired", "bad_secret").contains(r.name)) end(r);
            throw e;
        }
    }

    /** The CA vouches for it already; here: that it is a server's, of this cluster. */
    private void checkRole(String host, X509Certificate certificate) throws IOException {
        var names = new ArrayList<String>();
        try {
            for (var name : certificate.getSubjectAlternativeNames()) names.add(String.valueOf(name.get(1)));
        } catch (GeneralSecurityException | NullPointerException e) {
            throw new SSLException("the server's certificate has no names");
        }
        var roles = names.stream().filter(name -> name.startsWith(ROLE)).toList();
        if (!roles.isEmpty() && role != null && !roles.contains(ROLE + role)) {
            throw new Refusal("wrong_cluster", "its certificate is for " + roles, null);
        }
        var anyHost = "*" + host.substring(Math.max(0, host.indexOf('.')));
        if (roles.isEmpty() && !names.contains(host) && !names.contains(anyHost)) { // of another issuer
            throw new SSLException("its certificate is for " + names + ", not for " + host);
        }
    }

    private void learn(Object members) {
        learnt = list(members).stream().map(member -> (String) map(member).get("client"))
                .filter(a -> !a.isEmpty() && !a.startsWith("0.0.0.0:") && !a.startsWith("[::]:")).toList();
    }

    /** Renews the session after each third. It lives for its time from when the renewal was sent. */
    private void keep() {
        try {
            while (over == null) {
                pause(timeoutMs / 3);
                var sent = System.nanoTime();
                read("session.renew", id);
                until = Math.max(until, sent + TimeUnit.MILLISECONDS.toNanos(timeoutMs));
            }
        } catch (Refusal e) {
            end(e);
        }
    }

    private static void pause(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** One connection: requests go out, answers find who asked. */
    private final class Link {
        private final Socket socket, plain;
        private final Map<Long, CompletableFuture<Map<String, Object>>> waiting = new ConcurrentHashMap<>();
        private final CompletableFuture<Exception> lost = new CompletableFuture<>();
        private final TreeSet<Long> unsent = new TreeSet<>(); // writes that have to be sent here
        private long msgid;
        private List<?> features;
        private String farewell; // the reason in a closing notification

        Link(Socket socket, Socket plain) {
            this.socket = socket;
            this.plain = plain;
        }

        /** Throws a Refusal of the server, or an IOException when the link is lost. */
        Map<String, Object> ask(String method, List<?> params, long limitMs) throws IOException {
            return await(send(method, params), limitMs);
        }

        CompletableFuture<Map<String, Object>> send(String method, List<?> params) throws IOException {
            var answer = new CompletableFuture<Map<String, Object>>();
            synchronized (this) {
                waiting.put(++msgid, answer);
                socket.getOutputStream().write(pack(List.of(0, msgid, method, params)));
            }
            if (lost.isDone()) answer.completeExceptionally(lost.join());
            return answer;
        }

        Map<String, Object> await(CompletableFuture<Map<String, Object>> answer, long limitMs)
                throws IOException {
            try {
                return answer.get(limitMs, TimeUnit.MILLISECONDS);
            } catch (ExecutionException e) {
                if (e.getCause() instanceof Refusal refusal) throw refusal;
                throw new IOException(e.getCause());
            } catch (TimeoutException e) {
                throw new IOException("no answer came in time");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new Refusal("interrupted", "this thread was interrupted", null);
            }
        }

        void read() {
            try {
                var in = new DataInputStream(new BufferedInputStream(socket.getInputStream(), 1 << 16));
                while (true) {
                    var message = list(unpack(in));
                    if (lost.isDone()) return; // buffered events after lagged would hide the gap
                    if (message.get(0).equals(2L)) {
                        told(this, (String) message.get(1), list(message.get(2)));
                        continue;
                    }
                    var answer = waiting.remove(message.get(1));
                    if (message.get(2) == null) {
                        answer.complete(message.get(3) == null ? Map.of() : map(message.get(3)));
                    } else {
                        var error = map(message.get(2));
                        var text = (String) error.get("message");
                        answer.completeExceptionally(
                                new Refusal((String) error.get("name"), text, error.get("details")));
                    }
                }
            } catch (IOException | RuntimeException e) {
                close(farewell == null ? e : new IOException(farewell));
            }
        }

        void close(Exception why) {
            lost.complete(why);
            for (var answer : waiting.values()) answer.completeExceptionally(lost.join());
            try {
                plain.close();
            } catch (IOException e) {
                // It is closed all the same.
            }
        }
    }

    // --- MessagePack: null, Boolean, Long, Double, String, byte[], List, Map ---

    @SuppressWarnings("unchecked")
    private static Map<String, Object> map(Object value) {
        return (Map<String, Object>) value;
    }

    private static List<?> list(Object value) {
        return (List<?>) value;
    }

    private static List<Object> listOf(Object... values) { // which may be null
        return new ArrayList<>(java.util.Arrays.asList(values));
    }

    /** One value as MessagePack. */
    public static byte[] pack(Object value) {
        var out = new ByteArrayOutputStream();
        try {
            pack(new DataOutputStream(out), value);
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
        return out.toByteArray();
    }

    private static void pack(DataOutputStream out, Object value) throws IOException {
        if (value == null) {
            out.writeByte(0xc0);
        } else if (value instanceof Boolean yes) {
            out.writeByte(yes ? 0xc3 : 0xc2);
        } else if (value instanceof Double || value instanceof Float) {
            out.writeByte(0xcb);
            out.writeDouble(((Number) value).doubleValue());
        } else if (value instanceof Number number) {
            out.writeByte(0xd3);
            out.writeLong(number.longValue());
        } else if (value instanceof Map<?, ?> members) {
            out.writeByte(0xdf);
            out.writeInt(members.size());
            for (var member : members.entrySet()) {
                pack(out, member.getKey());
                pack(out, member.getValue());
            }
        } else if (value instanceof Collection<?> values) {
            out.writeByte(0xdd);
            out.writeInt(values.size());
            for (var one : values) pack(out, one);
        } else {
            var raw = value instanceof byte[] bytes ? bytes : value.toString().getBytes(StandardCharsets.UTF_8);
            out.writeByte(value instanceof byte[] ? 0xc6 : 0xdb);
            out.writeInt(raw.length);
            out.write(raw);
        }
    }

    /** Reads one value. */
    public static Object unpack(DataInputStream in) throws IOException {
        int code = in.readUnsignedByte();
        if (code < 0x80 || code >= 0xe0) return (long) (byte) code;
        if (code < 0x90) return members(in, code & 15);
        if (code < 0xa0) return values(in, code & 15);
        if (code < 0xc0) return text(in, code & 31);
        return switch (code) {
            case 0xc0 -> null;
            case 0xc2, 0xc3 -> code == 0xc3;
            case 0xc4 -> bytes(in, in.readUnsignedByte());
            case 0xc5 -> bytes(in, in.readUnsignedShort());
            case 0xc6 -> bytes(in, in.readInt());
            case 0xca -> (double) in.readFloat();
            case 0xcb -> in.readDouble();
            case 0xcc -> (long) in.readUnsignedByte();
            case 0xcd -> (long) in.readUnsignedShort();
            case 0xce -> in.readInt() & 0xffffffffL;
            case 0xcf, 0xd3 -> in.readLong();
            case 0xd0 -> (long) in.readByte();
            case 0xd1 -> (long) in.readShort();
            case 0xd2 -> (long) in.readInt();
            case 0xd9 -> text(in, in.readUnsignedByte());
            case 0xda -> text(in, in.readUnsignedShort());
            case 0xdb -> text(in, in.readInt());
            case 0xdc -> values(in, in.readUnsignedShort());
            case 0xdd -> values(in, in.readInt());
            case 0xde -> members(in, in.readUnsignedShort());
            case 0xdf -> members(in, in.readInt());
            default -> throw new IOException("the protocol has no MessagePack of type " + code);
        };
    }

    private static byte[] bytes(DataInputStream in, int size) throws IOException {
        var raw = in.readNBytes(size);
        if (raw.length < size) throw new EOFException();
        return raw;
    }

    private static String text(DataInputStream in, int size) throws IOException {
        return new String(bytes(in, size), StandardCharsets.UTF_8);
    }

    private static List<Object> values(DataInputStream in, int size) throws IOException {
        var values = new ArrayList<Object>();
        for (int i = 0; i < size; i++) values.add(unpack(in));
        return values;
    }

    private static Map<String, Object> members(DataInputStream in, int size) throws IOException {
        var members = new HashMap<String, Object>();
        for (int i = 0; i < size; i++) members.put(String.valueOf(unpack(in)), unpack(in));
        return members;
    }
}
