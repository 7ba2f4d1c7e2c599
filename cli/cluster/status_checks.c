#include "cli/cluster/status_checks.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "cli/common/status_facts.h"
#include "core/base/errors.h"
#include "core/health/checks.h"

enum {
    LATE_SLOTS = 10000,
    SETTLE_MS = 2000, /* matches how long /readyz tolerates having no leader */
    SETTLE_LOOK_US = 100000,
};

static uint32_t node_bit(uint32_t id)
{
    return UINT32_C(1) << (id - 1);
}

/* --- requests --- */

/* True if a member is reported as unresponsive. Only the leader sends the field `answers`. */
static bool is_silent(const msgpack_object *member)
{
    const msgpack_object *answers = rpc_member(member, "answers");

    return answers != NULL && answers->type == MSGPACK_OBJECT_BOOLEAN &&
           !answers->via.boolean;
}

static void take_members(struct server_status *a, struct items members, uint64_t chosen)
{
    while (items_next(&members)) {
        const uint64_t id = field_uint(members.item, "id");

        if (id == 0 || id > NODES_MAX) continue;
        const uint32_t bit = node_bit((uint32_t) id);

        a->members |= bit;
        if (is_silent(members.item)) a->silent |= bit;
        if (bytes_equal(field_bytes(members.item, "kind"), BYTES_LIT("voter")))
            a->voters |= bit;
        if (field_is_true(members.item, "disk_full")) a->full |= bit;
        if (field_uint(members.item, "chosen") + LATE_SLOTS < chosen) a->late |= bit;
    }
}

static void take_limits(struct server_status *a, struct items limits)
{
    while (a->limits_count < SERVER_STATUS_LIMITS_MAX && items_next(&limits)) {
        struct server_status_limit *l = &a->limits[a->limits_count++];

        field_copy(l->name, sizeof l->name, limits.item, "limit");
        field_copy(l->user, sizeof l->user, limits.item, "user");
        l->ago_ms = field_uint(limits.item, "ago_ms");
        l->paces = field_is_true(limits.item, "paces");
    }
}

struct check_answer {
    struct server_status *status;
    struct server_facts *facts;
};

static void take_status(void *ctx, const msgpack_object *result)
{
    const struct check_answer *to = ctx;
    struct server_status *a = to->status;

    status_facts_read(result, to->facts);
    a->node = (uint32_t) field_uint(result, "node");
    a->leader = (uint32_t) field_uint(result, "leader");
    a->cluster = field_uint(result, "cluster_id");
    a->recoveries = field_uint(result, "recoveries");
    a->joined = a->cluster != 0;
    a->key_until_ms = field_uint(result, "key_until_ms");
    a->serving = field_is_true(result, "serving");
    a->obsolete = field_is_true(result, "obsolete");
    a->has_quotas = field_is_true(result, "has_quotas");
    a->time_ahead_s = field_uint(result, "time_ahead_ms") / 1000;
    a->has_migrations = field_is_true(result, "has_migrations");
    take_limits(a, field_items(result, "limits_reached"));
    take_members(a, field_items(result, "members"), field_uint(result, "chosen"));
}

/* --- comparing --- */

/* True if both servers are bootstrapped and belong to different clusters. */
static bool are_strangers(const struct server_status *a, const struct server_status *b)
{
    return a->joined && b->joined && a->cluster != b->cluster;
}

/* True if the server has no leader although one exists, or does not respond to the leader. */
static bool is_cut_off(const struct server_status *one, const struct server_status *leader)
{
    return one->leader == 0 || (leader->silent & node_bit(one->node)) != 0;
}

static void evaluate(struct status_checks *a, const struct probe *probes)
{
    a->leader = probe_find_leader(probes, a->count);
    for (size_t i = 0; i < a->count; i++) {
        const struct server_status *one = &a->at[i],
                                   *leader = a->leader < 0 ? NULL : &a->at[a->leader];

        a->foreign[i] = a->cut_off[i] = false;
        a->differs[i] = a->facts[i].state_corrupt;
        if (leader == NULL || leader->node == 0 || one->node == 0 || one == leader)
            continue;
        a->foreign[i] = are_strangers(one, leader);
        a->cut_off[i] = !a->foreign[i] && is_cut_off(one, leader);
    }
}

/* Marks the servers that reject our key although another server accepts it. Keys are
 * replicated, so all servers should agree. Servers that were reached over a Unix socket are
 * ignored, because a socket needs no key. */
