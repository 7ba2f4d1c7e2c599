"""The source files that are mutated, by area. Only files added after the first release count."""
from fnmatch import fnmatch

import suite

AREAS = {
    "access": """core/access/* core/machine/call_auth.c core/resolver/auth_*
                 core/tree/*permission* core/server/clients/*auth* lua/api/tx_granted.c
                 core/server/clients/msgpack/users.c core/server/clients/msgpack/rules.c
                 cli/auth/user* cli/auth/access_* cli/auth/text_file.c cli/common/enforcement.c
                 core/machine/recipe_owner.c core/machine/recipe_viewer.c
                 core/server/admin/login.c core/server/net/local_peer.c""",
    "tls": """core/tls/* core/server/net/tls_* core/server/net/keyring.c core/client/tls.c
              cli/auth/cert* cli/diagnose/certificate_check.c
              core/server/clients/msgpack/certificates.c""",
    "backup": """core/backup/* core/archive/* cli/backup/* core/server/archive*
                 core/offline/restore*
                 core/offline/replay.c core/server/loop/backup_snapshot.c
                 core/server/clients/msgpack/backups.c""",
    "upgrades": """core/machine/format_version.c core/resolver/upgrade.c
                   core/replica/levels.c cli/cluster/upgrade.c
                   cli/cluster/restart.c core/resolver/acl_upgrade.c
                   core/tree/legacy_acls.c""",
    "recipes": """core/resolver/triggers/trigger_*
                  core/resolver/triggers/timer* core/resolver/timer*
                  core/resolver/deployment/* core/resolver/txn/bookkeeping.c
                  lua/host/* lua/api/nesting.c lua/api/tx_page.c
                  cli/recipe/* core/machine/later.c core/machine/migration_state.c
                  core/machine/recipe_stamp.c core/machine/script.c
                  lua/api/kinds.c lua/api/tx_timers.c cli/diagnose/migration_check.c
                  cli/diagnose/trigger_check.c""",
    "zookeeper": """core/jute/* core/server/clients/zookeeper/* core/sasl/* core/tree/acl.c
                    core/tree/tx_acl.c core/tree/deletions.c core/tree/zookeeper_locks.c
                    core/resolver/zookeeper_writes.c
                    core/resolver/sessions/session_fence.c""",
}


def sources_of(area):
    return [source for source in suite.new_sources()
            if any(fnmatch(source, pattern) for pattern in AREAS[area].split())]
