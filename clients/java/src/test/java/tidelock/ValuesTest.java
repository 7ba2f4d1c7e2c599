package tidelock;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static tidelock.Support.assertFails;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.DoubleAdder;
import org.junit.jupiter.api.Test;

class ValuesTest {
    private static DataInputStream input(byte[] bytes) {
        return new DataInputStream(new ByteArrayInputStream(bytes));
    }

    private static Object roundTrip(Object value) throws IOException {
        return Tidelock.unpack(input(Tidelock.pack(value)));
    }

    @Test
    void valuesKeepTheirMeaning() throws IOException {
        var plain = Arrays.asList(null, true, Long.MIN_VALUE, Long.MAX_VALUE, 2.5, "\ud83d\udd12\ufffd", Map.of());
        assertEquals(plain, roundTrip(plain));
        assertEquals(List.of("a", "b"), roundTrip(new String[] {"a", "b"}));
        assertEquals(List.of(1L, 2L), roundTrip(new int[] {1, 2}));
        assertEquals(7L, roundTrip(BigInteger.valueOf(7)));
        assertEquals(new UUID(1, 2).toString(), roundTrip(new UUID(1, 2)));
    }

    @Test
    void aBufferIsSentWithoutBeingConsumed() throws IOException {
        var buffer = ByteBuffer.allocateDirect(3).put(new byte[] {1, 2, 3}).position(1);
        assertArrayEquals(new byte[] {2, 3}, (byte[]) roundTrip(buffer));
        assertEquals(1, buffer.position());
    }

    @Test
    void valuesThatWouldChangeAreRejected() {
        var cycle = new ArrayList<Object>();
        cycle.add(cycle);
        for (Object value : List.of(new BigDecimal("19.99"), BigInteger.ONE.shiftLeft(63), new DoubleAdder(),
                new Date(), new Object(), Optional.of(1), "\ud83d", "\udd12x", cycle, Map.of(List.of(), 1),
                Map.of(1, "a", "1", "b"), Collections.singletonMap(null, 1))) {
            assertFails("bad_params", () -> Request.call("echo.back", Map.of("value", value), Map.of()));
        }
    }

    @Test
    void encodingStopsAtTheSizeLimit() {
        Object huge = 1;
        for (int i = 0; i < 10; i++) {
            huge = Collections.nCopies(100, huge);
        }
        Object args = huge;
        assertFails("too_large", () -> Request.call("echo.back", args, Map.of()));
        assertFails("too_large", () -> Request.call("echo.back", new byte[600_000], Map.of("x", new byte[600_000])));
    }

    @Test
    void textThatIsNotUtf8ArrivesAsBytes() throws IOException {
        assertArrayEquals(new byte[] {-1}, (byte[]) Tidelock.unpack(input(HexFormat.of().parseHex("a1ff"))));
    }

    @Test
    void unpackReadsExactlyOneValue() throws IOException {
        var in = input(HexFormat.of().parseHex("a26869cd0100a368"));
        assertEquals("hi", Tidelock.unpack(in));
        assertEquals(256L, Tidelock.unpack(in));
        assertThrows(EOFException.class, () -> Tidelock.unpack(in));
    }
}
