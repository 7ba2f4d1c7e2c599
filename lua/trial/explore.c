#include "lua/trial/explore.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/base/hash.h"
#include "core/base/os_time.h"
#include "lua/trial/coverage.h"
#include "lua/trial/explore_run.h"

enum {
    /* The defaults take a few seconds for a typical recipe. */
    DEPTH_DEFAULT = 10,
    INTERLEAVINGS_DEFAULT = 50000,
    SEEDS_DEFAULT = 2000,
    RANDOM_STEPS = 30,
    RANDOM_TRIES = 200,    /* to find a step that is enabled */
    STATES_MAX = 16000000, /* about 1 GB */
    PROGRESS_MS = 1000,
};

static const uint64_t SEEN_BIT = (uint64_t) 1 << 63; /* marks a used slot of `seen` */

struct sequence {
    struct step_move moves[EXPLORE_DEPTH_MAX];
    unsigned count;
    bool is_random;
};

/* A state that the search has reached, by the shortest sequence that leads to it. */
struct search_state {
    uint64_t fingerprint;
    uint32_t parent;
    uint8_t depth;
    uint8_t clients_used; /* the highest client in the sequence */
    struct step_move move;
};

struct explorer {
    struct explore_run *run;
    const struct explore_options *options;
    struct explore_report *report;
    struct coverage *coverage;
    struct explore_progress progress;
    uint64_t began_ms, progress_ms;
    bool is_over;       /* after a failure that makes further ones uninteresting */
    bool is_incomplete; /* a limit ended the search within the next depth */
    unsigned failures;
    struct buf outside_paths; /* not empty: a second search must write them */

    struct buf states; /* of struct search_state, in the order of their depth */
    uint64_t *seen;    /* an open hash table of fingerprints; 0: free */
    size_t seen_count, seen_cap;
};

static uint64_t now_ms(void)
{
    return os_ns(CLOCK_MONOTONIC) / 1000000;
}

static bool has_ended(const struct explorer *s)
{
    return s->is_over || s->run->error.len > 0;
}

/* Reports the progress, and returns whether `share` percent of the time limit have passed. */
static bool is_out_of_time(struct explorer *s, unsigned share)
{
    const uint64_t now = now_ms(), limit_ms = s->options->time_ms_max;

    if (s->options->progress != NULL && now - s->progress_ms >= PROGRESS_MS) {
        s->progress_ms = now;
        s->options->progress(s->options->ctx, &s->progress);
    }
    return limit_ms != 0 && now - s->began_ms >= limit_ms * share / 100;
}

/* --- failures --- */

/* Runs the sequence with all checks. Removes the steps that are not enabled, and those after a failure. */
static bool fails(struct explorer *s, struct sequence *q, bool describes)
{
    enum step_outcome outcome = STEP_TAKEN;
    unsigned count = 0;

    explore_run_begin(s->run, q->is_random, describes);
    for (unsigned i = 0; i < q->count && outcome != STEP_FAILED; i++) {
        outcome = explore_run_step(s->run, &q->moves[i], NULL);
        if (outcome == STEP_DEAD_END) return false;
        if (outcome != STEP_DISABLED) q->moves[count++] = q->moves[i];
    }
    q->count = count;
    return outcome == STEP_FAILED || explore_run_finish(s->run) == STEP_FAILED;
}

static void remove_move(struct sequence *q, unsigned at)
{
    memmove(&q->moves[at], &q->moves[at + 1], (--q->count - at) * sizeof *q->moves);
}

static bool adopt_if_failing(struct explorer *s, struct sequence *q,
                             struct sequence *candidate, const char *kind)
{
    if (!fails(s, candidate, false) || strcmp(s->run->kind, kind) != 0) return false;
    *q = *candidate;
    return true;
}

