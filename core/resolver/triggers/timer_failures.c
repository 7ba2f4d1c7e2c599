#include "core/resolver/triggers/timer_failures.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/resolver/triggers/triggers.h"

enum { LOG_EVERY_MS = 60000 };

void timer_set_failures(struct resolver *r, struct timer *t, uint64_t failures, int code)
{
    if (failures == t->failures) return;
    if (t->failures == 0) {
        list_push(&r->triggers->timers.failing, &t->by_failing);
        r->triggers->timers.failing_count++;
    }
    t->failures = failures;
    t->code = code;
    if (failures == 0) {
        list_remove(&t->by_failing);
        list_remove(&t->by_unlogged);
        r->triggers->timers.failing_count--;
    } else if (r->now_ms >= t->log_from_ms && list_empty(&t->by_unlogged)) {
        list_push(&r->triggers->timers.unlogged, &t->by_unlogged);
    }
}

uint64_t resolver_timers_failing(const struct resolver *r)
{
    return r->triggers->timers.failing_count;
}

static void describe(const struct timer *t, struct timer_failure *out)
{
    snprintf(out->function, sizeof out->function, "%s.%s", t->recipe, t->function);
    out->failures = t->failures;
    out->code = t->code;
}

size_t resolver_failing_timers(const struct resolver *r, struct timer_failure *out,
                               size_t max)
{
    size_t count = 0;

    LIST_EACH(at, &r->triggers->timers.failing)
    {
        size_t same = 0;

        if (count == max) break;
        describe(CONTAINER_OF(at, struct timer, by_failing), &out[count]);
        while (strcmp(out[same].function, out[count].function) != 0) same++;
        if (same == count) count++;
    }
    return count;
}

bool resolver_take_timer_failure(struct resolver *r, struct timer_failure *out)
{
    if (list_empty(&r->triggers->timers.unlogged)) return false;
    struct timer *t = LIST_FIRST(&r->triggers->timers.unlogged, struct timer, by_unlogged);

    list_remove(&t->by_unlogged);
    t->log_from_ms = r->now_ms + LOG_EVERY_MS;
    describe(t, out);
    return true;
}
