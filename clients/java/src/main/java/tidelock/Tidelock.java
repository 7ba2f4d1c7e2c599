package tidelock;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.msgpack.core.MessageInsufficientBufferException;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.buffer.InputStreamBufferInput;

/**
 * A client of a Tidelock cluster. Share one client among all threads of an application.
 *
 * <pre>{@code
 * try (var client = Tidelock.builder().connect();
 *         var lock = client.lock("/locks/report")) {
 *     client.create("/report", "done"); // fails if the lock was lost
 * }
 * }</pre>
 *
 * <p>A thread that has acquired a grant with a blocking method works under that grant until it is released. The
 * thread's writes fail with {@code guard_failed} if the grant is lost. Until a lost grant is released, so do the
 * client's writes on all threads that work under no other grant. Give tasks and callbacks {@link Grant#guarded}.
 *
 * <p>The client keeps its session alive on any server that it can reach. Each write is applied once, even if a
 * connection or a server fails, and each read sees every write that completed before it.
 *
 * <p>A blocking method ends when its thread is interrupted: it throws {@link TidelockException.Cancelled} and keeps
 * the interrupt flag set. After an interrupt or a timeout, the client withdraws a waiting call and releases a grant
 * that arrives late. Any other write that was already sent may still be applied.
 */
public final class Tidelock implements AutoCloseable {
    private final Calls calls;
    private final boolean isView;

    /**
     * The content of a node.
     *
     * @param data the node's data, or null if it was written as null
     * @param version how often the data was changed
     * @param token the number of the transaction that created the node
     * @param stat all metadata, with the names of the protocol
     */
    public record Node(byte[] data, long version, long token, Map<String, Object> stat) {
        static Node of(Request.Reply reply) {
            var stat = Values.map(reply.result().get("stat"));
            return new Node((byte[]) reply.result().get("data"), Values.number(stat, "version"),
                    Values.number(stat, "czxid"), stat);
        }
    }

    /**
     * An event of a watch.
     *
     * @param kind {@code node} for each node that exists at first, then {@code ready}, then {@code created},
     *     {@code changed} or {@code deleted}. After {@code lagged}, discard what you know: events were missed, and
     *     the watch starts again with the existing nodes
     * @param path the node's path
     * @param data the node's data, or null
     * @param zxid the number of the transaction
     */
    public record Event(String kind, String path, byte[] data, long zxid) { }

    /** A queue of the changes at a path. It continues across connections and sessions. */
    public interface Watch extends AutoCloseable {
        /**
         * Waits for the next event. After the last event of a watch that has ended, it throws the cause.
         *
         * @param wait the longest time to wait
         * @return the event, or null if none arrived in time
         * @throws InterruptedException if the thread is interrupted while it waits
         */
        Event next(Duration wait) throws InterruptedException;

        /** Removes the watch. This method does not block. */
        @Override
        void close();
    }

    /** Something that the session holds until it is released or lost, such as a lock, a term or a claim. */
    public static class Grant implements AutoCloseable {
        /** The path of the node that represents the grant. */
        public final String path;
        /** The fencing token, which is higher than the token of every earlier holder. */
        public final long token;

        final Calls calls;
        final Hold hold;
        /** The first thread that has called release or close. */
        private final AtomicReference<Thread> releaser = new AtomicReference<>();
        /** The response to that release. */
        private volatile CompletableFuture<Object> response = CompletableFuture.completedFuture(null);

        Grant(Calls calls, Hold hold) {
            this.path = calls.prefix().strip(hold.path);
            this.token = hold.token;
            this.calls = calls;
            this.hold = hold;
        }

        /**
         * {@return a view of the client whose writes and recipe calls carry this grant's guard, on any thread} They
         * fail with {@code guard_failed} once the grant is lost or released, and no other grant affects them. Closing
         * the view has no effect.
         */
        @CheckReturnValue
        public final Tidelock guarded() {
            return new Tidelock(calls.with(new View(this, false)), true);
        }

        /**
         * {@return the option that makes a write fail with {@code guard_failed} unless this grant is still held} It
         * also works for the writes of another client.
         */
        public final Map<String, Object> guard() {
            return Map.of("guard", guards());
        }

        final List<Guard> guards() {
            return hold.paths.stream().map(node -> new Guard(this, node)).toList();
        }

        /** {@return the whole result of the function that granted it, with the recipe's own fields} */
        public final Map<String, Object> result() {
            return hold.result;
        }

