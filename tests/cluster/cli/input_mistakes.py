"""input_mistakes.py -- untidy arguments and files give the same result as clean ones, or an error
that names the cause.

Method: `tidelock` against one server. Each case lists the arguments, the standard input and the
expected result.
"""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Cluster, Server, begin, free_port, make_folder, rule,  # noqa: E402
                      run, same)

FAILED, USAGE, NOT_FOUND, CONFLICT, NO_QUORUM = 1, 2, 4, 5, 7
MARK = b"\xef\xbb\xbf"  # the byte order mark that some editors write

begin(90)
cluster = Cluster(1)
folder = make_folder()


def cli(*words: str, stdin: bytes | None = None, servers: str = "") -> tuple[int, str, str]:
    env = dict(os.environ, TIDELOCK_SERVERS=servers or cluster.servers)
    source = subprocess.DEVNULL if stdin is None else None
    done = subprocess.run([TIDELOCK, *words], env=env, input=stdin, stdin=source,
                          capture_output=True, timeout=60, check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def gives(want: str, *words: str, stdin: bytes | None = None) -> None:
    same(cli(*words, stdin=stdin), (0, want, ""), " ".join(words))


def fails(status: int, part: str, *words: str) -> None:
    got, out, err = cli(*words)
    same((got, out, err.count("\n")), (status, "", 1), "%s says %r:" % (" ".join(words)[:100], err))
    assert part in err, "%r is not in %r" % (part, err)


def file(name: str, data: bytes) -> str:
    path = os.path.join(folder, name)
    with open(path, "wb") as out:
        out.write(data)
    return path


@rule
def txn_reads_the_same_operations_from_any_editor_as_from_arguments() -> None:
    lines = [b"# don't edit", b"create /lines 'one", b"# two' ", b"", MARK + b"get /lines",
             b"delete /lines"]
    for end in (b"\n", b"\r\n"):
        gives("/lines\none\n# two\n", "txn", stdin=MARK + end.join(lines))
    gives("/cr\n", "txn", stdin=b"# comment\rcreate /cr x\rdelete /cr\r")
    for stdin, part in ((b"create /a it's\ncreate /b don't\n", "quote is not closed"),
                        ("create /a x".encode("utf-16"), "UTF-16")):
        status, _, err = cli("txn", stdin=stdin)
        assert status == USAGE and part in err, err


@rule
def data_comes_from_a_word_standard_input_or_a_file_in_every_command() -> None:
    some = file("some", b"any\nbytes\0")
    commands = {"create": ["create"], "set": ["set"], "config put": ["config", "put"]}
    for name, words in commands.items():
        path = "/data/" + name.replace(" ", "-")
        read = ["config", "get", path] if name == "config put" else ["get", path]
        for i, (data, want) in enumerate(((["-"], "piped"), (["--file", some], "any\nbytes\0"),
                                          (["--file", "-"], "piped"), (["a word"], "a word"),
                                          ([""], ""))):
            if name == "create":
                path = "/data/create-%d" % i
                read = ["get", path]
                data = data + ["--parents"]
            elif name == "set":
                cli("create", path)
            status, _, err = cli(*words, path, *data, stdin=b"piped")
            same((status, err), (0, ""), "%s %r" % (name, data))
            gives(want, *read)
        fails(USAGE, "given twice", *words, path, "a word", "--file", some)
        fails(FAILED, "No such file", *words, path + "x", "--file", "/none")
    fails(USAGE, "--file FILE", "set", "/data/set")
    fails(USAGE, "--file FILE", "config", "put", "/data/config-put")
    status, out, err = cli("create", "/data/at", "@" + some)  # data, as in 0.1.0
    same((status, out, "--file " + some in err), (0, "/data/at\n", True), err)
    gives("@" + some, "get", "/data/at")


@rule
def arguments_of_a_call_come_from_there_too() -> None:
    text = b'{"path": "/calls"}\r\n'
    gives('{"value":1}\n', "call", "counter.add", text.decode())
    gives('{"value":2}\n', "call", "counter.add", "-", stdin=text)
    gives('{"value":3}\n', "call", "counter.add", "--file", file("args", MARK + text))
    gives('{"value":4}\n', "call", "counter.add", "@" + file("args", text))
    fails(USAGE, '{"path": "/x"}', "call", "counter.add", "{'path': '/calls'}")
    fails(USAGE, '{"path": "/x"}', "call", "counter.add", "{path: /calls}")


@rule
def who_pipes_data_that_is_not_read_is_told() -> None:
    status, out, err = cli("create", "/piped", stdin=b"hi\n")
    same((status, out), (0, "/piped\n"), "it is created as it always was")
    assert "standard input was ignored; to store that data, pass -" in err, err
    gives("", "get", "/piped")
    gives("/unpiped\n", "create", "/unpiped")
    gives("/empty\n", "create", "/empty", stdin=b"")


@rule
def a_word_that_is_nearly_right_is_named() -> None:
    fails(USAGE, "did you mean tidelock create?", "creat", "/x")
    fails(USAGE, "did you mean tidelock set?", "write", "/x", "y")
    fails(USAGE, "did you mean tidelock recipe show?", "recipe", "shwo", "lock")
    fails(USAGE, "did you mean --parents?", "create", "/x", "--parent")
    fails(USAGE, "did you mean --timeout?", "get", "/x", "--tiemout=5")
    fails(USAGE, "did you mean --output json?", "get", "/x", "--json")
    fails(USAGE, "did you mean --recursive?", "delete", "/x", "-r")
    fails(USAGE, "see tidelock --help", "frobnicate")
    fails(NOT_FOUND, "did you mean lock?", "call", "lok.acquire", "{}")
    fails(NOT_FOUND, "functions: acquire", "call", "lock.aquire", "{}")
    fails(NOT_FOUND, "did you mean counter?", "recipe", "show", "cuonter")


@rule
def a_recipe_may_begin_with_a_mark_and_end_its_lines_as_windows_does() -> None:
    source = b"local marked = {}\nfunction marked.one() return 1 end\nreturn marked\n"
    path = file("marked.lua", MARK + source.replace(b"\n", b"\r\n"))
    same(cli("recipe", "check", path)[0], 0, "check")
    gives("marked 0\n", "recipe", "put", path)
    gives("1\n", "call", "marked.one")


@rule
def a_recipe_of_ones_own_stays_ones_own() -> None:
    """A later release may add a built-in recipe of the same name. The stored recipe can still be
    replaced without a confirmation."""
    own = file("latch.lua", b"return { mine = function() return 'mine' end }")
    status, _, err = cli("recipe", "put", own)
    same((status, "--shipped" in err), (CONFLICT, True), "the first time")
    node = "/tidelock/recipes/latch"
    gives(node + "\n", "create", node, "--file", own, "--parents")
    gives("latch 1\n", "recipe", "put", own)
    gives("mine\n", "call", "latch.mine")
    same(cli("recipe", "rm", "latch")[0], 0, "rm")
    same(cli("recipe", "put", own)[0], CONFLICT, "once it is gone")


@rule
def a_list_of_servers_may_end_as_files_do() -> None:
    host, port = cluster.servers.rsplit(":", 1)
    for servers in (cluster.servers + "\n", cluster.servers + ",", " %s , " % cluster.servers,
                    '"%s"' % cluster.servers, cluster.servers + ";127.0.0.1:1",
                    "\n%s\r\n127.0.0.1:1\r\n" % cluster.servers):
        same(cli("stat", "/", servers=servers)[0], 0, repr(servers))
    for servers, part in ((host + ":" + port + "x\n",
                           "'127.0.0.1:%sx' is not a valid server address" % port),
                          ("::1:7400", "[::1]:7400"), ("a\tb:x", "'b:x'"),
                          ("a\x1b:1", "'a\\x1b:1'"), ("http://" + cluster.servers, "://")):
        status, _, err = cli("stat", "/", servers=servers)
        same((status, part in err), (USAGE, True), "%r says %r" % (servers, err))


@rule
def durations_need_a_unit() -> None:
    for time_limit in ("5000ms", "10s", "5m", "24h", "1d"):
        same(cli("stat", "/", "--timeout", time_limit)[0], 0, time_limit)
    for time_limit in ("0s", "25h", "10 s", "s", "2d", "-1s", "99999999999999999999s"):
        fails(USAGE, "h or d, not '%s'" % time_limit, "stat", "/", "--timeout", time_limit)


@rule
def a_reworded_comment_makes_no_other_data_directory() -> None:
    at, peer = free_port(), free_port()
    data = os.path.join(folder, "state")
    text = "\ufeffID = 1\r\nData = %s  # %s\r\ncluster = 'odd'\r\nclient = 127.0.0.1:%d\r\n" \
           "members = \"1 = 127.0.0.1:%d,\""
    for comment in ("on the SSD", "on the disk that was the SSD"):
        conf = file("tidelockd.conf", (text % (data, comment, at, peer)).encode())
        server = Server("--config", conf)
        server.wait_serving("127.0.0.1:%d" % at)
        status, _, err = cli("create", "/" + comment.replace(" ", "-"), servers="127.0.0.1:%d" % at)
        same((status, err), (0, ""), "create")
        same(server.end(), 0, "the server's end")
    server = Server("--config", conf)
    server.wait_serving("127.0.0.1:%d" % at)
    same(cli("ls", "/", servers="127.0.0.1:%d" % at)[1].count("on-the"), 2, "what it holds")
    server.end()
    states = [name for name in os.listdir(folder) if name.startswith("state")]
    same(states, ["state"], "directories")


@rule
def a_limit_is_told_with_what_to_do() -> None:
    fails(FAILED, "it has 2001 bytes, and the limit is 1024", "create", "/" + "x" * 2000)
    large = file("large", b"x" * 1100000)
    fails(FAILED, "the file has 1100000 bytes, but a request is limited to 1 MiB", "set", "/",
          "--file", large)
    fails(FAILED, "split the data", "recipe", "put", large, "large")
    fails(USAGE, "from 1 to 16, not '17'", "dev", "start", "--nodes", "17")


@rule
def a_cluster_that_runs_is_named_when_it_is_started_again() -> None:
    status, out, err = cli("dev", "start", "--dir", cluster.dir)
    same((status, out), (CONFLICT, cluster.servers + "\n"), "a second start")
    assert "is already running" in err, err


@rule
def empty_cells_have_a_dash_and_no_line_ends_with_blanks() -> None:
    same(cli("member", "add", "127.0.0.1")[0], 0, "member add")
    status, out, _ = cli("member", "list")
    rows = out.splitlines()
    same((status, rows[-1].split()[2:]), (0, ["127.0.0.1:7401", "-", "place", "kept"]), rows[-1])
    same([row for row in rows if row != row.rstrip()], [], "rows that end with a blank")
    same(cli("member", "remove", "2")[0], 0, "member remove")


@rule
def a_missing_majority_is_told_at_once_unless_somebody_wants_to_wait() -> None:
    three = Cluster(3)
    for node in (1, 2):
        three.kill(node)
    for words in (["get", "/"], ["create", "/x"], ["call", "counter.add", '{"path": "/n"}']):
        status, _, err = cli(*words, servers=three.servers)
        # Only a command that gives up before its time limit has this advice.
        same((status, "pass --timeout" in err), (NO_QUORUM, True), err)
    waiting = subprocess.Popen([TIDELOCK, "create", "/late", "--timeout", "30s"],
                               env=dict(os.environ, TIDELOCK_SERVERS=three.servers),
                               stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    time.sleep(1.5)
    three.restart(1)
    same(waiting.wait(40), 0, "the one that waits")


run(cluster.log_tails)
