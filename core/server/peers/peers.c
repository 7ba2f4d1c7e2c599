#include "core/server/peers/peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/log.h"
#include "core/server/setup/bootstrap.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/exit_codes.h"
#include "core/server/setup/member_file.h"
#include "core/server/net/listener.h"
#include "core/server/peers/keepalive.h"
#include "core/server/peers/membership.h"
#include "core/server/peers/peers_inside.h"

enum {
    HELD_BYTES_MAX = 64 << 20, /* waiting for our own disk; more is lost, which is legal */
    GREETING_LIMIT_MS = LINK_GREETING_MS_MAX,
    SWEEP_MS = PACER_PROBE_MS,
    GUESS_MS = 2000, /* many tries of the others to dial this server */
    THERE_MS = 1000, /* a founder greets several times in it */
    TWIN_MS = 3000, /* longer than it takes to notice that a machine has gone */
    CLAIM_MS = 600, /* a cluster that has this address as a member dials it several times */
    CLAIMED_MS = 3000, /* after such a call */
    SELDOM_SWEEPS = 10, /* between two lines about members that are waited for, and clocks */
    INLETS_MAX = 4 * NODES_MAX,
};

struct held { /* a frame that waits for the log */
    struct list member;
    uint64_t after;
    nodes_set to;
    size_t len;
    uint8_t body[];
};

/* --- frames out --- */

static void deliver(struct peers *p, nodes_set to, struct bytes frame)
{
    for (uint32_t id = 1; to != 0; id++, to >>= 1) {
        if ((to & 1) != 0 && p->links[id - 1] != NULL) link_send(p->links[id - 1], frame);
    }
}

static void hold(struct peers *p, nodes_set to, uint64_t after, struct bytes frame)
{
    if (p->held_bytes + frame.len > HELD_BYTES_MAX) return;
    struct held *h = mem_alloc(sizeof *h + frame.len);
    h->after = after;
    h->to = to;
    h->len = frame.len;
    memcpy(h->body, frame.ptr, frame.len);
    p->held_bytes += frame.len;
    struct list *before = p->held.prev; /* nearly always the last one */
    while (before != &p->held && CONTAINER_OF(before, struct held, member)->after > after) {
        before = before->prev;
    }
    list_init(&h->member);
    list_push(before->next, &h->member);
}

void peers_send(struct peers *p, nodes_set to, uint64_t after, struct bytes frame)
{
    CHECK(frame.len > 0 && frame.len <= FRAME_BYTES_MAX);
    if (after <= p->durable) {
        deliver(p, to, frame);
    } else {
        hold(p, to, after, frame);
    }
}

static void release(struct peers *p, struct held *h, bool send)
{
    if (send) deliver(p, h->to, bytes_of(h->body, h->len));
    p->held_bytes -= h->len;
    list_remove(&h->member);
    free(h);
}

void peers_durable(struct peers *p, uint64_t seq)
{
    CHECK(seq >= p->durable);
    p->durable = seq;
    while (!list_empty(&p->held)) {
        struct held *h = LIST_FIRST(&p->held, struct held, member);
        if (h->after > seq) return;
        release(p, h, true);
    }
}

void peers_withhold_receipts(struct peers *p, bool withhold)
{
    if (p->context.withholds_receipts == withhold) return;
    p->context.withholds_receipts = withhold;
    LIST_EACH(at, &p->inlets) inlet_send_receipt(CONTAINER_OF(at, struct inlet, member));
}

/* A failed write is followed by the end of the stream, which closes the connection. */
static void on_flushed(struct out *o, int code)
{
    if (code != 0) out_drop(o);
}

static void on_connection(uv_stream_t *listener, int status);

void peers_flush(struct peers *p)
{
    accept_budget_renew(&p->accepts, on_connection);
    if (list_empty(&p->context.dirties)) return;
    keepalive_lock();
    out_flush_all(&p->context.dirties, on_flushed);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (p->links[id - 1] != NULL) link_lend(p->links[id - 1]);
    }
    keepalive_unlock();
}

