#include "tests/sim/workloads/deploy_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/machine/script.h"
#include "tests/sim/workloads/deploy_model.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum {
    ROUNDS = 24,
    SESSION_MS = 120000,
    RESEND_MS = 500,
    LIMIT_MS = 20000,
    CRASH_PERMILLE = 60,
    SILENT_BELL = 0, /* never rings, so a call that waits for it times out */
};

/* In the order of their seqs. */
enum {
    CALL_WAITER, /* waits over several rounds */
    CALL_EARLY,  /* begins before a migration, and times out */
    CALL_LATE,   /* begins during a migration, and times out */
    CALL_GET,
    CALLS,
};

struct actor {
    uint64_t session, seq;
};

/* A request that is sent again until it has a result. */
struct exchange {
    struct buf bytes;
    uint64_t number, sent_us;
};

struct workload {
    struct world *w;
    struct deploy_model model;
    struct actor admin, caller;
    uint32_t revision, writes;    /* counters that make sources and values unique */
    struct exchange calls[CALLS]; /* of the caller; empty when finished */
    uint8_t bell;                 /* that CALL_WAITER waits for */
    struct deploy_sources waiter_sources;
};

/* --- requests --- */

static void exchange_send(struct world *w, struct exchange *e)
{
    struct request q;

    if (request_decode(buf_bytes(&e->bytes), &q) != 0)
        broken(w, "a request does not decode");
    e->number = scenario_request_send(w, scene_leader(w), &q);
    e->sent_us = w->now_us;
}

static struct exchange exchange_start(struct world *w, struct actor *a, struct request q)
{
    struct exchange e = { 0 };

    q.session = a->session;
    q.seq = ++a->seq;
    request_encode(&e.bytes, &q);
    exchange_send(w, &e);
    return e;
}

static bool is_final(int code)
{
    return code != SCENARIO_REQUEST_OPEN && code != ERR_BUSY && code != ERR_NO_QUORUM &&
           code != ERR_PENDING;
}

static struct scenario_request exchange_finish(struct world *w, struct exchange *e)
{
    const uint64_t limit_us = w->now_us + 1000 * (uint64_t) LIMIT_MS;

    while (!is_final(scenario_request_of(w, e->number).code)) {
        const bool open = scenario_request_of(w, e->number).code == SCENARIO_REQUEST_OPEN;

        if (w->now_us > e->sent_us + (open ? 1000u * RESEND_MS : 20000u))
            exchange_send(w, e);
        if (w->now_us > limit_us)
            broken(w, "a request of the deployment workload has no result");
        world_step(w);
    }
    buf_fini(&e->bytes);
    return scenario_request_of(w, e->number);
}

/* A client sends its open calls again to each new leader. */
static void maybe_crash(struct workload *k)
{
    struct world *w = k->w;

    scene_run(w, draw(w, 8));
    if (!chance(w, CRASH_PERMILLE)) return;
    const uint32_t leader = scene_leader(w);

    scene_crash(w, leader);
    scene_start(w, leader);
    for (size_t i = 0; i < CALLS; i++) {
        if (k->calls[i].bytes.len > 0) exchange_send(w, &k->calls[i]);
    }
}

static struct exchange write_start(struct workload *k, struct actor *a,
                                   const struct want *wants, uint32_t count)
{
    struct request q = { .kind = REQUEST_WRITE, .wants_count = count };
    struct buf bytes = { 0 };

    for (uint32_t i = 0; i < count; i++) want_encode(&bytes, &wants[i]);
    q.wants = buf_bytes(&bytes);
    const struct exchange e = exchange_start(k->w, a, q);

    buf_fini(&bytes);
    return e;
}

static struct want want_of(enum want_kind kind, const char *path, const char *data)
{
    return (struct want){ .kind = kind,
                          .path = bytes_str(path),
                          .data =
                              kind != WANT_DELETE ? bytes_str(data) : (struct bytes){ 0 },
                          .version = -1,
                          .flags = kind == WANT_CREATE ? TX_PARENTS : 0 };
}

static void expect_code(struct world *w, const char *what, int code, int wanted)
{
    if (code == wanted) return;
    broken(w, "%s ends with %s, but the model has %s", what,
           code == 0 ? "ok" : error_name(code), wanted == 0 ? "ok" : error_name(wanted));
}