/* Removes one step, or two that belong together, such as an acquire and its release. */
static bool shorten(struct explorer *s, struct sequence *q, const char *kind)
{
    for (unsigned distance = 0; distance < q->count; distance++) {
        for (unsigned at = q->count; at-- > distance;) {
            struct sequence candidate = *q;

            remove_move(&candidate, at);
            if (distance > 0) remove_move(&candidate, at - distance);
            if (adopt_if_failing(s, q, &candidate, kind)) return true;
        }
    }
    return false;
}

/* Replaces one pick with the first choice, which also drops optional arguments. */
static bool simplify(struct explorer *s, struct sequence *q, const char *kind)
{
    for (unsigned at = 0; at < q->count; at++) {
        for (unsigned pick = 0; pick < q->moves[at].picks_count; pick++) {
            struct sequence candidate = *q;

            if (q->moves[at].picks[pick] == 0) continue;
            candidate.moves[at].picks[pick] = 0;
            if (adopt_if_failing(s, q, &candidate, kind)) return true;
        }
    }
    return false;
}

static void fail_as_nondeterministic(struct explorer *s)
{
    struct buf *error = &s->run->error, names = { 0 };

    explore_run_changed_variables(s->run, &names);
    if (error->len == 0) {
        buf_put_text(error,
                     "the steps are not deterministic: the same sequence of steps gave two "
                     "different results");
        if (names.len > 0)
            buf_printf(error,
                       ". Possible cause: these variables are not reset when the explorer "
                       "starts over: %.*s",
                       (int) names.len, (const char *) names.ptr);
        buf_put_text(error, ". Reset your test's variables in the exploration's `setup` "
                            "function, or replace them with fields of t.model");
    }
    buf_fini(&names);
}

static void put_heading(struct explorer *s, const char *verdict)
{
    buf_printf(&s->report->text, "%s ", verdict);
    buf_put_bytes_raw(&s->report->text, s->progress.name);
    buf_put_text(&s->report->text, ": ");
}

static void put_failure(struct explorer *s, const struct sequence *q)
{
    struct buf *out = &s->report->text, test = { 0 };

    put_heading(s, "FAILED");
    explore_run_describe(s->run, out, &test);
    buf_printf(out, " after %u step%s%s\n  ", q->count, q->count == 1 ? "" : "s",
               q->is_random ? " (found in a random run; unneeded steps were removed)" : "");
    buf_put_bytes_raw(out, buf_bytes(&s->run->message));
    buf_put_text(out, "\n\n");
    buf_put_bytes_raw(out, buf_bytes(&s->run->file.said));
    buf_put_text(out, "To reproduce the failure, add this test to the end of ");
    buf_put_bytes_raw(out, s->run->file.tests->tests_name);
    buf_put_text(out, ":\n\n");
    buf_put_bytes_raw(out, buf_bytes(&test));
    buf_put_u8(out, '\n');
    buf_fini(&test);
}

/* A minor failure must not hide a lost wake-up or a violated invariant, so the search goes on
 * without that check. */
static void report_failure(struct explorer *s, struct sequence *q)
{
    char kind[sizeof s->run->kind];

    memcpy(kind, s->run->kind, sizeof kind);
    const bool is_slow = strcmp(kind, "termination") == 0;

    for (int i = 0; q->is_random && i < (is_slow ? 3 : 500); i++) {
        if (!shorten(s, q, kind) && (is_slow || !simplify(s, q, kind))) break;
    }
    if (!fails(s, q, true)) {
        fail_as_nondeterministic(s);
        return;
    }
    put_failure(s, q);
    s->failures++;
    s->is_over =
        strstr("script_error leftover not_idempotent late_wakeup", s->run->kind) == NULL;
    explore_run_ignore(s->run);
}

/* --- the exhaustive search --- */

static struct search_state *state_at(const struct explorer *s, size_t index)
{
    return (struct search_state *) (void *) s->states.ptr + index;
}

static size_t states_count(const struct explorer *s)
{
    return s->states.len / sizeof(struct search_state);
}

