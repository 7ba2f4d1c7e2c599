#include "tests/sim/workloads/auth_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/access/permissions.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/request.h"
#include "core/machine/result.h"
#include "core/resolver/inside.h"
#include "core/session/session.h"
#include "tests/sim/workloads/permission_model.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/world/world.h"

enum {
    AUTH_WORKLOAD = 7, /* the first is the administrator */
    ASK_AGAIN_MS = 60,
    AUTH_WORKLOAD_MARK = 0xfc, /* replaces the client number in a tag */
    SESSIONS_EACH = 2,         /* each user's session limit */
    LAND_OPS = 1 << 14,
};

enum deed { REST = 0, FIRST, RULE, LOOK, MAKE, CHANGE, DROP, FELL, COPY, ADD, OPEN, DEEDS };

struct person {
    enum deed deed;
    uint64_t key;
    const char *path, *to;
    struct buf request;
    uint64_t tag, asked_us;
    uint64_t earlier_tag; /* the last tag of the previous request */
    uint64_t zxid;        /* the response's zxid; 0: no response yet */
    int code;
};

struct land_op {
    uint64_t zxid;
    enum op_kind kind;
    char path[48];
};

struct auth_workload {
    struct permission_model *permission_model;
    struct user_shares shares;
    struct person at[AUTH_WORKLOAD];
    struct land_op land[LAND_OPS]; /* the most recent ops */
    uint64_t land_count, generation;
};

static const char *const places[] = { "/land",     "/land/a",     "/land/b",
                                      "/land/c",   "/land/a/x",   "/land/b/x",
                                      "/land/a/y", "/land/a/x/1", "/land/c/x" };

void auth_workload_init(struct world *w)
{
    if (!w->options.auth_workload) return;
    w->auth_workload = mem_zalloc(sizeof *w->auth_workload);
    w->auth_workload->permission_model = permission_model_new();
    w->auth_workload->shares.max[SHARE_SESSIONS] = SESSIONS_EACH;
    w->auth_workload->shares.max[SHARE_WORK] =
        1; /* low enough to throttle even this light load */
}

void auth_workload_fini(struct world *w)
{
    if (w->auth_workload == NULL) return;
    for (int i = 0; i < AUTH_WORKLOAD; i++) buf_fini(&w->auth_workload->at[i].request);
    permission_model_free(w->auth_workload->permission_model);
    free(w->auth_workload);
}

bool auth_workload_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == AUTH_WORKLOAD_MARK;
}

uint64_t auth_workload_by(const struct world *w)
{
    return w->auth_workload == NULL ? 0 : PRINCIPAL_ADMIN;
}

struct user_shares *auth_workload_shares(const struct world *w)
{
    return w->auth_workload == NULL ? NULL : &w->auth_workload->shares;
}

/* --- the history --- */

void auth_workload_op(struct world *w, uint64_t zxid, const struct op *op)
{
    struct auth_workload *p = w->auth_workload;
    struct land_op *l;

    if (p == NULL) return;
    permission_model_note(p->permission_model, zxid, op);
    l = &p->land[p->land_count % LAND_OPS];
    if (op->path.len < 5 || op->path.len >= sizeof l->path ||
        memcmp(op->path.ptr, "/land", 5) != 0) {
        return;
    }
    /* A copy sets the sequence counter as part of creating the node. */
    *l = (struct land_op){ .zxid = zxid, .kind = op->sequence != 0 ? OP_CREATE : op->kind };
    memcpy(l->path, op->path.ptr, op->path.len);
    p->land_count++;
}

/* --- requests --- */

static void put_want(struct request *q, struct buf *wants, struct want want)
{
    want.version = -1;
    want_encode(wants, &want);
    q->wants_count++;
}

static void put_node(struct request *q, struct buf *wants, enum want_kind want,
                     const char *path, struct bytes data)
{
    put_want(q, wants,
             (struct want){ .kind = want,
                            .path = bytes_str(path),
                            .data = data,
                            .flags = want == WANT_CREATE ? TX_PARENTS : 0 });
}

static void put_user(struct world *w, struct request *q, struct buf *wants,
                     enum want_kind want, unsigned user)
{
    struct buf text = { 0 };
    char path[64];

    snprintf(path, sizeof path, ACCESS_USERS "/p%u", user);
    permission_model_draw(w->auth_workload->permission_model, &w->rng, &text);
    put_node(q, wants, want, path, buf_bytes(&text));
    buf_fini(&text);
}

