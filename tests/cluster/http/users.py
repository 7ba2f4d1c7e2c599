"""users.py -- the HTTP API has the users, permissions and limits of the native port."""
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from http_api import Http  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import (Server, begin, free_port, make_folder, rule, run, same,  # noqa: E402
                      wait_for, wait_reads)

begin(90)
cluster = Secured(1, "--user-sessions-max", "12")
cluster.add_user("ann", "read,write,create,delete /ann", "lock /ann/locks", "read /shared")
cluster.add_user("bob", "read,write,create,delete /bob", "read /shared")
with cluster.root() as root:
    root.call("multi", [["create", path, ""] for path in ("/ann", "/bob")])
ANN, BOB = ({"Authorization": "Bearer " + cluster.keys[name]} for name in ("ann", "bob"))
proxy = Http(cluster.admin_ports[0], cluster.tls)


@rule
def each_request_on_a_connection_has_its_own_user():
    proxy.ok("PUT", "/v1/nodes/ann/x", "secret" * 100000, Host="balancer.example", **ANN)
    proxy.ok("GET", "/livez")
    same(proxy.ok("GET", "/v1/nodes/ann/x", **ANN), b"secret" * 100000)
    for target in ("nodes/ann/x", "nodes/ann?recursive", "history/ann/x", "locks/ann/locks/a",
                   "watch?path=/bob&path=/ann/x&wait=0s"):
        same(proxy.ask("GET", "/v1/" + target, **BOB).outcome(), "403 not_permitted", target)
    same(proxy.ask("PUT", "/v1/nodes/ann/x", "", **BOB).outcome(), "403 not_permitted")
    same(proxy.ok("GET", "/v1/history/ann/x", **ANN)["changes"][0]["user"], "ann")
    same(proxy.ask("GET", "/v1/nodes/ann/x").outcome(), "401 not_permitted")
    audit = pathlib.Path(cluster.folder, "0", "audit")
    wait_for(lambda: any("bob" in line and "/ann/x" in line for file in audit.glob("*.log")
                         for line in file.read_text().splitlines()), "the denials are audited")


@rule
def a_key_must_be_known_and_encrypted():
    same(proxy.ask("GET", "/v1/nodes/ann", Authorization="Bearer x").outcome(), "401 bad_key")
    same(Http(proxy.address).ask("GET", "/v1/nodes/ann", **ANN).outcome(), "403 tls_required")


@rule
def leases_and_idempotency_keys_belong_to_one_user():
    lease = proxy.ok("POST", "/v1/locks/ann/locks/a?ttl=10m", Idempotency_Key="k", **ANN)["lease"]
    proxy.ok("PUT", "/v1/nodes/ann/y", "", Tidelock_Lease=lease, **ANN)
    proxy.ok("PUT", "/v1/nodes/bob/y", "", Idempotency_Key="k", **BOB)
    same(proxy.ask("PUT", "/v1/nodes/bob/y", "", Tidelock_Lease=lease, **BOB).status, 403)
    same(proxy.ask("DELETE", "/v1/leases/" + lease, **BOB).status, 403)


@rule
def keys_get_429_and_leave_their_user_sessions():
    outcomes = [proxy.ask("PUT", "/v1/nodes/ann/y", "", Idempotency_Key=str(i), **ANN).outcome()
                for i in range(14)]
    same((outcomes[0], outcomes[-1]), ("200", "429 busy"))
    proxy.ok("PUT", "/v1/nodes/ann/y", "", Idempotency_Key="0", **ANN)
    proxy.ok("POST", "/v1/locks/ann/locks/b", **ANN)


@rule
def a_refused_path_fails_a_poll_that_has_missed_much_of_another():
    cursor = proxy.ask("GET", "/v1/nodes/bob", **BOB).headers["Tidelock-Cursor"]
    for _ in range(8):
        proxy.ok("PUT", "/v1/nodes/bob/z", "x" * 300000, **BOB)
    same(proxy.ask("GET", "/v1/watch?path=/bob/z&path=/ann&cursor=" + cursor, **BOB).status, 403)
    assert 0 < len(proxy.ok("GET", "/v1/watch?path=/bob/z&cursor=" + cursor, **BOB)["events"]) < 8


@rule
def a_stream_ends_with_its_key():
    client = Http(proxy.address, cluster.tls, Accept="text/event-stream", **BOB)
    stream = client.send("GET", "/v1/watch?path=/shared").connection.getresponse()
    with cluster.root() as admin:
        admin.call("user.remove", "bob")
    assert b"event: error" in stream.read()


@rule
def an_open_server_serves_the_api_only_where_it_serves_native_clients():
    for flags, client, status in [((), "unix:%s/socket" % make_folder(), 403),
                                  (("--http-api", "all"), "unix:%s/socket" % make_folder(), 200),
                                  (("--http-api", "off"), "127.0.0.1:%d" % free_port(), 403)]:
        admin = "127.0.0.1:%d" % free_port()
        server = Server("--id", "1", "--data", make_folder() + "/data", "--client", client,
                        "--peer", "127.0.0.1:%d" % free_port(), "--admin", admin, *flags)
        wait_reads(client)
        same(Http(admin).ask("PUT", "/v1/nodes/x", "").status, status, flags)
        same(server.end(), 0)


run(cluster.log_tails)
