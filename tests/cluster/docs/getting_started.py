"""getting_started.py -- the programs in docs/getting-started/ work as printed.

Method: each block is built against its library and run on one cluster, and the test checks the
nodes that it has written. A language whose tools are missing (sh .ci/packages ci) is skipped.
"""
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from console import check_page, matches  # noqa: E402
from lua_process import environment, sanitizer  # noqa: E402
from tidelock import BIN, TIDELOCK, Cluster, Skip, begin, make_folder, rule, run, same  # noqa: E402

ROOT = os.path.realpath(os.path.join(HERE, "../../.."))
BUILD = os.environ["TIDELOCK_BUILD"]
MSGPACK = "-lmsgpack-c" if subprocess.call(["pkg-config", "--exists", "msgpack-c"]) == 0 \
    else "-lmsgpackc"  # the library was renamed in version 6
TOOLS = {"python": "python3", "js": "node", "go": "go", "java": "mvn"}
MISSING = [language for language, tool in TOOLS.items() if not shutil.which(tool)]

begin(600)  # the first run downloads and compiles the libraries' dependencies
cluster = Cluster(1)
folder = make_folder()
variables = environment(TIDELOCK_SERVERS=cluster.servers,
                        PATH=BIN + os.pathsep + os.environ["PATH"])
pages = {name: os.path.join(ROOT, "docs/getting-started", file) for name, file in
         (("lock", "lock.md"), ("leader", "leader-election.md"), ("recipe", "first-recipe.md"))}


def blocks(page: str, language: str) -> list[str]:
    with open(pages[page], encoding="utf-8") as file:
        found = re.findall(r"^```%s\n(.*?)^```$" % language, file.read(), re.M | re.S)
    assert found, "%s has nothing in %s" % (page, language)
    return found


def execute(*command: str, cwd: str = folder, **more: str) -> str:
    done = subprocess.run(command, env=dict(variables, **more), cwd=cwd, capture_output=True,
                          text=True, timeout=300, stdin=subprocess.DEVNULL, check=False)
    same((done.returncode, done.stderr), (0, ""), " ".join(command)[:100])
    return done.stdout


def write(name: str, text: str) -> None:
    path = os.path.join(folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def prepare(language: str) -> None:
    """Writes the programs of all pages, and compiles them together."""
    if language == "go":
        for page in pages:
            write("first-%s.go" % page, blocks(page, "go")[0])
            subprocess.run([ROOT + "/tests/clients/go/run", "compat", "first-%s.go" % page],
                           cwd=folder, stdout=subprocess.DEVNULL, check=True)
    elif language == "java":
        for page in pages:
            write("First%s.java" % page.capitalize(), blocks(page, "java")[0])
        libraries = execute(ROOT + "/tests/clients/java/run", "classpath").strip()
        variables["CLASSPATH"] = os.pathsep.join([".", libraries])
        execute("javac", *["First%s.java" % page.capitalize() for page in pages])
    elif language == "c":
        flags = ["-fsanitize=address,undefined"] if sanitizer() else []
        for page in pages:
            write(page + ".c", blocks(page, "c")[0])
            execute("cc", "-Wall", "-Wextra", *flags, page + ".c", "-I" + ROOT + "/core/client",
                    BUILD + "/libtidelock.a", MSGPACK, "-lxxhash", "-lpthread", "-o", page)
    elif language == "js":
        variables["NODE_PATH"] = subprocess.check_output(
            [ROOT + "/tests/clients/javascript/run", "path"], text=True).strip()


def start(page: str, language: str) -> str:
    """Runs the program of that page, and returns what it prints."""
    if language == "go":
        return execute("./first-" + page)
    if language == "java":
        return execute("java", "-XX:TieredStopAtLevel=1", "First%s" % page.capitalize())
    if language == "c":
        return execute("./" + page)
    text = next(text for text in blocks(page, language) if "client" in text or "connect" in text)
    write("%s.%s" % (page, language), text)
    if language == "python":
        return execute("sh", "-c",
                       execute(ROOT + "/tests/clients/python/run", "compat", page + ".python"))
    return execute({"js": "node", "lua": "lua5.4"}[language], "%s.%s" % (page, language))


def shell(page: str) -> str:
    """Runs the page's shell commands against the test's cluster."""
    script = re.sub(r"^export .*$", "", "".join(blocks(page, "sh")), flags=re.M)
    return execute("sh", "-e", "-c", script)


def languages() -> list[str]:
    return [name for name in ("python", "js", "go", "java", "lua", "c") if name not in MISSING]


@rule
def the_other_rules_cover_every_language() -> None:
    if MISSING:
        raise Skip("tools are missing for " + ", ".join(MISSING))
    same(len(languages()), 6, "languages")


@rule
def programs_of_all_pages_can_be_built() -> None:
    for language in languages():
        prepare(language)


@rule
def each_writes_as_the_holder_of_the_lock_and_as_the_leader() -> None:
    for page, node in (("lock", "/report"), ("leader", "/plan")):
        shell(page)
        same(execute(TIDELOCK, "get", node), "by sh", page)
        for language in languages():
            start(page, language)
            name = {"js": "javascript"}.get(language, language)
            same(execute(TIDELOCK, "get", node), "by " + name, "%s in %s" % (page, language))


@rule
def each_calls_the_recipe() -> None:
    for text in blocks("recipe", "lua"):
        named = re.match(r"-- (\S+\.lua)\n", text)
        if named:
            write(named[1], text)
    printed = shell("recipe")
    assert "\n99\n" in printed and "1..1\n" in printed, printed
    same(check_page(pages["recipe"], folder, 30, **variables), 1, "a refusal")
    left = 99
    for language in languages():
        left -= 1
        words = start("recipe", language).split()
        same(words[:3], [str(left), "are", "left"], language)


@rule
def the_configuration_tutorial_prints_what_it_shows() -> None:
    pages["configuration"] = os.path.join(ROOT, "docs/getting-started/configuration.md")
    shell("configuration")
    printed = start("configuration", "python")
    assert matches(printed, blocks("configuration", "text")[0]), printed


run(cluster.log_tails)
