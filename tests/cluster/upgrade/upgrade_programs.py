"""upgrade_programs.py -- programs that were written for the six libraries of release 0.4.0, and
the clients that it generated, work with this build.

Method: the release's own conformance drivers and typed-client programs run with the
libraries of one version against the servers of the same or the other version.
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
NEW_BUILD, OLD_BUILD = Path(NEW).resolve().parent, Path(released("0.4.0")).resolve().parent
OLD_SOURCE = OLD_BUILD.parent / "source"
LANGUAGES = ("c", "lua", "python", "javascript", "go", "java")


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


def replace(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text, "%s does not contain %s" % (file, old)
    file.write_text(text.replace(old, new))


def take_upgrade_steps(tests: Path) -> None:
    """Each edit follows a line of CHANGES.md."""
    # A null guard is an error.
    replace(tests / "clients/python/driver.py", "args, guard=self.grants.get(guard))",
            "args, **self.guarded(guard))")
    # A failed acquisition in Lua returns false.
    replace(tests / "clients/lua/driver.lua", "if value == nil and err", "if not value and err")
    # The libraries need servers of 0.4.0 or later.
    replace(tests / "clients/rules/basics.py", "@rule\ndef features_that_a_server_lacks",
            "def features_that_a_server_lacks")
    # Generated Python clients still run, but their annotation of `guard` is outdated.
    replace(tests / "cluster/clients/generated_clients.py", '"mypy", "--strict", "."',
            '"mypy", "--strict", "--implicit-optional", "."')


@functools.cache
def checkout(source: Path, libraries: Path) -> Path:
    """The released tests and command line, with the client libraries of `source`."""
    top = Path(make_folder())
    build = top / "build"
    shutil.copytree(OLD_SOURCE / "tests", top / "tests", symlinks=True)
    shutil.copytree(source / "clients", top / "clients", symlinks=True)
    shutil.copy(source / "package.json", top)
    take_upgrade_steps(top / "tests")
    (build / "bin").mkdir(parents=True)
    shutil.copy(OLD_BUILD / "bin/tidelock", build / "bin")
    (build / "lua").symlink_to(libraries / "lua")
    link_c_driver(build, libraries)
    share_caches(build)
    return top


def run_released(top: Path, servers: Path, script: str, *words: str, **variables: str) -> None:
    tidelockd = top / "build/bin/tidelockd"
    tidelockd.unlink(missing_ok=True)
    tidelockd.symlink_to(servers / "bin/tidelockd")
    output = check(sys.executable, "-B", top / "tests" / script, *words,
                   TIDELOCK_BUILD=str(top / "build"), **variables)
    results = [line for line in output.splitlines() if line.startswith("ok ")]
    assert results, output
    for line in results:
        if "# SKIP" in line:
            raise Skip(line)
    print("# %d released rules pass" % len(results))


def conform(top: Path, servers: Path, modules: str) -> None:
    run_released(top, servers, "clients/conformance.py", "--part", modules, *LANGUAGES)


@rule
def released_programs_work_with_the_new_libraries_and_servers() -> None:
    conform(checkout(NEW_SOURCE, NEW_BUILD), NEW_BUILD, "basics,grants,recipes,resources,watches")


@rule
def the_new_libraries_work_with_released_servers() -> None:
    conform(checkout(NEW_SOURCE, NEW_BUILD), OLD_BUILD, "basics,recipes")


@rule
def the_released_libraries_work_with_new_servers() -> None:
    conform(checkout(OLD_SOURCE, OLD_BUILD), NEW_BUILD, "basics,recipes,watches")


@rule
def clients_that_the_release_generated_work_with_the_new_libraries() -> None:
    run_released(checkout(NEW_SOURCE, NEW_BUILD), NEW_BUILD, "cluster/clients/generated_clients.py",
                 TIDELOCK_TEST_RULES="a_file_and_the_deployed_recipe_give_the_same_client,"
                 "python,typescript,go,java")


run()
