#include "core/server/admin/api_list.h"

#include <strings.h>

#include "core/base/json.h"
#include "core/server/admin/api_fields.h"

void api_list_begin(struct api_list *l, const struct api_request *q, struct buf *out,
                    const char *name)
{
    struct buf filter = { 0 };

    *l = (struct api_list){ .q = q, .out = out };
    api_cursor_read(http_raw_value(q->http, "after"), &l->after);
    http_value(q->http, "filter", &filter);
    if (filter.len > 0) json_put_string(&l->filter, buf_bytes(&filter));
    buf_fini(&filter);
    json_key(out, name);
    buf_put_u8(out, '[');
}

bool api_list_is_full(const struct api_list *l)
{
    return l->rows >= API_LIST_ROWS_MAX || l->examined >= API_LIST_EXAMINED_MAX ||
           l->bytes >= API_LIST_BYTES_MAX;
}

void api_list_row_begin(struct api_list *l)
{
    l->row_at = l->out->len;
    l->sessions_at = l->q->sessions->len;
    json_item(l->out);
}

static bool contains(struct bytes text, struct bytes part)
{
    for (size_t i = 0; i + part.len <= text.len; i++) {
        if (strncasecmp((const char *) text.ptr + i, (const char *) part.ptr, part.len) ==
            0)
            return true;
    }
    return false;
}

/* `row` ends with a brace. A string that a colon follows is a field's name. */
static bool has_value_with(struct bytes row, struct bytes part)
{
    for (size_t at = 0; at < row.len; at++) {
        if (row.ptr[at] != '"') continue;
        const size_t first = ++at;

        while (row.ptr[at] != '"') at += row.ptr[at] == '\\' ? 2 : 1;
        if (row.ptr[at + 1] != ':' && contains(bytes_of(row.ptr + first, at - first), part))
            return true;
    }
    return false;
}

void api_list_row_end(struct api_list *l)
{
    buf_put_u8(l->out, '}');
    const struct bytes row = bytes_of(l->out->ptr + l->row_at, l->out->len - l->row_at);

    l->examined++;
    l->bytes += row.len;
    if (l->filter.len == 0 ||
        has_value_with(row, bytes_of(l->filter.ptr + 1, l->filter.len - 2))) {
        l->rows++;
    } else {
        l->out->len = l->row_at;
        l->q->sessions->len = l->sessions_at;
    }
}

void api_list_end(struct api_list *l, struct bytes next)
{
    buf_put_u8(l->out, ']');
    if (next.len > 0) api_cursor_put(l->out, next);
    buf_fini(&l->after);
    buf_fini(&l->filter);
}

uint64_t api_list_position(const struct api_list *l)
{
    struct reader r = reader_of(buf_bytes(&l->after));

    return l->after.len == 0 ? 0 : (uint32_t) read_uint(&r);
}

bool api_list_skips(struct api_list *l)
{
    if (l->skipped == api_list_position(l)) return api_list_is_full(l);
    l->skipped++;
    return true;
}

void api_list_end_of(struct api_list *l, uint64_t total)
{
    const uint64_t end = api_list_position(l) + l->examined;
    struct buf next = { 0 };

    if (end < total && l->examined > 0) buf_put_uint(&next, end);
    api_list_end(l, buf_bytes(&next));
    if (end < total && l->examined == 0) json_bool(l->out, "truncated", true);
    json_number(l->out, "count", (int64_t) total);
    buf_fini(&next);
}
