"""One machine at a time does the work: python3 lock.py

Start it twice: the second one waits. Kill the first, and the second goes on when the session of the
first has expired.
"""
import time

import tidelock

with tidelock.Client() as client:  # the servers: $TIDELOCK_SERVERS, or $TIDELOCK_ACCESS
    print("waiting for the lock")
    with client.lock("/locks/report") as lock:
        print("I hold it, by token", lock.token)
        time.sleep(5)  # the work
        # Refused if somebody else has got the lock meanwhile:
        client.create("/reports/", "done", guard=lock, parents=True, sequential=True)
    print("done:", len(client.children("/reports")), "reports")
