/* Random programs of nested blocks run twice: once without telling the leader about their blocks, which
 * shows who waits forever, and once with it. Both runs are the same until the first `deadlock`. */
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/resolver/locks/locks.h"
#include "core/resolver/locks/fields.h"
#include "core/rpc/rpc.h"
#include "lua/host/host.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum {
    THREADS = 4,
    DEPTH = 3,
    SEEDS = 300,
    TICK_MS = 100,
    QUIET_MS = 6000,
    LIMIT_MS = 2500,
    WAITING = 1
};

enum kind { LOCK, READ, WRITE, PERMITS, ALL, OWN, EITHER, KINDS };
enum limit {
    NONE,
    TIMEOUT,
    MAX_HOLD,
    CANCEL
}; /* CANCEL: a limit that only the client knows, which therefore opts out */

static const char SOURCE[] =
    "local m = { about = { acquire = { grant = {} }, either = { grant = {} },\n"
    "  mailbox = {}, gate = { grant = {} } } }\n"
    "function m.acquire(tx, a)\n"
    "  local mine, wait = tx:take_turn(a.path, a.path .. '/owner')\n"
    "  return mine and tx:grant(a.path .. '/owner') or wait end\n"
    "function m.either(tx, a)\n"
    "  local x, y = a.path .. '/x', a.path .. '/y'\n"
    "  if tx:exists(x) and tx:exists(y) then return tx:wait(x, y) end\n"
    "  return tx:grant(tx:exists(x) and y or x) end\n"
    "function m.mailbox(tx, a)\n"
    "  if tx:get('/own/0/owner') ~= 'go' then return tx:wait('/own/0/owner') end\n"
    "  return true end\n"
    "function m.gate(tx, a)\n"
    "  if tx:exists('/open') then return tx:grant(a.path) end\n"
    "  return tx:wait_gone(tx:enter('/gate')) end\n"
    "return m";

struct block {
    enum kind kind;
    enum limit limit;
    unsigned path, weight, pause_ms; /* the pause follows the grant */
};

struct thread {
    struct block blocks[DEPTH];
    struct buf grants[DEPTH], args, wants;
    struct request call;
    size_t session, held;
    uint64_t tag, wake_ms, cancel_ms,
        lost_ms; /* the loss of a grant interrupts its block */
    bool is_done, has_failed;
};

struct outcome {
    bool is_stuck[THREADS], is_any_stuck;
    int first_victim;
    uint64_t longest_quiet_ms; /* before a failure */
};

static struct rig g;
static struct lua_host *host;
static struct thread threads[THREADS];
static uint64_t sessions[THREADS], seqs[THREADS], random_state;

static unsigned draw(unsigned count)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned) (random_state >> 33) % count;
}

/* Few kinds in one program, so that its threads meet. */
static void make_program(uint64_t seed, bool has_limits)
{
    random_state = seed;
    const enum kind kinds[] = { draw(KINDS), draw(KINDS) };

    for (struct thread *t = threads; t < threads + THREADS; t++) {
        *t = (struct thread){ .session = draw(THREADS), .lost_ms = UINT64_MAX };
        t->wake_ms = g.now.now_ms + draw(8) * TICK_MS;
        for (struct block *b = t->blocks; b < t->blocks + DEPTH; b++) {
            b->kind = kinds[draw(2)];
            if (b->kind == READ || b->kind == WRITE) b->kind = draw(3) == 0 ? WRITE : READ;
            b->limit = has_limits && draw(3) == 0 ? 1 + draw(3) : NONE;
            b->path = draw(4);
            b->weight = 1 + draw(2);
            b->pause_ms = draw(4) == 0 ? LIMIT_MS : draw(3) * TICK_MS;
        }
    }
}

static bool has_max_hold(const struct block *b)
{
    return b->limit == MAX_HOLD && (b->kind == LOCK || b->kind == ALL);
}

