package tidelock;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.msgpack.core.MessagePack;
import org.msgpack.core.buffer.MessageBuffer;
import org.msgpack.core.buffer.MessageBufferInput;

/**
 * Splits a connection's input into messages. Only the reading thread uses it.
 *
 * <p>It passes messages on in batches, because taking the engine's lock and waking another thread cost more than a
 * message. A batch never waits for further input.
 */
final class Inbox implements MessageBufferInput {
    private static final int BUFFER_BYTES = 64 << 10;

    private final InputStream stream;
    private final Receiver receiver;
    private final IntConsumer onInput;
    private final Decoder in = new Decoder(MessagePack.newDefaultUnpacker(this));
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private List<Received> batch = new ArrayList<>();

    record Received(List<?> message, int bytes) { }

    interface Receiver {
        void receive(List<Received> batch);
    }

    Inbox(InputStream stream, IntConsumer onInput, Receiver receiver) {
        this.stream = stream;
        this.onInput = onInput;
        this.receiver = receiver;
    }

    /** Adds the next message to the batch. */
    void decode() throws IOException {
        long before = in.bytesRead();
        if (!(in.readMessage() instanceof List<?> message) || message.size() < 3) {
            throw new IOException("the peer does not use Tidelock's client protocol: check the port");
        }
        batch.add(new Received(message, (int) (in.bytesRead() - before)));
    }

    @Override
    public MessageBuffer next() throws IOException {
        if (!batch.isEmpty()) {
            var complete = batch;
            batch = new ArrayList<>();
            receiver.receive(complete);
        }
        int count = stream.read(buffer);
        if (count < 0) {
            throw new IOException("the server closed the connection");
        }
        onInput.accept(count);
        return MessageBuffer.wrap(buffer, 0, count);
    }

    @Override
    public void close() { } // the connection owns the stream
}