        /** {@return false once the grant is released or lost, or its session's deadline has passed on this machine} */
        public final boolean held() {
            return calls.engine().holds.isHeld(hold);
        }

        /** {@return whether the grant has ended, or its holder was asked to stop and can still write} */
        public final boolean isStopping() {
            return hold.recalled.isDone() || !held();
        }

        /** {@return a new future that completes, on another thread, when {@link #isStopping} becomes true} */
        public final CompletableFuture<Void> stopping() {
            var stopping = new CompletableFuture<Void>();
            CompletableFuture.anyOf(hold.recalled, hold.ended)
                    .thenRun(() -> calls.engine().threads.callback(() -> stopping.complete(null)));
            return stopping;
        }

        /**
         * Runs the callback on another thread when the grant is lost, or now if it is already lost. Closing the client
         * is a loss, but releasing the grant is not.
         *
         * @param callback for example, something that stops the work under the lock
         */
        public final void onLost(Runnable callback) {
            hold.addWorker();
            hold.ended.thenAccept(cause -> {
                if (cause != null) {
                    calls.engine().threads.callback(() -> Scope.reportLoss(hold, callback));
                }
            });
        }

        /** {@return a new future that completes with the cause of the loss, and never completes after a release} */
        public final CompletableFuture<TidelockException> lost() {
            var lost = new CompletableFuture<TidelockException>();
            onLost(() -> lost.complete(error()));
            return lost;
        }

        /** {@return why the grant was lost: {@code no_node}, {@code session_expired} or {@code closed}; or null} */
        public final TidelockException error() {
            return held() ? null : hold.lateLoss != null ? hold.lateLoss : hold.ended.join();
        }

        /**
         * Runs work under the grant, which guards the thread's writes, and then releases it. If the grant is lost, the
         * thread is interrupted repeatedly until the work has ended. A nested call on the same thread releases nothing.
         *
         * @param <T> the type of the result
         * @param work the code that needs the grant
         * @return its result
         * @throws TidelockException.LockLost if the grant was not held throughout. If it was already lost or released,
         *     or another thread is in this method, the work does not start
         * @throws Exception if the work fails for another reason than that interrupt
         */
        public final <T> T call(Callable<T> work) throws Exception {
            Thread runner = hold.runner.compareAndExchange(null, Thread.currentThread());
            boolean isOutermost = runner == null;
            if (!isOutermost && runner != Thread.currentThread()) {
                throw TidelockException.of("lock_lost", path + " is in use by another thread, and a grant serves only "
                        + "one: share client.mutex(path) instead");
            }
            try {
                return inBlock(() -> isOutermost ? runAndRelease(work) : checked(runInterruptibly(work)));
            } catch (InterruptedException | ClosedByInterruptException | TidelockException.Cancelled e) {
                throw wasTakenAway() ? lossError() : e;
            } finally {
                if (isOutermost) {
                    hold.runner.set(null);
                }
            }
        }

        private <T> T runAndRelease(Callable<T> work) throws Exception {
            try (Grant self = this) {
                beforeBlock();
                T result = runInterruptibly(work);
                self.endBlock(true);
                return checked(result);
            }
        }

        private <T> T checked(T result) {
            if (wasTakenAway()) {
                throw lossError();
            }
            if (!response.isDone()) {
                throw TidelockException.of("timeout", hold.release.function() + " did not complete in time, so "
                        + path + " may have been lost. The release continues in the background");
            }
            return result;
        }

        /** Returns a time limit that the result does not show, and that renew restarts; or 0. */
        long leaseNanos() {
            return 0;
        }

        void renew() { }

        void beforeBlock() { }

        /** Releases the grant at the end of a block, which is known to have succeeded if it is one of {@link #call}. */
        void endBlock(boolean hasSucceeded) {
            release();
        }

        /** Runs code that ends by releasing the grant, unless it is nested in such code. */
        final <T> T inBlock(Callable<T> code) throws Exception {
            var block = Scope.enter(this, true);
            try {
                return code.call();
            } finally {
                Scope.leave(block);
            }
        }

        /** Whether the grant was lost, or released by another thread than the caller. */
        private boolean wasTakenAway() {
            return error() != null || isReleasedElsewhere();
        }

        final boolean isReleasedHere() {
            return releaser.get() == Thread.currentThread();
        }

