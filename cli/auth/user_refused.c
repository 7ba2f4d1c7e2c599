/* user_refused.c -- `tidelock user refused`: lists the requests that were denied, or
 * that a closed server would have denied.
 *
 * Each server reports its own denials. If several servers report the same denial, they
 * refer to the same requests. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

enum { DENIALS_MAX = 10000 };

struct refused_row {
    struct buf
        what; /* user, do, path and needs, each behind its length: the same request */
    uint64_t key, time_ms, count;
    bool deny_rule; /* a deny rule blocks the request, so no allow rule would help */
};

struct refused_list {
    const char *user; /* NULL: everybody's */
    struct refused_row *at;
    size_t count;
};

static const char *const parts[] = { "user", "do", "path", "needs" };

enum { PARTS = sizeof parts / sizeof parts[0] };

static struct refused_row *find(struct refused_list *all, const struct buf *what,
                                uint64_t key)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->at[i].key == key &&
            bytes_equal(buf_bytes(&all->at[i].what), buf_bytes(what)))
            return &all->at[i];
    }
    if (all->count == DENIALS_MAX) return NULL;
    all->at = mem_grow(all->at, (all->count + 1) * sizeof *all->at);
    all->at[all->count] = (struct refused_row){ .key = key };
    buf_put_bytes_raw(&all->at[all->count].what, buf_bytes(what));
    return &all->at[all->count++];
}

static void take(struct refused_list *all, const msgpack_object *from)
{
    const uint64_t time_ms = rpc_uint(rpc_member(from, "time_ms"), 0);
    const uint64_t count = rpc_uint(rpc_member(from, "count"), 1);
    struct buf what = { 0 };

    if (all->user != NULL &&
        !bytes_equal(rpc_bytes(rpc_member(from, "user")), bytes_str(all->user))) {
        return;
    }
    for (int i = 0; i < PARTS; i++)
        buf_put_bytes(&what, rpc_bytes(rpc_member(from, parts[i])));
    struct refused_row *r = find(all, &what, rpc_uint(rpc_member(from, "key"), 0));

    if (r != NULL && time_ms > r->time_ms) r->time_ms = time_ms;
    if (r != NULL && count > r->count) r->count = count;
    if (r != NULL) r->deny_rule |= rpc_is_true(rpc_member(from, "deny_rule"));
    buf_fini(&what);
}

static void on_refused(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "refused");

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) take(ctx, &list->via.array.ptr[i]);
}

static int newest_first(const void *a, const void *b)
{
    const struct refused_row *x = a, *y = b;

    return x->time_ms == y->time_ms ? 0 : x->time_ms > y->time_ms ? -1 : 1;
}

static void put_json(struct buf *text, const struct refused_row *r,
                     const struct bytes *part)
{
    buf_printf(text, "%s{\"time_ms\":%llu,\"count\":%llu",
               text->ptr[text->len - 1] == '[' ? "" : ",", (unsigned long long) r->time_ms,
               (unsigned long long) r->count);
    if (r->key != 0) buf_printf(text, ",\"key\":%llu", (unsigned long long) r->key);
    if (r->deny_rule) buf_put_text(text, ",\"deny_rule\":true");
    for (int i = 0; i < PARTS; i++) {
        buf_printf(text, ",\"%s\":", parts[i]);
        json_put_string(text, part[i]);
    }
    buf_put_u8(text, '}');
}

static void put_plain(struct buf *text, const struct refused_row *r,
                      const struct bytes *part)
{
    buf_printf(text, "%s %6llu  ", report_time(r->time_ms).text,
               (unsigned long long) r->count);
    if (part[0].len == 0) buf_printf(text, "removed key %llu", (unsigned long long) r->key);
    escape_put(text, part[0]);
    buf_put_text(text, ": ");
    escape_put(text, part[1]);
    buf_put_u8(text, ' ');
    escape_put(text, part[2]);
    if (part[3].len > 0) buf_put_text(text, "  requires: ");
    escape_put(text, part[3]);
    if (r->deny_rule)
        buf_put_text(text, "  blocked by a deny rule: see `tidelock user can`");
    buf_put_u8(text, '\n');
}

static void put(struct buf *text, const struct refused_row *r, bool json)
{
    struct reader what = reader_of(buf_bytes(&r->what));
    struct bytes part[PARTS];

    for (int i = 0; i < PARTS; i++) part[i] = read_bytes(&what, SIZE_MAX);
    (json ? put_json : put_plain)(text, r, part);
}

int command_user_refused(const struct options *o)
{
    struct refused_list all = { .user = o->words_count > 0 ? o->words[0] : NULL };
    struct buf text = { 0 };
    int status = broadcast_request(o, METHOD_USER_REFUSED, on_refused, &all);

    if (o->json) buf_printf(&text, "{\"refused\":[");
    if (all.count > 0) qsort(all.at, all.count, sizeof *all.at, newest_first);
    for (size_t i = 0; i < all.count; i++) {
        put(&text, &all.at[i], o->json);
        buf_fini(&all.at[i].what);
    }
    if (o->json) buf_printf(&text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    free(all.at);
    return status;
}
