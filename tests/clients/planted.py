"""planted.py -- conformance.py finds what is wrong with a client.

Method: copies of the Python client, each with one fault of those that authors of clients make, go
through the story at the same time. Each must fail the part that is about its fault, and not before.
"""
import os
import re
import subprocess
import sys
import tempfile
from typing import List, NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
CLIENT = os.path.join(HERE, "../../clients/python/tidelock.py")


class Fault(NamedTuple):
    what: str
    right: str
    wrong: str
    part: str


FAULTS = [
    Fault("a write gets another number when it is sent again",
          '"seq": write.seq,', '"seq": write.seq + write.unsure,',
          "response_was_lost"),
    Fault("ack passes a call that waits", "ack = next(iter(self.open)) - 1", "ack = write.seq - 1",
          "acknowledged"),
    Fault("the session is not renewed", "asyncio.sleep(self.timeout / 3)", "asyncio.sleep(99)",
          "idle"),
    Fault("a silent server is waited for", 'self.link.close(EOFError("the server fell silent"))',
          "pass", "silent_server_is_left"),
    Fault("a watch begins anew on each connection", "if watch.since else", "if False else",
          "each_change_once"),
    Fault("busy is told to the program", 'AGAIN = ("busy", "pending")', 'AGAIN = ("pending",)',
          "temporary_errors"),
    Fault("events have exactly four elements", "path, *data in", "path, data in", "later_server"),
    Fault("any certificate of the CA will do", 'check_role(host, role, info("peercert"))',
          "pass", "gets_the_key"),
    Fault("the session is left to expire", 'self.ask("session.close", (self.id,), dict)',
          "asyncio.sleep(0)", "closing_a_client"),
    Fault("session.ack covers a waiting call", "(self.id, through, waiting)",
          "(self.id, through, [])", "after_a_waiting"),
    Fault("an abandoned write is applied", 'options["abandon"] = True', "pass",
          "persistent_rejection"),
    Fault("a release is abandoned", '(".release", ".resign")', '(".resign",)', "never_abandoned"),
    Fault("a write fails although a lost copy was applied", "if not write.unsure:", "if True:",
          "lost_copy"),
    Fault("grants are not checked after a reconnect", "for grant in self.grants:",
          "for grant in ():", "grants_are_checked"),
]


def plant(fault: Fault, folder: str) -> str:
    """The command of a driver whose client has it."""
    os.mkdir(folder)
    with open(CLIENT, encoding="utf-8") as file:
        text = file.read()
    assert text.count(fault.right) == 1, "the client has no such line any more: " + fault.right
    with open(os.path.join(folder, "tidelock.py"), "w", encoding="utf-8") as file:
        file.write(text.replace(fault.right, fault.wrong))
    # Beside its driver it is found before the client of the examples.
    with open(os.path.join(HERE, "driver.py"), encoding="utf-8") as file:
        driver = file.read()
    with open(os.path.join(folder, "driver.py"), "w", encoding="utf-8") as file:
        file.write(driver)
    return "python3 -B '%s/driver.py'" % folder


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        args: List[str] = []
        for i, fault in enumerate(FAULTS, 1):
            args += ["--part", fault.part, plant(fault, "%s/%d" % (folder, i))]
        done = subprocess.run([sys.executable, "-B", os.path.join(HERE, "conformance.py"), *args],
                              capture_output=True, text=True, check=False)
    print("1..%d" % len(FAULTS))
    failed = 0
    for number, fault in enumerate(FAULTS, 1):
        found = re.findall(r"^not ok \d+ - %d-\S+ (\w+)" % number, done.stdout, re.M)
        right = len(found) == 1 and fault.part in found[0]
        failed += not right
        print("%sok %d - found: %s" % ("" if right else "not ", number, fault.what))
        if not right:
            print("# the parts that failed: %s" % (found or "none"))
    if failed:
        print("\n".join("# " + line for line in (done.stdout + done.stderr).splitlines()))
    sys.exit(1 if failed else 0)


main()
