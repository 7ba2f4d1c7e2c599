"""past_values.py -- a reader gets a replaced value only for as long as a reconnection takes.

Method: a preloaded library moves the server's wall clock forward.
"""
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, make_folder, refusal, rule, run, same  # noqa: E402

begin(120)
folder = make_folder()
shim, clock = os.path.join(folder, "wrong_clock.so"), os.path.join(folder, "clock")
subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-o", shim,
                os.path.join(HERE, "../faults/wrong_clock.c"), "-ldl"], check=True)
environment = dict(os.environ)
os.environ.update(LD_PRELOAD=shim, WRONG_CLOCK=clock, ASAN_OPTIONS=os.environ.get(
    "ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
cluster = Secured(1)
os.environ.clear()
os.environ.update(environment)
root = cluster.root()
cluster.add_user("reader", "read /app")
cluster.add_user("writer", "read,write /app")
minutes = 0


def let_minutes_pass():
    global minutes
    minutes += 2
    with open(clock + ".new", "w") as file:
        file.write(str(60 * minutes))
    os.rename(clock + ".new", clock)


def replay(user, since, **options):
    with cluster.connect(user) as c:
        return refusal(c, "watch", "/app/motd", 1, since=since, **options)


def versions(user):
    with cluster.connect(user) as c:
        page = c.call("query", "config.history", {"path": "/app/db", "after": 0})["value"]
    return [version["data"] for version in page["versions"]]


@rule
def a_watch_replays_only_recent_or_current_values_to_a_reader():
    first = root.call("create", "/app/motd", b"", parents=True)["zxid"]
    second = root.call("set", "/app/motd", b"secret")["zxid"]
    root.call("set", "/app/motd", b"hello")
    same(replay("reader", first, value=True), "ok")
    let_minutes_pass()
    same([replay("reader", first, value=True), replay("reader", second, value=True),
          replay("reader", first), replay("writer", first, value=True)],
         ["lagged", "ok", "ok", "ok"])


@rule
def a_reader_gets_only_the_recent_versions_of_a_configuration():
    for value in ("secret", "second", "third"):
        cluster.cli("config", "put", "/app/db", value, check=True)
    cluster.add_user("newcomer", "read /app")
    same((versions("reader"), versions("newcomer")), (["secret", "second", "third"], ["third"]))
    let_minutes_pass()
    cluster.cli("config", "put", "/app/db", "fourth", check=True)
    same((versions("reader"), len(versions("writer"))), (["third", "fourth"], 4))


@rule
def no_other_command_shows_an_old_version():
    node = "/app/db/.versions/0000000001"
    for words in (["get", node], ["config", "get", node], ["tree", "/app", "--data"],
                  ["config", "get", "/app/db", "--version", "1"],
                  ["config", "diff", "/app/db", "1", "2"]):
        same(["secret" in cluster.cli(*words, user=user)[1] for user in ("reader", "writer")],
             [False, True], words)
    same(cluster.cli("config", "get", "/app/db", user="reader"), (0, "fourth"))
    assert "0000000001" in cluster.cli("tree", "/app", user="reader", check=True)[1]


@rule
def a_reader_that_follows_a_configuration_is_told_what_it_has_skipped():
    with cluster.connect("reader") as c:
        session = c.call("session.open", timeout_ms=600000)["id"]
        found = [c.call("call", "config.watch", {"path": "/app/db", "after": after},
                        session=session, seq=after)["value"] for after in (1, 2)]
    same([(each["data"], each.get("skipped")) for each in found],
         [("fourth", True), ("third", None)])


run(cluster.log_tails)
