"""kept_locks.py -- leases, through `tidelock lock --keep`, `renew` and `unlock`."""
import json
import os
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from command import CONFLICT, OK, USAGE, answers, cli, fails, prints  # noqa: E402
from tidelock import (TIDELOCK, TIDELOCKD, Cluster, Connection, Server, begin,  # noqa: E402
                      free_port, make_folder, refusal, rule, run, same, wait_for, wait_reads)

begin(240)
cluster, folder = Cluster(3), make_folder()
os.environ["TIDELOCK_SERVERS"] = cluster.servers
OWN_RELEASE = """
local own = { about = { acquire = { grant = { release = "give" } } } }
function own.acquire(tx, args)
  local grant = tx:grant((args.at or "/own") .. "-b")
  grant.paths = { grant.path, tx:grant((args.at or "/own") .. "-a").path }
  return grant
end
function own.stop(tx, args)
  return tx:revoke(args.path, { grace = 600000 })
end
function own.give(tx, args)
  tx:create("/given", args.path .. " " .. #args.paths)
  return { released = tx:release(args) }
end
return own
"""


def keep(*words: str, ttl: str = "30d") -> str:
    status, out, err = cli("lock", *words, "--keep", ttl)
    same((status, err), (OK, ""))
    return out.strip()


def is_held(path: str) -> bool:
    return answers("call", "--read", "lock.holder", json.dumps({"path": path}))["value"] is not None


def is_free(*words: str) -> bool:
    return cli("lock", *words, "--wait", "0", "--", "true")[0] == OK


def has_ended(handle: str) -> bool:
    with cluster.connect(cluster.leader()) as c:
        return refusal(c, "multi", [["alive", int(handle.split("-")[0])]]) == "guard_failed"


def kill_all() -> None:
    for node in cluster.nodes:
        cluster.kill(node)
    for node in cluster.nodes:
        cluster.restart(node)
    wait_reads(*map(cluster.admin_socket, cluster.nodes))


@rule
def any_kind_of_lock_is_kept_until_it_is_unlocked_which_starts_no_delay() -> None:
    for words in (("/a",), ("/b", "/c"), ("/d", "--limit", "1"), ("/e", "--exclusive")):
        handle = keep(*words, "--delay", "60s")
        fails(CONFLICT, "another client holds", "lock", *words, "--keep", "1m", "--wait", "0")
        assert handle.split("-")[0] in cli("locks", words[0])[1]
        prints("", "renew", handle)
        prints("", "unlock", handle)
        assert is_free(*words), words
        fails(CONFLICT, "no longer held", "unlock", handle)
        fails(CONFLICT, "expired or was released", "renew", handle)


@rule
def unlock_runs_the_release_function_of_the_recipe() -> None:
    with open(os.path.join(folder, "own.lua"), "w", encoding="utf-8") as file:
        file.write(OWN_RELEASE)
    same(cli("recipe", "put", "--untested", file.name)[0], OK)
    kept = answers("lock", "--call", "own.acquire", "--keep", "1h")
    same(kept["result"]["token"], kept["token"])
    prints("", "unlock", kept["handle"])
    same(cli("get", "/given")[1].strip(), "/own-b 2")


@rule
def a_lease_takes_only_one_release_function() -> None:
    with cluster.connect(cluster.leader()) as c:
        session = c.call("session.open", timeout_ms=600000, lease_ms=1000)["id"]
        for seq in (1, 2):
            c.call("call", "own.acquire", {"at": "/two%d" % seq}, session=session, seq=seq)
        same(refusal(c, "call", "_lease.keep", {"ttl": 1000}, session=session, seq=3), "too_large")


@rule
def a_lease_is_neither_kept_nor_renewed_beyond_the_end_of_a_grant() -> None:
    status, out, err = cli("lock", "/p", "--max-hold", "10m", "--keep", "1h")
    assert status != OK and out == "" and "time limit" in err and is_free("/p"), err
    handle = keep("/p", "--max-hold", "2h", ttl="1h")
    same(cli("call", "own.stop", '{"path": "/p/holder"}')[0], OK)
    fails(CONFLICT, "is being revoked", "renew", handle, "--", "echo", "ran")
    prints("", "unlock", handle)


@rule
def a_lease_whose_handle_cannot_be_printed_is_released() -> None:
    with open("/dev/full", "wb") as full:
        done = subprocess.run([TIDELOCK, "lock", "/q", "--keep", "1h"], stdout=full,
                              stderr=subprocess.DEVNULL, check=False, timeout=60)
    assert done.returncode != OK and is_free("/q")


@rule
def the_loss_of_one_node_fences_the_writes_and_fails_the_renewal() -> None:
    handle = keep("/f", "/g")
    job = '"$0" create /before && "$0" delete /g/holder && "$0" create /after'
    status, out, err = cli("renew", handle, "--", "sh", "-c", job, TIDELOCK)
    assert (status, out) == (CONFLICT, "/before\n") and "guard_failed" in err, (status, out, err)
    fails(CONFLICT, "has lost /g/holder", "renew", handle, "--", "echo", "ran")
    fails(CONFLICT, "no longer held", "unlock", handle)
    assert is_free("/f")


