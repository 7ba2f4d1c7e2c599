"""lease_handles.py -- a lease belongs to its user, counts as its session, and keeps its secret."""
import glob
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, refusal, rule, run, same  # noqa: E402

begin(120)
cluster = Secured(1, "--user-sessions-max", "3", "--audit", "writes")
cluster.root().call("create", "/locks", b"")
cluster.add_user("ann", "lock /locks")
cluster.add_user("bob", "read,write,delete,lock /locks")
handle = cluster.cli("lock", "/locks/a", "--keep", "1h", user="ann", check=True)[1].strip()
SESSION, SECRET = handle.split("-")


@rule
def another_user_is_rejected_despite_the_handle() -> None:
    for command in ("renew", "unlock"):
        status, said = cluster.cli(command, handle, user="bob")
        assert status == 6 and "another user" in said and SECRET not in said, said
    with cluster.connect("bob") as c:
        same(refusal(c, "session.attach", int(SESSION), bytes.fromhex(SECRET)), "not_permitted")
        same(refusal(c, "delete", "/locks/a/holder"), "not_permitted")
    cluster.cli("renew", handle, user="ann", check=True)


@rule
def leases_leave_their_user_a_session_to_release_them() -> None:
    second = cluster.cli("lock", "/locks/b", "--keep", "1h", user="ann", check=True)[1].strip()
    with cluster.connect("ann") as c:
        session = c.call("session.open", timeout_ms=600000, lease_ms=1000)["id"]
        c.call("call", "lock.acquire", {"path": "/locks/c"}, session=session, seq=1)
        same(refusal(c, "call", "_lease.keep", {"ttl": 1000}, session=session, seq=2), "busy")
        c.call("session.close", session)
    cluster.cli("unlock", second, user="ann", check=True)


@rule
def no_listing_or_log_shows_the_secret() -> None:
    commands = ("locks", "session list", "recipe log", "user refused", "why slow", "why /locks/a",
                "history / --recursive", "tree /tidelock/leases", "get /tidelock/leases/" + SESSION)
    with cluster.root() as root:
        said = repr(root.call("slow")) + repr(root.call("tree", "/", data=True))
    said += "".join(cluster.cli(*command.split(), "-o", "json")[1] for command in commands)
    said += cluster.servers[0].text()
    for path in glob.glob(cluster.folder + "/0/audit/*.log"):
        with open(path, encoding="utf-8") as file:
            said += file.read()
    assert SESSION in said and SECRET not in said and repr(bytes.fromhex(SECRET))[2:-1] not in said


run(cluster.log_tails)
