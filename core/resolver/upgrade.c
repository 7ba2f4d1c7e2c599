/* upgrade.c -- raises the format level by one, if every member supports the new level. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/resolver/reachable_members.h"

enum { REASON_BYTES_MAX = 1024 };

/* Lists the members that block the upgrade, such as "server 2 cannot be reached, server 3 runs
 * an older version". A member without an incarnation has never run, and is skipped. */
static void name_missing(const struct resolver *r, const struct roster *roster, char *out)
{
    size_t len = 0;

    out[0] = '\0';
    for (uint32_t i = 0; i < roster->count && len < REASON_BYTES_MAX; i++) {
        const struct member *m = &roster->at[i];
        const bool heard = (r->peers.heard & node_bit(m->id)) != 0;

        if (m->incarnation == 0 || (heard && (r->peers.able & node_bit(m->id)) != 0))
            continue;
        len += (size_t) snprintf(out + len, REASON_BYTES_MAX - len, "%sserver %u %s",
                                 len > 0 ? ", " : "", (unsigned) m->id,
                                 heard ? "runs an older version" : "cannot be reached");
    }
}

/* Checks that the cluster may change to level `to`. Returns 0, or an error with its reason in
 * `why`. */
static int judge(struct resolver *r, uint32_t to, char *why)
{
    const uint32_t from = r->level.number;
    struct roster roster;

    if (to < from) {
        snprintf(why, REASON_BYTES_MAX,
                 "format level %u cannot be rolled back: to run a version that does not "
                 "support it, restore a backup that this version has written",
                 (unsigned) from);
        return ERR_BAD_PARAMS;
    }
    if (to > r->peers.newest || to != from + 1) {
        snprintf(why, REASON_BYTES_MAX,
                 "cannot switch from format level %u to the requested level: only the next "
                 "level is allowed, and the leader supports levels up to %u",
                 (unsigned) from, (unsigned) r->peers.newest);
        return ERR_BAD_PARAMS;
    }
    CHECK(roster_read(&r->pending.view, &roster) == 0);
    name_missing(r, &roster, why);
    return why[0] == '\0' ? 0 : ERR_NOT_ALL_READY;
}

void level_resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct result result = { .index = -1 };
    char why[REASON_BYTES_MAX];

    if (principal_administers(r, a) != 0) {
        txn_refuse_script(r, a);
        return;
    }
    const bool satisfied = q->level.number == r->level.number;
    const int code = satisfied ? 0 : judge(r, q->level.number, why);

    if (code != 0) {
        txn_refuse(r, a, code, bytes_str(why), -1);
        return;
    }
    txn_begin(r, 0, 1);
    if (!satisfied) {
        r->level.number = q->level.number;
        format_version_put(&r->tx, &r->level);
    }
    txn_answer(r, a, &result);
}

void resolver_peers(struct resolver *r, const struct resolver_peers *peers)
{
    r->peers = *peers;
}

nodes_set resolver_reachable(const struct resolver *r)
{
    return r->peers.heard;
}
