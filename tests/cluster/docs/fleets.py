"""fleets.py -- the release train of examples/ works.

Method: its programs run as a user would run them.
"""
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import BIN, TIDELOCK, Cluster, begin, rule, run, same  # noqa: E402

EXAMPLES = os.path.join(HERE, "../../../examples/recipes")
LIMIT = 20

begin(60)
cluster = Cluster(1)
environment = dict(os.environ, TIDELOCK_SERVERS=cluster.servers,
                   PATH=BIN + os.pathsep + os.environ["PATH"],
                   LUA_CPATH=os.path.join(os.environ["TIDELOCK_BUILD"], "lua", "?.so"))


def tidelock(*words: str) -> str:
    done = subprocess.run([TIDELOCK, *words], env=environment, capture_output=True,
                          text=True, timeout=LIMIT, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, "%r: %s" % (words, done.stderr)
    return done.stdout.rstrip("\n")


def lua(name: str, *arguments: str) -> "subprocess.Popen[str]":
    return subprocess.Popen(["lua5.4", os.path.join(EXAMPLES, name + ".lua"), *arguments],
                            env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def told(program: "subprocess.Popen[str]") -> str:
    assert program.stdout is not None
    return program.stdout.readline()


@rule
def releases_pass_through_the_stages() -> None:
    tidelock("recipe", "put", os.path.join(EXAMPLES, "train.lua"))
    tidelock("call", "train.make", '{"path": "/train", "stages": ["staging", "production"]}')
    for release in ("shop:41", "it's bad", "shop:42"):
        tidelock("call", "train.board", '{"path": "/train", "release": "%s"}' % release)
    staging = lua("train_deployer", "staging", 'test "$RELEASE" != "it\'s bad"')
    production = lua("train_deployer", "production", "true")
    same(told(staging), "staging\tshop:41\tdone\n")
    same(told(staging), "staging\tit's bad\texit 1\n")
    same(tidelock("call", "train.go", '{"path": "/train", "stage": "staging", "drop": true}'),
         "0000000001: exit 1")
    same(told(staging), "staging\tshop:42\tdone\n")
    same([told(production) for _ in range(2)],
         ["production\tshop:41\tdone\n", "production\tshop:42\tdone\n"])
    for deployer in (staging, production):
        deployer.terminate()
        deployer.communicate(timeout=LIMIT)


run(cluster.log_tails)
