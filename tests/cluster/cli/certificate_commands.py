"""certificate_commands.py -- what `tidelock cert` and `access refresh` print, write and reject.

Method: files in temporary directories, scripted servers for `cert show`, and one real server for
`access refresh`. tests/cluster/security checks how servers use these files.
"""
import json
import os
import re
import ssl
import subprocess
import sys
import time
from hashlib import sha256

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import FAILED, NOT_PERMITTED, OK, USAGE, answers, cli, fails, prints  # noqa: E402
from scripted_cluster import ScriptedCluster  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import TIDELOCK, begin, make_folder, rule, run, same  # noqa: E402

begin(120)


def read(name):
    with open(name, encoding="utf-8") as file:
        return file.read()


def write(name, text):
    with open(name, "w", encoding="utf-8") as file:
        file.write(text)


def certificates(text):
    return re.findall("-----BEGIN CERTIFICATE.*?END CERTIFICATE-----\n", text, re.S)


def fingerprint(pem):
    return sha256(ssl.PEM_cert_to_DER_cert(pem)).hexdigest()


def new_ca(*hosts):
    """Changes to a new directory with the files of a cluster, and returns its CA."""
    os.chdir(make_folder())
    same(cli("cert", "new", "prod", *hosts)[0], OK)
    return read("ca.pem")


def shown(*words):
    status, out, err = cli("-o", "json", "cert", "show", *words)
    return status, [json.loads(line) for line in out.splitlines()], err


@rule
def new_and_issue_name_their_files_and_accept_names_up_to_the_limits():
    os.chdir(make_folder())
    for name in ("", "a" * 65, "a\x7f", "a\tb"):
        fails(USAGE, "a cluster name must be", "cert", "new", name)
    same(answers("cert", "new", "!" + "~" * 63),
         {"ca_key": "ca.key", "server": "server.pem", "ca": "ca.pem"})
    same([read(name).endswith(read("ca.pem")) for name in ("ca.key", "server.pem")], [True] * 2)
    host = ".".join(["a" * 49] * 5) + "a"
    same(answers("cert", "issue", host), {"server": host + ".pem"})
    for rejected in (host + "a", "spiffe://a/b"):
        fails(USAGE, "is not a DNS name or an IP address", "cert", "issue", "b", rejected)
    prints("b.pem\n", "cert", "issue", "b", "c")
    os.unlink("ca.key")
    fails(FAILED, "run this command where", "cert", "issue", "c")
    os.rmdir(os.chdir(make_folder()) or os.getcwd())
    fails(FAILED, "ca.key: No such file", "cert", "new", "prod")


@rule
def show_describes_each_certificate_as_text_and_as_json():
    ca = new_ca("db1", "10.0.0.1")
    own = certificates(read("server.pem"))[0]
    write("own.pem", own)
    status, (leaf, root, alone), _ = shown("server.pem", "own.pem")
    same((status, dict(leaf, subject=None)),
         (OK, {"source": "server.pem", "role": "certificate", "fingerprint": fingerprint(own),
               "key": "ECDSA-256", "issuer": fingerprint(ca), "expires_ms": None, "subject": None,
               "names": ["tidelock:server:prod", "db1", "10.0.0.1"]}))
    same((root["role"], root["issuer"], root["names"]), ("root CA", fingerprint(ca), []))
    same(alone, dict(leaf, source="own.pem", issuer=None))

    def line(c):
        return "  %-15s  %.8s  issuer %-8.8s  expires never       ECDSA-256  %s\n" % (
            c["role"], c["fingerprint"], c["issuer"] or "unknown",
            "  ".join([c["subject"], *c["names"]]))
    prints("server.pem\n" + line(leaf) + line(root) + "own.pem\n" + line(alone),
           "cert", "show", "server.pem", "own.pem")


@rule
def show_prints_the_expiry_and_continues_after_a_bad_file():
    new_ca()
    subprocess.run("openssl req -x509 -newkey ed25519 -nodes -subj /CN=x -days 2 -keyout k -out x"
                   .split(), check=True, capture_output=True)
    end = subprocess.check_output("openssl x509 -in x -noout -enddate".split(), text=True)
    same(shown("x")[1][0]["expires_ms"], 1000 * ssl.cert_time_to_seconds(end.strip().split("=")[1]))
    assert re.search(r"expires 2\d+-\d+-\d+  ED25519    CN ?= ?x\n", cli("cert", "show", "x")[1])
    write("text", "text")
    for name, size in (("limit", 16 << 20), ("large", (16 << 20) + 1)):
        write(name, read("x"))
        os.truncate(name, size)
    assert "16 MiB" not in shown("limit")[2]
    for name, status, text in (("missing", FAILED, "cannot read missing: No such"),
                               (".", FAILED, "cannot read .: Is a directory"),
                               ("text", FAILED, "text: "), ("large", USAGE, "larger than 16 MiB")):
        got, rows, err = shown(name, "x")
        same((got, len(rows), text in err, err.count("\n")), (status, 1, True, 1), err)


@rule
def show_fails_unless_every_server_lists_its_certificates():
    ca, cluster = new_ca(), ScriptedCluster(2)
    own = certificates(read("server.pem"))[0]
    for second, status, count, text in (
            ({"certificate": own, "ca": ca}, OK, 4, ""),
            ({}, FAILED, 2, "server 2 does not use TLS"),
            ({"ca": ca, "members": 3}, FAILED, 3, "only 2 of 3 servers are listed")):
        cluster[1].results["certificates"] = {"node": 1, "members": 2, "certificate": own, "ca": ca}
        cluster[2].results["certificates"] = {"node": 2, **second}
        got, rows, err = shown("--servers", cluster.addresses)
        same((got, [row["source"] for row in rows], text in err),
             (status, ["server 1", "server 1", "server 2", "server 2"][:count], True), err)
    cluster.errors["certificates"] = ["not_permitted"] * 2
    fails(NOT_PERMITTED, "scripted", "cert", "show", "--servers", cluster.addresses)


