"""nodes.py -- nodes, transactions, history, watches and bad input over HTTP."""
import json
import random
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from http_api import Http, admin_addresses  # noqa: E402
from tidelock import Cluster, begin, rule, run, same  # noqa: E402

begin(90)
cluster = Cluster(3)
addresses = admin_addresses(cluster)
a, b = Http(addresses[1]), Http(addresses[2])
native = cluster.connect(3, 60)


@rule
def a_value_is_raw_and_any_server_reads_it():
    for value in (b"<script>blue</script>", b"", bytes(range(256)) * 4000):
        written = a.ask("PUT", "/v1/nodes/app/a%20b+c", value)
        read = b.ask("GET", "/v1/nodes/app/a%20b+c")
        same((read.body, read.headers["ETag"]), (value, written.headers["ETag"]))
        same(read.headers["Content-Type"], "application/octet-stream")
        same(native.call("get", "/app/a b+c")["data"], value)
    same(b.ask("HEAD", "/v1/nodes/app/a%20b+c").headers["Content-Length"], str(len(value)))
    same(b.ask("GET", "/v1/nodes/app/a%20b+c", If_None_Match=read.headers["ETag"]).status, 304)
    a.ok("PUT", "/v1/nodes/app/chunks", iter([b"ab", b"\xff" * 70000, b"c"]))
    told = a.ok("GET", "/v1/nodes/app/chunks?stat")
    same((told["stat"]["dataLength"], list(told["data"])), (70003, ["base64"]))
    same(told["stat"]["czxid"], str(native.call("stat", "/app/chunks")["stat"]["czxid"]))
    same(a.ask("DELETE", "/v1/nodes/app").outcome(), "409 not_empty")
    a.ok("DELETE", "/v1/nodes/app?recursive")
    same(b.ask("GET", "/v1/nodes/app").outcome(), "404 no_node")


@rule
def an_etag_matches_one_version_of_one_node():
    url = "/v1/nodes/conditions/x"
    same(a.ask("PUT", url, "0", If_Match="*").outcome(), "412 no_node")
    first = a.ask("PUT", url, "1", If_None_Match="*").headers["ETag"]
    same(a.ask("PUT", url, "2", If_None_Match="*").outcome(), "412 node_exists")
    second = b.ask("PUT", url, "3", If_Match=first).headers["ETag"]
    same(a.ask("PUT", url, "4", If_Match=first).outcome(), "412 bad_version")
    same(a.ask("DELETE", url + "?recursive", If_Match=first).outcome(), "412 bad_version")
    a.ok("DELETE", url, If_Match=second)
    a.ok("PUT", url, "again")
    same(a.ask("PUT", url, "5", If_Match=first).outcome(), "412 bad_version")
    same(a.ok("GET", url), b"again")


@rule
def a_transaction_is_atomic_and_names_its_failed_operation():
    ops = [["put", "/txn/a", "text"], ["create", "/txn/b", {"base64": "/wA="}], ["get", "/txn/b"]]
    failed = a.ask("POST", "/v1/transaction", {"ops": ops + [["check", "/txn/a", 7]]})
    same((failed.outcome(), failed.json()["index"]), ("409 bad_version", 3))
    same(a.ask("GET", "/v1/nodes/txn").status, 404)
    results = a.ok("POST", "/v1/transaction", {"ops": ops})["results"]
    same((results[2]["data"], a.ok("GET", "/v1/nodes/txn/b")), ({"base64": "/wA="}, b"\xff\0"))
    a.ok("POST", "/v1/transaction", {"ops": [["guard", "/txn/a", results[0]["stat"]["czxid"]]]})


@rule
def a_listing_of_many_pages_is_whole_and_of_one_moment():
    names = ["%04d" % i for i in range(3000)]
    for start in range(0, len(names), 200):
        native.call("multi", [["put", "/big/" + n, "x" * 4000] for n in names[start:start + 200]])
    same(a.ok("GET", "/v1/nodes/big?children")["children"], names)
    old = a.raw(b"GET /v1/nodes/big?children HTTP/1.0\r\n\r\n")
    same(json.loads(old.partition(b"\r\n\r\n")[2])["children"], names)
    begun = a.send("GET", "/v1/nodes/big?recursive").connection.getresponse()
    b.ok("DELETE", "/v1/nodes/big/2999")
    listing = json.load(begun)
    same([node["path"] for node in listing["nodes"]], ["/big"] + ["/big/" + n for n in names])
    events = a.ok("GET", "/v1/watch?path=/big&recursive&cursor=" + listing["cursor"])["events"]
    same([(e["kind"], e["path"]) for e in events], [("deleted", "/big/2999")])