@rule
def mistakes_are_rejected_and_leave_the_lease_alone() -> None:
    handle = keep("/h")
    fails(USAGE, "runs no command", "lock", "/i", "--keep", "1m", "--", "true")
    fails(USAGE, "--keep", "lock", "/i", "--keep", "31d")
    for text in ("", "/h", handle[:-1], handle + "0", handle.split("-")[0]):
        status, _, err = cli("unlock", text)
        assert status != OK and "not the handle of a lease" in err, err
    for command in ("renew", "unlock"):
        status, _, err = cli(command, handle[:-1] + "01"[handle[-1] == "0"])
        assert status not in (OK, CONFLICT) and "the handle is wrong" in err, err
    prints("", "unlock", handle)


@rule
def the_former_connection_can_only_keep_the_lease_again_or_close_it() -> None:
    with cluster.connect(cluster.follower()) as c:
        plain = c.call("session.open", timeout_ms=600000)["id"]
        same(refusal(c, "call", "_lease.keep", {"ttl": 1000}, session=plain, seq=1), "bad_params")
        session = c.call("session.open", timeout_ms=600000, lease_ms=600000)["id"]
        call = ("call", "_lease.keep", {"ttl": 600000})
        same(refusal(c, *call, session=session, seq=1), "guard_failed")
        grant = c.call("call", "lock.acquire", {"path": "/j"}, session=session, seq=2)["value"]
        same(refusal(c, *call, session=session, seq=3, fence=[["/lost", 1]]), "guard_failed")
        lease = c.call(*call, session=session, seq=4)["value"]
        same(lease["guards"], [[grant["path"], grant["token"]]])
        same(c.call(*call, session=session, seq=4)["value"], lease)
        same(refusal(c, "call", "lock.release", grant, session=session, seq=5), "refused")
        same(c.call(*call, session=session, seq=6)["value"], lease)
        assert is_held("/j")
        c.call("session.close", session)
    assert is_free("/j")


@rule
def an_operator_ends_a_lease_without_its_handle() -> None:
    same(cli("session", "end", keep("/r").split("-")[0])[0], OK)
    assert not is_held("/r")


@rule
def a_killed_waiter_leaves_no_lease() -> None:
    handle = keep("/k")
    with subprocess.Popen([TIDELOCK, "lock", "/k", "--keep", "30d", "--delay", "0"]) as waiter:
        try:
            wait_for(lambda: answers("call", "lock.state", '{"path": "/k"}')["value"]["waiting"],
                     "it waits")
        finally:
            waiter.kill()
    prints("", "unlock", handle)
    wait_for(lambda: is_free("/k"), "the lock is free")


@rule
def a_renewal_restarts_the_time_and_an_expiry_starts_the_lock_delay() -> None:
    handle = keep("/l", "--delay", "60s", "--session-timeout", "10m", ttl="4s")
    time.sleep(1)
    renewed = time.monotonic()
    has_renewed = cli("renew", handle)[0] == OK  # on a slow machine, it has expired
    wait_for(lambda: not is_held("/l"), "the lease expires")
    assert not has_renewed or time.monotonic() - renewed >= 4
    assert not is_free("/l")


@rule
def failovers_and_crashes_neither_end_a_lease_nor_keep_it_alive() -> None:
    lasting, began = keep("/m", "--session-timeout", "10s"), time.monotonic()
    short = keep("/n", "--session-timeout", "10m", ttl="5s")

    def expires_despite_faults() -> bool:
        cli("transfer")
        time.sleep(1)
        if has_ended(short):
            return True
        kill_all()
        return False

    wait_for(expires_despite_faults, "the short lease expires", 400)
    assert time.monotonic() - began >= 5
    kill_all()
    with cluster.connect(cluster.leader()) as c:  # it expires after the lease's session would have
        later = c.call("session.open", timeout_ms=10500)["id"]
    wait_for(lambda: has_ended("%d-" % later), "a session expires")
    prints("", "unlock", lasting)


@rule
def a_restore_ends_a_lease_like_any_session() -> None:
    handle, backup = keep("/o", "--delay", "0"), os.path.join(folder, "backup")
    same(cli("backup", "save", backup)[0], OK)
    address = "127.0.0.1:%d" % free_port()
    flags = ["--data", os.path.join(folder, "restored"), "--client", address, "--admin", "off"]
    subprocess.run([TIDELOCKD, "restore", "--from", backup, *flags], capture_output=True,
                   check=True)
    server = Server("--id", "1", *flags)
    server.wait_serving(address)
    with Connection(address) as c:
        same(refusal(c, "call", "_lease.renew", {"handle": handle}), "guard_failed")
        wait_for(lambda: refusal(c, "stat", "/o/holder") == "no_node", "the lock is free")
    server.end()


run(cluster.log_tails)
