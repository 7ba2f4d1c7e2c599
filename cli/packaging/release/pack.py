"""Links the self-contained programs of one architecture, and packs them in every format.

    python3 cli/packaging/release/pack.py [--tarball] BUILD DIR

This command uses an ordinary build and this system's libraries, and compresses little. Tests
use it. build.py makes a release.
"""
import argparse
import base64
import hashlib
import json
import platform
import tempfile
from pathlib import Path
from typing import List, NamedTuple, Tuple

import components
from archives import (HERE, VERSION, Entry, Files, below, execute, gzipped, read_file, read_tree,
                      tar, zipped)
from image import image

PROGRAMS = ("tidelock", "tidelockd")
OBJECTS = ("tidelock.o", "tidelockd.o", "static_runtime.o")
SUMMARY = "The Tidelock server and command line, for the test fixtures of the client library"
LICENSE = "Apache-2.0, with the libraries that COMPONENTS.txt lists"
DEBIAN_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
NODE_NAMES = {"x86_64": "x64", "aarch64": "arm64"}


class Target(NamedTuple):
    machine: str  # as `uname -m` prints it
    objects: Path
    sysroot: Path = Path("/")


def library_options(target: Target) -> List[str]:
    """Puts the sysroot's libraries and start files before the compiler's own."""
    if target.sysroot == Path("/"):
        return []
    triplet = target.machine + "-linux-gnu"
    directories = [target.sysroot / "usr/lib" / triplet,
                   *(target.sysroot / "usr/lib/gcc" / triplet).iterdir()]
    return [f"--sysroot={target.sysroot}", *(f"-{o}{d}/" for d in directories for o in "BL")]


def link(target: Target) -> Tuple[Files, List[components.Component]]:
    with tempfile.TemporaryDirectory() as output:
        execute("sh", HERE / "link.sh", target.objects, output, "-Wl,--discard-locals",
                *library_options(target), CC=target.machine + "-linux-gnu-gcc")
        inputs = [line for name in PROGRAMS
                  for line in Path(output, name + ".inputs").read_text().splitlines()]
        return ({name: read_file(Path(output, name)) for name in PROGRAMS},
                components.linked(inputs, target.sysroot))


def installed_files(build: Path) -> Files:
    """The units, the manual and the other files that are the same on every architecture."""
    with tempfile.TemporaryDirectory() as root:
        for component in ("tidelock", "tidelock-server"):
            execute("cmake", "--install", build, "--prefix", "/usr/local", "--component", component,
                    DESTDIR=root)
        return read_tree(Path(root, "usr/local"))


def wheel(programs: Files, notices: Files, tags: List[str], level: int) -> bytes:
    name = f"tidelock_server-{VERSION}"
    metadata = (f"Metadata-Version: 2.1\nName: tidelock-server\nVersion: {VERSION}\n"
                f"Summary: {SUMMARY}\nLicense: {LICENSE}\n")
    description = "Wheel-Version: 1.0\nGenerator: tidelock\nRoot-Is-Purelib: false\n" + "".join(
        f"Tag: py3-none-{tag}\n" for tag in tags)
    files = {**below(name + ".data/scripts", programs), **below(name + ".dist-info", {
        **notices, "METADATA": Entry(metadata.encode()), "WHEEL": Entry(description.encode())})}
    record = ""
    for path, entry in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(entry.data).digest()).decode().rstrip("=")
        record += f"{path},sha256={digest},{len(entry.data)}\n"
    files[name + ".dist-info/RECORD"] = Entry(f"{record}{name}.dist-info/RECORD,,\n".encode())
    return zipped(files, level)


def npm_package(programs: Files, notices: Files, cpu: str) -> Files:
    """It names no `os` or `cpu`, because npm would then fail on a colleague's other platform."""
    manifest = {"name": f"tidelock-server-linux-{cpu}", "version": VERSION, "description": SUMMARY,
                "license": "SEE LICENSE IN COMPONENTS.txt", "preferUnplugged": True,
                "bin": {name: f"launch/{name}" for name in programs}}
    launchers = {name: Entry((HERE / "npm_launcher.sh").read_bytes(), 0o755) for name in programs}
    return below("package", {**below("bin", programs), **below("launch", launchers), **notices,
                             "package.json": Entry(json.dumps(manifest, indent=2).encode())})


def relink_kit(target: Target, notices: Files) -> Files:
    files = {name: read_file(target.objects / name) for name in OBJECTS}
    return {**files, **notices, **{name: read_file(HERE / name)
                                   for name in ("link.sh", "sysroot.sh", "static_runtime.c")}}


class Packer:
    """Links the programs of one architecture, and writes their files to a directory."""

    def __init__(self, target: Target, output: Path, level: int) -> None:
        self.target, self.output, self.level = target, output, level
        self.machine = target.machine
        self.programs, self.libraries = link(target)
        self.notices = components.notices(self.libraries, target.machine, target.sysroot)

    def write(self, name: str, data: bytes) -> None:
        (self.output / name).write_bytes(data)

    def write_tar(self, kind: str, files: Files) -> None:
        stem = f"tidelock-{VERSION}-{kind}-{self.machine}"
        self.write(f"{stem}.tar.gz", gzipped(tar(below(stem, files)), self.level))

    def write_tarball(self, installed: Files) -> None:
        self.write_tar("linux", {
            **installed, **below("bin", self.programs), **below("share/doc/tidelock", self.notices),
            "install.sh": Entry((HERE / "install.sh").read_bytes(), 0o755)})

    def write_other_files(self) -> None:
        programs, notices, machine = self.programs, self.notices, self.machine
        tags = [f"manylinux2014_{machine}", f"musllinux_1_1_{machine}"]
        self.write_tar("relink", relink_kit(self.target, notices))
        self.write(f"tidelock-{VERSION}-image-{machine}.tar",
                   image(programs, notices, DEBIAN_NAMES[machine]))
        self.write(f"tidelock_server-{VERSION}-py3-none-{'.'.join(tags)}.whl",
                   wheel(programs, notices, tags, self.level))
        self.write(f"tidelock-server-{VERSION}-linux-{machine}.tgz",
                   gzipped(tar(npm_package(programs, notices, NODE_NAMES[machine])), self.level))
        self.write(f"COMPONENTS-{machine}.txt", notices["COMPONENTS.txt"].data)


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--tarball", action="store_true", help="write only the tarball")
    parser.add_argument("build", type=Path)
    parser.add_argument("output", type=Path)
    options = parser.parse_args()
    build = options.build.resolve()
    options.output.mkdir(parents=True, exist_ok=True)
    packer = Packer(Target(platform.machine(), build / "static"), options.output, level=0)
    packer.write_tarball(installed_files(build))
    if not options.tarball:
        packer.write_other_files()


if __name__ == "__main__":
    main()