        final boolean isReleasedElsewhere() {
            Thread thread = releaser.get();
            return thread != null && thread != Thread.currentThread();
        }

        final <T> T runInterruptibly(Callable<T> work) throws Exception {
            var interrupter = new Interrupter(hold);
            try {
                if (!held()) {
                    throw lossError();
                }
                return work.call();
            } catch (Exception e) {
                interrupter.failed(e);
                throw e;
            } finally {
                interrupter.finish();
            }
        }

        /**
         * Releases the grant, also on an interrupted thread. Releasing twice or after a loss is no error. If no
         * server responds within the client's timeout, the method returns and the release continues in the background.
         */
        public final void release() {
            release(false);
        }

        final void release(boolean isUnused) {
            awaitRelease(startPlainRelease(() -> startRelease(hold.release, isUnused)), calls.timeoutNanos());
        }

        /** Lifts no guard, so the holder's later writes fail. */
        private void startLastRelease() {
            startPlainRelease(() -> calls.engine().holds.release(hold, hold.release, false));
        }

        private CompletableFuture<Object> startPlainRelease(Supplier<CompletableFuture<Object>> start) {
            boolean isFirst = releaser.compareAndSet(null, Thread.currentThread());
            var released = start.get();
            if (isFirst) {
                response = released;
            }
            return released;
        }

        /** Sends the release directly behind a write. Their sequence numbers keep that order through every retry. */
        final void submitLastWrite(Request write) {
            calls.engine().sendTogether(() -> {
                if (!held()) { // the guard of a released re-entrant grant still matches
                    throw TidelockException.of("guard_failed",
                            "the grant " + path + " was lost or released before this transaction");
                }
                calls.engine().requests.submit(write);
                startLastRelease();
            });
        }

        /** Releases the grant unless that has started, and waits. An exception would hide the write's outcome. */
        final void releaseAfterLastWrite(long limitNanos) {
            try {
                startLastRelease();
                awaitRelease(response, limitNanos);
            } catch (TidelockException e) {
                Threads.logUnhandled("the release of " + path, e);
            }
        }

        private static void awaitRelease(CompletableFuture<Object> released, long limitNanos) {
            Threads.awaitUninterruptibly(released, limitNanos);
            Threads.finishBeforeExit(released);
            try {
                if (released.isDone()) {
                    Calls.resultOf(released);
                }
            } catch (TidelockException.SessionExpired | TidelockException.Closed e) {
                return; // the grant has ended with its session
            }
        }

        final CompletableFuture<Object> startRelease(Ending how, boolean isUnused) {
            Scope.released(hold);
            return calls.engine().holds.release(hold, how, isUnused);
        }

        /**
         * Like {@link #release}, but succeeds only if the grant was held to the end.
         *
         * @throws TidelockException.LockLost if the grant was lost, or released by another thread, before this call
         * @throws TidelockException.Timeout if no server has confirmed the release in time
         */
        @Override
        public final void close() {
            if (!isReleasedHere()) {
                endBlock(false);
                checked(null);
            } else {
                Scope.released(hold); // a failed commit has kept the guard
            }
        }

        final TidelockException lossError() {
            var lost = TidelockException.of("lock_lost", path + " is no longer held: "
                    + (error() != null ? error().getMessage()
                    : isReleasedElsewhere() ? "another thread has released it" : "it was already released"));
            lost.initCause(error());
            return lost;
        }

        @Override
        public final String toString() {
            return "Grant[path=" + path + ", token=" + token + ", held=" + held() + "]";
        }
    }

    Tidelock(Calls calls, boolean isView) {
        this.calls = calls;
        this.isView = isView;
    }

    /** {@return a builder for a client with options} */
    public static TidelockBuilder builder() {
        return new TidelockBuilder();
    }

    /** {@return a client with the default options, configured by the environment as {@link #builder} describes} */
    public static Tidelock connect() {
        return builder().connect();
    }

    /**
     * {@return a client with the default options}
     *
     * @param servers as for {@link TidelockBuilder#servers}
     */
    public static Tidelock connect(String servers) {
        return builder().servers(servers).connect();
    }

    /**
     * {@return a view of this client in which every call, including a call that waits, has the given timeout} The
     * view shares the connection and the session, and closing it has no effect.
     *
     * @param timeout the time after which a call fails with {@link TidelockException.Timeout}
     */
    @CheckReturnValue
    public Tidelock withTimeout(Duration timeout) {
        return view(Calls.nanos(timeout), true, calls.opensSession(), calls.prefix());
    }