void peers_excuse_silence(struct peers *p)
{
    if (!keepalive_take_long_iteration()) return;
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const struct link *l = p->links[id - 1];

        if (l != NULL && l->state == LINK_UP) p->context.active(p, l->peer);
    }
}

bool peers_resume(struct peers *p)
{
    bool any = false;

    keepalive_next_iteration();
    LIST_EACH(at, &p->inlets) any |= inlet_resume(CONTAINER_OF(at, struct inlet, member));
    return any;
}

struct link_delay peers_delay(struct peers *p, uint32_t node)
{
    struct link *l = p->links[node - 1];

    return l == NULL ? (struct link_delay){ 0 } : link_delay(l);
}

nodes_set peers_congested(const struct peers *p)
{
    nodes_set congested = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const struct link *l = p->links[id - 1];

        if (l != NULL && pacer_is_congested(&l->pacer)) congested |= node_bit(id);
    }
    return congested;
}

/* --- what links and inlets tell --- */

static void know_client(struct peers *p, uint32_t node, struct bytes client)
{
    char *at = p->clients[node - 1];
    size_t len = client.len < ADDRESS_TEXT_MAX ? client.len : 0;

    if (bytes_equal(bytes_of(client.ptr, len), bytes_str(at))) return;
    if (len > 0) memcpy(at, client.ptr, len);
    at[len] = '\0';
    p->clients_version++;
}

/* With `bootstrap = auto` a directory may be lost while the others of a first start are waited for. What
 * was noted of it is final once all are known (README.md); so the last one is noted only when the
 * others have been there since it came. */
static int judge_new_founder(struct peers *p, const struct wire_hello *theirs, char *why)
{
    struct identity *i = p->config.identity;
    const nodes_set unknown = identity_unknown(i);
    const uint64_t now_ms = uv_now(p->config.loop);
    const uint64_t known = i->known[theirs->from - 1];
    uint64_t *came_ms = &p->places[theirs->from - 1].came_ms;

    /* Two that run at the same time by one id are no lost volume. */
    if (known != 0 && known != theirs->incarnation &&
        now_ms - p->places[theirs->from - 1].greeted_ms < THERE_MS)
        return ERR_OTHER_DATA;
    if (*came_ms == 0) *came_ms = now_ms;
    for (uint32_t id = 1; id <= NODES_MAX && unknown == node_bit(theirs->from); id++) {
        const bool met = id != theirs->from && i->known[id - 1] != 0;
        if (met && p->places[id - 1].greeted_ms <= *came_ms) return ERR_BUSY;
    }
    return unknown != 0 ? identity_meet_anew(i, theirs->from, theirs->incarnation, why)
                        : identity_meet(i, theirs->from, theirs->incarnation, why);
}

/* Founders get to know each other. */
static int judge_founder(struct peers *p, const struct wire_hello *theirs)
{
    char why[CONFIG_WHY_MAX];

    if (roster_find(&p->roster, theirs->from) == NULL) return ERR_CONFIG;
    int code = p->config.config->found_or_join
                   ? judge_new_founder(p, theirs, why)
                   : identity_meet(p->config.identity, theirs->from, theirs->incarnation, why);
    if (code != 0 && code != ERR_OTHER_DATA && code != ERR_BUSY) {
        log_line(LOG_ERROR, "peers", "msg=\"cannot record another server's identity in "
                                     "the data directory\" why=\"%s\"", why);
    }
    return code;
}

/* Whoever knows no newer roster than ours, and is not in ours, was removed, lost its memory,
 * or was never a member. */
static int judge_member(const struct peers *p, struct peer_id peer, uint32_t number)
{
    if (roster_knows(&p->roster, peer.node, peer.incarnation)) return 0;
    if (number > p->roster.number) return 0;
    return roster_find(&p->roster, peer.node) != NULL ? ERR_OTHER_DATA : ERR_NO_MEMBER;
}

/* One that had not joined when it answered our hello tells its level by its own, later. */
static void link_learn_level(struct peers *p, uint32_t node)
{
    struct link *l = p->links[node - 1];

    if (l == NULL || l->state != LINK_UP || l->level_newest != 0) return;
    l->level_newest = p->places[node - 1].level_newest;
    link_tell_place(l);
    link_probe(l);
}

