"""packaged_machines.py -- machines on which Debian packages can really be installed.

Each machine has its own network, its own processes and a copy-on-write view of this machine's
root file system, whose changes stay in memory. /backup and /archive are shared, like network
mounts. `systemctl` is fake_systemctl.py, and `scp` copies between the machines' roots. Call
machines.enter() first, so that nothing is visible outside the test.

With TIDELOCK_TEST_SYSTEMD=1, each machine boots the real systemd instead, in a cgroup of its own.
"""
import glob
import os
import shutil
import subprocess
import tempfile

import machines
from machines import tell, write
from tidelock import adopt, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
PATH = "/usr/sbin:/usr/bin:/usr/local/bin"
REAL_SYSTEMD = bool(os.environ.get("TIDELOCK_TEST_SYSTEMD"))
IDLE = """mount --rbind /dev dev; pivot_root . mnt; umount --lazy /mnt; cd /; echo ready
while :; do sleep 1000 & wait; done"""
# It starts none of this machine's units, and cannot reach its devices or kernel settings.
BOOT = """mount --bind -o ro proc/sys proc/sys; mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup sys/fs/cgroup; mount -t tmpfs -o mode=755 dev dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts; mount -t devpts -o newinstance,ptmxmode=666 pts dev/pts; ln -s pts/ptmx dev/ptmx
pivot_root . mnt; umount --lazy /mnt; cd /
rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants /lib/systemd/system-generators /etc/fstab
mount --make-rshared /; echo ready
container=other exec /lib/systemd/systemd --unit=multi-user.target >/dev/null 2>&1"""
SCP = r"""#!/bin/sh
for word; do
    shift
    case $word in
    -rp) set -- "$@" -r --preserve=mode,timestamps ;;
    root@*:) word=${word#root@}; set -- "$@" "/hosts/${word%:}/root/work" ;;
    root@*:*) word=${word#root@}; set -- "$@" "/hosts/${word%%:*}${word#*:}" ;;
    *) set -- "$@" "$word" ;;
    esac
done
exec cp "$@"
"""


class Site:
    """The network and the shared directories."""

    def __init__(self):
        machines.make(0)
        # Not make_folder(), whose cleanup would descend into the mounts.
        self.folder, self.count = tempfile.mkdtemp(prefix="tidelock-test-"), 0
        self.cgroups = []
        tell("mount", "-t", "tmpfs", "-o", "mode=755", "site", self.folder)
        for name in ("backup", "archive", "hosts"):
            os.mkdir(os.path.join(self.folder, name))
        hosts = self.folder + "/hosts"  # running machines also see the roots of later ones
        tell("sh", "-ec", 'mount --bind "$0" "$0"; mount --make-shared "$0"', hosts)

    def close(self):
        tell("umount", "--lazy", self.folder)
        os.rmdir(self.folder)
        for group in self.cgroups:
            write(group + "/cgroup.kill", "1")
            wait_for(lambda: subprocess.call(["find", group, "-type", "d", "-delete"],
                                             stderr=subprocess.DEVNULL) == 0, "the machine ends")

    def add_cgroup(self):
        """Returns the words that run a command in a new cgroup, below that of this process."""
        with open("/proc/self/cgroup", encoding="ascii") as file:
            own = next(line[3:].strip() for line in file if line.startswith("0::"))
        top = subprocess.check_output(["findmnt", "-nfo", "TARGET", "-t", "cgroup2"], text=True)
        self.cgroups.append(tempfile.mkdtemp(prefix="tidelock-test-", dir=top.strip() + own))
        os.chmod(self.cgroups[-1], 0o755)
        return ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', self.cgroups[-1],
                "unshare", "--cgroup", "--uts", "--ipc"]