static void write_node(struct workload *k, struct actor *a, struct want want)
{
    struct exchange e = write_start(k, a, &want, 1);

    expect_code(k->w, "a write", exchange_finish(k->w, &e).code, 0);
}

/* `bell` is the argument, which MessagePack encodes as one byte. */
static struct exchange call_start(struct workload *k, const char *function, uint8_t bell,
                                  uint64_t timeout_ms)
{
    return exchange_start(k->w, &k->caller,
                          (struct request){ .kind = REQUEST_CALL,
                                            .recipe = BYTES_LIT("report"),
                                            .function = bytes_str(function),
                                            .args = bytes_of(&bell, 1),
                                            .timeout_ms = timeout_ms });
}

static struct actor session_open(struct world *w)
{
    const struct request q = { .kind = REQUEST_SESSION_OPEN,
                               .timeout_ms = SESSION_MS,
                               .secret = BYTES_LIT("0123456789abcdef") };

    return (struct actor){
        .session =
            scenario_request_await(w, scenario_request_send(w, scene_leader(w), &q)).id
    };
}

static void session_close(struct world *w, const struct actor *a)
{
    const struct request q = { .kind = REQUEST_SESSION_CLOSE, .session = a->session };

    tenure_condemn(w, a->session);
    (void) scenario_request_await(w, scenario_request_send(w, scene_leader(w), &q));
}

/* --- the tree --- */

static struct kv_view *tree_of(struct world *w)
{
    return &scene_node(w, scene_leader(w))->applied.view;
}

/* Returns when the leader has applied all that the caller has sent. */
static void sync_calls(struct workload *k)
{
    write_node(k, &k->caller, want_of(WANT_SET, "/m", ""));
}

static bool is_migrating(struct world *w)
{
    struct node n;

    return script_node_read(tree_of(w), SCRIPT_MIGRATIONS, BYTES_LIT("wallet"), &n);
}

static void await_migration(struct workload *k)
{
    const uint64_t limit_us = k->w->now_us + 1000 * (uint64_t) LIMIT_MS;

    for (sync_calls(k); is_migrating(k->w); sync_calls(k)) {
        if (k->w->now_us > limit_us) broken(k->w, "a migration does not end"); /* D7 */
        maybe_crash(k);
    }
}

/* --- deployments --- */

/* Sends one transaction that turns the sources `from` into `to`, and returns its result. */
static int deploy(struct workload *k, const struct deploy_sources *from,
                  const struct deploy_sources *to)
{
    struct buf texts[DEPLOY_RECIPES] = { { 0 } };
    struct want wants[DEPLOY_RECIPES];
    char paths[DEPLOY_RECIPES][40];
    uint32_t count = 0;

    for (enum deploy_recipe i = 0; i < DEPLOY_RECIPES; i++) {
        const enum want_kind kind = from->of[i].revision == 0 ? WANT_CREATE
                                    : to->of[i].revision == 0 ? WANT_DELETE
                                                              : WANT_SET;

        if (from->of[i].revision == to->of[i].revision) continue;
        snprintf(paths[i], sizeof paths[i], SCRIPT_DIRECTORY "/%s", deploy_names[i]);
        deploy_source_text(&texts[i], i, to->of[i]);
        buf_put_u8(&texts[i], '\0');
        wants[count++] = want_of(kind, paths[i], (const char *) texts[i].ptr);
    }
    struct exchange e = write_start(k, &k->admin, wants, count);

    for (size_t i = 0; i < DEPLOY_RECIPES; i++) buf_fini(&texts[i]);
    maybe_crash(k);
    return exchange_finish(k->w, &e).code;
}

static void revise(struct workload *k, struct deploy_sources *s, enum deploy_recipe recipe)
{
    s->of[recipe].revision = ++k->revision;
    s->of[recipe].flaw = DEPLOY_SOUND;
}

static void expect_view(struct workload *k, struct exchange *call,
                        const struct deploy_sources *sources)
{
    const struct scenario_request result = exchange_finish(k->w, call);
    char wanted[DEPLOY_TEXT_MAX];

    deploy_view_text(wanted, sources);
    expect_code(k->w, "a call", result.code, 0);
    if (strstr(result.value, wanted) == NULL) { /* D5 */
        broken(k->w, "a call sees \"%s\", but the model has \"%s\"", result.value + 2,
               wanted);
    }
}