@rule
def history_is_read_in_pages():
    for value in "abc":
        a.ok("PUT", "/v1/nodes/past", value)
    first = a.ok("GET", "/v1/history/past?limit=2")
    rest = a.ok("GET", "/v1/history/past?cursor=" + first["cursor"])
    same([c["new"] for c in first["changes"] + rest["changes"] if "new" in c], ["c", "b", "a"])


@rule
def polls_at_changing_servers_miss_and_repeat_nothing():
    cursor = a.ask("GET", "/v1/nodes/w/one").headers["Tidelock-Cursor"]
    url = "/v1/watch?path=/w/one&path=/w/two&cursor="
    written, seen = [], []
    for turn in range(6):
        client = (a, b)[turn % 2]
        client.send("GET", url + cursor)
        for i in range(12):  # more than one response takes
            written.append((("/w/one", "/w/two")[i % 2], "%d.%d" % (turn, i) + "x" * 30000))
            native.call("put", *written[-1])
            native.call("put", "/w/other", "")
        while True:
            polled = client.receive().json()
            seen += [(e["path"], e["data"]) for e in polled["events"]]
            cursor = polled["cursor"]
            if len(seen) >= len(written):
                break
            client.send("GET", url + cursor)
    assert seen == written
    native.call("put", "/w/other", "")
    quiet = a.ok("GET", url + cursor + "&wait=50ms")
    assert quiet["events"] == [] and int(quiet["cursor"]) > int(cursor), quiet


@rule
def an_event_stream_resumes_from_its_last_id():
    def open_stream(address, **headers):
        client = Http(address, Accept="text/event-stream", **headers)
        return client.send("GET", "/v1/watch?path=/sse").connection.getresponse()

    def message(stream):
        lines = [stream.readline().decode() for _ in range(3)]
        data = json.loads(lines[1][len("data: "):])
        same((lines[0], lines[2]), ("id: %s\n" % data["cursor"], "\n"))
        return data

    with open_stream(addresses[1]) as stream:
        same(message(stream)["events"], [])
        b.ok("PUT", "/v1/nodes/sse", "one\n\nid: 1")
        got = next(m for m in iter(lambda: message(stream), None) if m["events"])
        same([e["data"] for e in got["events"]], ["one\n\nid: 1"])
    b.ok("PUT", "/v1/nodes/sse", "two")
    with open_stream(addresses[2], Last_Event_ID=got["cursor"]) as stream:
        same([e["data"] for e in message(stream)["events"]], ["two"])


