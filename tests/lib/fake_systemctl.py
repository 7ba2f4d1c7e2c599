#!/usr/bin/python3 -S
"""fake_systemctl.py -- `systemctl` for the machines of packaged_machines.py, which lack systemd.

It runs the installed unit files and their drop-ins. It implements the directives that decide
whether a command works: ExecStart, User, Environment, EnvironmentFile, ConditionPathExists,
StateDirectory, RuntimeDirectory, Restart, ProtectSystem=strict and ReadWritePaths. Timers never
fire. Output goes to /var/log/UNIT.log.
"""
import glob
import os
import re
import shlex
import subprocess
import sys
import time

SUPERVISOR = """
trap 'stopping=1; kill $server' TERM
while [ -z "$stopping" ]; do
    "$@" & server=$!
    wait $server; status=$?
    case " 0 $FINAL " in *" $status "*) break ;; esac
    [ -n "$stopping" ] || { touch "$STATE.waiting"; sleep 0.2; rm "$STATE.waiting"; }
done
wait
rm "$STATE"
"""


class Unit:
    def __init__(self, name):
        self.name = name if "." in name else name + ".service"
        places = [top + "/lib/systemd/system/" + self.name for top in ("/usr/local", "")]
        self.path = next(filter(os.path.exists, places), places[-1])
        self.state = "/run/active-" + self.name
        self.lines = []
        for path in [self.path, *sorted(glob.glob("/etc/systemd/system/%s.d/*.conf" % self.name))]:
            with open(path, encoding="utf-8") as file:
                self.lines += re.findall(r"(?m)^(\w+)=(.*)$", file.read())

    def all(self, key):
        return [value for name, value in self.lines if name == key]

    def link(self):
        return "/etc/systemd/system/%s.wants/%s" % (self.all("WantedBy")[0], self.name)

    def environment(self):
        lines = self.all("Environment")
        for path in filter(os.path.exists, (p.lstrip("-") for p in self.all("EnvironmentFile"))):
            with open(path, encoding="utf-8") as file:
                lines += file.read().splitlines()
        lines = [re.sub(r'="(.*)"$', lambda quoted: "=" + re.sub(r"\\(.)", r"\1", quoted[1]), line)
                 for line in lines]
        return dict((line.split("=", 1) for line in lines), PATH="/usr/sbin:/usr/bin")

    def command(self):
        """ExecStart as the unit's user, with the unit's view of the file system."""
        user, = self.all("User")
        own = ["/var/lib/" + name for line in self.all("StateDirectory") for name in line.split()]
        own += ["/run/" + name for name in self.all("RuntimeDirectory")]
        script = ["mkdir -p -m 700 %s; chown -R %s: %s" % (path, user, path) for path in own]
        if self.all("ProtectSystem") == ["strict"]:
            script += ["mount --bind {0} {0}".format(path.lstrip("-"))
                       for path in own + self.all("ReadWritePaths")]
            script += ["for m in / /backup /archive; do case ' %s ' in *\" $m \"*) ;; "
                       "*) mount -o remount,bind,ro $m ;; esac; done"
                       % " ".join(self.all("ReadWritePaths"))]
        start = re.sub(r"\$\{\w+\}", r'"\g<0>"', self.all("ExecStart")[0])  # ${X} is one word
        script += [shlex.join(["exec", "setpriv", "--reuid", user, "--regid", user,
                               "--clear-groups"]) + " " + start]
        return ["unshare", "--mount", "sh", "-ec", "\n".join(script)]

    def start(self):
        if self.is_active() or not all(map(os.path.exists, self.all("ConditionPathExists"))):
            return 0
        with open("/var/log/%s.log" % self.name, "ab") as log:
            how = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, "cwd": "/"}
            if self.all("Type") == ["oneshot"]:
                return subprocess.call(self.command(), env=self.environment(), **how)
            with open(self.state, "w", encoding="ascii") as state:
                if self.name.endswith(".service"):
                    env = dict(self.environment(), STATE=self.state,
                               FINAL=" ".join(self.all("RestartPreventExitStatus")))
                    words = ["sh", "-c", SUPERVISOR, "sh", *self.command()]
                    process = subprocess.Popen(words, env=env, start_new_session=True, **how)
                    state.write(str(process.pid))
        return 0

    def stop(self):
        if not self.is_active():
            return 0
        if self.name.endswith(".timer"):
            os.unlink(self.state)
            return 0
        with open(self.state, encoding="ascii") as state:
            os.kill(int(state.read()), 15)
        while self.is_active():
            time.sleep(0.02)
        return 0

    def is_active(self):
        return os.path.exists(self.state)

    def enable(self):
        os.makedirs(os.path.dirname(self.link()), exist_ok=True)
        if not os.path.lexists(self.link()):
            os.symlink(self.path, self.link())
        return self.start() if "--now" in sys.argv else 0

    def disable(self):
        if os.path.lexists(self.link()):
            os.unlink(self.link())
        return self.stop() if "--now" in sys.argv else 0

    def is_enabled(self):
        print("enabled" if os.path.lexists(self.link()) else "disabled")
        return int(not os.path.lexists(self.link()))


VERBS = {"start": Unit.start, "stop": Unit.stop, "restart": lambda u: u.stop() or u.start(),
         "enable": Unit.enable, "preset": Unit.enable, "disable": Unit.disable,
         "is-enabled": Unit.is_enabled, "daemon-reload": None,
         "is-active": lambda u: int(not u.is_active() or os.path.exists(u.state + ".waiting"))}

if __name__ == "__main__":
    verb, *names = [word for word in sys.argv[1:] if not word.startswith("-")]
    action = VERBS[verb]
    sys.exit(max((action(Unit(name)) for name in names), default=0))
