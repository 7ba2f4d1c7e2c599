/* uses_asks.c -- the recipes that clients use, and calls of them as bytes. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/machine/script.h"
#include "core/rpc/rpc.h"
#include "lua/host/shipped.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

static const struct {
    const char *name, *adds, *enters, *leaves, *follows;
} RECIPES[USE_KINDS] = {
    [USE_NOTHING] = { "nothing", "", "", "", NULL },
    [USE_QUEUE] = { "queue", "add", "claim", "done", NULL },
    [USE_ELECTION] = { "election", "", "campaign", "resign", "observe" },
    [USE_SEMAPHORE] = { "semaphore", "", "acquire", "release", NULL },
    [USE_RWLOCK] = { "rwlock", "", "write", "release", NULL },
    [USE_BARRIER] = { "barrier", "", "enter", "leave", NULL },
    [USE_LIMITER] = { "limiter", "", "take", "", NULL },
    [USE_COUNTER] = { "counter", "add", "wait", "", NULL },
    [USE_ID] = { "id", "next", "lease", "release", NULL },
    [USE_LATCH] = { "latch", "count_down", "wait", "", NULL },
    [USE_CONFIG] = { "config", "put", "watch", "", NULL },
    [USE_REGISTRY] = { "registry", "list", "join", "leave", "list" },
    [USE_ROLLOUT] = { "rollout", "get", "start", "finish", "get" },
};

const char *use_name(uint32_t kind)
{
    return RECIPES[kind].name;
}

bool use_follows(uint32_t kind)
{
    return RECIPES[kind].follows != NULL;
}

bool use_adds(uint32_t kind)
{
    return RECIPES[kind].adds[0] != '\0';
}

/* --- arguments --- */

static void put_text(struct buf *out, const char *name, const char *value)
{
    pack_cstr(out, name);
    pack_cstr(out, value);
}

static void put_number(struct buf *out, const char *name, uint64_t value)
{
    pack_cstr(out, name);
    pack_uint(out, value);
}

static void put_take(struct buf *args)
{
    pack_map(args, 5);
    put_text(args, "path", USE_TOP);
    put_number(args, "rate", LIMITER_RATE);
    put_number(args, "per", LIMITER_PER_MS);
    put_number(args, "burst", LIMITER_BURST);
    pack_cstr(args, "wait");
    pack_bool(args, true);
}

static void put_path_and(struct buf *args, const char *name, uint64_t value)
{
    pack_map(args, 2);
    put_text(args, "path", USE_TOP);
    put_number(args, name, value);
}

static void put_latch(struct buf *args, uint32_t latch)
{
    char path[32];

    snprintf(path, sizeof path, USE_TOP "/%u", latch);
    put_text(args, "path", path);
}

static void put_member(struct buf *args, uint32_t member)
{
    char id[16];

    snprintf(id, sizeof id, "m%u", member);
    put_text(args, "path", USE_TOP);
    put_text(args, "id", id);
}

static void put_acquire(const struct client *c, struct buf *args)
{
    pack_map(args, c->use.says_limit ? 3 : 2);
    put_text(args, "path", USE_TOP);
    if (c->use.says_limit) put_number(args, "limit", SEMAPHORE_LIMIT);
    put_number(args, "weight", c->use.weight);
}

static void put_start(const struct client *c, struct buf *args)
{
    char value[16];

    snprintf(value, sizeof value, "%u", c->use.item);
    pack_map(args, 3);
    put_text(args, "path", USE_TOP);
    put_text(args, "data", value);
    put_number(args, "percent", c->world->shared->uses.items[c->use.item].count);
}

static void put_follow(const struct client *c, struct buf *args)
{
    const uint32_t kind = c->world->options.use;
    char member[16];

    snprintf(member, sizeof member, "m%u", c->use.item);
    pack_map(args, kind == USE_ROLLOUT ? 3 : 2);
    put_text(args, "path", USE_TOP);
    if (kind == USE_ROLLOUT) put_text(args, "member", member);
    put_number(args, kind == USE_REGISTRY ? "version" : "after", c->use.after);
}

