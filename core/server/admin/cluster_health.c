#include "core/server/admin/cluster_health.h"

#include <inttypes.h>

#include "core/base/level.h"
#include "core/resolver/reachable_members.h"
#include "core/server/admin/note_kinds.h"
#include "core/server/clients/own_facts.h"
#include "core/server/net/clock.h"
#include "core/server/peers/notes.h"
#include "core/server/peers/stats.h"

enum { HELPS_SLOTS = 10000 }; /* a voter that lags more does not help if another fails */

static nodes_set voters_of(const struct service *s)
{
    return roster_sets(driver_roster(s->driver)).voters;
}

/* --- members --- */

const struct health_report *cluster_health_report(const struct cluster_health *c,
                                                  uint32_t id)
{
    const struct health_report *r = &c->reports[id - 1];
    const uint64_t age_ms = uv_now(c->service->loop) - r->received_ms;

    return r->received_ms != 0 && age_ms < HEALTH_REPORT_VALID_MS ? r : NULL;
}

static nodes_set connected_members(const struct service *s)
{
    nodes_set connected = node_bit(s->config->id);

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const struct peer_stats peer = peers_stats(driver_peers(s->driver), id);

        if (peer.to && peer.from) connected |= node_bit(id);
    }
    return connected;
}

/* They cannot store further writes, so they cannot replace a server that fails. */
static nodes_set impaired_members(const struct cluster_health *c)
{
    const struct service *s = c->service;
    nodes_set impaired = driver_full_members(s->driver);

    if (driver_differs(s->driver)) impaired |= node_bit(s->config->id);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const struct health_report *report = cluster_health_report(c, id);

        if (report != NULL && report->facts.state_corrupt) impaired |= node_bit(id);
    }
    return impaired;
}

static struct member_sets as_leader(const struct cluster_health *c)
{
    const struct service *s = c->service;
    const uint64_t chosen = driver_status(s->driver).chosen;
    const nodes_set self = node_bit(s->config->id);
    const nodes_set responding =
        (resolver_reachable(driver_resolver(s->driver)) & connected_members(s)) | self;
    nodes_set helping = responding & voters_of(s) & ~impaired_members(c);

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if ((helping & ~self & node_bit(id)) != 0 &&
            driver_member_chosen(s->driver, id) + HELPS_SLOTS <= chosen)
            helping &= ~node_bit(id);
    }
    return (struct member_sets){ responding, helping };
}

static struct member_sets without_leader(const struct cluster_health *c)
{
    const struct service *s = c->service;
    nodes_set responding = connected_members(s);

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (id != s->config->id && cluster_health_report(c, id) == NULL)
            responding &= ~node_bit(id);
    }
    return (struct member_sets){ responding,
                                 responding & voters_of(s) & ~impaired_members(c) };
}

void cluster_health_members(const struct cluster_health *c, struct member_sets *sets)
{
    const struct replica_status r = driver_status(c->service->driver);
    const struct health_report *leader =
        r.leader == 0 ? NULL : cluster_health_report(c, r.leader);

    if (r.serving) *sets = as_leader(c);
    else if (leader != NULL && leader->leads) *sets = leader->sets;
    else *sets = without_leader(c);
}

int cluster_health_tolerates(const struct cluster_health *c)
{
    const nodes_set voters = voters_of(c->service);
    struct member_sets sets;

    cluster_health_members(c, &sets);
    return quorum_tolerates(voters, sets.responding, sets.helping);
}

/* --- reports --- */

void cluster_health_send(const struct cluster_health *c)
{
    const struct service *s = c->service;

    if (driver_roster(s->driver)->count < 2) return;
    const bool leads = driver_status(s->driver).serving;
    const struct member_sets sets = leads ? as_leader(c) : (struct member_sets){ 0 };
    const struct server_facts facts = own_facts(s);
    struct buf note = { 0 };

    buf_put_u8(&note, NOTE_HEALTH);
    buf_put_u8(&note, leads);
    buf_put_uint(&note, sets.responding);
    buf_put_uint(&note, sets.helping);
    server_facts_put(&note, &facts);
    peer_notes_send(driver_peers(s->driver), ~(nodes_set) 0, buf_bytes(&note));
    buf_fini(&note);
}

