package tidelock;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;

/** The names in a certificate. The JDK would discard all of them if a cluster's name is not valid in a URI. */
final class CertificateNames {
    private static final String ALTERNATIVE_NAMES_OID = "2.5.29.17";
    private static final int DNS_TAG = 0x82;
    private static final int URI_TAG = 0x86;
    private static final int IP_TAG = 0x87;
    /** The star is at the start or the end of the first label, and there are at least two labels. */
    private static final Pattern WILDCARD = Pattern.compile("(?:\\*[a-z0-9-]*|[a-z0-9-]+\\*)(?:\\.[a-z0-9-]+)+");

    private CertificateNames() { }

    static List<String> uris(X509Certificate certificate) {
        return texts(certificate, URI_TAG);
    }

    /** Applies the rules that all libraries and the command line share. */
    static boolean isValidFor(X509Certificate certificate, String name) throws IOException, InvalidNameException {
        String host = name.replaceFirst("\\.$", "").toLowerCase(Locale.ROOT);
        boolean isAddress = host.contains(":") || host.matches("\\d+(\\.\\d+){3}");
        for (byte[] listed : entries(certificate, IP_TAG)) {
            if (isAddress && InetAddress.getByAddress(listed).equals(InetAddress.getByName(host))) { // no lookup
                return true;
            }
        }
        var patterns = new ArrayList<>(texts(certificate, DNS_TAG));
        if (patterns.isEmpty()) {
            for (var part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                if (part.getType().equals("CN")) {
                    patterns.add(part.getValue().toString());
                }
            }
        }
        return patterns.stream().map(pattern -> pattern.toLowerCase(Locale.ROOT))
                .anyMatch(pattern -> pattern.equals(host) || !isAddress && matchesWildcard(pattern, host));
    }

    private static boolean matchesWildcard(String pattern, String host) {
        if (!WILDCARD.matcher(pattern).matches()) {
            return false;
        }
        String star = pattern.startsWith("*.") ? "[a-z0-9-]+" : "[a-z0-9-]*";
        return host.matches(pattern.replace(".", "\\.").replace("*", star))
                && (pattern.startsWith("*.") || !host.startsWith("xn--"));
    }

    private static List<String> texts(X509Certificate certificate, int tag) {
        return entries(certificate, tag).stream().map(bytes -> new String(bytes, StandardCharsets.UTF_8)).toList();
    }

    private static List<byte[]> entries(X509Certificate certificate, int tag) {
        var found = new ArrayList<byte[]>();
        byte[] extension = certificate.getExtensionValue(ALTERNATIVE_NAMES_OID);
        if (extension == null) {
            return found;
        }
        var names = ByteBuffer.wrap(content(ByteBuffer.wrap(content(ByteBuffer.wrap(extension)))));
        while (names.hasRemaining()) {
            boolean matches = (names.get(names.position()) & 0xff) == tag;
            byte[] name = content(names);
            if (matches) {
                found.add(name);
            }
        }
        return found;
    }

    /** Consumes one DER element. */
    private static byte[] content(ByteBuffer in) {
        in.get();
        byte[] content = new byte[PrivateKeys.length(in)];
        in.get(content);
        return content;
    }
}
