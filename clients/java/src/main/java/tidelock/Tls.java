package tidelock;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedKeyManager;

/** TLS 1.3 with the certificates of an access file. It neither uses nor changes the JVM's default trust store. */
final class Tls {
    private static final String SERVER_URI = "tidelock:server:";
    private static final String ALTERNATIVE_NAMES_OID = "2.5.29.17";
    private static final int DNS_NAME = 2;
    private static final int URI_NAME = 6;
    private static final int IP_NAME = 7;

    private final SSLContext context;
    private final String cluster;

    Tls(AccessFile file) {
        cluster = file.setting("cluster");
        X509Certificate own = file.privateKey == null ? null : ownCertificate(file);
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
            var trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(trusted);
            context = SSLContext.getInstance("TLSv1.3");
            context.init(own == null ? null : new KeyManager[] {new Identity(file.privateKey, chain(own, file))},
                    trust.getTrustManagers(), null);
        } catch (GeneralSecurityException | IOException e) {
            throw file.invalid("the certificates cannot be used: " + e.getMessage());
        }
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
        var socket = (SSLSocket) context.getSocketFactory().createSocket(plain, address.host(), address.port(), true);
        socket.setEnabledProtocols(new String[] {"TLSv1.3"});
        socket.startHandshake();
        try {
            checkServer((X509Certificate) socket.getSession().getPeerCertificates()[0], address.host());
        } catch (CertificateParsingException | InvalidNameException e) {
            throw new SSLPeerUnverifiedException("the names in the server's certificate cannot be parsed");
        }
        return socket;
    }

    private void checkServer(X509Certificate certificate, String host)
            throws IOException, CertificateParsingException, InvalidNameException {
        var roles = names(certificate, URI_NAME).stream().filter(uri -> uri.startsWith(SERVER_URI)).toList();
        if (roles.isEmpty() && !isValidFor(certificate, host)) {
            throw new SSLPeerUnverifiedException(String.format("the server's certificate is not valid for %s: "
                    + "connect with a host name that the certificate lists", host));
        }
        if (!roles.isEmpty() && cluster != null && !roles.contains(SERVER_URI + cluster)) {
            throw TidelockException.of("wrong_cluster", String.format(
                    "the server's certificate is for %s, but the access file is for cluster %s", roles, cluster));
        }
    }

    static boolean isValidFor(X509Certificate certificate, String host)
            throws IOException, CertificateParsingException, InvalidNameException {
        if (host.contains(":") || host.matches("\\d+(\\.\\d+){3}")) {
            for (String listed : names(certificate, IP_NAME)) {
                if (InetAddress.getByName(listed).equals(InetAddress.getByName(host))) { // literals need no lookup
                    return true;
                }
            }
        }
        var patterns = names(certificate, DNS_NAME);
        boolean unreadable = certificate.getSubjectAlternativeNames() == null
                && certificate.getExtensionValue(ALTERNATIVE_NAMES_OID) != null;
        if (patterns.isEmpty() && !unreadable) { // like OpenSSL, and therefore like the command line
            for (var part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                if (part.getType().equals("CN")) {
                    patterns.add(part.getValue().toString());
                }
            }
        }
        int dot = host.indexOf('.');
        boolean allowsWildcard = dot > 0 && host.indexOf('.', dot + 1) > 0 && !host.matches("[\\d.]+");
        return patterns.stream().anyMatch(pattern -> pattern.equalsIgnoreCase(host)
                || allowsWildcard && pattern.equalsIgnoreCase("*" + host.substring(dot)));
    }

    private static List<String> names(X509Certificate certificate, int type) throws CertificateParsingException {
        var names = new ArrayList<String>();
        var all = certificate.getSubjectAlternativeNames();
        for (List<?> name : all == null ? List.<List<?>>of() : all) {
            if (name.get(0).equals(type)) {
                names.add((String) name.get(1));
            }
        }
        return names;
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
