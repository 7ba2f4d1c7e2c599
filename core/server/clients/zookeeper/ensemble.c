#include "core/server/clients/zookeeper/ensemble.h"

#include <inttypes.h>

#include "core/base/check.h"
#include "core/resolver/reachable_members.h"
#include "core/server/clients/zookeeper/watches.h"

enum { SYNCED_LAG_SLOTS_MAX = 10000 }; /* the threshold of the cluster's health report */

/* --- mntr --- */

static nodes_set synced_among(struct driver *d, nodes_set members)
{
    const uint64_t chosen = driver_status(d).chosen;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if ((members & node_bit(id)) != 0 &&
            driver_member_chosen(d, id) + SYNCED_LAG_SLOTS_MAX <= chosen) {
            members &= ~node_bit(id);
        }
    }
    return members;
}

static void put_count(struct buf *out, const char *key, nodes_set members)
{
    buf_printf(out, "zk_%s\t%d\n", key, __builtin_popcount(members));
}

static void put_followers(struct buf *out, const struct service *s, nodes_set voters)
{
    struct driver *d = s->driver;
    const nodes_set others =
        resolver_reachable(driver_resolver(d)) & ~node_bit(s->config->id);
    const nodes_set synced = synced_among(d, others);

    put_count(out, "learners", others);
    put_count(out, "followers", others); /* the name before ZooKeeper 3.6 */
    put_count(out, "synced_followers", synced & voters);
    put_count(out, "synced_non_voting_followers", 0);
    put_count(out, "synced_observers", synced & ~voters);
    buf_printf(out, "zk_pending_syncs\t%" PRIu64 "\n", driver_status(d).pending_reads);
}

void zk_ensemble_put_metrics(struct buf *out, const struct service *s)
{
    const struct roster *roster = driver_roster(s->driver);
    const nodes_set voters = roster_sets(roster).voters;
    const uint32_t leader = driver_status(s->driver).leader;

    if (roster->count <= 1) return;
    put_count(out, "quorum_size", voters);
    if (leader != 0) buf_printf(out, "zk_leader_id\t%u\n", leader);
    if (leader == s->config->id) put_followers(out, s, voters);
}

/* --- /zookeeper/config --- */

/* A line needs an election port that differs from the peer port, and there is none. It has no
 * client address, because Curator would replace its connect string with these addresses. */
static void put_config(struct buf *out, const struct roster *roster)
{
    if (roster->count <= 1) return;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct member *m = &roster->at[i];

        if (m->peer[0] == '\0') continue;
        buf_printf(out, "server.%u=%s:0:%s\n", m->id, m->peer,
                   m->kind == MEMBER_VOTER ? "participant" : "observer");
    }
    buf_printf(out, "version=%x", roster->number);
}

void zk_config_node_refresh(struct service *s, struct zk_all *all)
{
    const struct roster *roster = driver_roster(s->driver);
    struct zk_config_node *node = &all->config_node;

    if (roster->number == node->number) return;
    if (node->number != 0) node->zxid = driver_zxid(s->driver);
    node->number = roster->number;
    buf_clear(&node->data);
    put_config(&node->data, roster);
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->all != all || !conn_hears(c)) continue;
        zk_report_change(c, BYTES_LIT("/zookeeper/config"), driver_zxid(s->driver));
    }
}