static int on_greeted(void *ctx, const struct wire_hello *theirs)
{
    struct peers *p = ctx;
    const struct peer_id peer = { theirs->from, theirs->incarnation };

    if (peer_addresses_runs_twice(p, peer, theirs->claim.process)) return ERR_IN_USE;
    int code = p->config.identity->joined ? judge_member(p, peer, theirs->number)
                                          : judge_founder(p, theirs);
    if (code == ERR_NO_MEMBER && p->durable < p->roster_seq) return ERR_BUSY;
    if (code == 0 && !p->config.events.meets(p->config.events.ctx, peer, &theirs->claim)) {
        code = ERR_OTHER_DATA;
    }
    /* What it said before it joined may come later than what it has said since. */
    const bool tells =
        theirs->joined || p->places[peer.node - 1].process != theirs->claim.process;
    if (code == 0 && tells &&
        !p->config.events.speaks(p->config.events.ctx, peer.node, theirs->level_newest)) {
        code = ERR_OTHER_LEVEL;
    }
    if (code != 0) return code;
    know_client(p, theirs->from, theirs->client);
    if (p->places[peer.node - 1].process != theirs->claim.process && p->links[peer.node - 1] != NULL)
        link_dial_now(p->links[peer.node - 1]);
    p->places[theirs->from - 1].process = theirs->claim.process;
    p->places[theirs->from - 1].greeted_ms = uv_now(p->config.loop);
    if (tells) p->places[theirs->from - 1].level_newest = theirs->level_newest;
    link_learn_level(p, theirs->from);
    return 0;
}

/* The members as the identity has them. */
static void know(struct peers *p)
{
    identity_roster(p->config.identity, &p->roster);
    p->context.number = p->config.identity->joined ? p->roster.number : 0;
}

static nodes_set others_of(const struct peers *p)
{
    const struct members m = roster_sets(&p->roster);

    return (m.voters | m.learners) & ~node_bit(p->context.self);
}

/* Those that we greeted before we had joined were not told which levels we speak. */
static void greet_again(struct peers *p)
{
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct link *l = p->links[id - 1];

        if (l != NULL && (l->state == LINK_UP || l->state == LINK_GREETING)) link_close(l);
    }
}

static bool join(struct peers *p)
{
    char why[CONFIG_WHY_MAX];

    if (identity_join(p->config.identity, why) != 0) {
        log_line(LOG_ERROR, "peers",
                 "msg=\"cannot record in the data directory that this server has joined "
                 "the cluster\" why=\"%s\"", why);
        return false;
    }
    know(p);
    log_line(LOG_INFO, "peers", "msg=\"all members have contacted each other\"");
    greet_again(p);
    return false;
}

/* If all initial members were emptied, servers that joined later may still have the data. */
static bool may_found(const struct peers *p)
{
    const struct config *c = p->config.config;

    if (p->config.identity->emptied) return false;
    return c->force_new_cluster || config_is_for_development(c) ||
           uv_now(p->config.loop) >= p->founds_ms;
}

/* False also once this server has joined: see greet_again().
 * It answers, so it has noted our incarnation; and it knows all the others as we do. One
 * that has joined has heard the same of all: so it need not be heard again. */
static bool on_agreed(void *ctx, const struct wire_hello *theirs)
{
    struct peers *p = ctx;
    uint64_t founding = identity_founding(p->config.identity);

    if (p->config.identity->joined) return true;
    if (founding == 0 || theirs->founding != founding) return false;
    if (!theirs->joined && !may_found(p)) return false;
    p->agreed |= theirs->joined ? others_of(p) : node_bit(theirs->from);
    return p->agreed != others_of(p) || join(p);
}

/* Where clients find the others: as they have told, in a moment at the latest. Of an older one that
 * does not dial this server, this one's own port is the best guess: it is often the same on all
 * machines. */
