/* users.h -- SASL users and their passwords, from a ZooKeeper server's JAAS file.
 *
 *     Server {
 *         org.apache.zookeeper.server.auth.DigestLoginModule required
 *         user_kafka="secret";
 *     };
 *
 * Only the `user_` options of the section `Server` are used. Error messages give a line number
 * and never quote the file, because it contains passwords. */
#ifndef CORE_SASL_USERS_H
#define CORE_SASL_USERS_H

#include "core/base/bytes.h"

enum { SASL_USER_BYTES_MAX = 255, SASL_FILE_BYTES_MAX = 256 << 10, SASL_WHY_MAX = 800 };

struct sasl_users {     /* zeroed: no users */
    struct buf entries; /* a name and a password each, both terminated by NUL */
};

/* Both replace the users. After an error, they return false and keep the previous users. */
bool sasl_users_parse(struct sasl_users *u, struct bytes text, char why[SASL_WHY_MAX]);
bool sasl_users_read(struct sasl_users *u, const char *path, char why[SASL_WHY_MAX]);
/* Whether sasl_users_read() would succeed. */
bool sasl_users_check(const char *path, char why[SASL_WHY_MAX]);
void sasl_users_fini(struct sasl_users *u);

/* Returns NULL for an unknown user. As in Java, the last entry for a name applies. */
const char *sasl_users_password(const struct sasl_users *u, const char *user);

#endif
