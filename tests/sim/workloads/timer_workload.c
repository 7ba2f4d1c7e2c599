#include "tests/sim/workloads/timer_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/machine/batch.h"
#include "core/machine/request.h"
#include "core/rpc/rpc.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/world/world.h"

#define RECIPE_PATH SCRIPT_DIRECTORY "/timed"
#define LOG_PATH    "/timed"

enum {
    TAG_MARK = 0xf9, /* where a client's tag has its number */
    SCHEDULES = 2,
    EVERY_MS = 1000,
    STEPS = 3,
    DELAY_MS_MAX = 1200,
    RETRIED_BY_MS = 1500, /* a timer fails for 500 ms, and is retried 1,000 ms later */
    ONE_SHOTS_MAX = 4096,
};

/* The first line has the offset of the second schedule. Lines have one length, so that a full
 * disk rejects none. tx:validate() uses up the leader's turn at little real cost, which puts the
 * steps of a run into different batches. */
static const char SOURCE[] =
    "local AT = %d\n"
    "local m = { on = { { every = 1000, run = '_tick' }, { every = 1000, at = AT, run = "
    "'_tick' } } }\n"
    "local function log(tx, kind, a, b, c)\n"
    "  tx:set('" LOG_PATH "', ('%%s %%020d %%020d %%d'):format(kind, a, b or 0, c or 0))\n"
    "end\n"
    "local function fail(tx) log(tx, 'X', 0) error('planned') end\n"
    "function m._tick(tx, event)\n"
    "  local step = event.at or 1\n"
    "  if step == 2 and event.due // 1000 %% 3 == 0 then fail(tx) end\n"
    "  log(tx, 'T', event.due, event.missed, step)\n"
    "  for _ = 1, 1700 do tx:validate('/x') end\n"
    "  return step < 3 and step + 1\n"
    "end\n"
    "function m.set(tx, ms)\n"
    "  tx:later(ms, '_fire', tx.zxid)\n"
    "  log(tx, 'S', tx.zxid, tx:now() + ms)\n"
    "end\n"
    "function m._fire(tx, id, event)\n"
    "  if id %% 3 == 0 and tx:now() < event.due + 500 then fail(tx) end\n"
    "  log(tx, 'F', id, event.due)\n"
    "end\n"
    "return m\n";

struct timer_workload {
    bool deployed;
    uint64_t requests;
    int64_t time_ms;
    int64_t at_ms[SCHEDULES];
    int64_t last_ms[SCHEDULES]; /* the latest time that ran or must not run */
    int64_t run_due_ms;
    int next_step; /* 0: no run is in progress */
    size_t count;
    struct one_shot {
        int64_t id, due_ms;
    } pending[ONE_SHOTS_MAX];
};

void timer_workload_init(struct world *w)
{
    if (w->options.timer_workload)
        w->timer_workload = mem_zalloc(sizeof *w->timer_workload);
}

void timer_workload_fini(struct world *w)
{
    free(w->timer_workload);
}

bool timer_workload_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == TAG_MARK;
}

/* --- requests --- */

static void submit(struct world *w, struct request *q)
{
    struct server *n = some_node(w);
    struct buf request = { 0 };

    if (!n->up || n->frozen) return;
    q->by = auth_workload_by(w);
    request_encode(&request, q);
    (void) replica_submit(n->replica, node_time(n),
                          ++w->timer_workload->requests << 16 | TAG_MARK << 8, TAG_MARK,
                          buf_bytes(&request));
    buf_fini(&request);
    node_soon(n);
}

static void add_want(struct request *q, struct buf *wants, enum want_kind kind,
                     const char *path, struct bytes data)
{
    want_encode(wants, &(struct want){ .kind = kind,
                                       .path = bytes_str(path),
                                       .data = data,
                                       .version = -1,
                                       .flags = kind == WANT_CREATE ? TX_PARENTS : 0 });
    q->wants_count++;
    q->wants = buf_bytes(wants);
}

static void put_recipe(struct world *w)
{
    const bool deployed = w->timer_workload->deployed, removes = deployed && chance(w, 300);
    struct request q = { .kind = REQUEST_WRITE };
    struct buf wants = { 0 }, source = { 0 }, line = { 0 };

    buf_printf(&source, SOURCE, chance(w, 700) ? 500 : 250);
    buf_printf(&line, "- %020d %020d 0", 0, 0);
    if (!deployed) add_want(&q, &wants, WANT_CREATE, LOG_PATH, buf_bytes(&line));
    if (removes) add_want(&q, &wants, WANT_DELETE, RECIPE_PATH, (struct bytes){ 0 });
    add_want(&q, &wants, deployed && !removes ? WANT_SET : WANT_CREATE, RECIPE_PATH,
             buf_bytes(&source));
    submit(w, &q);
    buf_fini(&wants);
    buf_fini(&source);
    buf_fini(&line);
}

static void set_timer(struct world *w)
{
    struct buf args = { 0 };

    pack_uint(&args, chance(w, 200) ? 0 : draw(w, DELAY_MS_MAX));
    submit(w, &(struct request){ .kind = REQUEST_CALL,
                                 .recipe = BYTES_LIT("timed"),
                                 .function = BYTES_LIT("set"),
                                 .args = buf_bytes(&args) });
    buf_fini(&args);
}