void cluster_health_receive(struct cluster_health *c, uint32_t from, struct bytes report)
{
    struct reader r = reader_of(report);
    struct health_report got = { .received_ms = uv_now(c->service->loop) };

    got.leads = read_u8(&r) != 0;
    got.sets.responding = (nodes_set) read_uint(&r);
    got.sets.helping = (nodes_set) read_uint(&r);
    if (server_facts_read(read_raw(&r, reader_left(&r)), &got.facts) &&
        got.facts.node == from)
        c->reports[from - 1] = got;
}

/* --- findings --- */

static void check_quorum(const struct cluster_health *c, const struct health *own,
                         struct findings *f)
{
    const nodes_set voters = voters_of(c->service);
    const int tolerates = cluster_health_tolerates(c);
    char why[HEALTH_LINE_MAX];
    struct member_sets sets;
    cluster_health_members(c, &sets);
    const bool ready = health_ready(own, HEALTH_STRONG, why) == 200;

    if (tolerates < 0 && own->joined && (!ready || !own->leader_known)) {
        findings_add(
            f, FINDING_BAD, "quorum",
            "make sure that a majority of the voting servers are running and can reach "
            "each other. If a majority is permanently lost, see " MANUAL
            "operations/disaster-recovery.md",
            "no quorum: this server reaches only %d of %d voting servers, so its "
            "writes and linearizable reads are blocked",
            __builtin_popcount(sets.responding & voters), __builtin_popcount(voters));
    } else if (!ready) {
        findings_add(f, FINDING_BAD, "ready",
                     "if this persists, read the warnings on the Maintenance tab, and run "
                     "`tidelock doctor` to check the other servers",
                     "this server is not ready: %s", why);
    } else if (!own->leader_known) {
        findings_add(
            f, FINDING_BAD, "quorum", "wait a moment for the election to end",
            "this server knows no leader, so its writes and linearizable reads wait");
    } else if (tolerates < 0) {
        findings_add(
            f, FINDING_BAD, "quorum", "if this persists, run `tidelock doctor`",
            "this server cannot confirm that a majority of the voting servers respond");
    } else {
        check_fault_tolerance(f, __builtin_popcount(voters), tolerates);
    }
}

/* Returns the facts of a member, or zeroed facts and a finding if they are not known. */
static struct server_facts check_member(const struct cluster_health *c, uint32_t id,
                                        nodes_set responding, struct findings *f)
{
    const struct health_report *report = cluster_health_report(c, id);

    if (id == c->service->config->id) return own_facts(c->service);
    if ((responding & node_bit(id)) == 0) {
        findings_add(f, FINDING_WARN, "connection",
                     "check that the server is running and reachable over the network. If "
                     "it hangs, restart it",
                     "server %" PRIu32 " does not respond", id);
    } else if (report == NULL) {
        findings_add(
            f, FINDING_WARN, "connection",
            "run `tidelock doctor`, which queries every server",
            "server %" PRIu32 " has sent no health report, so its health is unknown", id);
    }
    return report != NULL ? report->facts : (struct server_facts){ 0 };
}

void cluster_health_check(const struct cluster_health *c, const struct health *own,
                          bool names_timers, struct findings *f)
{
    const struct roster *roster = driver_roster(c->service->driver);
    struct server_facts servers[NODES_MAX] = { 0 };
    const struct cluster_facts cluster = { servers, roster->count,
                                           (uint64_t) clock_ms(CLOCK_REALTIME) };
    struct member_sets sets;

    cluster_health_members(c, &sets);
    check_quorum(c, own, f);
    for (uint32_t i = 0; i < roster->count; i++) {
        servers[i] = check_member(c, roster->at[i].id, sets.responding, f);
        if (!names_timers) servers[i].timer_names[0] = '\0';
    }
    check_cluster(f, &cluster);
}
