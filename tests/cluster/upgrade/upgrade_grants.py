"""upgrade_grants.py -- terms, permits and read-write locks stay exclusive and can be released
when the leadership moves between the previous release and this one."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Session, begin, rule, run, same, wait_for  # noqa: E402

begin(300)
OLD = released()
cluster = Mixed([OLD])
session = Session(cluster.addresses, 60000)
# The holder's function, its rival's, the function that releases, and further arguments.
KINDS = [("election.campaign", "election.campaign", "election.resign", {}),
         ("rwlock.write", "rwlock.read", "rwlock.release", {}),
         ("rwlock.read", "rwlock.write", "rwlock.release", {}),
         ("semaphore.acquire", "semaphore.acquire", "semaphore.release", {"limit": 7, "weight": 4})]


def restart(programs):
    cluster.stop(1)
    cluster.start(1, programs)
    cluster.leader()


def call(client, function, args):
    return client.write("call", function, args)["value"]


def acquire(client, top, **more):
    return [call(client, take, {"path": "%s/%s" % (top, take), **args, **more})
            for take, _, _, args in KINDS]


def rivals_get(top):
    return [call(session, rival, {"path": "%s/%s" % (top, take), "try": True, **args}) is not None
            for take, rival, _, args in KINDS]


def exclude_until_released(top, grants):
    same(rivals_get(top), [False] * len(KINDS), "grants beside the holders")
    for (_, _, give, _), grant in zip(KINDS, grants):
        same(set(call(session, give, grant).values()), {True}, give)
    same(rivals_get(top), [True] * len(KINDS), "grants after the releases")


@rule
def grants_of_the_old_release_work_after_an_upgrade():
    grants = acquire(session, "/old")
    restart(NEW)
    exclude_until_released("/old", grants)


@rule
def grants_and_their_delays_work_after_a_rollback():
    default, explicit = acquire(session, "/default"), acquire(session, "/explicit", delay=60000)
    reader = call(session, "rwlock.read", {"path": "/upgraded", "delay": 60000})
    before, after = Session(cluster.addresses, 60000), Session(cluster.addresses, 60000)
    acquire(before, "/before", delay=60000)
    acquire(after, "/after", delay=60000)
    session.insist("session.end", before.id)
    restart(OLD)
    session.insist("session.end", after.id)
    exclude_until_released("/default", default)
    exclude_until_released("/explicit", explicit)
    same(call(session, "rwlock.upgrade", reader)["path"], "/upgraded/writer", "an upgrade")
    for top in "/before", "/after":
        same(rivals_get(top), [False] * len(KINDS), "grants during the delay at " + top)


OWN = """return { about = { take = { grant = {} } },
  take = function(tx, args) return tx:grant(args.path .. "/a/mine", nil, args) end }"""


@rule
def a_users_grants_are_released_and_listed_by_either_release() -> None:
    def take(path: str, **more: int) -> dict:
        return call(session, "own.take", {"path": path, **more})

    def release(grant: dict) -> None:
        same(call(session, grant["release_with"], grant), {"released": True}, grant["path"])

    def records() -> list:
        return session.insist("children", "/tidelock/grants")["children"]

    restart(OLD)
    session.write("create", "/tidelock/recipes/own", OWN, parents=True)
    old = take("/own/old")
    restart(NEW)
    release(old)
    released_by_old, kept = take("/own/released"), take("/own/kept", delay=0)
    restart(OLD)
    release(released_by_old)
    restart(NEW)
    wait_for(lambda: session.insist("lock.list")["complete"], "the list is complete")
    same([(lock["path"], lock["recipe"], [holder["token"] for holder in lock["holders"]])
          for lock in session.insist("lock.list")["locks"] if lock["path"].startswith("/own")],
         [("/own/kept", "own", [kept["token"]])], "the list")
    release(kept)
    same(records(), [], "the records")


run()