static uint64_t *seen_slot(const struct explorer *s, uint64_t key)
{
    size_t at = key & (s->seen_cap - 1);

    while (s->seen[at] != 0 && s->seen[at] != key) at = (at + 1) & (s->seen_cap - 1);
    return &s->seen[at];
}

static bool is_seen(const struct explorer *s, uint64_t fingerprint)
{
    return *seen_slot(s, fingerprint | SEEN_BIT) != 0;
}

static void see(struct explorer *s, uint64_t fingerprint)
{
    if (2 * s->seen_count >= s->seen_cap) {
        uint64_t *old = s->seen;
        const size_t old_cap = s->seen_cap;

        s->seen_cap = old_cap == 0 ? 1024 : 2 * old_cap;
        s->seen = mem_zalloc(s->seen_cap * sizeof *s->seen);
        for (size_t i = 0; i < old_cap; i++) {
            if (old[i] != 0) *seen_slot(s, old[i]) = old[i];
        }
        free(old);
    }
    *seen_slot(s, fingerprint | SEEN_BIT) = fingerprint | SEEN_BIT;
    s->progress.states = ++s->seen_count;
}

/* The search at one state, whose successors it visits. */
struct expansion {
    uint32_t index;
    struct search_state state;
    struct sequence path;
    bool is_there;        /* the run is in that state */
    bool is_saved;        /* explore_run_restore() returns to it */
    bool has_extra_steps; /* it has taken steps other than `path` */
};

static void return_to_state(struct explorer *s, struct expansion *e)
{
    e->is_there = true;
    e->has_extra_steps = false;
    if (e->is_saved) {
        explore_run_restore(s->run);
        return;
    }
    s->run->file.monitor.coverage = NULL;
    explore_run_begin(s->run, false, false);
    for (unsigned i = 0; i < e->path.count; i++) {
        struct step_move move = e->path.moves[i];

        if (explore_run_step(s->run, &move, NULL) != STEP_TAKEN)
            fail_as_nondeterministic(s);
    }
    s->run->file.monitor.coverage = &s->coverage->observer;
}

/* A step that returns false may have changed the model first, so a difference is confirmed. */
static void check_determinism(struct explorer *s, struct expansion *e)
{
    const uint64_t fingerprint = explore_run_fingerprint(s->run);

    if (fingerprint == e->state.fingerprint) return;
    return_to_state(s, e);
    if (explore_run_fingerprint(s->run) != fingerprint) fail_as_nondeterministic(s);
    if (!is_seen(s, fingerprint)) see(s, fingerprint);
    e->state.fingerprint = fingerprint;
}

static void add_state(struct explorer *s, const struct expansion *e,
                      const struct step_move *move, uint64_t fingerprint)
{
    const unsigned client = s->run->actions[move->action - 1].client;
    const struct search_state state = {
        .fingerprint = fingerprint,
        .parent = e->index,
        .depth = (uint8_t) (e->state.depth + 1),
        .clients_used =
            client > e->state.clients_used ? (uint8_t) client : e->state.clients_used,
        .move = *move,
    };

    buf_put(&s->states, &state, sizeof state);
}

static void report_move(struct explorer *s, struct expansion *e,
                        const struct step_move *move)
{
    struct sequence q = e->path;

    q.moves[q.count++] = *move;
    e->is_saved = false;
    report_failure(s, &q);
}

/* Completes the picks of `move`, and fills in how many choices each had.
 *
 * A step that changes nothing, such as a read, leaves the run in the same state, so the next step
 * needs no new run. If that step finds something new, it is repeated without the extra requests. */
