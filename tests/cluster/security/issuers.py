"""issuers.py -- certificates as other issuers make them work, or are rejected with the reason.

Method: the `openssl` program issues a root, three intermediates and leaves of every key type.
One cluster runs with them; the other rules need only `tidelockd --check-config` and files.
"""
import json
import os
import subprocess
import sys
from typing import Any, Dict, List, Optional, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Server, begin, free_port, make_folder,  # noqa: E402
                      rule, run, same, wait_for)

begin(90)
folder = make_folder()
os.chdir(folder)
ENV = {k: v for k, v in os.environ.items()
       if not k.startswith("TIDELOCK_") or k == "TIDELOCK_IGNORE_DISTANCE"}
KEYS = {"rsa": ["rsa:2048"], "ecdsa": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
        "ed25519": ["ed25519"]}
CA = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"]
BY_ADDRESS = ["subjectAltName=IP:127.0.0.1,IP:::1", "extendedKeyUsage=serverAuth,clientAuth"]
CHAIN = ["third.crt", "first.crt", "second.crt"]


def call(*words: str, **env: str) -> Tuple[int, str]:
    done = subprocess.run(words, env={**ENV, **env}, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
    return done.returncode, done.stdout


def must(*words: str, **env: str) -> str:
    status, text = call(*words, **env)
    assert status == 0, (words, text)
    return text


def read(*names: str) -> str:
    return "".join(open(name, encoding="utf-8", newline="").read() for name in names)


def write(name: str, text: str) -> str:
    with open(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
        file.write(text.encode())
    return name


def issue(name: str, issuer: Optional[str], extensions: List[str], key: str = "ecdsa",
          days: int = 300) -> None:
    signer = ["-CA", issuer + ".crt", "-CAkey", issuer + ".key"] if issuer else []
    must("openssl", "req", "-config", "empty.cnf", "-x509", "-newkey", *KEYS[key], "-nodes",
         "-subj", "/CN=" + name, "-days", str(days), "-keyout", name + ".key", "-out",
         name + ".crt", *signer, *(word for e in extensions for word in ("-addext", e)))


def bundle(name: str) -> str:
    return write(name + ".pem", read(name + ".key", *CHAIN, name + ".crt", "root.crt"))


def shown(*files: str, **env: str) -> List[Dict[str, Any]]:
    text = must(TIDELOCK, "cert", "show", "-o", "json", *files, **env)
    return [json.loads(line) for line in text.splitlines()]


def check(tls: str, peers: str = "127.0.0.1") -> Tuple[int, str]:
    return call(TIDELOCKD, "--check-config", "--id", "1", "--data", "unused", "--members", members,
                "--access", "closed", "--tls", tls, *(["--tls-peers", peers] if peers else []))


def is_rejected(result: Tuple[int, str], reason: str) -> None:
    assert result[0] == 2 and reason in result[1], (reason, result)


write("empty.cnf", "[req]\ndistinguished_name=dn\n[dn]\n")
issue("root", None, CA)
issue("first", "root", CA, days=20)
issue("second", "first", CA, "ed25519")
issue("third", "second", CA)
issue("other", None, CA)
addresses = ["127.0.0.1:%d" % free_port() for _ in KEYS]
members = ",".join("%d=127.0.0.1:%d" % (i + 1, free_port()) for i in range(len(KEYS)))
ROOT = {"TIDELOCK_SERVERS": "unix:" + folder + "/rsa/admin.sock"}
servers: List[Server] = []


@rule
def servers_with_every_key_type_and_only_ip_addresses_form_a_cluster() -> None:
    for i, key in enumerate(KEYS):
        issue(key, "third", BY_ADDRESS, key)
        servers.append(Server("--id", str(i + 1), "--data", folder + "/" + key,
                              "--members", members, "--client", addresses[i], "--admin", "off",
                              "--access", "closed", "--tls", folder + "/" + bundle(key),
                              "--tls-peers", ["127.0.0.1", "0:0::1", "db.example, [::1]"][i]))
    wait_for(lambda: call(TIDELOCK, "user", "add", "ann", "--admin", **ROOT)[0] == 0, "a leader")
    wait_for(lambda: call(TIDELOCK, "cert", "show", "--access", "ann.access")[0] == 0, "all meet")


@rule
def a_client_that_trusts_only_the_root_reaches_every_server() -> None:
    must(TIDELOCK, "cert", "trust", "--only", "root.crt", "ann.access")
    same([c["subject"] for c in shown("ann.access")], ["CN=root"], "the trusted CAs")
    loaded = shown(TIDELOCK_ACCESS="ann.access")
    same(sorted(c["key"] for c in loaded if c["role"] == "certificate"),
         ["ECDSA-256", "ED25519", "RSA-2048"], "the keys of the servers")


@rule
def the_expiry_warning_covers_every_intermediate() -> None:
    status, text = check("ecdsa.pem")
    assert status == 0 and ("expires in 19 days" in text or "expires in 20 days" in text), text


def user_file(name: str, *certificates: str) -> str:
    return write(name + ".access", "servers = %s\n" % addresses[0] +
                 read(name + ".key", name + ".crt", *certificates))


@rule
def a_user_certificate_needs_only_the_ca_of_the_servers_in_its_file() -> None:
    issue("web", "third", ["subjectAltName=URI:spiffe://prod/web"], "ed25519")
    must(TIDELOCK, "user", "add", "web", "--admin", "--cert", "spiffe://prod/web", **ROOT)
    must(TIDELOCK, "get", "/", "--access", user_file("web", "root.crt"))


@rule
def doctor_warns_about_the_certificate_of_its_own_user() -> None:
    issue("brief", "root", ["subjectAltName=URI:spiffe://prod/web"], days=11)
    text = call(TIDELOCK, "doctor", "--access", user_file("brief", "root.crt"))[1]
    assert "warn  this client's certificate in brief.access expires in 1" in text, text
    text = call(TIDELOCK, "doctor", "--access", "ann.access")[1]
    assert "run version" in text and "this client's certificate" not in text, text


@rule
def a_user_certificate_with_only_a_common_name_is_told_what_it_lacks() -> None:
    issue("billing", "third", [])
    must(TIDELOCK, "user", "add", "billing", "--admin", "--cert", "billing", **ROOT)
    status, text = call(TIDELOCK, "get", "/", "--access", user_file("billing", *CHAIN, "root.crt"))
    assert status == 6 and "subject alternative name" in text, text


@rule
def a_bundle_saved_on_windows_or_pasted_gives_the_same_certificates() -> None:
    parts = [read(name) for name in ("rsa.key", "rsa.crt", *CHAIN, "root.crt")]
    forms = ["".join("\ufeff" + part.replace("\n", "\r\n") for part in parts),
             "".join(part.replace("\n", "\r") for part in parts),
             "".join(part.rstrip() for part in parts),
             "".join("\u00a0 \t" + line + " \n" for part in parts for line in part.splitlines()),
             "".join("Bag Attributes\nsubject=CN = x\n" + part for part in parts) +
             "".join("# " + line for line in read("other.crt").splitlines(True))]
    wanted = shown(write("form.pem", "".join(parts)))
    same(len(wanted), 5, "certificates")
    for form in forms:
        same(shown(write("form.pem", form)), wanted, repr(form[:40]))
        same(check("form.pem")[0], 0, repr(form[:40]))


@rule
def other_formats_are_named() -> None:
    must("openssl", "pkcs12", "-export", "-inkey", "rsa.key", "-in", "rsa.crt", "-passout", "pass:",
         "-out", "rsa.pfx")
    must("openssl", "crl2pkcs7", "-nocrl", "-certfile", "rsa.crt", "-out", "rsa.p7b")
    with open("appended.pem", "wb") as file:
        file.write(read("rsa.pem").encode() + read("other.crt").encode("utf-16-le"))
    is_rejected(check("rsa.pfx"), "PKCS#12")
    is_rejected(check(write("mixed.pem", read("rsa.key", "rsa.p7b", "root.crt"))), "PKCS#7")
    is_rejected(check("appended.pem"), "UTF-16")


@rule
def a_certificate_that_can_never_work_is_rejected_with_the_reason() -> None:
    for name, extensions, reason in (
            ("website", [BY_ADDRESS[0], "extendedKeyUsage=serverAuth"], "clientAuth"),
            ("person", [BY_ADDRESS[0], "extendedKeyUsage=clientAuth"], "usage serverAuth"),
            ("nameless", [], "no subject alternative name")):
        issue(name, "third", extensions)
        is_rejected(check(bundle(name)), reason)
    is_rejected(check("rsa.pem", peers=""), "tls-peers is required with a certificate from")


@rule
def a_peer_name_that_can_never_match_is_rejected() -> None:
    for name in ("10.0.0.1:7401", "db:7401", "10.0.0.0/24", "db*.example", "*", "DNS:db"):
        is_rejected(check("rsa.pem", "127.0.0.1," + name), "'%s' can never match" % name)
    assert "matches none of the names in this server's" in check("rsa.pem", "*.0.0.1")[1]


@rule
def the_ca_of_a_files_own_certificate_cannot_be_removed() -> None:
    before = read("web.access", "ann.access")
    status, text = call(TIDELOCK, "cert", "trust", "--only", "other.crt", "ann.access", "rsa.pem")
    assert status == 1 and "cannot remove the old CA" in text, text
    assert "no file was changed" in text, text
    same(read("web.access", "ann.access"), before, "the other files")


@rule
def trusting_a_ca_copies_no_key_and_keeps_the_intermediates() -> None:
    wanted = read("ecdsa.pem")
    write("copy.pem", wanted)
    must(TIDELOCK, "cert", "trust", write("secret.pem", read("other.key", "other.crt")), "copy.pem")
    same(read("copy.pem"), wanted + read("other.crt"), "with both CAs")
    must(TIDELOCK, "cert", "trust", "--only", "root.crt", "copy.pem")
    same((read("copy.pem"), os.stat("copy.pem").st_mode & 0o777), (wanted, 0o600), "with one CA")


@rule
def a_refresh_replaces_addresses_and_cas_and_needs_no_permission() -> None:
    must(TIDELOCK, "user", "add", "guest", **ROOT)
    key = next(line for line in read("guest.access").splitlines(True) if line.startswith("key"))
    write("guest.access", "# mine\nServers = '127.0.0.1:%d'\n" % free_port() + key +
          read("other.crt", "root.crt"))
    must(TIDELOCK, "access", "refresh", "guest.access", "--servers", addresses[1])
    same(read("guest.access").split("-----")[0],
         "# mine\nservers = %s\n%s" % (", ".join(addresses), key), "the settings")
    same(sorted(c["subject"] for c in shown("guest.access")),
         ["CN=first", "CN=root", "CN=second", "CN=third"], "the CAs")


def tails() -> None:
    for server in servers:
        print("# " + server.text()[-1000:].replace("\n", "\n# "))


run(tails)
