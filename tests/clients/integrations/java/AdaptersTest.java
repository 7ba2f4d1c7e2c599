import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.metrics.SdkMeterProvider;
import io.opentelemetry.sdk.metrics.data.HistogramPointData;
import io.opentelemetry.sdk.metrics.data.LongPointData;
import io.opentelemetry.sdk.testing.exporter.InMemoryMetricReader;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.BooleanSupplier;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.integration.util.CheckedRunnable;
import tidelock.Tidelock;
import tidelock.TidelockException;
import tidelock.junit.TestServer;
import tidelock.junit.TidelockExtension;
import tidelock.opentelemetry.TidelockTelemetry;
import tidelock.shedlock.TidelockLockProvider;
import tidelock.spring.TidelockLockRegistry;

@ExtendWith(TidelockExtension.class)
class AdaptersTest {
    private static final Duration LONG = Duration.ofMinutes(10);

    private static LockConfiguration named(String name, Duration atMost, Duration atLeast) {
        return new LockConfiguration(Instant.now(), name, atMost, atLeast);
    }

    private static void eventually(BooleanSupplier condition) throws InterruptedException {
        while (!condition.getAsBoolean()) {
            Thread.sleep(10); // the runner limits the test's time
        }
    }

    @Test
    void aShedLockOutlivesItsSessionAndKeepsItsTokenWhenExtended(TestServer server, Tidelock other) {
        try (var client = server.builder().prefix("/team").connect()) {
            var provider = new TidelockLockProvider(client, "/shed");
            var rival = new TidelockLockProvider(other, "/team/shed/");
            var lock = provider.lock(named("a/b", LONG, Duration.ZERO)).orElseThrow();
            var fence = provider.fence("a/b");
            server.expireSession(client);
            assertTrue(rival.lock(named("a/b", LONG, Duration.ZERO)).isEmpty());
            lock = lock.extend(LONG, Duration.ZERO).orElseThrow();
            client.create("/result", "", fence.guard());
            Thread.currentThread().interrupt();
            lock.unlock();
            assertTrue(Thread.interrupted());
            assertThrows(IllegalStateException.class, () -> provider.fence("a/b"));
            lock = rival.lock(named("a/b", LONG, LONG)).orElseThrow();
            assertTrue(rival.fence("a/b").token() > fence.token());
            assertThrows(TidelockException.GuardFailed.class, () -> client.set("/result", "", fence.guard()));
            lock.unlock();
            assertTrue(provider.lock(named("a/b", LONG, Duration.ZERO)).isEmpty());
        }
    }

    @Test
    void anExpiredShedLockDoesNotReleaseItsSuccessor(Tidelock client) throws InterruptedException {
        var provider = new TidelockLockProvider(client, "/expiring");
        var expired = provider.lock(named("job", Duration.ofSeconds(2), Duration.ZERO)).orElseThrow();
        eventually(() -> provider.lock(named("job", LONG, Duration.ZERO)).isPresent());
        expired.unlock();
        assertTrue(provider.lock(named("job", LONG, Duration.ZERO)).isEmpty());
    }

    @Test
    void aLostRegistryLockCannotBeEnteredAgain(TestServer server, Tidelock client) throws InterruptedException {
        var registry = new TidelockLockRegistry(client, "/registry");
        registry.obtain("key").lock();
        server.expireSession(client);
        assertFalse(registry.obtain("key").isHeldByCurrentThread());
        assertThrows(TidelockException.LockLost.class, registry.obtain("key")::tryLock);
        assertThrows(TidelockException.LockLost.class, registry.obtain("key")::unlock);
        registry.executeLocked("key", () -> assertTrue(registry.obtain("key").grant().held()));
        assertThrows(IllegalArgumentException.class, () -> registry.obtain(1));
    }

    @Test
    void aLossDoesNotHideTheExceptionOfLockedWork(TestServer server, Tidelock client) {
        var registry = new TidelockLockRegistry(client, "/registry");
        CheckedRunnable<IOException> work = () -> {
            server.expireSession(client);
            throw new IOException("mine");
        };
        for (var failure : List.of(assertThrows(IOException.class, () -> registry.executeLocked(".", work)),
                assertThrows(IOException.class, () -> registry.executeLocked("..", LONG, work)))) {
            assertTrue(failure.getSuppressed()[0] instanceof TidelockException.LockLost);
        }
    }

    private static List<String> sortedText(Attributes attributes) {
        return attributes.asMap().entrySet().stream().map(Object::toString).sorted().toList();
    }

    private static List<String> metricLines(InMemoryMetricReader reader) {
        return reader.collectAllMetrics().stream()
                .filter(metric -> metric.getInstrumentationScopeInfo().getName().equals("tidelock"))
                .flatMap(metric -> metric.getData().getPoints().stream().map(point -> metric.getName() + " "
                        + metric.getUnit() + " " + sortedText(point.getAttributes()) + " "
                        + (point instanceof HistogramPointData h ? h.getCount() : ((LongPointData) point).getValue())))
                .sorted().toList();
    }

    @Test
    void theSdkReceivesMetricsAndChildSpans(TestServer server) throws InterruptedException {
        var reader = InMemoryMetricReader.create();
        var spans = InMemorySpanExporter.create();
        var openTelemetry = OpenTelemetrySdk.builder()
                .setMeterProvider(SdkMeterProvider.builder().registerMetricReader(reader).build())
                .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(spans))
                        .build()).build();
        var parent = openTelemetry.getTracer("test").spanBuilder("job").startSpan();
        try (var client = server.builder().telemetry(new TidelockTelemetry(openTelemetry)).connect()) {
            parent.storeInContext(io.opentelemetry.context.Context.root()).wrap(() -> {
                client.find("/missing");
                client.mutex("/lock").acquireAsync().join();
                client.tryLock("/lock");
            }).run();
            server.expireSession(client);
            eventually(() -> metricLines(reader).size() >= 6 && spans.getFinishedSpanItems().size() >= 6);
        }
        assertEquals(List.of("tidelock.client.request.duration s [error.type=no_node, rpc.method=get] 1",
                "tidelock.client.request.duration s [rpc.method=lock.acquire] 2",
                "tidelock.lock.hold.duration s [tidelock.lock.kind=lock] 1",
                "tidelock.lock.losses {loss} [error.type=session_expired, tidelock.lock.kind=lock] 1",
                "tidelock.lock.wait.duration s [error.type=taken, tidelock.lock.kind=lock] 1",
                "tidelock.lock.wait.duration s [tidelock.lock.kind=lock] 1"), metricLines(reader));
        spans.getFinishedSpanItems().forEach(one -> assertEquals(parent.getSpanContext(), one.getParentSpanContext()));
        assertEquals(List.of("tidelock.lock.hold [tidelock.lock.kind=lock, tidelock.path=/lock] UNSET",
                "tidelock.lock.wait [error.type=taken, tidelock.lock.kind=lock, tidelock.path=/lock] UNSET",
                "tidelock.lock.wait [tidelock.lock.kind=lock, tidelock.path=/lock] UNSET",
                "tidelock.request [error.type=no_node, rpc.method=get, tidelock.path=/missing] ERROR",
                "tidelock.request [rpc.method=lock.acquire, tidelock.path=/lock] UNSET",
                "tidelock.request [rpc.method=lock.acquire, tidelock.path=/lock] UNSET"),
                spans.getFinishedSpanItems().stream().map(span -> span.getName() + " "
                        + sortedText(span.getAttributes()) + " " + span.getStatus().getStatusCode()).sorted().toList());
    }
}
