"""release_root.py -- runs the self-contained programs of a release in their own root directory.

TIDELOCK_RELEASE names a directory that cli/packaging/release/build.py has written. Without it, the
files are packed from TIDELOCK_BUILD.
"""
import functools
import glob
import json
import os
import platform
import subprocess
import sys

from tidelock import adopt, make_folder, same, wait_for

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def pack():
    directory = make_folder()
    subprocess.run([sys.executable, "-B", SOURCE + "/cli/packaging/release/pack.py",
                    os.environ["TIDELOCK_BUILD"], directory], check=True)
    return directory


@functools.lru_cache(maxsize=None)
def release_directory():
    return os.path.abspath(os.environ.get("TIDELOCK_RELEASE") or pack())


def release_file(pattern, machine=platform.machine()):
    """In `pattern`, @ stands for the architecture."""
    path, = glob.glob(os.path.join(release_directory(), pattern.replace("@", machine)))
    return path


def unpack(archive, *options):
    directory = make_folder()
    os.chmod(directory, 0o755)
    subprocess.run(["tar", "-xf", archive, "-C", directory, "--numeric-owner", *options],
                   check=True)
    return directory


def unpack_tarball(machine=platform.machine()):
    return unpack(release_file("tidelock-*-linux-@.tar.gz", machine), "--strip-components=1")


class Root:
    """A directory as the root of processes. `programs` and `home` are paths inside it."""

    def __init__(self, directory, programs, home, user="0:0"):
        self.directory, self.programs, self.home, self.user = directory, programs, home, user

    def write(self, path, text):
        os.makedirs(os.path.dirname(self.directory + path), exist_ok=True)
        with open(self.directory + path, "w", encoding="utf-8") as file:
            file.write(text)

    def command(self, program, *words):
        user, group = self.user.split(":")
        return ["/usr/bin/unshare", "--root", self.directory, "--wd", self.home, "--setgid", group,
                "--setuid", user, f"{self.programs}/{program}", *words]

    def run(self, *words, **variables):
        return subprocess.run(self.command(*words), env=variables, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=120, check=False)

    def do(self, *words, **variables):
        done = self.run(*words, **variables)
        assert done.returncode == 0, f"{words}: status {done.returncode}: {done.stderr}"
        return done.stdout

    def start(self, *flags):
        """The server's log becomes part of the test's output."""
        process = subprocess.Popen(self.command("tidelockd", "--admin", "off", *flags), env={},
                                   stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        adopt(process.pid)
        subprocess.Popen(["sed", "-u", "s/^/# /"], stdin=process.stderr)
        process.stderr.close()
        return process


class SecuredCluster:
    """Three secured servers, with their files in the home directory of `root`."""

    def __init__(self, root, hosts, ports):
        self.root, self.servers = root, {}
        self.clients = {n: f"{hosts[n - 1]}:{ports[n - 1]}" for n in (1, 2, 3)}
        self.members = ",".join(f"{n}={hosts[n - 1]}:{ports[n + 2]}" for n in (1, 2, 3))
        root.do("tidelock", "cert", "new", "tidelock")
        for number in self.clients:
            self.start(number)
        root.do("tidelock", "init", "--servers", ",".join(self.clients.values()),
                TIDELOCK_ACCESS="server.pem")
        self.leader()
        self.access = "server.pem"
        self.do("user", "add", "ann", "--admin")
        self.access = "ann.access"

    def start(self, number, root=None):
        self.servers[number] = (root or self.root).start(
            "--id", str(number), "--data", f"data-{number}", "--client", self.clients[number],
            "--members", self.members, "--tls", "server.pem", "--access", "closed")

    def kill(self, number):
        server = self.servers.pop(number)
        server.kill()
        server.wait()

    def close(self):
        for number in list(self.servers):
            self.kill(number)

    def do(self, *words):
        return self.root.do("tidelock", "--access", self.access, "--timeout", "60s", "--servers",
                            ",".join(self.clients[n] for n in self.servers), *words)

    def statuses(self):
        for number, server in self.servers.items():
            same(server.poll(), None, f"the exit status of server {number}")
        done = self.root.run("tidelock", "--access", "server.pem", "status", "-o", "json",
                             "--servers", ",".join(self.clients[n] for n in self.servers))
        return json.loads(done.stdout or "{}").get("servers", [])

    def leader(self):
        return wait_for(lambda: [s["id"] for s in self.statuses() if s["role"] == "leader"],
                        "a server leads", 60)[0]

    def survive_leader_kill(self, path):
        self.do("create", path, "before")
        leader = self.leader()
        self.kill(leader)
        same(self.do("get", path).strip(), "before")
        self.do("set", path, "after")
        self.start(leader)
        self.kill(leader % 3 + 1)  # so the restarted server is needed for a quorum
        self.do("set", path, "again")
        same(self.do("get", path).strip(), "again")
        self.start(leader % 3 + 1)
