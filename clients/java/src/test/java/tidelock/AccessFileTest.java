package tidelock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static tidelock.Support.PATIENCE;
import static tidelock.Support.assertFails;
import static tidelock.Support.next;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tidelock.junit.TestServer;

@Tag("server")
class AccessFileTest {
    @TempDir
    private static Path directory;

    private static void openssl(String arguments) throws IOException, InterruptedException {
        var process = new ProcessBuilder(("openssl " + arguments).split(" ")).directory(directory.toFile())
                .redirectErrorStream(true).start();
        var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertEquals(0, process.waitFor(), output);
    }

    private static void issue(String name, String algorithm, String names) throws IOException, InterruptedException {
        openssl("req -x509 -nodes -days 2 -newkey " + algorithm + " -subj /CN=" + name + " -keyout " + name
                + ".key -out " + name + ".crt" + (names == null ? "" : " -CA ca.crt -CAkey ca.key -addext "
                + "basicConstraints=CA:FALSE -addext subjectAltName=" + names));
    }

    private static String concatenate(String... names) throws IOException {
        var text = new StringBuilder();
        for (String name : names) {
            text.append("\ufeff# f\u00fcr ").append(name).append('\n')
                    .append(Files.readString(directory.resolve(name)));
        }
        return save(text.toString().replace("\n", "\r\n").getBytes(StandardCharsets.UTF_8));
    }

    private static String save(byte[] content) throws IOException {
        return Files.write(Files.createTempFile(directory, "", ".access"), content).toString();
    }

    private static void assertRejected(String file, String expected) {
        String message = assertFails("config",
                () -> Tidelock.builder().plaintext().servers("127.0.0.1:1").access(file).connect()).getMessage();
        assertTrue(message.contains(expected), message);
        assertFalse(message.contains("SECRET-TEXT"), message);
    }

    private static TestServer closedServer() {
        return TestServer.start("--tls", directory + "/server.key," + directory + "/server.crt,"
                + directory + "/ca.crt", "--tls-peers", "localhost", "--access", "closed");
    }

    /** The first TLS handshake of a process can take seconds. */
    private static TidelockBuilder patient(TestServer server) {
        return server.builder().session(PATIENCE).connectTimeout(PATIENCE);
    }

    @BeforeAll
    static void issueCertificates() throws IOException, InterruptedException {
        issue("ca", "ec -pkeyopt ec_paramgen_curve:P-256", null);
        issue("server", "ed25519", "DNS:LocalHost,DNS:*.db.example,IP:127.0.0.1,IP:::1,email:other.example");
    }

    @Test
    void everyKindOfUserKeyAuthenticates() throws IOException, InterruptedException {
        issue("ec", "ec -pkeyopt ec_paramgen_curve:P-384", "URI:spiffe://prod/web");
        issue("rsa", "rsa:2048", "URI:spiffe://prod/web");
        issue("ed", "ed25519", "URI:spiffe://prod/web");
        openssl("pkey -traditional -in ec.key -out ec.old");
        openssl("pkey -traditional -in rsa.key -out rsa.old");
        try (var server = closedServer(); var admin = server.admin().connect()) {
            admin.write("user.add", List.of("web"), Map.of("cert", "spiffe://prod/web", "admin", true));
            for (String key : List.of("ec.key", "ec.old", "rsa.key", "rsa.old", "ed.key")) {
                String file = concatenate("ca.crt", "rsa.crt", key, "ed.crt", "ec.crt");
                try (var client = patient(server).access(file).connect()) {
                    client.create("/" + key, "");
                }
            }
        }
    }

    @Test
    void aDeniedFollowerNamesThePermissionAndStartsWhenItIsGranted() throws IOException, InterruptedException {
        issue("reader", "ed25519", "URI:spiffe://prod/reader");
        try (var server = closedServer(); var admin = server.admin().connect()) {
            admin.write("user.add", List.of("reader"), Map.of("cert", "spiffe://prod/reader"));
            admin.config("/config").put("blue");
            try (var client = patient(server).access(concatenate("ca.crt", "reader.crt", "reader.key")).connect()) {
                String message = assertFails("not_permitted", client.config("/config")::get).getMessage();
                assertTrue(message.endsWith("\"config\" permission on /config"), message);
                admin.write("user.allow", List.of("reader", "config /config"));
                var seen = new LinkedBlockingQueue<String>();
                client.config("/config").follow(one -> seen.add(one.text())).onError(e -> seen.add(e.getMessage()));
                message = next(seen);
                assertTrue(message.endsWith("\"read\" permission on /config"), message);
                admin.write("user.allow", List.of("reader", "read /config"));
                assertEquals("blue", next(seen));
                admin.config("/config").put("red");
                assertEquals("red", next(seen));
            }
        }
    }

