#include "core/machine/format_version.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/kv/kv.h"

static const struct bytes cell_key = BYTES_LIT("mlevel");

void format_version_encode(struct buf *out, const struct format_version *l)
{
    buf_put_uint(out, l->number);
    buf_put_u64(out, l->founding);
    buf_put_uint(out, l->recoveries);
    if (l->created_at_0_3) buf_put_u8(out, 1);
}

int format_version_decode(struct bytes bytes, struct format_version *l)
{
    struct reader r = reader_of(bytes);
    const uint64_t number = read_uint(&r);

    *l = (struct format_version){ 0 };
    if (r.bad || number < LEVEL_FIRST || number > UINT32_MAX) return ERR_BAD_MESSAGE;
    l->number = (uint32_t) number;
    if (number > LEVEL_NEWEST) return ERR_OTHER_VERSION;
    l->founding = read_u64(&r);
    const uint64_t recoveries = read_uint(&r);
    l->recoveries = (uint32_t) recoveries;
    l->created_at_0_3 = number >= LEVEL_0_3 && reader_left(&r) > 0;
    if (l->created_at_0_3 && read_u8(&r) != 1) return ERR_BAD_MESSAGE;
    return reader_done(&r) && recoveries <= UINT32_MAX ? 0 : ERR_BAD_MESSAGE;
}

int format_version_read(struct kv_view *v, struct format_version *l)
{
    struct bytes cell;

    *l = (struct format_version){ .number = LEVEL_FIRST };
    if (!kv_get(v, cell_key, &cell)) return 0;
    const int code = format_version_decode(cell, l);
    return code == ERR_BAD_MESSAGE ? ERR_DAMAGED : code;
}

void format_version_apply(struct kv_overlay *o, uint64_t zxid, struct bytes bytes)
{
    struct format_version level;

    CHECK(format_version_decode(bytes, &level) == 0);
    if (level.number == LEVEL_FIRST) {
        (void) kv_take(o, cell_key, zxid);
    } else {
        kv_put(o, cell_key, bytes, zxid);
    }
}

void format_version_preset(struct kv_overlay *o, uint32_t number)
{
    struct buf bytes = { 0 };

    if (number == LEVEL_FIRST) return;
    format_version_encode(&bytes,
                          &(struct format_version){ .number = number, .founding = 1 });
    format_version_apply(o, 0, buf_bytes(&bytes));
    buf_fini(&bytes);
}

void format_version_put(struct tx *t, const struct format_version *l)
{
    struct buf bytes = { 0 };

    format_version_encode(&bytes, l);
    op_encode(&t->ops, &(struct op){ .kind = OP_LEVEL, .data = buf_bytes(&bytes) });
    t->ops_count++;
    format_version_apply(&t->over, t->zxid, buf_bytes(&bytes));
    buf_fini(&bytes);
}

uint32_t format_version_peek(struct bytes key, struct bytes value)
{
    struct format_version level;

    if (!bytes_equal(key, cell_key)) return 0;
    (void) format_version_decode(value, &level);
    return level.number;
}