    /**
     * {@return a view of this client whose writes and acquisitions open a new session after an expiry} That session
     * then serves the whole client, as that of a leader loop does. Closing the view has no effect.
     */
    @CheckReturnValue
    public Tidelock reopening() {
        return view(calls.timeoutNanos(), calls.limitsWaiting(), true, calls.prefix());
    }

    /**
     * {@return a view of this client in which every call has {@link WriteOptions#unguarded}} Use it for an acquisition
     * that the thread's grants do not wait for, which is then no part of a deadlock. Closing the view has no effect.
     */
    @CheckReturnValue
    public Tidelock unguarded() {
        return new Tidelock(calls.with(View.UNGUARDED), true);
    }

    private Tidelock view(long timeoutNanos, boolean limitsWaiting, boolean opensSession, Prefix prefix) {
        return new Tidelock(new Calls(calls.engine(), timeoutNanos, limitsWaiting, opensSession, prefix, calls.view()),
                true);
    }

    /**
     * Opens a new session if the last one has expired, and acknowledges the loss of its ephemeral nodes. Until then, or
     * until those nodes are created again, writes without a guard fail with {@code session_expired}. This method does
     * not block: later writes wait for the session.
     */
    public void openSession() {
        synchronized (calls.engine()) {
            calls.engine().activate();
            calls.engine().sessions.admit(true);
            calls.engine().ephemerals.acknowledge();
        }
    }

    /**
     * {@return the path with the client's {@linkplain TidelockBuilder#prefix prefix}, for the arguments of a recipe}
     *
     * @param path a path as the other methods take it
     */
    public String fullPath(String path) {
        return calls.prefix().add(path);
    }

    /** {@return a view of this client whose methods return futures, for pipelining} */
    @CheckReturnValue
    public AsyncTidelock async() {
        return new AsyncTidelock(calls);
    }

    /** {@return the ID of the live session, or 0 if there is none} */
    public long sessionId() {
        synchronized (calls.engine()) { // whoever sees the end of a session also sees the loss of its grants
            Session session = calls.engine().sessions.current;
            return session == null || session.nanosLeft() <= 0 ? 0 : session.id;
        }
    }

    /** {@return the client's state} This method sends no request, and also works after {@link #close}. */
    public Status status() {
        return calls.engine().status();
    }

    /**
     * Subscribes to changes of the connection and the session.
     *
     * @param listener receives one event at a time on a thread of the client, and may call the client
     * @return the subscription, for removing the listener
     */
    public Subscription onSessionEvent(Consumer<SessionEvent> listener) {
        calls.engine().sessions.listeners.add(listener);
        return () -> calls.engine().sessions.listeners.remove(listener);
    }

    /**
     * {@return the node}
     *
     * @param path the node's path
     * @throws TidelockException.NoNode if it does not exist
     */
    public Node get(String path) {
        return Node.of(calls.run(Request.read("get", fullPath(path))));
    }

    /**
     * {@return the node, or nothing if it does not exist}
     *
     * @param path the node's path
     */
    public Optional<Node> find(String path) {
        try {
            return Optional.of(get(path));
        } catch (TidelockException.NoNode e) {
            return Optional.empty();
        }
    }

    /**
     * {@return the names of all children of a node at one moment, in byte order}
     *
     * @param path the node's path
     */
    public List<String> children(String path) {
        return Listing.children(calls, fullPath(path));
    }

    /**
     * Creates a node.
     *
     * @param path the node's path
     * @param data a String, byte[], ByteBuffer or null
     * @param options any {@link WriteOptions} and {@linkplain Grant#guard guards}
     * @return the path, including the number of a sequential node
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final String create(String path, Object data, Map<String, Object>... options) {
        return (String) write("create", Arrays.asList(path, data), options).get("path");
    }

    /**
     * Replaces a node's data.
     *
     * @param path the node's path
     * @param data a String, byte[], ByteBuffer or null
     * @param options {@link WriteOptions#version} and {@linkplain Grant#guard guards}
     * @return the new version
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final long set(String path, Object data, Map<String, Object>... options) {
        return Values.number(write("set", Arrays.asList(path, data), options).get("stat"), "version");
    }

    /**
     * Creates a node with its parents, or replaces its data.
     *
     * @param path the node's path
     * @param data a String, byte[], ByteBuffer or null
     * @param options {@link WriteOptions#ttl}, which an existing node must have, and {@linkplain Grant#guard guards}
     * @return the new version
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final long put(String path, Object data, Map<String, Object>... options) {
        return Values.number(write("put", Arrays.asList(path, data), options).get("stat"), "version");
    }

    /**
     * Deletes a node that has no children.
     *
     * @param path the node's path
     * @param options {@link WriteOptions#version} and {@linkplain Grant#guard guards}
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final void delete(String path, Map<String, Object>... options) {
        write("delete", Arrays.asList(path), options);
    }

    /** {@return an empty transaction, which applies several writes atomically} */
    public Transaction transaction() {
        return new Transaction(calls);
    }

