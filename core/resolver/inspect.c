#include "core/resolver/inspect.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/machine/call_auth.h"
#include "core/machine/recipe_stamp.h"
#include "core/machine/recipe_viewer.h"
#include "core/resolver/inside.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"
#include "core/tree/path.h"

/* --- waiting calls --- */

enum { RECIPES_CACHED = 64, SMALL_ARGS_BYTES = 256 };
/* Finding a version loads the whole source. The listing ends after this many bytes, or after
 * this much time in the database. */
enum { SOURCE_BYTES_MAX = 32 << 20, READ_US_MAX = 30000 };

/* The information that all calls of one recipe share. */
struct listed_recipe {
    struct bytes name;
    uint64_t migrated_zxid, version;
    bool is_visible; /* the viewer may see this version of the recipe */
};

struct calls_page {
    struct resolver *r;
    const struct recipe_viewer *viewer;
    size_t args_bytes, source_bytes;
    struct kv_overlay counted; /* the recipes in `source_bytes` */
    struct listed_recipe recipes[RECIPES_CACHED];
};

static const struct listed_recipe *recipe_of(struct calls_page *l, struct bytes name)
{
    struct listed_recipe *p = &l->recipes[hash_keyed(name, l->r->seed) % RECIPES_CACHED];
    struct kv_view *v = &l->r->pending.view;
    struct node newest;
    struct bytes unused;

    if (p->name.ptr != NULL && bytes_equal(p->name, name)) return p;
    *p = (struct listed_recipe){ .name = name,
                                 .migrated_zxid = recipe_migrated_zxid(v, name) };
    p->is_visible = l->viewer == NULL || viewer_sees_version(l->viewer, name, 0);
    if ((p->is_visible || l->viewer->monitors) &&
        script_node_read(v, SCRIPT_DIRECTORY, name, &newest)) {
        if (!kv_get(&l->counted.view, name, &unused)) l->source_bytes += newest.data.len;
        kv_put(&l->counted, name, BYTES_LIT(""), 0);
        p->version = recipe_source_zxid(v, name, newest.mzxid);
    }
    return p;
}

/* Finds the recipe version that was current when the call began, in the same way as
 * lua/host/host_sources.c. */
static void find_version(struct resolver *r, const struct listed_recipe *recipe,
                         struct waiting_call *w, uint64_t began)
{
    struct buf path = { 0 }, name = { 0 };
    char after[24];

    if (recipe->migrated_zxid > began) began = recipe->migrated_zxid;
    w->version = recipe->version;
    w->replaced = w->version > began;
    if (!w->replaced) return;
    path_join(&path, BYTES_LIT(SCRIPT_HISTORY), w->recipe);
    snprintf(after, sizeof after, "%020llu", (unsigned long long) began + 1);
    if (node_child_next(&r->pending.view, buf_bytes(&path), bytes_str(after), KV_BACKWARD,
                        &name)) {
        buf_put_u8(&name, '\0');
        w->version = strtoull((const char *) name.ptr, NULL, 10);
    }
    buf_fini(&path);
    buf_fini(&name);
}

/* Removes the arguments, and hides the paths that the viewer may not read. */
static void redact_call(const struct recipe_viewer *viewer, struct waiting_call *w)
{
    struct reader paths = reader_of(buf_bytes(&w->paths));
    struct buf shown = { 0 };

    while (reader_left(&paths) > 0)
        buf_put_bytes(&shown, viewer_path(viewer, read_bytes(&paths, SIZE_MAX), SIZE_MAX));
    buf_fini(&w->paths);
    w->paths = shown;
    w->args = BYTES_LIT("\xc0");
}

/* Returns false if the viewer may not see the call. */
static bool describe_call(struct calls_page *l, const struct parked_call *c,
                          struct waiting_call *w)
{
    const struct listed_recipe *recipe = recipe_of(l, c->recipe);
    struct request q;

    if (!recipe->is_visible && !l->viewer->monitors) return false;
    *w = (struct waiting_call){ .recipe = c->recipe,
                                .session = c->asker.session,
                                .seq = c->asker.seq,
                                .since_ms = c->since_ms };
    find_version(l->r, recipe, w, c->asker.began);
    const bool is_visible =
        recipe->is_visible && (!w->replaced || l->viewer == NULL ||
                               viewer_sees_version(l->viewer, w->recipe, w->version));

