"""lua_declared_grants.py -- runs lua_declared_grants.lua, a TAP program, against one server."""
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment  # noqa: E402
from tidelock import Cluster, begin  # noqa: E402

begin(150)
cluster = Cluster(1)
PROGRAM = ["lua5.4", os.path.join(HERE, "lua_declared_grants.lua"),
           os.path.join(HERE, "../../recipes/declared.lua")]
sys.exit(subprocess.run(PROGRAM, timeout=130, check=False,
                        env=environment(TIDELOCK_SERVERS=cluster.servers)).returncode)