static void put_args(struct thread *t, const struct block *b)
{
    static const char *const directories[KINDS] = { "lock", "rw",  "rw",    "permits",
                                                    "lock", "own", "either" };
    const bool is_leased = has_max_hold(b);
    char path[32];

    buf_clear(&t->args);
    pack_map(&t->args, 1u + (b->kind == PERMITS ? 2 : 0) + (is_leased ? 2 : 0));
    pack_cstr(&t->args, b->kind == ALL ? "paths" : "path");
    if (b->kind == ALL) pack_array(&t->args, 2);
    for (unsigned i = 0; i < (b->kind == ALL ? 2u : 1u); i++) {
        snprintf(path, sizeof path, "/%s/%u", directories[b->kind], b->path + i);
        pack_cstr(&t->args, path);
    }
    if (b->kind == PERMITS) {
        pack_cstr(&t->args, "limit");
        pack_uint(&t->args, 3);
        pack_cstr(&t->args, "weight");
        pack_uint(&t->args, b->weight);
    }
    if (!is_leased) return;
    pack_cstr(&t->args, "max_hold");
    pack_uint(&t->args, LIMIT_MS);
    pack_cstr(&t->args, "delay");
    pack_uint(&t->args, 0);
}

static void put_guard(struct thread *t, struct bytes path, uint64_t token)
{
    want_encode(&t->wants,
                &(struct want){ .kind = WANT_GUARD, .path = path, .token = token });
    t->call.wants_count++;
}

/* One run has the grants as plain guards, and the other as `holding`. */
static void put_guards(struct thread *t, bool tells)
{
    buf_clear(&t->wants);
    for (int i = 0; tells && i < GUARD_HOLDING; i++) put_guard(t, BYTES_LIT("/"), 0);
    for (size_t i = 0; i < t->held; i++) {
        const struct bytes grant = buf_bytes(&t->grants[i]);
        struct reader token = packed_field(grant, BYTES_LIT("token")),
                      paths = packed_field(grant, BYTES_LIT("paths"));
        const uint64_t number = packed_uint(&token, 0), count = packed_list(&paths);

        if (count == 0) paths = packed_field(grant, BYTES_LIT("path"));
        for (uint64_t at = 0; at < count || at == 0; at++)
            put_guard(t, packed_path(&paths), number);
    }
    t->call.wants = buf_bytes(&t->wants);
}

static struct request call_of(const struct thread *t, struct bytes name, struct bytes args)
{
    const size_t dot =
        (size_t) ((const uint8_t *) memchr(name.ptr, '.', name.len) - name.ptr);

    return (struct request){ .kind = REQUEST_CALL,
                             .session = sessions[t->session],
                             .seq = ++seqs[t->session],
                             .recipe = bytes_of(name.ptr, dot),
                             .function = bytes_of(name.ptr + dot + 1, name.len - dot - 1),
                             .args = args };
}

static void acquire(struct thread *t, bool tells)
{
    static const char *const names[KINDS] = { "lock.acquire",     "rwlock.read",
                                              "rwlock.write",     "semaphore.acquire",
                                              "lock.acquire_all", "my.acquire",
                                              "my.either" };
    const struct block *b = &t->blocks[t->held];

    put_args(t, b);
    t->call = call_of(t, bytes_str(names[b->kind]), buf_bytes(&t->args));
    t->call.timeout_ms = b->limit == TIMEOUT ? LIMIT_MS : 0;
    t->cancel_ms = b->limit == CANCEL ? g.now.now_ms + LIMIT_MS : UINT64_MAX;
    if (t->lost_ms < t->cancel_ms) t->cancel_ms = t->lost_ms;
    put_guards(t, tells && b->limit != CANCEL);
    t->tag = rig_submit(&g, &t->call);
}

static void leave_blocks(struct thread *t)
{
    while (t->held > 0) {
        const struct bytes grant = buf_bytes(&t->grants[--t->held]);
        struct reader name = packed_field(grant, BYTES_LIT("release_with"));
        const struct request release = call_of(t, packed_text(&name), grant);

        rig_submit(&g, &release);
    }
    t->is_done = true;
}

