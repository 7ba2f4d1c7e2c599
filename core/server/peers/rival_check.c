#include "core/server/peers/rival_check.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/peers/peers_inside.h"
#include "core/server/setup/config_keys.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/exposed.h"
#include "core/server/setup/lineage.h"
#include "core/server/setup/markers.h"

enum {
    TURN_MS = 20,
    QUERY_MS = 400,    /* several attempts, because a name may have several addresses */
    SILENT_MS = 2000,  /* how long a server that neither responds nor refuses is awaited */
    OLD_FOR_MS = 1000, /* a running server responds several times in it */
    LOG_EVERY_MS = 10000,
    GROWN_MEMBERS = 3,
    RANK_MS = 1200, /* longer than OLD_FOR_MS, after which a stopped rival is forgotten */
};

struct target {
    struct address address;
    struct link *link, *announcer;
    struct peer_lasting rival; /* its responses as a server of another restored cluster */
    bool known;                /* it has responded, or nothing listens there */
    bool is_awaited;           /* it may have writes that this server lacks */
    uint64_t old_ms; /* when it last responded as a member of the old cluster; 0: never */
};

struct rival_check {
    struct peers *peers;
    struct peer_context context, announcing;
    struct identity pose, announced;
    uv_timer_t turn;
    struct target targets[NODES_MAX]; /* by id - 1 */
    struct wire_hello response;       /* that came with the latest refusal; or zeroed */
    uint64_t began_ms, log_due_ms;
    unsigned former_count; /* the size of the old cluster; 0: unknown */
    bool majority_lost;
};

static struct identity *identity_of(const struct rival_check *c)
{
    return c->peers->config.identity;
}

/* --- whom to query --- */

static bool is_listed(const struct rival_check *c, const struct address *a)
{
    const struct config *own = c->peers->config.config;

    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (address_equal(&c->targets[i].address, a)) return true;
    }
    return address_equal(a, config_peer_listen(own)) ||
           address_equal(a, config_peer_told(own));
}

/* The ID matters only for the greeting, so an address whose ID is taken gets another. */
static void add_targets(struct rival_check *c, const struct address list[NODES_MAX])
{
    for (unsigned i = 0; i < NODES_MAX; i++) {
        if (!address_given(&list[i]) || is_listed(c, &list[i])) continue;
        for (unsigned n = 0; n < NODES_MAX; n++) {
            struct address *place = &c->targets[(i + n) % NODES_MAX].address;

            if (address_given(place)) continue;
            *place = list[i];
            break;
        }
    }
}

static void set_awaited(struct rival_check *c, const struct address *a, bool is_awaited)
{
    for (struct target *t = c->targets; t < c->targets + NODES_MAX; t++) {
        if (address_given(a) && address_equal(&t->address, a)) t->is_awaited = is_awaited;
    }
}

static void add_former(struct rival_check *c, const struct config *former)
{
    const struct identity *i = identity_of(c);
    const bool awaits_all = i->unconfirmed && marker_exists(i->folder, MARKER_AWAITS_ALL);

    add_targets(c, former->members);
    c->former_count = former->members_count;
    for (unsigned n = 0; n < NODES_MAX; n++)
        set_awaited(c, &former->members[n], awaits_all);
}

static bool is_trial(const struct peers *p)
{
    const struct config *own = p->config.config;

    return config_is_for_development(own) ||
           !(p->listening || address_is_exposed(&own->client) ||
             address_is_exposed(&own->zookeeper));
}

static void find_targets(struct rival_check *c)
{
    const struct identity *i = identity_of(c);
    struct config *former = mem_zalloc(sizeof *former);
    struct buf text = { 0 };

    if (c->peers->listening) add_targets(c, c->peers->config.config->places);
    if (!is_trial(c->peers) &&
        marker_read(i->folder, i->unconfirmed ? MARKER_UNCONFIRMED : MARKER_FORMER,
                    &text) &&
        config_members_parse(former, (const char *) text.ptr))
        add_former(c, former);
    buf_fini(&text);
    free(former);
}

/* --- the responses --- */

static bool on_next_place(void *ctx, uint32_t node, unsigned tries, bool last,
                          struct address *out)
{
    const struct rival_check *c = ctx;

    (void) tries;
    (void) last;
    *out = c->targets[node - 1].address;
    return true;
}

static int on_greeted(void *ctx, const struct wire_hello *theirs)
{
    (void) ctx;
    (void) theirs;
    return ERR_WRONG_CLUSTER;
}

static void on_absent(void *ctx, uint32_t node)
{
    struct rival_check *c = ctx;

    c->targets[node - 1].known = true;
}

static void on_refuser(void *ctx, const struct wire_hello *theirs)
{
    struct rival_check *c = ctx;

    c->response = *theirs;
}