static void join_there(struct peers *p)
{
    const struct config *c = p->config.config;
    const bool guesses = peer_lasts_ms(&p->refused, uv_now(p->config.loop)) >= GUESS_MS;
    char servers[CONFIG_PATH_MAX], one[ADDRESS_TEXT_MAX];
    size_t len = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct address guess = c->members[id - 1];
        const bool told = p->clients[id - 1][0] != '\0';

        if (id == c->id || !address_given(&guess) || !(told || guesses)) continue;
        guess.port = c->client.port;
        address_format(&guess, one);
        if (len + sizeof one > sizeof servers) break;
        len += (size_t)snprintf(servers + len, sizeof servers - len, "%s%s", len > 0 ? "," : "",
                                told ? p->clients[id - 1] : one);
    }
    if (len > 0) bootstrap_join(p->config.identity, servers);
}

/* Of two that do not know each other the one with the newer roster is right; and a founder
 * that has not joined yet was never heard of by those who refuse it, or by another data
 * directory. */
static void on_refused(void *ctx, uint32_t node, int code, uint32_t number)
{
    struct peers *p = ctx;
    bool unknown = code == ERR_OTHER_DATA || code == ERR_NO_MEMBER;
    char who[32];

    snprintf(who, sizeof who, "node-%u", (unsigned)node);
    if (code == ERR_TLS_REQUIRED) {
        peer_complain_tls(
            &p->context, who,
            "the peer accepts only TLS connections: give this server the same tls setting");
    } else if (code == ERR_OTHER_VERSION && number > LEVEL_NEWEST) {
        p->config.events.refused(p->config.events.ctx, node, ERR_OTHER_LEVEL);
    } else if (code == ERR_IN_USE) {
        if (peer_lasts_ms(&p->twin, uv_now(p->config.loop)) < TWIN_MS) return;
        membership_twin(p->config.identity, node);
        log_exit(SERVER_EXIT_TEMPORARY);
    } else if (code == ERR_WRONG_CLUSTER && p->config.identity->joined &&
               number == (uint32_t)p->config.identity->founding) {
        if (!p->superseded) membership_superseded(p->config.identity, node);
        p->superseded = true;
    } else if (!p->config.identity->joined && p->config.config->found_or_join) {
        /* Who has not joined either knows another one with this id. */
        number != 0 ? join_there(p) : peer_complain(&p->context, who, code);
    } else if (code == ERR_WRONG_CLUSTER && !p->config.identity->joined && number != 0) {
        peer_complain_founded(&p->context, node);
    } else if (unknown && (!p->config.identity->joined || number >= p->roster.number)) {
        p->config.events.refused(p->config.events.ctx, node, code);
    } else {
        peer_complain(&p->context, who, code);
    }
}

static const char *client_text(const struct wire_hello *h, char text[ADDRESS_TEXT_MAX])
{
    snprintf(text, ADDRESS_TEXT_MAX, "%.*s", (int)h->client.len, (const char *)h->client.ptr);
    return text;
}

/* A single server may have been started with the flags of its predecessor, which had grown the
 * caller's cluster. Once the server has data, the caller may as well be the one that is wrong, so
 * the directory stays valid. A caller with the number 0 has only reserved the address, or
 * announces a restored cluster. */
static void yield_to_caller(struct peers *p, const struct wire_hello *theirs, const char *client)
{
    const struct peers_events *events = &p->config.events;

    if (!events->has_begun(events->ctx)) {
        if (p->config.config->found_or_join) bootstrap_join(p->config.identity, client);
        events->refused(events->ctx, theirs->from, ERR_WRONG_CLUSTER);
    } else if (theirs->number != 0) {
        membership_claimed(p->config.identity, theirs->from, client);
        log_exit(EXIT_FAILURE);
    }
}

/* A server that waits for other founders may have flags that know none of their present
 * addresses. */
static void on_foreign(void *ctx, const struct wire_hello *theirs)
{
    struct peers *p = ctx;
    char text[ADDRESS_TEXT_MAX];
    const struct identity *i = p->config.identity;

    if (p->config.config->force_new_cluster || !theirs->joined) return;
    if (!i->joined) {
        if (p->config.config->found_or_join) bootstrap_join(i, client_text(theirs, text));
        p->founds_ms = uv_now(p->config.loop) + CLAIMED_MS;
        peer_complain_claimed(&p->context, theirs);
    } else if (p->roster.number == IDENTITY_NUMBER_FOUNDED && p->roster.count == 1) {
        yield_to_caller(p, theirs, client_text(theirs, text));
    }
}

