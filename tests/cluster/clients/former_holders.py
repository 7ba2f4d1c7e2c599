"""former_holders.py -- no write of a former holder lands in C or Lua, from any place in a program.

Each holder loses its lock in one way, and writes after the notification or straight out of SIGSTOP.
"""
import contextlib
import itertools
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../clients"), os.path.join(HERE, "../../lib")]
from commands import Driver, run_script  # noqa: E402
from lua_process import environment  # noqa: E402
from tidelock import Cluster, Session, adopt, begin, rule, run, same  # noqa: E402

CAUSES = ("expiry", "limit", "deletion", "revocation")
HOLD_MS = 10000  # an acquisition must return within it, also on a busy machine
FENCED = ("guard_failed", "session_expired")
begin(300)
cluster = Cluster(1)


def hand_over(other, root, cause, path, token, session):
    if cause == "expiry":
        other.insist("session.end", session)
    elif cause == "deletion":
        other.write("delete", path)
    elif cause == "revocation":
        other.write("call", "lock.release", {"path": root + "/lock", "token": token})
    other.write("call", "lock.acquire", {"path": root + "/lock"})
    other.write("set", root, b"successor")


def lose_in_c(other, root, cause, is_paused):
    driver = Driver(run_script("c", "driver"))
    driver.do("connect", {"servers": cluster.servers, "session_ms": 600000})
    driver.do("lock", root + "/kept", None)
    grant = driver.do("acquire", "lock", root + "/lock",
                      {"delay_ms": 0, "max_hold_ms": HOLD_MS if cause == "limit" else None})
    session = driver.do("status")["session"]
    with driver.paused() if is_paused else contextlib.nullcontext():
        hand_over(other, root, cause, *grant, session)
        if not is_paused:
            assert driver.do("lost", root + "/lock", None), "the loss has no cause"
        writes = driver.begin("write_everywhere", root, root + "/lock", cluster.servers)
    outcomes = driver.result(writes)
    if cause != "expiry":
        driver.do("set", root + "/kept", b"", None, root + "/kept")
    driver.kill()
    return outcomes


def lose_in_lua(other, root, cause, is_paused):
    with subprocess.Popen(["lua5.4", os.path.join(HERE, "former_holder.lua"), root,
                           str(HOLD_MS) if cause == "limit" else "none"], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          env=environment(TIDELOCK_SERVERS=cluster.servers)) as holder:
        adopt(holder.pid)
        path, token, session = holder.stdout.readline().split()
        if is_paused:
            holder.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, holder.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        try:
            hand_over(other, root, cause, path, int(token), int(session))
            print("paused" if is_paused else "notified", file=holder.stdin, flush=True)
        finally:
            holder.send_signal(signal.SIGCONT)
        outcomes = dict(line.split("=") for line in holder.stdout.read().splitlines())
    same(outcomes.pop("neighbour") == "ok", cause != "expiry", "whether another block wrote")
    same(outcomes.pop("afterwards"), "ok", "a write after the block")
    return outcomes


def check(lose, places):
    def one(cause, is_paused):
        root = "/%s-%s-%s" % (lose.__name__, cause, is_paused)
        other = Session(cluster.addresses, timeout_ms=600000)
        other.write("create", root, b"")
        outcomes = lose(other, root, cause, is_paused)
        same(len(outcomes), places, "the number of writes")
        same({p: code for p, code in outcomes.items() if code not in FENCED}, {},
             "the writes of %s that were not fenced" % root)
        same(other.insist("get", root)["data"], b"successor", "the data of " + root)

    with ThreadPoolExecutor(2 * len(CAUSES)) as pool:
        list(pool.map(lambda case: one(*case), itertools.product(CAUSES, (False, True))))


@rule
def no_write_of_a_former_holder_lands_in_c():
    check(lose_in_c, 8)


@rule
def no_write_of_a_former_holder_lands_in_lua():
    check(lose_in_lua, 8)


run()
