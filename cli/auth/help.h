/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_AUTH_HELP_H
#define CLI_AUTH_HELP_H

/* clang-format off */
#define CERT_NEW_HELP                                                                       \
    "Creates a certificate authority (CA) and server.pem. Copy server.pem to every server\n" \
    "and set `tls` to its path. Keep it secret: anyone who has it can act as a server of\n" \
    "the cluster. Clients use ca.pem. Existing files are never overwritten, and the\n"      \
    "certificates do not expire. server.pem also lists each HOST, a DNS name or an IP\n"    \
    "address, for clients that verify host names, such as ZooKeeper's Java client."

#define USER_ADD_HELP                                                                       \
    "Writes NAME.access, which contains the server addresses, the CA certificate and the\n" \
    "only copy of the user's key. Applications load the file through TIDELOCK_ACCESS,\n"    \
    "tl_options.access or connect { access = ... }. If the user already exists, an\n"       \
    "additional key is created. On a server's machine, root can always run this command."

#define RULE_HELP                                                                           \
    "RIGHTS is a comma-separated list of permissions (read, create, write, delete, admin)\n" \
    "or of recipe names, such as lock. A recipe name grants permission to call that\n" \
    "recipe on PATH. In PATH, * matches any one path component. An operation is allowed\n" \
    "if at least one rule allows it and no rule denies it. On the path /, `backup` allows\n" \
    "taking backups, and `monitor` allows the read-only diagnostic commands.\n\n" \
    "To name a single function of a recipe, write for example lock.acquire.\n\n" \
    "To let a team deploy its own recipes, run `tidelock user allow NAME own RECIPES PATH`.\n" \
    "RECIPES lists recipe names or prefixes, such as 'pay_*'. The user NAME may then deploy\n" \
    "those recipes, and read and write the nodes under PATH. The recipes can access only\n" \
    "the nodes that NAME can access."

#define USER_LIKE_HELP                                                                      \
    "NAME gets all allow and deny rules of the user ROLE, including those that ROLE\n"     \
    "inherits. ROLE cannot be removed while another user inherits from it."
/* clang-format on */

#endif
