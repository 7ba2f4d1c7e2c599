package tidelock.junit;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import tidelock.Tidelock;

/**
 * Supplies JUnit 5 tests with parameters of the types {@link TestServer} and {@link Tidelock}.
 *
 * <pre>
 * &#64;ExtendWith(TidelockExtension.class)
 * class ReportTest {
 *     &#64;Test
 *     void stopsWhenTheLockIsLost(TestServer server, Tidelock client) {
 *         var lock = client.lock("/locks/report");
 *         server.expireSession(client);
 *         assertFalse(lock.held());
 *     }
 * }
 * </pre>
 *
 * <p>Each test gets its own empty server, unless a {@code BeforeAll} method has requested one for the whole class.
 * If {@code TIDELOCK_TEST_SERVER} is set, all tests share the running server at that address.
 * Each {@code Tidelock} parameter is a separate client. The extension closes the clients and the server.
 */
@SuppressWarnings("exports") // JUnit is not a transitive requirement, or every application would need it to compile
public final class TidelockExtension implements ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(TidelockExtension.class);

    /** JUnit closes a CloseableResource before version 5.13, and an AutoCloseable from then on. */
    @SuppressWarnings("deprecation")
    private record Resource<T>(T value, Runnable closer)
            implements ExtensionContext.Store.CloseableResource, AutoCloseable {
        @Override
        public void close() {
            closer.run();
        }
    }

    /** Creates the extension. */
    public TidelockExtension() { }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == TestServer.class || type == Tidelock.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        var store = context.getStore(NAMESPACE);
        var server = (TestServer) store.getOrComputeIfAbsent(TestServer.class, key -> {
            var started = TestServer.start();
            return new Resource<>(started, started::close);
        }, Resource.class).value();
        if (parameter.getParameter().getType() == TestServer.class) {
            return server;
        }
        var client = server.builder().connect();
        store.put(client, new Resource<>(client, client::close));
        return client;
    }
}
