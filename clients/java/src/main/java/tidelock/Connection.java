package tidelock;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePacker;

/**
 * One connection to a server. Callers of {@link #send}, {@link #dispatch} hold the engine's lock.
 *
 * <p>Sending never blocks: one thread writes the queued requests in order, and one thread reads. Waking the writing
 * thread costs more than a request, so a sender writes the queue itself if the socket certainly has room for it and
 * no further request is about to follow.
 */
final class Connection {
    private static final int BUFFER_BYTES = 64 << 10;
    /** So many messages in one read show that the application pipelines its requests. */
    private static final int PIPELINED_MIN = 8;
    /** The server starts on so many requests while the application prepares more. */
    private static final int BATCH_MAX = 32;
    /** A socket's send buffer takes this much on every operating system. */
    private static final int DIRECT_BYTES_MAX = 4096;
    private static final int HEADER_BYTES_MAX = 7;
    private static final int STAMP_BYTES_MAX = 96;
    /** If the application blocks in the middle of a batch, its requests are sent after at most twice this time. */
    private static final long BATCH_POLL_MS = 1;

    final Address address;
    /** The server reports that the cluster is not in a single zone. */
    boolean mayHaveNearer;
    /** The reason in the server's closing notification. */
    String farewell;
    /** The size of the message that is being handled. */
    int receivedBytes;
    volatile long receivedAt = System.nanoTime();
    /** All bytes that have arrived. Only the reading thread changes it. */
    volatile long inputBytes;
    /** The cluster's history and the user. A mirror resumes only if they are unchanged. */
    List<?> origin;

    private final Closeable transport;
    private final Map<Integer, Frame> unanswered = new HashMap<>();
    private final ArrayDeque<Frame> outgoing = new ArrayDeque<>(); // guarded by its own monitor
    private int lastId;
    private volatile String closeReason;
    private volatile boolean pipelined;
    private InputStream input;
    /** An upper limit for the bytes in the queue and in the socket's send buffer. */
    private long unansweredBytes;
    /** The size of all requests, and of those that are known to have reached the server. */
    private long outputBytes;
    private long confirmedBytes;

    // The monitor of outgoing guards these fields. While isWriting is set, the packer belongs to the writing thread.
    private MessagePacker packer;
    private boolean isWriting;
    private boolean socketHasRoom;
    /** The thread that is between beginBatch and endBatch, or null. */
    private Thread batcher;
    private boolean batchedSincePoll;
    private boolean isPolling;

    /** Receives the response to a request. Exactly one argument is null. It is not called if the connection fails. */
    interface Handler {
        void handle(Map<String, Object> result, TidelockException error);
    }

    private record Frame(int id, Message message, Message.Stamp stamp, Handler handler, long endsAt) {
        int bytesMax() {
            return HEADER_BYTES_MAX + message.size() + (stamp == null ? 0 : STAMP_BYTES_MAX);
        }
    }

    Connection(Address address) throws IOException {
        this.address = address;
        this.transport = address.isUnix() ? SocketChannel.open(StandardProtocolFamily.UNIX)
                : new Socket(Proxy.NO_PROXY);
    }

    /** Blocks until the connection is established or another thread closes it. */
    void open(Tls tls, int round) throws IOException {
        OutputStream out;
        if (transport instanceof Socket plain) {
            var resolved = InetAddress.getAllByName(address.host());
            plain.connect(new InetSocketAddress(resolved[Math.floorMod(round, resolved.length)], address.port()));
            plain.setTcpNoDelay(true);
            Socket socket = tls == null ? plain : tls.secure(plain, address);
            input = socket.getInputStream();
            out = socket.getOutputStream();
        } else {
            var channel = (SocketChannel) transport;
            channel.connect(UnixDomainSocketAddress.of(address.host()));
            input = new ChannelInput(channel);
            out = new ChannelOutput(channel);
        }
        packer = new MessagePack.PackerConfig().withBufferSize(BUFFER_BYTES).withBufferFlushThreshold(BUFFER_BYTES)
                .newPacker(out);
    }

    void send(String method, Handler handler, Object... params) {
        send(Message.read(method, Arrays.asList(params)), null, handler, false);
    }

    /** Queues a request. An urgent request overtakes those that have not been written yet. */
    void send(Message message, Message.Stamp stamp, Handler handler, boolean urgent) {
        outputBytes += message.size();
        var frame = new Frame(++lastId, message, stamp, handler, urgent && hasQueue() ? 0 : outputBytes);
        unanswered.put(frame.id, frame);
        unansweredBytes += frame.bytesMax();
        synchronized (outgoing) {
            // An interrupt of the sender would close a channel.
            socketHasRoom = unansweredBytes <= DIRECT_BYTES_MAX && transport instanceof Socket;
            if (urgent) {
                outgoing.addFirst(frame);
            } else {
                outgoing.addLast(frame);
            }
            if (Thread.currentThread() == batcher) {
                if (outgoing.size() >= BATCH_MAX) {
                    flush();
                }
            } else if (unanswered.size() == 1 && !pipelined) {
                flush();
            } else {
                wakeWriter();
            }
        }
    }

    private boolean hasQueue() {
        synchronized (outgoing) {
            return !outgoing.isEmpty();
        }
    }

