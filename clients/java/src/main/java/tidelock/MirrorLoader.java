package tidelock;

import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Loads and confirms the copies of one mirror, and decides whether a copy may serve a read. Callers hold the engine's
 * lock. clients/WRITING.md explains the protocol.
 */
final class MirrorLoader {
    private static final int READABLE_MAX = 4096;
    private static final long PAUSE_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);
    // The codes with which watch.many rejects a watch.
    private static final long IN_USE = -41;
    private static final long LAGGED = -21;
    private static final long NOT_PERMITTED = -67;

    final Loop loop;
    String problem;
    private final Engine engine;
    private final String root;
    private final Mirror.Options options;
    private MirrorCopy copy;
    private long retryAt = System.nanoTime();

    MirrorLoader(Engine engine, String root, Mirror.Options options) {
        this.engine = engine;
        this.root = root;
        this.options = options;
        loop = new Loop(engine, "mirror", root);
    }

    long bytes() {
        return copy == null ? 0 : copy.bytes + copy.readableBytes;
    }

    /** Returns the copy if it can answer for this path, and otherwise null. */
    MirrorCopy copyFor(String path, boolean lists) {
        maintain();
        if (copy == null || copy.confirmedAt == null || copy.confirmedAt.ageNanos() >= copy.validNanos
                || !isWithin(path, root)) {
            return null;
        }
        if (lists && !copy.seesAll && (path.equals("/") || isWithin(path, "/tidelock"))) {
            return null; // here, a server lists nodes that the user may not read
        }
        if (copy.nodes.containsKey(path) || copy.readable.contains(path)) {
            return copy;
        }
        NodePaths.check(path);
        if (copy.seesAll) {
            return copy;
        }
        check(copy, path);
        return null;
    }

    /** Starts to load a copy, or to confirm it, if that is due. */
    void maintain() {
        if (copy == null) {
            if (engine.link != null && System.nanoTime() - retryAt >= 0) {
                load();
            }
        } else if (!copy.confirming && copy.confirmedAt != null && copy.confirmedAt.ageNanos() >= copy.refreshNanos) {
            confirm();
        }
    }

    void discard(String cause) {
        if (copy != null) {
            engine.watches.mirrors.remove(copy.number);
            unwatch(copy);
        }
        copy = null;
        problem = cause;
        if (!cause.equals("unreachable") && !cause.equals("closed")) { // reconnection has its own pauses
            var failure = TidelockException.of(cause, "the mirror has discarded its copy");
            retryAt = System.nanoTime() + loop.failed("watch", failure, PAUSE_NANOS_MAX);
        }
    }

    /** Keeps a complete copy, but stops its reads. The connection had all events up to progress. */
    void suspend(long progress) {
        if (copy == null || copy.position == 0) {
            discard("unreachable");
            return;
        }
        copy.position = Math.max(copy.position, copy.armed ? progress : 0);
        copy.armed = false;
        copy.validNanos = 0;
        copy.confirming = true;
        problem = "unreachable";
    }

    void resume() {
        if (copy != null && !copy.link.origin.equals(engine.link.origin)) {
            reload();
        } else if (copy != null) {
            copy = new MirrorCopy(engine.link, engine.watches.nextNumber(), copy);
            register("since", copy.position, result -> confirm());
        }
    }

    private void reload() {
        discard("unreachable");
        load();
    }

    /** Stops the reads from memory until a new lease is granted. */
    void recall() {
        copy.validNanos = 0;
        copy.refreshNanos = 0;
    }

    /** Handles [[path, mzxid, data], ...]. */
    void page(long zxid, List<?> nodes, boolean more) {
        for (Object element : nodes) {
            List<?> node = Values.list(element);
            copy.put((String) node.get(0), (byte[]) node.get(2), (Long) node.get(1));
        }
        enforceLimit();
        if (!more && copy != null) {
            copy.position = zxid;
            confirm();
        }
    }

    void event(Object kind, String path, byte[] data, long zxid) {
        copy.position = copy.position == 0 ? 0 : Math.max(copy.position, zxid);
        if (kind.equals("deleted")) {
            copy.remove(path);
        } else {
            copy.put(path, data, zxid);
            enforceLimit();
        }
    }

    private static boolean isWithin(String path, String top) {
        return path.startsWith(top)
                && (top.length() == 1 || path.length() == top.length() || path.charAt(top.length()) == '/');
    }

    private void enforceLimit() {
        if (bytes() > options.maxBytes || copy.readable.size() > READABLE_MAX) {
            copy.readable.clear();
            copy.readableBytes = 0;
        }
        if (copy.bytes > options.maxBytes) {
            discard("too_large");
        }
    }

    private void load() {
        copy = new MirrorCopy(engine.link, engine.watches.nextNumber());
        register("snapshot", true, result -> copy.armedZxid = Values.number(result, "zxid"));
    }

    private void register(String option, Object value, Consumer<Map<String, Object>> armed) {
        engine.watches.mirrors.put(copy.number, this);
        send("watch", result -> {
            copy.armed = true;
            armed.accept(result);
        }, root, copy.number, Map.of("recursive", true, "value", true, option, value));
    }

    private void unwatch(MirrorCopy discarded) {
        if (discarded.link == engine.link) {
            engine.control(discarded.link, "unwatch", (result, error) -> { }, discarded.number);
        }
    }

    private void send(String method, Consumer<Map<String, Object>> succeeded, Object... params) {
        MirrorCopy asking = copy;
        copy.link.send(method, (result, error) -> {
            if (asking == copy && error == null) {
                succeeded.accept(result);
            } else if (asking == copy && copy.resumed && error.name.equals("lagged")) {
                reload();
            } else if (asking == copy) {
                discard(error.name);
            } else if (error == null) {
                unwatch(asking); // an earlier unwatch may have overtaken this request
            }
        }, params);
    }

    private void confirm() {
        var sent = MirrorCopy.Moment.now();
        copy.confirming = true;
        if (options.isLinearizable && !copy.resumed) {
            engine.watches.isLeased = true;
            send("mirror.lease", result -> leased(result, sent), copy.number);
        } else {
            send("watch.many", result -> confirmed(result, sent), List.of(List.of(copy.number, root)),
                    Map.of("since", copy.since));
        }
    }

    private void leased(Map<String, Object> result, MirrorCopy.Moment sent) {
        copy.seesAll = Values.flag(result, "sees_all");
        renew(sent, TimeUnit.MILLISECONDS.toNanos(Values.number(result, "lease_ms")));
        if (copy.validNanos == 0) {
            copy.refreshNanos = sent.ageNanos() + TimeUnit.MILLISECONDS.toNanos(Values.number(result, "retry_ms"));
        }
    }

    private void renew(MirrorCopy.Moment sent, long validNanos) {
        copy.confirmedAt = sent;
        copy.validNanos = validNanos;
        copy.refreshNanos = validNanos / 3;
        copy.confirming = false;
        loop.resetPause();
        loop.enter(Status.LoopState.ACTIVE);
        problem = null;
    }

    private void confirmed(Map<String, Object> result, MirrorCopy.Moment sent) {
        List<?> refused = Values.list(result.get("refused"));
        long code = refused.isEmpty() ? LAGGED : (Long) Values.list(refused.get(0)).get(1);
        if (code == IN_USE && copy.resumed && copy.seesAll != (copy.since == 0)) {
            reload();
        } else if (code == IN_USE) {
            copy.resumed = false;
            copy.seesAll |= copy.since == 0;
            copy.since = Values.number(result, "zxid");
            if (options.isLinearizable) {
                confirm();
            } else {
                renew(sent, options.maxStalenessNanos);
            }
        } else if (code == LAGGED && !refused.isEmpty() && copy.since == 0 && copy.armedZxid != 0) {
            copy.since = copy.armedZxid; // the user has permissions, which were set at some time
            confirm();
        } else if (copy.resumed && code != NOT_PERMITTED) {
            reload();
        } else {
            discard(code == NOT_PERMITTED ? "not_permitted" : "lagged");
        }
    }

    /** Finds out whether a missing path is readable, for later reads. */
    private void check(MirrorCopy asking, String path) {
        if (asking.checking) {
            return;
        }
        asking.checking = true;
        asking.link.send("stat", (result, error) -> {
            asking.checking = false;
            if (asking == copy && error instanceof TidelockException.NoNode) {
                copy.readable.add(path);
                copy.readableBytes += MirrorCopy.size(path, null);
                enforceLimit();
            }
        }, path);
    }
}