/* The marker keeps this server from serving when the other one is down for a moment. */
static void exit_for_rival(const struct rival_check *c, const struct target *t)
{
    char address[ADDRESS_TEXT_MAX], why[CONFIG_WHY_MAX];

    address_format(&t->address, address);
    if (marker_write(identity_of(c)->folder, MARKER_RIVAL, bytes_str(address), why) != 0)
        log_line(LOG_ERROR, "server", "msg=\"cannot record the other cluster\" why=\"%s\"",
                 why);
    log_line(LOG_ERROR, "server",
             "msg=\"this server stops\" why=\"" DATADIR_RIVAL_TEXT "\"", address);
    log_exit(EXIT_FAILURE);
}

/* Both rivals may look, or only one. Each therefore exits after a time that depends on its rank,
 * and the one with the higher rank sees the other disappear first. */
static void meet_rival(struct rival_check *c, struct target *t, uint64_t founding)
{
    const struct identity *i = identity_of(c);
    const uint64_t rank = (i->awaits_check ? 0u : 2u) + (i->founding > founding);

    if (peer_lasts_ms(&t->rival, uv_now(c->context.loop)) >= rank * RANK_MS)
        exit_for_rival(c, t);
}

static void on_refused(void *ctx, uint32_t node, int code, uint32_t number)
{
    struct rival_check *c = ctx;
    struct target *t = &c->targets[node - 1];
    const struct wire_hello theirs = c->response;

    (void) code;
    (void) number;
    c->response = (struct wire_hello){ 0 };
    if (theirs.incarnation == 0 || c->peers->config.config->force_new_cluster) return;
    t->known = true;
    if (!theirs.joined) t->is_awaited = false;
    if (!theirs.joined || theirs.founding == identity_of(c)->founding) return;
    if (identity_outlives(identity_of(c), theirs.founding))
        t->old_ms = uv_now(c->context.loop);
    else if (identity_of(c)->unconfirmed) exit_for_rival(c, t);
    else if (lineage_has_successor(c->peers->context.lineage, theirs.founding))
        meet_rival(c, t, theirs.founding);
}

bool peers_note_joiner(struct peers *p, struct bytes peer)
{
    char text[ADDRESS_TEXT_MAX];
    struct address a;

    if (p->rival_check == NULL || !p->config.identity->awaits_check) return false;
    snprintf(text, sizeof text, "%.*s", (int) peer.len, (const char *) peer.ptr);
    if (address_parse(text, &a) == 0) set_awaited(p->rival_check, &a, false);
    return true;
}

void peers_put_awaited(const struct peers *p, struct buf *out)
{
    const struct rival_check *c = p->rival_check;
    char text[ADDRESS_TEXT_MAX];

    if (c == NULL || !p->config.identity->awaits_check) return;
    for (const struct target *t = c->targets; t < c->targets + NODES_MAX; t++) {
        if (!t->is_awaited) continue;
        address_format(&t->address, text);
        buf_printf(out, "%s%s", out->len > 0 ? ", " : "", text);
    }
}

/* --- the decision --- */

static void log_waiting(struct rival_check *c, const char *cause)
{
    const uint64_t now_ms = uv_now(c->context.loop);

    if (now_ms < c->log_due_ms) return;
    c->log_due_ms = now_ms + LOG_EVERY_MS;
    log_line(
        LOG_WARN, "server",
        "msg=\"waiting to make sure that no other cluster serves\" why=\"%s\" "
        "to_do=\"if you are certain that no other cluster can serve, start this server "
        "once with --force-new-cluster\"",
        cause);
}

static bool awaits_members(struct rival_check *c)
{
    struct buf cause = { 0 };

    peers_put_awaited(c->peers, &cause);
    if (cause.len == 0) return false;
    buf_printf(&cause,
               " may have newer writes. Start each of these servers with an empty data "
               "directory, or restore again with --accept-loss%c",
               0);
    log_waiting(c, (const char *) cause.ptr);
    buf_fini(&cause);
    return true;
}

static bool may_serve(struct rival_check *c)
{
    const uint64_t now_ms = uv_now(c->context.loop);
    unsigned all = 1, known = 1, old = 0; /* this server counts too */

    for (const struct target *t = c->targets; t < c->targets + NODES_MAX; t++) {
        if (t->rival.last_ms != 0 && now_ms - t->rival.last_ms < OLD_FOR_MS) return false;
        all += t->link != NULL;
        known += t->known;
        old += t->old_ms != 0 && now_ms - t->old_ms < OLD_FOR_MS;
    }
    if (all > 1 && now_ms - c->began_ms < (known == all ? QUERY_MS : SILENT_MS))
        return false;
    if (!identity_of(c)->unconfirmed) return true;
    if (2 * old > (c->former_count > 0 ? c->former_count : all)) {
        log_waiting(
            c, "a majority of the old cluster is still running. Stop those servers. To "
               "keep the old cluster instead, run `tidelockd set-aside` here");
        return false;
    }
    if (awaits_members(c)) return false;
    if (2 * known > all || c->majority_lost) return true;
    log_waiting(c,
                "most of the other members' machines cannot be reached, and may have been "
                "restored too. Check the network and `members`");
    return false;
}

