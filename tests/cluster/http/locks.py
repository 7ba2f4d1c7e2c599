"""locks.py -- locks, leases, calls and Idempotency-Key over HTTP."""
import concurrent.futures
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from http_api import Http, admin_addresses  # noqa: E402
from tidelock import (Cluster, Session, begin, refusal, rule, run, same,  # noqa: E402
                      wait_for, wait_reads)

begin(120)
cluster = Cluster(3)
addresses = admin_addresses(cluster)
a, b, c = (Http(addresses[node]) for node in (1, 2, 3))


def wait_for_waiters(lock, count):
    wait_for(lambda: c.ok("GET", "/v1/locks/" + lock)["waiting"] == count, "%d wait" % count)


def until_done(client, url, key):
    responses = iter(lambda: client.ask("POST", url, Idempotency_Key=key), None)
    return next(r for r in responses if r.outcome() != "409 pending")


@rule
def a_lock_has_one_holder_and_its_lease_fences_writes():
    held = a.ok("POST", "/v1/locks/one?ttl=10m")
    lease = held["lease"]
    same(b.ok("GET", "/v1/locks/one")["token"], held["token"])
    for wait in ("0", "0s", "100ms"):
        refused = b.ask("POST", "/v1/locks/one?wait=" + wait)
        same((refused.outcome(), refused.json()["reason"]), ("409 timeout", "held"))
    c.ok("PUT", "/v1/nodes/fenced", "mine", Tidelock_Lease=lease)
    same(b.ok("POST", "/v1/leases/%s/renew" % lease), held)
    forged = lease[:-1] + "01"[lease[-1] == "0"]
    same(c.ask("PUT", "/v1/nodes/fenced", "forged", Tidelock_Lease=forged).status, 400)
    for has_ended in (False, True):  # at first only the lock is lost
        a.ok("DELETE", "/v1/leases/" + lease if has_ended else "/v1/nodes/one/holder")
        for request in [("PUT", "/v1/nodes/fenced", "late"), ("DELETE", "/v1/nodes/fenced"),
                        ("POST", "/v1/transaction", {"ops": [["set", "/fenced", "late"]]}),
                        ("POST", "/v1/call/counter.add", {"path": "/fenced-count"})]:
            same(c.ask(*request, Tidelock_Lease=lease).outcome(), "409 guard_failed", request)
        same(c.ask("PUT", "/v1/nodes/fenced", "", Tidelock_Lease=lease, If_Match="*").status, 409)
        same(b.ask("POST", "/v1/leases/%s/renew" % lease).outcome(), "409 guard_failed")
    same(a.ok("GET", "/v1/nodes/fenced"), b"mine")


@rule
def an_unrenewed_lease_expires_and_the_refusal_names_the_lock_delay():
    lease = a.ok("POST", "/v1/locks/delayed?ttl=10m&delay=60s")["lease"]
    a.ok("DELETE", "/v1/nodes/delayed/holder")
    same(b.ask("POST", "/v1/locks/delayed").json()["reason"], "lock_delay")
    same(b.ok("DELETE", "/v1/leases/" + lease), {"released": False})
    a.ask("POST", "/v1/locks/brief?ttl=1s&delay=0s")  # on a slow machine it expires even sooner
    b.ok("POST", "/v1/locks/brief?wait=50s")


@rule
def a_call_returns_a_lease_exactly_if_it_leaves_a_grant():
    assert "lease" not in a.ok("POST", "/v1/call/counter.add", {"path": "/count"})
    for number, key in enumerate([{}, {"Idempotency_Key": "elect"}]):
        path = {"path": "/called/%d" % number}
        won = a.ok("POST", "/v1/call/lock.acquire", path, **key)
        same(won["token"], str(won["value"]["token"]))
        tried = b.ok("POST", "/v1/call/lock.acquire?ttl=10m", {**path, "try": True})
        assert "lease" not in tried or int(tried["token"]) > int(won["token"]), tried
    held = a.ok("POST", "/v1/call/lock.acquire?ttl=10m", {"path": "/called/long"})
    same(b.ask("POST", "/v1/call/lock.acquire?wait=50ms", {"path": "/called/long"}).outcome(),
         "409 timeout")
    same(b.ok("DELETE", "/v1/leases/" + held["lease"]), {"released": True})
    same(c.ok("POST", "/v1/query/lock.holder", {"path": "/called/long"})["value"], None)


@rule
def a_queue_item_is_claimed_and_finished_under_its_lease():
    a.send("POST", "/v1/call/queue.claim?ttl=10m&wait=50s", {"path": "/jobs"})
    b.ok("POST", "/v1/call/queue.add", {"path": "/jobs", "value": {"base64": "/w=="}})
    claimed = a.receive().json()
    same(claimed["value"]["value"], {"base64": "/w=="})
    c.ok("POST", "/v1/call/queue.done", claimed["value"], Tidelock_Lease=claimed["lease"])
    c.ok("DELETE", "/v1/leases/" + claimed["lease"])
    same(a.ask("POST", "/v1/call/queue.claim?wait=0s", {"path": "/jobs"}).outcome(), "409 timeout")
    assert "lease" in a.ok("POST", "/v1/call/registry.join", {"path": "/web", "id": "one"})


