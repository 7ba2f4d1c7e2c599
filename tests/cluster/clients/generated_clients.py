"""generated_clients.py -- the clients of `tidelock recipe client` pass their language's strictest
checks, and work against a server. The recipe and the programs are in tests/clients/generated."""
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TESTS / "lib"))
from tidelock import TIDELOCK, Cluster, Skip, begin, make_folder, rule, run, same  # noqa: E402

CLIENTS, SOURCES = TESTS / "clients", TESTS / "clients/generated"
RECIPES = ("awkward", "config", "registry")
# On PYTHONPATH, mypy treats the library like an installed package.
MYPY = {"PYTHONPATH": str(TESTS.parent / "clients/python"),
        "MYPY_CACHE_DIR": str(Path(TIDELOCK).parents[1] / "clients/python/mypy-generated")}

begin(600)
cluster = Cluster(1)
variables = dict(os.environ, TIDELOCK_SERVERS=cluster.servers)


def execute(directory: Path, *command: object, **more: str) -> str:
    done = subprocess.run([str(word) for word in command], cwd=directory, env={**variables, **more},
                          stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
                          timeout=500, check=False)
    if done.returncode == 77:
        raise Skip(done.stdout.strip())
    assert done.returncode == 0, "%s: %s%s" % (command, done.stdout, done.stderr)
    return done.stdout


def generate(language: str, file: str, *flags: str) -> Path:
    """Returns a new directory with the clients. `file` is a format for their file names."""
    directory = Path(make_folder())
    for name in RECIPES:
        path = directory / file.format(name=name, Name=name.capitalize())
        path.parent.mkdir(exist_ok=True)
        path.write_text(execute(directory, TIDELOCK, "recipe", "client", "--lang", language, name,
                                *flags), encoding="utf-8")
    return directory


@rule
def a_file_and_the_deployed_recipe_give_the_same_client() -> None:
    execute(SOURCES, TIDELOCK, "recipe", "put", "awkward.lua")
    same(*[execute(SOURCES, TIDELOCK, "recipe", "client", "--lang", "ts", name)
           for name in ("awkward", "awkward.lua")])


@rule
def python() -> None:
    if not shutil.which("mypy"):
        raise Skip("mypy is not installed")
    directory = generate("python", "{name}.py")
    shutil.copy(SOURCES / "use.py", directory)
    execute(directory, "mypy", "--strict", ".", **MYPY)
    command = execute(directory, CLIENTS / "python/run", "compat", "use.py")
    same(execute(directory, *shlex.split(command)), "passed\n")


@rule
def the_page_about_typed_clients_works_from_top_to_bottom() -> None:
    if not shutil.which("mypy"):
        raise Skip("mypy is not installed")
    directory, output = Path(make_folder()), ""
    python = " ".join(execute(directory, CLIENTS / "python/run", "compat", ".").split()[:-1])
    page = (TESTS.parent / "docs/recipes/typed-clients.md").read_text(encoding="utf-8")
    for language, block in re.findall(r"^```(\w+)\n(.*?)^```$", page, re.M | re.S):
        if language != "sh":
            (directory / block.split()[1]).write_text(block, encoding="utf-8")
            continue
        output = execute(directory, "sh", "-ec", block.replace("python3", python), **MYPY,
                         PATH=os.path.dirname(TIDELOCK) + os.pathsep + os.environ["PATH"])
    same(output.splitlines()[-1], "True", "the program's output")


@rule
def typescript() -> None:
    directory = generate("ts", "{name}.ts")
    shutil.copy(SOURCES / "use.ts", directory)
    path = execute(directory, CLIENTS / "javascript/run", "path").strip()
    (directory / "node_modules").symlink_to(path.split(":")[0])
    execute(directory, CLIENTS / "javascript/run", "tsc", "--strict", "--noUnusedLocals",
            "--exactOptionalPropertyTypes", "--skipLibCheck", "--target", "es2022",
            "--lib", "es2022", "--module", "node16", *directory.glob("*.ts"))
    same(execute(directory, "node", "use.js", NODE_PATH=path), "passed\n")


@rule
def go() -> None:
    directory = generate("go", "{name}/client.go")
    shutil.copy(SOURCES / "use.go.txt", directory / "main.go")
    shutil.copy(CLIENTS / "go/go.sum", directory)
    module = (CLIENTS / "go/go.mod").read_text().replace("module tests", "module generated")
    (directory / "go.mod").write_text(module.replace("../../..", str(TESTS.parent)))
    tool = (CLIENTS / "go/run", "exec")
    same(execute(directory, *tool, "gofmt", "-d", "config", "registry", "main.go"), "")
    execute(directory, *tool, "go", "vet", "./...")
    access = "TIDELOCK_ACCESS=" + os.environ.get("TIDELOCK_ACCESS", "")  # `run` unsets it
    same(execute(directory, *tool, "env", access, "go", "run", "."), "passed\n")


@rule
def java() -> None:
    directory = generate("java", "generated/{Name}Client.java", "--package", "generated")
    path = execute(directory, CLIENTS / "java/run", "classpath").strip() + os.pathsep + "."
    execute(directory, "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC",
            "--release", "17", "-encoding", "US-ASCII",
            "-Xlint:all,-path", "-Xdoclint:all,-missing", "-Werror",
            "-proc:none", "-cp", path, "-d", ".", SOURCES / "Use.java", *directory.glob("*/*.java"))
    same(execute(directory, "java", "-XX:TieredStopAtLevel=1", "-cp", path, "Use"), "passed\n")


run(cluster.log_tails)
