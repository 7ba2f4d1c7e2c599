package tidelock;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.msgpack.core.MessageFormat;
import org.msgpack.core.MessageIntegerOverflowException;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.value.ValueType;

/** Reads MessagePack as null, Boolean, Long, Double, String, byte[], List or Map. One thread uses it. */
final class Decoder {
    private static final int PAYLOAD_BYTES_MAX = 64 << 20;
    private static final int SHORT_STRING_BYTES_MAX = 31;
    private static final int RESULT_INDEX = 3;

    private final MessageUnpacker in;
    /** Responses repeat the same few keys, and decoding and hashing them would be most of the work. */
    private final Key[] recentKeys = new Key[256];
    private final byte[] keyBuffer = new byte[SHORT_STRING_BYTES_MAX];

    private record Key(byte[] encoded, Object decoded) { }

    Decoder(MessageUnpacker in) {
        this.in = in;
    }

    long bytesRead() {
        return in.getTotalReadBytes();
    }

    Object read() throws IOException {
        return value(Values.DEPTH_MAX);
    }

    /** Like {@link #read}, but gives the fields of a packed stat in a response's result their names. */
    Object readMessage() throws IOException {
        if (!nextIs(ValueType.ARRAY)) {
            return read();
        }
        var elements = new ArrayList<Object>(RESULT_INDEX + 1);
        for (int left = in.unpackArrayHeader(); left > 0; left--) {
            boolean isResult = elements.size() == RESULT_INDEX && nextIs(ValueType.MAP);
            elements.add(isResult ? map(Values.DEPTH_MAX, true) : read());
        }
        return elements;
    }

    private boolean nextIs(ValueType type) throws IOException {
        return in.getNextFormat().getValueType() == type;
    }

    /** Reads a packed stat, or the nil of a missing node. */
    private Object stat() throws IOException {
        if (!nextIs(ValueType.ARRAY)) {
            return read();
        }
        long[] numbers = new long[Stat.NAMES.size()];
        for (int i = 0, size = in.unpackArrayHeader(); i < size; i++) {
            if (i < numbers.length) {
                numbers[i] = integer();
            } else {
                in.skipValue(); // a later server may add fields
            }
        }
        return new Stat(numbers);
    }

    private Object value(int levels) throws IOException {
        if (levels < 0) {
            throw new IOException("a received value is nested too deeply");
        }
        return switch (in.getNextFormat().getValueType()) {
            case NIL -> {
                in.unpackNil();
                yield null;
            }
            case BOOLEAN -> in.unpackBoolean();
            case INTEGER -> integer();
            case FLOAT -> in.unpackDouble();
            case STRING -> textOrBytes(payload(in.unpackRawStringHeader()));
            case BINARY -> payload(in.unpackBinaryHeader());
            case ARRAY -> list(levels);
            case MAP -> map(levels, false);
            case EXTENSION -> throw new IOException("received an unsupported MessagePack extension type");
        };
    }

    /** Unsigned identifiers above Long.MAX_VALUE keep their 64 bits. */
    private long integer() throws IOException {
        try {
            return in.unpackLong();
        } catch (MessageIntegerOverflowException e) {
            return e.getBigInteger().longValue();
        }
    }

    private List<Object> list(int levels) throws IOException {
        var elements = new ArrayList<Object>();
        for (int left = in.unpackArrayHeader(); left > 0; left--) {
            elements.add(value(levels - 1));
        }
        return elements;
    }

    private Map<Object, Object> map(int levels, boolean isResult) throws IOException {
        int size = in.unpackMapHeader();
        var members = new HashMap<Object, Object>(Math.min(size, 1024) * 2);
        for (int i = 0; i < size; i++) {
            Object key = in.getNextFormat() == MessageFormat.FIXSTR ? shortKey() : value(levels - 1);
            members.put(key instanceof byte[] bytes ? ByteBuffer.wrap(bytes.clone()) : String.valueOf(key),
                    isResult && "stat".equals(key) ? stat() : value(levels - 1));
        }
        return members;
    }

    private Object shortKey() throws IOException {
        int size = in.unpackRawStringHeader();
        in.readPayload(keyBuffer, 0, size);
        int hash = 0;
        for (int i = 0; i < size; i++) {
            hash = 31 * hash + keyBuffer[i];
        }
        int slot = hash & recentKeys.length - 1;
        Key key = recentKeys[slot];
        if (key == null || !Arrays.equals(key.encoded, 0, key.encoded.length, keyBuffer, 0, size)) {
            byte[] encoded = Arrays.copyOf(keyBuffer, size);
            key = new Key(encoded, textOrBytes(encoded));
            recentKeys[slot] = key;
        }
        return key.decoded;
    }

    private byte[] payload(int size) throws IOException {
        if (size > PAYLOAD_BYTES_MAX) {
            throw new IOException("a received value exceeds 64 MiB");
        }
        return in.readPayload(size);
    }

    private static Object textOrBytes(byte[] bytes) {
        var text = new String(bytes, StandardCharsets.UTF_8);
        boolean intact = text.indexOf('\ufffd') < 0 || Arrays.equals(text.getBytes(StandardCharsets.UTF_8), bytes);
        return intact ? text : bytes;
    }
}
