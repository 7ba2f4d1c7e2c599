package tidelock;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.interfaces.RSAKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.HexFormat;
import java.util.List;

/** Parses private keys. The JDK reads only PKCS#8, so the traditional RSA and EC forms are wrapped in it. */
final class PrivateKeys {
    private static final int SEQUENCE = 0x30;
    private static final int OCTET_STRING = 0x04;
    private static final int EC_PARAMETERS = 0xa0;
    private static final byte[] VERSION_0 = HexFormat.of().parseHex("020100");
    private static final byte[] RSA_ALGORITHM = HexFormat.of().parseHex("06092a864886f70d0101010500");
    private static final byte[] EC_ALGORITHM = HexFormat.of().parseHex("06072a8648ce3d0201");

    private PrivateKeys() { }

    static PrivateKey parse(String label, byte[] der) throws GeneralSecurityException {
        var spec = new PKCS8EncodedKeySpec(switch (label) {
            case "RSA PRIVATE KEY" -> pkcs8(element(SEQUENCE, RSA_ALGORITHM), der);
            case "EC PRIVATE KEY" -> pkcs8(element(SEQUENCE, EC_ALGORITHM, curve(der)), der);
            default -> der;
        });
        var failure = new InvalidKeySpecException("the private key uses an unsupported algorithm");
        for (String algorithm : List.of("EC", "RSA", "EdDSA", "RSASSA-PSS")) {
            try {
                return KeyFactory.getInstance(algorithm).generatePrivate(spec);
            } catch (InvalidKeySpecException e) {
                failure.addSuppressed(e);
            }
        }
        throw failure;
    }

    static boolean arePair(PrivateKey key, PublicKey candidate) {
        if (key instanceof RSAKey rsa) {
            return candidate instanceof RSAKey other && rsa.getModulus().equals(other.getModulus());
        }
        try {
            var signature = Signature.getInstance(key.getAlgorithm().equals("EC") ? "SHA256withECDSA" : "EdDSA");
            signature.initSign(key);
            signature.update(VERSION_0);
            byte[] signed = signature.sign();
            signature.initVerify(candidate);
            signature.update(VERSION_0);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false; // the candidate uses another algorithm or curve
        }
    }

    private static byte[] pkcs8(byte[] algorithm, byte[] key) {
        return element(SEQUENCE, VERSION_0, algorithm, element(OCTET_STRING, key));
    }

    /** Returns the curve's identifier from an ECPrivateKey structure (RFC 5915). */
    private static byte[] curve(byte[] der) throws InvalidKeySpecException {
        try {
            var in = ByteBuffer.wrap(der).position(1);
            length(in);
            while (true) {
                int tag = in.get() & 0xff;
                byte[] content = new byte[length(in)];
                in.get(content);
                if (tag == EC_PARAMETERS) {
                    return content;
                }
            }
        } catch (RuntimeException e) {
            throw new InvalidKeySpecException("the EC private key does not specify a named curve", e);
        }
    }

    static int length(ByteBuffer in) {
        int first = in.get() & 0xff;
        return first == 0x81 ? in.get() & 0xff : first == 0x82 ? in.getShort() & 0xffff : first;
    }

    private static byte[] element(int tag, byte[]... parts) {
        var content = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            content.writeBytes(part);
        }
        var out = new ByteArrayOutputStream();
        out.write(tag);
        if (content.size() > 0xff) {
            out.write(0x82);
            out.write(content.size() >> 8);
        } else if (content.size() > 0x7f) {
            out.write(0x81);
        }
        out.write(content.size());
        out.writeBytes(content.toByteArray());
        return out.toByteArray();
    }
}
