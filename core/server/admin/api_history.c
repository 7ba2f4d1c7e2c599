#include "core/server/admin/api_history.h"

#include <stdlib.h>

#include "core/base/errors.h"
#include "core/base/utf8.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_list.h"
#include "core/server/admin/api_tree.h"
#include "core/server/clients/history_reads.h"
#include "core/server/net/clock.h"
#include "core/tree/path.h"

enum { CHANGES_PAGE = 50, VALUE_SHOWN_MAX = 400 };

struct api_history {
    struct history_read read;
    struct buf path;
    int code; /* of starting the search */
    bool is_searching, is_abandoned;
};

void api_history_free(struct api_history *h)
{
    if (h == NULL) return;
    h->is_abandoned = true;
    if (h->is_searching) return;
    buf_fini(&h->read.query.found);
    buf_fini(&h->path);
    free(h);
}

static void on_found(struct service *s, struct history_read *read)
{
    struct api_history *h = CONTAINER_OF(read, struct api_history, read);

    (void) s;
    h->is_searching = false;
    if (h->is_abandoned) api_history_free(h);
}

static bool lists_deletions(const struct api_request *q)
{
    return bytes_equal(q->http->path, BYTES_LIT("/api/deleted"));
}

static struct search search_of(const struct api_request *q, struct bytes path)
{
    struct search s = { .path = path,
                        .kind = SEARCH_PAGE,
                        .before = UINT64_MAX,
                        .limit = lists_deletions(q) ? SEARCH_RECORDS_MAX : CHANGES_PAGE,
                        .recursive = lists_deletions(q) };
    struct buf after = { 0 };

    api_cursor_read(http_raw_value(q->http, "after"), &after);
    if (after.len > 0) {
        struct reader cursor = reader_of(buf_bytes(&after));

        s.before = read_uint(&cursor);
        s.before_index = (uint32_t) read_uint(&cursor);
    }
    buf_fini(&after);
    return s;
}

struct api_history *api_history_new(const struct api_request *q)
{
    if (!bytes_equal(q->http->path, BYTES_LIT("/api/history")) && !lists_deletions(q))
        return NULL;
    struct api_history *h = mem_zalloc(sizeof *h);
    const char *why;

    http_value(q->http, "path", &h->path);
    h->read = (struct history_read){ .key = q->login->who.key, .done = on_found };
    h->read.query.search = search_of(q, buf_bytes(&h->path));
    h->code = api_tree_check(q, buf_bytes(&h->path), &why) == 200
                  ? history_read_start(q->admin->service, &h->read)
                  : ERR_NOT_PERMITTED;
    h->is_searching = h->code == 0;
    return h;
}

bool api_history_is_done(const struct api_history *h)
{
    return !h->is_searching;
}

static void put_value(struct buf *out, const struct api_request *q, const char *name,
                      struct bytes value, size_t skipped)
{
    const struct bytes shown =
        utf8_head(skipped == 0 ? value : bytes_of(value.ptr + skipped, value.len - skipped),
                  VALUE_SHOWN_MAX);

    json_key(out, name);
    buf_put_u8(out, '{');
    json_number(out, "bytes", (int64_t) value.len);
    if (q->admin->config->admin_data) {
        json_text(out, "data", shown);
        json_number(out, "data_bytes", (int64_t) shown.len);
        json_number(out, "skipped_bytes", (int64_t) skipped);
    }
    buf_put_u8(out, '}');
}

static void put_change(struct buf *out, const struct api_request *q,
                       const struct history_record *r, bool has_values)
{
    json_text(out, "kind", bytes_str(history_kind_name(r)));
    json_id(out, "zxid", r->zxid);
    json_number(out, "time_ms", (int64_t) r->time_ms);
    if (r->kind == RECORD_GAP) json_number(out, "from_ms", (int64_t) r->ctime_ms);
    if (r->kind > RECORD_DELETE && !record_is_erasure(r)) return;
    json_text(out, "user", r->user);
    json_text(out, "client", r->client);
    json_text(out, "recipe", r->recipe);
    json_bool(out, "by_server", r->origin == 0);
    json_bool(out, "hidden", !has_values);
    if (!has_values) return;
    const size_t skipped = utf8_before_difference(r->old, r->new, VALUE_SHOWN_MAX);

    if (r->kind == RECORD_SET || r->kind == RECORD_DELETE)
        put_value(out, q, "old", r->old, skipped);
    if (r->kind == RECORD_SET || r->kind == RECORD_CREATE)
        put_value(out, q, "new", r->new, skipped);
}

/* A gap or a marker may stand for one. */
static bool is_deleted_child(const struct history_record *r, struct bytes parent)
{
    if (r->kind != RECORD_DELETE)
        return r->kind == RECORD_GAP || r->kind == RECORD_FORGOTTEN;
    return r->path.len > parent.len && path_parent(r->path).len == parent.len;
}

static void put_changes(struct buf *out, const struct api_request *q,
                        const struct api_history *h)
{
    struct api_list list;
    struct history_record r;
    struct buf next = { 0 };
    bool is_partial = false;

    api_list_begin(&list, q, out, "changes");
    for (struct reader all = reader_of(buf_bytes(&h->read.query.found));
         record_peek(&all, &r);) {
        const enum history_sight sight =
            record_decode_rest(&r) ? history_read_sight(q->admin->service, &h->read, &r)
                                   : HISTORY_HIDES;

        buf_clear(&next);
        buf_put_uint(&next, search_cursor_after(&r));
        buf_put_uint(&next, r.index);
        if (sight < HISTORY_SHOWS_CHANGE) {
            is_partial = true;
            continue;
        }
        if (lists_deletions(q) && !is_deleted_child(&r, buf_bytes(&h->path))) continue;
        api_list_row_begin(&list);
        if (lists_deletions(q))
            json_text(out, "path", r.path.len < h->path.len ? buf_bytes(&h->path) : r.path);
        put_change(out, q, &r, sight == HISTORY_SHOWS_VALUES && !lists_deletions(q));
        api_list_row_end(&list);
    }
    api_list_end(&list, h->read.query.more ? buf_bytes(&next) : BYTES_LIT(""));
    json_bool(out, "partial", is_partial);
    buf_fini(&next);
}

int api_history_answer(const struct api_history *h, const struct api_request *q,
                       struct buf *body)
{
    const char *why;
    const int status = api_tree_check(q, buf_bytes(&h->path), &why);

    buf_put_u8(body, '{');
    if (status != 200) return api_fail(body, status, why);
    if (h->code == ERR_CONFIG)
        return api_fail(body, 404, "this server keeps no history: see `history-bytes-max`");
    if (h->code != 0 || h->is_searching)
        return api_fail(body, 503, "the server is busy with searches of the history");
    json_number(body, "now_ms", clock_ms(CLOCK_REALTIME));
    put_changes(body, q, h);
    return 200;
}