class Machine:
    def __init__(self, site, number):
        site.count += 1
        self.address, self.link = "10.0.0.%d" % number, "m%d" % site.count
        self.root = "%s/%s/root" % (site.folder, self.link)
        self.visible = "%s/hosts/%s" % (site.folder, self.address)
        self.make_root(site)
        self.holder = subprocess.Popen(
            [*(site.add_cgroup() if REAL_SYSTEMD else []),
             "unshare", "--net", "--mount", "--propagation", "slave", "--pid", "--fork",
             "--kill-child", "sh", "-ec",
             'cd "$0"; mount -t proc proc proc\n' + (BOOT if REAL_SYSTEMD else IDLE),
             self.root], stdout=subprocess.PIPE, preexec_fn=machines.end_with_parent)
        adopt(self.holder.pid)
        assert self.holder.stdout.readline() == b"ready\n", "the machine did not start"
        with open("/proc/{0}/task/{0}/children".format(self.holder.pid), encoding="ascii") as file:
            self.pid = file.read().strip()
        tell("ip", "link", "add", self.link, "type", "veth", "peer", "name", "eth0", "address",
             "02:00:00:00:00:%02x" % number, "netns", self.pid)
        tell("ip", "link", "set", self.link, "master", "between", "up")
        self.do("ip link set lo up; ip addr add %s/24 dev eth0; ip link set eth0 up" % self.address)
        if REAL_SYSTEMD:
            wait_for(lambda: self.run("systemctl start systemd-journald")[0] == 0, "systemd", 60)

    def make_root(self, site):
        tell("sh", "-ec", """
            mkdir -p "$0" "$0/../upper" "$0/../work" "$2"; cd "$0/.."
            mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work root root
            mount --bind root "$2"; cd root
            mkdir -p backup archive hosts mnt run/systemd/system root/work
            for shared in backup archive hosts; do mount --rbind "$1/$shared" $shared; done
            mount -t tmpfs lists var/lib/apt/lists; mount -t tmpfs cache var/cache/apt
            rm -f usr/sbin/policy-rc.d var/lib/man-db/auto-update usr/bin/scp usr/bin/sudo
            """, self.root, site.folder, self.visible)
        if not REAL_SYSTEMD:
            os.unlink(self.root + "/usr/bin/systemctl")
            shutil.copyfile(HERE + "/fake_systemctl.py", self.root + "/usr/bin/systemctl")
            os.chmod(self.root + "/usr/bin/systemctl", 0o755)
        write(self.root + "/usr/bin/scp", SCP, 0o755)
        write(self.root + "/usr/bin/sudo", machines.SUDO, 0o755)

    def install(self, programs):
        """Copies the programs in a directory and the units, which is quicker than a package."""
        for name in ("tidelock", "tidelockd"):
            shutil.copy(os.path.join(programs, name), self.root + "/usr/local/bin")
        for kind in ("service.in", "timer"):
            for path in glob.glob(HERE + "/../../cli/*/tidelock*." + kind):
                with open(path, encoding="utf-8") as file:
                    unit = file.read().replace("@CMAKE_INSTALL_FULL_BINDIR@", "/usr/local/bin")
                name = os.path.basename(path).replace(".in", "")
                write(self.root + "/usr/lib/systemd/system/" + name, unit)
        self.do("useradd --system --uid 740 --user-group tidelock")
        return self

    def start(self, script):
        """Starts a shell script as root in /root/work. It stops at the first failure."""
        return subprocess.Popen(
            ["nsenter", "-t", self.pid, "--net", "--mount", "--pid", "sh", "-ec",
             "cd /root/work\n" + script], env={"PATH": PATH, "HOME": "/root"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, script):
        """Returns the exit status and the output."""
        process = self.start(script)
        output = process.communicate(timeout=120)[0]
        return process.returncode, output

    def do(self, script):
        status, output = self.run(script)
        assert status == 0, f"{self.address}: exit status {status} of:\n{script}\n{output}"
        return output

    def read(self, path):
        """The text of one of its files, or "" if the file does not exist."""
        if not os.path.exists(self.root + path):
            return ""
        with open(self.root + path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def log(self, unit):
        if REAL_SYSTEMD:
            return self.run("journalctl -o cat -u " + unit)[1]
        return self.read("/var/log/%s.service.log" % unit)

    def destroy(self):
        """Kills all its processes at once, and frees its address."""
        tell("ip", "link", "delete", self.link)
        os.kill(int(self.pid), 9)
        self.holder.wait()
        tell("umount", "--lazy", self.visible)
