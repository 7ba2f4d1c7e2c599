#include "core/server/clients/msgpack/locks.h"

#include "core/base/errors.h"
#include "core/resolver/locks/locks.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/read_auth.h"
#include "core/server/loop/driver.h"
#include "core/tree/path.h"

enum {
    LOCKS_DEFAULT = 100,
    LOCKS_MAX = 1000,
    PARTIES_BYTES_MAX =
        1 << 20, /* of holders and waiters; the option `after` reaches the rest */
};

struct locks_page {
    struct list_out locks, deadlocks;
    uint64_t after;
    size_t parties_bytes;
};

static void put_text(struct buf *out, const char *name, struct bytes text)
{
    pack_cstr(out, name);
    pack_message(out, text.len > 0 ? text : BYTES_LIT(""));
}

static void put_holders(struct locks_page *a, const struct lock_row *row)
{
    struct list_out list = { 0 };

    for (size_t i = a->after;
         i < row->holder_count && a->parties_bytes + list.items.len < PARTIES_BYTES_MAX;
         i++) {
        const struct lock_holder *h = &row->holders[i];

        pack_map(&list.items, 5);
        put_uint(&list.items, "session", h->session);
        put_uint(&list.items, "token", h->token);
        put_int(&list.items, "since_ms", h->since_ms);
        put_text(&list.items, "node", h->node);
        put_text(&list.items, "label", h->label);
        list.count++;
    }
    a->parties_bytes += list.items.len;
    put_list(&a->locks.items, "holders", &list);
}

static void put_waiters(struct locks_page *a, const struct lock_row *row)
{
    struct list_out list = { 0 };

    for (size_t i = a->after;
         i < row->waiter_count && a->parties_bytes + list.items.len < PARTIES_BYTES_MAX;
         i++) {
        const struct lock_waiter *w = &row->waiters[i];

        pack_map(&list.items, 5);
        put_uint(&list.items, "session", w->session);
        put_int(&list.items, "since_ms", w->since_ms);
        put_bool(&list.items, "older", w->is_older);
        put_text(&list.items, "function", w->function);
        put_text(&list.items, "label", w->label);
        list.count++;
    }
    a->parties_bytes += list.items.len;
    put_list(&a->locks.items, "waiters", &list);
}

static void put_lock(void *ctx, const struct lock_row *row)
{
    struct locks_page *a = ctx;
    struct buf *out = &a->locks.items;

    a->locks.count++;
    pack_map(out, 16);
    put_text(out, "path", row->path);
    put_text(out, "recipe", row->recipe);
    put_text(out, "function", row->function);
    put_bool(out, "in_delay", row->in_delay);
    put_uint(out, "acquisitions", row->stats.acquisitions);
    put_uint(out, "waits", row->stats.waits);
    put_uint(out, "wait_ms", row->waited_ms);
    put_uint(out, "wait_ms_max", row->stats.wait_ms_max);
    put_uint(out, "holds", row->stats.holds);
    put_uint(out, "hold_ms", row->stats.hold_ms);
    put_uint(out, "hold_ms_max", row->stats.hold_ms_max);
    put_uint(out, "holder_count", row->holder_count);
    put_uint(out, "waiter_count", row->waiter_count);
    put_uint(out, "absent_waiters", row->absent_waiters);
    put_holders(a, row);
    put_waiters(a, row);
}

static void put_deadlock(void *ctx, const struct deadlock_row *row)
{
    struct locks_page *a = ctx;
    struct buf *out = &a->deadlocks.items, text = { 0 };
    struct list_out cycle = { 0 };

    for (; cycle.count < row->length && cycle.count < DEADLOCK_STEPS_MAX; cycle.count++) {
        pack_map(&cycle.items, 2);
        put_uint(&cycle.items, "session", row->steps[cycle.count].session);
        put_text(&cycle.items, "path", row->steps[cycle.count].path);
    }
    deadlock_put_text(row, &text);
    a->deadlocks.count++;
    pack_map(out, 4);
    put_bool(out, "certain", true);
    put_int(out, "since_ms", row->since_ms);
    put_text(out, "text", buf_bytes(&text));
    put_list(out, "cycle", &cycle);
    buf_fini(&text);
}

static void put_answer(struct buf *out, const struct lock_summary *s, struct locks_page *a)
{
    pack_map(out, 8);
    put_bool(out, "leader", s->is_leader);
    put_bool(out, "complete", s->is_complete);
    put_bool(out, "permitted", s->may_see);
    put_int(out, "now_ms", s->now_ms);
    put_int(out, "since_ms", s->since_ms);
    put_uint(out, "count", s->count);
    put_list(out, "locks", &a->locks);
    put_list(out, "deadlocks", &a->deadlocks);
}

void locks_answer(const struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out)
{
    const struct rpc_value *path = &values->LOCK_LIST.path,
                           *limit = &values->LOCK_LIST.limit;

    if (c->service->installing) return rpc_error(out, msgid, ERR_STOPPING, NULL);
    if (path->given && path_check(path->bytes) != 0)
        return rpc_error(out, msgid, ERR_BAD_PATH, path_mistake(path->bytes));
    if (limit->number > LOCKS_MAX)
        return rpc_error(out, msgid, ERR_BAD_OPTION, "`limit` must be at most 1000");
    const struct recipe_viewer viewer = conn_recipe_viewer(c);
    struct locks_page a = { .after = values->LOCK_LIST.after.number };
    const struct lock_query query = { .viewer = &viewer,
                                      .path = path->bytes,
                                      .recursive = values->LOCK_LIST.recursive.number != 0,
                                      .session = values->LOCK_LIST.of_session.number,
                                      .limit = limit->given ? limit->number : LOCKS_DEFAULT,
                                      .lock = put_lock,
                                      .deadlock = put_deadlock,
                                      .ctx = &a };
    const struct lock_summary s =
        resolver_list_locks(driver_resolver(c->service->driver), &query);

    meter_add(c, s.work * METER_PERMISSION_STEPS);
    rpc_response_begin(out, msgid);
    put_answer(out, &s, &a);
}