/* Returns whether the thread has done anything, or is about to. */
static bool step(struct thread *t, bool tells)
{
    if (t->is_done) return false;
    if (t->tag == 0) {
        if (g.now.now_ms >= t->wake_ms && t->held == DEPTH) leave_blocks(t);
        else if (g.now.now_ms >= t->wake_ms) acquire(t, tells);
        return true;
    }
    const struct result *answer = rig_answer(&g, t->tag);

    if (answer->code == WAITING && g.now.now_ms >= t->cancel_ms)
        rig_cancel(&g, (struct rig_id){ t->call.session, t->call.seq });
    if (answer->code == WAITING) return false;
    t->tag = 0;
    t->has_failed = answer->code == ERR_DEADLOCK;
    if (answer->code != 0) {
        if (!t->has_failed && answer->code != ERR_TIMEOUT && answer->code != ERR_CANCELLED)
            IS(answer->code, ERR_GUARD_FAILED);
        leave_blocks(t);
        return true;
    }
    buf_put_bytes_raw(&t->grants[t->held], answer->value);
    if (has_max_hold(&t->blocks[t->held]) && t->lost_ms == UINT64_MAX)
        t->lost_ms = g.now.now_ms + LIMIT_MS;
    t->wake_ms = g.now.now_ms + t->blocks[t->held++].pause_ms;
    return true;
}

static void begin(void)
{
    rig_init_with(&g, 1, host_scripts(host));
    rig_want(&g, (struct rig_id){ 0 },
             &(struct want){ .kind = WANT_CREATE,
                             .flags = TX_PARENTS,
                             .path = BYTES_LIT("/tidelock/recipes/my"),
                             .data = bytes_str(SOURCE) });
    for (size_t i = 0; i < THREADS; i++) {
        sessions[i] = rig_open(&g);
        seqs[i] = 0;
    }
}

static void change_leader(void)
{
    rig_new_reign(&g, 0);
    for (struct thread *t = threads; t < threads + THREADS; t++) {
        if (t->tag != 0 && rig_answer(&g, t->tag)->code == WAITING)
            t->tag = rig_submit(&g, &t->call);
    }
}

static void count_parties(void *ctx, const struct lock_row *row)
{
    size_t *counts = ctx;

    counts[0] += row->holder_count;
    counts[1] += row->waiter_count;
}

static void add_path(void *ctx, const struct lock_row *row)
{
    buf_put_bytes(ctx, row->path);
}

static bool a_limit_selects_the_first_locks(void)
{
    struct buf all = { 0 }, some = { 0 };
    struct lock_query q = { .limit = SIZE_MAX, .lock = add_path, .ctx = &all };
    const uint64_t count = resolver_list_locks(g.resolver, &q).count;
    struct reader first = reader_of(buf_bytes(&all));
    bool holds = resolver_list_locks(g.resolver, &(struct lock_query){ 0 }).work == 0;

    for (q.ctx = &some, q.limit = 1; holds && q.limit <= count; q.limit++) {
        (void) read_bytes(&first, SIZE_MAX);
        buf_clear(&some);
        holds =
            resolver_list_locks(g.resolver, &q).count == count &&
            bytes_equal(buf_bytes(&some), bytes_of(all.ptr, all.len - reader_left(&first)));
    }
    buf_fini(&all);
    buf_fini(&some);
    return holds;
}

/* Without time limits, the threads know exactly what they hold and await. */
static bool listing_is_exact(void)
{
    size_t listed[2] = { 0 }, expected[2] = { 0 };

    for (const struct thread *t = threads; t < threads + THREADS; t++) {
        for (size_t i = 0; i < t->held + (t->tag != 0); i++)
            expected[i == t->held] += t->blocks[i].kind == ALL ? 2 : 1;
    }
    const struct lock_query all = { .limit = SIZE_MAX,
                                    .lock = count_parties,
                                    .ctx = listed };

    return resolver_list_locks(g.resolver, &all).is_complete && listed[0] == expected[0] &&
           listed[1] == expected[1] && a_limit_selects_the_first_locks();
}

static struct outcome run(uint64_t seed, bool has_limits, bool tells)
{
    struct outcome o = { .first_victim = -1 };

    begin();
    make_program(seed, has_limits);
    for (uint64_t tick = 0, quiet_ms = 0; quiet_ms < QUIET_MS + (tells ? 0 : 1000);
         tick++) {
        bool is_busy = false;

        if (tick == seed % 64) {
            change_leader();
            quiet_ms = 0;
        }
        for (int i = 0; i < THREADS; i++) {
            const bool had_failed = threads[i].has_failed;

            is_busy |= step(&threads[i], tells);
            (void) resolver_renew(g.resolver, sessions[i], g.now.now_ms);
            if (threads[i].has_failed == had_failed) continue;
            if (o.first_victim < 0) o.first_victim = i;
            if (quiet_ms > o.longest_quiet_ms) o.longest_quiet_ms = quiet_ms;
        }
        quiet_ms = is_busy ? 0 : quiet_ms + TICK_MS;
        rig_pass(&g, TICK_MS);
        rig_settle(&g);
    }
    if (!has_limits && !listing_is_exact()) IS(seed, 0);
    for (struct thread *t = threads; t < threads + THREADS; t++) {
        o.is_any_stuck |= o.is_stuck[t - threads] = !t->is_done;
        for (size_t i = 0; i < DEPTH; i++) buf_fini(&t->grants[i]);
        buf_fini(&t->args);
        buf_fini(&t->wants);
    }
    rig_fini(&g);
    return o;
}

