"""shared_upload_location.py -- a restored copy of a running cluster does not replace its uploads.

Method: two single servers run on one machine, and their backup jobs upload to one directory.
The rules are consecutive steps.
"""
import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import BIN, begin, rule, run, same, wait_for  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(300)

CONFLICT = 5
UPLOAD = "cat >/archive/$TIDELOCK_BACKUP_NAME"
SETTINGS = """cluster = prod
backups = /backup/%s
download = cat /archive/$TIDELOCK_BACKUP_NAME
list = ls /archive
"""

site = Site()
host = Machine(site, 1).install(BIN)
host.do("mkdir -p /etc/tidelock /backup/live /backup/drill")


def client(cluster: str) -> str:
    return "tidelock --servers unix:/root/work/%s/admin.sock " % cluster


def start(cluster: str) -> None:
    host.do("tidelockd --id 1 --cluster prod --data $PWD/{0} --client unix:$PWD/{0}.sock "
            "--admin off >{0}.log 2>&1 &".format(cluster))
    wait_for(lambda: host.run(client(cluster) + "get /")[0] == 0, "it serves", 60)
    host.do(client(cluster) + "create /" + cluster)


def job(cluster: str, status: int) -> str:
    time.sleep(1)  # backups are named by the second
    machines.write(host.root + "/etc/tidelock/backup.conf", SETTINGS % cluster)
    found, output = host.run(client(cluster) + "backup save --dir /backup/%s --every 1h "
                             "--upload '%s'" % (cluster, UPLOAD))
    same(found, status, "the exit status after: " + output)
    return output


def newest_upload() -> str:
    return host.do("ls /archive/*.backup | tail -1").strip()


def newest_is_the_drills() -> bool:
    return host.run("tidelock backup get %s /drill" % newest_upload())[0] == 0


@rule
def a_restored_cluster_continues_the_uploads() -> None:
    start("live")
    job("live", 0)
    job("live", 0)
    host.do("tidelockd restore --data drill --skip-ids 0 --from " + newest_upload())
    start("drill")
    job("drill", 0)
    job("drill", 0)
    assert newest_is_the_drills()


@rule
def the_original_reports_the_copy_and_uploads() -> None:
    foreign = os.path.basename(newest_upload())
    assert "another cluster" in job("live", CONFLICT)
    assert not newest_is_the_drills()
    host.do("test ! -e /backup/live/" + foreign)


@rule
def the_copy_stops_uploading_while_the_original_uploads() -> None:
    for _ in range(2):
        assert "was not uploaded" in job("drill", CONFLICT)
        assert not newest_is_the_drills()
        job("live", 0)


@rule
def the_copy_uploads_again_two_periods_after_the_original_has_stopped() -> None:
    record = json.loads(host.do(client("drill") + "get /tidelock/backup/last"))
    host.do(client("drill") + "set /tidelock/backup/last '%s'"
            % json.dumps({**record, "time_ms": 1000}, separators=(",", ":")))
    job("drill", CONFLICT)
    host.do("mv %s last; rm /archive/*; mv last /archive/prod-20200101T000000Z.backup"
            % newest_upload())
    job("drill", 0)
    assert newest_is_the_drills()


try:
    run()
finally:
    site.close()
