"""upgrade_deployment.py -- the directory, the bundles and the off-site copy of release 0.5.0 keep
working.

Method: 0.5.0 deploys one host, uploads a backup and an archive, and writes a bundle that restores
them. That host is lost, and its replacement has this build. The rules are consecutive steps.
"""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from mixed import NEW, released  # noqa: E402
from packaged_machines import Machine, Site  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402
from typed_manual import fails  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
OLD = released()
machines.enter()
begin(120)

INSTALL = "tidelock deploy install /backup/prod/10.0.0.1.bundle\n"
OFF_SITE = """upload = cat >/archive/$TIDELOCK_BACKUP_NAME
download = cat /archive/$TIDELOCK_BACKUP_NAME
list = ls /archive
"""
site = Site()
host = Machine(site, 1).install(OLD)


def keys():
    return re.findall(r"-----BEGIN.*?-----END", host.do("cat /backup/prod/*.bundle"), re.S)


@rule
def the_release_uploads_a_backup_and_a_later_write():
    host.do("chmod 777 /archive; cd /backup; tidelock deploy new prod 10.0.0.1\n"
            "cat >>prod/cluster.conf <<'END'\n%sEND\ntidelock deploy update prod" % OFF_SITE)
    host.do(INSTALL + "tidelock create /archived yes; sleep 1; systemctl stop tidelockd")
    host.do(INSTALL + "ls /archive/*.backup | tail -n +2 | xargs -r rm; ls /archive/*.archive")
    host.do("systemctl stop tidelockd; tidelock deploy restore /backup/prod")


@rule
def this_build_restores_them_with_the_bundle_of_the_release():
    global host
    host.destroy()
    host = Machine(site, 1).install(NEW)
    host.do(INSTALL + "tidelock delete /tidelock/suspended-keys")
    same(host.do("tidelock get /archived --access /backup/prod/admin.access").strip(), "yes")
    assert "can be restored" in host.do(  # while no upload is in progress
        "flock /var/lib/tidelock-backup/upload-lock.part tidelock backup rehearse")


@rule
def an_update_keeps_the_keys_and_outdates_the_bundle_of_the_release():
    before = keys()
    host.do("cp /backup/prod/10.0.0.1.bundle old; echo 'zone = a' >>/backup/prod/cluster.conf\n"
            "tidelock deploy update /backup/prod\n" + INSTALL)
    same(keys(), before, "the keys and certificates")
    fails(host, "tidelock deploy install old", 5, "is outdated")


try:
    run()
finally:
    site.close()