static void compare_keys(struct status_checks *a, const struct probe *probes,
                         const struct servers *servers)
{
    bool accepted = false;

    for (size_t i = 0; i < a->count; i++)
        accepted |= probes[i].node != 0 && !server_is_path(&servers->at[i]);
    for (size_t i = 0; i < a->count; i++)
        a->lacks_key[i] = accepted && probes[i].rejection == ERR_BAD_KEY;
}

void status_checks_collect(struct status_checks *a, const struct probe *probes,
                           const struct servers *servers, uint64_t limit_ms)
{
    a->count = servers->count;
    for (size_t i = 0; i < a->count; i++) {
        a->at[i] = (struct server_status){ 0 };
        a->facts[i] = (struct server_facts){ 0 };
        if (probes[i].node == 0) continue;
        (void) ask_one_server(&servers->at[i], METHOD_STATUS, limit_ms, take_status,
                              &(struct check_answer){ &a->at[i], &a->facts[i] });
    }
    compare_keys(a, probes, servers);
    evaluate(a, probes);
}

bool status_checks_are_complete(const struct status_checks *a)
{
    for (size_t i = 0; i < a->count; i++) {
        if (a->cut_off[i] || a->foreign[i] || a->lacks_key[i]) return false;
    }
    return true;
}

static bool is_settled(const struct status_checks *a)
{
    return a->leader >= 0 && a->at[a->leader].serving && status_checks_are_complete(a) &&
           status_checks_tolerates(a) >= 0;
}

size_t status_checks_survey(struct status_checks *a, struct probe *probes,
                            struct servers *servers, uint64_t limit_ms)
{
    for (uint64_t until_ms = 0;; usleep(SETTLE_LOOK_US)) {
        const size_t responded = probe_all(probes, servers, limit_ms);

        status_checks_collect(a, probes, servers, limit_ms);
        if (until_ms == 0) until_ms = clock_now_ms() + SETTLE_MS;
        if (responded == 0 || is_settled(a) || clock_now_ms() >= until_ms) return responded;
    }
}

static uint32_t bit_of(const struct status_checks *a, size_t i)
{
    const uint32_t id = a->at[i].node;

    return id >= 1 && id <= NODES_MAX && !a->foreign[i] ? node_bit(id) : 0;
}

/* Returns the members whose disks are full. Adds each server's own report to the leader's list,
 * because a 0.3.0 leader does not provide that list. */
static uint32_t full_members(const struct status_checks *a)
{
    uint32_t full = a->at[a->leader].full;

    for (size_t i = 0; i < a->count; i++) full |= a->facts[i].disk_full ? bit_of(a, i) : 0;
    return full;
}

static uint32_t responding_members(const struct status_checks *a)
{
    const struct server_status *leader = &a->at[a->leader];

    return (leader->members & ~leader->silent) | bit_of(a, (size_t) a->leader);
}

static uint32_t helping_members(const struct status_checks *a)
{
    const uint32_t late = a->at[a->leader].late & ~bit_of(a, (size_t) a->leader);
    uint32_t helping = responding_members(a) & ~late & ~full_members(a);

    for (size_t i = 0; i < a->count; i++)
        helping &= a->differs[i] ? ~bit_of(a, i) : UINT32_MAX;
    return helping;
}

int status_checks_tolerates(const struct status_checks *a)
{
    return quorum_tolerates(a->at[a->leader].voters, responding_members(a),
                            helping_members(a));
}

static bool is_majority(uint32_t ids, uint32_t voters)
{
    return __builtin_popcount(ids & voters) > __builtin_popcount(voters) / 2;
}

/* A server with a full disk normally does not count towards the quorum. It does count if no
 * majority of voters has free space, because the cluster then rejects new data anyway. */
bool status_checks_can_spare(const struct status_checks *a, uint32_t id)
{
    if (a->leader < 0 || !a->at[a->leader].serving || id < 1 || id > NODES_MAX)
        return false;
    const struct server_status *leader = &a->at[a->leader];
    const uint32_t full = full_members(a);
    uint32_t needed = helping_members(a);

    if (!is_majority(~full, leader->voters))
        needed |= responding_members(a) & full & ~leader->late;
    return is_majority(needed & ~node_bit(id), leader->voters);
}

