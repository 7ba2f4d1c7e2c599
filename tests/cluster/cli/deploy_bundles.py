"""deploy_bundles.py -- the `deploy` commands derive the right bundles from a cluster's directory.

No server runs. docs/deploy_page.py installs bundles.
"""
import os
import re
import resource
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import CONFLICT, FAILED, OK, USAGE, answers, cli, fails  # noqa: E402
from tidelock import TIDELOCK, begin, make_folder, rule, run, same  # noqa: E402

begin(60)
os.chdir(make_folder())
NEW = ("deploy", "new", "prod", "10.0.0.1", "db2.example", "fd00::3")


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def files():
    return {name: read("prod/" + name) for name in os.listdir("prod")}


@rule
def mistaken_arguments_create_nothing():
    for words, part in ((("10.0.0.1", "10.0.0.2"), "cluster's name"),
                        (("../prod", "a"), "cluster's name"),
                        (("prod", "a:7400"), "without a port"),
                        (("prod", "a,b"), "one argument"),
                        (("prod", "root@a"), "not a DNS name"),
                        (("prod", "*.example"), "not a DNS name"),
                        (("prod", "10.0.0.300"), "not a DNS name"),
                        (("prod", "a", "b", "A"), "listed twice"),
                        (("prod", "fd00::1", "fd00:0::1"), "listed twice"),
                        (("prod", "0.0.0.0"), "cannot connect"),
                        (("prod", "::1"), "cannot connect"),
                        (("prod", "localhost"), "cannot connect"),
                        (("prod", "a", "--shared", "backup"), "full path"),
                        (("prod", "a", "--shared", "/my disk"), "full path"),
                        (("prod", "a", "--shared", "/home/backup"), "cannot write below")):
        fails(USAGE, part, "deploy", "new", *words)
    fails(USAGE, "pass the directory", "deploy", "add", "prod", "a")
    same(os.listdir("."), [], "the files")


@rule
def a_failed_write_leaves_no_file():
    def limit():  # the CA's files fit, and a bundle does not
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1900, 1900))
    done = subprocess.run([TIDELOCK, *NEW], preexec_fn=limit, capture_output=True, text=True,
                          check=False)
    same((done.returncode, ".bundle" in done.stderr), (FAILED, True), done.stderr)
    same(os.listdir("."), [], "the files")


@rule
def each_secret_is_in_one_private_file():
    bundles = answers(*NEW)["bundles"]
    same(bundles, ["prod/%s.bundle" % host for host in NEW[3:]], "the bundles")
    same([name for name in files() if os.stat("prod/" + name).st_mode & 0o077 and name != "ca.pem"],
         [], "files that others can read")
    secrets = [read("prod/admin.access").split("key = ")[1].split()[0].split(".")[2]]
    secrets += [read(path).split("BEGIN PRIVATE KEY-----")[1].split("-----")[0]
                for path in ["prod/ca.key", *bundles]]
    for secret in secrets:
        same(sum(secret in text for text in files().values()), 1, "copies of a secret")


@rule
def an_existing_directory_is_never_changed():
    before = files()
    same(cli(*NEW)[0], OK, "the same command")
    fails(CONFLICT, "will not be overwritten", *NEW[:-1])
    fails(CONFLICT, "will not be overwritten", *NEW, "--shared", "/backup")
    same(cli("deploy", "add", "prod", "10.0.0.1")[0], OK, "adding an initial host")
    same(files(), before, "the files")


@rule
def an_added_host_can_only_join():
    answers("deploy", "add", "prod", "db4")
    answers("deploy", "add", "prod", "db5", "--servers", "db4")
    same(setting("db4", "join"),
         "10.0.0.1:7400, db2.example:7400, db5:7400, [fd00::3]:7400", "join")
    assert "\njoin = db4:7400\n" in files()["db5.bundle"]
    for key in ("members", "bootstrap", "administrator"):
        assert "\n%s =" % key not in files()["db4.bundle"], key


def setting(host, key):
    found = re.findall(r"(?m)^%s = (.*)$" % key, read("prod/%s.bundle" % host))
    assert len(found) <= 1, found
    return "".join(found)


def append(name, text):
    with open("prod/" + name, "a", encoding="utf-8") as file:
        file.write(text)


@rule
def a_setting_of_a_host_overrides_that_of_the_cluster_and_keeps_the_key():
    key = read("prod/db4.bundle").split("-----BEGIN", 1)[1]
    append("cluster.conf", "zone = a\n")
    append("db4.conf", "zone = b\narchive =\n")
    answers("deploy", "update", "prod")
    same([setting("db4", "zone"), setting("db5", "zone"), setting("db4", "archive")],
         ["b", "a", ""], "the settings")
    assert read("prod/db4.bundle").endswith(key)


