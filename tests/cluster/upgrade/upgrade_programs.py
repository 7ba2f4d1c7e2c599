"""upgrade_programs.py -- programs that were written for the six libraries of release 0.5.0, and
the clients that it generated, work with this build.

Method: the release's own conformance drivers and typed-client programs run with the
libraries of either version against the servers of this build.
"""
import functools
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

NEW_SOURCE = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(NEW_SOURCE / "tests/lib"))
from mixed import NEW, released, share_caches  # noqa: E402
from tidelock import Skip, begin, make_folder, rule, run, same  # noqa: E402

begin(1200)
NEW_BUILD, OLD_BUILD = Path(NEW).resolve().parent, Path(released()).resolve().parent
OLD_SOURCE = OLD_BUILD.parent / "source"
LANGUAGES = ("c", "lua", "python", "javascript", "go", "java")
# This released rule imitates a 0.4.0 server, which today's libraries do not support.
WITHOUT_OLDER_SERVERS = """
from context import RULES
RULES.remove(a_server_may_ignore_packed_stat)
"""


def check(*words: object, **variables: str) -> str:
    done = subprocess.run([str(word) for word in words], env=dict(os.environ, **variables),
                          capture_output=True, text=True, timeout=900, check=False,
                          stdin=subprocess.DEVNULL)
    failures = [line for line in done.stdout.splitlines() if not line.startswith("ok ")]
    same(done.returncode, 0, "exit status (%s%s)" % ("\n".join(failures), done.stderr))
    return done.stdout


def link_c_driver(build: Path, libraries: Path) -> None:
    """The released source and header, with the shared library in `libraries`."""
    flags = check("sh", "-c", "pkg-config --cflags --libs msgpack-c 2>/dev/null ||"
                  "pkg-config --cflags --libs msgpack")
    (build / "tests").mkdir()
    check("cc", "-D_GNU_SOURCE", *(OLD_SOURCE / "tests/clients/c").glob("*.c"), "-I", OLD_SOURCE,
          "-I", OLD_SOURCE / "core/client", "-L", libraries, "-ltidelock", "-pthread",
          "-Wl,--disable-new-dtags,-rpath,%s" % libraries, *shlex.split(flags),
          "-o", build / "tests/client-driver")


@functools.cache
def checkout(source: Path, libraries: Path) -> Path:
    """The released tests and command line, with the client libraries of `source`."""
    top = Path(make_folder())
    build = top / "build"
    shutil.copytree(OLD_SOURCE / "tests", top / "tests", symlinks=True)
    with open(top / "tests/clients/rules/basics.py", "a", encoding="utf-8") as file:
        file.write(WITHOUT_OLDER_SERVERS)
    shutil.copytree(source / "clients", top / "clients", symlinks=True)
    shutil.copy(source / "package.json", top)
    (build / "bin").mkdir(parents=True)
    shutil.copy(OLD_BUILD / "bin/tidelock", build / "bin")
    (build / "bin/tidelockd").symlink_to(NEW_BUILD / "bin/tidelockd")
    (build / "lua").symlink_to(libraries / "lua")
    link_c_driver(build, libraries)
    share_caches(build)
    return top


def run_released(top: Path, script: str, *words: str, **variables: str) -> None:
    output = check(sys.executable, "-B", top / "tests" / script, *words,
                   TIDELOCK_BUILD=str(top / "build"), **variables)
    results = [line for line in output.splitlines() if line.startswith("ok ")]
    assert results, output
    for line in results:
        if "# SKIP" in line:
            raise Skip(line)
    print("# %d released rules pass" % len(results))


def conform(top: Path, modules: str) -> None:
    run_released(top, "clients/conformance.py", "--part", modules, *LANGUAGES)


@rule
def released_programs_work_with_the_new_libraries_and_servers() -> None:
    conform(checkout(NEW_SOURCE, NEW_BUILD), "basics,grants,recipes,resources,watches")


@rule
def the_released_libraries_work_with_new_servers() -> None:
    conform(checkout(OLD_SOURCE, OLD_BUILD), "basics,recipes,watches")


@rule
def clients_that_the_release_generated_work_with_the_new_libraries() -> None:
    run_released(checkout(NEW_SOURCE, NEW_BUILD), "cluster/clients/generated_clients.py",
                 TIDELOCK_TEST_RULES="a_file_and_the_deployed_recipe_give_the_same_client,"
                 "python,typescript,go,java")


run()
