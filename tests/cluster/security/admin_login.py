"""admin_login.py -- on a secured cluster, the admin port shows each user only what the rules
allow, and it reports servers that do not enforce the rules.

Method: HTTP and HTTPS requests to a cluster of three, one of which is finally restarted as open.
"""
import base64
import glob
import http.client
import json
import os
import re
import socket
import sys
from typing import Any, List, Optional, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Server, begin, rule, run, same, wait_for  # noqa: E402

MONITORED = ["holds", "locks", "deadlocks", "waiting", "clients", "care", "busy", "recipes",
             "queues"]

begin(120)
cluster = Secured(3, "--admin-data", "yes", *PATIENT)
cluster.add_user("ann", "admin /")
cluster.add_user("oncall", "monitor /")
cluster.add_user("web", "read /apps")
for user in ("web", "oncall"):
    cluster.cli("user", "deny", user, "read", "/apps/secret", check=True)
for node in ("/apps/open", "/apps/secret", "/other"):
    cluster.cli("create", node, "value", "--parents", check=True)


def get(path: str, authorization: Optional[str] = None, server: int = 0,
        tls: bool = False) -> Tuple[int, str]:
    address = cluster.admin_ports[server]
    connection = (http.client.HTTPSConnection(address, timeout=20, context=cluster.tls) if tls
                  else http.client.HTTPConnection(address, timeout=20))
    try:
        connection.request("GET", path,
                           headers={"Authorization": authorization} if authorization else {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def bearer(user: str) -> str:
    return "Bearer " + cluster.keys[user]


def api(route: str, user: str, server: int = 0) -> Any:
    status, text = get("/api/" + route, bearer(user), server)
    same(status, 200, route + " " + text)
    return json.loads(text)


@rule
def without_a_valid_key_only_probes_and_metrics_respond() -> None:
    wrong = bearer("ann")[:-5] + ("AAAAA" if not bearer("ann").endswith("AAAAA") else "BBBBA")
    for authorization in (None, wrong, "Bearer", "Basic YQ=="):
        for path in ["/", "/api/cluster", "/api/tree?path=/apps", "/api/none",
                     *("/api/" + route for route in MONITORED)]:
            status, text = get(path, authorization)
            assert status == 401 and "/apps" not in text and "prod" not in text, (path, status)
    for tls in (False, True):
        for path in ("/livez", "/readyz", "/metrics"):
            wait_for(lambda: get(path, tls=tls)[0] == 200, path)


@rule
def rules_for_anybody_do_not_open_the_page() -> None:
    cluster.cli("user", "allow", "anybody", "read", "/apps", check=True)
    same(get("/api/tree?path=/apps")[0], 401)


@rule
def a_key_works_as_a_token_or_a_password_over_http_and_https() -> None:
    basic = "Basic " + base64.b64encode(b"any:" + cluster.keys["web"].encode()).decode()
    for authorization in (bearer("web"), basic):
        for tls in (False, True):
            status, text = get("/api/cluster", authorization, tls=tls)
            same((status, json.loads(text)["user"]), (200, "web"))
            same(get("/", authorization, tls=tls)[0], 200)


@rule
def views_of_other_users_require_the_monitor_permission() -> None:
    for route in MONITORED:
        status, text = get("/api/" + route, bearer("web"))
        assert status == 403 and "`monitor`" in text, (route, status, text)
        api(route, "oncall")
        api(route, "ann")


@rule
def the_tree_follows_the_rules() -> None:
    same([n["name"] for n in api("tree?path=/apps", "web")["list"]], ["open"])
    same(api("tree?path=/apps/open", "web")["data"], "value")
    same(len(api("tree?path=/apps", "ann")["list"]), 2)
    for path in ("/apps/secret", "/other", "/missing", "/", "/tidelock/access/keys"):
        same(get("/api/tree?path=" + path, bearer("web"))[0], 403, path)
    same(get("/api/tree?path=/apps", bearer("oncall"))[0], 403)
    same(get("/api/tree?path=/apps/missing", bearer("web"))[0], 404)


@rule
def the_lock_holders_hide_the_paths_that_the_user_may_not_read() -> None:
    cluster.cli("user", "allow", "oncall", "read", "/apps/*/l", check=True)
    cluster.wait_current()
    with cluster.connect("ann") as holder:
        session = holder.call("session.open", timeout_ms=60000)["id"]
        for seq, path in enumerate(["/apps/open/l", "/apps/secret/l"], 1):
            holder.call("call", "lock.acquire", {"path": path}, session=session, seq=seq, ack=0)
        for server in (0, 2):  # at least one is a follower
            for route in ("holds", "locks"):
                same(len(api(route + "?filter=secret", "ann", server)[route]), 1)
                same(api(route + "?filter=secret", "oncall", server)[route], [])
            same(sorted((h["path"], h["user"]) for h in api("holds", "oncall", server)["holds"]),
                 [("(hidden)", "ann"), ("/apps/open/l", "ann")])


@rule
def a_user_without_access_to_the_root_is_told_what_it_may_read() -> None:
    same(json.loads(get("/api/tree", bearer("web"))[1])["readable"], [{"path": "/apps"}])


@rule
def the_history_of_a_node_needs_the_permission_to_read_it() -> None:
    same(api("history?path=/apps/open", "ann")["changes"][0]["new"]["data"], "value")
    change = api("history?path=/apps/open", "web")["changes"][0]
    same((change["kind"], "new" in change), ("create", False), "what a reader sees")
    for path, user in (("/apps/secret", "web"), ("/missing", "web"), ("/apps/open", "oncall")):
        same(get("/api/history?path=" + path, bearer(user))[0], 403, path)


@rule
def a_long_record_does_not_make_a_large_page() -> None:
    with cluster.root() as root:
        root.call("create", "/tidelock/backup/last", bytes(1000000), parents=True)
        assert "backup" not in api("care", "ann")
        root.call("delete", "/tidelock/backup/last")


@rule
def logins_are_in_the_audit_log() -> None:
    def audited(pattern: str) -> bool:
        text = ""
        for path in glob.glob(os.path.join(cluster.folder, "0", "audit", "*")):
            with open(path, encoding="utf-8") as file:
                text += file.read()
        return re.search(pattern, text) is not None
    wait_for(lambda: audited(r"user=oncall .*do=page.login from=127\S+ result=ok"), "the login")
    wait_for(lambda: audited(r"do=page.login from=127\S+ result=bad_key"), "the wrong key")


@rule
def a_connection_is_audited_once_for_each_key_and_only_a_wrong_key_as_bad() -> None:
    def logins() -> List[Tuple[str, str]]:
        text = ""
        for path in sorted(glob.glob(os.path.join(cluster.folder, "1", "audit", "*"))):
            with open(path, encoding="utf-8") as file:
                text += file.read()
        return re.findall(r"user=(\S+) .*server=2 do=page.login from=127\S+ result=(\w+)", text)
    connection = http.client.HTTPConnection(cluster.admin_ports[1], timeout=20)
    same(get("/api/cluster", server=1)[0], 401)
    for user in ("web", "web", "oncall", "oncall", "web"):
        connection.request("GET", "/api/cluster", headers={"Authorization": bearer(user)})
        response = connection.getresponse()
        same(json.loads(response.read())["user"], user)
        same(response.will_close, False)
    connection.close()
    wait_for(lambda: len(logins()) >= 3, "the logins")
    same(logins(), [("web", "ok"), ("oncall", "ok"), ("web", "ok")])
    wait_for(lambda: get("/", "Bearer wrong", 1)[0] == 401 and len(logins()) > 3, "the wrong key")
    same(logins()[3][1], "bad_key")


@rule
def the_queues_hide_the_paths_that_the_user_may_not_read() -> None:
    cluster.cli("call", "queue.add", '{"path": "/apps/secret/q", "value": "x"}', check=True)
    for user, path in (("ann", "/apps/secret/q"), ("oncall", "(hidden)")):
        same([(q["path"], q["ready"]) for q in api("queues", user, 0)["queues"]], [(path, 1)])
    text = "".join(str(get("/metrics", bearer("oncall"), server)[1]) for server in range(3))
    assert 'tidelock_queue_items{path="(hidden 1)"' in text and "secret/q" not in text, text


@rule
def a_missing_key_and_a_wrong_key_have_different_explanations() -> None:
    assert "requires authentication: send the key" in get("/api/cluster")[1]
    assert "unknown, has expired or was deleted" in get("/api/cluster", "Bearer wrong")[1]


@rule
def a_deleted_key_stops_working_at_once() -> None:
    cluster.cli("user", "remove", "web", check=True)
    same(get("/api/cluster", bearer("web"))[0], 401)


@rule
def broken_handshakes_cost_only_their_connection() -> None:
    host, port = cluster.admin_ports[0].split(":")
    for data in [b"\x16", b"\x16\x03\x01\x00\x05hello", b"\x16" + b"\xff" * 9000] * 10:
        with socket.create_connection((host, int(port)), 20) as guest:
            guest.sendall(data)

    def responds() -> bool:
        try:
            return get("/livez", tls=True)[0] == 200
        except OSError:
            return False
    wait_for(responds, "the port responds")


@rule
def status_and_doctor_name_a_missing_key_as_the_cause() -> None:
    for command in ("status", "doctor"):
        status, text = cluster.cli(command, user="web")
        assert status != 0 and "bad_key" in text and "unreachable" not in text, text


@rule
def one_open_server_is_reported_everywhere() -> None:
    warning = "ermissions are not enforced on server 3 (access = open)"

    def findings(server: int) -> List[str]:
        return [f["what"] for f in api("cluster", "oncall", server)["findings"]]
    assert not any("not enforced" in what for what in findings(0))
    assert "not enforced" not in cluster.cli("status", user="oncall")[1]
    cluster.cli("set", "/tidelock/access/mode", "open", check=True)
    cluster.wait_current()
    flags = list(cluster.servers[2].process.args[1:])
    flags[flags.index("closed")] = "open"
    cluster.servers[2].end()
    cluster.servers[2] = Server(*flags)
    for server in (0, 1, 2):
        wait_for(lambda i=server: any(warning in what for what in findings(i)), "the page warns")
    assert "WARNING: p" + warning in cluster.cli("status", user="oncall")[1]
    status, text = cluster.cli("doctor", user="oncall")
    assert status == 2 and "bad   p" + warning in text, text
    same([cluster.metric("permissions_unenforced", i) for i in (0, 1, 2)], [0, 0, 1])


@rule
def an_open_and_a_closed_server_do_not_share_the_leaders_data() -> None:
    follower = 0 if cluster.leader() == 2 else 2
    wait_for(lambda: "`access` setting differs" in get("/api/holds", bearer("oncall"), follower)[1],
             "the leader refuses")


@rule
def doctor_says_that_it_skips_quotas_if_its_user_may_see_none() -> None:
    cluster.cli("quota", "/other", "--nodes", "1", check=True)
    wait_for(lambda: "the quota of /other is full" in cluster.cli("doctor", user="ann")[1],
             "the administrator sees the quota")
    text = cluster.cli("doctor", user="oncall")[1]
    assert "skip  quotas were not checked" in text and "/other" not in text, text
    assert "quotas were not checked" not in cluster.cli("doctor", user="ann")[1]


@rule
def a_socket_path_does_not_misalign_the_columns_of_status() -> None:
    lines = cluster.cli("status")[1].splitlines()
    row = next(line for line in lines if "admin.sock" in line and line.startswith("1 "))
    same(len(row), len(lines[0]), "the width of " + row)


run(cluster.log_tails)