static void visit(struct explorer *s, struct expansion *e, struct step_move *move,
                  uint8_t *counts)
{
    if (!e->is_there) return_to_state(s, e);
    enum step_outcome outcome = explore_run_step(s->run, move, NULL);

    memcpy(counts, s->run->file.choices.counts, MOVE_PICKS_MAX);
    if (outcome == STEP_DISABLED) return;
    const uint64_t fingerprint =
        outcome == STEP_TAKEN ? explore_run_fingerprint(s->run) : 0;
    const bool is_new = outcome == STEP_TAKEN && !is_seen(s, fingerprint);

    e->is_there = outcome == STEP_TAKEN && fingerprint == e->state.fingerprint;
    if (e->has_extra_steps && !e->is_there && (is_new || outcome == STEP_FAILED)) {
        visit(s, e, move, counts);
        return;
    }
    e->has_extra_steps = true;
    s->progress.interleavings++;
    if (is_new) {
        see(s, fingerprint);
        outcome = explore_run_finish(s->run);
        e->is_there = false;
        if (outcome != STEP_DEAD_END) add_state(s, e, move, fingerprint);
    }
    if (outcome == STEP_FAILED) report_move(s, e, move);
}

/* Advances to the next combination of picks; false after the last. */
static bool next_picks(struct step_move *move, const uint8_t *counts)
{
    while (move->picks_count > 0) {
        const unsigned last = move->picks_count - 1u;

        if (++move->picks[last] < counts[last]) return true;
        move->picks_count--;
    }
    return false;
}

static bool is_at_limit(struct explorer *s, uint64_t interleavings_max)
{
    const uint64_t count = s->progress.interleavings;

    if (count >= interleavings_max || states_count(s) >= STATES_MAX ||
        (count % 64 == 0 && is_out_of_time(s, 70)))
        s->is_incomplete = true;
    return s->is_incomplete || has_ended(s);
}

/* Of the interchangeable clients that have not acted yet, only the first acts. */
static void expand(struct explorer *s, uint32_t index, uint64_t interleavings_max)
{
    struct expansion e = { .index = index, .state = *state_at(s, index) };
    uint8_t counts[MOVE_PICKS_MAX];

    e.path.count = e.state.depth;
    for (const struct search_state *at = &e.state; at->depth > 0;
         at = state_at(s, at->parent))
        e.path.moves[at->depth - 1] = at->move;
    return_to_state(s, &e);
    check_determinism(s, &e);
    e.is_saved = explore_run_save(s->run);
    for (size_t i = 0; i < s->run->actions_count; i++) {
        struct step_move move = { .action = (uint16_t) (i + 1) };

        if (s->run->is_symmetric && s->run->actions[i].client > e.state.clients_used + 1u)
            continue;
        do {
            if (is_at_limit(s, interleavings_max)) return;
            visit(s, &e, &move, counts);
        } while (next_picks(&move, counts));
    }
}

/* The first state must be the same after any other run. */
static void check_first_state(struct explorer *s)
{
    explore_run_begin(s->run, false, false);
    if (explore_run_fingerprint(s->run) != state_at(s, 0)->fingerprint)
        fail_as_nondeterministic(s);
}

/* Returns true if no state is left to expand, so that longer sequences reach nothing new. */
static bool search_exhaustively(struct explorer *s, unsigned depth,
                                uint64_t interleavings_max)
{
    struct search_state first = { 0 };
    size_t at = 0;

    explore_run_begin(s->run, false, false);
    first.fingerprint = explore_run_fingerprint(s->run);
    see(s, first.fingerprint);
    buf_put(&s->states, &first, sizeof first);
    while (s->progress.depth < depth && at < states_count(s)) {
        s->progress.depth++;
        for (const size_t end = states_count(s);
             at < end && !is_at_limit(s, interleavings_max); at++)
            expand(s, (uint32_t) at, interleavings_max);
        if (!s->is_over) check_first_state(s);
        if (!s->is_incomplete && !has_ended(s)) continue;
        s->progress.depth--;
        return false;
    }
    return at == states_count(s);
}

/* --- the random search --- */

/* Each run favours other steps and omits some: a run with all of them rarely gets far in one
 * direction. Faults are rarer than steps. */