static void put_enter(const struct client *c, struct buf *args)
{
    const struct use *u = &c->use;

    if (u->follows) {
        put_follow(c, args);
        return;
    }
    switch (c->world->options.use) {
    case USE_LIMITER:
        put_take(args);
        return;
    case USE_SEMAPHORE:
        put_acquire(c, args);
        return;
    case USE_BARRIER:
        put_path_and(args, "count", BARRIER_COUNT);
        return;
    case USE_COUNTER:
        put_path_and(args, "at_least", u->after);
        return;
    case USE_ID:
        put_path_and(args, "size", LEASES);
        return;
    case USE_LATCH:
        pack_map(args, 1);
        put_latch(args, u->latch);
        return;
    case USE_CONFIG:
        put_path_and(args, "after", u->after);
        return;
    case USE_REGISTRY:
        pack_map(args, 2);
        put_member(args, u->item);
        return;
    case USE_ROLLOUT:
        put_start(c, args);
        return;
    default:
        pack_map(args, u->tries ? 2 : 1);
        put_text(args, "path", USE_TOP);
        if (u->tries) pack_cstr(args, "try");
        if (u->tries) pack_bool(args, true);
    }
}

static void put_leave(const struct client *c, struct buf *args)
{
    const struct use *u = &c->use;

    switch (c->world->options.use) {
    case USE_QUEUE:
        pack_map(args, 3);
        put_text(args, "path", USE_TOP);
        put_text(args, "item", u->name);
        put_number(args, "token", u->token);
        return;
    case USE_BARRIER:
        pack_map(args, 3);
        put_text(args, "path", USE_TOP);
        put_text(args, "member", u->name);
        put_number(args, "round", u->round);
        return;
    case USE_REGISTRY:
        pack_map(args, 3);
        put_member(args, u->item);
        put_number(args, "token", u->token);
        return;
    case USE_ROLLOUT:
        pack_map(args, 1);
        put_text(args, "path", USE_TOP);
        return;
    default:
        pack_map(args, 2);
        put_text(args, "path", u->path);
        put_number(args, "token", u->token);
    }
}

/* Of an election: who are the candidates, a new value, or who is to follow. */
static void put_office(const struct use *u, struct buf *args)
{
    const bool asks = strcmp(u->change, "candidates") == 0;

    pack_map(args, asks ? 1 : 3);
    put_text(args, "path", asks ? USE_TOP : u->path);
    if (asks) return;
    put_number(args, "token", u->token);
    put_text(args, u->hands_over ? "to" : "value", u->hands_over ? u->name : "anew");
}

static void put_change(const struct client *c, struct buf *args)
{
    const struct use *u = &c->use;

    switch (c->world->options.use) {
    case USE_ELECTION:
        put_office(u, args);
        return;
    case USE_SEMAPHORE:
        put_path_and(args, "limit", c->world->shared->uses.items[u->item].count);
        return;
    case USE_REGISTRY:
        pack_map(args, 3);
        put_member(args, u->item);
        put_text(args, "state", "draining");
        return;
    default:
        put_leave(c, args);
    }
}

static void put_version(struct buf *args, const struct use_item *i, const char *value)
{
    pack_map(args, i->follows ? 4 : 3);
    put_text(args, "path", USE_TOP);
    put_text(args, "data", value);
    put_number(args, "keep", VERSIONS_KEPT);
    if (i->follows) put_number(args, "version", i->floor);
}

static void put_add(const struct client *c, uint32_t item, struct buf *args)
{
    const struct use_item *i = &c->world->shared->uses.items[item];
    char value[16];

    snprintf(value, sizeof value, "%u", item);
    switch (c->world->options.use) {
    case USE_COUNTER:
        put_path_and(args, "by", i->count);
        return;
    case USE_ID:
        put_path_and(args, "count", i->count);
        return;
    case USE_LATCH:
        pack_map(args, i->creates ? 2 : 1);
        put_latch(args, i->latch);
        if (i->creates) put_number(args, "count", LATCH_COUNT);
        return;
    case USE_CONFIG:
        put_version(args, i, value);
        return;
    case USE_REGISTRY:
        pack_map(args, 1);
        put_text(args, "path", USE_TOP);
        return;
    case USE_ROLLOUT:
        snprintf(value, sizeof value, "m%u", i->count);
        pack_map(args, 2);
        put_text(args, "path", USE_TOP);
        put_text(args, "member", value);
        return;
    default:
        pack_map(args, 2);
        put_text(args, "path", USE_TOP);
        put_text(args, "value", value);
    }
}

/* --- requests --- */