    /**
     * Runs a recipe function as one transaction. The function may wait. Use {@link #acquire} for a grant.
     *
     * @param function for example {@code limiter.take}
     * @param args usually a Map. A value that cannot be sent without loss fails with {@code bad_params}
     * @param options {@link WriteOptions#waitAtMost} and {@linkplain Grant#guard guards}
     * @return null, Boolean, Long, Double, String, byte[], List or Map. A string that is not UTF-8 is a byte[]
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final Object call(String function, Object args, Map<String, Object>... options) {
        return write("call", Arrays.asList(function, args), options).get("value");
    }

    /**
     * Runs a recipe function that neither writes nor waits. It needs no session.
     *
     * @param function for example {@code lock.state}
     * @param args as for {@link #call}
     * @return as for {@link #call}
     */
    public Object query(String function, Object args) {
        return read("query", function, args).get("value");
    }

    /**
     * Stores a directory's changed recipes in one transaction, and waits for their data migrations. Tests are skipped.
     * A program can call it at every start, and an earlier deployment's files are refused. Use
     * {@link #withTimeout} to limit the wait.
     *
     * @param directory contains the files NAME.lua
     * @return the names of the recipes that have changed
     */
    public List<String> putRecipes(Path directory) {
        var root = view(calls.timeoutNanos(), calls.limitsWaiting(), calls.opensSession(), Prefix.NONE);
        long limitNanos = calls.limitsWaiting() ? calls.timeoutNanos() : Calls.FOREVER;
        return new Deployment(root, directory, limitNanos).run();
    }

    /**
     * Sends any protocol method that is safe to repeat, such as {@code stat} or {@code tree}.
     *
     * @param method the method's name
     * @param params its arguments, optionally followed by a map of options
     * @return the result
     */
    public Map<String, Object> read(String method, Object... params) {
        return calls.prefix().result(method, calls.run(calls.prefix().read(method, params)));
    }

    /**
     * Sends any protocol method that takes a session, such as {@code touch} or {@code delete_tree}.
     *
     * @param method the method's name
     * @param args its arguments
     * @param options its options
     * @return the result
     */
    @SafeVarargs
    @SuppressWarnings("varargs")
    public final Map<String, Object> write(String method, List<?> args, Map<String, Object>... options) {
        return calls.prefix().result(method,
                calls.run(calls.write(method, args, WriteOptions.merge(options))));
    }

    /**
     * Watches a path, whether or not a node exists there.
     *
     * @param path the path
     * @param recursive whether to include all descendants
     * @return the queue of events, which starts with the existing nodes
     */
    public Watch watch(String path, boolean recursive) {
        var watcher = Watcher.storing(calls.engine(), fullPath(path), recursive, () -> { });
        calls.engine().watches.add(watcher);
        return watcher;
    }

    /**
     * Like {@link #watch(String, boolean)}, but passes each event to a listener.
     *
     * @param path the path
     * @param recursive whether to include all descendants
     * @param listener receives the events
     * @return the follower, which runs until it is closed
     */
    public Follower watch(String path, boolean recursive, Consumer<Event> listener) {
        return Follower.ofEvents(calls.engine(), fullPath(path), recursive, listener);
    }

    /**
     * Starts to mirror a subtree in memory.
     *
     * @param path the subtree, which need not exist
     * @param options the staleness bound and the memory limit
     * @return the mirror, which receives changes until it is closed
     */
    public Mirror mirror(String path, Mirror.Options options) {
        return new Mirror(this, calls.engine(), fullPath(path), options);
    }

