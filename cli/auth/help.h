/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_AUTH_HELP_H
#define CLI_AUTH_HELP_H

/* clang-format off */
#define CERT_NEW_HELP                                                                       \
    "Creates a certificate authority (CA) and server.pem. Copy server.pem to every\n"       \
    "server and put its path in the server's `tls` setting. Keep server.pem secret:\n"      \
    "anyone who has it can act as a server of the cluster. Give the CA certificate,\n"      \
    "ca.pem, to the clients. Existing files are never overwritten, and the certificates\n"  \
    "do not expire.\n"                                                                      \
    "\n"                                                                                    \
    "Each HOST is a DNS name or an IP address to include in the server certificate.\n"      \
    "Clients that verify host names, such as ZooKeeper's Java client, need these names."

#define USER_ADD_HELP                                                                       \
    "Writes NAME.access, which contains the server addresses, the CA certificate and the\n" \
    "only copy of the user's key. To use the file in an application, put its path in the\n" \
    "environment variable TIDELOCK_ACCESS, in `tl_options.access` (C) or in\n"              \
    "`connect { access = ... }` (Lua). If the user already exists, an additional key is\n"  \
    "created. On a server's machine, root can always run this command."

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
    "To let a team deploy its own recipes, run `tidelock user allow NAME own RECIPES PATH`.\n" \
    "RECIPES lists recipe names or prefixes, such as 'pay_*'. The user NAME may then deploy\n" \
    "those recipes, and read and write the nodes under PATH. The recipes can access only\n" \
    "the nodes that NAME can access."

#define USER_LIKE_HELP                                                                      \
    "A role is an ordinary user whose rules other users inherit. The user NAME inherits\n"  \
    "all allow and deny rules of the user ROLE, including ROLE's inherited rules. You\n"    \
    "cannot remove ROLE while other users inherit from it."
/* clang-format on */

#endif
