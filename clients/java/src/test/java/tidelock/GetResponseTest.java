package tidelock;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.msgpack.core.MessagePack;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class GetResponseTest {
    /** Returns the bytes of a server's response to get. */
    private static byte[] rawGet(TestServer server, String path) throws IOException {
        String[] address = server.address().split(":");
        try (var socket = new Socket(address[0], Integer.parseInt(address[1]))) {
            byte[] response = new byte[4096];
            int size = 0;
            for (var request : List.of(List.of(0, 1, "hello", List.of(2)), List.of(0, 70000, "get", List.of(path)))) {
                socket.getOutputStream().write(Values.encode(4096, out -> out.value(request, 2)));
                size = socket.getInputStream().read(response);
            }
            return Arrays.copyOf(response, size);
        }
    }

    private static void assertAgreesWithDecoder(byte[] response) throws IOException {
        var matcher = new GetResponse(response, 0, response.length);
        List<?> got = matcher.match();
        if (got != null) {
            var decoder = new Decoder(MessagePack.newDefaultUnpacker(response));
            List<?> want = Values.list(decoder.read());
            assertArrayEquals((byte[]) Values.map(want.get(3)).remove("data"),
                    (byte[]) Values.map(got.get(3)).remove("data"));
            assertEquals(want, got);
            assertEquals(decoder.bytesRead(), matcher.end());
        }
    }

    @Test
    void aResponseIsDecodedAsByTheGeneralDecoderOrNotAtAll(TestServer server, Tidelock client) throws IOException {
        for (int size : new int[] {0, 300}) {
            byte[] response = rawGet(server, client.create("/" + size, new byte[size]));
            assertNotNull(new GetResponse(response, 0, response.length).match(), "update GetResponse");
            for (int at = 0; at < response.length; at++) {
                assertNull(new GetResponse(response, 0, at).match());
                for (int value : new int[] {0, 0x7f, 0x80, 0xc0, 0xc4, 0xc5, 0xcb, 0xcc, 0xce, 0xcf, 0xd0, 0xff}) {
                    byte[] changed = response.clone();
                    changed[at] = (byte) value;
                    assertAgreesWithDecoder(changed);
                }
            }
        }
    }

    @Test
    void theMetadataBehavesLikeAnyOtherMap(Tidelock client) throws IOException, ClassNotFoundException {
        String path = client.create("/" + "\u00e9".repeat(127), "data"); // the longest path for Message.get
        Map<String, Object> want = Values.map(client.read("stat", path).get("stat"));
        var stat = client.get(path).stat();
        assertEquals(4L, stat.get("dataLength"));
        assertNull(stat.get("unknown"));
        var bytes = new ByteArrayOutputStream();
        new ObjectOutputStream(bytes).writeObject(stat);
        assertEquals(want, new ObjectInputStream(new ByteArrayInputStream(bytes.toByteArray())).readObject());
        stat.put("version", "changed");
        stat.remove("ttl");
        assertEquals("changed", stat.get("version"));
        assertNull(stat.get("ttl"));
        assertEquals(0, client.get(client.create(path + "x", "")).data().length);
    }

    @Test
    void pipelinedResponsesMayCrossTheEndOfTheInputBuffer(Tidelock client) {
        int[] sizes = {0, 1, 255, 256, 5000, 70000};
        Arrays.stream(sizes).forEach(size -> client.create("/size-" + size, new byte[size]));
        var gets = IntStream.range(0, 600).mapToObj(i -> client.async().get("/size-" + sizes[i % 6])).toList();
        for (int i = 0; i < gets.size(); i++) {
            assertArrayEquals(new byte[sizes[i % 6]], gets.get(i).join().data());
        }
    }
}