@rule
def trust_counts_its_changes_and_replaces_only_files_that_change():
    first, second, own = new_ca(), new_ca(), new_ca()
    write("two", first + second)
    write("one", first)
    os.chmod("ca.pem", 0o640)
    os.symlink("ca.pem", "link")
    prints("link: 1 CA added, 0 removed\none: 0 CAs added, 0 removed\n",
           "cert", "trust", "one", "link", "one")
    same((read("ca.pem"), os.path.islink("link"), os.stat("link").st_mode & 0o777),
         (own + first, True, 0o640))
    inode = os.stat("two").st_ino
    prints("two: 0 CAs added, 0 removed\n", "cert", "trust", "one", "two")
    same(os.stat("two").st_ino, inode)
    same(answers("cert", "trust", "two", "ca.pem", "--only"),
         {"file": "ca.pem", "added": 1, "removed": 1})
    same(read("ca.pem"), first + second)


@rule
def trust_changes_no_file_unless_all_are_valid_and_stops_at_a_failure():
    other, own = new_ca(), new_ca()
    write("other", other)
    for words, text in ((("missing", "ca.pem"), "cannot read missing"),
                        (("other", "ca.pem", "missing"), "cannot read missing"),
                        (("other", "missing", "ca.pem"), "cannot read missing"),
                        (("other", "ca.pem", "server.pem", "--only"), "server.pem")):
        status, out, err = cli("cert", "trust", *words)
        same((status, out, text in err, err.splitlines()[1:], read("ca.pem")),
             (FAILED, "", True, ["tidelock: cert trust: no file was changed"], own), err)
    long = "x" * 255  # its temporary file gets too long a name
    write(long, own)
    fails(FAILED, "cannot create a temporary file", "cert", "trust", "other", long)
    status, out, err = cli("cert", "trust", "other", long, "ca.pem")
    same((status, out, "x failed, so the remaining files" in err, read("ca.pem")),
         (FAILED, "", True, own), err)


@rule
def refresh_rewrites_the_servers_and_cas_of_each_file_that_works():
    other, cluster = new_ca(), Secured(1)
    os.chdir(cluster.folder)
    cluster.add_user("ann")
    good, address = read("ann.access"), cluster.addresses[0]
    line = "servers = %s\n" % address
    write("ann.access",
          good.replace(line, line[:-1] + ", " + address.replace("127.0.0.1", "localhost")
                       + "\n") + other)
    same(answers("access", "refresh", "ann.access"),
         {"file": "ann.access", "servers": [address], "added": 0, "removed": 1})
    same(read("ann.access"), good)
    inode = os.stat("ann.access").st_ino
    report = "ann.access: servers %s; 0 CAs added, 0 removed\n" % address
    prints(report, "access", "refresh", "ann.access")
    same(os.stat("ann.access").st_ino, inode)

    write("ann.access", good.replace(line, ""))
    prints(report, "access", "refresh", "ann.access", "--servers", address)
    same(read("ann.access"), good.replace(line, "").replace("-----BEGIN", line + "-----BEGIN"))

    write("revoked", re.sub(r"key = ann\.\d+", "key = ann.999", good))
    os.chmod("revoked", 0o600)
    for name, status in (("missing", USAGE), ("revoked", FAILED)):
        got, out, err = cli("access", "refresh", name, "ann.access")
        same((got, out, err.splitlines()[1:]),
             (status, report, ["tidelock: access refresh: the access file %s was not updated"
                               % name]), err)


@rule
def doctor_warns_about_the_clients_certificate_30_days_before_it_expires():
    secured = Secured(1)
    os.chdir(secured.folder)
    secured.root().call("user.add", "ann", cert="ann", admin=True)
    write("empty.cnf", "[req]\ndistinguished_name=dn\n[dn]\n")
    lines = {31: "warn  %s in 30 days", 5: "warn  %s in 4 days", 4: "bad   %s in 3 days",
             2: "bad   %s in 1 day\n", 1: "bad   %s within 1 day\n"}
    for days in (32, *lines):
        subprocess.run(["openssl", "req", "-config", "empty.cnf", "-x509", "-newkey", "ed25519",
                        "-nodes", "-subj", "/CN=ann", "-days", str(days), "-keyout", "k", "-out",
                        "c", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext",
                        "subjectAltName=DNS:ann"], check=True, capture_output=True)
        write(f"{days}.pem", read("k") + read("c") + read("ca.pem"))
        os.chmod(f"{days}.pem", 0o600)
    time.sleep(1.1)  # so that less than a whole number of days is left

    def doctor(files, servers=secured.addresses[0]):
        return subprocess.run([TIDELOCK, "doctor", "--servers", servers], capture_output=True,
                              env=dict(os.environ, TIDELOCK_TLS=files), text=True,
                              check=False).stdout
    for days, line in lines.items():
        out = doctor(f"{days}.pem")
        assert line % f"this client's certificate in {days}.pem expires" in out, out
    for out in (doctor("32.pem"), doctor("1.pem", secured.socket_of(0)),
                doctor("", secured.socket_of(0))):
        assert out and "this client's certificate" not in out, out


run()
