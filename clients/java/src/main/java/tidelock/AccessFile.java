package tidelock;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The settings, certificates and private key of access files and PEM files. Errors never quote their content. */
final class AccessFile {
    private static final int BYTES_MAX = 16 << 20;
    private static final String NOT_TEXT =
            "the file is not UTF-8 text: save UTF-16 as UTF-8, and convert DER, PKCS#7 or PKCS#12 to PEM with openssl";
    private static final Pattern BLOCK =
            Pattern.compile("-----BEGIN ([A-Z0-9 #]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);
    private static final List<String> SETTINGS = List.of("cluster", "servers", "key");
    private static final Pattern QUOTED = Pattern.compile("(?:\"([^\"]*)\"|'([^']*)')\\s*(?:#.*)?");
    private static final Pattern USER_KEY = Pattern.compile("[!-~&&[^.]]+\\.[!-~&&[^.]]+\\.[!-~]+");

    final List<X509Certificate> certificates = new ArrayList<>();
    PrivateKey privateKey;
    private final Map<String, String> settings = new HashMap<>();
    private String name;

    /** Returns the value of cluster, servers or key, or null. */
    String setting(String setting) {
        return settings.get(setting);
    }

    /** Returns the name of the file that was read last. */
    String name() {
        return name;
    }

    /** Adds the content of one file. */
    void read(String file) {
        if (file.contains("\n") || file.contains("-----BEGIN")) { // other errors would quote it
            throw TidelockException.of("config",
                    "access() and TIDELOCK_ACCESS take a path: pass the text of an access file to credentials()");
        }
        name = file;
        parse(load(file));
    }

    /** Adds the content of a file that the application has in memory. */
    void readCredentials(String text) {
        name = "credentials()";
        parse(text);
    }

    private void parse(String content) {
        if (content.indexOf(0) >= 0) {
            throw invalid(NOT_TEXT);
        }
        // A certificate in a comment must not be trusted.
        String text = content.replace("\ufeff", "").replace('\u00a0', ' ').lines().map(String::strip)
                .filter(line -> !line.startsWith("#") && !line.startsWith(";")).collect(Collectors.joining("\n"));
        var blocks = BLOCK.matcher(text);
        while (blocks.find()) {
            readBlock(blocks.group(1), blocks.group(2));
        }
        String outside = blocks.replaceAll("\n");
        if (outside.lines().anyMatch(line -> line.strip().startsWith("-----BEGIN "))) {
            throw invalid("the file ends in the middle of a PEM block: copy the whole file");
        }
        if (outside.contains("-----END ")) {
            throw invalid("a PEM END line has no matching BEGIN line: copy or remove the whole block");
        }
        outside.lines().map(line -> line.split("=", 2)).filter(parts -> parts.length == 2)
                .forEach(parts -> readSetting(parts[0].strip().toLowerCase(Locale.ROOT), parts[1].strip()));
        if (settings.containsKey("key") && !USER_KEY.matcher(settings.get("key")).matches()) {
            throw invalid("the access key is incomplete: it must have the form NAME.NUMBER.SECRET, on one line");
        }
    }

    private void readSetting(String setting, String value) {
        if (!SETTINGS.contains(setting)) {
            for (String meant : SETTINGS) {
                if (isTypo(setting, meant)) {
                    throw invalid(String.format("unknown setting '%s'; did you mean %s?", setting, meant));
                }
            }
            return;
        }
        var quoted = QUOTED.matcher(value);
        if (quoted.matches()) {
            settings.put(setting, quoted.group(value.startsWith("\"") ? 1 : 2));
        } else if (value.startsWith("\"") || value.startsWith("'")) {
            throw invalid(String.format(
                    "the value of %s has no closing quote, or the closing quote is followed by text that is not "
                            + "a # comment", setting));
        } else {
            settings.put(setting, value.split("(^|\\s)#", 2)[0].strip());
        }
    }

    /** Whether one character was added, omitted or replaced, or two were swapped. */
    private static boolean isTypo(String word, String meant) {
        if (word.isEmpty() || meant.isEmpty()) {
            return word.length() + meant.length() <= 1;
        }
        String wordRest = word.substring(1);
        String meantRest = meant.substring(1);
        if (word.charAt(0) == meant.charAt(0)) {
            return isTypo(wordRest, meantRest);
        }
        return word.equals(meantRest) || wordRest.equals(meantRest) || wordRest.equals(meant)
                || meant.length() >= 2 && word.equals("" + meant.charAt(1) + meant.charAt(0) + meant.substring(2));
    }

    /** Returns an error about the file that was read last. */
    TidelockException invalid(String problem) {
        return TidelockException.of("config", name + ": " + problem);
    }

    private String load(String file) {
        try {
            var path = Path.of(file);
            if (!Files.isRegularFile(path)) { // opening a pipe could block
                throw invalid(Files.exists(path)
                        ? "the file must be a regular file, because the client rereads it for each connection"
                        : "the file does not exist, or its directory is not accessible");
            }
            if (Files.size(path) > BYTES_MAX) {
                throw invalid("the file is larger than 16 MiB, which is too large for an access file or a PEM file: "
                        + "check the path");
            }
            return Files.readString(path);
        } catch (CharacterCodingException e) {
            throw invalid(NOT_TEXT);
        } catch (IOException | InvalidPathException e) {
            throw invalid("the file cannot be read: " + e);
        }
    }

    private void readBlock(String label, String body) {
        if (label.equals("PKCS7")) {
            throw invalid("the file is in PKCS#7 format: convert it to PEM with `openssl pkcs7 -print_certs`");
        }
        try {
            if (label.endsWith("CERTIFICATE")) {
                var der = new ByteArrayInputStream(base64(body));
                certificates.add((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(der));
            } else if (label.endsWith("PRIVATE KEY")) {
                if (label.startsWith("ENCRYPTED") || body.contains("Proc-Type:")) {
                    throw invalid("the private key is protected by a passphrase: remove it with `openssl pkey`");
                }
                if (privateKey != null) {
                    throw invalid("more than one private key found: keep only one");
                }
                privateKey = PrivateKeys.parse(label, base64(body));
            }
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw invalid(String.format("the PEM block %s is damaged or uses an unsupported algorithm", label));
        }
    }

    private static byte[] base64(String body) {
        return Base64.getDecoder().decode(body.replaceAll("\\s", ""));
    }
}