    if (!is_visible && !l->viewer->monitors) return false;
    CHECK(request_decode(c->request, &q) == 0);
    l->args_bytes += q.args.len;
    const bool fits =
        q.args.len <= SMALL_ARGS_BYTES || l->args_bytes <= WAITING_ARGS_BYTES_MAX;

    w->function = q.function;
    w->args = fits ? q.args : BYTES_LIT("\xc0");
    watches_list_first(c, WAITING_PATHS_MAX, &w->paths);
    if (!is_visible) redact_call(l->viewer, w);
    return true;
}

uint64_t resolver_list_waiting(struct resolver *r, const struct recipe_viewer *viewer,
                               size_t max, waiting_fn each, void *ctx)
{
    struct calls_page l = { .r = r, .viewer = viewer };
    const uint64_t until_us = kv_took_us(&r->pending.view) + READ_US_MAX;
    struct waiting_call w;

    kv_overlay_init(&l.counted, NULL, r->seed);
    LIST_EACH(at, &r->calls->lanes_all)
    {
        LIST_EACH(call, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            if (max == 0 || l.source_bytes > SOURCE_BYTES_MAX) break;
            if (kv_took_us(&r->pending.view) > until_us) break;
            if (!describe_call(&l, CONTAINER_OF(call, struct parked_call, by_lane), &w))
                continue;
            each(ctx, &w);
            buf_fini(&w.paths);
            max--;
        }
    }
    kv_overlay_fini(&l.counted);
    return r->calls->count;
}

/* --- what a call would do --- */

/* Opens a temporary session as the first op. Returns the offset at which the call's own ops
 * begin. */
static size_t begin(struct resolver *r)
{
    const struct machine *m = r->machine;
    struct tx *t = &r->tx;

    tx_reset(t);
    r->match_steps = 0;
    t->zxid = (r->started ? r->zxid : m->zxid) + 1;
    t->time_ms = m->time_ms > m->clock.wall_ms ? m->time_ms : m->clock.wall_ms;
    t->clock_ms = service_clock_ms(&m->clock, m->clock_ms);
    t->tally = r->started ? r->tally : m->tally;
    t->limits = r->limits;
    t->level = r->started ? r->level.number : m->level.number;
    t->ops_max = CALL_OPS_MAX;
    CHECK(session_open(t, SESSION_TIMEOUT_DEFAULT_MS, BYTES_LIT("0123456789abcdef")) == 0);
    t->session = t->zxid;
    t->track_reads = true;
    return t->ops.len;
}

/* Builds the event to pass to a private function, as the leader would in a real run. Scheduled
 * functions and migrations get their own kinds of event. Any other function gets a one-shot
 * timer event that carries the query's arguments. */
static struct script_event event_of(struct resolver *r, const struct query *query)
{
    const struct bytes version = BYTES_LIT("/../version/");
    struct reader bindings =
        reader_of(script_node_data(&r->pending.view, SCRIPT_EVENTS, query->recipe));
    struct script_binding b;

    while (script_binding_next(&bindings, &b)) {
        char number[24];

        if (!bytes_equal(b.function, query->function) || path_check(b.pattern) == 0)
            continue;
        if (!bytes_begin_with(b.pattern, version))
            return (struct script_event){ .cause = SCRIPT_DUE, .due_ms = r->tx.time_ms };
        snprintf(number, sizeof number, "%.*s", (int) (b.pattern.len - version.len),
                 (const char *) b.pattern.ptr + version.len);
        return (struct script_event){ .cause = SCRIPT_MIGRATES,
                                      .due_ms = strtoll(number, NULL, 10) };
    }
    return (struct script_event){ .cause = SCRIPT_LATER,
                                  .due_ms = r->tx.time_ms,
                                  .data = query->args };
}

/* True if the query names a private function and the viewer may explain it. A private
 * function runs without a caller's permission checks, so only a viewer who may see
 * everything about the recipe's runs may explain it. */
static bool may_run_private(struct resolver *r, const struct query *query)
{
    return bytes_begin_with(query->function, BYTES_LIT("_")) &&
           query->function.len <= SCRIPT_NAME_BYTES_MAX &&
           query->recipe.len <= SCRIPT_NAME_BYTES_MAX &&
           viewer_sees_version(r->steps->viewer, query->recipe, 0);
}

static void run_private(struct resolver *r, const struct query *query,
                        struct script_call call)
{
    const struct script_event event = event_of(r, query);

    call.event = &event;
    call.session = call.seq = r->tx.session = 0;
    r->scripts->run(r->scripts, &call, &r->tx, &r->out);
}