static void put_key(struct world *w, struct request *q, struct buf *wants,
                    enum want_kind want, unsigned key)
{
    char path[64], line[32];

    snprintf(path, sizeof path, ACCESS_KEYS "/%u", PERMISSION_MODEL_KEY_FIRST + key);
    snprintf(line, sizeof line, "user p%u", (unsigned) draw(w, PERMISSION_MODEL_USERS));
    put_node(q, wants, want, path, bytes_str(line));
}

/* Writes a user's rules or a key's owner. Some writes fail, because the node exists or is
 * missing. */
static void put_rule(struct world *w, struct request *q, struct buf *wants)
{
    const uint64_t kind = draw(w, 16);
    const enum want_kind want = kind == 0 ? WANT_DELETE : kind < 4 ? WANT_CREATE : WANT_SET;

    if (draw(w, 3) > 0)
        put_user(w, q, wants, want, (unsigned) draw(w, PERMISSION_MODEL_USERS));
    else put_key(w, q, wants, want, (unsigned) draw(w, PERMISSION_MODEL_KEYS));
}

/* Creates all users, their keys and the initial nodes. */
static void put_first(struct world *w, struct request *q, struct buf *wants)
{
    for (unsigned i = 0; i < PERMISSION_MODEL_USERS; i++)
        put_user(w, q, wants, WANT_CREATE, i);
    for (unsigned i = 0; i < PERMISSION_MODEL_KEYS; i++)
        put_key(w, q, wants, WANT_CREATE, i);
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        put_node(q, wants, WANT_CREATE, places[i], BYTES_LIT("0"));
    }
}

static void put_call(struct request *q, struct buf *args, const char *path)
{
    q->kind = REQUEST_CALL;
    q->recipe = BYTES_LIT("counter");
    q->function = BYTES_LIT("add");
    buf_put_bytes_raw(args, BYTES_LIT("\x81\xa4path"));
    buf_put_u8(args, (uint8_t) (0xa0 | strlen(path)));
    buf_put_bytes_raw(args, bytes_str(path));
    q->args = buf_bytes(args);
}

static void put_deed(struct world *w, const struct person *p, struct request *q,
                     struct buf *wants, struct buf *args)
{
    static const enum want_kind kinds[DEEDS] = {
        [LOOK] = WANT_GET,    [MAKE] = WANT_CREATE,      [CHANGE] = WANT_SET,
        [DROP] = WANT_DELETE, [FELL] = WANT_DELETE_TREE, [COPY] = WANT_COPY
    };

    if (p->deed == FIRST) {
        put_first(w, q, wants);
    } else if (p->deed == RULE) {
        put_rule(w, q, wants);
    } else if (p->deed == ADD) {
        put_call(q, args, p->path);
    } else if (p->deed == OPEN) { /* never renewed */
        q->kind = REQUEST_SESSION_OPEN;
        q->timeout_ms = SESSION_TIMEOUT_MIN_MS;
        q->secret = BYTES_LIT("0123456789abcdef");
    } else {
        put_want(q, wants,
                 (struct want){ .kind = kinds[p->deed],
                                .path = bytes_str(p->path),
                                .data = BYTES_LIT("1"),
                                .to = bytes_str(p->to) });
    }
}

static void send(struct world *w, struct person *p)
{
    struct server *n = some_node(w);

    p->asked_us = w->now_us;
    if (!n->up || n->frozen) return;
    p->tag = ++w->auth_workload->generation << 16 | AUTH_WORKLOAD_MARK << 8 |
             (uint64_t) (p - w->auth_workload->at);
    (void) replica_submit(n->replica, node_time(n), p->tag, AUTH_WORKLOAD_MARK,
                          buf_bytes(&p->request));
    node_soon(n);
}

static void begin(struct world *w, struct person *p)
{
    const bool admin = p == w->auth_workload->at;
    struct request q = { .kind = REQUEST_WRITE };
    struct buf wants = { 0 }, args = { 0 };

    p->deed = w->auth_workload->generation == 0 ? FIRST
              : admin && draw(w, 3) > 0         ? RULE
                                                : LOOK + (enum deed) draw(w, DEEDS - LOOK);
    if (admin && p->deed == OPEN) p->deed = LOOK;
    p->key = admin ? PRINCIPAL_ADMIN
                   : PERMISSION_MODEL_KEY_FIRST + draw(w, PERMISSION_MODEL_KEYS);
    p->path = places[draw(w, sizeof places / sizeof *places)];
    p->to = places[draw(w, sizeof places / sizeof *places)];
    put_deed(w, p, &q, &wants, &args);
    q.by = p->key;
    q.wants = buf_bytes(&wants);
    buf_clear(&p->request);
    request_encode(&p->request, &q);
    buf_fini(&wants);
    buf_fini(&args);
    p->earlier_tag = p->tag;
    send(w, p);
}

