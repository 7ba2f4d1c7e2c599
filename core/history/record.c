#include "core/history/record.h"

#include "core/base/cursor.h"
#include "core/base/hash.h"
#include "core/base/limits.h"
#include "core/tree/path.h"

enum { /* offsets in a record */
       AT_KIND = 4,
       AT_ORIGIN = 5,
       AT_LIFE = 6,
       AT_ZXID = 7,
       AT_TIME = 15,
       AT_SESSION = 23,
       AT_CZXID = 31,
       AT_CTIME = 39,
       AT_VERSION = 47,
       AT_INDEX = 51,
       RECORD_HEAD_BYTES = 55,
       CHECKSUM_BYTES = 8,
};

enum { SERIES_DIGITS_MIN = 10 };

static void put_head(uint8_t *head, const struct history_record *r)
{
    head[AT_KIND] = (uint8_t) r->kind;
    head[AT_ORIGIN] = (uint8_t) r->origin;
    head[AT_LIFE] = r->life;
    put_u64(head + AT_ZXID, r->zxid);
    put_u64(head + AT_TIME, r->time_ms);
    put_u64(head + AT_SESSION, r->session);
    put_u64(head + AT_CZXID, r->czxid);
    put_u64(head + AT_CTIME, r->ctime_ms);
    put_u32(head + AT_VERSION, r->version);
    put_u32(head + AT_INDEX, r->index);
}

void record_encode(struct buf *out, const struct history_record *r)
{
    uint8_t *head =
        cursor_begin(out, 11,
                     RECORD_HEAD_BYTES + r->path.len + r->acl.len + r->user.len +
                         r->old.len + r->new.len + r->client.len + r->recipe.len);
    uint8_t *at = cursor_bytes(cursor_bytes(head + RECORD_HEAD_BYTES, r->path), r->acl);

    put_head(head, r);
    at = cursor_bytes(cursor_uint(at, r->life_ms), r->user);
    at = cursor_uint(cursor_bytes(at, r->old), r->same_head);
    at = cursor_bytes(cursor_uint(at, r->same_tail), r->new);
    if (r->kind == RECORD_DELETE) at = cursor_uint(at, r->sequence);
    if (r->client.ptr != NULL) at = cursor_bytes(cursor_bytes(at, r->client), r->recipe);
    put_u32(head, (uint32_t) (at - head));
    cursor_end(out, at);
}

void record_copy_with_author(struct buf *out, struct bytes raw, struct bytes author)
{
    uint8_t *head = cursor_begin(out, 0, raw.len + author.len);

    cursor_end(out, cursor_raw(cursor_raw(head, raw), author));
    put_u32(head, (uint32_t) (raw.len + author.len));
}

bool record_peek(struct reader *from, struct history_record *r)
{
    const size_t left = reader_left(from);
    const uint8_t *head = from->at;

    if (left < RECORD_HEAD_BYTES) return false;
    const size_t size = get_u32(head);

    if (size < RECORD_HEAD_BYTES || size > left) return false;
    struct reader rest = { .at = head + RECORD_HEAD_BYTES, .end = head + size };

    r->raw = bytes_of(head, size);
    r->kind = (enum record_kind) head[AT_KIND];
    r->origin = head[AT_ORIGIN];
    r->life = head[AT_LIFE];
    r->zxid = get_u64(head + AT_ZXID);
    r->time_ms = get_u64(head + AT_TIME);
    r->index = get_u32(head + AT_INDEX);
    r->path = read_bytes(&rest, LONG_PATH_BYTES_MAX);
    r->acl = read_bytes(&rest, size);
    if (rest.bad || r->path.len == 0 || r->origin > NODES_MAX) return false;
    if (r->kind < RECORD_CREATE || r->kind > RECORD_GAP) return false;
    from->at += size;
    return true;
}

bool record_decode_rest(struct history_record *r)
{
    const uint8_t *head = r->raw.ptr;
    struct reader rest = { .at = head + RECORD_HEAD_BYTES, .end = head + r->raw.len };

    r->session = get_u64(head + AT_SESSION);
    r->czxid = get_u64(head + AT_CZXID);
    r->ctime_ms = get_u64(head + AT_CTIME);
    r->version = get_u32(head + AT_VERSION);
    (void) read_bytes(&rest, SIZE_MAX);
    (void) read_bytes(&rest, SIZE_MAX);
    r->life_ms = read_uint(&rest);
    r->user = read_bytes(&rest, SIZE_MAX);
    r->old = read_bytes(&rest, SIZE_MAX);
    r->same_head = read_uint(&rest);
    r->same_tail = read_uint(&rest);
    r->new = read_bytes(&rest, SIZE_MAX);
    r->sequence = r->kind == RECORD_DELETE ? read_uint(&rest) : 0;
    r->client = r->recipe = (struct bytes){ 0 };
    if (reader_left(&rest) > 0) {
        r->client = read_bytes(&rest, SIZE_MAX);
        r->recipe = read_bytes(&rest, SIZE_MAX);
    }
    return reader_done(&rest) && r->same_head <= r->old.len &&
           r->same_tail <= r->old.len - r->same_head;
}

