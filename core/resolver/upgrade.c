/* upgrade.c -- raises or lowers the format level by one. Raising it requires that every
 * member supports the new level. */
#include <stdio.h>

#include "core/access/closed.h"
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
 * `why`. A rollback does not check the other members, because every release supports older
 * levels. */
static int judge(struct resolver *r, uint32_t to, char *why)
{
    const uint32_t from = r->level.number;
    struct roster roster;

    if (to < from && from > LEVEL_REVERSIBLE_MAX) {
        snprintf(why, REASON_BYTES_MAX,
                 "format level %u cannot be rolled back: to run an older version, "
                 "restore a backup that was taken before `tidelock upgrade finish`",
                 (unsigned) from);
        return ERR_BAD_PARAMS;
    }
    if (to < LEVEL_OLDEST || to > r->peers.newest || (to != from + 1 && to + 1 != from)) {
        snprintf(why, REASON_BYTES_MAX,
                 "cannot switch from format level %u to the requested level: only "
                 "the next or the previous level is allowed. The leader supports levels %u "
                 "to %u",
                 (unsigned) from, (unsigned) LEVEL_OLDEST, (unsigned) r->peers.newest);
        return ERR_BAD_PARAMS;
    }
    if (to < from && r->permissions.mode == ACCESS_CLOSED) {
        snprintf(why, REASON_BYTES_MAX,
                 "a rollback to format level 1 would lock out every client, because that "
                 "level has no user accounts. First restart the servers with `access = "
                 "open`, after running " CLOSED_HOW_TO_OPEN);
        return ERR_BAD_PARAMS;
    }
    if (to < from) return 0;
    CHECK(roster_read(&r->pending.view, &roster) == 0);
    name_missing(r, &roster, why);
    return why[0] == '\0' ? 0 : ERR_NOT_ALL_READY;
}

/* Switches to the requested level. Leaving level 1 also stores the lineage (cluster ID and
 * recovery count, see format_version.h). Returning to level 1 removes it. */
static void change(struct resolver *r, const struct request *q)
{
    const uint32_t from = r->level.number;

    r->level.number = q->level.number;
    if (from == LEVEL_FIRST) r->level.founding = q->level.founding;
    if (r->level.number == LEVEL_FIRST)
        r->level = (struct format_version){ .number = LEVEL_FIRST };
    format_version_put(&r->tx, &r->level);
    if (r->level.number == LEVEL_0_3) acl_upgrade_begin(r);
    if (r->level.number > r->level_open) r->level_open = r->level.number;
}

/* True if a request for format level `to` needs no change and simply succeeds. That is also
 * the case if level 2 is requested and the cluster is at a higher level, because
 * applications written for release 0.2 request level 2 during setup. */
static bool is_satisfied(const struct resolver *r, uint32_t to)
{
    return to == r->level.number || (to >= LEVEL_REVERSIBLE_MAX && to < r->level.number);
}

void level_resolve(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct result result = { .index = -1 };
    char why[REASON_BYTES_MAX];

    if (principal_administers(r, a) != 0) {
        txn_refuse_script(r, a);
        return;
    }
    const bool satisfied = is_satisfied(r, q->level.number);
    const int code = satisfied ? 0 : judge(r, q->level.number, why);

    if (code != 0) {
        txn_refuse(r, a, code, bytes_str(why), -1);
        return;
    }
    txn_begin(r, 0, 1);
    if (!satisfied) change(r, q);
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
