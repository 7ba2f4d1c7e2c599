#include "core/machine/query.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/machine/call_auth.h"

void queries_init(struct queries *q, struct scripts *scripts, struct machine *machine,
                  uint64_t seed)
{
    *q = (struct queries){ .scripts = scripts, .machine = machine };
    tx_init(&q->tx, &machine->applied->view, seed);
    permissions_init(&q->permissions, &machine->applied->view, ACCESS_OPEN);
    q->tx.permissions = &q->permissions;
}

void queries_fini(struct queries *q)
{
    tx_fini(&q->tx);
    permissions_fini(&q->permissions);
    buf_fini(&q->out.value);
    buf_fini(&q->out.message);
    buf_fini(&q->out.paths);
    buf_fini(&q->message);
}

static void refuse(struct queries *q, struct result *result, int code, struct bytes detail)
{
    buf_clear(&q->message);
    result_put_message(&q->message, code, detail);
    result->code = code;
    result->message = buf_bytes(&q->message);
}

struct permission_request *queries_ask(struct queries *q, uint64_t by, struct bytes recipe)
{
    return permissions_check(&q->permissions, q->machine->tally.access_zxid, by, recipe);
}

/* FUNCTION._about is authorized like FUNCTION, so that every caller can read its declaration. */
static void take_about(struct script_call *call)
{
    struct bytes rest = call->function;

    if (rest.len < strlen(SCRIPT_ABOUT)) return;
    const struct bytes first = bytes_cut(&rest, '.');

    call->describes = bytes_equal(call->function, BYTES_LIT(SCRIPT_ABOUT)) ||
                      bytes_equal(rest, BYTES_LIT(SCRIPT_ABOUT));
    if (call->describes) call->function = first;
}

static void run_script(struct queries *q, const struct query *query)
{
    const struct machine *m = q->machine;
    struct permission_request *who = queries_ask(q, query->by, query->recipe); /* NULL: it may read all */
    struct script_call call = { .recipe = query->recipe,
                                .function = query->function,
                                .args = query->args,
                                .level = m->level.number };

    take_about(&call);
    q->io_budget = io_budget_of(&m->applied->view, query->tries);
    tx_reset(&q->tx);
    q->tx.read_only = true;
    q->tx.io_budget = &q->io_budget;
    q->tx.who = who;
    q->tx.acls.is_anonymous =
        permissions_is_anonymous(&q->permissions, m->tally.access_zxid, query->by);
    q->tx.work = &q->work;
    q->work = 0;
    q->tx.by = query->by;
    q->tx.tally = m->tally;
    q->tx.zxid = m->zxid;
    q->tx.time_ms = m->time_ms > m->clock.wall_ms ? m->time_ms : m->clock.wall_ms;
    q->tx.clock_ms = service_clock_ms(&m->clock, m->clock_ms);
    script_result_clear(&q->out);
    if (query->view != NULL) q->tx.over.below = query->view;
    call_auth_run(q->scripts, &q->permissions, &call, &q->tx, &q->out);
    q->tx.over.below = &m->applied->view;
    CHECK(q->tx.ops_count == 0 && q->tx.over.count == 0); /* Q1 */
    if (who != NULL && who->denied != 0 && !who->only_notes) script_result_deny(&q->out, who);
}

static void take_result(struct queries *q, struct result *result)
{
    switch (q->out.outcome) {
    case SCRIPT_DONE:
        if (q->out.value.len > 0) result->value = buf_bytes(&q->out.value);
        return;
    case SCRIPT_WAIT:
        refuse(q, result, ERR_READ_ONLY, BYTES_LIT("a query cannot wait: run the "
                                                   "function as a call instead"));
        return;
    case SCRIPT_ERROR:
        CHECK(q->out.code < 0);
        refuse(q, result, q->out.code, buf_bytes(&q->out.message));
        if (q->out.value.len > 0) result->value = buf_bytes(&q->out.value);
        return;
    }
    CHECK(false);
}

bool queries_run(struct queries *q, const struct query *query, struct result *result)
{
    *result = (struct result){ .index = -1, .zxid = q->machine->zxid };
    if (q->scripts == NULL) {
        refuse(q, result, ERR_NO_RECIPE, BYTES_LIT("this server cannot run recipes"));
        return true;
    }
    run_script(q, query);
    if (q->io_budget.gave_way) return false;
    take_result(q, result);
    return true;
}