@rule
def a_parameter_is_applied_or_the_request_is_rejected():
    ephemeral = {"ops": [["create", "/no", "", {"ephemeral": True}]]}
    for outcome, method, target, body, headers in [
            ("400 bad_option", "PUT", "/v1/nodes/no?cas=3", "x", {}),
            ("400 bad_option", "PUT", "/v1/nodes/no?recursive", "x", {}),
            ("400 bad_option", "PUT", "/v1/nodes/no", "x", {"Tidelock_Leese": "1"}),
            ("400 bad_option", "PUT", "/v1/nodes/no", "x", {"Tidelock_Lease": ""}),
            ("400 bad_params", "PUT", "/v1/nodes/no", "x", {"Tidelock_Lease": "null"}),
            ("400 bad_params", "PUT", "/v1/nodes/no", "x", {"If_Match": "3"}),
            ("400 bad_path", "PUT", "/v1/nodes/no/%zz", "x", {}),
            ("400 bad_path", "PUT", "/v1/nodes/no//%00", "x", {}),
            ("400 bad_option", "POST", "/v1/locks/no?ttl=30", None, {}),
            ("400 bad_option", "POST", "/v1/locks/no?ttl=30s&ttl=1s", None, {}),
            ("400 bad_params", "POST", "/v1/locks/no", "ttl=1s", {}),
            ("400 bad_params", "POST", "/v1/locks/no?wait=51s", None, {}),
            ("400 bad_params", "POST", "/v1/call/counter.add", "{path: 1}", {}),
            ("400 bad_params", "POST", "/v1/transaction", ephemeral, {"Idempotency_Key": "e"}),
            ("400 refused", "POST", "/v1/call/counter.add", {"pat": "/no"}, {}),
            ("400 bad_params", "GET", "/v1/watch", None, {}),
            ("400 bad_path", "GET", "/v1/watch?path=no", None, {}),
            ("404 no_recipe", "POST", "/v1/call/no.such", None, {}),
            ("404 unknown_method", "GET", "/v1/no", None, {}),
            ("405 unknown_method", "PATCH", "/v1/nodes/no", "x", {})]:
        same(a.ask(method, target, body, **headers).outcome(), outcome, target)
    for status, rest in [(413, b"Content-Length: 99999999999999999999\r\n\r\n"),
                         (400, b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n"),
                         (400, b"Transfer-Encoding: chunked\r\n\r\nx\r\n\r\n")]:
        same(a.raw(b"PUT /v1/nodes/no HTTP/1.1\r\nHost: localhost\r\n" + rest)[9:12],
             b"%d" % status, rest)
    same(a.ask("GET", "/v1/nodes/no").status, 404)


@rule
def no_web_page_reaches_an_open_server():
    for outcome, headers in [("403 not_permitted", {"Origin": "http://page.example"}),
                             ("403 not_permitted", {"Origin": "null"}),
                             ("403 not_permitted", {"Sec_Fetch_Site": "same-site"}),
                             ("421 not_permitted", {"Host": "page.example"}),
                             ("403 tls_required", {"Host": "page.example",
                                                   "Authorization": "Bearer x"})]:
        for method in ("GET", "PUT", "OPTIONS"):
            response = a.ask(method, "/v1/nodes/page", **headers)
            same(response.outcome(), outcome, headers)
            assert "Access-Control-Allow-Origin" not in response.headers
    same(a.ask("GET", "/v1/nodes/page", Origin="http://" + a.address).status, 404)


@rule
def one_connection_serves_pipelined_requests_and_probes():
    def request(line, rest=b"\r\n"):
        return line + b" HTTP/1.1\r\nHost: localhost\r\n" + rest
    got = a.raw(request(b"GET /livez")
                + request(b"PUT /v1/nodes/p", b"Content-Length: 4\r\n\r\nseen")
                + request(b"GET /v1/nodes/p") + request(b"GET /livez")
                + request(b"GET /v1/nodes/p", b"Connection: close\r\n\r\n"))
    same((got.count(b"HTTP/1.1 200 OK"), got.count(b"\r\n\r\nseen")), (5, 2))


@rule
def clients_that_connect_together_do_not_evict_each_other():
    clients = [Http(a.address) for _ in range(100)]
    for client in clients:
        client.connection.connect()
    Http(a.address).ok("GET", "/livez")
    for client in clients:
        client.send("GET", "/v1/nodes/p")
    same({client.receive().status for client in clients}, {200})


@rule
def random_requests_get_no_server_error():
    seed = int(os.environ.get("SEED") or random.randrange(1 << 32))
    print("# seed %d" % seed)
    pick = random.Random(seed).choice
    routes = [("GET", "nodes/"), ("PUT", "nodes/"), ("DELETE", "nodes/"), ("GET", "history/"),
              ("POST", "locks/"), ("GET", "locks/"), ("POST", "call/"), ("POST", "query/"),
              ("DELETE", "leases/"), ("POST", "transaction"), ("GET", "watch?wait=0s&path=/")]
    tails = ["", "", "f", "f/g", "f/", "%ff", "%", "f" * 5000, "counter.add", "_lease.keep", "."]
    queries = ["", "", "", "recursive", "children", "stat=2", "ttl=9999999999999999999d", "=",
               "cursor=0", "cursor=1-1", "limit=0", "consistency=any", "label=%ff", "%ff=%"]
    bodies = [None, None, None, "", "[]", "null", "[" * 99, b'"\xff"', {"path": "/f/n"},
              {"ops": []}, {"ops": [[], [1]]}, {"ops": [["set", "/f", {"base64": 1}]]},
              {"ops": [["guard", "/f", "x"]]}, {"ops": [["stat", "/f"]]}]
    headers = [{}, {}, {}, {"If_Match": '"1-1"'}, {"If_None_Match": "*"},
               {"Idempotency_Key": "k"}, {"Tidelock_Lease": "1-" + "0" * 32}]
    for _ in range(500):
        method, route = pick(routes)
        target = "/v1/" + route + pick(tails) + "?&"["?" in route] + pick(queries)
        response = a.ask(method, target, pick(bodies), **pick(headers))
        assert int(response.outcome()[:3]) < 500, (method, target, response.body)


run(cluster.log_tails)