/* Each of these is the first seed that breaks the rule, or 0. */
struct mistakes {
    uint64_t wrong, missed, late;
};

static void note(uint64_t *first, bool is_mistake, uint64_t seed)
{
    if (is_mistake && *first == 0) *first = seed;
}

static void check_programs(bool has_limits)
{
    struct mistakes m = { 0 };
    int stuck = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const struct outcome plain = run(seed, has_limits, false),
                             told = run(seed, has_limits, true);

        stuck += plain.is_any_stuck;
        note(&m.wrong,
             plain.first_victim >= 0 ||
                 (told.first_victim >= 0 && !plain.is_stuck[told.first_victim]),
             seed);
        note(&m.missed, told.is_any_stuck, seed);
        note(&m.late, !has_limits && told.longest_quiet_ms > 2000, seed);
    }
    printf("# %d of %d programs have a deadlock\n", stuck, SEEDS);
    OK(stuck > SEEDS / 10 && stuck < SEEDS);
    IS(m.wrong, 0);
    IS(m.missed, 0);
    IS(m.late, 0);
}

static void exactly_the_calls_that_would_wait_forever_are_failed(void)
{
    check_programs(false);
}

static void a_cycle_that_a_time_limit_ends_fails_nobody(void)
{
    check_programs(true);
}

/* The first thread holds /own/0, and calls `function` within that block. */
static uint64_t wait_in_a_block(const char *function)
{
    struct thread *t = threads;

    begin();
    *t = (struct thread){ .blocks = { { .kind = OWN } }, .lost_ms = UINT64_MAX };
    OK(step(t, true));
    rig_settle(&g);
    OK(step(t, true));
    put_args(t, &(struct block){ .kind = EITHER });
    t->call = call_of(t, bytes_str(function), buf_bytes(&t->args));
    put_guards(t, true);
    t->tag = rig_submit(&g, &t->call);
    for (int ms = 0; ms < QUIET_MS; ms += TICK_MS) {
        (void) resolver_renew(g.resolver, t->call.session, g.now.now_ms);
        rig_pass(&g, TICK_MS);
        rig_settle(&g);
    }
    IS(rig_answer(&g, t->tag)->code, WAITING);
    return t->tag;
}

static void expect_grant(uint64_t tag)
{
    rig_settle(&g);
    IS(rig_answer(&g, tag)->code, 0);
    buf_fini(&threads->grants[0]);
    buf_fini(&threads->args);
    buf_fini(&threads->wants);
    rig_fini(&g);
}

static void a_call_may_wait_for_a_write_to_its_own_grant(void)
{
    const uint64_t tag = wait_in_a_block("my.mailbox");

    rig_set(&g, (struct rig_id){ 0 }, "/own/0/owner", "go");
    expect_grant(tag);
}

static void a_call_may_wait_for_the_deletion_of_its_own_place(void)
{
    const uint64_t tag = wait_in_a_block("my.gate");

    rig_create(&g, (struct rig_id){ 0 }, "/open", 0);
    rig_delete(&g, (struct rig_id){ 0 }, "/gate/queue/0000000000");
    expect_grant(tag);
}

int main(void)
{
    host = host_new((struct sandbox_budget){ SCRIPT_MEMORY_MAX, SCRIPT_FUEL_MAX, 0 });
    TEST(exactly_the_calls_that_would_wait_forever_are_failed);
    TEST(a_cycle_that_a_time_limit_ends_fails_nobody);
    TEST(a_call_may_wait_for_a_write_to_its_own_grant);
    TEST(a_call_may_wait_for_the_deletion_of_its_own_place);
    host_free(host);
    return tap_done();
}