@rule
def only_a_change_to_a_host_raises_its_revision():
    before = {host: int(setting(host, "revision").split("=")[1]) for host in ("db4", "db5")}
    append("db4.conf", "audit = writes\n")
    answers("deploy", "restore", "prod")
    answers("deploy", "update", "prod")
    same(setting("db5", "revision"), "db5=%d" % before["db5"], "the other host's revision")
    assert int(setting("db4", "revision").split("=")[1]) > before["db4"]
    assert setting("db4", "revision") in setting("db5", "revisions").split()


@rule
def an_invalid_setting_changes_no_bundle():
    good = read("prod/db5.conf")
    for line, part in (("upload = cat", "set all of"), ("backup-every = 7m", "must divide"),
                       ("backup-keep = x", "backup-keep"), ("names = a b", "not a DNS name"),
                       ("backups = /var/lib//tidelock/./b", "must not contain each other"),
                       ("archive = /var/lib/", "must not contain each other"),
                       ("tls =", "setting `tls = /etc"), ("backups =", "setting `backups = "),
                       ("oops", "db5.conf, line")):
        append("db5.conf", line + "\n")
        append("db4.conf", "# a comment\n")
        before = files()
        fails(USAGE, part, "deploy", "update", "prod")
        same(files(), before, "the files")
        os.truncate("prod/db5.conf", len(good))


@rule
def after_a_replacement_no_bundle_can_create_a_cluster():
    answers("deploy", "replace", "prod", "db2.example", "db6")
    same([setting("db6", "replaces"), setting("10.0.0.1", "bootstrap")], ["db2.example:7401", ""],
         "the settings")
    assert "db2" not in read("prod/admin.access") + setting("10.0.0.1", "join")
    assert "BEGIN" not in read("prod/db2.example.bundle")
    fails(4, "not a host", "deploy", "replace", "prod", "db7", "db6")


@rule
def a_listed_host_is_not_taken_for_a_new_one():
    append("db5.conf", "advertise-peer = 10.0.0.5\n")
    answers("deploy", "update", "prod")
    before = files()
    for old, new in (("db4", "db5"), ("db4", "DB6"), ("db4", "fd00:0::3"), ("db2.example", "db4")):
        fails(CONFLICT, "already a host", "deploy", "replace", "prod", old, new)
    fails(CONFLICT, "address of the host db5", "deploy", "replace", "prod", "db4", "10.0.0.5")
    fails(CONFLICT, "address of the host db5", "deploy", "add", "prod", "10.0.0.5")
    fails(USAGE, "listed twice", "deploy", "restore", "prod", "db4", "db5", "db5")
    answers("deploy", "add", "prod", "fd00:0::3")
    answers("deploy", "replace", "prod", "db2.example", "db6")  # a repetition
    same(files(), before, "the files")


@rule
def the_ca_is_replaced_once_until_the_old_one_is_dropped():
    shutil.copy("prod/ca.key", "old.key")
    answers("deploy", "ca", "prod")
    before = files()
    fails(CONFLICT, "still trusts the previous one", "deploy", "ca", "prod")
    same(files(), before, "the files")
    assert read("prod/ca.pem") in read("prod/db4.bundle") and read("prod/ca.pem") not in read(
        "old.key")
    cli("cert", "trust", "--only", "prod/ca.pem", "prod/admin.access")
    answers("deploy", "ca", "prod")
    same(len(setting("db4", "retired-cas").split()), 2, "the retired CAs")
    os.replace("old.key", "prod/ca.key")
    fails(CONFLICT, "does not trust the CA", "deploy", "update", "prod")


@rule
def a_directory_without_host_files_keeps_the_edits_of_its_bundles():
    """Release 0.4.0 wrote such directories."""
    shutil.rmtree("prod")
    answers(*NEW)
    for host in NEW[3:]:
        os.remove("prod/%s.conf" % host)
    append("10.0.0.1.bundle", "zone = edited\n")
    append("cluster.conf", "log-level = warn\n")
    answers("deploy", "update", "prod")
    same([setting("10.0.0.1", key) for key in ("zone", "log-level", "id")], ["edited", "warn", "1"],
         "the settings")
    for host in NEW[3:]:
        os.remove("prod/%s.conf" % host)
        os.remove("prod/%s.bundle" % host)
    same(len(answers("deploy", "update", "prod")["bundles"]), 3, "the hosts of admin.access")


def begin_again(*hosts):
    shutil.rmtree("prod")
    same(cli("deploy", "new", "prod", *hosts)[0], OK, "a new directory")


@rule
def after_a_host_is_added_no_bundle_can_create_a_cluster():
    for hosts in ("a", "abc"):
        begin_again(*hosts)
        same(setting("a", "bootstrap"), "auto", "a new cluster")
        answers("deploy", "add", "prod", "d")
        for host in hosts:
            same([setting(host, key) for key in ("id", "members", "bootstrap")], [""] * 3, host)
            assert "d:7400" in setting(host, "join")


