/* uses_judge.c -- what clients are told of the recipe that they use, and whether it may be
 * so: U1 to U4 and U7. */
#include <msgpack.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/rpc/rpc.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

/* --- what excludes what --- */

bool uses_holds(const struct client *c)
{
    const struct use *u = &c->use;
    const bool in = u->step == USE_IN || (u->step == USE_CHANGES && !u->hands_over);

    return in && c->session != 0 && c->world->now_us < c->deadline_us;
}

static bool exclude(const struct client *a, const struct client *b)
{
    switch (a->world->options.use) {
    case USE_ELECTION:
        return true;
    case USE_RWLOCK:
        return a->use.writes || b->use.writes;
    case USE_QUEUE:
    case USE_ID:
    case USE_REGISTRY:
        return a->use.item == b->use.item;
    default:
        return false;
    }
}

/* U1 */
static void judge_beside(const struct client *c)
{
    struct world *w = c->world;
    uint32_t weight = 0;
    uint64_t newest = 0;

    if (!uses_holds(c)) return; /* it may be told late of what it lost since */
    for (uint32_t i = 0; i < w->options.clients; i++) {
        const struct client *other = &w->clients[i];

        if (!uses_holds(other)) continue;
        weight += other->use.weight;
        if (other->use.token > newest) newest = other->use.token;
        if (other == c || !exclude(c, other)) continue;
        broken(w, "clients %u and %u both hold the %s, by tokens %" PRIu64 " and %" PRIu64,
               c->id, other->id, use_name(w->options.use), c->use.token, other->use.token);
    }
    if (w->options.use == USE_SEMAPHORE && weight > uses_limit(w, newest)) {
        broken(w, "a semaphore of %u gave %u", uses_limit(w, newest), weight);
    }
}

/* U2; a barrier and a rollout grant none. */
static void judge_token(const struct client *c)
{
    const uint32_t kind = c->world->options.use;
    uint64_t *highest = &c->world->shared->uses.token;

    if (kind == USE_BARRIER || kind == USE_ROLLOUT) return;
    if (c->use.token <= c->use.floor) {
        broken(c->world, "client %u is granted token %" PRIu64 " after %" PRIu64, c->id,
               c->use.token, c->use.floor);
    }
    if (c->use.token > *highest) *highest = c->use.token;
}

/* U3 */
static void item_taken(struct client *c)
{
    struct uses *u = &c->world->shared->uses;
    const uint32_t item = c->use.item;

    if (item >= u->items_count || u->items[item].taken) {
        broken(c->world, "client %u takes item %u, which %s", c->id, item,
               item >= u->items_count ? "nobody added" : "was taken before");
    }
    u->items[item].taken = true;
}

/* U4, with calls in the place of clients: each is a member of one round. */
static void judge_round(const struct client *c)
{
    const uint64_t entered = c->world->shared->uses.entered;

    if (c->use.round * BARRIER_COUNT <= entered) return;
    broken(c->world, "round %" PRIu64 " of %u has begun, and only %" PRIu64 " ever came",
           c->use.round, BARRIER_COUNT, entered);
}

static void judge_end_of_round(const struct client *c)
{
    for (uint32_t i = 0; i < c->world->options.clients; i++) {
        const struct client *other = &c->world->clients[i];

        if (!uses_holds(other) || other->use.round > c->use.round) continue;
        broken(c->world,
               "client %u is told that round %" PRIu64 " is over, and client %u is "
               "in round %" PRIu64,
               c->id, c->use.round, other->id, other->use.round);
    }
}

/* --- tokens of a limiter --- */

static void given(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    struct uses *u = &c->world->shared->uses;
    const msgpack_object *allowed = rpc_member(value, "allowed");

    if (allowed == NULL || !allowed->via.boolean) {
        broken(c->world, "client %u waited for a token and was refused", c->id);
    }
    if (u->given_count == USE_ITEMS_MAX) broken(c->world, "no more tokens can be noted");
    u->given[u->given_count++] = zxid;
    c->use.step = USE_OUT;
}

