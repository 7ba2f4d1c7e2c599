#include "core/tree/acl_access.h"

#include "core/jute/jute.h"

static bool admits_user(const struct permission_request *who, struct bytes path,
                        struct bytes acl, unsigned permissions, uint64_t *steps)
{
    const struct bytes name = bytes_str(who->owner != NULL ? who->owner : who->name);
    struct buf identities = { 0 };

    if (who->may(who, PERMISSION_ADMIN | PERMISSION_ALONE, path)) return true;
    /* That user stands for all clients without a key, so its name proves nothing. */
    if (!bytes_equal(name, BYTES_LIT("anybody"))) {
        acl_identity_put(&identities, "x509", name);
        acl_identity_put(&identities, "sasl", name);
    }
    const bool allowed = acl_allows(acl, buf_bytes(&identities), permissions, steps);

    buf_fini(&identities);
    return allowed;
}

bool acl_admits(struct acl_subject subject, struct bytes path, struct bytes acl,
                unsigned permissions, uint64_t *steps)
{
    if (acl.len == 0) return true;
    if (subject.is_anonymous) return acl_allows(acl, BYTES_LIT(""), permissions, steps);
    for (const struct permission_request *who = subject.who; who != NULL;
         who = who->around) {
        if (!admits_user(who, path, acl, permissions, steps)) return false;
    }
    return true;
}

bool acl_is_private(struct bytes acl)
{
    uint64_t steps = 0;

    return !acl_allows(acl, BYTES_LIT(""), ACL_READ, &steps);
}

bool acl_has_hashes(struct bytes acl)
{
    if (acl.len == 0) return false;
    struct reader r = reader_of(acl);
    struct jute_list entries = jute_acls(&r);

    for (struct jute_acl a; !r.bad && jute_acl_next(&entries, &a);) {
        if (bytes_equal(a.scheme, BYTES_LIT("digest"))) return true;
    }
    return r.bad;
}

void acl_denial_put(struct buf *out, enum acl_permission permission)
{
    static const char *const DENIED[] = {
        [ACL_READ] = "reading it",
        [ACL_WRITE] = "changing it",
        [ACL_CREATE] = "creating its children",
        [ACL_DELETE] = "deleting its children",
        [ACL_ADMIN] = "access to the ACL",
    };

    buf_printf(
        out,
        "has a ZooKeeper ACL that denies %s: add sasl:USER to the ACL, or connect as an "
        "administrator, such as with `--servers unix:DATA/admin.sock`",
        DENIED[permission]);
}
