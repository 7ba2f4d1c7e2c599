#include "core/server/clients/msgpack/hello.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/access/owner.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/query.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/reachable_members.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/machine/script.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/limits_reached.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/server/clients/own_facts.h"
#include "core/server/setup/markers.h"
#include "core/server/setup/version.h"
#include "core/server/net/clock.h"
#include "core/tree/node.h"
#include "lua/host/host.h"
#include "lua/host/shipped.h"

/* --- hello --- */

/* Members are a map by their ids in protocol 1, which many languages' MessagePack does not
 * read unless told to, and a list of maps in all later ones. */
static bool lists_members(struct conn *c)
{
    return msgpack_conn_of(c)->proto > 1;
}

void put_placement(struct buf *out, const struct placement *p)
{
    put_str(out, "zone", p->zone);
    put_uint(out, "lead_priority", p->lead_priority);
}

/* 0 if the zone of some member is not known. */
static uint32_t zone_count(const struct roster *roster, const struct placement *placements)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < roster->count; i++) {
        const char *zone = placements[roster->at[i].id - 1].zone;
        uint32_t first = 0;

        if (zone[0] == '\0') return 0;
        while (strcmp(placements[roster->at[first].id - 1].zone, zone) != 0) first++;
        count += first == i;
    }
    return count;
}

static void put_client_addresses(struct conn *c, struct buf *out)
{
    struct driver *driver = c->service->driver;
    const struct roster *roster = driver_roster(driver);
    const struct placement *placements = driver_status(driver).placements;

    (lists_members(c) ? pack_array : pack_map)(out, roster->count);
    for (uint32_t i = 0; i < roster->count; i++) {
        const uint32_t id = roster->at[i].id;
        const char *address = peers_client_address(driver_peers(driver), id);

        if (lists_members(c)) {
            const char *zone = placements[id - 1].zone;

            pack_map(out, 2u + (zone[0] != '\0'));
            put_uint(out, "id", id);
            if (zone[0] != '\0') put_str(out, "zone", zone);
            put_str(out, "client", address);
        } else {
            pack_uint(out, id);
            pack_cstr(out, address);
        }
    }
}

static void put_features(struct buf *out)
{
    static const char *const names[] = {
#define F(name, meaning) name,
        FEATURES(F)
#undef F
    };
    enum { COUNT = sizeof names / sizeof names[0] };

    pack_cstr(out, "features");
    pack_array(out, COUNT);
    for (unsigned i = 0; i < COUNT; i++) pack_cstr(out, names[i]);
}

/* The first level has no lineage (core/machine/format_version.h), and neither has a server
 * without a state. */
enum { LINEAGE_FIELDS = 2 };

static void put_level(const struct format_version *level, struct buf *out)
{
    put_uint(out, "level", level->number);
    if (level->founding == 0) return;
    put_uint(out, "founding", level->founding);
    put_uint(out, "recoveries", level->recoveries);
}

/* A client remembers the lineage. A new single server already knows what its lineage will be. Any
 * other server without a state makes its clients reconnect when it has one. */
static struct format_version lineage_for(struct conn *c, const struct replica_status *r,
                                         bool is_library)
{
    const struct roster *roster = driver_roster(c->service->driver);
    struct format_version level = r->level;
    struct msgpack_all *all = c->all;

    if (level.founding != 0 || r->applied > 1) return level;
    if (roster->number == IDENTITY_NUMBER_FOUNDED && roster->count == 1)
        level.founding = driver_founding(c->service->driver);
    msgpack_conn_of(c)->lacks_lineage = is_library && level.founding == 0;
    all->some_lack_lineage |= msgpack_conn_of(c)->lacks_lineage;
    return level;
}

