"""Builds a release on Debian for x86-64: the programs for each architecture, the Debian packages,
the client libraries and the checksums.

    sh .ci/packages build package ci arm64
    python3 cli/packaging/release/build.py [DIR]

The x86-64 server is optimized at link time and with a profile (optimize.sh). The arm64 programs
are optimized at link time only. With TIDELOCK_BUILD, the Debian packages and the x86-64 programs
are made from that build as it is.
"""
import argparse
import hashlib
import os
import platform
import shutil
import sys
from pathlib import Path
from typing import List

from archives import (DATE, HERE, SOURCE, VERSION, below, execute, gzipped, read_file, read_tree,
                      tar)
from components import Component, lgpl_sources
from pack import DEBIAN_NAMES, Packer, Target, installed_files
from verify import verify

NAME = f"tidelock-{VERSION}"
COMPRESSION = 6


def step(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def emptied(directory: Path) -> Path:
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    return directory


def make(build: Path, target: str, *options: object) -> Path:
    execute("cmake", "-S", SOURCE, "-B", build, *options, CMAKE_GENERATOR="Ninja")
    execute("cmake", "--build", build, "-j", len(os.sched_getaffinity(0)), "--target", target)
    return build


def debian_packages(work: Path, output: Path) -> Path:
    """Returns the build that they were made from."""
    execute("sh", SOURCE / "cli/packaging/packages.sh", work / "debian", TIDELOCK_PGO="ON")
    for package in (work / "debian").glob("*.deb"):
        shutil.copy(package, output)
    return Path(os.environ.get("TIDELOCK_BUILD") or work / "debian/build").resolve()


def prepare(machine: str, work: Path, ordinary: Path) -> Target:
    """The libraries are fetched anew, so they have Debian's latest fixes and available sources."""
    sysroot = emptied(work / f"sysroot-{machine}")
    execute("sh", HERE / "sysroot.sh", DEBIAN_NAMES[machine], sysroot)
    if machine == "x86_64":
        return Target(machine, make(ordinary, "static-objects") / "static", sysroot)
    # tests/release/arm64_units.sh builds the tests for arm64 from the same objects.
    build = make(work / "build-aarch64", "static-objects", "--toolchain", HERE / "arm64.cmake",
                 f"-DCMAKE_SYSROOT={sysroot}", "-DTIDELOCK_LTO=ON")
    return Target(machine, build / "static", sysroot)


def source_archive(libraries: List[Component], work: Path, output: Path) -> None:
    execute("sh", HERE / "sysroot.sh", "sources", emptied(work / "sources"),
            *lgpl_sources(libraries))
    (output / f"{NAME}-lgpl-sources.tar").write_bytes(
        tar(below(f"{NAME}-lgpl-sources", read_tree(work / "sources"))))


def client_packages(work: Path, output: Path) -> None:
    """Each tool works on a copy, because it writes beside its sources."""
    copy = emptied(work / "clients")
    leftovers = shutil.ignore_patterns("build", "target", "__pycache__", "*.egg-info")
    for name in ("clients", "docs/clients"):
        shutil.copytree(SOURCE / name, copy / name, ignore=leftovers)
    for name in ("package.json", "LICENSE", "README.md"):
        shutil.copy(SOURCE / name, copy)

    execute("/usr/bin/python3", "-m", "pip", "wheel", "--no-deps", "--no-build-isolation",
            "--wheel-dir", output, copy / "clients/python", SOURCE_DATE_EPOCH=str(DATE))
    execute("npm", "pack", "--pack-destination", output, cwd=copy)
    java = copy / "clients/java"
    execute("mvn", "-B", "-q", "-Dmaven.test.skip", f"-Dproject.build.outputTimestamp={DATE}",
            "package", cwd=java / "adapters")  # which also builds the client
    for jar in java.glob("**/target/*.jar"):
        shutil.copy(jar, output)
    shutil.copy(java / "pom.xml", output / f"{NAME}.pom")
    for pom in [java / "adapters/pom.xml", *java.glob("adapters/*/pom.xml")]:
        shutil.copy(pom, output / f"tidelock-{pom.parent.name}-{VERSION}.pom")
    module = {**read_tree(copy / "clients/go"), "LICENSE": read_file(SOURCE / "LICENSE")}
    (output / f"{NAME}-go.tar.gz").write_bytes(
        gzipped(tar(below(f"{NAME}-go", module)), COMPRESSION))


def checksums(output: Path) -> None:
    (output / "SHA256SUMS").write_text("".join(
        f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n"
        for file in sorted(output.iterdir())))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("output", metavar="DIR", type=Path, nargs="?",
                        default=SOURCE / "build-release" / NAME,
                        help=f"a new or empty directory (default: build-release/{NAME})")
    parser.add_argument("--work", type=Path, default=SOURCE / "build-release/work",
                        help="keeps the builds for the next run (default: build-release/work)")
    parser.add_argument("--only", choices=DEBIAN_NAMES, help="omit the other architecture")
    parser.add_argument("--sources", action="store_true",
                        help="add the sources of the LGPL libraries, for distribution to others")
    options = parser.parse_args()
    if platform.machine() != "x86_64":
        parser.error("a release is built on x86-64. On this machine, run cli/packaging/packages.sh")
    if options.output.exists() and (options.output.is_file() or any(options.output.iterdir())):
        parser.error(f"{options.output} is not an empty directory: remove it, or name another")
    return options


def main() -> None:
    options = parse_arguments()
    work = options.work.resolve()
    staged = emptied(work / "staged")
    step("building the client packages")
    client_packages(work, staged)
    step("building the Debian packages")
    ordinary = debian_packages(work, staged)
    libraries = []
    for machine in [options.only] if options.only else DEBIAN_NAMES:
        step(f"building the programs for {machine}")
        packer = Packer(prepare(machine, work, ordinary), staged, COMPRESSION)
        packer.write_tarball(installed_files(ordinary))
        packer.write_other_files()
        libraries += packer.libraries
    if options.sources:
        step("fetching the sources of the LGPL libraries")
        source_archive(libraries, work, staged)
    checksums(staged)
    step("verifying the release")
    if not verify(staged):
        sys.exit(f"the release is faulty: its files are in {staged}")
    shutil.copytree(staged, options.output, dirs_exist_ok=True)
    print(options.output)


if __name__ == "__main__":
    main()