static void live(struct world *w, void *ctx)
{
    (void) ctx;
    if (w->healed != 0) return;
    if (!w->timer_workload->deployed || chance(w, 100)) put_recipe(w);
    else set_timer(w);
    world_at(w, 1000 * draw(w, 300), live, NULL);
}

void timer_workload_start(struct world *w)
{
    if (w->timer_workload != NULL) world_at(w, 200000, live, NULL);
}

/* --- the model --- */

static int64_t latest_ms(const struct timer_workload *m, int schedule)
{
    return m->time_ms - (m->time_ms - m->at_ms[schedule]) % EVERY_MS;
}

static void recipe_stored(struct timer_workload *m, const char *source)
{
    const int64_t at_ms = strtol(source + strlen("local AT = "), NULL, 10);

    if (m->deployed && at_ms == m->at_ms[1]) return;
    m->deployed = true;
    m->at_ms[1] = at_ms;
    m->next_step = 0;
    for (int i = 0; i < SCHEDULES; i++) m->last_ms[i] = latest_ms(m, i);
}

static void one_shot_ran(struct world *w, int64_t id, int64_t due_ms)
{
    struct timer_workload *m = w->timer_workload;
    size_t i = 0;

    while (i < m->count && m->pending[i].id != id) i++;
    if (i == m->count) broken(w, "Z1: timer %" PRId64 " ran, but is not pending", id);
    if (due_ms != m->pending[i].due_ms || due_ms > m->time_ms) {
        broken(w, "Z1: timer %" PRId64 " ran at the wrong time", id);
    }
    m->pending[i] = m->pending[--m->count];
}

static void run_began(struct world *w, int64_t due_ms, int64_t missed)
{
    struct timer_workload *m = w->timer_workload;
    const int schedule = due_ms % EVERY_MS != 0;
    const int64_t last_ms = m->last_ms[schedule];

    if (due_ms % EVERY_MS != m->at_ms[schedule] || due_ms <= last_ms ||
        due_ms > m->time_ms) {
        broken(w, "Z2: the time %" PRId64 " ran, but is not due", due_ms);
    }
    if (missed != (due_ms - last_ms) / EVERY_MS - 1) {
        broken(w, "Z2: the time %" PRId64 " has missed = %" PRId64, due_ms, missed);
    }
    m->last_ms[schedule] = m->run_due_ms = due_ms;
}

static void step_ran(struct world *w, int64_t due_ms, int64_t missed, int step)
{
    struct timer_workload *m = w->timer_workload;
    const int steps = due_ms / 1000 % 3 == 0 ? 1 : STEPS;

    if (m->next_step == 0 ? step != 1 : step != m->next_step || due_ms != m->run_due_ms) {
        broken(w, "Z3: step %d of the time %" PRId64 " is out of order", step, due_ms);
    }
    if (step == 1) run_began(w, due_ms, missed);
    m->next_step = step < steps ? step + 1 : 0;
}

static void line_written(struct world *w, const char *line)
{
    struct timer_workload *m = w->timer_workload;
    int64_t a = 0, b = 0;
    int step = 0;

    CHECK(sscanf(line + 1, "%" SCNd64 " %" SCNd64 " %d", &a, &b, &step) == 3);
    CHECK(m->count < ONE_SHOTS_MAX);
    trace(w, "the timed recipe writes %s", line);
    if (line[0] == 'X') broken(w, "Z4: a timer that failed has written");
    if (line[0] == 'S') m->pending[m->count++] = (struct one_shot){ a, b };
    if (line[0] == 'F') one_shot_ran(w, a, b);
    if (line[0] == 'T') step_ran(w, a, b, step);
}

static void op_chosen(struct world *w, const struct op *op)
{
    struct timer_workload *m = w->timer_workload;
    const bool is_recipe = bytes_equal(op->path, BYTES_LIT(RECIPE_PATH));
    char text[64] = "";

    if (is_recipe && op->kind == OP_DELETE) {
        m->deployed = false;
        m->count = 0;
    }
    if ((op->kind != OP_SET && op->kind != OP_CREATE) || op->data.len == 0) return;
    memcpy(text, op->data.ptr, op->data.len < sizeof text ? op->data.len : sizeof text - 1);
    if (is_recipe)
        trace(w, "the timed recipe is stored at %" PRId64 ": %.14s", m->time_ms, text);
    if (is_recipe) recipe_stored(m, text);
    if (bytes_equal(op->path, BYTES_LIT(LOG_PATH))) line_written(w, text);
}

void timer_workload_txn(struct world *w, const struct txn *t, int64_t time_ms)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    if (w->timer_workload == NULL) return;
    w->timer_workload->time_ms = time_ms;
    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) op_chosen(w, &op);
}

bool timer_workload_idle(const struct world *w)
{
    const struct timer_workload *m = w->timer_workload;

    if (m == NULL || !m->deployed) return true;
    for (const struct one_shot *t = m->pending; t < m->pending + m->count; t++) {
        if (t->due_ms + (t->id % 3 == 0 ? RETRIED_BY_MS : 0) <= m->time_ms) return false;
    }
    for (int i = 0; i < SCHEDULES; i++) {
        if (m->last_ms[i] != latest_ms(m, i)) return false;
    }
    return m->next_step == 0;
}