@rule
def a_replacement_inherits_what_the_replaced_host_had_to_remove():
    begin_again(*"abc")
    for old, new in ("ad", "de"):
        answers("deploy", "replace", "prod", old, new)
    same(setting("e", "replaces"), "d:7401, a:7401", "after two replacements")
    same(setting("a", "join"), "b:7400, c:7400, e:7400", "who confirms the first removal")
    with open("prod/a.conf", "w", encoding="utf-8"):  # like `deploy add`, which needs a server
        answers("deploy", "update", "prod")
    same(setting("e", "replaces"), "d:7401", "after a host has returned")


@rule
def a_replacement_can_join_through_the_host_that_it_replaces():
    begin_again("a")
    answers("deploy", "replace", "prod", "a", "b")
    same([setting("b", "join"), setting("a", "join")], ["a:7400", "b:7400"], "join")


@rule
def a_host_is_known_by_the_addresses_in_its_settings():
    for lines, peer in (("peer = 10.1.0.1:7501", "10.1.0.1:7501"),
                        ("peer = 10.1.0.1", "10.1.0.1:7401"),
                        ("peer = 0.0.0.0:7501", "10.0.0.1:7501"),
                        ("peer = 10.1.0.1\nadvertise-peer = [fd00::1]", "[fd00::1]:7401")):
        begin_again("10.0.0.1", "10.0.0.2")
        append("10.0.0.1.conf", lines + "\n")
        append("10.0.0.2.conf", "client = 0.0.0.0:7500, unix:/run/tidelock/client.sock\n")
        answers("deploy", "replace", "prod", "10.0.0.1", "c")
        same(setting("c", "replaces"), peer, lines)
        assert "0.0.0.0" not in (setting("10.0.0.1", "advertise-peer") or
                                 setting("10.0.0.1", "peer"))
        same(setting("10.0.0.1", "join"), "10.0.0.2:7500, c:7400", "join")


def applied(*words, failing=""):
    """The exit status of `deploy apply`, and the hosts that a stand-in for `ssh` was called for."""
    with open("ssh", "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\necho "${1#root@}" >>calls; [ "$1" != "root@%s" ] || exit 255\n'
                   % failing)
    os.chmod("ssh", 0o755)
    open("calls", "w", encoding="utf-8").close()
    done = subprocess.run([TIDELOCK, "deploy", "apply", "prod", *words], capture_output=True,
                          env={"PATH": os.getcwd()}, check=False)
    return done.returncode, "".join(read("calls").split())


@rule
def apply_chooses_the_order_stops_at_a_failure_and_erases_only_named_hosts():
    begin_again(*"abc")
    same(applied(failing="b"), (3, "ab"), "an unreachable host")
    answers("deploy", "replace", "prod", "a", "d")
    same([applied(), applied("d", "a"), applied("d", "x")], [(OK, "dbc"), (OK, "da"), (4, "")],
         "a replacement")
    fails(USAGE, "pass --accept-loss", "deploy", "recover", "prod", "c")
    answers("deploy", "recover", "prod", "c", "--accept-loss")
    append("cluster.conf", "zone = late\n")
    same([applied("c"), setting("c", "zone"), setting("c", "rebuild"), setting("b", "rebuild")],
         [(OK, "c"), "late", "recover", "join"], "an edit after the request")
    same([applied(failing="b"), setting("c", "rebuild")], [(3, "cb"), "recover"], "unfinished")
    same([applied(), setting("c", "rebuild")], [(OK, "cbdbcd"), ""], "a finished recovery")


@rule
def apply_sends_only_a_release_and_only_its_own_files():
    def sent():
        with open("ssh", "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\ncat >%s\n" % os.path.abspath("sent"))
        os.chmod("ssh", 0o755)
        subprocess.run(["home/bin/tidelock", "deploy", "apply", "prod", "a"], check=True,
                       env={"PATH": os.getcwd() + ":/usr/bin:/bin"}, capture_output=True)
        return subprocess.run(["tar", "-tf", "sent"], capture_output=True, text=True,
                              check=False).stdout.split()

    begin_again(*"abc")
    for directory in "bin", "lib/sysusers.d", "share", "private":
        os.makedirs("home/" + directory)
    shutil.copy(TIDELOCK, "home/bin")
    shutil.copy("/bin/true", "home/install.sh")
    same(sent(), [], "the files beside an unrelated install.sh")
    open("home/lib/sysusers.d/tidelock-server.conf", "w", encoding="utf-8").close()
    same({name.split("/")[0] for name in sent()}, {"a.bundle", "install.sh", "bin", "lib", "share"})


run()
