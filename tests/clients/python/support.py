"""Scratch directories, a checkout to install from, and TAP for package.py and docs.py."""
import contextlib
import os
import shutil
import subprocess
import sys
import tempfile

import msgpack

ROOT = os.path.realpath(os.path.join(os.path.dirname(__file__), "../../.."))
# pip works offline, with the interpreter's own msgpack, setuptools and wheel.
OFFLINE = {"PIP_NO_INDEX": "1", "PIP_NO_BUILD_ISOLATION": "0", "PIP_NO_CACHE_DIR": "1",
           "PIP_DISABLE_PIP_VERSION_CHECK": "1", "PIP_NO_COMPILE": "0"}
INHERITED = ("PYTHONPATH", "TIDELOCK_ACCESS", "TIDELOCK_TLS", "TIDELOCK_SERVERS")


class Workspace:
    """A directory with a copy of the package in checkout/clients/python."""

    def __init__(self, directory):
        self.directory = directory
        self.checkout = os.path.join(directory, "checkout")
        shutil.copytree(ROOT + "/clients/python", self.checkout + "/clients/python",
                        ignore=shutil.ignore_patterns(".*_cache", "__pycache__", "build", "*-info"))
        self.environment = {name: value for name, value in {**os.environ, **OFFLINE}.items()
                            if name not in INHERITED}

    def run(self, *command, cwd=None, **variables):
        done = subprocess.run(command, cwd=cwd or self.directory, text=True, timeout=120,
                              env={**self.environment, **variables}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == 0, f"{command[:4]} failed:\n{done.stdout}"
        return done.stdout

    def write(self, name, text):
        with open(os.path.join(self.directory, name), "w", encoding="utf-8") as file:
            file.write(text)
        return file.name

    def virtualenv(self, name):
        """Returns the interpreter of a new environment that also sees this one's packages."""
        self.run(sys.executable, "-m", "venv", "--without-pip", name)
        python = os.path.join(self.directory, name, "bin/python3")
        site = self.run(python, "-c", "import site; print(site.getsitepackages()[0])").strip()
        self.write(site + "/base.pth", os.path.dirname(msgpack.__path__[0]) + "\n")
        return python


@contextlib.contextmanager
def workspace():
    parent = os.path.join(os.environ["TIDELOCK_BUILD"], "clients/python")
    with tempfile.TemporaryDirectory(dir=parent) as directory:
        yield Workspace(directory)


def report(tests):
    """Runs (name, function) pairs and returns the exit status."""
    print(f"1..{len(tests)}")
    status = 0
    for number, (name, test) in enumerate(tests, 1):
        try:
            test()
            print(f"ok {number} - {name}", flush=True)
        except (AssertionError, subprocess.TimeoutExpired) as failure:
            status = 1
            print(f"not ok {number} - {name}", *str(failure).splitlines(), sep="\n# ", flush=True)
    return status
