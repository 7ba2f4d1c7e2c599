"""json_output.py -- with `-o json`, the standard output of every command is JSON.

Method: one script runs each command that `tidelock help all` lists, against a development cluster.
"""
import json
import os
import re
import select
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import advice_in  # noqa: E402
from tidelock import TIDELOCK, Cluster, begin, free_port, make_folder, rule, run, same  # noqa: E402

# They act on installed hosts, which tests/lib/packaged_machines.py simulates.
NEEDS_HOSTS = {"deploy apply", "deploy install", "deploy remove", "backup rehearse",
               "backup upload"}
REPORTS_BY_STATUS = ("doctor", " diff ", "upgrade rollback")

# A line that starts with `-` may print nothing. One with `~` runs until it has printed something.
# The `deploy` commands only write files, and contact none of their hosts.
SCRIPT = """
create /a 1
create /ttl --ttl 10m
get /a
set /a 2
- touch /ttl
put /ttl x
history /a
revert /a
- forget /ttl
copy /a /b
- delete /b
- quota /a --nodes 10
quota
- mirror enable /a
mirror list
- mirror disable /a
ls /
stat /a
tree /a
txn 'set /a 3'
~ watch /a --snapshot
call lock.acquire '{{"path": "/gone"}}'
- lock /lock -- true
lock /kept --keep 1h
renew {handle}
unlock {handle}
- elect /election -- true
~ elect /election -- {tidelock} elect /election --observe -o json
call queue.add '{{"path": "/queue", "value": "1"}}'
queue status /queue
queue dead /queue
queue requeue /queue --all
~ queue work /queue -- echo 1
config put /config one
config put /config two
config get /config
config versions /config
config diff /config
config rollback /config 1
~ config watch /config
- recipe new hello
recipe check hello.lua
recipe test hello.lua
recipe explore hello.lua --depth 1 --seeds 1
recipe doc hello.lua
recipe client hello.lua --lang python
recipe put hello.lua
recipe put other.lua hello
recipe list
recipe show hello
recipe history hello
recipe rollback hello
recipe profile hello.hello '{{"path": "/n"}}'
call hello.hello '{{"path": "/n"}}' --explain
recipe stats
- recipe log
- recipe waiting
- recipe rm hello
status
doctor
why /a
why slow
locks
top
session list
session end --user nobody
cert new prod
cert issue 127.0.0.1
cert show server.pem
cert trust ca.pem server.pem
user add ann
user add role
- user allow ann read /a
- user deny ann read /a/b
- user like ann role
user can ann read /a
user refused
user list
access refresh {secure}/dev.access
export json /a
import json tree.json /imported
export zookeeper {zookeeper} /a
import zookeeper {zookeeper} /a
backup save one.backup
backup save --dir backups
backup list backups
backup verify one.backup
backup show one.backup
backup get one.backup /a
set /a 4
backup save two.backup
backup diff one.backup two.backup
backup restore one.backup /a --yes
user restore ann one.backup --yes
- user remove ann
bench --op get --seconds 1 --warmup 0 --clients 1 --rate 10
init
upgrade status
- upgrade finish
- upgrade rollback
shell
completion bash
man get
deploy new fleet 192.0.2.2 192.0.2.3 192.0.2.4
deploy add fleet 192.0.2.5
deploy replace fleet 192.0.2.5 192.0.2.6
deploy update fleet
deploy ca fleet
deploy recover fleet 192.0.2.2 --accept-loss
deploy restore fleet
dev start --dir {second} --nodes 3
dev add --dir {second} --learner
dev status --dir {second}
- dev pause --dir {second} --node 4
- dev resume --dir {second} --node 4
member list {on_second}
member promote 4 {on_second}
member demote 4 {on_second}
member promote 4 {on_second}
member replace 3 4 {on_second}
member add 127.0.0.1:{port} --id 5 {on_second}
member remove 5 {on_second}
transfer {on_second}
restart {first_of_second} {on_second} -- {tidelock} dev restart --dir {second} --node 1
- dev kill --dir {second} --node 4
- dev restart --dir {second} --node 4
- dev stop --dir {second}
"""
LINES = SCRIPT.strip().splitlines()

begin(90)
os.chdir(make_folder())


class Values(dict):
    """The values that exist only while the script runs."""

    def __missing__(self, key):
        if key == "handle":
            return subprocess.check_output([TIDELOCK, "--servers", cluster.servers, "lock", "/two",
                                            "--limit", "2", "--keep", "1h"], text=True).strip()
        second.look()
        return {"on_second": "--servers " + second.servers, "first_of_second": second.nodes[1]}[key]


def output_of(words, streams):
    """The exit status, and both outputs."""
    at = words.index("--") if "--" in words else len(words)
    with subprocess.Popen([TIDELOCK, *words[:at], "-o", "json", *words[at:]], text=True,
                          env={**os.environ, "TIDELOCK_SERVERS": cluster.servers},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        if streams:
            select.select([process.stdout], [], [], 20)
            process.terminate()
        out, err = process.communicate("pwd\nget /a\n" if words == ["shell"] else "", timeout=90)
        return 0 if streams else process.returncode, out, err


def is_json(text):
    while text.strip():
        try:
            text = text.lstrip()[json.JSONDecoder().raw_decode(text.lstrip())[1]:]
        except ValueError:
            return False
    return True


@rule
def the_script_has_every_command():
    listing = subprocess.run([TIDELOCK, "help", "all"], capture_output=True, text=True, check=True)
    commands = set(re.findall(r"^  ([a-z]+(?: [a-z]+)?) ", "\n".join(
        line[:19] + " " for line in listing.stdout.split("global flags")[0].splitlines()), re.M))
    assert len(commands) > 90, commands
    same({c for c in commands if not any((line.lstrip("-~ ") + " ").startswith(c + " ")
                                         for line in LINES)}, NEEDS_HOSTS, "the missing commands")


@rule
def every_command_prints_only_json():
    wrong = []
    for line in LINES:
        words = shlex.split(line.lstrip("-~ ").format_map(values))
        status, out, err = output_of(words, line[0] == "~")
        if "to do this, run" in err and is_json(out):
            status, out, err = output_of(advice_in(err), False)
        succeeded = status == 0 or status <= 2 and any(c in line for c in REPORTS_BY_STATUS)
        if not succeeded or not is_json(out) or (not out and line[0] != "-"):
            wrong.append("%s: status %d: %r %r" % (line, status, out[:200], err[-300:]))
    assert not wrong, "\n".join(wrong)


zookeeper = "127.0.0.1:%d" % free_port()
cluster = Cluster(1, "--zookeeper", zookeeper)
second = Cluster(3)
second.dev("stop")
secure = Cluster(1)
secure.dev("stop")
secure.dir += "-secure"
secure.dev("start", "--nodes", "1", "--secure")
values = Values(zookeeper=zookeeper, second=second.dir, secure=secure.dir, port=free_port(),
                tidelock=TIDELOCK)
with open("other.lua", "w", encoding="utf-8") as file:
    file.write("return { hello = function() return 1 end }")
with open("tree.json", "w", encoding="utf-8") as file:
    subprocess.run([TIDELOCK, "create", "/source", "1", "--servers", cluster.servers],
                   stdout=subprocess.DEVNULL, check=True)
    subprocess.run([TIDELOCK, "export", "json", "/source", "--servers", cluster.servers],
                   stdout=file, check=True)
run()
