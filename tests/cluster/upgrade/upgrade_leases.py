"""upgrade_leases.py -- servers of the previous release refuse leases, and end none early."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Connection, begin, refusal, rule, run, same, wait_for, wait_reads  # noqa: E402

begin(300)
cluster = Mixed([NEW, released(), released()])


def lead(node: int) -> None:
    def leads() -> bool:
        leader = cluster.leader()
        with Connection(cluster.nodes[leader]) as c:
            if leader != node:
                refusal(c, "transfer", node=node)
        return leader == node

    wait_for(leads, "server %d leads" % node)
    wait_reads(*cluster.addresses)


def call(node: int, function: str, **args: object) -> str:
    """Returns the error's name."""
    with Connection(cluster.nodes[node]) as c:
        return str(refusal(c, "call", "_lease." + function, args))


def keep(path: str, ttl_ms: int) -> str:
    with Connection(cluster.nodes[1]) as c:
        session = c.call("session.open", timeout_ms=10000, lease_ms=ttl_ms)["id"]
        c.call("call", "lock.acquire", {"path": path}, session=session, seq=1)
        return str(c.call("call", "_lease.keep", {"ttl": ttl_ms}, session=session,
                          seq=2)["value"]["handle"])


@rule
def an_old_leader_keeps_a_lease_and_refuses_to_renew_it() -> None:
    lead(1)
    handle = keep("/a", 2592000000)
    same(call(2, "renew", handle=handle), "not_all_ready")
    lead(2)
    with Connection(cluster.nodes[1]) as c:
        later = c.call("session.open", timeout_ms=10500)["id"]
        wait_for(lambda: refusal(c, "multi", [["alive", later]]) == "guard_failed", "it expires")
    same(call(1, "renew", handle=handle), "no_recipe")
    with Connection(cluster.nodes[2]) as c:
        same(refusal(c, "session.open", lease_ms=1000), "bad_option")
        assert handle.split("-")[1] not in repr(c.call("recipe.log"))
    lead(1)
    with Connection(cluster.nodes[1]) as c:
        c.call("call", "_lease.renew", {"handle": handle})
        same(c.call("call", "_lease.release", {"handle": handle})["value"], {"released": True})
    cluster.wait_equal()


run(cluster.log_tails)
