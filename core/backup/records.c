#include "core/backup/records.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"

enum { LINE_BYTES_MAX = 40, STEP_BYTES = 1 << 20 };

/* The record's kind and length are mixed into the seed of the body's hash. */
static uint64_t chain_next(uint64_t before, uint8_t kind, struct bytes body)
{
    const uint64_t frame = (uint64_t) kind << 32 | (uint32_t) body.len;

    return hash_bytes(body, hash_u64(frame, before));
}

/* --- writing --- */

void records_begin(struct records_out *w, struct buf *out, const char *what,
                   unsigned version)
{
    char line[LINE_BYTES_MAX];

    snprintf(line, sizeof line, "tidelock %s %u\n", what, version);
    buf_put_bytes_raw(out, bytes_str(line));
    w->chain = hash_bytes(bytes_str(line), 0);
}

void records_put(struct records_out *w, struct buf *out, uint8_t kind, struct bytes body)
{
    CHECK(body.len <= RECORD_BYTES_MAX);
    w->chain = chain_next(w->chain, kind, body);
    buf_put_u8(out, kind);
    buf_put_u32(out, (uint32_t) body.len);
    buf_put_bytes_raw(out, body);
    buf_put_u64(out, w->chain);
}

void records_end(struct records_out *w, struct buf *out)
{
    records_put(w, out, RECORD_END, (struct bytes){ 0 });
}

/* --- reading --- */

int records_refuse(struct records_in *r, const char *why)
{
    snprintf(r->why, sizeof r->why, "at byte %llu: %s", (unsigned long long) r->at, why);
    return ERR_DAMAGED;
}

/* Appends up to `len` bytes to r->body, and stores their number in `got`. It reads in steps, so
 * that a corrupt length cannot cause a huge allocation. */
static int read_some(struct records_in *r, size_t len, size_t *got)
{
    for (*got = 0; *got < len;) {
        const size_t step = len - *got < STEP_BYTES ? len - *got : STEP_BYTES;

        buf_reserve(&r->body, step);
        const long n = r->read(r->ctx, r->body.ptr + r->body.len, step);
        if (n == 0) return 0;
        if (n < 0) {
            snprintf(r->why, sizeof r->why, "at byte %llu: cannot read the file: %s",
                     (unsigned long long) (r->at + r->body.len), strerror(errno));
            return ERR_IO;
        }
        r->body.len += (size_t) n;
        *got += (size_t) n;
    }
    return 0;
}

static int read_whole(struct records_in *r, size_t len)
{
    size_t got;
    const int code = read_some(r, len, &got);
    char why[120];

    if (code != 0 || got == len) return code;
    snprintf(why, sizeof why,
             "the %s is truncated: it ends at byte %llu, in the middle of this record",
             r->what, (unsigned long long) (r->at + r->body.len));
    return records_refuse(r, why);
}

static int no_such_file(struct records_in *r)
{
    snprintf(r->why, sizeof r->why, "not a Tidelock %s", r->what);
    return ERR_DAMAGED;
}

static int read_line(struct records_in *r, unsigned version_max)
{
    char want[LINE_BYTES_MAX];
    size_t got;
    int code = 0;

    snprintf(want, sizeof want, "tidelock %s ", r->what);
    while (r->body.len < LINE_BYTES_MAX) {
        code = read_some(r, 1, &got);
        if (code != 0) return code;
        if (got == 0) return no_such_file(r);
        if (r->body.ptr[r->body.len - 1] == '\n') break;
    }
    r->body.ptr[r->body.len - 1] = '\0';
    const char *line = (const char *) r->body.ptr, *number = line + strlen(want);
    char *end;

    if (strncmp(line, want, strlen(want)) != 0) return no_such_file(r);
    const unsigned long version = strtoul(number, &end, 10);
    if (end == number || *end != '\0' || version == 0) return no_such_file(r);
    if (version > version_max) {
        snprintf(r->why, sizeof r->why,
                 "the file has format version %lu, but this binary reads only up to "
                 "version %u: use the Tidelock version that wrote it, or a later one",
                 version, version_max);
        return ERR_OTHER_VERSION;
    }
    r->body.ptr[r->body.len - 1] = '\n';
    r->at = r->body.len;
    r->chain = hash_bytes(buf_bytes(&r->body), 0);
    return 0;
}

int records_open(struct records_in *r, records_read_fn read, void *ctx, const char *what,
                 unsigned version_max)
{
    *r = (struct records_in){ .read = read, .ctx = ctx, .what = what };
    return read_line(r, version_max);
}

void records_close(struct records_in *r)
{
    buf_fini(&r->body);
}

static int expect_end(struct records_in *r)
{
    size_t got;

    buf_clear(&r->body);
    const int code = read_some(r, 1, &got);
    if (code != 0 || got == 0) return code;
    return records_refuse(r, "the file has unexpected data after its end record");
}

int records_next(struct records_in *r, uint8_t *kind, struct bytes *body)
{
    enum { HEAD_BYTES = 1 + 4, HASH_BYTES = 8 };

    buf_clear(&r->body);
    int code = read_whole(r, HEAD_BYTES);
    if (code != 0) return code;
    const size_t len = get_u32(r->body.ptr + 1);
    if (len > RECORD_BYTES_MAX) return records_refuse(r, "the record is corrupt");
    code = read_whole(r, len + HASH_BYTES);
    if (code != 0) return code;

    *kind = r->body.ptr[0];
    *body = bytes_of(r->body.ptr + HEAD_BYTES, len);
    r->chain = chain_next(r->chain, *kind, *body);
    if (get_u64(body->ptr + len) != r->chain)
        return records_refuse(r, "the record is corrupt");
    r->at += HEAD_BYTES + len + HASH_BYTES;
    return *kind == RECORD_END ? expect_end(r) : 0;
}
