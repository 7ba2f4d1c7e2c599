package tidelock;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class StatTest {
    @Test
    void aPackedStatEqualsTheMapInAMulti(Tidelock client) {
        Map.of("ephemeral", true, "container", true, "ttl_ms", 600000).forEach((kind, value) -> {
            String path = "/" + kind;
            client.write("create", List.of(path, ""), Map.of(kind, value));
            if (!kind.equals("ephemeral")) {
                List.of("/a", "/b", "/c").forEach(child -> client.create(path + child, ""));
                client.delete(path + "/a");
            }
            Object written = client.write("set", List.of(path, "seven b"), Map.of()).get("stat");
            var multi = client.write("multi", List.of(List.of(List.of("stat", path))), Map.of());
            Object want = Values.map(Values.list(multi.get("results")).get(0)).get("stat");
            assertEquals(List.of(want, want, want),
                    List.of(written, client.get(path).stat(), client.read("children", path).get("stat")));
        });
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
