"""The conformance suite detects the mistakes that authors of clients make.

Each copy of the Python library has one mistake, and must fail the rule about that mistake.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGE = os.path.realpath(os.path.join(HERE, "../../../clients/python"))
TOOL_MISSING = 77


class Mutant(NamedTuple):
    mistake: str
    rule: str
    file: str
    right: str
    wrong: str


MUTANTS = [
    Mutant("a repeated write gets another number", "response_was_lost", "_core/request.py",
           "self.seq,", "self.seq + self.unsure,"),
    Mutant("ack passes a waiting call", "acknowledged", "_core/session.py",
           "write.numbered(self.ack)", "write.numbered(write.seq - 1)"),
    Mutant("the session is not renewed", "idle", "_core/link.py",
           "session.until - session.timeout * 2 / 3", "session.until + 99"),
    Mutant("the client waits for a silent server", "silent_server_is_left", "_core/link.py",
           'self.drop("the server did not respond in time")', "pass"),
    Mutant("a watch restarts on each connection", "each_change_once", "_core/watches.py",
           "if watch.since else", "if False else"),
    Mutant("busy reaches the application", "temporary_errors", "_core/request.py",
           '("busy", "pending")', '("pending",)'),
    Mutant("events have exactly four elements", "later_server", "_core/watches.py",
           "*rest in events:", "*rest in [e for e in events if len(e) <= 4]:"),
    Mutant("any certificate of the CA is accepted", "gets_the_key", "_tls.py",
           "elif not _is_valid_for(certificate, host):", "elif False:"),
    Mutant("the session is left to expire", "closing_a_client", "_core/shutdown.py",
           '"session.close"', '"session.renew"'),
    Mutant("session.ack covers a waiting call", "after_a_waiting", "_core/session.py",
           "self.id, through, waiting)", "self.id, through, [])"),
    Mutant("an abandoned write is applied", "persistent_rejection", "_core/session.py",
           '{"abandon": True}', "{}"),
    Mutant("a release is abandoned", "never_abandoned", "_core/session.py",
           "or write.is_release", ""),
    Mutant("a write fails although a lost copy was applied", "lost_copy", "_core/session.py",
           "if not write.unsure:", "if True:"),
    Mutant("grants are not checked after a reconnect", "grants_are_checked", "_core/engine.py",
           "self.grants.connected(connection)", "pass"),
    Mutant("session_ended is ignored", "ended_session", "_core/engine.py",
           'what == "session_ended"', "False"),
    Mutant("a cancelled call keeps waiting", "cancelled_call_leaves", "_core/session.py",
           'if write.method == "call" and', "if False and"),
    Mutant("a late grant is kept", "arrives_after_a_cancellation", "_core/engine.py",
           "self.submit(Hold(self.session, value, kind).release_call(unused=True))", "pass"),
    Mutant("an overdue handler fences its client", "time_limit", "_workers.py",
           "hold.lift_fence()", "pass"),
    Mutant("a resent call waits anew", "remaining_wait", "_core/request.py",
           "self.wait_until - clock()", "60"),
    Mutant("a recall leaves the lease valid", "recall_ends", "_core/mirror.py",
           "self.copy.expires_at = self.copy.refresh_at", "self.copy.refresh_at"),
    Mutant("a lease does not expire", "expired_lease", "mirrors.py",
           "now >= copy.expires_at", "copy.expires_at < 0"),
]


def plant(mutant, directory):
    shutil.copytree(PACKAGE + "/tidelock", directory + "/tidelock")
    with open(f"{directory}/tidelock/{mutant.file}", "r+", encoding="utf-8") as file:
        text = file.read()
        assert text.count(mutant.right) == 1, f"{mutant.file} must contain {mutant.right} once"
        file.seek(0)
        file.truncate()
        file.write(text.replace(mutant.right, mutant.wrong))


def main():
    driver = subprocess.run([HERE + "/run", "driver"], stdout=subprocess.PIPE, text=True)
    if driver.returncode == TOOL_MISSING:
        print("1..0 # SKIP " + driver.stdout.strip())
        return 0
    with tempfile.TemporaryDirectory() as parent:
        args = []
        for number, mutant in enumerate(MUTANTS, 1):
            plant(mutant, f"{parent}/{number}")
            command = driver.stdout.strip().replace(f"PYTHONPATH='{PACKAGE}'",
                                                    f"PYTHONPATH='{parent}/{number}'")
            args += ["--part", mutant.rule, "env PYTHONDONTWRITEBYTECODE=1 " + command]
        done = subprocess.run([sys.executable, "-B", HERE + "/../conformance.py", *args],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    print(f"1..{len(MUTANTS)}")
    missed = 0
    for number, mutant in enumerate(MUTANTS, 1):
        failed = re.findall(rf"^not ok \d+ - {number}-\S+ (\w+)", done.stdout, re.M)
        found = bool(failed) and all(mutant.rule in name for name in failed)
        missed += not found
        print(f"{'ok' if found else 'not ok'} {number} - detected: {mutant.mistake}")
    if missed:
        print("\n".join("# " + line for line in done.stdout.splitlines()))
    return 1 if missed else 0


sys.exit(main())
