package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.Map;
import org.junit.jupiter.api.Test;

class BacklogTest {
    @Test
    void acquisitionsOnManyPathsStayWithinTheLimitOfASessionAndAreAllSent() {
        var backlog = new Backlog();
        for (int i = 0; i < 10_000; i++) {
            backlog.add(Request.call("lock.acquire", Map.of("path", "/" + i / 2), Map.of()).waiting());
        }
        var waiting = new ArrayDeque<Request>();
        int sent = 0;
        do {
            for (Request call = backlog.poll(); call != null; call = backlog.poll(), sent++) {
                call.copies++;
                waiting.add(call);
            }
            assertTrue(waiting.size() <= 4096);
            backlog.remove(waiting.remove());
        } while (!waiting.isEmpty() || !backlog.isEmpty());
        assertEquals(10_000, sent);
    }
}