static void on_refuser(void *ctx, const struct wire_hello *theirs)
{
    if (theirs->from >= 1 && theirs->from <= NODES_MAX) know_client(ctx, theirs->from, theirs->client);
}

static bool on_frame(void *ctx, struct peer_id from, struct bytes body)
{
    struct peers *p = ctx;
    struct wire_place place;

    if (wire_place_read(body, &place)) {
        peer_addresses_received(p, from, &place);
        return true;
    }
    if (!p->config.identity->joined) return true; /* as if it were lost on the way */
    if (peer_notes_take(p, from, body)) return true;
    return p->config.events.frame(p->config.events.ctx, from, body);
}

static void on_up(void *ctx, uint32_t node)
{
    struct peers *p = ctx;

    link_learn_level(p, node);
    if (p->config.identity->joined) p->config.events.up(p->config.events.ctx, node);
}

static void on_down(void *ctx, struct peer_id peer)
{
    struct peers *p = ctx;

    if (!p->started || !p->config.identity->joined) return;
    if (!roster_knows(&p->roster, peer.node, peer.incarnation)) return;
    p->config.events.down(p->config.events.ctx, peer.node);
}

static void on_active(void *ctx, struct peer_id peer)
{
    struct peers *p = ctx;

    if (p->config.identity->joined) p->config.events.active(p->config.events.ctx, peer);
}

static uint32_t on_cpu_ms(void *ctx)
{
    const struct peers_events *events = &((struct peers *) ctx)->config.events;

    return events->cpu_ms == NULL ? 0 : events->cpu_ms(events->ctx);
}

static void on_speaks_tls(void *ctx, uint32_t node, bool does)
{
    struct peers *p = ctx;

    if (p->links[node - 1] != NULL) link_speaks_tls(p->links[node - 1], does);
}

static void on_own_place(void *ctx, struct wire_place *own)
{
    peer_addresses_own(ctx, own);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct peers *p = listener->data;

    if (status != 0 || !accept_budget_take(&p->accepts, listener)) return;
    inlet_accept(listener, &p->context, &p->inlets);
    inlets_limit_strangers(&p->inlets, INLETS_MAX);
}

/* Members that were never met; when all were, those that do not know all of them yet. */
static void say_waiting(const struct peers *p)
{
    nodes_set missing = identity_unknown(p->config.identity);
    char list[NODES_MAX * 4] = "";
    size_t len = 0;

    if (p->config.identity->emptied) {
        log_line(LOG_WARN, "peers", "msg=\"waiting for a cluster\" why=\"%s\"",
                 bootstrap_advice(p->config.config));
        return;
    }
    if (missing == 0) missing = others_of(p) & ~p->agreed;
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if ((missing & node_bit(id)) == 0) continue;
        len += (size_t)snprintf(list + len, sizeof list - len, "%s%u", len > 0 ? ", " : "",
                                (unsigned)id);
    }
    log_line(LOG_INFO, "peers", "msg=\"waiting for the first contact with members %s\"",
             list);
}

int peers_permit_bootstrap(struct peers *p, char *why)
{
    return bootstrap_permit(p->config.config, why);
}

/* The others learn of the permission from the next greeting. A single server has nobody to agree with. */
static void found_if_permitted(struct peers *p)
{
    struct identity *i = p->config.identity;

    if (i->emptied && bootstrap_is_permitted(p->config.config)) {
        i->emptied = false;
        greet_again(p);
    }
    if (p->config.config->members_count == 1 && may_found(p)) (void) join(p);
}

static bool is_transferring(const struct peers *p)
{
    LIST_EACH(at, &p->inlets)
    {
        if (inlet_is_transferring(CONTAINER_OF(at, struct inlet, member))) return true;
    }
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (p->links[id - 1] != NULL && !pacer_is_idle(&p->links[id - 1]->pacer)) return true;
    }
    return false;
}