void greet_hello(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                 struct buf *out)
{
    struct service *s = c->service;
    const struct rpc_value *cluster = &values->HELLO.cluster, *proto = &values->HELLO.proto;
    const uint64_t wanted = proto->given ? proto->number : RPC_PROTO_UNSAID;
    const struct rpc_value *key = &values->HELLO.key;
    const char *why;
    const struct replica_status r = driver_status(s->driver);

    if (wanted < RPC_PROTO || wanted > RPC_PROTO_MAX) {
        rpc_error(out, msgid, ERR_BAD_PROTOCOL,
                  "this server supports protocol versions 1 and 2");
        return;
    }
    if (cluster->given && !bytes_equal(cluster->bytes, bytes_str(s->config->cluster))) {
        char text[sizeof s->config->cluster + 100];

        snprintf(text, sizeof text, "%s, named %s", error_text(ERR_WRONG_CLUSTER),
                 s->config->cluster);
        rpc_error(out, msgid, ERR_WRONG_CLUSTER, text);
        return;
    }
    const int code = auth_hello(c, key->given ? key->bytes : (struct bytes){ 0 }, &why);

    if (code == ERR_PENDING) return;
    if (code != 0) {
        rpc_error(out, msgid, code, why);
        return;
    }
    msgpack_conn_of(c)->proto = (uint8_t) wanted;
    msgpack_conn_of(c)->wants_members = values->HELLO.members.number != 0;
    msgpack_conn_of(c)->wants_packed_stat = values->HELLO.packed_stat.number != 0;
    const struct format_version level = lineage_for(c, &r, msgpack_conn_of(c)->wants_members);

    rpc_response_begin(out, msgid);
    pack_map(out, 10 + PLACEMENT_FIELDS + LINEAGE_FIELDS * (level.founding != 0));
    put_uint(out, "proto", wanted);
    put_str(out, "version", TIDELOCK_VERSION);
    put_str(out, "cluster", s->config->cluster);
    put_uint(out, "node", s->config->id);
    put_uint(out, "leader", r.leader);
    put_placement(out, &s->config->placement);
    put_uint(out, "zone_count", zone_count(driver_roster(s->driver), r.placements));
    put_bool(out, "ready", r.ready && !s->stopping);
    pack_cstr(out, "members");
    put_client_addresses(c, out);
    put_features(out);
    put_level(&level, out);
}

static void members_send(struct conn *c)
{
    struct buf *out = conn_out(c);

    rpc_notification_begin(out, "members");
    pack_array(out, 1);
    put_client_addresses(c, out);
}

static bool has_requests(const struct conn *c)
{
    return c->in.len > 0 || !list_empty(&c->queued) || !list_empty(&c->started) ||
           !list_empty(&c->confirmed) || !list_empty(&c->answered);
}

/* Waits until a connection has no open request, whose outcome the client would not learn. */
static void end_those_without_lineage(struct service *s, struct msgpack_all *all)
{
    if (driver_status(s->driver).level.founding == 0) return;
    all->some_lack_lineage = false;
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->wire != &MSGPACK_PROTOCOL || c->all != all || !conn_hears(c)) continue;
        if (!msgpack_conn_of(c)->lacks_lineage) continue;
        if (!has_requests(c)) conn_end(c);
        else all->some_lack_lineage = true;
    }
}

void greet_turn(struct service *s, void *own)
{
    struct msgpack_all *all = own;
    const uint64_t version = peers_client_version(driver_peers(s->driver));

    if (all->some_lack_lineage) end_those_without_lineage(s, all);
    if (version == all->members_told) return;
    all->members_told = version;
    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->wire != &MSGPACK_PROTOCOL || !conn_hears(c)) continue;
        if (msgpack_conn_of(c)->wants_members) members_send(c);
    }
}

/* --- status --- */

static const char *role_name(const struct service *s, const struct replica_status *r)
{
    const struct member *self = roster_find(driver_roster(s->driver), s->config->id);

    if (r->role == PAXOS_LEADING) return "leader";
    if (self == NULL || self->kind != MEMBER_VOTER) return "learner";
    return r->role == PAXOS_FOLLOWER ? "follower" : "candidate";
}

/* `heard`: whom this server, if it leads, has got answers from lately. */
static void put_member(struct conn *c, const struct member *m, nodes_set heard,
                       struct buf *out)
{
    struct service *s = c->service;

    if (!lists_members(c)) pack_uint(out, m->id);
    pack_map(out, 5u + lists_members(c) + (heard != 0));
    if (lists_members(c)) put_uint(out, "id", m->id);
    put_str(out, "kind", member_kind_name(m->kind));
    put_str(out, "peer", m->peer);
    put_str(out, "client", peers_client_address(driver_peers(s->driver), m->id));
    put_uint(out, "chosen", driver_member_chosen(s->driver, m->id));
    put_bool(out, "disk_full", (driver_full_members(s->driver) & node_bit(m->id)) != 0);
    if (heard != 0) put_bool(out, "answers", (heard & node_bit(m->id)) != 0);
}

static void put_members(struct conn *c, struct buf *out)
{
    struct driver *driver = c->service->driver;
    const struct roster *roster = driver_roster(driver);
    const nodes_set heard =
        driver_status(driver).serving ? resolver_reachable(driver_resolver(driver)) : 0;

    put_uint(out, "number", roster->number);
    pack_cstr(out, "members");
    (lists_members(c) ? pack_array : pack_map)(out, roster->count);
    for (uint32_t i = 0; i < roster->count; i++) put_member(c, &roster->at[i], heard, out);
}

static void put_recipes(struct buf *out)
{
    uint32_t count = 0;

    while (RECIPES_SHIPPED[count].name != NULL) count++;
    pack_cstr(out, "shipped");
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) pack_cstr(out, RECIPES_SHIPPED[i].name);
}