/* It compares whole words only, because a few more bytes would not repay a second loop. */
void record_trim(struct history_record *r)
{
    enum { WORD = 8 };
    const struct bytes old = r->old, new = r->new;
    const size_t common = old.len < new.len ? old.len : new.len;
    size_t head = 0, tail = 0;

    while (head + WORD <= common && memcmp(old.ptr + head, new.ptr + head, WORD) == 0)
        head += WORD;
    while (head + tail + WORD <= common &&
           memcmp(old.ptr + old.len - tail - WORD, new.ptr + new.len - tail - WORD, WORD) ==
               0)
        tail += WORD;
    r->same_head = head;
    r->same_tail = tail;
    if (head + tail > 0) r->new = bytes_of(new.ptr + head, new.len - head - tail);
}

void record_expand(struct history_record *r, struct buf *room)
{
    if (r->same_head + r->same_tail == 0) return;
    buf_clear(room);
    buf_put(room, r->old.ptr, r->same_head);
    buf_put_bytes_raw(room, r->new);
    buf_put(room, r->old.ptr + r->old.len - r->same_tail, r->same_tail);
    r->new = buf_bytes(room);
    r->same_head = r->same_tail = 0;
}

bool erasure_covers(const struct history_record *erasure, struct bytes path)
{
    const size_t name_at = path_is_root(erasure->path) ? 1 : erasure->path.len + 1;

    return path_is_within(path, erasure->path) &&
           (erasure->kind == RECORD_ERASED_TREE || path.len == erasure->path.len ||
            path.ptr[name_at] == '.');
}

struct bytes series_of(struct bytes path, struct buf *room)
{
    buf_clear(room);
    for (size_t end = 0, start = 0; end <= path.len; end++) {
        if (end < path.len && path.ptr[end] >= '0' && path.ptr[end] <= '9') continue;
        if (end - start >= SERIES_DIGITS_MIN) {
            if (room->len == 0) buf_put_bytes_raw(room, path);
            memset(room->ptr + start, '#', end - start);
        }
        start = end + 1;
    }
    return room->len > 0 ? buf_bytes(room) : path;
}

void record_encode_marker(struct buf *out, const struct history_record *r)
{
    struct buf room = { 0 };

    record_encode(out, &(struct history_record){ .kind = RECORD_FORGOTTEN,
                                                 .zxid = r->zxid,
                                                 .index = r->index,
                                                 .time_ms = r->time_ms,
                                                 .path = series_of(r->path, &room),
                                                 .acl = r->acl });
    buf_fini(&room);
}

size_t block_begin(struct buf *out)
{
    static const uint8_t head[BLOCK_HEAD_BYTES];

    buf_put(out, head, sizeof head);
    return out->len - sizeof head;
}

void block_end(struct buf *out, size_t offset, const struct history_block *b)
{
    const uint64_t fields[] = { b->covers.from, b->covers.through, b->covers.from_ms,
                                b->covers.through_ms, b->erased_zxid };
    uint8_t *at = cursor_u32(out->ptr + offset + CHECKSUM_BYTES,
                             (uint32_t) (out->len - offset - BLOCK_HEAD_BYTES));

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        put_u64(at + 8 * i, fields[i]);
}

bool block_next(struct reader *from, struct history_block *b)
{
    (void) read_u64(from);
    const uint32_t size = read_u32(from);

    b->covers.from = read_u64(from);
    b->covers.through = read_u64(from);
    b->covers.from_ms = read_u64(from);
    b->covers.through_ms = read_u64(from);
    b->erased_zxid = read_u64(from);
    b->records = read_raw(from, size);
    return !from->bad && b->covers.from > 0 && b->covers.from - 1 <= b->covers.through;
}

/* A later format must change the seed, so that each release discards what it cannot read. */
static uint64_t checksum(const uint8_t *block, const uint8_t *end, uint64_t seed)
{
    const uint8_t *from = block + CHECKSUM_BYTES;

    return hash_bytes(bytes_of(from, (size_t) (end - from)), seed);
}

void blocks_sign(struct buf *blocks, uint64_t seed)
{
    struct reader r = reader_of(buf_bytes(blocks));
    struct history_block b;

    for (uint8_t *at = blocks->ptr; block_next(&r, &b); at += r.at - at)
        put_u64(at, checksum(at, r.at, seed));
}

size_t blocks_verify(struct bytes blocks, uint64_t seed)
{
    struct reader r = reader_of(blocks);
    struct history_block b;
    size_t len = 0;

    while (block_next(&r, &b) &&
           get_u64(blocks.ptr + len) == checksum(blocks.ptr + len, r.at, seed))
        len = (size_t) (r.at - blocks.ptr);
    return len;
}