@rule
def a_waiter_that_disconnects_gives_up_its_place():
    lease = a.ok("POST", "/v1/locks/left?ttl=10m")["lease"]
    waiter = Http(addresses[2]).send("POST", "/v1/locks/left?ttl=10m&wait=50s")
    wait_for_waiters("left", 1)
    waiter.connection.close()
    wait_for_waiters("left", 0)
    a.ok("DELETE", "/v1/leases/" + lease)
    a.ok("POST", "/v1/locks/left")


@rule
def an_abandoned_request_with_a_key_holds_the_lock_only_for_its_ttl():
    for number, (url, body) in enumerate([
            ("/v1/locks/abandoned?ttl=1s&delay=0s&wait=1h&poll=1s", None),
            ("/v1/call/lock.acquire?ttl=1s&wait=1h&poll=1s", {"path": "/abandoned", "delay": 0})]):
        lease = a.ok("POST", "/v1/locks/abandoned?ttl=10m&wait=50s")["lease"]
        assert b.ask("POST", url, body, Idempotency_Key="gone%d" % number).status in (409, 503)
        a.ok("DELETE", "/v1/leases/" + lease)
    a.ok("POST", "/v1/locks/abandoned?wait=50s")


@rule
def a_poll_keeps_its_place_at_another_server():
    lease = a.ok("POST", "/v1/locks/line?ttl=10m")["lease"]
    url = "/v1/locks/line?ttl=10m&wait=1h&poll=1s"
    for count, key in enumerate(["first", "second"], 1):
        same(a.ask("POST", url, Idempotency_Key=key).outcome(), "409 pending")
        wait_for_waiters("line", count)
    for key in ("second", "first"):
        same(b.ask("POST", url, Idempotency_Key=key).outcome(), "409 pending")
    a.ok("DELETE", "/v1/leases/" + lease)
    same(c.ask("POST", url, Idempotency_Key="second").outcome(), "409 pending")
    first = until_done(c, url, "first").json()
    same(until_done(a, url, "first").json(), first)
    same(first["token"], a.ok("GET", "/v1/locks/line")["token"])
    a.ok("DELETE", "/v1/leases/" + first["lease"])
    assert int(until_done(b, url, "second").json()["token"]) > int(first["token"])


@rule
def a_grant_that_cannot_become_a_lease_is_released():
    args = {"path": "/short", "max_hold": 600000}
    same(a.ask("POST", "/v1/call/lock.acquire?ttl=1h", args, Idempotency_Key="short").outcome(),
         "409 refused")
    b.ok("POST", "/v1/locks/short?wait=50s")


@rule
def a_ttl_does_not_shorten_the_key_of_a_call_that_acquires_nothing():
    request = ("POST", "/v1/call/counter.add?ttl=1s", {"path": "/kept"})
    first = a.ok(*request, Idempotency_Key="kept")
    a.ok("PUT", "/v1/nodes/timer?ttl=2s", "")
    wait_for(lambda: a.ask("GET", "/v1/nodes/timer").status == 404, "the node expires")
    same(b.ok(*request, Idempotency_Key="kept"), first)


@rule
def a_session_claims_one_key():
    session = Session(cluster.addresses, 600000)
    session.write("call", "_lease.claim", {"handle": "a" * 64})
    same(refusal(session.connection, "call", "_lease.claim", {"handle": "b" * 64},
                 session=session.id, seq=2), "bad_params")


@rule
def a_repeated_write_gets_its_result_after_its_lease_has_ended():
    lease = a.ok("POST", "/v1/locks/ended?ttl=10m")["lease"]
    request = ("POST", "/v1/transaction", {"ops": [["create", "/once", "x"]]})
    first = a.ok(*request, Idempotency_Key="txn", Tidelock_Lease=lease)
    a.ok("DELETE", "/v1/leases/" + lease)
    same(b.ok(*request, Idempotency_Key="txn", Tidelock_Lease=lease), first)
    same(b.ask("PUT", "/v1/nodes/once", "y", Idempotency_Key="txn").outcome(), "422 refused")


@rule
def attempts_with_one_key_are_applied_once_at_any_server_and_after_a_kill():
    def add(node, key):
        return Http(addresses[node]).ask("POST", "/v1/call/counter.add", {"path": "/sum"},
                                         Idempotency_Key=key)
    keys = ["add%d" % i for i in range(10)]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        attempts = [list(pool.map(add, addresses, [key] * 3)) for key in keys]
    leader = cluster.leader()
    cluster.kill(leader)
    cluster.restart(leader)
    cluster.leader()
    wait_reads(*cluster.addresses)
    finals = [add(leader, key) for key in keys]
    same(sorted(final.json()["value"]["value"] for final in finals), list(range(1, 11)))
    for racing, final in zip(attempts, finals):  # one attempt takes the session from another
        assert all(r.body == final.body or r.status in (409, 503) for r in racing), racing


run(cluster.log_tails)