    /**
     * Waits for a lock without a time limit. The lock is not re-entrant: a second acquisition waits for the first.
     *
     * @param path the lock's path
     * @return the grant
     */
    public Grant lock(String path) {
        return lock(path, null);
    }

    /**
     * Waits for a lock.
     *
     * @param path the lock's path
     * @param wait the longest wait, or null for no limit. Zero acquires only a free lock
     * @return the grant
     * @throws TidelockException.Timeout if the wait ends first
     */
    public Grant lock(String path, Duration wait) {
        return mutex(path).acquire(wait);
    }

    /**
     * {@return the grant, or nothing if the lock is not free}
     *
     * @param path the lock's path
     */
    public Optional<Grant> tryLock(String path) {
        return mutex(path).tryAcquire();
    }

    /**
     * Waits without a time limit for the grant of any recipe function that declares one.
     *
     * @param function for example {@code mylock.acquire}
     * @param args as for {@link #call}, so its paths are {@linkplain #fullPath full paths}
     * @return the grant, which guards the calling thread's writes until it is released
     */
    public Grant acquire(String function, Map<String, ?> args) {
        return acquirable(function, args).acquire();
    }

    /**
     * {@return the source of a function's grants, which can also try, wait for a limited time or return a future}
     *
     * @param function as for {@link #acquire}
     * @param args as for {@link #acquire}
     */
    @CheckReturnValue
    public Acquirable<Grant> acquirable(String function, Map<String, ?> args) {
        return Acquirable.plain(calls, GrantKind.DECLARED, function, checked(function, args));
    }

    /**
     * {@return the source of a function's grants, with another release function than the declared one}
     *
     * @param function as for {@link #acquire}
     * @param args as for {@link #acquire}
     * @param release is called with the grant's path and token, and its paths if it has several
     */
    @CheckReturnValue
    public Acquirable<Grant> acquirable(String function, Map<String, ?> args, String release) {
        var kind = release == null ? GrantKind.DECLARED : GrantKind.of(Ending.declared(release));
        return Acquirable.plain(calls, kind, function, checked(function, args));
    }

    /**
     * {@return the source of a function's grants, with typed results} Generated clients use it.
     *
     * @param <T> the type of the result
     * @param function as for {@link #acquire}
     * @param args as for {@link #acquire}
     * @param read converts the result. If it throws, the grant is released
     */
    @CheckReturnValue
    public <T> Acquirable<TypedGrant<T>> typedAcquirable(String function, Map<String, ?> args,
            Function<Object, T> read) {
        return new Acquirable<>(calls, GrantKind.DECLARED, function, checked(function, args),
                hold -> new TypedGrant<>(calls, hold, read.apply(hold.result)));
    }

    private Map<String, Object> checked(String function, Map<String, ?> args) {
        calls.prefix().checkRecipePaths(function, args);
        return args == null ? Map.of() : new LinkedHashMap<>(args);
    }

    /**
     * Starts to share partitions with the other workers at a path.
     *
     * @param path the workers' path
     * @param count the number of partitions, on which all workers must agree
     * @param task runs for each partition that this worker owns
     * @return the loop, which runs until it is closed
     */
    public PartitionLoop runPartitions(String path, int count, PartitionLoop.Task task) {
        return PartitionLoop.start(calls, Values.with(at(path), "count", count), task);
    }

    /**
     * Campaigns once. {@link #whileLeading} also campaigns again after a loss.
     *
     * @param path the election's path
     * @param value what observers see, such as this process's address
     * @param wait the longest wait, or null for no limit
     * @return the term
     */
    public Grant lead(String path, String value, Duration wait) {
        return election(path).candidacy(value).acquire(wait);
    }

    /**
     * A shortcut for {@link Election#whileLeading}.
     *
     * @param path the election's path
     * @param value what observers see, such as this process's address
     * @param task the leader's work
     * @return the loop, which runs until it is closed
     */
    public LeaderLoop whileLeading(String path, String value, LeaderLoop.Task task) {
        return election(path).whileLeading(value, task);
    }

    /**
     * {@return the exclusive lock at a path, with all its options}
     *
     * @param path the lock's path
     */
    public DistributedLock mutex(String path) {
        return new DistributedLock(calls, at(path));
    }

    /**
     * {@return the exclusive locks at several paths, to be acquired together}
     *
     * @param paths 1 to 64 paths, in any order
     */
    public MultiLock multiLock(List<String> paths) {
        return new MultiLock(calls, Map.of("paths", List.copyOf(paths).stream().map(this::fullPath).toList()));
    }

