/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_AUTH_HELP_H
#define CLI_AUTH_HELP_H

/* clang-format off */
#define CERT_NEW_HELP                                                                       \
    "Creates a certificate authority (CA) and a server certificate:\n"                      \
    "  server.pem  Copy it to every server, and put its path in the `tls` setting. Keep\n"  \
    "              it secret: anyone who has it can act as a server of the cluster.\n"      \
    "  ca.pem      The CA certificate. Give it to the clients.\n"                           \
    "  ca.key      The CA's private key. Keep it off the servers.\n"                        \
    "\n"                                                                                    \
    "Existing files are never overwritten. The certificates do not expire.\n"               \
    "\n"                                                                                    \
    "Each HOST is a DNS name or an IP address to include in the server certificate.\n"      \
    "Clients that verify host names, such as ZooKeeper's Java client, need these names."

#define USER_ADD_HELP                                                                       \
    "Writes the access file NAME.access. It contains the server addresses, the CA\n"        \
    "certificate and the only copy of the user's key. If the user already exists, the\n"    \
    "command creates an additional key.\n"                                                  \
    "\n"                                                                                    \
    "Give the file's path to your application in one of these ways:\n"                      \
    "  TIDELOCK_ACCESS            environment variable\n"                                   \
    "  tl_options.access          in C\n"                                                   \
    "  connect { access = ... }   in Lua\n"                                                 \
    "\n"                                                                                    \
    "The root user of a server's machine can always run this command."

#define RULE_HELP                                                                           \
    "RIGHTS is a comma-separated list of:\n"                                                \
    "  read, create, write, delete, admin   these operations on nodes\n"                    \
    "  a recipe, such as lock               calling any function of that recipe on PATH\n"  \
    "  a function, such as lock.acquire     calling only that function on PATH\n"           \
    "  backup                               taking backups (PATH must be /)\n"              \
    "  monitor                              read-only diagnostics (PATH must be /)\n"       \
    "\n"                                                                                    \
    "In PATH, * matches any one path component. An operation is allowed if at least one\n"  \
    "rule allows it and no rule denies it.\n"                                               \
    "\n"                                                                                    \
    "To let a user deploy recipes, run `tidelock user allow NAME own RECIPES PATH`:\n"      \
    "  RECIPES  the recipes that the user may deploy: names, or prefixes such as 'pay_*'\n" \
    "  PATH     the subtree that the user may read and write\n"                             \
    "These recipes can access only the nodes that the user can access."

#define USER_LIKE_HELP                                                                      \
    "NAME and ROLE are both users. NAME inherits all allow and deny rules of ROLE,\n"       \
    "including the rules that ROLE itself inherits. You cannot remove ROLE while other\n"   \
    "users inherit from it."
/* clang-format on */

#endif
