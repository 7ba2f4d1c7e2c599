package tidelock;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Registers watches on each connection and routes their events.
 *
 * <p>Each registration has a new number, so that no message for an earlier one is mistaken for a current one.
 */
final class Watches {
    private static final Set<String> KINDS = Set.of("created", "changed", "deleted");

    /** By the number of their watch. */
    final Map<Long, MirrorLoader> mirrors = new HashMap<>();
    /** Whether a mirror may have a lease on the current connection. */
    boolean isLeased;
    private final Engine engine;
    private final Set<Watcher> all = new LinkedHashSet<>();
    private final Map<Long, Watcher> byNumber = new HashMap<>();
    private final Set<MirrorLoader> suspended = new LinkedHashSet<>();
    private long lastNumber;
    /** The zxid up to which every armed watch of this connection has all its events. */
    private long progress;

    Watches(Engine engine) {
        this.engine = engine;
    }

    /** Whether some snapshot is incomplete. */
    boolean isLoading() {
        return byNumber.values().stream().anyMatch(watcher -> watcher.since == 0);
    }

    boolean isEmpty() {
        return all.isEmpty() && mirrors.isEmpty() && suspended.isEmpty();
    }

    long nextNumber() {
        return ++lastNumber;
    }

    void add(Watcher watcher) {
        synchronized (engine) {
            engine.activate();
            all.add(watcher);
            register(watcher);
        }
    }

    void remove(Watcher watcher, TidelockException cause) {
        synchronized (engine) {
            if (all.remove(watcher)) {
                unwatch(watcher);
                watcher.end(cause);
            }
        }
    }

    void resume(Watcher watcher) {
        synchronized (engine) {
            watcher.suspended = false;
            register(watcher);
        }
    }

    void closeAll(TidelockException cause) {
        new ArrayList<>(all).forEach(watcher -> remove(watcher, cause));
        new ArrayList<>(mirrors.values()).forEach(mirror -> mirror.discard(cause.name));
        suspended.forEach(mirror -> mirror.discard(cause.name));
        if (isLeased) { // unwatch releases a lease, but closing the connection could discard that request
            engine.link.send("ping", (result, error) -> leasesEnded());
        }
    }

    private void leasesEnded() {
        if (isLeased) {
            isLeased = false;
            engine.terminateIfDone();
        }
    }

    void connected() {
        all.forEach(this::register);
        suspended.forEach(MirrorLoader::resume);
        suspended.clear();
    }

    void disconnected() {
        suspended.addAll(mirrors.values());
        mirrors.clear();
        suspended.forEach(mirror -> mirror.suspend(progress));
        all.forEach(this::detach);
        progress = 0;
        leasesEnded();
    }

    /** Starts every watch from a new snapshot, because the cluster's history was replaced. */
    void restart() {
        all.forEach(watcher -> watcher.since = 0);
    }

    private void register(Watcher watcher) {
        Connection link = engine.link;
        if (link == null || watcher.number != 0 || watcher.suspended || !all.contains(watcher)) {
            return;
        }
        Map<String, Object> options = Map.of("recursive", watcher.recursive, "value", watcher.storesEvents);
        if (watcher.since != 0) {
            options = Values.with(options, "since", watcher.since);
        } else if (watcher.storesEvents) {
            options = Values.with(options, "snapshot", true);
            if (watcher.hasDelivered) {
                watcher.deliver("lagged", watcher.path, null, 0);
                watcher.hasDelivered = false;
            }
        }
        long number = nextNumber();
        watcher.number = number;
        byNumber.put(number, watcher);
        link.send("watch", (result, error) -> {
            if (watcher.number == number) {
                registered(link, watcher, result, error);
            }
        }, watcher.path, number, options);
    }

    private void registered(Connection link, Watcher watcher, Map<String, Object> result, TidelockException error) {
        if (error == null) {
            watcher.armed = true;
            advance(watcher, Values.number(result, "zxid"));
            if (!watcher.storesEvents) {
                watcher.deliver("ready", watcher.path, null, 0);
            }
            return;
        }
        detach(watcher);
        if (error.name.equals("lagged")) {
            watcher.since = 0;
            register(watcher);
        } else if (error.isTemporary()) {
            engine.retry(link, "watch", watcher.path, error, () -> register(watcher));
        } else {
            remove(watcher, error.explainDenial("watching", "read", watcher.path));
        }
    }

