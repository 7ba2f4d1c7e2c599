"""deploy_bundles.py -- `deploy new` and `deploy add` write all files or none, and replace none.

No server runs. docs/deploy_page.py installs bundles.
"""
import os
import resource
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
    assert "\njoin = 10.0.0.1:7400, db2.example:7400, [fd00::3]:7400\n" in files()["db4.bundle"]
    assert "\njoin = db4:7400\n" in files()["db5.bundle"]
    for key in ("members", "bootstrap", "administrator"):
        assert "\n%s =" % key not in files()["db4.bundle"], key


run()