static const char *function_of(const struct client *c, const struct ask *a)
{
    const uint32_t kind = c->world->options.use;

    if (a->kind == ADD) {
        return c->world->shared->uses.items[a->key].creates ? "create" : RECIPES[kind].adds;
    }
    if (c->use.step == USE_CHANGES) return c->use.change;
    if (c->use.step == USE_LEAVES && kind == USE_ROLLOUT && !c->use.claims) return "stop";
    if (c->use.step == USE_LEAVES) return RECIPES[kind].leaves;
    if (c->use.follows) return RECIPES[kind].follows;
    if (kind == USE_QUEUE && !c->use.claims) return "take";
    if (kind == USE_RWLOCK && !c->use.writes) return "read";
    return RECIPES[kind].enters;
}

/* The recipe as it is shipped, and a number, so that each is another version. */
static void put_recipe(const char *name, enum want_kind kind, uint64_t number,
                       struct buf *wants)
{
    const struct recipe_shipped *s = RECIPES_SHIPPED;
    struct buf source = { 0 };
    char path[64], note[32];

    while (strcmp(s->name, name) != 0)
        s++;
    snprintf(path, sizeof path, SCRIPT_DIRECTORY "/%s", name);
    snprintf(note, sizeof note, "\n-- %" PRIu64 "\n", number);
    buf_put(&source, s->source, s->len);
    buf_put(&source, note, strlen(note));
    want_encode(wants, &(struct want){ .kind = kind,
                                       .path = bytes_str(path),
                                       .data = buf_bytes(&source),
                                       .version = -1,
                                       .flags = kind == WANT_CREATE ? TX_PARENTS : 0 });
    buf_fini(&source);
}

/* U6: /seen has a node for each that stands below /use. One that is missed or told twice is
 * refused here, and so refuses the write, or is missing in the end. */
static const char follower[] =
    "return { on = { { path = '" USE_TOP
    "/**', react = 'note' } }, note = function(tx, event)\n"
    "  local seen = '/seen/' .. event.path:gsub('/', '.')\n"
    "  if event.kind == 'create' then tx:create(seen, nil, { parents = true })\n"
    "  elseif event.kind == 'delete' then tx:delete(seen)\n"
    "  else assert(tx:exists(seen), 'unseen') end end }";

/* There is a configuration, with a value that all members have. */
static uint32_t set_up_rollout(struct world *w, struct buf *wants)
{
    const struct want first = { .kind = WANT_CREATE,
                                .path = BYTES_LIT(USE_TOP),
                                .data = BYTES_LIT("1"),
                                .version = -1 };

    if (w->options.use != USE_ROLLOUT) return 0;
    static_assert(ROLLOUT_FIRST == 1, "as in the node");
    if (w->shared->uses.items_count <= ROLLOUT_FIRST) { /* it is sent again when it is lost */
        w->shared->uses.items_count = ROLLOUT_FIRST + 1;
    }
    put_recipe("config", WANT_CREATE, 0, wants);
    want_encode(wants, &first);
    return 2;
}

uint32_t uses_set_up(struct world *w, struct buf *wants)
{
    const struct want follow = { .kind = WANT_CREATE,
                                 .path = BYTES_LIT(SCRIPT_DIRECTORY "/follower"),
                                 .data = bytes_str(follower),
                                 .version = -1 };

    put_recipe(use_name(w->options.use), WANT_CREATE, 0, wants);
    if (w->options.use_followed) want_encode(wants, &follow);
    return (w->options.use_followed ? 2 : 1) + set_up_rollout(w, wants);
}

static void encode_call(const struct client *c, const struct ask *a, struct request *r,
                        struct buf *room)
{
    r->kind = REQUEST_CALL;
    r->wants_count = 0;
    r->recipe = bytes_str(use_name(c->world->options.use));
    r->function = bytes_str(function_of(c, a));
    if (a->kind == ADD)
        put_add(c, a->key, room);
    else if (c->use.step == USE_LEAVES)
        put_leave(c, room);
    else if (c->use.step == USE_CHANGES)
        put_change(c, room);
    else
        put_enter(c, room);
    if (c->use.step != USE_LEAVES && a->kind == USE) r->timeout_ms = c->use.timeout_ms;
    r->args = buf_bytes(room);
}

void uses_encode(struct client *c, const struct ask *a, struct request *r, struct buf *room)
{
    if (a->kind == CANCEL) {
        *r = (struct request){ .kind = REQUEST_CANCEL,
                               .session = c->session,
                               .target_seq = a->token };
    } else if (a->kind == REPLACE) {
        put_recipe(use_name(c->world->options.use), WANT_SET, a->seq, room);
        r->wants = buf_bytes(room);
    } else {
        encode_call(c, a, r, room);
    }
}
