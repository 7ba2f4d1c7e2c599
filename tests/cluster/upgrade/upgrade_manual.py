"""upgrade_manual.py -- the programs that the manual of release 0.5.0 prints work with this build.

Method: the release's own tests run the code blocks of its pages, in a tree that has this build's
programs and libraries in place of the release's.
"""
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

NEW_SOURCE = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(NEW_SOURCE / "tests/lib"))
from mixed import NEW, released, share_caches  # noqa: E402
from tidelock import Skip, begin, make_folder, rule, run, same  # noqa: E402

begin(1200)
NEW_BUILD, OLD_SOURCE = Path(NEW).resolve().parent, Path(released()).parents[1] / "source"
top = Path(make_folder())
for name in ("docs", "examples", "tests", "recipes"):
    shutil.copytree(OLD_SOURCE / name, top / name, symlinks=True)
shutil.copy(OLD_SOURCE / "README.md", top)
shutil.copytree(NEW_SOURCE / "clients", top / "clients", symlinks=True)
for name in ("core", "lua", "package.json"):
    (top / name).symlink_to(NEW_SOURCE / name)
(top / "build").mkdir()
for built in NEW_BUILD.iterdir():
    if built.name != "clients":
        (top / "build" / built.name).symlink_to(built)
share_caches(top / "build")
# The upgrade step for durations.
for file in [*top.glob("docs/**/*.md"), *top.glob("examples/**/*.sh")]:
    file.write_text(re.sub(r"(--(timeout|max-hold) [1-9]\d*)\b", r"\1ms", file.read_text()))


def run_released(script):
    done = subprocess.run([sys.executable, "-B", top / "tests/cluster/docs" / script], text=True,
                          env=dict(os.environ, TIDELOCK_BUILD=str(top / "build")), timeout=900,
                          capture_output=True, stdin=subprocess.DEVNULL, check=False)
    same(done.returncode, 0, "exit status (%s%s)" % (done.stdout, done.stderr))
    assert "\nok " in "\n" + done.stdout, done.stdout
    if "# SKIP" in done.stdout:
        raise Skip("a tool that %s needs is missing" % script)


@rule
def the_getting_started_programs_work_in_every_language():
    run_released("getting_started.py")


@rule
def the_readme_and_the_guides_for_the_shell_c_and_lua_work():
    run_released("readme.py")


@rule
def the_recipes_and_commands_of_the_recipe_pages_work():
    run_released("recipe_docs.py")


run()