static void probe_links(struct peers *p)
{
    const bool is_quiet = !is_transferring(p);

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (p->links[id - 1] != NULL) link_tick(p->links[id - 1]);
        if (p->links[id - 1] != NULL && is_quiet) link_probe(p->links[id - 1]);
    }
}

static void on_sweep(uv_timer_t *timer)
{
    struct peers *p = timer->data;
    uint64_t now_ms = uv_now(p->config.loop);
    unsigned count = 0;

    accept_budget_renew(&p->accepts, on_connection);
    LIST_EACH_SAFE(at, after, &p->inlets)
    {
        struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        bool silent = i->peer.node == 0 && now_ms - i->opened_ms > GREETING_LIMIT_MS;
        if (silent || (i->peer.node != 0 && ++count > INLETS_MAX)) inlet_close(i);
        inlet_tick(i);
    }
    probe_links(p);
    if (!p->config.identity->joined) found_if_permitted(p);
    if (++p->sweeps % SELDOM_SWEEPS != 0) return;
    if (!p->config.identity->joined) say_waiting(p);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (p->links[id - 1] != NULL) link_tell_place(p->links[id - 1]);
    }
}

/* --- who belongs --- */

/* A reserved place is dialled too: its server may have joined by a roster we do not know. Where:
 * addresses.h. */
static void follow_one(struct peers *p, uint32_t id)
{
    const bool wanted = id != p->context.self && roster_find(&p->roster, id) != NULL;
    struct link **link = &p->links[id - 1];

    if (*link != NULL && !wanted) {
        link_stop(*link);
        *link = NULL;
        p->places[id - 1] = (struct place){ 0 };
    }
    if (wanted && *link == NULL) *link = link_new(&p->context, id);
}

/* Connections with servers that do not belong any more, or not by that directory. */
static void leave_strangers(struct peers *p)
{
    LIST_EACH_SAFE(at, after, &p->inlets)
    {
        struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        if (i->peer.node != 0 && judge_member(p, i->peer, i->number) != 0) inlet_close(i);
    }
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct link *l = p->links[id - 1];
        bool up = l != NULL && l->state == LINK_UP;
        if (up && !roster_knows(&p->roster, id, l->peer.incarnation)) link_close(l);
        if (roster_find(&p->roster, id) == NULL) know_client(p, id, BYTES_LIT(""));
    }
}

static void dial_all(struct peers *p)
{
    for (uint32_t id = 1; id <= NODES_MAX; id++) follow_one(p, id);
}

static void note_membership(struct peers *p)
{
    unsigned servers = 0;

    p->context.reserved = 0;
    for (const struct member *m = p->roster.at; m < p->roster.at + p->roster.count; m++) {
        if (m->incarnation == 0) p->context.reserved |= node_bit(m->id);
        else servers++;
    }
    if (p->wrote_member_file || servers < 2 || !p->config.identity->joined) return;
    p->wrote_member_file = true;
    member_file_write(p->config.identity, p->context.claim.boot);
}

/* What the identity names may be newer than what is applied: a server that joins has
 * everything before it still to learn. */
void peers_follow(struct peers *p, const struct roster *roster, uint64_t seq)
{
    if (!p->started || roster->number < p->roster.number) return;
    p->roster = *roster;
    note_membership(p);
    if (seq > p->roster_seq) p->roster_seq = seq;
    p->context.number = p->config.identity->joined ? roster->number : 0;
    p->clients_version++;
    dial_all(p);
    leave_strangers(p);
}

void peers_leave_older(struct peers *p)
{
    LIST_EACH_SAFE(at, after, &p->inlets)
    {
        struct inlet *i = CONTAINER_OF(at, struct inlet, member);
        if (i->peer.node != 0 && i->level_newest < p->config.identity->level) inlet_close(i);
    }
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct link *l = p->links[id - 1];
        if (l != NULL && l->state == LINK_UP && l->level_newest < p->config.identity->level)
            link_close(l);
    }
}

/* --- start and end --- */

struct peers *peers_new(const struct peers_config *config)
{
    struct peers *p = mem_zalloc(sizeof *p);
    const struct config *c = config->config;

