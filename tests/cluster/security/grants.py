"""grants.py -- who may remove a grant on a secured cluster, and the lock delay that follows.

Method: one server with `access = closed`. Each attempt is made through the native protocol or the
ZooKeeper port, whose clients are the user `anybody`.
"""
import os
import re
import ssl
import subprocess
import sys
from typing import Any, Callable, Dict

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (  # noqa: E402
    Refused, TIDELOCK, Cluster, Connection, begin, make_folder, refusal, rule, run, same, wait_for)
import zk_client as zk  # noqa: E402

ZK_DELETE, ZK_SET, ZK_NO_AUTH = 2, 5, -102
EVERYTHING = "allow read create write delete lock election counter registry /"

begin(60)
folder = make_folder()
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
os.environ["TIDELOCK_TLS"] = os.path.join(folder, "ca.pem")
cluster = Cluster(1, "--tls", os.path.join(folder, "server.pem"), "--access", "closed",
                  "--zookeeper", "127.0.0.1:0")
SOCKET = "unix:" + os.path.join(cluster.dir, "node-1", "admin.sock")
root = Connection(SOCKET)


class User:
    """A connection of a user, with a session."""

    def __init__(self, name: str, rules: str = EVERYTHING) -> None:
        key = root.call("user.add", name)["key"]
        root.call("set", "/tidelock/access/users/" + name, rules.encode())
        self.connection = Connection(SOCKET, hello=False)
        self.connection.call("hello", 1, key=key)
        self.id = self.connection.call("session.open", timeout_ms=60000)["id"]
        self.seq = 0

    def start(self, function: str, **args: Any) -> int:
        self.seq += 1
        return self.connection.send("call", function, args, session=self.id, seq=self.seq, ack=0)

    def call(self, function: str, **args: Any) -> Any:
        return self.connection.answer(self.start(function, **args))["value"]


def state(path: str) -> Dict[str, Any]:
    return root.call("query", "lock.state", {"path": path})["value"]


def zookeeper() -> zk.Client:
    context = ssl.create_default_context(cafile=os.environ["TIDELOCK_TLS"])
    context.check_hostname = False
    with open(os.path.join(cluster.dir, "node-1.log"), encoding="utf-8") as log:
        return zk.Client([re.findall(r" zookeeper=(\S+)", log.read())[-1]], tls=context)


bob = User("bob")
root.call("create", "/tidelock/access/users/anybody", b"allow read write delete /")


@rule
def another_user_can_change_neither_a_grant_nor_a_waiter() -> None:
    grant = User("ann").call("lock.acquire", path="/a/l")
    User("ann").start("lock.acquire", path="/a/l")
    wait_for(lambda: state("/a/l")["waiting"] == 1, "the second call waits")
    guest = zookeeper()
    root.call("create", "/tidelock/recipes/overwrite",
              b"return { node = function(tx, args) tx:set(args.path, '9') end }", parents=True)
    for node in grant["path"], "/a/l/queue/0000000000":
        for request in (("delete", node), ("set", node, b"9"), ("touch", node),
                        ("multi", [["delete", node]]), ("multi", [["set", node, b"9"]]),
                        ("delete_tree", node)):
            same(refusal(bob.connection, *request), "not_permitted", repr(request))
        same(guest.do(ZK_DELETE, zk.at(node))[0], ZK_NO_AUTH, "ZooKeeper's delete")
        same(guest.do(ZK_SET, zk.text(node.encode()) + zk.text(b"9") + b"\xff" * 4)[0], ZK_NO_AUTH,
             "ZooKeeper's setData")
    for other in (("delete_tree", "/a"), ("delete_tree", "/a/l/calls"),
                  ("call", "lock.release", grant),
                  ("call", "overwrite.node", grant)):
        same(refusal(bob.connection, *other), "not_permitted", repr(other))
    same(refusal(bob.connection, "delete_tree", "/a", partly=True), "not_permitted", "in steps")
    same((state("/a/l")["token"], state("/a/l")["waiting"]), (grant["token"], 1))


@rule
def a_large_recursive_delete_is_checked_too() -> None:
    User("ann").call("lock.acquire", path="/big/z")
    root.call("multi", [["create", "/big/%d" % i, b""] for i in range(90)])
    root.call("multi", [["create", "/big/0/%d" % i, b""] for i in range(400)])
    same(refusal(bob.connection, "delete_tree", "/big"), "not_permitted")


@rule
def a_leader_is_its_users_but_may_transfer_to_another_user() -> None:
    ann, candidate = User("ann"), User("carl")
    term = ann.call("election.campaign", path="/e", value="ann")
    for function in "election.proclaim", "election.resign":
        same(refusal(bob.connection, "call", function, term), "not_permitted", function)
    campaign = candidate.start("election.campaign", path="/e", value="carl")
    wait_for(lambda: ann.call("election.candidates", path="/e"), "the candidate waits")
    ann.call("election.transfer", to="0000000000", **term)
    same(candidate.connection.answer(campaign)["value"]["value"], "carl")


@rule
def a_health_check_changes_the_state_of_a_member_and_nothing_else() -> None:
    member = {"path": "/g", "id": "web"}
    User("ann").call("registry.join", data="10.0.0.1", **member)
    bob.call("registry.update", state="down", **member)
    for function, args in (("registry.update", {"data": "10.0.0.9", **member}),
                           ("registry.leave", member)):
        same(refusal(bob.connection, "call", function, args), "not_permitted")


@rule
def a_user_with_only_the_recipe_creates_parents_and_starts_a_delay() -> None:
    rules = "allow lock /deep/down/here"
    grant = User("dora", rules).call("lock.acquire", path="/deep/down/here", delay=5000)
    same(User("dora", rules).call("lock.release", **grant), {"released": True})
    assert state("/deep/down/here")["resting"]


@rule
def the_delay_follows_every_removal_but_the_holders_own_close() -> None:
    root.call("set", "/tidelock/access/users/anybody", b"allow admin /")
    removals: Dict[str, Callable[[User, str], Any]] = {
        "delete": lambda _, path: root.call("delete", path + "/holder"),
        "multi": lambda _, path: root.call("multi", [["delete", path + "/holder"],
                                                     ["delete", path]]),
        "tree": lambda _, path: root.call("delete_tree", path),
        "steps": lambda _, path: root.call("delete_tree", path, partly=True),
        "end": lambda holder, _: root.call("session.end", holder.id),
        "zookeeper-port": lambda _, path: zookeeper().do(ZK_DELETE, zk.at(path + "/holder")),
        "close": lambda holder, _: holder.connection.call("session.close", holder.id),
    }
    for name, remove in removals.items():
        holder, path = User("ann"), "/" + name
        holder.call("lock.acquire", path=path, delay=60000)
        remove(holder, path)
        same((state(path)["held"], state(path)["resting"]), (False, name != "close"), name)
        same(bob.call("lock.acquire", path=path, **{"try": True}) is None, name != "close", name)


@rule
def a_denied_call_names_the_permission_of_its_recipe() -> None:
    try:
        User("cy", "allow lock /mine").call("lock.acquire", path="/theirs")
        raise AssertionError("the call was allowed")
    except Refused as error:
        assert "add the rule `allow lock PATH`" in error.message, error


run()