    @Test
    void credentialsFromMemoryOutlastAFailureOfTheirSupplier() throws IOException, InterruptedException {
        issue("memory", "ed25519", "URI:spiffe://prod/memory");
        String text = Files.readString(Path.of(concatenate("ca.crt", "memory.crt", "memory.key")));
        var loads = new AtomicInteger();
        Supplier<String> once = () -> Optional.of(text).filter(any -> loads.getAndIncrement() == 0).orElseThrow();
        try (var server = closedServer(); var admin = server.admin().connect()) {
            admin.write("user.add", List.of("memory"), Map.of("cert", "spiffe://prod/memory", "admin", true));
            try (var client = patient(server).access("/missing").credentials(once).connect()) {
                server.restart();
                client.create("/after", "");
                assertTrue(loads.get() > 1);
            }
            assertFails("config", server.builder().credentials(once)::connect);
            String message = assertFails("config", server.builder().credentials(text, "key = SECRET-TEXT")::connect)
                    .getMessage();
            assertTrue(message.contains("credentials()") && !message.contains("SECRET-TEXT"), message);
        }
        assertRejected("key = a.1.SECRET-TEXT\n", "credentials()");
    }

    @Test
    void aChangedFileDoesNotGetThePreviousTlsConfiguration() throws IOException, InterruptedException {
        issue("user", "ed25519", "URI:spiffe://prod/user");
        issue("stranger", "ed25519", null);
        var original = new AccessFile();
        original.read(concatenate("ca.crt", "user.crt", "user.key"));
        var changed = new AccessFile();
        changed.read(concatenate("stranger.crt", "user.crt", "user.key"));
        assertNotSame(Tls.of(original), Tls.of(changed));
        changed = new AccessFile();
        changed.read(concatenate("ca.crt", "user.crt", "user.key"));
        changed.readCredentials("cluster = other");
        assertNotSame(Tls.of(original), Tls.of(changed));
        var previous = Tls.of(original);
        assertRejected(concatenate("ca.crt", "user.crt", "stranger.key"), "matches none");
        Reference.reachabilityFence(previous);
    }

    @Test
    void hostsAreMatchedByNamesOfTheirOwnKind() throws Exception {
        var file = new AccessFile();
        file.read(concatenate("server.crt"));
        for (String host : List.of("localhost", "a.DB.example", "127.0.0.1", "::1")) {
            assertTrue(CertificateNames.isValidFor(file.certificates.get(0), host), host);
        }
        for (String host : List.of("server", "db.example", "a.b.db.example", "127.0.0.2", "other.example")) {
            assertFalse(CertificateNames.isValidFor(file.certificates.get(0), host), host);
        }
    }

    @Test
    void anUnusableFileIsExplained() throws IOException, InterruptedException {
        String ca = Files.readString(directory.resolve("ca.crt"));
        openssl("pkcs12 -export -passout pass: -in server.crt -inkey server.key -out server.p12");
        openssl("crl2pkcs7 -nocrl -certfile ca.crt -out ca.p7b");
        openssl("pkey -aes128 -passout pass:word -in server.key -out encrypted.key");
        assertRejected(save(ca.getBytes(StandardCharsets.UTF_16)), "UTF-16");
        assertRejected(save(ca.getBytes(StandardCharsets.UTF_16LE)), "UTF-16");
        assertRejected(directory + "/server.p12", "PKCS#12");
        assertRejected(directory + "/ca.p7b", "PKCS#7");
        assertRejected(concatenate("ca.crt", "server.crt", "encrypted.key"), "passphrase");
        assertRejected(concatenate("ca.crt", "server.key"), "matches none");
        assertRejected(concatenate("server.crt", "server.key"), "CA certificate is missing");
        assertRejected(save(ca.substring(0, 200).getBytes(StandardCharsets.UTF_8)), "middle of a PEM block");
        assertRejected(save((ca + "key = SECRET-TEXT\n").getBytes(StandardCharsets.UTF_8)), "key is incomplete");
        assertRejected(save("key = a.1.SECRET-TEXT\n".getBytes(StandardCharsets.UTF_8)), "CA certificate is missing");
        assertRejected(directory.toString(), "regular file");
    }
}