static void put_loads(struct service *s, const struct replica_status *r, struct buf *out)
{
    put_uint(out, "connections", s->conns_count);
    put_uint(out, "requests", s->jobs.count);
    put_uint(out, "sessions", r->sessions_leased);
    put_uint(out, "waiting_calls", r->waiting_calls);
}

static void put_function(const struct host_stats *f, struct buf *out)
{
    pack_map(out, 12);
    pack_cstr(out, "name");
    pack_message(out, f->name);
    pack_cstr(out, "last_error");
    pack_message(out, f->last_error);
    put_uint(out, "calls", f->calls);
    put_uint(out, "runs", f->runs);
    put_uint(out, "waits", f->waits);
    put_uint(out, "errors", f->errors);
    put_uint(out, "over_budget", f->over_budget);
    put_uint(out, "fuel", f->fuel);
    put_uint(out, "fuel_max", f->fuel_max);
    put_uint(out, "time_us", f->time_ns / 1000);
    put_uint(out, "rests", f->rests);
    put_uint(out, "rests_until_ms", (uint64_t) f->rests_until_ms);
}

struct skipped_list {
    const struct meter *meter;
    const struct recipe_viewer *viewer;
    struct list_out list;
};

/* The rules of each owner may have to be compiled first. */
static bool wants_recipe(void *ctx, struct bytes recipe, const char *owner)
{
    const struct skipped_list *skipped = ctx;

    return meter_may_compile_rules(skipped->meter) &&
           (skipped->viewer->monitors || viewer_sees_run(skipped->viewer, recipe, owner));
}

static void put_skipped_trigger(void *ctx, const struct skipped_trigger *t)
{
    struct skipped_list *skipped = ctx;
    struct buf *out = &skipped->list.items;

    pack_map(out, 3);
    pack_cstr(out, "recipe");
    pack_str(out, t->recipe);
    pack_cstr(out, "function");
    pack_str(out, t->function);
    put_str(out, "owner", t->owner);
    skipped->list.count++;
}

static void put_skipped_triggers(const struct conn *c, const struct recipe_viewer *viewer,
                                 struct buf *out)
{
    struct queries *q = driver_queries(c->service->driver);
    struct skipped_list skipped = { .meter = &c->service->meter, .viewer = viewer };

    if (viewer->monitors || (viewer->rules != NULL && rules_deploy_some(viewer->rules))) {
        const uint64_t examined = owner_each_skipped_trigger(
            &q->permissions, q->machine->tally.access_zxid, wants_recipe, put_skipped_trigger,
            &skipped);

        meter_add(c, examined * (METER_NAME_STEPS + 2 * METER_NODE_STEPS));
    }
    put_list(out, "skipped_triggers", &skipped.list);
}

void greet_recipe_stats(const struct conn *c, uint32_t msgid, struct buf *out)
{
    const struct recipe_viewer viewer = conn_recipe_viewer(c);
    struct list_out list = { 0 };
    struct host_stats f;

    for (size_t i = 0; host_stats(driver_host(c->service->driver), i, &f); i++) {
        struct bytes function = f.name;
        const struct bytes recipe = bytes_cut(&function, '.');

        meter_add(c, METER_NODE_STEPS);
        if (!viewer_sees_counters(&viewer, recipe, function)) continue;
        if (!viewer_sees_run(&viewer, recipe, f.error_owner)) f.last_error = BYTES_LIT("");
        put_function(&f, &list.items);
        list.count++;
    }
    rpc_response_begin(out, msgid);
    pack_map(out, 2);
    put_list(out, "functions", &list);
    put_skipped_triggers(c, &viewer, out);
}

static void put_clocks(struct buf *out)
{
    const struct clock_faults faults = clock_faults();

    put_int(out, "clock_off_ms", faults.off_ms);
    put_uint(out, "time_ahead_ms", (uint64_t) faults.ahead_ms);
}

static void put_failing_timers(const struct conn *c, struct buf *out)
{
    const struct recipe_viewer viewer = conn_recipe_viewer(c);
    struct timer_failure all[16];
    struct list_out list = { 0 };
    const size_t count = resolver_failing_timers(driver_resolver(c->service->driver), all,
                                                 sizeof all / sizeof *all);

    for (size_t i = 0; i < count; i++) {
        struct bytes function = bytes_str(all[i].function);
        const struct bytes recipe = bytes_cut(&function, '.');

        if (!viewer_sees_counters(&viewer, recipe, function)) continue;
        pack_map(&list.items, 3);
        put_str(&list.items, "function", all[i].function);
        put_str(&list.items, "error", error_name(all[i].code));
        put_uint(&list.items, "failures", all[i].failures);
        list.count++;
    }
    put_list(out, "failing_timers", &list);
}

enum { HEALTH_FIELDS = 22 };

static bool has_migrations(const struct service *s)
{
    struct node n;

    return node_read(driver_view(s->driver), BYTES_LIT(SCRIPT_MIGRATIONS), &n) &&
           node_stat(&n).num_children > 0;
}