/* --- R1 --- */

static unsigned word_of(enum op_kind kind)
{
    return kind == OP_CREATE   ? PERMISSION_MODEL_CREATE
           : kind == OP_DELETE ? PERMISSION_MODEL_DELETE
                               : PERMISSION_MODEL_WRITE;
}

/* Checks each op of the transaction, except those that create missing parents. */
static void judge_ops(struct world *w, const struct person *p, uint64_t zxid,
                      unsigned recipe)
{
    const struct auth_workload *all = w->auth_workload;
    const uint64_t first = all->land_count > LAND_OPS ? all->land_count - LAND_OPS : 0;

    for (uint64_t i = first; i < all->land_count; i++) {
        const struct land_op *l = &all->land[i % LAND_OPS];

        if (l->zxid != zxid || (p->deed == ADD && strcmp(l->path, p->path) != 0)) continue;
        if (permission_model_may(all->permission_model, zxid - 1, p->key,
                                 word_of(l->kind) | recipe, bytes_str(l->path)))
            continue;
        broken(w,
               "key %" PRIu64 " had no right for what it did at %s in transaction %" PRIu64,
               p->key, l->path, zxid);
    }
}

/* True if the user has the permissions that are checked before any node is read. */
static bool may_begin(const struct world *w, const struct person *p, uint64_t zxid)
{
    static const unsigned words[DEEDS] = { [LOOK] = PERMISSION_MODEL_READ,
                                           [MAKE] = PERMISSION_MODEL_CREATE,
                                           [CHANGE] = PERMISSION_MODEL_WRITE,
                                           [DROP] = PERMISSION_MODEL_DELETE,
                                           [FELL] = PERMISSION_MODEL_DELETE,
                                           [COPY] = PERMISSION_MODEL_READ,
                                           [ADD] = PERMISSION_MODEL_READ |
                                                   PERMISSION_MODEL_RECIPE };
    const struct permission_model *b = w->auth_workload->permission_model;

    return permission_model_may(b, zxid, p->key, words[p->deed], bytes_str(p->path)) &&
           (p->deed != COPY ||
            permission_model_may(b, zxid, p->key, PERMISSION_MODEL_CREATE,
                                 bytes_str(p->to)));
}

static bool may_add(const struct world *w, const struct person *p, uint64_t zxid)
{
    const struct permission_model *b = w->auth_workload->permission_model;
    const struct bytes path = bytes_str(p->path);

    return permission_model_may(b, zxid, p->key,
                                PERMISSION_MODEL_CREATE | PERMISSION_MODEL_RECIPE, path) &&
           permission_model_may(b, zxid, p->key,
                                PERMISSION_MODEL_WRITE | PERMISSION_MODEL_RECIPE, path);
}

static void judge(struct world *w, const struct person *p)
{
    const uint64_t before = p->zxid - 1;
    const bool begins = may_begin(w, p, before);

    w->stats.judged++;
    w->stats.not_permitted += p->code == ERR_NOT_PERMITTED;
    if (p->code != ERR_NOT_PERMITTED) {
        if (!begins) { /* any other error would reveal what exists */
            broken(w,
                   "key %" PRIu64
                   " was told of %s, without a right, in transaction %" PRIu64,
                   p->key, p->path, p->zxid);
        }
        if (p->code == 0)
            judge_ops(w, p, p->zxid, p->deed == ADD ? PERMISSION_MODEL_RECIPE : 0);
        return;
    }
    if (!begins ||
        ((p->deed == FELL || p->deed == COPY) &&
         permission_model_denies(w->auth_workload->permission_model, before, p->key))) {
        return;
    }
    if (p->deed == ADD && !may_add(w, p, before)) return;
    broken(w,
           "key %" PRIu64 " was refused at %s, and had the right, in transaction %" PRIu64,
           p->key, p->path, p->zxid);
}

/* After the faults, a retry does not abandon earlier attempts. A throttled user or a distant
 * cluster may take longer than ASK_AGAIN_MS for every response. */
