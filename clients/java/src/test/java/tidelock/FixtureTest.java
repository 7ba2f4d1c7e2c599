package tidelock;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;

@ExtendWith(TidelockExtension.class)
@Tag("server")
class FixtureTest {
    @Test
    void anAttachedServerExpiresSessionsAndKeepsRunning(TestServer running) {
        try (var attached = TestServer.attach(running.address(), null); var client = attached.builder().connect()) {
            var lock = client.lock("/lock");
            attached.expireSession(client);
            assertFalse(lock.held());
            assertThrows(IllegalStateException.class, attached::restart);
        }
        running.builder().connect().close();
    }
}