static int by_number(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* A bucket of our own, which begins full, in parts of a token that flow in one by one. It holds
 * more than a full one by what flows in while a waiting call may run late (R1). */
void uses_check_given(struct world *w)
{
    struct uses *u = &w->shared->uses;
    const uint64_t full = (uint64_t) LIMITER_BURST * LIMITER_PER_MS;
    const uint64_t most = full + (uint64_t) LIMITER_LATE_MS * LIMITER_RATE;
    uint64_t parts = full, before_ms = 0;

    qsort(u->given, u->given_count, sizeof u->given[0], by_number);
    for (uint32_t i = 0; i < u->given_count; i++) {
        const uint64_t now_ms = checks_clock_ms(w, u->given[i]);

        parts += (now_ms - before_ms) * LIMITER_RATE;
        if (parts > most) parts = most;
        if (parts < LIMITER_PER_MS) {
            broken(w, "the limiter gave zxid %" PRIu64 " a token too early", u->given[i]);
        }
        parts -= LIMITER_PER_MS;
        before_ms = now_ms;
    }
}

/* --- answers --- */

uint32_t use_number(struct bytes text)
{
    char number[16];

    snprintf(number, sizeof number, "%.*s", (int)text.len, (const char *)text.ptr);
    return (uint32_t)strtoul(number, NULL, 10);
}

static void copy_text(char *to, size_t size, const msgpack_object *from)
{
    const struct bytes text = rpc_bytes(from);

    snprintf(to, size, "%.*s", (int)text.len, (const char *)text.ptr);
}

static void read_grant(struct use *u, const msgpack_object *value)
{
    const char *name = rpc_member(value, "item") != NULL ? "item" : "member";
    const msgpack_object *item = rpc_member(value, "value");

    u->token = rpc_uint(rpc_member(value, "token"), 0);
    u->round = rpc_uint(rpc_member(value, "round"), 0);
    copy_text(u->path, sizeof u->path, rpc_member(value, "path"));
    copy_text(u->name, sizeof u->name, rpc_member(value, name));
    if (item != NULL) u->item = use_number(rpc_bytes(item));
    u->item = (uint32_t)rpc_uint(rpc_member(value, "number"), u->item);
}

static void granted(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    const uint32_t kind = c->world->options.use;

    if (c->use.tries && value->type == MSGPACK_OBJECT_NIL) {
        c->use.step = USE_OUT;
        return;
    }
    c->world->stats.uses++;
    if (kind == USE_LIMITER) {
        given(c, value, zxid);
        return;
    }
    if (c->use.follows) {
        uses_followed(c, value, zxid);
        c->use.step = USE_OUT;
        return;
    }
    if (uses_awaited(c, value)) {
        c->use.step = USE_OUT;
        return;
    }
    read_grant(&c->use, value);
    if (kind == USE_QUEUE && !c->use.claims) {
        item_taken(c);
        c->use.step = USE_OUT;
        return;
    }
    if (kind == USE_ROLLOUT) uses_rolled_out(c, value, zxid);
    if (kind == USE_ELECTION || kind == USE_REGISTRY) uses_note_change(c, zxid);
    c->use.step = USE_IN;
    judge_token(c);
    judge_beside(c);
    if (kind == USE_BARRIER) judge_round(c);
}

/* U1: what a session that lives holds is there until it gives it back. */
static void left(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    static const char *const names[] = { "done", "resigned", "released", "left" };
    const uint32_t kind = c->world->options.use;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const msgpack_object *was_held = rpc_member(value, names[i]);

        if (was_held == NULL || was_held->via.boolean) continue;
        broken(c->world, "client %u had lost token %" PRIu64 ", and its session lives",
               c->id, c->use.token);
    }
    if (kind == USE_ELECTION || kind == USE_REGISTRY) uses_note_change(c, zxid);
    c->world->shared->uses.left[c->id - 1] = (struct use_left){ c->use.token, zxid };
    if (kind == USE_QUEUE) item_taken(c);
    if (kind == USE_ROLLOUT) uses_rolled_out(c, value, zxid);
    if (kind == USE_BARRIER) judge_end_of_round(c);
    c->use.step = USE_OUT;
}

static void changed(struct client *c, const msgpack_object *value, uint64_t zxid)
{
    c->use.writes = strcmp(c->use.change, "upgrade") == 0;
    if (c->world->options.use == USE_RWLOCK)
        granted(c, value, zxid);
    else
        uses_changed(c, value, zxid);
}

static void answered(struct client *c, const struct ask *a, const struct result *r)
{
    msgpack_unpacked value;
    size_t at = 0;

    msgpack_unpacked_init(&value);
    CHECK(msgpack_unpack_next(&value, (const char *)r->value.ptr, r->value.len, &at) ==
          MSGPACK_UNPACK_SUCCESS);
    if (a->kind == ADD)
        uses_added(c, a->key, &value.data, r->zxid);
    else if (c->use.step == USE_ENTERS)
        granted(c, &value.data, r->zxid);
    else if (c->use.step == USE_CHANGES)
        changed(c, &value.data, r->zxid);
    else
        left(c, &value.data, r->zxid);
    msgpack_unpacked_destroy(&value);
}

static bool was_withdrawn(const struct client *c, const struct result *r)
{
    if (c->use.step != USE_ENTERS && c->use.step != USE_CHANGES) return false;
    return r->code == ERR_CANCELLED || (r->code == ERR_TIMEOUT && c->use.timeout_ms > 0);
}

static bool is_limit_of_the_past(const struct client *c)
{
    return c->world->options.use == USE_SEMAPHORE && c->use.says_limit &&
           c->world->shared->uses.items_count > 0;
}

/* Somebody else was first: with a version, a limit, or the name of a member. */
static bool was_forestalled(struct client *c, const struct ask *a, const struct result *r)
{
    struct use_item *i = &c->world->shared->uses.items[a->key];

    if (r->code != ERR_REFUSED) return false;
    if (a->kind == ADD) return i->refused = i->follows;
    if (uses_stays(c) || uses_rollout_stays(c)) return true;
    if (c->use.step != USE_ENTERS) return false;
    if (c->world->options.use != USE_REGISTRY && !is_limit_of_the_past(c)) return false;
    c->use.step = USE_OUT;
    return true;
}

void uses_answered(struct client *c, const struct ask *a, const struct result *r)
{
    if (a->kind == USE && was_withdrawn(c, r)) {
        c->world->stats.uses_withdrawn++;
        if (c->use.follows) uses_followed_in_vain(c, r->zxid);
        c->use.step = c->use.step == USE_CHANGES ? USE_IN : USE_OUT;
        return;
    }
    if (was_forestalled(c, a, r)) return;
    if (r->code != 0) {
        broken(c->world, "client %u: %s of the %s was refused: %s (%.*s)", c->id,
               ask_name(a->kind), use_name(c->world->options.use), error_name(r->code),
               (int)r->message.len, (const char *)r->message.ptr);
    }
    if (a->kind != REPLACE) answered(c, a, r);
}

void uses_lost(struct client *c)
{
    const struct use *u = &c->use;

    if (u->step == USE_LEAVES || (u->step == USE_ENTERS && !u->claims)) {
        c->world->shared->uses.taken_maybe++;
    }
    if (c->world->options.use == USE_ROLLOUT) uses_rollout_lost(c);
    c->use = (struct use){ 0 };
}
