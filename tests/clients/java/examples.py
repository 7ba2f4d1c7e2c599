"""Follows docs/clients/java.md as a new user would, and prints TAP."""
import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Iterator

from toolchain import (CACHE, HERE, JAVA, JAVAC, QUICK, REPOSITORY, ROOT, application_path, execute,
                       jars, joined)

BIN = Path(os.environ["TIDELOCK_BUILD"]) / "bin"
IMPORTS = "".join("import %s;\n" % name for name in (
    "java.time.Duration", "java.util.*", "java.util.concurrent.*", "tidelock.*"))


def blocks(language: str) -> list[str]:
    page = (ROOT / "docs/clients/java.md").read_text(encoding="utf-8")
    return re.findall(r"^```%s\n(.*?)^```$" % language, page, re.M | re.S)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


@contextlib.contextmanager
def workspace() -> Iterator[Path]:
    """Yields an empty directory, with a durable single server named in TIDELOCK_SERVERS."""
    with tempfile.TemporaryDirectory(dir=CACHE) as name:
        log = Path(name) / "server.log"
        with open(log, "w", encoding="utf-8") as output, subprocess.Popen(
                [BIN / "tidelockd", "--id", "1", "--data", "data", "--admin", "off", "--client",
                 "127.0.0.1:%d" % free_port()], cwd=name, stdout=output, stderr=output) as server:
            try:
                deadline = time.monotonic() + 30
                while not (found := re.search(r"listening.* client=(\S+)\s", log.read_text())):
                    if server.poll() is not None or time.monotonic() > deadline:
                        sys.exit("tidelockd did not start:\n" + log.read_text())
                    time.sleep(0.01)
                os.environ["TIDELOCK_SERVERS"] = found[1]
                for variable in ("TIDELOCK_ACCESS", "TIDELOCK_TLS"):
                    os.environ.pop(variable, None)
                yield Path(name)
            finally:
                server.kill()


class Tap:
    """Numbers the results. The first failure ends the test."""

    def __init__(self, count: int) -> None:
        self.number = 0
        print("1..%d" % count, flush=True)

    def check(self, name: str, passed: object, details: object) -> None:
        self.number += 1
        print("%sok %d - %s" % ("" if passed else "not ", self.number, name), flush=True)
        if not passed:
            sys.exit(str(details))


def write(file: Path, text: str) -> Path:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, encoding="utf-8")
    return file


def check_package() -> None:
    """Runs the page's sh blocks with its pom.xml and its first program, against a clone of HEAD."""
    tap = Tap(5)
    install, build, test = blocks("sh")
    os.environ["JAVA_TOOL_OPTIONS"] = " ".join(QUICK)  # for the JVMs of the page and of Surefire
    installed = REPOSITORY / "tidelock"
    shutil.rmtree(installed, ignore_errors=True)
    with workspace() as directory:
        execute("git", "-c", "safe.directory=*", "clone", "-q", "--depth", "1", ROOT.as_uri(),
                directory / "tidelock", GIT_CONFIG_GLOBAL=str(
                    write(directory / "gitconfig", "[safe]\ndirectory = *\n")))
        execute("sh", "-ec", install, cwd=directory / "tidelock")
        shutil.rmtree(directory / "tidelock")
        found = sorted(installed.rglob("*.jar"))
        tap.check("a clone installs the library and its sources", len(found) == 2, found)

        project = directory / "application"
        write(project / "pom.xml", blocks("xml")[0])
        write(project / "src/main/java/FirstLock.java", blocks("java")[0])
        output = execute("sh", "-ec", build, cwd=project)
        tap.check("a Maven project takes a lock", "holding the lock with token" in output, output)
        libraries = sorted((project / "target/dependency").iterdir())
        tap.check("its only other dependency is msgpack-core",
                  [jar.name.split("-")[0] for jar in libraries] == ["msgpack", "tidelock"],
                  libraries)

        write(project / "src/test/java/ReportTest.java", blocks("java")[-1])
        output = execute("sh", "-ec", test, cwd=project, TIDELOCKD=str(BIN / "tidelockd"))
        tap.check("Maven runs the JUnit example", "Tests run: 1, Failures: 0" in output, output)

        execute(*JAVAC, "-p", joined(libraries), "-d", directory / "module",
                write(directory / "module-info.java", "module app { requires tidelock; }"),
                write(directory / "FirstLock.java", "package app;\n" + blocks("java")[0]))
        output = execute(*JAVA, "-p", joined([directory / "module", *libraries]),
                         "-m", "app/app.FirstLock")
        tap.check("a named module takes a lock", "holding the lock with token" in output, output)


def program_of(fragments: list[str]) -> str:
    """Wraps each fragment in a method with a client. The outputs are separated by form feeds."""
    methods = "".join("static void example%d(Tidelock client) throws Exception {\n%s}\n" % pair
                      for pair in enumerate(fragments))
    calls = "".join("try (var client = Tidelock.builder().connect()) { example%d(client); }\n"
                    "System.out.print('\\f');\n" % number for number in range(len(fragments)))
    return "%sclass Examples {\n%spublic static void main(String[] args) throws Exception {\n" \
           "%s}\n}\n" % (IMPORTS, methods, calls)


def check_page() -> None:
    """Runs each java block. A comment `// prints TEXT` is a line that its block must print."""
    first, *fragments, test = blocks("java")
    tap = Tap(len(fragments) + 2)
    with workspace() as directory:
        classes = directory / "classes"
        path = joined([classes, *application_path(), *jars("library")])
        execute(*JAVAC, "-cp", path, "-d", classes, HERE / "TapRunner.java",
                write(directory / "FirstLock.java", first),
                write(directory / "Examples.java", program_of(fragments)),
                write(directory / "ReportTest.java", test))
        output = execute(*JAVA, "-cp", path, "FirstLock")
        tap.check("the first program", "holding the lock with token" in output, output)
        outputs = execute(*JAVA, "-cp", path, "Examples").split("\f")
        for number, fragment in enumerate(fragments):
            tap.check(fragment.splitlines()[0].split("//")[0].strip(" {"),
                      outputs[number].splitlines() == re.findall(r"// prints (.*)", fragment),
                      outputs[number])
        output = execute(*JAVA, "-Dtidelockd=%s/tidelockd" % BIN, "-Djava.io.tmpdir=%s" % directory,
                         "-cp", path, "TapRunner", classes)
        tap.check("the JUnit example", "1..1\n" in output, output)
