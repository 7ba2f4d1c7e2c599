package tidelock;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Array;
import java.math.BigInteger;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePacker;

/** Encodes Java values as MessagePack, rejecting those that would lose information, and accesses decoded values. */
final class Values {
    /** The nesting limit for values that are not part of a request. */
    static final int DEPTH_MAX = 256;
    private static final MessagePack.PackerConfig SMALL_BUFFERS = new MessagePack.PackerConfig().withBufferSize(256);

    private Values() { }

    /** Writes to a packer. */
    interface Writer {
        void write(Encoder out) throws IOException;
    }

    /** Returns the bytes that the writer produces, or fails with too_large as soon as they exceed the limit. */
    static byte[] encode(long bytesMax, Writer writer) {
        try (MessageBufferPacker packer = SMALL_BUFFERS.newBufferPacker()) {
            writer.write(new Encoder(packer, bytesMax));
            return packer.toByteArray();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A packer with a size limit. */
    record Encoder(MessagePacker packer, long bytesMax) {
        /** Writes a value that may contain {@code levels} levels of non-empty lists and maps. */
        void value(Object value, int levels) throws IOException {
            if (value == null) {
                packer.packNil();
            } else if (value instanceof Boolean flag) {
                packer.packBoolean(flag);
            } else if (value instanceof Double || value instanceof Float) {
                packer.packDouble(((Number) value).doubleValue());
            } else if (isInteger(value)) {
                packer.packLong(((Number) value).longValue());
            } else if (isText(value)) {
                byte[] text = utf8(value.toString());
                reserve(text.length);
                packer.packRawStringHeader(text.length).writePayload(text);
            } else if (value instanceof byte[] bytes) {
                reserve(bytes.length);
                packer.packBinaryHeader(bytes.length).writePayload(bytes);
            } else if (value instanceof ByteBuffer buffer) {
                reserve(buffer.remaining());
                byte[] bytes = new byte[buffer.remaining()];
                buffer.duplicate().get(bytes);
                value(bytes, levels);
            } else if (value instanceof Map<?, ?> members) {
                members(new ArrayList<>(members.entrySet()), levels);
            } else if (value instanceof Collection<?> elements) {
                elements(elements.toArray(), levels);
            } else if (value.getClass().isArray()) {
                elements(value, levels);
            } else {
                throw rejected(String.format("a value of type %s cannot be sent: convert it to a "
                        + "String, long, double, byte[], List or Map", value.getClass().getName()));
            }
            reserve(0);
        }

        private void elements(Object array, int levels) throws IOException {
            int size = Array.getLength(array);
            checkDepth(size, levels);
            packer.packArrayHeader(size);
            for (int i = 0; i < size; i++) {
                value(Array.get(array, i), levels - 1);
            }
        }

        private void members(List<? extends Map.Entry<?, ?>> members, int levels) throws IOException {
            checkDepth(members.size(), levels);
            packer.packMapHeader(members.size());
            var keys = new HashSet<ByteBuffer>();
            for (var member : members) {
                Object key = member.getKey();
                ByteBuffer binary = key instanceof byte[] bytes ? ByteBuffer.wrap(bytes)
                        : key instanceof ByteBuffer buffer ? buffer : null;
                if (!isText(key) && !isInteger(key) && binary == null) {
                    throw rejected("a map key must be text, bytes or an integer");
                }
                if (!keys.add(binary != null ? binary : ByteBuffer.wrap(utf8(key.toString())))) {
                    throw rejected("a map has a duplicate key after its keys are converted to strings: " + key);
                }
                value(key, 0);
                value(member.getValue(), levels - 1);
            }
        }

        private void reserve(int bytes) {
            if (packer.getTotalWrittenBytes() + bytes > bytesMax) {
                throw TidelockException.of("too_large", "the request exceeds 1 MiB: split it into smaller requests");
            }
        }
    }

    private static void checkDepth(int size, int levels) {
        if (size > 0 && levels <= 0) {
            throw rejected("a value in the request contains itself or is nested more than 16 levels deep");
        }
    }

    private static boolean isInteger(Object value) {
        return value instanceof Long || value instanceof Integer || value instanceof Short || value instanceof Byte
                || value instanceof AtomicLong || value instanceof AtomicInteger
                || value instanceof BigInteger big && big.bitLength() < Long.SIZE;
    }

    /** Whether toString() is the value's complete, standard representation. */
    static boolean isText(Object value) {
        return value instanceof CharSequence || value instanceof Character || value instanceof Enum
                || value instanceof UUID || value instanceof URI || value instanceof Path || value instanceof Temporal;
    }

    /** Unlike String.getBytes, rejects an unpaired surrogate instead of replacing it with a question mark. */
    static byte[] utf8(String text) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (Character.isSurrogate(c) && (++i == text.length() || !Character.isSurrogatePair(c, text.charAt(i)))) {
                throw rejected("a string contains an unpaired surrogate, which UTF-8 cannot represent");
            }
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static TidelockException rejected(String message) {
        return TidelockException.of("bad_params", message);
    }

    @SuppressWarnings("unchecked")
    static Map<String, Object> map(Object value) {
        return (Map<String, Object>) value;
    }

    static List<?> list(Object value) {
        return (List<?>) value;
    }

    static long number(Object map, String key) {
        return map(map).get(key) instanceof Long number ? number : 0;
    }

    static boolean flag(Object map, String key) {
        return Boolean.TRUE.equals(map(map).get(key));
    }

    /** Returns a recipe's string, which arrives as str or bin depending on its content. */
    static byte[] bytes(Object map, String key) {
        Object value = map(map).get(key);
        if (value == null) {
            return new byte[0];
        }
        return value instanceof String text ? text.getBytes(StandardCharsets.UTF_8) : (byte[]) value;
    }

    static String text(Object map, String key) {
        return map(map).get(key) instanceof String text ? text : new String(bytes(map, key), StandardCharsets.UTF_8);
    }

    /** Returns a copy of the map with one more member. A null value leaves the member out. */
    static Map<String, Object> with(Map<String, Object> members, String key, Object value) {
        var copy = new LinkedHashMap<>(members);
        if (value != null) {
            copy.put(key, value);
        }
        return copy;
    }
}