static void run(struct resolver *r, const struct query *query)
{
    struct script_call call = { .recipe = query->recipe,
                                .function = query->function,
                                .args = query->args,
                                .session = r->tx.session,
                                .seq = 1,
                                .level = r->tx.level,
                                .steps = r->steps };
    const struct asker asker = { .session = call.session,
                                 .seq = call.seq,
                                 .by = query->by };
    struct script_result own;

    script_result_clear(&r->out);
    call.user = usage_name(principal_usage(r, &asker));
    if (may_run_private(r, query)) {
        run_private(r, query, call);
    } else {
        txn_ask(r, &asker, query->recipe);
        call_auth_run(r->scripts, &r->permissions, &call, &r->tx, &r->out);
    }
    r->calls->own_ops = r->tx.ops.len;
    r->fuel += r->out.fuel;
    if (txn_allowed(r) != 0 || r->out.outcome == SCRIPT_ERROR) return;
    own = r->out;
    r->out = r->calls->spare;
    r->calls->spare = own;
    if (events_run(r, &asker) != 0) return;
    r->calls->spare = r->out;
    r->out = own;
    tx_finish(&r->tx);
}

/* Copies the ops whose paths the viewer may see. In the call's own ops, a path is also
 * visible if the viewer passed it as an argument. In the ops of triggers it is not, because
 * a viewer could then pass guessed paths to learn what a trigger writes. */
static void take_visible_ops(struct resolver *r, struct explained *out, size_t at)
{
    struct recipe_viewer viewer = *out->steps.viewer;

    while (at < r->tx.ops.len) {
        const size_t from = at;
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (from >= r->calls->own_ops) viewer.args = (struct bytes){ 0 };
        if (viewer_sees_text(&viewer, op.path))
            buf_put(&out->ops, r->tx.ops.ptr + from, at - from);
    }
}

static void take_result(struct resolver *r, struct explained *out, size_t own)
{
    const struct script_result *s = &r->out;

    out->result = (struct result){ .index = -1, .zxid = r->tx.zxid - 1 };
    if (s->value.len > 0) out->result.value = buf_bytes(&s->value);
    if (s->outcome == SCRIPT_ERROR) {
        buf_clear(&r->message);
        result_put_message(&r->message, s->code, buf_bytes(&s->message));
        out->result.code = s->code;
        out->result.message = buf_bytes(&r->message);
        return;
    }
    take_visible_ops(r, out, own);
    watches_would_wake(r, buf_bytes(&out->ops), &out->woken);
    if (s->outcome != SCRIPT_WAIT) return;
    out->waits = true;
    out->within_ms = s->within_ms;
    struct reader paths = reader_of(buf_bytes(s->paths.len > 0 ? &s->paths : &r->tx.reads));

    for (int i = 0; i < WAITING_PATHS_MAX && reader_left(&paths) > 0; i++) {
        const struct bytes path = script_wait_path(read_bytes(&paths, SIZE_MAX));

        buf_put_bytes(&out->paths, viewer_sees_text(out->steps.viewer, path)
                                       ? path
                                       : BYTES_LIT(VIEWER_HIDDEN));
    }
}

bool resolver_explain(struct resolver *r, const struct query *query, struct explained *out)
{
    struct io_budget io_budget = io_budget_of(&r->pending.view, query->tries);
    size_t own;

    if (!r->started) {
        r->turn++; /* nothing else renews a follower's budget for users' rules */
        bindings_load_begin(r);
    }
    while (!bindings_load_some(r)) {
        if (r->started) return false; /* the next attempt continues */
    }
    const uint64_t fuel = r->fuel;

    own = begin(r);
    struct recipe_viewer viewer =
        viewer_of(&r->permissions, r->tx.tally.access_zxid, query->by);

    viewer.args = query->args;
    out->steps.viewer = &viewer;
    r->tx.io_budget = &io_budget;
    r->tx.work = &out->work;
    r->steps = &out->steps;
    run(r, query);
    r->steps = NULL;
    out->fuel = r->fuel - fuel;
    if (!io_budget.gave_way) take_result(r, out, own);
    out->steps.viewer = NULL;
    tx_reset(&r->tx);
    if (!r->started) bindings_clear(r);
    return !io_budget.gave_way;
}

void explained_fini(struct explained *e)
{
    buf_fini(&e->steps.list);
    buf_fini(&e->paths);
    buf_fini(&e->ops);
    buf_fini(&e->woken);
}
