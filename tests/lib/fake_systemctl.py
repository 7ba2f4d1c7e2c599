#!/usr/bin/python3 -S
"""fake_systemctl.py -- `systemctl` for the machines of packaged_machines.py, which lack systemd.

It runs the installed unit files and their drop-ins. It implements the directives that decide
whether a command works: ExecStart, User, Environment, EnvironmentFile, ConditionPathExists,
StateDirectory, RuntimeDirectory, Restart, ProtectSystem=strict and ReadWritePaths. Timers never
fire. Output goes to /var/log/UNIT.log.

It runs hundreds of times in a test, and importing `re` or `subprocess` would be most of that cost.
"""
import os
import sys
import time

SUPERVISOR = """
trap 'stopping=1; [ -z "$server" ] || kill $server' TERM
echo $$ >>"$STATE"
while [ -z "$stopping" ]; do
    "$@" & server=$!
    [ -z "$stopping" ] || kill $server
    wait $server; status=$? server=
    case " 0 $FINAL " in *" $status "*) break ;; esac
    [ -n "$stopping" ] || { touch "$STATE.waiting"; sleep 0.2; rm "$STATE.waiting"; }
done
wait
[ -n "$stopping" ] || [ $status = 0 ] || touch "$STATE.failed"
rm "$STATE"
"""
PYTHON_IGNORES = (13, 25)  # SIGPIPE and SIGXFSZ
FOLDERS = ("/usr/local/lib/systemd/system/", "/lib/systemd/system/")


def matching(folder, pattern):
    """The names in a folder that match a pattern with one asterisk."""
    start, end = pattern.split("*")
    names = os.listdir(folder) if os.path.isdir(folder) else []
    return sorted(name for name in names if name.startswith(start) and name.endswith(end))


def unquoted(value):
    if len(value) < 2 or value[0] + value[-1] != '""':
        return value
    return "\\".join(part.replace("\\", "") for part in value[1:-1].split("\\\\"))


class Unit:
    def __init__(self, name):
        self.name = name if "." in name else name + ".service"
        places = [folder + self.name for folder in FOLDERS]
        self.path = next(filter(os.path.exists, places), places[-1])
        self.state = "/run/active-" + self.name
        self.lines = []
        dropins = "/etc/systemd/system/%s.d/" % self.name
        for path in [self.path, *(dropins + name for name in matching(dropins, "*.conf"))]:
            with open(path, encoding="utf-8") as file:
                self.lines += [line.rstrip("\n").split("=", 1) for line in file if "=" in line]

    def all(self, key):
        return [value for name, value in self.lines if name == key]

    def link(self):
        return "/etc/systemd/system/%s.wants/%s" % (self.all("WantedBy")[0], self.name)

    def environment(self):
        lines = self.all("Environment")
        for path in filter(os.path.exists, (p.lstrip("-") for p in self.all("EnvironmentFile"))):
            with open(path, encoding="utf-8") as file:
                lines += file.read().splitlines()
        pairs = (line.split("=", 1) for line in lines)
        return dict(((key, unquoted(value)) for key, value in pairs), PATH="/usr/sbin:/usr/bin")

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
        start = self.all("ExecStart")[0].replace("${", '"${').replace("}", '}"')  # ${X} is one word
        script += ["exec setpriv --reuid {0} --regid {0} --clear-groups {1}".format(user, start)]
        return ["unshare", "--mount", "sh", "-ec", "\n".join(script)]

    def spawn(self, words, **env):
        files = [(os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
                 (os.POSIX_SPAWN_OPEN, 1, "/var/log/%s.log" % self.name,
                  os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644), (os.POSIX_SPAWN_DUP2, 1, 2)]
        os.chdir("/")
        return os.posix_spawnp(words[0], words, dict(self.environment(), **env), file_actions=files,
                               setsid=bool(env), setsigdef=PYTHON_IGNORES)

    def start(self):
        if self.is_active() or not all(map(os.path.exists, self.all("ConditionPathExists"))):
            return 0
        self.reset_failed()
        if self.all("Type") == ["oneshot"]:
            return os.waitstatus_to_exitcode(os.waitpid(self.spawn(self.command()), 0)[1])
        os.close(os.open(self.state, os.O_CREAT, 0o644))
        if self.name.endswith(".service"):
            self.spawn(["sh", "-c", SUPERVISOR, "sh", *self.command()], STATE=self.state,
                       FINAL=" ".join(self.all("RestartPreventExitStatus")))
        return 0

    def stop(self):
        if not self.is_active():
            return 0
        if self.name.endswith(".timer"):
            os.unlink(self.state)
            return 0
        while self.is_active() and not self.signal_supervisor():
            time.sleep(0.02)
        while self.is_active():
            time.sleep(0.02)
        return 0

    def signal_supervisor(self):
        """False if it is not ready for the signal yet, or has just exited."""
        try:
            with open(self.state, encoding="ascii") as state:
                os.kill(int(state.read()), 15)
        except (ValueError, FileNotFoundError, ProcessLookupError):
            return False
        return True

    def is_active(self):
        return os.path.exists(self.state)

    def reset_failed(self):
        if os.path.exists(self.state + ".failed"):
            os.unlink(self.state + ".failed")
        return 0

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
         "is-enabled": Unit.is_enabled, "daemon-reload": None, "reset-failed": Unit.reset_failed,
         "is-failed": lambda u: int(not os.path.exists(u.state + ".failed")),
         "is-active": lambda u: int(not u.is_active() or os.path.exists(u.state + ".waiting"))}

if __name__ == "__main__":
    os.closerange(3, 1024)  # a unit inherits no lock of the caller
    verb, *names = [word for word in sys.argv[1:] if not word.startswith("-")]
    if names and "*" in names[0]:
        names = [name for folder in FOLDERS for name in matching(folder, names[0])]
    action = VERBS[verb]
    sys.exit(max((action(Unit(name)) for name in names), default=0))
