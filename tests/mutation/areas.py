"""The source files that are mutated, by area. Only files added after the first release count."""
from fnmatch import fnmatch

import suite

AREAS = {
    "access": """core/access/* core/machine/call_auth.c core/machine/resolver/auth_*
                 core/tree/*permission* core/server/clients/*auth* lua/api/tx_granted.c
                 core/server/clients/msgpack/users.c core/server/clients/msgpack/rules.c
                 cli/auth/user* cli/auth/access_file.c""",
    "tls": """core/tls/* core/server/net/tls_* core/server/net/keyring.c core/client/tls.c
              cli/auth/cert.c""",
    "backup": """core/backup/* cli/backup/* core/server/archive* core/server/restore*
                 core/server/replay.c core/server/loop/backup_snapshot.c
                 core/server/clients/msgpack/backups.c""",
    "upgrades": """core/machine/format_version.c core/machine/resolver/upgrade.c
                   core/replica/levels.c core/server/loop/downgrade.c cli/cluster/upgrade.c
                   cli/cluster/restart.c""",
    "recipes": """core/machine/resolver/recipe_* core/machine/resolver/trigger_*
                  core/machine/resolver/undo.c lua/host/* lua/api/nesting.c lua/api/tx_page.c
                  cli/recipe/*""",
    "zookeeper": "core/jute/* core/server/clients/zookeeper/*",
}


def sources_of(area):
    return [source for source in suite.new_sources()
            if any(fnmatch(source, pattern) for pattern in AREAS[area].split())]