    /**
     * {@return the read-write lock at a path}
     *
     * @param path the lock's path
     */
    public DistributedReadWriteLock readWriteLock(String path) {
        return new DistributedReadWriteLock(calls, at(path));
    }

    /**
     * {@return the semaphore at a path}
     *
     * @param path the semaphore's path
     * @param limit the total number of permits, on which all users must agree
     */
    public DistributedSemaphore semaphore(String path, long limit) {
        return semaphore(path).withArgument("limit", limit);
    }

    /**
     * {@return an existing semaphore, whatever its limit}
     *
     * @param path the semaphore's path
     */
    public DistributedSemaphore semaphore(String path) {
        return new DistributedSemaphore(calls, at(path));
    }

    /**
     * {@return the election at a path}
     *
     * @param path the election's path
     */
    public Election election(String path) {
        return new Election(calls, at(path));
    }

    /**
     * {@return the versioned configuration value at a path}
     *
     * @param path the value's path
     */
    public ConfigValue config(String path) {
        return new ConfigValue(calls, at(path));
    }

    /**
     * {@return the queue at a path}
     *
     * @param path the queue's path
     */
    public WorkQueue queue(String path) {
        return new WorkQueue(calls, at(path));
    }

    /**
     * {@return the counter at a path}
     *
     * @param path the counter's path
     */
    public SharedCounter counter(String path) {
        return new SharedCounter(calls, at(path));
    }

    /**
     * {@return the service registry at a path}
     *
     * @param path the registry's path
     */
    public ServiceRegistry registry(String path) {
        return new ServiceRegistry(calls, at(path));
    }

    private Map<String, Object> at(String path) {
        if (path == null) {
            throw Values.rejected("the path must not be null");
        }
        return Map.of("path", fullPath(path));
    }

    /**
     * Stops the work under the client's grants, and then hands them over. It reports every grant as lost, and keeps the
     * session until the other threads that work under grants have released them. It waits up to three seconds for
     * those threads, and up to three more for a server. The rest continues in the background; if the process exits
     * first, the session expires. Any thread may call it, also an interrupted one or a shutdown hook. Closing a view
     * from {@link #withTimeout} has no effect.
     */
    @Override
    public void close() {
        if (!isView) {
            calls.engine().shutdown.run();
        }
    }

    /**
     * Leaves all grants of the client in a {@linkplain TidelockBuilder#lease lease}, and closes the client. After an
     * error, the client stays open.
     *
     * @return the lease's secret handle
     */
    public String keep() {
        Engine engine = calls.engine();
        Object lease = calls.call("_lease.keep", Map.of("ttl", engine.settings.leaseMs()), Map.of());
        synchronized (engine) {
            engine.sessions.leave();
        }
        engine.shutdown.run();
        return Values.text(lease, "handle");
    }

    /**
     * Restarts the time of a lease. It fails with {@code guard_failed} if the lease has ended or has lost a grant.
     *
     * @param handle from {@link #keep}
     * @return the lease, which can guard writes
     */
    public Lease renewLease(String handle) {
        return new Lease(calls.upkeep("_lease.renew", Map.of("handle", handle), Map.of()));
    }

    /**
     * Ends a lease.
     *
     * @param handle from {@link #keep}
     * @return whether it still had all of its grants
     */
    public boolean releaseLease(String handle) {
        return Values.flag(calls.upkeep("_lease.release", Map.of("handle", handle), Map.of()), "released");
    }

    /**
     * {@return a value in MessagePack}
     *
     * @param value as for the arguments of {@link #call}
     */
    public static byte[] pack(Object value) {
        return Values.encode(Integer.MAX_VALUE, out -> out.value(value, Values.DEPTH_MAX));
    }

    /**
     * Reads one MessagePack value, and nothing beyond it.
     *
     * @param in the source
     * @return as for the result of {@link #call}
     * @throws IOException if the input is incomplete or invalid
     */
    public static Object unpack(DataInputStream in) throws IOException {
        try {
            return new Decoder(MessagePack.newDefaultUnpacker(new InputStreamBufferInput(in, 1))).read();
        } catch (MessageInsufficientBufferException e) {
            throw new EOFException("the input ends in the middle of a MessagePack value");
        } catch (MessagePackException e) {
            throw new IOException(e);
        }
    }
}
