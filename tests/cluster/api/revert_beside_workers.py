"""revert_beside_workers.py -- reverts of random mistakes do not disturb the recipes beside them.

Method: threads use a queue, a lock, a semaphore, a configuration and an ID sequence below /app. The
operator damages the settings there, and reverts all of /app, by zxid or to a moment.
"""
import os
import random
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import OK, cli  # noqa: E402
from tidelock import (Connection, Server, Session, begin, free_port, make_folder,  # noqa: E402
                      rule, run, same, wait_for)

SEED = int(os.environ.get("SEED", random.randrange(1 << 32)))
ROUNDS = int(os.environ.get("ROUNDS", 25))
IN_USE = {"/app/jobs", "/app/ids"}

begin(120 + ROUNDS)
print("# SEED=%d" % SEED)
address = os.environ["TIDELOCK_SERVERS"] = "127.0.0.1:%d" % free_port()
Server("--id", "1", "--data", make_folder(), "--client", address,
       "--admin", "off").wait_serving(address)
operator, admin = Connection(address), Session([address], timeout_ms=120000)
stopping, failures, ids, added, finished = threading.Event(), [], [], [], []


def call(session, function, path, **args):
    return session.write("call", function, dict(args, path="/app/" + path))["value"]


def produce(session):
    ids.append(call(session, "id.next", "ids")["first"])
    value = str(ids[-1])
    call(session, "queue.add", "jobs", value=value, **({"id": value} if ids[-1] % 2 else {}))
    added.append(value)


def consume(session):
    claim = call(session, "queue.claim", "jobs", **{"try": True})
    if claim:
        assert call(session, "config.get", "config")["data"] in ("good", "bad")
        call(session, "queue.done", "jobs", item=claim["item"], token=claim["token"])
        finished.append(claim["value"])
    return claim


def hold(session):
    for kind, path, args in (("lock", "locks/a", {}), ("semaphore", "slots", {"limit": 2})):
        grant = call(session, kind + ".acquire", path, **args)
        call(session, kind + ".release", path, token=grant["token"])


def work(step):
    try:
        session = Session([address], timeout_ms=120000)
        while not stopping.wait(0.005):
            step(session)
    except Exception as error:
        failures.append(repr(error))


def settings():
    nodes = operator.call("tree", "/app/settings", data=True)["nodes"]
    return [(n["path"], n["data"]) for n in nodes]


def make_mistake(rng):
    """Returns its zxid."""
    path = "/app/settings/%d/%d" % (rng.randrange(3), rng.randrange(3))
    kind = rng.randrange(5)
    if kind == 0:
        return call(admin, "config.put", "config", data="bad")["zxid"]
    return operator.call(*[("set", path, b"bad"), ("delete", path), ("create", path + "/junk", b""),
                           ("delete_tree", path[:-2])][kind - 1])["zxid"]


def let_workers_advance():
    count = len(finished)
    wait_for(lambda: failures or len(finished) > count + 1, "the workers advance")
    same(failures, [], "the workers' errors")


@rule
def workers_never_notice_a_revert():
    rng = random.Random(SEED)
    for number in range(9):
        operator.call("create", "/app/settings/%d/%d" % divmod(number, 3), b"good", parents=True)
    call(admin, "config.put", "config", data="good")
    good = settings()
    threads = [threading.Thread(target=work, args=[step], daemon=True)
               for step in (produce, consume, consume, hold)]
    for thread in threads:
        thread.start()
    let_workers_advance()
    for _ in range(ROUNDS):
        zxid, count = make_mistake(rng), len(ids)
        wait_for(lambda: failures or len(ids) > count + 2, "the producer advances")
        let_workers_advance()
        is_moment = rng.random() < 0.5
        words = ["--at", str(zxid - 1)] if is_moment else [str(zxid)]
        for is_repeated in False, True:
            status, out, err = cli("revert", "/app", "--recursive", *words)
            same((status, out == ""), (OK, is_repeated), out + err)
            skipped = set(re.findall(r"(\S+) is not reverted", err))
            same(skipped - {"/app/slots"}, IN_USE if is_moment else set(), err)
            same((settings(), call(admin, "config.get", "config")["data"]), (good, "good"))
    stopping.set()
    for thread in threads:
        thread.join()
    while consume(admin):
        pass
    same((failures, sorted(finished), ids), ([], sorted(added), sorted(set(ids))))


run()
