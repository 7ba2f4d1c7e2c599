"""http_examples.py -- the programs in examples/http hold a lock, follow a configuration and notice
the loss of the lock. `.ci/nightly` passes the compiled Rust program as an argument."""
import os
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from http_api import Http, admin_addresses  # noqa: E402
from tidelock import Cluster, Skip, adopt, begin, rule, run, same  # noqa: E402

EXAMPLES = os.path.join(HERE, "../../../examples/http")
begin(180)
cluster = Cluster(1)
api = Http(admin_addresses(cluster)[1])


def start(command, colour):
    api.ok("PUT", "/v1/nodes/app/colour", colour)
    worker = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                              env=dict(os.environ, TIDELOCK_URL="http://" + api.address))
    adopt(worker.pid)
    holding = worker.stdout.readline()
    token = api.ok("GET", "/v1/locks/locks/report")["token"]
    same(holding, "holding the lock with token %s\n" % token)
    same(worker.stdout.readline(), "reported %s\n" % colour)
    return worker


def check(command, *tools):
    if not all(map(shutil.which, tools)):
        raise Skip("needs %s: sh .ci/packages ci" % " and ".join(tools))
    worker = start(command, "blue")
    api.ok("PUT", "/v1/nodes/app/colour", "@red & green")
    same(worker.stdout.readline(), "reported @red & green\n")
    api.ok("DELETE", "/v1/nodes/locks/report?recursive")
    api.ok("PUT", "/v1/nodes/app/colour", "late")
    same((worker.stdout.read(), worker.wait()), ("lost the lock\n", 1))
    same(api.ok("GET", "/v1/nodes/report"), b"@red & green")

    worker = start(command, "grey")
    api.ok("DELETE", "/v1/nodes/app/colour")
    assert worker.wait() != 0
    same(api.ok("GET", "/v1/locks/locks/report")["held"], False, "the lock after a failure")


@rule
def the_shell_example_works():
    check(["sh", os.path.join(EXAMPLES, "worker.sh")], "curl", "jq")


@rule
def the_php_example_works():
    check(["php", os.path.join(EXAMPLES, "worker.php")], "php")


if sys.argv[1:]:
    @rule
    def the_given_program_works():
        check(sys.argv[1:])


run(cluster.log_tails)
