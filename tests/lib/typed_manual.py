"""typed_manual.py -- types the commands of the operations manual on packaged_machines.py."""
import os
import platform
import re
import subprocess

from machines import write
from packaged_machines import PATH
from tidelock import BIN, make_folder, same, wait_for

PAGES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../docs/operations")
SSH = re.compile(r"(?:(.*) \| )?ssh root@10\.0\.0\.(\d) '?(.*?)'?(?: <(\S+))?( &)?")


def blocks(page, heading, language="console"):
    """The code blocks between a heading and the next heading."""
    with open(os.path.join(PAGES, page), encoding="utf-8") as file:
        section = file.read().split("# " + heading + "\n")[1].split("\n##")[0]
    section = section.replace("x86_64", platform.machine())
    return re.findall(r"```%s\n(.*?)\n```" % language, section, re.S)


def by_hand(number):
    """The commands that copy the release and the bundle to a host, install both, and install only
    a bundle."""
    copy, install = blocks("deploy.md", "Install one bundle")[0].splitlines()[1:]
    update = "ssh root@10.0.0.1 tidelock deploy install - <prod/10.0.0.1.bundle"
    return [line.replace("10.0.0.1", "10.0.0.%d" % number) for line in (copy, install, update)]


def fails(machine, script, status, words):
    result = machine.run(script)
    same((result[0], words in result[1]), (status, True), script + "\n" + result[1])


def fails_at_timeout(machine, script, status, words):
    """For a command that fails when its short --timeout ends. It must never succeed, but a stall
    can give it another error."""
    def has_error():
        found, output = machine.run(script)
        assert found != 0, script + "\n" + output
        return found == status and words in output
    wait_for(has_error, "%s fails with %d and '%s'" % (script, status, words))


class Operator:
    """Types on the machine `own`. It stands in for `ssh` to `hosts`, a dict by the last number of
    the address."""

    def __init__(self, own, hosts):
        self.own, self.hosts, self.jobs = own, hosts, []

    def remote(self, line):
        """The host and the script of an `ssh` command."""
        source, number, script, file, _ = SSH.fullmatch(line).groups()
        if source or file:
            self.own.do("%s >input%s" % (source or "cat " + file, number))
            script = "(%s) </hosts/%s/root/work/input%s" % (script, self.own.address, number)
        return self.hosts[int(number)], script

    def run(self, line):
        """Runs a command that calls `ssh` in the operator's directory, but outside of that machine,
        because only the test itself can enter the hosts. Returns the exit status and the output."""
        tools = make_folder()
        cases = "".join('root@%s) exec env -i PATH=%s HOME=/root nsenter -t %s --net --mount --pid '
                        'sh -c "cd /root/work; $*" ;;\n' % (host.address, PATH, host.pid)
                        for host in self.hosts.values())
        write(tools + "/ssh", "#!/bin/sh\nto=$1; shift\ncase $to in\n%sesac\nexit 255\n" % cases,
              0o755)
        done = subprocess.run(["sh", "-ec", line], cwd=self.own.root + "/root/work",
                              env={"PATH": ":".join((tools, BIN, PATH))}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=300, check=False)
        return done.returncode, done.stdout

    def wait(self):
        outputs = [job.communicate(timeout=150)[0] for job in self.jobs]
        same([job.returncode for job in self.jobs], [0] * len(outputs), "".join(outputs))
        self.jobs = []
        return "".join(outputs)

    def type_line(self, line):
        if line == "wait":
            return self.wait()
        if " doctor " in line:
            return self.check_doctor(line)
        if " deploy apply " in line:
            status, output = self.run(line)
            same(status, 0, line + "\n" + output)
            return output
        if not SSH.fullmatch(line):
            return self.own.do(line)
        host, script = self.remote(line)
        if not line.endswith("&"):
            return host.do(script)
        self.jobs.append(host.start(script))
        return ""

    def type(self, lines):
        lines = lines.splitlines() if isinstance(lines, str) else lines
        return "".join(self.type_line(line) for line in lines)

    def check_doctor(self, command="tidelock doctor --access prod/admin.access"):
        """A busy test machine can delay a disk or a server, which `doctor` rightly reports."""
        seen = []

        def passes():
            status, output = self.own.run(command + " -o json")
            seen[:] = re.findall(r'"level":"(?:warn|bad)[^}]*', output) or [output]
            return status == 0 or (status == 1 and all("disk_latency" in line for line in seen))
        try:
            wait_for(passes, "doctor passes", 60)
        except AssertionError as error:
            raise AssertionError(seen) from error
        return ""