static void stop_links(struct rival_check *c)
{
    for (struct target *t = c->targets; t < c->targets + NODES_MAX; t++) {
        if (t->link != NULL) link_stop(t->link);
        if (t->announcer != NULL) link_stop(t->announcer);
        t->link = t->announcer = NULL;
    }
    uv_timer_stop(&c->turn);
}

static void pass(struct rival_check *c)
{
    char why[CONFIG_WHY_MAX];

    if (marker_confirm(identity_of(c)->folder, why) != 0) {
        log_waiting(c, why);
        return;
    }
    identity_of(c)->unconfirmed = identity_of(c)->awaits_check = false;
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct target *t = &c->targets[id - 1];

        if (t->link != NULL) t->announcer = link_new(&c->announcing, id);
    }
}

static bool has_grown(const struct rival_check *c)
{
    const struct roster *roster = &c->peers->roster;
    unsigned servers = 1;
    struct address a;

    for (uint32_t i = 0; i < roster->count; i++) {
        if (roster->at[i].id == c->context.self || roster->at[i].incarnation == 0) continue;
        servers++;
        if (address_parse(roster->at[i].peer, &a) == 0 && is_listed(c, &a)) return true;
    }
    return servers >= GROWN_MEMBERS;
}

static void on_flushed(struct out *o, int code)
{
    if (code != 0) out_drop(o);
}

static void on_turn(uv_timer_t *timer)
{
    struct rival_check *c = timer->data;
    const bool is_exempt = c->peers->config.config->force_new_cluster || has_grown(c);

    out_flush_all(&c->context.dirties, on_flushed);
    out_flush_all(&c->announcing.dirties, on_flushed);
    if (identity_of(c)->awaits_check && (is_exempt || may_serve(c))) pass(c);
    if (!identity_of(c)->awaits_check && has_grown(c)) stop_links(c);
}

/* --- start and end --- */

static void init_context(struct rival_check *c)
{
    const struct peer_context *real = &c->peers->context;

    c->pose = (struct identity){ .config = c->peers->config.config,
                                 .incarnation = identity_of(c)->incarnation };
    c->context = (struct peer_context){ .loop = real->loop,
                                        .self = real->self,
                                        .cluster = identity_draw(),
                                        .read_buffer = real->read_buffer,
                                        .identity = &c->pose,
                                        .keyring = real->keyring,
                                        .peers = c,
                                        .greeted = on_greeted,
                                        .absent = on_absent,
                                        .refused = on_refused,
                                        .refuser = on_refuser,
                                        .next_place = on_next_place };
    memcpy(c->context.client, real->client, sizeof c->context.client);
    rng_init(&c->context.rng, identity_draw());
    list_init(&c->context.dirties);
}

/* The announcement names a cluster that does not exist, so that no member mistakes it for a
 * connection. Servers do not respond to it, so it needs links of its own. */
static void init_announcing(struct rival_check *c)
{
    c->announced = c->pose;
    c->announced.joined = true;
    c->announced.founding = identity_draw();
    c->announcing = c->context;
    c->announcing.identity = &c->announced;
    list_init(&c->announcing.dirties);
}

struct rival_check *rival_check_start(struct peers *p)
{
    if (!p->config.identity->awaits_check) return NULL;
    struct rival_check *c = mem_zalloc(sizeof *c);

    c->peers = p;
    p->rival_check = c;
    uv_update_time(p->config.loop); /* opening the log may have taken seconds */
    c->began_ms = uv_now(p->config.loop);
    c->majority_lost = marker_exists(identity_of(c)->folder, MARKER_MAJORITY_LOST);
    init_context(c);
    init_announcing(c);
    find_targets(c);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct target *t = &c->targets[id - 1];

        if (address_given(&t->address)) t->link = link_new(&c->context, id);
    }
    CHECK(uv_timer_init(p->config.loop, &c->turn) == 0);
    c->turn.data = c;
    uv_timer_start(&c->turn, on_turn, 0, TURN_MS);
    return c;
}

void rival_check_stop(struct rival_check *c)
{
    if (c == NULL) return;
    stop_links(c);
    uv_close((uv_handle_t *) &c->turn, NULL);
}
