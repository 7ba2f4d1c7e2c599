package tidelock;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.Socket;
import java.nio.BufferUnderflowException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import javax.naming.InvalidNameException;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedKeyManager;

/** TLS 1.3 with the certificates of an access file. It neither uses nor changes the JVM's default trust store. */
final class Tls {
    private static final String SERVER_URI = "tidelock:server:";

    /** Matching a private key with its certificate costs more than a handshake. The reference retains no key. */
    private static volatile WeakReference<Tls> latest = new WeakReference<>(null);

    /** Everything that this object has taken from the file. */
    private final List<?> source;
    private final KeyManager[] identity;
    private final TrustManager[] trust;
    private final String cluster;
    private final X509Certificate own;

    /** Returns the configuration for a file, which is the previous one if the file's content is the same. */
    static Tls of(AccessFile file) {
        Tls tls = latest.get();
        if (tls == null || !tls.source.equals(sourceOf(file))) {
            tls = new Tls(file);
            latest = new WeakReference<>(tls);
        }
        return tls;
    }

    private static List<?> sourceOf(AccessFile file) {
        return Arrays.asList(file.setting("cluster"), file.certificates, file.privateKey);
    }

    private Tls(AccessFile file) {
        source = sourceOf(file);
        cluster = file.setting("cluster");
        own = file.privateKey == null ? null : ownCertificate(file);
        try {
            var trusted = KeyStore.getInstance("PKCS12");
            trusted.load(null, null);
            for (var certificate : file.certificates) {
                if (own == null || isSelfIssued(certificate)
                        || !certificate.equals(own) && certificate.getBasicConstraints() >= 0) {
                    trusted.setCertificateEntry("ca" + trusted.size(), certificate);
                }
            }
            if (trusted.size() == 0) {
                throw file.invalid("the CA certificate is missing: append the cluster's ca.pem to the file");
            }
            var factory = TrustManagerFactory.getInstance("PKIX");
            factory.init(trusted);
            trust = factory.getTrustManagers();
            identity = own == null ? null : new KeyManager[] {new Identity(file.privateKey, chain(own, file))};
        } catch (GeneralSecurityException | IOException e) {
            throw file.invalid("the certificates cannot be used: " + e.getMessage());
        }
    }

    /** Returns the user's certificate, or null. */
    X509Certificate certificate() {
        return own;
    }

    /** After a renewal, several certificates can match the key. The one that expires last is used. */
    private static X509Certificate ownCertificate(AccessFile file) {
        return file.certificates.stream().filter(one -> PrivateKeys.arePair(file.privateKey, one.getPublicKey()))
                .max(Comparator.comparing(X509Certificate::getNotAfter))
                .orElseThrow(() -> file.invalid("the private key matches none of the certificates"));
    }

    private static boolean isSelfIssued(X509Certificate certificate) {
        return certificate.getIssuerX500Principal().equals(certificate.getSubjectX500Principal());
    }

    private static List<X509Certificate> chain(X509Certificate own, AccessFile file) {
        var chain = new ArrayList<>(List.of(own));
        for (int i = 0; i < chain.size(); i++) {
            var issuer = chain.get(i).getIssuerX500Principal();
            for (var one : file.certificates) {
                if (one.getSubjectX500Principal().equals(issuer) && !isSelfIssued(one) && !chain.contains(one)) {
                    chain.add(one);
                }
            }
        }
        return chain;
    }

    /** Performs the handshake and verifies that the peer is a server of the cluster. */
    Socket secure(Socket plain, Address address) throws IOException {
        String serverName = address.host().replaceFirst("\\.$", "");
        var socket = (SSLSocket) newSocketFactory().createSocket(plain, serverName, address.port(), true);
        socket.setEnabledProtocols(new String[] {"TLSv1.3"});
        try {
            socket.startHandshake();
            checkServer((X509Certificate) socket.getSession().getPeerCertificates()[0], address.host());
        } catch (SSLHandshakeException e) {
            if (!(e.getCause() instanceof CertificateException)) {
                throw e;
            }
            Throwable reason = e;
            while (reason.getCause() != null) {
                reason = reason.getCause();
            }
            throw new SSLPeerUnverifiedException(
                    "the server's certificate is not trusted: " + e.getMessage() + " (" + reason + ")");
        } catch (InvalidNameException | BufferUnderflowException e) {
            throw new SSLPeerUnverifiedException("the names in the server's certificate cannot be parsed");
        }
        return socket;
    }

    /** A shared context could resume a TLS session, which skips the validation of the certificates. */
    private SSLSocketFactory newSocketFactory() throws SSLException {
        try {
            var context = SSLContext.getInstance("TLSv1.3");
            context.init(identity, trust, null);
            return context.getSocketFactory();
        } catch (GeneralSecurityException e) {
            throw new SSLException("this JVM cannot use TLS 1.3", e);
        }
    }

    private void checkServer(X509Certificate certificate, String host) throws IOException, InvalidNameException {
        var roles = CertificateNames.uris(certificate).stream().filter(uri -> uri.startsWith(SERVER_URI)).toList();
        if (roles.isEmpty() && !CertificateNames.isValidFor(certificate, host)) {
            throw new SSLPeerUnverifiedException(String.format("the server's certificate is not valid for %s: "
                    + "connect with a host name that the certificate lists", host));
        }
        if (!roles.isEmpty() && cluster != null && !roles.contains(SERVER_URI + cluster)) {
            throw TidelockException.of("wrong_cluster", String.format(
                    "the server's certificate is for %s, but the access file is for cluster %s", roles, cluster));
        }
    }

    /** Presents the user's certificate, whichever issuers the server lists. */
    private static final class Identity extends X509ExtendedKeyManager {
        private static final String ALIAS = "user";
        private final PrivateKey key;
        private final List<X509Certificate> chain;

        Identity(PrivateKey key, List<X509Certificate> chain) {
            this.key = key;
            this.chain = chain;
        }

        @Override
        public String chooseClientAlias(String[] keyTypes, Principal[] issuers, Socket socket) {
            return List.of(keyTypes).contains(key.getAlgorithm()) ? ALIAS : null;
        }

        @Override
        public String[] getClientAliases(String keyType, Principal[] issuers) {
            return new String[] {ALIAS};
        }

        @Override
        public X509Certificate[] getCertificateChain(String alias) {
            return chain.toArray(X509Certificate[]::new);
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return key;
        }

        @Override
        public String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
            return null;
        }

        @Override
        public String[] getServerAliases(String keyType, Principal[] issuers) {
            return null;
        }
    }
}