/* A deployment without a migration, which the model accepts or rejects. */
static void round_plain(struct workload *k)
{
    struct deploy_model *m = &k->model;
    struct deploy_sources next = m->sources;
    const enum deploy_recipe recipe = (enum deploy_recipe) draw(k->w, DEPLOY_RECIPES);
    const uint32_t kept = m->history_count[recipe];
    const uint64_t action = draw(k->w, 4);
    bool rejected = false;

    revise(k, &next, recipe);
    if (action == 0) { /* removal */
        next.of[recipe] = (struct deploy_source){ 0 };
        rejected = recipe != DEPLOY_REPORT;
    } else if (action == 1 && kept > 0 && m->history[recipe][kept - 1].revision != 0) {
        next.of[recipe] = m->history[recipe][kept - 1]; /* rollback */
        rejected = recipe == DEPLOY_WALLET &&
                   next.of[recipe].version < m->sources.of[recipe].version;
    } else if (action == 2 && recipe != DEPLOY_REPORT) {
        next.of[recipe].flaw = recipe == DEPLOY_MONEY ? DEPLOY_BREAKING : DEPLOY_GAP;
        next.of[recipe].version += 2;
        rejected = true;
    } else if (recipe == DEPLOY_MONEY) {
        next.of[recipe].version ^= 1; /* moves the wallet's trigger */
    }
    if (next.of[recipe].revision == m->sources.of[recipe].revision) return;
    expect_code(k->w, "a deployment", deploy(k, &m->sources, &next),
                rejected ? ERR_REFUSED : 0); /* D6 */
    if (!rejected) deploy_model_apply(m, &next, tree_of(k->w));
    if (m->sources.of[DEPLOY_REPORT].revision != 0) return;
    revise(k, &next, DEPLOY_REPORT);
    expect_code(k->w, "a deployment", deploy(k, &m->sources, &next), 0);
    deploy_model_apply(m, &next, tree_of(k->w));
}

/* --- migrations --- */

/* Sets, deletes or creates an account. Some sets store the value that the node already has. */
static void write_account(struct workload *k)
{
    const uint32_t i = (uint32_t) draw(k->w, DEPLOY_ACCOUNTS);
    struct deploy_account *a = &k->model.accounts[i];
    const enum want_kind kind = a->value[0] == '\0' ? WANT_CREATE
                                : chance(k->w, 250) ? WANT_DELETE
                                                    : WANT_SET;
    char path[16];
    struct node n;

    snprintf(path, sizeof path, "/m/a/%u", i);
    if (kind == WANT_DELETE) {
        a->value[0] = '\0';
    } else if (chance(k->w, 300) && node_read(tree_of(k->w), bytes_str(path), &n)) {
        snprintf(a->value, sizeof a->value, "%.*s", (int) n.data.len,
                 (const char *) n.data.ptr);
    } else {
        snprintf(a->value, sizeof a->value, "w%u", ++k->writes);
    }
    a->raced = true;
    write_node(k, &k->admin, want_of(kind, path, a->value));
}

/* Creates a node under one of the two paths that the trigger can be bound to. */
static void create_watched(struct workload *k, struct actor *a, uint32_t side,
                           unsigned flags)
{
    char path[32];

    snprintf(path, sizeof path, "/m/t%u/%u", side, ++k->writes);
    struct want want = want_of(WANT_CREATE, path, "");

    want.flags |= flags;
    write_node(k, a, want);
    k->model.triggered += side == k->model.sources.of[DEPLOY_MONEY].version;
}

/* While an endless migration runs, no change of a recipe that it involves is accepted. */
static void try_to_interfere(struct workload *k, const struct deploy_sources *running)
{
    struct deploy_sources next = *running;

    revise(k, &next, (enum deploy_recipe) draw(k->w, DEPLOY_RECIPES));
    expect_code(k->w, "a put during a migration", deploy(k, running, &next),
                ERR_REFUSED); /* D6 */
}

static struct deploy_sources migration_draw(struct workload *k)
{
    struct deploy_sources next = k->model.sources;

    if (chance(k->w, 600)) revise(k, &next, DEPLOY_MONEY);
    if (chance(k->w, 300)) revise(k, &next, DEPLOY_REPORT);
    revise(k, &next, DEPLOY_WALLET);
    next.of[DEPLOY_WALLET].version += 1 + (uint32_t) draw(k->w, 2);
    if (chance(k->w, 650)) {
        next.of[DEPLOY_WALLET].flaw = (enum deploy_flaw)(DEPLOY_FAILS + draw(k->w, 3));
    }
    return next;
}

