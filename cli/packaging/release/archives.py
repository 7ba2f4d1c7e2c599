"""Writes tar and zip archives whose bytes depend only on their contents and the source date."""
import gzip
import io
import os
import re
import subprocess
import sys
import tarfile
import time
import zipfile
from pathlib import Path, PurePosixPath
from typing import Dict, NamedTuple

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2]
VERSION: str = re.findall(r"project\(tidelock VERSION (\S+)",
                          (SOURCE / "CMakeLists.txt").read_text())[0]
ZIP_EPOCH = 315532800  # 1980, the first date that a zip archive can store


class Entry(NamedTuple):
    """A file, or a directory if its name ends with a slash."""
    data: bytes = b""
    mode: int = 0o644
    owner: int = 0


Files = Dict[str, Entry]


def execute(*command: object, cwd: Path = SOURCE, **variables: str) -> str:
    """Returns the command's output. If the command fails, prints the output and exits."""
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, cwd=cwd, env={**os.environ, **variables}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except FileNotFoundError:
        sys.exit(f"{words[0]} was not found: run sh .ci/packages build package ci arm64")
    if done.returncode != 0:
        sys.exit(f"{done.stdout[-4000:]}{done.stderr[-4000:]}"
                 f"{' '.join(words)} exited with status {done.returncode}")
    return done.stdout


def source_date() -> int:
    if "SOURCE_DATE_EPOCH" in os.environ:
        return max(ZIP_EPOCH, int(os.environ["SOURCE_DATE_EPOCH"]))
    if (SOURCE / ".git").exists():
        return int(execute("git", "log", "-1", "--format=%ct"))
    return ZIP_EPOCH


DATE = source_date()


def read_file(path: Path) -> Entry:
    return Entry(path.read_bytes(), 0o755 if path.stat().st_mode & 0o100 else 0o644)


def read_tree(directory: Path) -> Files:
    return {str(path.relative_to(directory)): read_file(path)
            for path in directory.rglob("*") if path.is_file()}


def below(directory: str, files: Files) -> Files:
    return {f"{directory}/{name}": entry for name, entry in files.items()}


def tar(files: Files) -> bytes:
    parents = {f"{parent}/": Entry(mode=0o755)
               for name in files for parent in list(PurePosixPath(name).parents)[:-1]}
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w") as archive:
        for name, entry in sorted({**parents, **files}.items()):
            info = tarfile.TarInfo(name)
            info.type = tarfile.DIRTYPE if name.endswith("/") else tarfile.REGTYPE
            info.size, info.mode, info.mtime = len(entry.data), entry.mode, DATE
            info.uid = info.gid = entry.owner
            archive.addfile(info, io.BytesIO(entry.data))
    return output.getvalue()


def zipped(files: Files, level: int) -> bytes:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w") as archive:
        for name, entry in files.items():
            info = zipfile.ZipInfo(name, time.gmtime(DATE)[:6])
            info.external_attr = (0o100000 | entry.mode) << 16
            archive.writestr(info, entry.data, zipfile.ZIP_DEFLATED, level)
    return output.getvalue()


def gzipped(data: bytes, level: int) -> bytes:
    return gzip.compress(data, level, mtime=0)
