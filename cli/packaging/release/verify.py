"""Checks that a release directory is complete, and that its files work as the manual says.

    python3 cli/packaging/release/verify.py DIR

It installs into a temporary directory and needs no network. It runs only the programs for this
machine. The exit status is 1 if a check fails.
"""
import argparse
import hashlib
import io
import json
import platform
import re
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path
from typing import Any, Callable, Dict, List, Tuple
from xml.etree import ElementTree

from archives import SOURCE, VERSION, execute
from pack import DEBIAN_NAMES, NODE_NAMES, PROGRAMS

NAME = f"tidelock-{VERSION}"
ELF_MACHINES = {"x86_64": 62, "aarch64": 183}
POM = "{http://maven.apache.org/POM/4.0.0}"


def require(condition: object, problem: str) -> None:
    if not condition:
        raise ValueError(problem)


def unpacked(data: bytes) -> Dict[str, bytes]:
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        return {member.name: (archive.extractfile(member) or io.BytesIO()).read()
                for member in archive}


class Release:
    def __init__(self, directory: Path, work: Path) -> None:
        self.directory, self.work = directory, work
        self.machines = [m for m in DEBIAN_NAMES if any(directory.glob(f"*{m}*"))]

    def file(self, pattern: str) -> Path:
        found = list(self.directory.glob(pattern))
        require(len(found) == 1, f"{len(found)} files match {pattern}")
        return found[0]

    def runs(self, programs: Path) -> None:
        for name in PROGRAMS:
            require(VERSION in execute(programs / name, "--version"), f"{name}: another version")

    def has_programs(self, files: Dict[str, bytes], directory: str, machine: str) -> None:
        for name in PROGRAMS:
            require(files[f"{directory}/{name}"][18] == ELF_MACHINES[machine],
                    f"{directory}/{name} is not for {machine}")

    def checksums(self) -> None:
        listed = set(self.file("SHA256SUMS").read_text().splitlines())
        found = {f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}"
                 for file in self.directory.iterdir() if file.name != "SHA256SUMS"}
        names = sorted({line.split()[-1] for line in listed ^ found})
        require(not names, "missing, unlisted or changed: " + ", ".join(names))
        require(self.machines, "there are no programs")

    def tarball(self, machine: str) -> None:
        stem = f"{NAME}-linux-{machine}"
        archive = self.file(stem + ".tar.gz")
        files = unpacked(archive.read_bytes())
        self.has_programs(files, stem + "/bin", machine)
        for name in ("install.sh", "lib/systemd/system/tidelockd.service",
                     "share/tidelock/monitoring/alerts.yml",
                     "share/doc/tidelock/docs/operations/alerts.md"):
            require(f"{stem}/{name}" in files, f"{name} is missing")
        if machine == platform.machine():
            execute("tar", "xf", archive, "-C", self.work)
            self.runs(self.work / stem / "bin")

    def image(self, machine: str) -> None:
        files = unpacked(self.file(f"{NAME}-image-{machine}.tar").read_bytes())

        def blob(descriptor: Dict[str, Any]) -> bytes:
            digest = descriptor["digest"].removeprefix("sha256:")
            data = files["blobs/sha256/" + digest]
            require(hashlib.sha256(data).hexdigest() == digest, f"the blob {digest} is damaged")
            return data

        entry, = json.loads(files["index.json"])["manifests"]
        require(entry["annotations"].get("io.containerd.image.name")
                == f"docker.io/library/tidelock:{VERSION}", "containerd would use another name")
        require(json.loads(files["manifest.json"])[0]["RepoTags"] == [f"tidelock:{VERSION}"],
                "Docker's classic store would use another name")
        manifest = json.loads(blob(entry))
        require(json.loads(blob(manifest["config"]))["architecture"] == DEBIAN_NAMES[machine],
                "it names another architecture")
        root = unpacked(blob(manifest["layers"][0]))
        self.has_programs(root, "usr/bin", machine)
        for directory in ("tmp", "var/tmp", "var/lib/tidelock"):
            require(directory in root, f"/{directory} is missing")

    def server_packages(self, machine: str) -> None:
        with zipfile.ZipFile(self.file(f"tidelock_server-{VERSION}-*{machine}.whl")) as wheel:
            self.has_programs({name: wheel.read(name) for name in wheel.namelist()},
                              f"tidelock_server-{VERSION}.data/scripts", machine)
        files = unpacked(self.file(f"tidelock-server-{VERSION}-linux-{machine}.tgz").read_bytes())
        self.has_programs(files, "package/bin", machine)
        manifest = json.loads(files["package/package.json"])
        require(manifest["name"] == "tidelock-server-linux-" + NODE_NAMES[machine], "another name")
        require(not {"os", "cpu"} & set(manifest), "npm would reject it on other platforms")

    def license_files(self, machine: str) -> None:
        require("LGPL" in self.file(f"COMPONENTS-{machine}.txt").read_text(), "no components")
        stem = f"{NAME}-relink-{machine}"
        kit = unpacked(self.file(stem + ".tar.gz").read_bytes())
        require({f"{stem}/link.sh", f"{stem}/tidelockd.o"} < set(kit), "the kit is incomplete")

    def python(self) -> None:
        target = self.work / "python"
        servers = list(self.directory.glob(f"tidelock_server-*{platform.machine()}.whl"))
        execute(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--target",
                target, self.file(f"{NAME}-*.whl"), *servers)
        require((target / "tidelock/py.typed").exists(), "the library is incomplete")
        if servers:
            self.runs(target / "bin")

    def javascript(self) -> None:
        files = unpacked(self.file(NAME + ".tgz").read_bytes())
        for path in re.findall(r'"\./(clients/[^"]+)"', files["package/package.json"].decode()):
            require("package/" + path in files, f"{path} is missing")
        project = self.work / "javascript"
        project.mkdir()
        (project / "package.json").write_text("{}")
        execute("npm", "install", "-D", "--offline", "--no-audit", "--cache", project / "cache",
                *self.directory.glob("tidelock-server-*.tgz"), cwd=project)
        if platform.machine() in self.machines:
            self.runs(project / "node_modules/.bin")

    def java(self) -> None:
        for source in [SOURCE / "clients/java/pom.xml",
                       *(SOURCE / "clients/java/adapters").glob("pom.xml"),
                       *(SOURCE / "clients/java/adapters").glob("*/pom.xml")]:
            stem = f"{ElementTree.parse(source).findtext(POM + 'artifactId')}-{VERSION}"
            if ElementTree.parse(self.file(stem + ".pom")).findtext(POM + "packaging") != "pom":
                with zipfile.ZipFile(self.file(stem + ".jar")) as jar:
                    require(any(name.endswith(".class") for name in jar.namelist()),
                            f"{stem}.jar has no classes")

    def go(self) -> None:
        files = unpacked(self.file(NAME + "-go.tar.gz").read_bytes())
        for module in (SOURCE / "clients/go").rglob("go.mod"):
            name = module.relative_to(SOURCE / "clients/go")
            require(f"{NAME}-go/{name}" in files, f"{name} is missing")

    def debian(self) -> None:
        control = (SOURCE / "cli/packaging/debian/control").read_text()
        for name in re.findall(r"(?m)^Package: (\S+)", control):
            execute("dpkg-deb", "--contents", self.file(f"{name}_{VERSION}*.deb"))

    def checks(self) -> List[Tuple[Callable[..., None], List[str]]]:
        once = (self.checksums, self.python, self.javascript, self.java, self.go, self.debian)
        each = (self.tarball, self.image, self.server_packages, self.license_files)
        checks: List[Tuple[Callable[..., None], List[str]]] = [(check, []) for check in once]
        return checks + [(check, [machine]) for machine in self.machines for check in each]


def verify(directory: Path) -> bool:
    """Prints the result of each check."""
    passed = True
    with tempfile.TemporaryDirectory() as work:
        for check, arguments in Release(directory.resolve(), Path(work)).checks():
            result = "ok"
            try:
                check(*arguments)
            except (Exception, SystemExit) as error:  # a damaged file can raise anything
                result, passed = f"FAILED: {error}", False
            print(" ".join([check.__name__, *arguments]) + ": " + result, file=sys.stderr)
    return passed


if __name__ == "__main__":
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("directory", type=Path)
    sys.exit(0 if verify(parser.parse_args().directory) else 1)
