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
    "RIGHTS is a comma-separated list of permissions (read, create, write, delete,\n"       \
    "admin) or of recipe names, such as lock. A recipe name grants permission to call\n"    \
    "that recipe on PATH. In PATH, * matches any one path component. An operation is\n"     \
    "allowed if at least one rule allows it and no rule denies it. Two more permissions\n"  \
    "can be granted on the path /: `backup` allows taking backups, and `monitor` allows\n"  \
    "the read-only diagnostic commands.\n"                                                  \
    "\n"                                                                                    \
    "A rule can also name a single function of a recipe, such as lock.acquire.\n"           \
    "\n"                                                                                    \
    "To let a team deploy its own recipes, run `tidelock user allow NAME own RECIPES PATH`.\n" \
    "RECIPES lists recipe names or prefixes, such as 'pay_*'. The user NAME may then deploy\n" \
    "those recipes, and read and write the nodes under PATH. The recipes can access only\n" \
    "the nodes that NAME can access."

#define USER_LIKE_HELP                                                                      \
    "NAME and ROLE are both users. The user NAME inherits all of ROLE's allow and deny\n"   \
    "rules, including the rules that ROLE itself inherits. You cannot remove a user\n"      \
    "while other users inherit its rules."
/* clang-format on */

#endif