    /** Collects the requests of the calling thread until {@link #endBatch}, to write them together. */
    void beginBatch() {
        synchronized (outgoing) {
            batcher = Thread.currentThread();
            batchedSincePoll = true;
            if (!isPolling) {
                outgoing.notifyAll();
            }
        }
    }

    void endBatch() {
        synchronized (outgoing) {
            batcher = null;
            flush();
        }
    }

    /** Runs an action, and writes the requests that it sends together. */
    void sendTogether(Runnable action) {
        synchronized (outgoing) {
            Thread previous = batcher;
            batcher = Thread.currentThread();
            try {
                action.run();
            } finally {
                batcher = previous;
                flush();
            }
        }
    }

    private void flush() {
        if (isWriting || outgoing.isEmpty() || isClosed()) {
            return;
        }
        if (!socketHasRoom) {
            wakeWriter();
            return;
        }
        try {
            write(outgoing);
        } catch (IOException e) {
            return; // the reading thread sees the failure too, after the server's last message
        } finally {
            outgoing.clear();
        }
    }

    private void wakeWriter() {
        if (!isWriting) {
            isWriting = true;
            outgoing.notifyAll();
        }
    }

    private void write(Iterable<Frame> frames) throws IOException {
        for (Frame frame : frames) {
            frame.message.writeTo(packer, frame.id, frame.stamp);
        }
        packer.flush();
    }

    /** The body of the writing thread. */
    void writeUntilClosed() {
        try {
            for (var batch = nextBatch(); !batch.isEmpty(); batch = nextBatch()) {
                write(batch);
            }
        } catch (IOException e) {
            return; // the reading thread sees the failure too, after the server's last message
        } catch (InterruptedException e) {
            close("the writing thread was interrupted");
        }
    }

    /** Returns when the queue belongs to the writing thread, which also takes it from a batch that has stalled. */
    private void awaitRequests() throws InterruptedException {
        synchronized (outgoing) {
            isWriting = !outgoing.isEmpty();
            while (!isWriting && !isClosed()) {
                isPolling = batchedSincePoll;
                batchedSincePoll = false;
                if (!isPolling) {
                    batcher = null;
                }
                if (isPolling || outgoing.isEmpty()) {
                    outgoing.wait(isPolling ? BATCH_POLL_MS : 0);
                } else {
                    isWriting = true;
                }
            }
        }
    }

    private List<Frame> nextBatch() throws InterruptedException {
        var batch = new ArrayList<Frame>();
        awaitRequests();
        if (pipelined) {
            Thread.yield(); // a system call costs more than a request, so the runnable callers first add theirs
        }
        synchronized (outgoing) {
            for (int bytes = 0; bytes < BUFFER_BYTES && !outgoing.isEmpty() && !isClosed();) {
                bytes += outgoing.getFirst().message.size();
                batch.add(outgoing.removeFirst());
            }
        }
        return batch;
    }

    /** The body of the reading thread. */
    void readUntilClosed(Inbox.Receiver receiver) throws IOException {
        var inbox = new Inbox(input, this::noteInput, batch -> {
            pipelined = batch.size() >= PIPELINED_MIN;
            receiver.receive(batch);
        });
        while (!isClosed()) {
            inbox.decode();
        }
    }

    private void noteInput(int bytes) {
        inputBytes += bytes;
        receivedAt = System.nanoTime();
    }

    /** Returns the size of the requests that may not have reached the server yet. */
    long unconfirmedBytes() {
        return outputBytes - confirmedBytes;
    }

    /** Passes a response to its handler. */
    void dispatch(List<?> response) {
        Frame frame = unanswered.remove(((Long) response.get(1)).intValue());
        if (frame == null) {
            return;
        }
        unansweredBytes -= frame.bytesMax();
        confirmedBytes = Math.max(confirmedBytes, frame.endsAt);
        Object error = response.get(2);
        if (error != null) {
            frame.handler.handle(null, TidelockException.of(Values.text(error, "name"), Values.text(error, "message"),
                    Values.map(error).get("details")));
        } else {
            frame.handler.handle(response.get(3) instanceof Map ? Values.map(response.get(3)) : Map.of(), null);
        }
    }

    boolean isClosed() {
        return closeReason != null;
    }

    String closeReason() {
        return closeReason;
    }

    /** Closes the socket underneath TLS, because an orderly TLS shutdown can block. */
    void close(String reason) {
        synchronized (outgoing) {
            if (closeReason == null) {
                closeReason = reason;
            }
            outgoing.notifyAll();
        }
        try {
            transport.close();
        } catch (IOException e) {
            return; // the descriptor is released even so
        }
    }

    /** In Java 17, the streams of java.nio.channels.Channels cannot read and write at the same time. */
    private static final class ChannelInput extends InputStream {
        private final SocketChannel channel;

        ChannelInput(SocketChannel channel) {
            this.channel = channel;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            return channel.read(ByteBuffer.wrap(bytes, offset, length));
        }
    }

    private static final class ChannelOutput extends OutputStream {
        private final SocketChannel channel;

        ChannelOutput(SocketChannel channel) {
            this.channel = channel;
        }

        @Override
        public void write(int one) throws IOException {
            write(new byte[] {(byte) one}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            for (var buffer = ByteBuffer.wrap(bytes, offset, length); buffer.hasRemaining();) {
                channel.write(buffer);
            }
        }
    }
}
