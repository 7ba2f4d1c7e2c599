package tidelock;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Reads a subtree from memory, or from a server if memory could be too stale. It includes whole transactions and the
 * client's own writes. Any thread may use it.
 */
public final class Mirror implements AutoCloseable {
    private final Tidelock client;
    private final Engine engine;
    private final MirrorLoader loader;
    private long localReads;
    private long serverReads;
    private boolean closed;

    /** The settings of a mirror. Instances are immutable. */
    public static final class Options {
        private static final long BYTES_DEFAULT = 64 << 20;

        final boolean isLinearizable;
        final long maxStalenessNanos;
        final long maxBytes;

        private Options(boolean isLinearizable, long maxStalenessNanos, long maxBytes) {
            if (!isLinearizable && maxStalenessNanos <= 0 || maxBytes <= 0) {
                throw TidelockException.of("bad_option", "maxStaleness and maxBytes must be positive");
            }
            this.isLinearizable = isLinearizable;
            this.maxStalenessNanos = maxStalenessNanos;
            this.maxBytes = maxBytes;
        }

        /**
         * {@return the options of a mirror with bounded staleness}
         *
         * @param bound a read includes every write that was acknowledged at least this long before the read started
         */
        public static Options maxStaleness(Duration bound) {
            return new Options(false, TimeUnit.NANOSECONDS.convert(bound), BYTES_DEFAULT);
        }

        /**
         * {@return the options of a mirror whose reads include every acknowledged write} Such reads come from memory
         * only after an administrator has run {@code tidelock mirror enable} for the subtree.
         */
        public static Options linearizable() {
            return new Options(true, 0, BYTES_DEFAULT);
        }

        /**
         * {@return these options with another memory limit}
         *
         * @param limit a larger subtree is read from a server. The default is 64 MiB
         */
        @CheckReturnValue
        public Options maxBytes(long limit) {
            return new Options(isLinearizable, maxStalenessNanos, limit);
        }
    }

    /**
     * A node.
     *
     * @param data the node's data, or null
     * @param mzxid the transaction that last set the data
     */
    public record Node(byte[] data, long mzxid) { }

    /**
     * How a mirror has served its reads.
     *
     * @param localReads the reads from memory
     * @param serverReads the reads from a server
     * @param bytes the size that counts against the memory limit
     * @param problem the name of the error that discarded the copy, until a new copy works; otherwise null
     */
    public record Stats(long localReads, long serverReads, long bytes, String problem) { }

    Mirror(Tidelock client, Engine engine, String path, Options options) {
        NodePaths.check(path);
        this.client = client;
        this.engine = engine;
        loader = new MirrorLoader(engine, path, Objects.requireNonNull(options));
        synchronized (engine) {
            loader.loop.start();
            loader.maintain();
        }
    }

    /**
     * {@return the node}
     *
     * @param path the node's path
     * @throws TidelockException.NoNode if it does not exist
     */
    public Node get(String path) {
        return read(path, false, entry -> {
            byte[] data = existing(entry, path).data;
            return new Node(data == null ? null : data.clone(), entry.mzxid);
        }, () -> {
            Tidelock.Node node = client.get(path);
            return new Node(node.data(), Values.number(node.stat(), "mzxid"));
        });
    }

    /**
     * {@return whether the node exists}
     *
     * @param path the node's path
     */
    public boolean exists(String path) {
        return read(path, false, Objects::nonNull, () -> {
            try {
                client.read("stat", path);
                return true;
            } catch (TidelockException.NoNode e) {
                return false;
            }
        });
    }

    /**
     * {@return the names of a node's children, in byte order}
     *
     * @param path the node's path
     */
    public List<String> children(String path) {
        return read(path, true, entry -> existing(entry, path).names(), () -> client.children(path));
    }

    /** {@return the mirror's counters} */
    public Stats stats() {
        synchronized (engine) {
            return new Stats(localReads, serverReads, loader.bytes(), loader.problem);
        }
    }

    /** Frees the mirror's memory. Later reads throw {@link TidelockException.Closed}. */
    @Override
    public void close() {
        synchronized (engine) {
            closed = true;
            loader.loop.end();
            loader.discard("closed");
        }
    }

    private static MirrorCopy.Entry existing(MirrorCopy.Entry entry, String path) {
        if (entry == null) {
            throw TidelockException.of("no_node", "no_node: " + path);
        }
        return entry;
    }

    private <T> T read(String path, boolean lists, Function<MirrorCopy.Entry, T> local, Supplier<T> remote) {
        synchronized (engine) {
            if (closed || engine.closing) {
                throw TidelockException.of("closed", "the mirror or its client was closed");
            }
            String full = client.fullPath(path);
            MirrorCopy copy = loader.copyFor(full, lists);
            if (copy != null) {
                localReads++;
                return local.apply(copy.nodes.get(full));
            }
            serverReads++;
        }
        return remote.get();
    }
}