static uint64_t weight_of(const struct action *a, uint64_t seed)
{
    static const uint8_t steps[] = { 0, 2, 4, 4, 8, 16 }, faults[] = { 0, 0, 0, 1, 1, 3 };
    const uint64_t at = hash_bytes(bytes_str(a->name), seed) % sizeof steps;

    return a->is_fault ? faults[at] : steps[at];
}

/* `limits` has the running sum of the actions' weights. */
static enum step_outcome take_random_step(struct explorer *s, const uint64_t *limits,
                                          struct rng *rng, struct step_move *move)
{
    const uint64_t total = limits[s->run->actions_count - 1];
    enum step_outcome outcome = STEP_DISABLED;

    for (int i = 0; i < RANDOM_TRIES && outcome == STEP_DISABLED; i++) {
        const bool is_weighted = total > 0 && i < RANDOM_TRIES / 4;
        const uint64_t drawn = rng_below(rng, is_weighted ? total : s->run->actions_count);
        size_t at = is_weighted ? 0 : drawn;

        while (is_weighted && limits[at] <= drawn) at++;
        *move = (struct step_move){ .action = (uint16_t) (at + 1) };
        outcome = explore_run_step(s->run, move, rng);
    }
    return outcome;
}

static void run_at_random(struct explorer *s, uint64_t seed, uint64_t *limits)
{
    struct sequence q = { .is_random = true };
    enum step_outcome outcome = STEP_TAKEN;
    uint64_t total = 0;
    struct rng rng;

    rng_init(&rng, seed);
    for (size_t i = 0; i < s->run->actions_count; i++)
        limits[i] = total += weight_of(&s->run->actions[i], seed);
    explore_run_begin(s->run, true, false);
    const uint64_t steps = RANDOM_STEPS / 3 + rng_below(&rng, RANDOM_STEPS * 2 / 3 + 1);

    while (q.count < steps && outcome == STEP_TAKEN && !explore_run_is_suspect(s->run)) {
        outcome = take_random_step(s, limits, &rng, &q.moves[q.count]);
        if (outcome != STEP_DISABLED) q.count++;
    }
    if (outcome == STEP_TAKEN || outcome == STEP_DISABLED)
        outcome = explore_run_finish(s->run);
    if (outcome == STEP_FAILED) report_failure(s, &q);
}

static void search_at_random(struct explorer *s, uint64_t seeds)
{
    uint64_t *limits = mem_alloc(s->run->actions_count * sizeof *limits);
    const uint64_t seed = s->run->file.tests->seed;

    s->progress.is_random = true;
    s->run->file.monitor.coverage = &s->coverage->observer;
    while (s->progress.random_runs < seeds && !has_ended(s) && !is_out_of_time(s, 100))
        run_at_random(s, hash_u64(s->progress.random_runs++, seed), limits);
    free(limits);
}

/* --- one exploration --- */

static void put_summary(struct explorer *s, bool is_exhausted)
{
    const struct explore_progress *p = &s->progress;
    const uint64_t took_ms = now_ms() - s->began_ms;

    put_heading(s, s->failures == 0 ? "ok" : "searched");
    buf_printf(&s->report->text, "%" PRIu64 " interleavings (", p->interleavings);
    if (is_exhausted) buf_put_text(&s->report->text, "every reachable state");
    else buf_printf(&s->report->text, "all up to depth %u", p->depth);
    buf_printf(&s->report->text,
               "), %" PRIu64 " states, %" PRIu64 " random runs, %" PRIu64 ".%" PRIu64
               " s\n",
               p->states, p->random_runs, took_ms / 1000, took_ms % 1000 / 100);
}

