"""recipe_docs.py -- the commands on the recipe pages work on a real cluster.

The `sh` blocks of a page run as one script. tests/project/guide.sh runs the recipes' own tests.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
from typing import List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment  # noqa: E402
from tidelock import BIN, Cluster, begin, make_folder, rule, run, same  # noqa: E402

DOCS = os.path.join(HERE, "../../../docs")
EXAMPLES = os.path.join(HERE, "../../../examples/recipes")
BUILT_IN = os.path.join(DOCS, "reference/built-in-recipes.md")

begin(120)
cluster = Cluster(1)
directory = make_folder()
variables = dict(os.environ, TIDELOCK_SERVERS=cluster.servers,
                 PATH=BIN + os.pathsep + os.environ["PATH"])


def blocks(page: str, language: str) -> List[str]:
    with open(page, encoding="utf-8") as file:
        found = re.findall(r"^```%s\n(.*?)^```$" % language, file.read(), re.M | re.S)
    assert found, "%s has no %s block" % (page, language)
    return found


def shell(script: str) -> str:
    done = subprocess.run(["sh", "-e", "-c", script], env=variables, cwd=directory, text=True,
                          capture_output=True, timeout=60, stdin=subprocess.DEVNULL)
    same((done.returncode, done.stderr), (0, ""), "the outcome of " + script)
    return done.stdout


def save_recipes(page: str) -> None:
    for block in blocks(page, "lua"):
        with open(os.path.join(directory, block.split()[1]), "w", encoding="utf-8") as file:
            file.write(block)


@rule
def every_built_in_recipe_has_an_example_that_works() -> None:
    script = "".join(blocks(BUILT_IN, "sh"))
    same(shell(script).splitlines()[0], '{"value":2}', "the first result")
    names = [os.path.basename(path)[:-len(".lua")]
             for path in glob.glob(os.path.join(HERE, "../../../recipes/*.lua"))
             if not path.endswith("_test.lua")]
    assert names
    same([name for name in names if "call %s." % name not in script], [], "without an example")


@rule
def the_lua_call_of_a_built_in_recipe_works() -> None:
    program = 'local c = assert(require "tidelock".connect {})\n' + "".join(blocks(BUILT_IN, "lua"))
    subprocess.run(["lua5.4", "-e", program], env=environment(TIDELOCK_SERVERS=cluster.servers),
                   check=True, timeout=60)
    same(shell("tidelock get /visits").strip(), "4", "the counter")


@rule
def the_commands_of_each_example_page_work() -> None:
    shell("tidelock delete --recursive /gpus")  # the semaphore example used this path
    page = os.path.join(DOCS, "recipes/examples/gpu-quotas.md")
    save_recipes(page)
    shell("".join(blocks(page, "sh")))
    shutil.copytree(EXAMPLES, directory, dirs_exist_ok=True)
    shell("".join(blocks(os.path.join(EXAMPLES, "README.md"), "sh")))


@rule
def a_users_own_lock_works_from_python_and_the_shell() -> None:
    page = os.path.join(DOCS, "recipes/your-own-lock.md")
    save_recipes(page)
    deploy, use = blocks(page, "sh")
    shell(deploy)
    with open(os.path.join(directory, "own_lock.py"), "w", encoding="utf-8") as file:
        file.write(blocks(page, "python")[0])
    python = os.path.join(HERE, "../../clients/python/run")
    assert int(shell(shell(python + " compat own_lock.py"))) > 0
    same(shell("tidelock get /report"), "written under the lock", "the guarded write")
    same(shell(use), "all of /sales is mine\n", "the command's output")


@rule
def a_dry_run_and_a_profile_mention_the_lines_shown() -> None:
    save_recipes(os.path.join(DOCS, "recipes/tutorial.md"))
    shell("""tidelock recipe put stock.lua
             tidelock call stock.add '{"path": "/apples", "by": 3}'""")
    for block in blocks(os.path.join(DOCS, "recipes/testing-and-debugging.md"), "console"):
        command, shown = block[len("$ "):].split("\n", 1)
        printed = shell(command)
        same([line for line in re.findall(r"stock:\d+ ", shown) if line not in printed], [],
             "missing from " + printed)
    same(shell("tidelock get /apples").strip(), "3", "the stock after the dry runs")


run(cluster.log_tails)
