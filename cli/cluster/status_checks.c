#include "cli/cluster/status_checks.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "cli/common/status_facts.h"
#include "core/base/errors.h"
#include "core/health/checks.h"

enum { LATE_SLOTS = 10000 };

static uint32_t node_bit(uint32_t id)
{
    return UINT32_C(1) << (id - 1);
}

/* --- asking --- */

/* An older server does not say. */
static bool is_silent(const msgpack_object *member)
{
    const msgpack_object *answers = rpc_member(member, "answers");

    return answers != NULL && answers->type == MSGPACK_OBJECT_BOOLEAN &&
           !answers->via.boolean;
}

static bool is_voter(const msgpack_object *member)
{
    const msgpack_object *kind = rpc_member(member, "kind");

    return kind != NULL && bytes_equal(rpc_bytes(kind), BYTES_LIT("voter"));
}

static void take_members(struct server_status *a, const msgpack_object *members,
                         uint64_t chosen)
{
    if (members == NULL || members->type != MSGPACK_OBJECT_MAP) return;
    for (uint32_t i = 0; i < members->via.map.size; i++) {
        const msgpack_object_kv *kv = &members->via.map.ptr[i];
        const uint64_t id = rpc_uint(&kv->key, 0);

        if (id == 0 || id > NODES_MAX) continue;
        const uint32_t bit = node_bit((uint32_t) id);

        a->members |= bit;
        if (is_silent(&kv->val)) a->silent |= bit;
        if (is_voter(&kv->val)) a->voters |= bit;
        if (rpc_uint(rpc_member(&kv->val, "chosen"), 0) + LATE_SLOTS < chosen)
            a->late |= bit;
    }
}

static void take_text(char *out, size_t size, const msgpack_object *map, const char *name)
{
    const struct bytes text = rpc_bytes(rpc_member(map, name));

    snprintf(out, size, "%.*s", (int) text.len,
             text.len > 0 ? (const char *) text.ptr : "");
}

static void take_limits(struct server_status *a, const msgpack_object *limits)
{
    if (limits == NULL || limits->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < limits->via.array.size && i < SERVER_STATUS_LIMITS_MAX; i++) {
        const msgpack_object *from = &limits->via.array.ptr[i];
        struct server_status_limit *l = &a->limits[i];

        take_text(l->name, sizeof l->name, from, "limit");
        take_text(l->user, sizeof l->user, from, "user");
        l->ago_ms = rpc_uint(rpc_member(from, "ago_ms"), 0);
        l->paces = rpc_is_true(rpc_member(from, "paces"));
        a->limits_count = i + 1;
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
    a->node = (uint32_t) rpc_uint(rpc_member(result, "node"), 0);
    a->leader = (uint32_t) rpc_uint(rpc_member(result, "leader"), 0);
    a->cluster = rpc_uint(rpc_member(result, "cluster_id"), 0);
    a->recoveries = rpc_uint(rpc_member(result, "recoveries"), 0);
    a->joined = a->cluster != 0;
    a->time_ahead_s = rpc_uint(rpc_member(result, "time_ahead_ms"), 0) / 1000;
    a->has_migrations = rpc_is_true(rpc_member(result, "has_migrations"));
    take_limits(a, rpc_member(result, "limits_reached"));
    take_members(a, rpc_member(result, "members"),
                 rpc_uint(rpc_member(result, "chosen"), 0));
}

static void ask_one(struct check_answer to, const struct server *server, uint64_t limit_ms)
{
    struct client_request request = { .method = METHOD_STATUS };
    struct remote remote;

    remote_open_one(&remote, server, (uint32_t) limit_ms);
    (void) remote_ask(&remote, &request, limit_ms, take_status, &to);
    remote_close(&remote);
}

/* --- comparing --- */

/* Two servers of different clusters: both have one, and not the same. */
static bool are_strangers(const struct server_status *a, const struct server_status *b)
{
    return a->joined && b->joined && a->cluster != b->cluster;
}

/* It follows nobody though somebody leads, or does not answer the leader. */
static bool is_cut_off(const struct server_status *one, const struct server_status *leader)
{
    return one->leader == 0 || (leader->silent & node_bit(one->node)) != 0;
}

void status_checks_evaluate(struct status_checks *a, const struct probe *probes)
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

/* Keys are replicated, so the servers of one cluster agree on them. A response on a Unix
 * socket proves nothing about the key, because the socket needs none. */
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
        ask_one((struct check_answer){ &a->at[i], &a->facts[i] }, &servers->at[i],
                limit_ms);
    }
    compare_keys(a, probes, servers);
    status_checks_evaluate(a, probes);
}

bool status_checks_are_complete(const struct status_checks *a)
{
    for (size_t i = 0; i < a->count; i++) {
        if (a->cut_off[i] || a->foreign[i] || a->lacks_key[i]) return false;
    }
    return true;
}

int status_checks_tolerates(const struct status_checks *a)
{
    const struct server_status *leader = &a->at[a->leader];
    const uint32_t self = node_bit(leader->node);
    const uint32_t good = (leader->voters & ~leader->silent & ~leader->late) | self;

    return __builtin_popcount(good & leader->voters) -
           (__builtin_popcount(leader->voters) / 2 + 1);
}

bool status_checks_are_consistent(const struct status_checks *a)
{
    for (size_t i = 0; i < a->count; i++) {
        if (a->differs[i]) return false;
    }
    return true;
}

/* --- telling --- */

/* "server 2", "servers 2, 3"; false: there is none. */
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

/* They serve, so the command does not fail. */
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

/* One that is alone has nobody to get another state from. */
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