    p->config = *config;
    p->context = (struct peer_context){ .loop = config->loop,
                                        .self = c->id,
                                        .cluster = config->cluster,
                                        .election_ticks = (unsigned)(c->election_max_ms / SWEEP_MS),
                                        .read_buffer = mem_alloc(PEER_READ_BYTES),
                                        .peers = p,
                                        .identity = config->identity,
                                        .greeted = on_greeted,
                                        .agreed = on_agreed,
                                        .foreign = on_foreign,
                                        .refused = on_refused,
                                        .frame = on_frame,
                                        .up = on_up,
                                        .down = on_down,
                                        .active = on_active,
                                        .cpu_ms = on_cpu_ms,
                                        .speaks_tls = on_speaks_tls,
                                        .next_place = peer_addresses_next,
                                        .own_place = on_own_place,
                                        .refuser = on_refuser };
    address_format(config->advertise, p->context.client);
    strcpy(p->clients[c->id - 1], p->context.client);
    rng_init(&p->context.rng, config->seed);
    list_init(&p->context.dirties);
    list_init(&p->inlets);
    list_init(&p->held);
    know(p);
    return p;
}

static int listen_for_peers(struct peers *p, char *why, size_t why_size)
{
    p->listening = true;
    p->listen = *config_peer_listen(p->config.config);
    int code = listener_open(p->config.loop, &p->listener, &p->listen, on_connection, why,
                             why_size);
    p->listener.data = p;
    return code;
}

static int open_keyring(struct peers *p, char *why, size_t why_size)
{
    const struct config *c = p->config.config;
    const struct keyring_config config = { c->tls, c->tls_peers, c->is_watching,
                                           config_has_peers(c) };
    char text[TLS_WHY_MAX];

    if (c->tls[0] == '\0') return 0;
    p->context.keyring = keyring_open(p->config.loop, &config, text);
    if (p->context.keyring != NULL) return 0;
    snprintf(why, why_size, "tls: %s", text);
    return ERR_CONFIG;
}

int peers_start(struct peers *p, const struct witness_claim *claim, char *why,
                size_t why_size)
{
    int code = open_keyring(p, why, why_size);
    if (code != 0) return code;
    p->started = true;
    p->context.claim = *claim;
    uv_update_time(p->config.loop);
    p->founds_ms = uv_now(p->config.loop) + CLAIM_MS;
    CHECK(uv_timer_init(p->config.loop, &p->sweep) == 0);
    p->sweep.data = p->listener.data = p;
    uv_timer_start(&p->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
    dial_all(p);
    /* Nobody knows where a server without a peer address is. */
    if (!config_is_alone(p->config.config)) code = listen_for_peers(p, why, why_size);
    if (code == 0 && !p->config.identity->joined) say_waiting(p);
    return code;
}

void peers_stop(struct peers *p)
{
    if (!p->started) return;
    p->started = false;
    if (p->listening) uv_close((uv_handle_t *)&p->listener, NULL);
    uv_close((uv_handle_t *)&p->sweep, NULL);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (p->links[id - 1] != NULL) link_stop(p->links[id - 1]);
        p->links[id - 1] = NULL;
    }
    LIST_EACH_SAFE(at, after, &p->inlets)
    {
        inlet_close(CONTAINER_OF(at, struct inlet, member));
    }
    keyring_close(p->context.keyring);
}

void peers_free(struct peers *p)
{
    while (!list_empty(&p->held)) {
        release(p, LIST_FIRST(&p->held, struct held, member), false);
    }
    keyring_free(p->context.keyring);
    free(p->context.read_buffer);
    free(p);
}

struct keyring *peers_keyring(const struct peers *p)
{
    return p->context.keyring;
}

const char *peers_client_address(const struct peers *p, uint32_t node)
{
    const struct member *m = roster_find(&p->roster, node);

    if (p->clients[node - 1][0] != '\0' || m == NULL) return p->clients[node - 1];
    return m->client;
}

uint64_t peers_client_version(const struct peers *p)
{
    return p->clients_version;
}
