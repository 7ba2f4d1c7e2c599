"""command_permissions.py -- every command works with exactly its documented permissions.

The permissions come from docs/reference/command-permissions.md. Each command runs once for
each of them with that one missing, and must then name it and exit with 6. Finally it runs
with all of them.
"""
import os
import re
import select
import subprocess
import sys
from typing import Any, Dict, List, NamedTuple, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from command import advice_in  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import TIDELOCK, Cluster, Connection, begin, free_port, rule, run, same  # noqa: E402

begin(240)
cluster = Secured(3, "--election-min-ms", "1500", "--election-max-ms", "2000")
ensemble = "127.0.0.1:%d" % free_port()
source = Cluster(1, "--zookeeper", ensemble)  # an open server stands in for ZooKeeper
roots = [cluster.root(server) for server in range(3)]
root = roots[0]
cluster.add_user("tester")
cluster.add_user("other")
cluster.add_user("role")


class Case(NamedTuple):
    """`setup` runs as root. In all commands, PATH is a node that exists and is not shared."""
    command: str
    setup: Tuple[str, ...] = ()
    statuses: Tuple[int, ...] = (0,)  # with the permissions
    names: str = ""  # what the denial names, if another permission would do as well
    has_effect: bool = True  # if not, it needs no permission on this cluster
    tries_more: bool = False  # it is documented to use a further permission if it has it
    monitor_suffices: bool = False  # it is documented to work with `monitor /` instead
    beside: str = ""  # a command that root keeps running meanwhile
    follows: bool = False  # it prints a line and keeps running