static void round_migration(struct workload *k)
{
    struct world *w = k->w;
    struct deploy_model *m = &k->model;
    const struct deploy_sources next = migration_draw(k);
    const enum deploy_flaw flaw = next.of[DEPLOY_WALLET].flaw;
    struct actor guest = session_open(w);

    create_watched(k, &guest, m->sources.of[DEPLOY_MONEY].version, TX_EPHEMERAL);
    k->calls[CALL_EARLY] = call_start(k, "wait", SILENT_BELL, 20 + draw(w, 60));

    expect_code(w, "a migrating put", deploy(k, &m->sources, &next), 0);
    k->calls[CALL_LATE] = call_start(k, "wait", SILENT_BELL, 1 + draw(w, 40));
    k->calls[CALL_GET] = call_start(k, "get", 0, 0);

    session_close(w, &guest);
    m->triggered++;
    for (uint64_t i = draw(w, 8); i > 0; i--) {
        write_account(k);
        maybe_crash(k);
    }
    if (flaw == DEPLOY_ENDLESS) {
        try_to_interfere(k, &next);
        expect_code(w, "an abort", deploy(k, &next, &m->sources), 0);
    }
    if (chance(w, 300))
        create_watched(k, &k->admin, m->sources.of[DEPLOY_MONEY].version, 0);
    await_migration(k);
    if (flaw == DEPLOY_SOUND) {
        deploy_model_apply(m, &next, tree_of(w));
        k->waiter_sources = next;
    }
    expect_view(k, &k->calls[CALL_GET], &m->sources);
    expect_code(w, "a call with a timeout", exchange_finish(w, &k->calls[CALL_EARLY]).code,
                ERR_TIMEOUT);
    expect_code(w, "a call with a timeout", exchange_finish(w, &k->calls[CALL_LATE]).code,
                ERR_TIMEOUT);
}

/* --- the whole run --- */

static void waiter_start(struct workload *k)
{
    k->calls[CALL_WAITER] = call_start(k, "wait", ++k->bell, 0);
    k->waiter_sources = k->model.sources;
    sync_calls(k);
}

static void waiter_finish(struct workload *k)
{
    char path[32];

    snprintf(path, sizeof path, "/m/bells/%u", (unsigned) k->bell);
    write_node(k, &k->admin, want_of(WANT_CREATE, path, ""));
    expect_view(k, &k->calls[CALL_WAITER], &k->waiter_sources);
}

static void set_up(struct workload *k)
{
    static const char *const nodes[][2] = {
        { "/m/first", "1" }, { "/m/last", "1" },      { "/m/torn", "0" },
        { "/m/seats", "0" }, { "/m/triggered", "0" }, { "/m/done", "" },
        { "/m/calls", "" },  { "/m/a", "" },
    };
    struct deploy_sources first = { .of[DEPLOY_WALLET].version = 1 };

    k->admin = session_open(k->w);
    k->caller = session_open(k->w);
    for (size_t i = 0; i < sizeof nodes / sizeof *nodes; i++) {
        write_node(k, &k->admin, want_of(WANT_CREATE, nodes[i][0], nodes[i][1]));
    }
    for (size_t i = 0; i < 2 * DEPLOY_ACCOUNTS; i++) write_account(k);
    for (enum deploy_recipe i = 0; i < DEPLOY_RECIPES; i++) revise(k, &first, i);
    expect_code(k->w, "a deployment", deploy(k, &k->model.sources, &first), 0);
    deploy_model_apply(&k->model, &first, tree_of(k->w));
}

void deploy_workload_run(struct world *w)
{
    struct workload *k = mem_zalloc(sizeof *k);

    k->w = w;
    set_up(k);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        if (round % 4 == 0) waiter_start(k);
        deploy_model_check(w, &k->model, tree_of(w), 1);
        if (chance(w, 450)) round_migration(k);
        else round_plain(k);
        create_watched(k, &k->admin, (uint32_t) draw(w, 2), 0);
        if (round % 4 == 3) waiter_finish(k);
        sync_calls(k);
    }
    deploy_model_check(w, &k->model, tree_of(w), 0);
    session_close(w, &k->admin);
    session_close(w, &k->caller);
    free(k);
}