static void search(struct explorer *s)
{
    const struct explore_options *o = s->options;
    const int64_t depth = o->depth >= 0 ? o->depth : s->run->depth;
    const int64_t seeds = o->seeds >= 0 ? o->seeds : s->run->seeds;
    const bool has_time_limit = o->time_ms_max != 0;

    s->began_ms = s->progress_ms = now_ms();
    const bool is_exhausted = search_exhaustively(
        s, depth >= 0 ? (unsigned) depth : DEPTH_DEFAULT,
        depth >= 0 || has_time_limit ? UINT64_MAX : INTERLEAVINGS_DEFAULT);

    if (s->progress.interleavings == 0 && depth != 0 && !s->is_incomplete &&
        !has_ended(s)) {
        buf_put_text(&s->run->error,
                     "the exploration cannot start: no step is enabled in the initial "
                     "state. At least one step must be able to run first, without "
                     "returning false");
    }
    search_at_random(s, seeds >= 0       ? (uint64_t) seeds
                        : has_time_limit ? UINT64_MAX
                                         : SEEDS_DEFAULT);
    struct buf notes = { 0 };

    if (!has_ended(s)) explore_run_conclude(s->run, &notes, &s->outside_paths);
    if (s->run->error.len == 0) put_summary(s, is_exhausted);
    buf_put_bytes_raw(&s->report->text, buf_bytes(&notes));
    buf_fini(&notes);
    s->report->run++;
    s->report->failed += s->failures > 0;
}

/* Returns whether the exploration had steps. `outside` names the paths of outside writes, if any. */
static bool explore_one(const struct explorer *initial, struct bytes name,
                        struct bytes outside)
{
    struct explorer s = *initial;
    const struct trial_tests *tests = s.run->file.tests;
    struct buf title = { 0 };

    buf_put_bytes_raw(&title, name.len > 0 ? name : tests->recipe_name);
    if (outside.len > 0)
        buf_printf(&title, " (with writes to %.*s from outside the recipe)",
                   (int) outside.len, (const char *) outside.ptr);
    else if (name.len == 0) buf_put_text(&title, " (generated steps)");
    s.progress.name = buf_bytes(&title);
    explore_run_prepare(s.run, name, s.options->from, s.options->from_count);
    const bool has_steps = s.run->error.len == 0 && s.run->has_steps;

    if (has_steps) {
        search(&s);
    } else if (s.run->error.len == 0) {
        put_heading(&s, "skipped");
        buf_put_text(&s.report->text,
                     "the recipe has no public function for the explorer to call. Define "
                     "your own test steps with explore() in the test file\n");
    }
    if (s.run->error.len > 0) {
        buf_put_bytes_raw(&s.report->error, s.progress.name);
        buf_put_text(&s.report->error, ": ");
    }
    buf_fini(&title);
    buf_fini(&s.states);
    free(s.seen);
    if (s.outside_paths.len > 0)
        (void) explore_one(initial, name, buf_bytes(&s.outside_paths));
    buf_fini(&s.outside_paths);
    return has_steps;
}

void explore_file(const struct trial_tests *tests, const struct explore_options *options,
                  struct explore_report *report)
{
    struct explore_run *run = mem_alloc(sizeof *run);
    struct coverage coverage;
    const struct explorer s = {
        .run = run, .options = options, .report = report, .coverage = &coverage
    };
    const unsigned failed_before = report->failed;
    struct buf name = { 0 };
    bool has_run = false;

    explore_run_open(run, tests);
    coverage_init(&coverage, tests->recipe_name, tests->recipe);
    for (unsigned i = 1; explore_run_name(run, i, &name); i++) {
        if (tests->only.ptr != NULL && !bytes_equal(tests->only, buf_bytes(&name)))
            continue;
        /* Generated steps would often report the failure of written ones again. */
        if (name.len == 0 && report->failed > failed_before) break;
        has_run = explore_one(&s, buf_bytes(&name), (struct bytes){ 0 }) || has_run;
    }
    buf_put_bytes_raw(&report->error, buf_bytes(&run->error));
    if (has_run && run->error.len == 0)
        coverage_report(&coverage, options->lists_missed_lines, &report->text);
    coverage_fini(&coverage);
    buf_fini(&name);
    explore_run_close(run);
    free(run);
}
