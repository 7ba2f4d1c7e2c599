package tidelock;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.buffer.MessageBuffer;
import org.msgpack.core.buffer.MessageBufferInput;

/**
 * Splits a connection's input into messages. Only the thread that has the {@link ReadTurn} uses it.
 *
 * <p>It passes messages on in batches, because taking the engine's lock and waking another thread cost more than a
 * message. A batch never waits for further input.
 */
final class Inbox implements MessageBufferInput {
    private static final int BUFFER_BYTES = 64 << 10;

    private final InputStream stream;
    private final Receiver receiver;
    private final Runnable onInput;
    private final Decoder in = new Decoder(MessagePack.newDefaultUnpacker(this));
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int length;
    /** The number of bytes that were received before those in the buffer. */
    private long bytesBefore;
    /** The decoder has not seen the buffer's content yet. */
    private boolean isFresh;
    private List<Received> batch = new ArrayList<>();

    record Received(List<?> message, int bytes) { }

    interface Receiver {
        /** If the inbox is drained, another thread may use it before this method has returned. */
        void receive(List<Received> batch, boolean isDrained);
    }

    Inbox(InputStream stream, Runnable onInput, Receiver receiver) {
        this.stream = stream;
        this.onInput = onInput;
        this.receiver = receiver;
    }

    /** Whether every byte that was read belongs to a decoded message. */
    boolean isDrained() {
        return in.bytesRead() == bytesBefore + length;
    }

    /** Passes on at least one message, and continues until the inbox is drained. */
    void drain() throws IOException {
        do {
            Received received = decode(); // may replace the batch
            batch.add(received);
        } while (!isDrained());
        passOn(true);
    }

    /** Reads once into the empty buffer. If the stream times out, the inbox is unchanged. */
    void fill() throws IOException {
        int count = stream.read(buffer);
        if (count < 0) {
            throw new IOException("the server closed the connection");
        }
        onInput.run();
        bytesBefore += length;
        length = count;
        isFresh = true;
    }

    /** After {@link #fill}, returns whether {@link #drain} needs no further input. */
    boolean hasWholeMessages() throws IOException {
        try (var unpacker = MessagePack.newDefaultUnpacker(buffer, 0, length)) {
            do {
                unpacker.skipValue();
            } while (unpacker.hasNext());
            return true;
        } catch (MessagePackException e) {
            return false;
        }
    }

    @Override
    public MessageBuffer next() throws IOException {
        if (!isFresh) {
            passOn(false);
            fill();
        }
        isFresh = false;
        return MessageBuffer.wrap(buffer, 0, length);
    }

    @Override
    public void close() { } // the connection owns the stream

    private void passOn(boolean isDrained) {
        if (!batch.isEmpty()) {
            var complete = batch;
            batch = new ArrayList<>();
            receiver.receive(complete, isDrained);
        }
    }

    private Received decode() throws IOException {
        long before = in.bytesRead();
        List<?> get = in.hasNext() ? matchGet((int) (before - bytesBefore)) : null;
        if ((get != null ? get : in.read()) instanceof List<?> message && message.size() >= 3) {
            return new Received(message, (int) (in.bytesRead() - before));
        }
        throw new IOException("the peer does not use Tidelock's client protocol: check the port");
    }

    private List<?> matchGet(int offset) throws IOException {
        var response = new GetResponse(buffer, offset, length);
        List<?> message = response.match();
        if (message != null) {
            in.skip(response.end() - offset);
        }
        return message;
    }
}
