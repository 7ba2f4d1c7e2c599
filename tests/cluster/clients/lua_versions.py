"""lua_versions.py -- the Lua module does the same in Lua 5.1, 5.3, 5.4 and LuaJIT, and in an
event loop.

Method: each installed interpreter runs lua_versions.lua and lua_loop.lua against one server.
"""
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment  # noqa: E402
from tidelock import Cluster, Skip, begin, rule, run  # noqa: E402

# Each interpreter and the directory of its module. LuaJIT uses the module for 5.1.
KINDS = {"lua5.1": "lua/5.1", "luajit": "lua/5.1", "lua5.3": "lua/5.3", "lua5.4": "lua"}

begin(60)
cluster = Cluster(1)


def run_in(program: str, folder: str, *words: str) -> str:
    """What a program prints."""
    module = os.path.join(os.environ["TIDELOCK_BUILD"], folder, "tidelock.so")
    if not shutil.which(program) or not os.path.exists(module):
        raise Skip("%s or its headers are missing: sh .ci/packages test" % program)
    variables = environment(TIDELOCK_SERVERS=cluster.servers, NAME=program)
    variables["LUA_CPATH"] = os.path.dirname(module) + "/?.so;;"
    done = subprocess.run([program, *words], timeout=40, check=False, text=True, env=variables,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if "module 'luv' not found" in done.stdout:
        raise Skip("lua-luv is missing: sh .ci/packages test")
    assert done.returncode == 0, done.stdout
    return done.stdout


def rules_of(program: str, folder: str) -> None:
    def module() -> None:
        said = run_in(program, folder, os.path.join(HERE, "lua_versions.lua"))
        assert re.fullmatch(r"tidelock: election.run \S+ failed:\n.*a bug of the task\n"
                            r"all is well\n", said), said

    def loop() -> None:
        said = run_in(program, folder, os.path.join(HERE, "lua_loop.lua"))
        assert said == "all is well\n", said
        said = run_in(program, folder, HERE + "/../../../examples/lua/luv_worker.lua", "w", "3")
        assert "w sees" in said, said

    name = program.replace(".", "_")
    module.__name__ = "the_module_works_in_" + name
    loop.__name__ = "coroutines_wait_in_an_event_loop_of_" + name
    rule(module)
    rule(loop)


for each, where in KINDS.items():
    rules_of(each, where)
run(cluster.log_tails)