static bool awaits(const struct world *w, const struct person *p, uint64_t tag)
{
    if (p->deed == REST || p->zxid != 0) return false;
    return w->healed == 0 ? tag == p->tag : tag > p->earlier_tag;
}

/* The response is checked later, because it can arrive before the history has its slot. */
void auth_workload_answer(struct world *w, uint64_t tag, int code, struct bytes bytes)
{
    struct person *p = &w->auth_workload->at[tag & 0xff];
    struct result r;

    if (!awaits(w, p, tag) || code != 0) return;
    if (result_decode(bytes, &r) != 0) broken(w, "a person's answer is no result");
    if (r.code == ERR_DISK_FULL || (r.code == ERR_BUSY && p->deed != OPEN)) return;
    trace(w, "key %" PRIu64 " is told of deed %d at %s: %s%.*s", p->key, (int) p->deed,
          p->path, r.code == 0 ? "ok" : "", (int) r.message.len,
          (const char *) r.message.ptr);
    if (r.code == ERR_BAD_PARAMS ||
        (p->key == PRINCIPAL_ADMIN && r.code == ERR_NOT_PERMITTED)) {
        broken(w, "the administrator is refused: %.*s", (int) r.message.len,
               (const char *) r.message.ptr);
    }
    p->zxid = r.zxid;
    p->code = r.code;
}

/* --- R2 --- */

static void look_at_servers(struct world *w)
{
    const char *path = places[draw(w, sizeof places / sizeof *places)];
    const uint64_t key = PERMISSION_MODEL_KEY_FIRST + draw(w, PERMISSION_MODEL_KEYS);
    const unsigned bit = (unsigned) draw(w, 4);

    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct server *n = &w->nodes[i];

        if (!n->up || n->dying || n->frozen) continue;
        struct queries *q = replica_queries(n->replica);
        const bool says = permission_check(queries_ask(q, key, (struct bytes){ 0 }),
                                           1u << bit, bytes_str(path));
        if (says != permission_model_may(w->auth_workload->permission_model,
                                         q->machine->zxid, key, 1u << bit,
                                         bytes_str(path))) {
            broken(w,
                   "node %u judges key %" PRIu64
                   " at %s by other rules than those of its state, %" PRIu64,
                   n->id, key, path, q->machine->zxid);
        }
    }
}

/* --- R4 --- */

static uint64_t sessions_of(struct kv_view *view, struct bytes user)
{
    struct session s;
    uint64_t count = 0;

    for (uint64_t id = 0; session_next(view, &id);) {
        count += session_read(view, id, &s) && bytes_equal(session_user(view, id), user);
    }
    return count;
}

static void look_at_shares(struct world *w)
{
    char user[16];

    snprintf(user, sizeof user, "p%u", (unsigned) draw(w, PERMISSION_MODEL_USERS));
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        struct server *n = &w->nodes[i];

        if (!n->up || n->dying || n->frozen) continue;
        struct resolver *r = replica_resolver(n->replica);

        if (r != NULL) shares_check(r);
        if (sessions_of(&n->applied.view, bytes_str(user)) > SESSIONS_EACH)
            broken(w, "user %s has more sessions than its share at node %u", user, n->id);
    }
}

/* --- lifecycle --- */

bool auth_workload_idle(struct world *w)
{
    bool idle = true;

    for (int i = 0; w->auth_workload != NULL && i < AUTH_WORKLOAD; i++) {
        struct person *p = &w->auth_workload->at[i];

        if (p->zxid != 0) {
            if (p->key != PRINCIPAL_ADMIN && p->deed != OPEN) judge(w, p);
            p->deed = REST;
            p->zxid = 0;
        }
        if (p->deed != REST && w->now_us - p->asked_us > 1000 * ASK_AGAIN_MS) send(w, p);
        idle = idle && p->deed == REST;
    }
    return idle;
}

static void live(struct world *w, void *ctx)
{
    const bool idle = auth_workload_idle(w);

    (void) ctx;
    const int acting = w->auth_workload->at[0].deed == FIRST ? 1 : AUTH_WORKLOAD;

    for (int i = 0; i < acting && w->healed == 0 && !world_is_full(w); i++) {
        if (w->auth_workload->at[i].deed == REST) begin(w, &w->auth_workload->at[i]);
    }
    look_at_servers(w);
    look_at_shares(w);
    if (!idle || w->healed == 0) world_at(w, 2000 + draw(w, 12000), live, NULL);
}

void auth_workload_start(struct world *w)
{
    if (w->auth_workload != NULL) world_at(w, 100000, live, NULL);
}
