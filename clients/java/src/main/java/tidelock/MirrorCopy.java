package tidelock;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/** A subtree as a watch reports it, and the state of that watch's registration. The engine's lock guards it. */
final class MirrorCopy {
    /** What a node counts for in addition to its path and data. */
    private static final int NODE_BYTES = 256;

    final Connection link;
    final long number;
    final Map<String, Entry> nodes;
    /** The paths for which a server has returned no_node. */
    final Set<String> readable = new HashSet<>();
    long bytes;
    long readableBytes;
    /** Whether no permissions apply to this connection. */
    boolean seesAll;

    /** The copy has all events up to this zxid; 0 until it is complete. */
    long position;
    /** Whether the server has confirmed the registration. */
    boolean armed;
    /** Whether the user's permissions have yet to be checked on this connection. */
    boolean resumed;
    /** When the permissions were last known to match the copy, before the first confirmation. */
    long armedZxid;
    /** For the next confirmation; 0 for the first. */
    long since;
    /** When the last successful confirmation was sent, or null. */
    Moment confirmedAt;
    /** The copy serves reads up to this age. */
    long validNanos;
    /** The age at which a read starts the next confirmation. */
    long refreshNanos;
    boolean confirming;
    boolean checking;

    /** Has both clocks, because System.nanoTime() stops while the machine is suspended. */
    record Moment(long nanos, long wallMillis) {
        static Moment now() {
            return new Moment(System.nanoTime(), System.currentTimeMillis());
        }

        long ageNanos() {
            return Math.max(System.nanoTime() - nanos,
                    TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis() - wallMillis));
        }
    }

    static final class Entry {
        byte[] data;
        long mzxid;
        private final Map<byte[], String> children = new TreeMap<>(Arrays::compareUnsigned);

        List<String> names() {
            return new ArrayList<>(children.values());
        }
    }

    MirrorCopy(Connection link, long number) {
        this.link = link;
        this.number = number;
        nodes = new HashMap<>();
    }

    /** Continues a copy on another connection. */
    MirrorCopy(Connection link, long number, MirrorCopy earlier) {
        this.link = link;
        this.number = number;
        nodes = earlier.nodes;
        bytes = earlier.bytes;
        seesAll = earlier.seesAll;
        position = earlier.position;
        armedZxid = earlier.since != 0 ? earlier.since : earlier.armedZxid;
        resumed = true;
    }

    static long size(String path, byte[] data) {
        return NODE_BYTES + utf8(path).length + (data == null ? 0 : data.length);
    }

    void put(String path, byte[] data, long mzxid) {
        Entry entry = nodes.get(path);
        if (entry == null) {
            entry = new Entry();
            Entry parent = parent(path);
            if (parent != null) {
                parent.children.put(utf8(name(path)), name(path));
            }
            nodes.put(path, entry);
        } else {
            bytes -= size(path, entry.data);
        }
        bytes += size(path, data);
        entry.data = data == null ? null : data.clone(); // an application's watch may receive the same array
        entry.mzxid = mzxid;
    }

    void remove(String path) {
        Entry entry = nodes.remove(path);
        Entry parent = parent(path);
        if (entry != null) {
            bytes -= size(path, entry.data);
        }
        if (parent != null) {
            parent.children.remove(utf8(name(path)));
        }
    }

    /** Null if the parent is outside the subtree, or if the user may not read it. */
    private Entry parent(String path) {
        return path.equals("/") ? null : nodes.get(path.substring(0, Math.max(1, path.lastIndexOf('/'))));
    }

    private static String name(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    private static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
