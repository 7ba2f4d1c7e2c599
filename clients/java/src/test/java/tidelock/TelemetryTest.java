package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.assertFails;
import static tidelock.Support.next;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@Tag("server")
@ExtendWith(TidelockExtension.class)
class TelemetryTest {
    private final BlockingQueue<String> seen = new LinkedBlockingQueue<>();

    private void recordAndFail(Telemetry.Measurement m) {
        seen.add(m.type() + " " + (m.kind() == null ? m.method() : m.kind()) + " " + m.path() + " " + m.error());
        throw new AssertionError("a broken hook");
    }

    private void expect(String... events) throws InterruptedException {
        var got = new ArrayList<String>();
        while (got.size() < events.length) {
            got.add(next(seen));
        }
        got.sort(null);
        assertEquals(List.of(events), got);
    }

    @Test
    void aHookReceivesEachEventOnceEvenIfItThrows(TestServer server, Tidelock other) throws InterruptedException {
        try (var client = server.builder().session(PATIENCE).prefix("/t").telemetry(this::recordAndFail).connect()) {
            assertTrue(client.find("/a").isEmpty());
            client.async().get("/b");
            expect("REQUEST get /a no_node", "REQUEST get /b no_node");
            var lock = client.lock("/l");
            expect("REQUEST lock.acquire /l null", "WAIT lock /l null");
            client.tryLock("/l");
            client.mutex("/l").perThread().tryLock();
            expect("REQUEST lock.acquire /l null", "REQUEST lock.acquire /l null", "WAIT lock /l taken",
                    "WAIT lock /l taken");
            assertFails("timeout", () -> client.lock("/l", Duration.ZERO));
            expect("REQUEST lock.acquire /l timeout", "WAIT lock /l timeout");
            client.mutex("/l").acquireAsync().cancel(true);
            expect("REQUEST lock.acquire /l cancelled", "WAIT lock /l cancelled");
            lock.release();
            lock.release();
            expect("HOLD lock /l null", "REQUEST lock.release /l null");
            other.delete(client.fullPath(client.readWriteLock("/rw").readLock().acquireAsync().join().path));
            expect("HOLD read_lock /rw null", "LOSS read_lock /rw no_node", "REQUEST rwlock.read /rw null",
                    "WAIT read_lock /rw null");
            client.lead("/e", "", null);
        }
        expect("HOLD election /e null", "LOSS election /e closed", "REQUEST election.campaign /e null",
                "WAIT election /e null");
    }
}
