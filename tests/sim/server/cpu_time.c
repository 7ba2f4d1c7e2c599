#include "tests/sim/server/cpu_time.h"

#include "core/base/check.h"
#include "tests/sim/world/world.h"

/* Costs as measured on real servers. */
enum { TXN_US = 1, OP_US = 3, FUEL_PER_US = 100 };
enum { NOTICED_US = 500 }; /* shorter times disappear in the delay of any event */

static void run(struct scripts *s, const struct script_call *call, struct tx *tx,
                struct script_result *out)
{
    struct cpu_time_clock *c = (struct cpu_time_clock *) s;

    c->counted->run(c->counted, call, tx, out);
    c->spent_us += out->fuel / FUEL_PER_US;
}

static void check(struct scripts *s, struct tx *tx, struct bytes name, struct bytes source,
                  struct script_result *out)
{
    struct scripts *counted = ((struct cpu_time_clock *) s)->counted;

    counted->check(counted, tx, name, source, out);
}

static bool has(struct scripts *s, struct tx *tx, uint32_t level, struct bytes name)
{
    struct scripts *counted = ((struct cpu_time_clock *) s)->counted;

    return counted->has(counted, tx, level, name);
}

struct scripts *cpu_time_scripts(struct server *n, struct scripts *counted)
{
    n->work =
        (struct cpu_time_clock){ .scripts = { .run = run, .check = check, .has = has },
                                 .counted = counted };
    return &n->work.scripts;
}

void cpu_time_begin(struct server *n)
{
    n->cold.is_ahead = false;
    n->work.began_us = n->work.turn_began_us = n->cold.far.waited_us;
    n->work.spent_us = 0;
}

void cpu_time_end(struct server *n, const char *what)
{
    struct world *w = n->world;
    const uint64_t waited_us = n->cold.far.waited_us - n->work.began_us;
    const uint64_t took_us = waited_us + n->work.spent_us;

    n->cold.is_ahead = true;
    w->stats.waited_us += waited_us;
    if (took_us > CPU_TIME_US_MAX) { /* W3 */
        broken(w, "a %s of node %u takes %" PRIu64 " ms, %" PRIu64 " of them for its disk",
               what, n->id, took_us / 1000, waited_us / 1000);
    }
    if (took_us >= NOTICED_US) n->work.until_us = w->now_us + took_us;
}

void cpu_time_batch_applied(struct server *n)
{
    n->work.began_us += n->cold.far.waited_us - n->work.turn_began_us;
    n->work.turn_began_us = n->cold.far.waited_us;
}

void cpu_time_applied(struct server *n, const struct txn *t)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    n->work.spent_us += TXN_US;
    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) n->work.spent_us += OP_US;
}

void cpu_time_resolved(struct server *n, struct bytes batch)
{
    struct batch b;
    struct txn t;

    if (batch_decode(batch, &b) != 0) return;
    for (uint32_t i = 0; i < b.count && txn_next(&b, &t) == 0; i++) cpu_time_applied(n, &t);
}
