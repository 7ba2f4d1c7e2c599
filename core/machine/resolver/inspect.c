#include "core/machine/resolver/inspect.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/call_auth.h"
#include "core/machine/recipe_viewer.h"
#include "core/machine/recipe_stamp.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/shares.h"
#include "core/session/session.h"
#include "core/tree/path.h"

/* --- calls that wait --- */

/* The version in force when the call began, as lua/host/host_sources.c finds it. */
static void find_version(struct resolver *r, struct waiting_call *w, uint64_t began)
{
    struct buf path = { 0 }, name = { 0 };
    struct node newest;
    const uint64_t migrated = recipe_migrated_zxid(&r->pending.view, w->recipe);
    char after[24];

    if (migrated > began) began = migrated;
    path_join(&path, BYTES_LIT(SCRIPT_DIRECTORY), w->recipe);
    if (node_read(&r->pending.view, buf_bytes(&path), &newest)) {
        w->version = recipe_source_zxid(&r->pending.view, w->recipe, newest.mzxid);
        w->replaced = w->version > began;
    }
    path_join(&path, BYTES_LIT(SCRIPT_HISTORY), w->recipe);
    snprintf(after, sizeof after, "%020llu", (unsigned long long) began + 1);
    if (w->replaced && node_child_next(&r->pending.view, buf_bytes(&path), bytes_str(after),
                                       KV_BACKWARD, &name)) {
        buf_put_u8(&name, '\0');
        w->version = strtoull((const char *) name.ptr, NULL, 10);
    }
    buf_fini(&path);
    buf_fini(&name);
}

static void tell_call(struct resolver *r, const struct parked_call *c, waiting_fn each,
                      void *ctx)
{
    struct waiting_call w = { .session = c->asker.session, .seq = c->asker.seq };
    struct request q;

    CHECK(request_decode(c->request, &q) == 0);
    w.recipe = q.recipe;
    w.function = q.function;
    w.args = q.args;
    w.since_ms = c->since_ms;
    find_version(r, &w, c->asker.began);
    watches_list(c, &w.paths);
    each(ctx, &w);
    buf_fini(&w.paths);
}

void resolver_each_waiting(struct resolver *r, waiting_fn each, void *ctx)
{
    LIST_EACH(at, &r->lanes_all)
    {
        const struct lane *lane = CONTAINER_OF(at, struct lane, by_all);

        LIST_EACH(call, &lane->calls)
        {
            tell_call(r, CONTAINER_OF(call, struct parked_call, by_lane), each, ctx);
        }
    }
}

/* --- what a call would do --- */

/* A session of its own, whose op is the first one. Returns where its own ops begin. */
static size_t begin(struct resolver *r)
{
    const struct machine *m = r->machine;
    struct tx *t = &r->tx;

    tx_reset(t);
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

/* The event with which the leader would run a private function. A function that is neither
 * scheduled nor a migration gets the arguments as they are, like a one-shot timer. */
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

/* Such a run has no caller whose permissions would limit it. */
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
    r->own_ops = r->tx.ops.len;
    r->fuel += r->out.fuel;
    if (txn_allowed(r) != 0 || r->out.outcome == SCRIPT_ERROR) return;
    own = r->out;
    r->out = r->spare;
    r->spare = own;
    if (events_run(r, &asker) != 0) return;
    r->spare = r->out;
    r->out = own;
    tx_finish(&r->tx);
}

/* The arguments cannot be used to guess what a trigger has written. */
static void take_visible_ops(struct resolver *r, struct explained *out, size_t at)
{
    struct recipe_viewer viewer = *out->steps.viewer;

    while (at < r->tx.ops.len) {
        const size_t from = at;
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (from >= r->own_ops) viewer.args = (struct bytes){ 0 };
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

    while (reader_left(&paths) > 0) {
        const struct bytes path = script_wait_path(read_bytes(&paths, SIZE_MAX));

        buf_put_bytes(&out->paths, viewer_sees_text(out->steps.viewer, path)
                                       ? path
                                       : BYTES_LIT(VIEWER_HIDDEN));
    }
}

bool resolver_explain(struct resolver *r, const struct query *query, struct explained *out)
{
    const uint64_t fuel = r->fuel;
    struct io_budget io_budget = io_budget_of(&r->pending.view, query->tries);
    size_t own;

    if (!r->started) bindings_load(r);
    own = begin(r);
    struct recipe_viewer viewer =
        viewer_of(&r->permissions, r->tx.tally.access_zxid, query->by);

    viewer.args = query->args;
    out->steps.viewer = &viewer;
    r->tx.io_budget = &io_budget;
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
