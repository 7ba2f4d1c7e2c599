package tidelock;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import org.msgpack.core.MessagePack.Code;

/**
 * Recognizes the usual response to get, which is the only method that is limited by the client rather than by the
 * servers' disks. A message that is incomplete or has any other form is left to the {@link Decoder}.
 */
final class GetResponse {
    private static final byte[][] STAT_KEYS = Stat.NAMES.stream()
            .map(name -> latin1((char) (0xa0 + name.length()) + name)).toArray(byte[][]::new);
    private static final byte[] RESPONSE = latin1("\u0094\u0001");
    private static final byte[] DATA = latin1("\u00c0\u0083\u00a4data");
    private static final byte[] STAT = latin1("\u00a4stat\u008d");
    private static final byte[] ZXID = latin1("\u00a4zxid");

    private final byte[] input;
    private final int limit;
    private int position;
    private boolean failed;

    GetResponse(byte[] input, int position, int limit) {
        this.input = input;
        this.position = position;
        this.limit = limit;
    }

    private static byte[] latin1(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    /** The offset after the message that has matched. */
    int end() {
        return position;
    }

    /** Returns the message as the general decoder would, or null. */
    List<?> match() {
        long id = integerAfter(RESPONSE);
        int type = typeAfter(DATA);
        failed |= type != Code.BIN8 && type != Code.BIN16; // the input buffer cannot hold longer data
        int size = (int) bigEndian(type == Code.BIN8 ? 1 : 2);
        int start = position;
        position += size;
        typeAfter(STAT);
        if (failed) {
            return null;
        }
        position--; // that was the first byte of the first key
        long[] stat = new long[STAT_KEYS.length];
        for (int i = 0; i < stat.length; i++) {
            stat[i] = integerAfter(STAT_KEYS[i]);
        }
        var result = new HashMap<String, Object>(4);
        result.put("data", Arrays.copyOfRange(input, start, start + size));
        result.put("stat", new Stat(stat));
        result.put("zxid", integerAfter(ZXID));
        return failed ? null : Arrays.asList(1L, id, null, result);
    }

    /** Consumes the expected bytes and the byte after them, which it returns. */
    private byte typeAfter(byte[] expected) {
        int end = position + expected.length;
        if (failed || end >= limit || !Arrays.equals(input, position, end, expected, 0, expected.length)) {
            failed = true;
            return 0;
        }
        position = end + 1;
        return input[end];
    }

    private long integerAfter(byte[] expected) {
        byte type = typeAfter(expected);
        if (type >= 0) {
            return type;
        }
        failed |= type < Code.UINT8 || type > Code.UINT64;
        return failed ? 0 : bigEndian(1 << (type - Code.UINT8));
    }

    private long bigEndian(int size) {
        failed |= position + size > limit;
        long value = 0;
        for (int i = 0; i < size && !failed; i++) {
            value = value << Byte.SIZE | input[position++] & 0xff;
        }
        return value;
    }
}
