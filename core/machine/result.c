#include "core/machine/result.h"

#include "core/base/cursor.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/base/utf8.h"
#include "core/machine/request.h"

enum { RESULT_VERSION = 2, RESULT_VERSION_FIRST = 1 };

enum { STAT_FIELDS = 13 };

static uint8_t *put_stat(uint8_t *at, const struct stat_view *s)
{
    at = cursor_uint(at, s->czxid);
    at = cursor_uint(at, s->mzxid);
    at = cursor_uint(at, s->pzxid);
    at = cursor_uint(at, (uint64_t)s->ctime);
    at = cursor_uint(at, (uint64_t)s->mtime);
    at = cursor_u32(at, (uint32_t)s->version);
    at = cursor_u32(at, (uint32_t)s->cversion);
    at = cursor_u32(at, (uint32_t)s->aversion);
    at = cursor_uint(at, s->ephemeral_owner);
    at = cursor_uint(at, s->data_length);
    at = cursor_uint(at, s->num_children);
    at = cursor_uint(at, s->ttl);
    *at++ = (uint8_t)s->container;
    return at;
}

static void read_stat(struct reader *r, struct stat_view *s, uint8_t version)
{
    s->czxid = read_uint(r);
    s->mzxid = read_uint(r);
    s->pzxid = read_uint(r);
    s->ctime = (int64_t)read_uint(r);
    s->mtime = (int64_t)read_uint(r);
    s->version = (int32_t)read_u32(r);
    s->cversion = (int32_t)read_u32(r);
    s->aversion = (int32_t)read_u32(r);
    s->ephemeral_owner = read_uint(r);
    s->data_length = read_uint(r);
    s->num_children = read_uint(r);
    if (version == RESULT_VERSION_FIRST) return;
    s->ttl = read_uint(r);
    s->container = read_u8(r);
}

void result_part_encode(struct buf *out, const struct result_part *p)
{
    uint8_t *at = cursor_begin(out, 6 + STAT_FIELDS, p->path.len + p->data.len);

    *at++ = (uint8_t)p->kind;
    at = cursor_bytes(at, p->path);
    at = cursor_uint(at, p->id);
    *at++ = p->has_stat;
    if (p->has_stat) at = put_stat(at, &p->stat);
    if (p->kind == WANT_GET) at = cursor_bytes(at, p->data);
    if (p->kind == WANT_DELETE_TREE) *at++ = p->more;
    cursor_end(out, at);
}

struct result_parts result_parts_of(const struct result *r)
{
    return (struct result_parts){ reader_of(r->parts), r->version };
}

int result_part_next(struct result_parts *parts, struct result_part *p)
{
    struct reader *r = &parts->reader;
    uint8_t has_stat;

    *p = (struct result_part){ .kind = read_u8(r) };
    p->path = read_bytes(r, LONG_PATH_BYTES_MAX);
    p->id = read_uint(r);
    has_stat = read_u8(r);
    if (p->kind > WANT_SEQUENCE || has_stat > 1) r->bad = true;
    p->has_stat = has_stat == 1;
    if (p->has_stat) read_stat(r, &p->stat, parts->version);
    if (p->kind == WANT_GET) p->data = read_bytes(r, REQUEST_BYTES_MAX);
    if (p->kind == WANT_DELETE_TREE) p->more = read_u8(r) != 0;
    return r->bad ? ERR_BAD_MESSAGE : 0;
}

/* Codes are 0 or small and negative, so they stand negated. */
void result_encode(struct buf *out, const struct result *r)
{
    uint8_t *at = cursor_begin(out, 7, r->message.len + r->parts.len + r->value.len);

    *at++ = RESULT_VERSION;
    at = cursor_uint(at, (uint64_t)-r->code);
    at = cursor_uint(at, r->zxid);
    at = cursor_bytes(at, r->message);
    at = cursor_uint(at, (uint64_t)(r->index + 1));
    at = cursor_uint(at, r->parts_count);
    at = cursor_raw(at, r->parts);
    at = cursor_bytes(at, r->value);
    cursor_end(out, at);
}

static int read_parts(struct reader *reader, struct result *r)
{
    uint64_t count = read_uint(reader);
    const uint8_t *first = reader->at;
    struct result_parts walk = { *reader, r->version };
    struct result_part p;

    if (reader->bad || count > REQUEST_WANTS_MAX) return ERR_BAD_MESSAGE;
    for (uint64_t i = 0; i < count; i++) {
        int code = result_part_next(&walk, i == 0 ? &r->first : &p);

        if (code != 0) return code;
    }
    *reader = walk.reader;
    r->parts_count = (uint32_t)count;
    r->parts = bytes_of(first, (size_t)(reader->at - first));
    return 0;
}

int result_decode(struct bytes bytes, struct result *r)
{
    struct reader reader = reader_of(bytes);
    uint8_t version = read_u8(&reader);
    uint64_t code_negated = read_uint(&reader), index_above;
    int code;

    *r = (struct result){ .version = version, .zxid = read_uint(&reader) };
    r->message = read_bytes(&reader, bytes.len);
    index_above = read_uint(&reader);
    if (reader.bad || version < RESULT_VERSION_FIRST || version > RESULT_VERSION) {
        return ERR_BAD_MESSAGE;
    }
    if (code_negated > INT16_MAX || index_above > REQUEST_WANTS_MAX) return ERR_BAD_MESSAGE;
    r->code = -(int)code_negated;
    r->index = (int64_t)index_above - 1;
    code = read_parts(&reader, r);
    if (code != 0) return code;
    r->value = read_bytes(&reader, bytes.len);
    return reader_done(&reader) ? 0 : ERR_BAD_MESSAGE;
}

void result_put_message(struct buf *out, int code, struct bytes detail)
{
    buf_put_bytes_raw(out, bytes_str(error_name(code)));
    if (detail.len == 0) return;
    buf_put_bytes_raw(out, BYTES_LIT(": "));
    buf_put_bytes_raw(out, utf8_head(detail, RESULT_MESSAGE_BYTES_MAX));
}
