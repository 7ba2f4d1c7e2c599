#include "core/server/admin/api_locks.h"

#include "core/resolver/locks/locks.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_list.h"
#include "core/server/admin/api_sessions.h"
#include "core/tree/path.h"

static struct lock_summary list_locks(const struct api_request *q, struct lock_query query)
{
    const struct recipe_viewer viewer = login_viewer(q->admin, q->login);
    struct buf path = { 0 };

    http_value(q->http, "path", &path); /* of the only lock to list */
    if (path.len > 0)
        query.path = path_check(buf_bytes(&path)) == 0 ? buf_bytes(&path) : BYTES_LIT("/");
    query.viewer = &viewer;
    const struct lock_summary s =
        resolver_list_locks(driver_resolver(q->admin->driver), &query);

    buf_fini(&path);
    return s;
}

static void put_summary(struct buf *out, const struct lock_summary *s)
{
    json_bool(out, "complete", s->is_complete);
    json_number(out, "since_ms", s->since_ms);
}

/* --- /api/holds --- */

/* The cursor is the position of a lock, and of a row among those of that lock. It contains no
 * path, because the user may not see all paths. */
struct holds_page {
    struct api_list list;
    uint64_t first_lock, first_row, lock, row;
    struct buf next;
};

/* Returns false if the row belongs to another page. */
static bool begin_row(struct holds_page *p, const struct lock_row *lock, const char *state)
{
    const uint64_t row = p->row++;

    if (p->next.len > 0 || (p->lock == p->first_lock && row < p->first_row)) return false;
    if (api_list_is_full(&p->list)) {
        buf_put_uint(&p->next, p->lock);
        buf_put_uint(&p->next, row);
        return false;
    }
    api_list_row_begin(&p->list);
    json_text(p->list.out, "path", lock->path);
    json_text(p->list.out, "recipe", lock->recipe);
    json_text(p->list.out, "state", bytes_str(state));
    return true;
}

static void put_holder(struct holds_page *p, const struct lock_row *lock,
                       const struct lock_holder *h)
{
    if (!begin_row(p, lock, "holds")) return;
    json_text(p->list.out, "detail", h->node);
    if (h->label.len > 0) json_text(p->list.out, "label", h->label);
    if (h->token != 0) json_id(p->list.out, "token", h->token);
    json_number(p->list.out, "since_ms", h->since_ms);
    api_put_session(p->list.out, p->list.q, h->session);
    api_list_row_end(&p->list);
}

static void put_waiter(struct holds_page *p, const struct lock_row *lock,
                       const struct lock_waiter *w)
{
    if (!begin_row(p, lock, "waits")) return;
    json_text(p->list.out, "detail", w->function);
    if (w->label.len > 0) json_text(p->list.out, "label", w->label);
    json_number(p->list.out, "since_ms", w->since_ms);
    json_bool(p->list.out, "older", w->is_older);
    api_put_session(p->list.out, p->list.q, w->session);
    api_list_row_end(&p->list);
}

static void put_parties(void *ctx, const struct lock_row *lock)
{
    struct holds_page *p = ctx;

    if (p->lock >= p->first_lock) {
        p->row = 0;
        if (lock->in_delay && begin_row(p, lock, "lock delay")) api_list_row_end(&p->list);
        for (size_t i = 0; i < lock->holder_count; i++)
            put_holder(p, lock, &lock->holders[i]);
        for (size_t i = 0; i < lock->waiter_count; i++)
            put_waiter(p, lock, &lock->waiters[i]);
        if (lock->absent_waiters > 0 && begin_row(p, lock, "waits")) {
            json_number(p->list.out, "absent", (int64_t) lock->absent_waiters);
            api_list_row_end(&p->list);
        }
    }
    p->lock++;
}

void api_holds(struct buf *out, const struct api_request *q)
{
    struct holds_page p = { 0 };

    api_list_begin(&p.list, q, out, "holds");
    struct reader cursor = reader_of(buf_bytes(&p.list.after));

    p.first_lock = (uint32_t) read_uint(&cursor);
    p.first_row = read_uint(&cursor);
    const struct lock_summary s =
        list_locks(q, (struct lock_query){ .limit = p.first_lock + API_LIST_EXAMINED_MAX,
                                           .lock = put_parties,
                                           .ctx = &p });

    if (p.next.len == 0 && p.lock < s.count) buf_put_uint(&p.next, p.lock);
    api_list_end(&p.list, buf_bytes(&p.next));
    put_summary(out, &s);
    buf_fini(&p.next);
}

/* --- /api/locks --- */

static void put_statistics(void *ctx, const struct lock_row *lock)
{
    struct api_list *list = ctx;

    if (api_list_skips(list)) return;
    api_list_row_begin(list);
    json_text(list->out, "path", lock->path);
    json_text(list->out, "recipe", lock->recipe);
    json_number(list->out, "holders", (int64_t) lock->holder_count);
    json_number(list->out, "waiters",
                (int64_t) (lock->waiter_count + lock->absent_waiters));
    json_number(list->out, "acquisitions", (int64_t) lock->stats.acquisitions);
    json_number(list->out, "wait_ms", (int64_t) lock->waited_ms);
    json_number(list->out, "holds", (int64_t) lock->stats.holds);
    json_number(list->out, "hold_ms", (int64_t) lock->stats.hold_ms);
    api_list_row_end(list);
}

void api_locks(struct buf *out, const struct api_request *q)
{
    struct api_list list;

    api_list_begin(&list, q, out, "locks");
    const struct lock_summary s = list_locks(
        q, (struct lock_query){ .limit = api_list_position(&list) + API_LIST_EXAMINED_MAX,
                                .lock = put_statistics,
                                .ctx = &list });

    api_list_end_of(&list, s.count);
    put_summary(out, &s);
}

/* --- /api/deadlocks: the leader keeps only a few, so they need no second page --- */

static void put_deadlock(void *ctx, const struct deadlock_row *row)
{
    struct api_list *list = ctx;
    struct buf *out = list->out;

    api_list_row_begin(list);
    json_number(out, "since_ms", row->since_ms);
    json_number(out, "length", row->length);
    json_key(out, "steps");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < row->length && i < DEADLOCK_STEPS_MAX; i++) {
        json_item(out);
        json_text(out, "path", row->steps[i].path);
        api_put_session(out, list->q, row->steps[i].session);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
    api_list_row_end(list);
}

void api_deadlocks(struct buf *out, const struct api_request *q)
{
    struct api_list list;

    api_list_begin(&list, q, out, "deadlocks");
    const struct lock_summary s =
        list_locks(q, (struct lock_query){ .deadlock = put_deadlock, .ctx = &list });

    api_list_end(&list, BYTES_LIT(""));
    put_summary(out, &s);
}
