"""Fetches libraries with Maven and compiles with javac. Both results are cached."""
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Callable, Iterable

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROJECT = ROOT / "clients/java"
CACHE = Path(os.environ["TIDELOCK_BUILD"]) / "clients/java"
REPOSITORY = CACHE / "repository"

# These programs run for seconds, so start-up time matters more than peak speed.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
JAVA = ["java", *QUICK]
JAVAC = ["javac", *["-J" + flag for flag in QUICK], "-encoding", "UTF-8", "-proc:none"]
MAVEN_OPTS = " ".join([os.environ.get("MAVEN_OPTS", ""), *QUICK,
                       "-Dmaven.repo.local=%s" % REPOSITORY])


def execute(*command: object, cwd: Path = CACHE, **variables: str) -> str:
    """Returns the command's output. If the command fails, prints the output and exits."""
    done = subprocess.run([str(word) for word in command], cwd=cwd, text=True, check=False,
                          env=dict(os.environ, MAVEN_OPTS=MAVEN_OPTS, **variables), timeout=600,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    if done.returncode != 0:
        sys.exit("%s\n%s exited with status %d" % (done.stdout, command[0], done.returncode))
    return done.stdout


def joined(paths: Iterable[Path]) -> str:
    return os.pathsep.join(map(str, paths))


def sources(directory: Path) -> list[Path]:
    return sorted(directory.rglob("*.java"))


def cached(name: str, inputs: list[Path], options: str, build: Callable[[Path], object]) -> Path:
    """Returns a directory that `build` has filled for exactly these inputs."""
    digest = hashlib.sha256(options.encode())
    for file in inputs:
        digest.update(file.read_bytes())
    directory = CACHE / name
    stamp = directory / "stamp"
    with open(CACHE / (name + ".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != digest.hexdigest():
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            build(directory)
            stamp.write_text(digest.hexdigest())
    return directory


def jars(profile: str) -> list[Path]:
    """Returns the libraries of a profile in pom.xml."""
    versions = ["-D%s=%s" % found for found in
                re.findall(r"<(\w+\.version)>(.*?)<", (PROJECT / "pom.xml").read_text())]

    def fetch(directory: Path) -> None:
        with open(CACHE / "repository.lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            execute("mvn", "-B", "-q", "-f", HERE / "pom.xml", "-P", profile, *versions,
                    "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath",
                    "-Dmdep.outputFile=%s/classpath" % directory)

    directory = cached("jars-" + profile, [HERE / "pom.xml"], str([versions, CACHE]), fetch)
    return [Path(jar) for jar in (directory / "classpath").read_text().split(os.pathsep)]


def compiled(name: str, files: list[Path], path: list[Path], *flags: str) -> Path:
    stamps = [entry / "stamp" for entry in path if entry.is_dir()]
    options = ["--release", "17", *flags, *(["-cp", joined(path)] if path else [])]
    return cached(name, files + stamps, str(options),
                  lambda directory: execute(*JAVAC, *options, "-d", directory, *files))


def library() -> Path:
    return compiled("library", sources(PROJECT / "src/main/java/tidelock"), jars("library"))


def application_path() -> list[Path]:
    return [library(), *[jar for jar in jars("library") if jar.name.startswith("msgpack-core")]]
