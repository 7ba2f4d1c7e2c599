package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.function.Executable;

/** Assertions that several tests share. */
final class Support {
    static final Duration PATIENCE = Duration.ofSeconds(30);

    private Support() { }

    static TidelockException assertFails(String name, Executable action) {
        var error = assertThrows(TidelockException.class, action);
        assertEquals(name, error.name, error.getMessage());
        return error;
    }

    static void eventually(BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.getAsBoolean()) {
            assertTrue(System.nanoTime() - deadline < 0, "the condition did not become true");
            Thread.sleep(5);
        }
    }

    static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
        T item = queue.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        assertNotNull(item, "nothing arrived");
        return item;
    }

    static long waiting(Tidelock client, String recipe, String path) {
        Object state = client.query(recipe + ".state", Map.of("path", path));
        return state == null ? 0 : Values.number(state, "waiting");
    }
}
