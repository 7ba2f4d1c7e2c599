"""lost_lock.py -- a holder learns at once that it has lost its lock, and a waiting call does not
block its session.

Method: three servers with access control. The user may call the recipes `lock` and `election`
and cannot read the locks' nodes. Sessions last ten minutes, so no renewal reveals a loss.
"""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from lua_process import Lua  # noqa: E402
from tidelock import (PATIENT, TIDELOCK, Cluster, Connection, adopt, begin,  # noqa: E402
                      make_folder, rule, run, same, wait_for, wait_reads)

begin(180)
folder = make_folder()
os.chdir(folder)
subprocess.run([TIDELOCK, "cert", "new", "prod"], check=True, stdout=subprocess.DEVNULL)
os.environ["TIDELOCK_TLS"] = os.path.join(folder, "ca.pem")
cluster = Cluster(3, "--tls", os.path.join(folder, "server.pem"), "--access", "closed", *PATIENT)


def socket_of(node: int) -> str:
    return "unix:" + os.path.join(cluster.dir, "node-%d" % node, "admin.sock")


root = Connection(socket_of(1))
for words in (["add", "app"], ["allow", "app", "lock,election", "/locks"],
              ["allow", "app", "write", "/n"]):
    subprocess.run([TIDELOCK, "user", *words, "--servers", socket_of(1)], check=True,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
root.call("create", "/n", b"")
APP = dict(os.environ, TIDELOCK_ACCESS=os.path.join(folder, "app.access"))


def stops_its_command(command: str, node: str, revoke, reason: str) -> None:
    with subprocess.Popen([TIDELOCK, command, os.path.dirname(node), "--session-timeout", "600s",
                           "--", "sh", "-c", "echo started; exec sleep 600"], env=APP, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as holder:
        adopt(holder.pid)
        assert holder.stdout is not None
        same(holder.stdout.readline(), "started\n")
        revoke(node)
        error = holder.communicate(timeout=30)[1]
    assert holder.returncode != 0 and reason in error, error


def delete(node: str) -> None:
    root.call("delete", node)


def end_session(node: str) -> None:
    root.call("session.end", root.call("stat", node)["stat"]["ephemeralOwner"])


@rule
def lock_and_elect_stop_their_command_when_the_grant_is_deleted() -> None:
    stops_its_command("lock", "/locks/a/holder", delete, "deleting its node")
    stops_its_command("elect", "/locks/b/leader", delete, "deleting its node")


@rule
def lock_stops_its_command_when_its_session_is_ended() -> None:
    stops_its_command("lock", "/locks/c/holder", end_session, "the session has expired")


def lua_client(node: int) -> Lua:
    lua = Lua(cluster.nodes[node])
    lua.do('c = assert(tidelock.connect { session = 600000, access = "%s", servers = "%s" })'
           % (APP["TIDELOCK_ACCESS"], cluster.nodes[node]))
    return lua


@rule
def each_lock_of_a_client_reports_its_own_loss() -> None:
    lua = lua_client(2)
    lua.do('d, e, f = c:lock("/locks/d"), c:lock("/locks/e"), c:election("/locks/f"):campaign()')
    delete("/locks/d/holder")
    same(lua.do("return d:wait_lost(30000).code"), "no_node")
    same(lua.do("return ('%s %s %s'):format(d:held(), e:held(), (f:held()))"), "false true true")
    same(lua.do("return select(2, e:wait_lost(10)).code"), "timeout")
    lua.do("e:release()")
    same(lua.do("return select(2, e:held()).code"), "closed")
    end_session("/locks/f/leader")
    same(lua.do("return f:wait_lost(30000).code"), "session_expired")
    lua.kill()


@rule
def a_loss_while_the_holder_is_disconnected_is_reported_when_it_reconnects() -> None:
    lua = lua_client(3)
    lua.do('g, h = c:lock("/locks/g"), c:lock("/locks/h"); c:set("/n", "")')
    os.kill(lua.process.pid, signal.SIGSTOP)
    cluster.kill(3)
    wait_for(lambda: root.call("status")["leader"] in (1, 2), "another server leads")
    wait_reads(socket_of(1))
    delete("/locks/g/holder")
    os.kill(lua.process.pid, signal.SIGCONT)
    same(lua.do("return g:wait_lost(30000).code"), "no_node")
    same(lua.do("return h:held()"), "true")
    delete("/locks/h/holder")
    same(lua.do("return h:wait_lost(30000).code"), "no_node")
    lua.kill()
    cluster.bring_back(3)


STANDBY = """
local l = assert(tidelock.open { session = 600000, access = "%s" })
local done, failed, elected = 0, nil, false
coroutine.wrap(function() elected = l:election("/locks/i"):campaign() end)()
for _ = 1, 200 do coroutine.wrap(function()
  for _ = 1, 90 do
    local ok, err = l:set("/n", "x")
    failed = failed or not ok and err
    done = done + 1
  end
end)() end
local uv = require "luv"
uv.new_poll(l:fd()):start("r", function() l:process() end)
while done < 18000 and not failed do uv.run("once") end
return ("%%d %%s %%s"):format(done, failed, elected)
"""


@rule
def a_candidate_that_waits_can_write_without_limit() -> None:
    lua = lua_client(1)
    lua.do('term = assert(c:election("/locks/i"):campaign())')
    same(lua.do(STANDBY % APP["TIDELOCK_ACCESS"]), "18000 false false")
    lua.kill()


run(cluster.log_tails)