CONFIG = ("config put PATH/c 1", "config put PATH/c 2")
QUEUE_ITEM = r'call queue.add {"path":"PATH/q","value":"item\n"}'
RECIPE = ("recipe put one.lua mine", "recipe put two.lua mine")
CASES = {
    "get": Case("get PATH"),
    "stat": Case("stat PATH"),
    "ls": Case("ls PATH"),
    "tree": Case("tree PATH"),
    "watch": Case("watch PATH --recursive --snapshot", follows=True),
    "why": Case("why PATH", monitor_suffices=True),
    "history": Case("history PATH"),
    "revert": Case("revert PATH", ("set PATH x",)),
    "forget": Case("forget PATH"),
    "export json": Case("export json PATH"),
    "create": Case("create PATH/a/b --parents"),
    "set": Case("set PATH x"),
    "put": Case("put PATH/a x"),
    "touch": Case("touch PATH/a", ("create PATH/a --ttl 10m",)),
    "delete": Case("delete PATH"),
    "delete --recursive": Case("delete PATH --recursive", ("create PATH/a",)),
    "copy": Case("copy FROM TO", ("create FROM",)),
    "import json": Case("import json tree.json PATH/a"),
    "quota": Case("quota PATH --nodes 5"),
    "mirror enable": Case("mirror enable PATH"),
    "mirror disable": Case("mirror disable PATH", ("mirror enable PATH",)),
    "mirror list": Case("mirror list"),
    "lock": Case("lock PATH/l -- true"),
    "lock --limit": Case("lock PATH/l --limit 2 -- true", names="semaphore"),
    "lock --shared": Case("lock PATH/l --shared -- true", names="rwlock"),
    "elect": Case("elect PATH/e -- true"),
    "elect --observe": Case("elect PATH/e --observe", follows=True,
                            beside="elect PATH/e -- sleep 300"),
    "queue work": Case("queue work PATH/q -- cat", (QUEUE_ITEM,), follows=True),
    "queue status": Case("queue status PATH/q", (QUEUE_ITEM,)),
    "queue dead": Case("queue dead PATH/q", (QUEUE_ITEM,)),
    "queue requeue": Case("queue requeue PATH/q --all", (QUEUE_ITEM,)),
    "config put": Case("config put PATH/c 1"),
    "config get": Case("config get PATH/c", CONFIG),
    "config versions": Case("config versions PATH/c", CONFIG),
    "config diff": Case("config diff PATH/c 2 2", CONFIG),
    "config rollback": Case("config rollback PATH/c 1", CONFIG),
    "config watch": Case("config watch PATH/c", CONFIG, follows=True),
    "call": Case('call RECIPE.add {"path":"PATH/n"}'),
    "recipe profile": Case('recipe profile RECIPE.add {"path":"PATH/n"}', tries_more=True),
    "recipe doc": Case("recipe doc RECIPE"),
    "recipe client": Case("recipe client --lang go RECIPE"),
    "recipe put": Case("recipe put one.lua fresh"),
    "recipe rollback": Case("recipe rollback mine", RECIPE),
    "recipe rm": Case("recipe rm mine", RECIPE),
    "recipe show": Case("recipe show mine", RECIPE),
    "recipe history": Case("recipe history mine", RECIPE),
    "recipe list": Case("recipe list"),
    "bench": Case("bench --op set --keys 1 --seconds 1 --warmup 0 --rate 20"),
    "top": Case("top"),
    "why slow": Case("why slow"),
    "session list": Case("session list"),
    "recipe log": Case("recipe log"),
    "recipe waiting": Case("recipe waiting"),
    "user refused": Case("user refused"),
    "backup save": Case("backup save saved"),
    "backup save --dir": Case("backup save --dir backups"),
    "backup restore": Case("backup restore before PATH --yes",
                           ("create PATH/a", "backup save before", "delete PATH/a"),
                           tries_more=True),
    "user restore": Case("user restore other before --yes", ("backup save before",)),
    "session end": Case("session end SESSION"),
    "session end --user": Case("session end --user other"),
    "transfer": Case("transfer --timeout 30s"),
    "restart": Case("restart SERVER -- false", statuses=(1,)),
    "init": Case("init", has_effect=False),
    "upgrade finish": Case("upgrade finish", has_effect=False),
    "member add": Case("member add UNUSED --id 4 --learner"),
    "member promote": Case("member promote 4"),
    "member demote": Case("member demote 4"),
    "member replace": Case("member replace 4 1"),
    "member remove": Case("member remove 5", ("member add UNUSED --id 5 --learner",)),
    "user add": Case("user add new"),
    "user remove": Case("user remove old", ("user add old",)),
    "user list": Case("user list"),
    "user can": Case("user can other read PATH", ("user allow other read PATH",)),
    "user allow": Case("user allow NAME write PATH"),
    "user deny": Case("user deny NAME write PATH"),
    "user like": Case("user like NAME role"),
    "status": Case("status"),
    "doctor": Case("doctor", statuses=(0, 1)),
    "member list": Case("member list"),
    "upgrade status": Case("upgrade status"),
    "recipe stats": Case("recipe stats"),
    "cert show": Case("cert show"),
    "access refresh": Case("access refresh tester.access"),
    "import zookeeper": Case("import zookeeper ENSEMBLE PATH", names="read"),
    "export zookeeper": Case("export zookeeper ENSEMBLE PATH", names="read"),
}
FILES = {"one.lua": "return { f = function() return 1 end }\n",
         "two.lua": "return { f = function() return 2 end }\n",
         "tree.json": '{"path": "/a", "nodes": [{"path": "/a", "data": "x"}]}\n'}


def read_page(name: str) -> str:
    with open(os.path.join(HERE, "../../../docs/reference", name), encoding="utf-8") as file:
        return file.read()


def documented() -> Dict[str, str]:
    """The second column of the table, by command."""
    rows = re.findall(r"^\| (`.*) \| (.*) \|$", read_page("command-permissions.md"), re.M)
    return {name: needs for names, needs in rows for name in re.findall("`(.*?)`", names)}


def start(command: str, has_key: bool = True) -> "subprocess.Popen[str]":
    env = {k: v for k, v in os.environ.items()
           if not k.startswith("TIDELOCK_") or k == "TIDELOCK_IGNORE_DISTANCE"}
    env.update({"TIDELOCK_ACCESS": "tester.access"} if has_key else
               {"TIDELOCK_TLS": "ca.pem", "TIDELOCK_SERVERS": cluster.addresses[0]})
    return subprocess.Popen([TIDELOCK, *command.split()], cwd=cluster.folder, env=env, text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)


def finish(process: "subprocess.Popen[str]") -> Tuple[int, str]:
    try:
        out, err = process.communicate(timeout=30)
    except subprocess.TimeoutExpired:
        process.kill()
        out, err = process.communicate()
    return process.returncode, out + err


