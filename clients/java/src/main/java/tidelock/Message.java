package tidelock;

import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.msgpack.core.MessagePack.Code;
import org.msgpack.core.MessagePacker;

/**
 * An encoded request without the parts that differ between its copies: the message ID and the session's options.
 * The caller's thread encodes it, so an invalid request fails before it has a sequence number.
 *
 * @param head the method and the arguments
 * @param options the keys and values of the caller's options, without the guard
 * @param guard the value of the option guard, or null
 */
record Message(byte[] head, byte[] options, int optionCount, byte[] guard) {
    private static final int BYTES_MAX = (1 << 20) + 3072; // leaves room for the session's options
    private static final int ARGUMENT_LEVELS = 14; // the message and its parameters use two of 16 levels
    private static final byte[] NO_OPTIONS = {};
    private static final byte[] GET_START =
            {Code.FIXSTR_PREFIX | 3, 'g', 'e', 't', Code.FIXARRAY_PREFIX | 1, Code.STR8};
    private static final Set<String> SET_PER_COPY = Set.of("session", "seq", "ack", "guard");

    /** The session's options for one copy of a write. */
    record Stamp(long session, long seq, long ack, boolean abandon, long waitMs, byte[] fence) { }

    /** Returns the option timeout_ms, of which each copy has the remainder, or 0. */
    static long waitMs(Map<String, Object> options) {
        Object limit = options.get("timeout_ms");
        return limit instanceof Long || limit instanceof Integer ? Math.max(0, ((Number) limit).longValue()) : 0;
    }

    /** Encodes a request that is sent without session options. */
    static Message read(String method, List<?> params) {
        return new Message(head(method, params, 0), NO_OPTIONS, 0, null);
    }

    /** Encodes a get. A packer would cost several times as much as the request's few bytes. */
    static Message get(String path) {
        byte[] text = Values.utf8(path);
        if (text.length > 0xff) {
            return read("get", List.of(path));
        }
        byte[] head = Arrays.copyOf(GET_START, GET_START.length + 1 + text.length);
        head[GET_START.length] = (byte) text.length;
        System.arraycopy(text, 0, head, GET_START.length + 1, text.length);
        return new Message(head, NO_OPTIONS, 0, null);
    }

    /** Encodes a request that is sent with a {@link Stamp}. */
    static Message write(String method, List<?> args, Map<String, Object> options) {
        byte[] head = head(method, args, 1);
        if (options.isEmpty()) {
            return new Message(head, NO_OPTIONS, 0, null);
        }
        Guard.rejectLost(options.get("guard"));
        var names = options.keySet().stream().filter(name -> !SET_PER_COPY.contains(String.valueOf(name))
                && !("timeout_ms".equals(name) && waitMs(options) > 0)).toList();
        byte[] encoded = Values.encode(BYTES_MAX - head.length, out -> {
            for (String name : names) {
                out.value(name, 0);
                out.value(options.get(name), ARGUMENT_LEVELS - 1);
            }
        });
        byte[] guard = !options.containsKey("guard") ? null : Values.encode(BYTES_MAX - head.length - encoded.length,
                out -> out.value(options.get("guard"), ARGUMENT_LEVELS - 1));
        return new Message(head, encoded, names.size(), guard);
    }

    private static byte[] head(String method, List<?> args, int extra) {
        if (method == null) {
            throw Values.rejected("the method name must not be null");
        }
        Object[] copy = args.toArray();
        return Values.encode(BYTES_MAX, out -> {
            out.value(method, 0);
            out.packer().packArrayHeader(copy.length + extra);
            for (Object arg : copy) {
                out.value(arg, ARGUMENT_LEVELS);
            }
        });
    }

    /** Encodes the value of a further option. */
    byte[] encodeOption(Object value) {
        return Values.encode(BYTES_MAX - size(), out -> out.value(value, ARGUMENT_LEVELS - 1));
    }

    int size() {
        return head.length + options.length + (guard == null ? 0 : guard.length);
    }

    void writeTo(MessagePacker out, int id, Stamp stamp) throws IOException {
        out.packArrayHeader(4).packInt(0).packLong(Integer.toUnsignedLong(id)).writePayload(head);
        if (stamp == null) {
            return;
        }
        int optional = (guard == null ? 0 : 1) + (stamp.abandon ? 1 : 0) + (stamp.waitMs > 0 ? 1 : 0)
                + (stamp.fence == null ? 0 : 1);
        out.packMapHeader(optionCount + 3 + optional).writePayload(options);
        out.packString("session").packLong(stamp.session);
        out.packString("seq").packLong(stamp.seq);
        out.packString("ack").packLong(stamp.ack);
        if (guard != null) {
            out.packString("guard").writePayload(guard);
        }
        if (stamp.fence != null) {
            out.packString("fence").writePayload(stamp.fence);
        }
        if (stamp.waitMs > 0) {
            out.packString("timeout_ms").packLong(stamp.waitMs);
        }
        if (stamp.abandon) {
            out.packString("abandon").packBoolean(true);
        }
    }
}