    private static void advance(Watcher watcher, long zxid) {
        if (watcher.since != 0) {
            watcher.since = Math.max(watcher.since, zxid);
        }
    }

    private void detach(Watcher watcher) {
        if (watcher.armed) {
            advance(watcher, progress);
        }
        byNumber.remove(watcher.number);
        watcher.number = 0;
        watcher.armed = false;
    }

    private void unwatch(Watcher watcher) {
        if (watcher.number != 0 && !engine.closing) {
            engine.control(engine.link, "unwatch", (result, error) -> { }, watcher.number);
        }
        detach(watcher);
    }

    /** Handles [zxid, [[watch, kind, path, data], ...]]. */
    void events(List<?> params) {
        long zxid = (Long) params.get(0);
        var receivers = new ArrayList<Watcher>();
        for (Object element : Values.list(params.get(1))) {
            List<?> event = Values.list(element);
            byte[] data = event.size() > 3 && event.get(3) instanceof byte[] bytes ? bytes : null;
            List<?> numbers = event.get(0) instanceof List<?> several ? several : List.of(event.get(0));
            for (Object number : numbers) {
                MirrorLoader mirror = mirrors.get(number);
                if (mirror != null && KINDS.contains(event.get(1))) {
                    mirror.event(event.get(1), (String) event.get(2), data, zxid);
                }
                Watcher watcher = byNumber.get(number);
                if (watcher != null && KINDS.contains(event.get(1))) {
                    watcher.deliver((String) event.get(1), (String) event.get(2),
                            data != null && numbers.size() > 1 ? data.clone() : data, zxid);
                    advance(watcher, zxid);
                    receivers.add(watcher);
                }
            }
        }
        progress(params);
        for (Watcher watcher : receivers) {
            if (watcher.since != 0 && watcher.overflows()) {
                unwatch(watcher);
            }
        }
    }

    /** Handles [zxid, watch, [[path, mzxid, data], ...], more]. */
    void nodes(List<?> params) {
        MirrorLoader mirror = mirrors.get(params.get(1));
        if (mirror != null) {
            mirror.page((Long) params.get(0), Values.list(params.get(2)), Boolean.TRUE.equals(params.get(3)));
        }
        Watcher watcher = byNumber.get(params.get(1));
        if (watcher == null) {
            return;
        }
        for (Object element : Values.list(params.get(2))) {
            List<?> node = Values.list(element);
            watcher.deliver("node", (String) node.get(0), (byte[]) node.get(2), (Long) node.get(1));
        }
        if (Boolean.FALSE.equals(params.get(3))) {
            watcher.since = (Long) params.get(0);
            watcher.deliver("ready", watcher.path, null, watcher.since);
        }
    }

    void progress(List<?> params) {
        progress = Math.max(progress, (Long) params.get(0));
    }

    /** Handles [watch, number]. A write is waiting for the acknowledgement, so the local reads must stop first. */
    void recall(Connection connection, List<?> params) {
        MirrorLoader mirror = mirrors.get(params.get(0));
        if (mirror != null) {
            mirror.recall();
        }
        engine.control(connection, "mirror.release", (result, error) -> { }, params.get(0), params.get(1));
    }

    /** Handles [zxid, [watch, ...]]: the server has dropped these watches, and has sent their events up to zxid. */
    void lagged(List<?> params) {
        for (Object number : Values.list(params.get(1))) {
            if (mirrors.containsKey(number)) {
                mirrors.get(number).discard("lagged");
            }
            Watcher watcher = byNumber.get(number);
            if (watcher != null) {
                watcher.armed = false; // the connection's progress may be beyond what this watch has received
                advance(watcher, (Long) params.get(0));
                detach(watcher);
                register(watcher);
            }
        }
    }
}