def grant(permissions: List[Tuple[str, str]]) -> None:
    text = "".join("allow %s %s\n" % permission for permission in permissions)
    text = re.sub(r"allow (backup|monitor) ", r"allow @\1 ", text)
    root.call("set", "/tidelock/access/users/tester", text.encode())
    for server in roots:
        server.call("stat", "/")  # a strong read, after which the server has the new rules


def expect_denied(command: str, text: str, has_key: bool = True) -> None:
    status, said = finish(start(command, has_key))
    assert status == 6 and text in said, "without %s: exit %d: %s" % (text, status, said)


def denials() -> List[Any]:
    return [row for server in roots for row in server.call("user.refused")["refused"]]


def expect_allowed(command: str, case: Case) -> None:
    before = denials()
    process = start(command)
    if case.follows:
        assert process.stdout is not None
        is_ready = select.select([process.stdout], [], [], 30)[0]
        line = process.stdout.readline() if is_ready else ""
        process.terminate()
        said = finish(process)[1]
        assert line and "permission denied" not in said, said
    else:
        status, said = finish(process)
        assert status in case.statuses and "permission denied" not in said, (status, said)
    new = [row for row in denials() if row not in before]
    assert case.tries_more or not new, "after a success, `user refused` lists %r" % new


def check(number: int, case: Case, needs: str) -> None:
    path = "/t%d" % number
    values = {"PATH": path, "FROM": path + "/from", "TO": path + "/to", "RECIPE": "counter",
              "NAME": "other", "UNUSED": "127.0.0.1:%d" % free_port(), "ENSEMBLE": ensemble,
              "SERVER": cluster.addresses[0]}
    if "SESSION" in case.command:
        values["SESSION"] = str(root.call("session.open", timeout_ms=600000)["id"])

    def fill(text: str) -> str:
        return re.sub(r"\b[A-Z]{2,}\b", lambda word: values[word.group()], text)

    root.call("create", path, b"")
    if "ENSEMBLE" in case.command:
        with Connection(source.nodes[1]) as c:
            c.call("create", path, b"")
            c.call("create", path + "/a", b"")
    if "--user other" in case.command:
        with cluster.connect("other") as c:
            c.call("session.open", timeout_ms=600000)
    for step in case.setup:
        cluster.cli(*fill(step).split(), check=True)
    command = fill(case.command)
    if command.startswith(("revert", "recipe rollback")):
        command = " ".join(advice_in(cluster.cli(*command.split())[1]))
    permissions = [(word, where) for words, where in re.findall(r"`(\S+) (\S+)`", fill(needs))
                   for word in words.split(",")]
    if needs == "Any user" and "tester.access" not in command:
        expect_denied(command, "authentication required", has_key=False)
    # The two smaller cluster permissions must not stand in for anything else.
    others = [("backup", "/")] + ([] if case.monitor_suffices else [("monitor", "/")])
    for missing in permissions if case.has_effect else ():
        grant([p for p in permissions + others if p != missing])
        expect_denied(command, "`%s`" % (case.names or missing[0]))
    if case.monitor_suffices:
        grant([("monitor", "/")])
        expect_allowed(command, case._replace(tries_more=True))
    grant(permissions)
    if not case.beside:
        expect_allowed(command, case)
        return
    with start("--servers %s %s" % (cluster.socket_of(0), fill(case.beside)), False) as beside:
        try:
            expect_allowed(command, case)
        finally:
            beside.terminate()


@rule
def the_table_lists_every_command_and_each_has_a_case() -> None:
    commands = set(re.findall(r"^  ([a-z]+(?: [a-z]+)?) ", read_page("cli.md"), re.M))
    assert {"get", "recipe put"} <= commands, "cli.md has another layout"
    table = documented()
    same(sorted(commands - set(table)), [], "commands that command-permissions.md lacks")
    same(sorted(CASES), sorted(name for name, needs in table.items()
                               if not needs.startswith(("None", "Those"))), "the cases")


@rule
def each_command_needs_exactly_its_documented_permissions() -> None:
    for name, text in FILES.items():
        with open(os.path.join(cluster.folder, name), "w", encoding="utf-8") as file:
            file.write(text)
    table, failures = documented(), []
    for number, (name, case) in enumerate(CASES.items()):
        try:
            check(number, case, table[name])
        except AssertionError as error:
            failures.append("%s: %s" % (name, str(error).strip()))
    assert not failures, "\n" + "\n".join(failures)


run(cluster.log_tails)