static void put_awaited(const struct service *s, struct buf *out)
{
    struct buf peers = { 0 };

    peers_put_awaited(driver_peers(s->driver), &peers);
    buf_put_u8(&peers, '\0');
    put_str(out, "awaited", (const char *) peers.ptr);
    buf_fini(&peers);
}

/* 0 unless the connection has a key that expires. */
static uint64_t key_until_ms(const struct conn *c)
{
    struct key_record key;

    return principal_key_read(driver_view(c->service->driver), c->who.key, &key) ? key.until_ms : 0;
}

static void put_health(const struct conn *c, struct buf *out)
{
    const struct service *s = c->service;
    const struct server_facts facts = own_facts(s);

    put_bool(out, "has_migrations", has_migrations(s));
    put_bool(out, "has_quotas", driver_tally(s->driver)->quotas > 0);
    put_bool(out, "has_users", facts.has_users);
    put_uint(out, "backup_time_ms", facts.backup_time_ms);
    put_uint(out, "backup_period_s", facts.backup_period_s);
    put_uint(out, "backup_failures", facts.backup_failures);
    put_bool(out, "rehearsal_failed", facts.rehearsal_failed);
    put_bool(out, "upload_failing", facts.upload_failing);
    put_bool(out, "disk_low", facts.disk_low);
    put_bool(out, "bundle_outdated", facts.bundle_outdated);
    put_bool(out, "keys_suspended", facts.keys_suspended);
    put_uint(out, "key_until_ms", key_until_ms(c));
    put_awaited(s, out);
    put_uint(out, "boot_faults", facts.boot_faults);
    put_str(out, "start_error", facts.start_error);
    put_str(out, "archive_error", facts.archive_error);
    put_bool(out, "archive_gap", facts.archive_gap);
    put_uint(out, "archive_delay_ms", facts.archive_delay_ms);
    put_uint(out, "timers_failing", facts.timers_failing);
    put_failing_timers(c, out);
    put_uint(out, "background_skipped", facts.background_skipped);
    put_bool(out, "background_suspended", facts.background_suspended);
}

void greet_status(struct conn *c, uint32_t msgid, struct buf *out)
{
    struct service *s = c->service;
    const struct replica_status r = driver_status(s->driver);
    char digest[17];

    snprintf(digest, sizeof digest, "%016llx", (unsigned long long) r.digest);
    rpc_response_begin(out, msgid);
    const int32_t days = keyring_days(s->keyring);
    const bool ends = days != TLS_DAYS_NEVER;

    const int lineage = r.level.founding != 0 ? LINEAGE_FIELDS : 0;
    const bool obsolete = !r.serving && s->config->data[0] != '\0' &&
                          marker_exists(s->config->data, MARKER_OBSOLETE);

    pack_map(out,
             (uint32_t) (35 + HEALTH_FIELDS + PLACEMENT_FIELDS + lineage + ends + obsolete));
    if (obsolete) put_bool(out, "obsolete", true);
    put_health(c, out);
    put_uint(out, "quarantined", quarantine_count(driver_quarantine(s->driver)));
    put_bool(out, "disk_full", driver_disk_full(s->driver));
    put_str(out, "access", access_mode_name(s->config->access));
    put_bool(out, "exposed", config_is_exposed(s->config));
    if (ends) put_uint(out, "tls_days", days < 0 ? 0 : (uint64_t) days);
    put_uint(out, "node", s->config->id);
    put_str(out, "cluster", s->config->cluster);
    put_str(out, "role", role_name(s, &r));
    put_uint(out, "leader", r.leader);
    put_bool(out, "serving", r.serving);
    put_uint(out, "round", r.ballot.round);
    put_uint(out, "chosen", r.chosen);
    put_uint(out, "applied", r.applied);
    put_uint(out, "zxid", r.zxid);
    put_str(out, "digest", digest);
    put_bool(out, "state_differs", driver_differs(s->driver));
    put_uint(out, "lease_ms", s->config->lease_ms);
    put_placement(out, &s->config->placement);
    put_uint(out, "disk_us", r.disk_us);
    put_uint(out, "boot", driver_boot(s->driver));
    put_str(out, "version", TIDELOCK_VERSION);
    put_uint(out, "pid", (uint64_t) getpid());
    put_loads(s, &r, out);
    put_limits_reached(c, out);
    put_members(c, out);
    put_recipes(out);
    put_level(&r.level, out);
    put_clocks(out);
    put_uint(out, "cluster_id", driver_founding(s->driver));
    put_uint(out, "level_newest", r.level_newest);
    put_uint(out, "level_stored", r.level_used);
    put_uint(out, "uptime_ms", uv_now(s->loop) - s->started_ms);
}