bool status_checks_are_consistent(const struct status_checks *a)
{
    for (size_t i = 0; i < a->count; i++) {
        if (a->differs[i]) return false;
    }
    return true;
}

/* --- output --- */

/* Formats "server 2" or "servers 2, 3". Returns false if no server is selected. */
static bool name(const struct status_checks *a, const bool *which, char *out, size_t size)
{
    size_t count = 0, len = 0;

    for (size_t i = 0; i < a->count; i++) count += which[i];
    out[0] = '\0';
    for (size_t i = 0, n = 0; i < a->count && len < size; i++) {
        if (!which[i]) continue;
        const char *before = n++ > 0 ? ", " : count > 1 ? "servers " : "server ";
        len += (size_t) snprintf(out + len, size - len, "%s%u", before,
                                 (unsigned) a->at[i].node);
    }
    return count > 0;
}

static bool is_one(const char *names)
{
    return names[strlen("server")] == ' ';
}

/* The servers still work, so this warning does not make the command fail. */
static void tell_clocks(const struct status_checks *a, const char *command)
{
    uint64_t ahead_s = 0;

    for (size_t i = 0; i < a->count; i++) {
        const int64_t off_s = a->facts[i].clock_offset_s;

        if (a->at[i].time_ahead_s > ahead_s) ahead_s = a->at[i].time_ahead_s;
        if (off_s == 0) continue;
        report_note(command,
                    "the clock of server %u is %lld s %s the other servers' clocks; "
                    "synchronize it with NTP",
                    (unsigned) a->at[i].node, (long long) llabs(off_s),
                    off_s > 0 ? "ahead of" : "behind");
    }
    if (ahead_s != 0) {
        report_note(command,
                    "the cluster's latest timestamp is %llu s ahead of the servers' "
                    "clocks; the clocks may have been set back. Until the clocks catch "
                    "up, the cluster's time advances at half speed",
                    (unsigned long long) ahead_s);
    }
}

/* Reports servers whose state is corrupt. A single-server cluster gets different advice,
 * because it has no peer to repair from. */
static void tell_differing(const struct status_checks *a, const char *command)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct server_status *one = &a->at[i];
        const bool alone = (one->members & ~node_bit(one->node)) == 0;

        if (!a->differs[i]) continue;
        if (alone) {
            report_note(
                command,
                "the on-disk state of server %u is corrupt: restore a backup (" MANUAL
                "operations/backup-restore.md), and check the disk",
                (unsigned) one->node);
        } else {
            report_note(command,
                        "the on-disk state of server %u is corrupt: the server will repair "
                        "itself automatically with a snapshot from another server; check "
                        "its disk for faults",
                        (unsigned) one->node);
        }
    }
}

static void tell_full(const struct status_checks *a, const char *command)
{
    const uint32_t full = full_members(a);

    for (unsigned id = 1; id <= NODES_MAX; id++) {
        if ((full & node_bit(id)) == 0) continue;
        report_note(command,
                    "the disk of server %u is full, so it cannot replace a server that "
                    "fails; free some space, or delete nodes",
                    id);
    }
}

void status_checks_print_split(const struct status_checks *a, const struct servers *servers,
                               const char *command)
{
    char address[SERVER_TEXT_MAX];

    for (size_t i = 0; i < a->count; i++) {
        if (!a->lacks_key[i]) continue;
        report_note(command, STATUS_SPLIT_FINDING "; " STATUS_SPLIT_ADVICE,
                    server_text(&servers->at[i], address));
    }
}

void status_checks_print(const struct status_checks *a, const char *command)
{
    char names[256];

    tell_clocks(a, command);
    tell_differing(a, command);
    tell_full(a, command);
    if (name(a, a->foreign, names, sizeof names)) {
        report_note(command,
                    "two clusters were found: %s belong%s to a different cluster than the "
                    "leader (server %u). Decide which cluster to keep. Stop the other "
                    "cluster's servers, empty their data directories, and let them join "
                    "the cluster that you kept. If "
                    "you ran `tidelockd recover`, keep the recovered cluster",
                    names, is_one(names) ? "s" : "", (unsigned) a->at[a->leader].node);
    }
    if (name(a, a->cut_off, names, sizeof names)) {
        report_note(command,
                    "%s %s cut off from the leader, server %u; check the `peer` "
                    "addresses, the network and the server logs",
                    names, is_one(names) ? "is" : "are", (unsigned) a->at[a->leader].node);
    }
}
