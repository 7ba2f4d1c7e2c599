package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RetryTest {
    /** Rejects a call with busy at each of the times, and returns when it is abandoned. */
    private static int abandonedAt(int... seconds) {
        var call = Request.call("lock.acquire", Map.of("path", "/lock"), Map.of());
        var busy = TidelockException.of("busy", "rejected");
        for (int second : seconds) {
            if (Requests.shouldAbandon(call, busy, TimeUnit.SECONDS.toNanos(second))) {
                return second;
            }
        }
        return -1;
    }

    @Test
    void slowRejectionsDoNotExtendTheRetryPeriod() {
        assertEquals(18, abandonedAt(0, 9, 18, 27));
    }

    @Test
    void aCallThatHasWaitedGetsANewRetryPeriod() {
        assertEquals(20, abandonedAt(0, 10, 19, 20, 21));
    }
}
