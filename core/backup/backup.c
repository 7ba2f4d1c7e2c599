#include "core/backup/backup.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"

static const char WHAT[] = "backup";
static const struct bytes level_key =
    BYTES_LIT("mlevel"); /* see core/machine/format_version.h */

/* --- the head --- */

/* Fills in `h` from the metadata entries in `cells`. A temporary state machine decodes them. */
static int describe(struct backup_head *h, struct kv_overlay *cells)
{
    struct machine m;
    int code = machine_init(&m, cells);

    if (code == 0) code = machine_roster(&m, &h->roster);
    h->slot = machine_slot(&m);
    h->zxid = m.zxid;
    h->time_ms = m.time_ms;
    h->clock_ms = m.clock_ms;
    h->digest = cells->digest;
    h->tally = m.tally;
    h->level = m.level;
    machine_fini(&m);
    return code;
}

int backup_describe(struct backup_head *h, backup_get_fn get, void *ctx)
{
    const struct bytes keys[] = { machine_place_key(), roster_key(), level_key };
    struct buf value = { 0 };
    struct kv_overlay cells;
    int code = ERR_NO_NODE;

    kv_overlay_init(&cells, NULL, 0);
    for (unsigned i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (!get(ctx, keys[i], &value)) continue;
        kv_put(&cells, keys[i], buf_bytes(&value), 0);
        if (i == 0) code = 0;
    }
    if (code == 0) code = describe(h, &cells);
    kv_overlay_fini(&cells);
    buf_fini(&value);
    return code;
}

void backup_head_encode(struct buf *out, const struct backup_head *h)
{
    struct buf roster = { 0 };

    buf_put_bytes(out, bytes_str(h->cluster));
    buf_put_u64(out, h->founding);
    buf_put_uint(out, h->node);
    buf_put_bytes(out, bytes_str(h->build));
    buf_put_uint(out, h->slot);
    buf_put_uint(out, h->zxid);
    buf_put_uint(out, (uint64_t) h->time_ms);
    buf_put_uint(out, h->clock_ms);
    buf_put_u64(out, h->digest);
    buf_put_uint(out, h->tally.nodes);
    buf_put_uint(out, h->tally.bytes);
    buf_put_uint(out, h->tally.quotas);
    buf_put_uint(out, h->level.number);
    buf_put_u64(out, h->level.founding);
    buf_put_uint(out, h->level.recoveries);
    if (h->roster.number != 0) roster_encode(&roster, &h->roster);
    buf_put_bytes(out, buf_bytes(&roster));
    buf_fini(&roster);
}

static void read_name(struct reader *r, char name[BACKUP_NAME_MAX + 1])
{
    const struct bytes text = read_bytes(r, BACKUP_NAME_MAX);

    if (text.len > 0) memcpy(name, text.ptr, text.len);
    name[text.len] = '\0';
}

int backup_head_decode(struct bytes bytes, struct backup_head *h)
{
    struct reader r = reader_of(bytes);

    *h = (struct backup_head){ 0 };
    read_name(&r, h->cluster);
    h->founding = read_u64(&r);
    h->node = (uint32_t) read_uint(&r);
    read_name(&r, h->build);
    h->slot = read_uint(&r);
    h->zxid = read_uint(&r);
    h->time_ms = (int64_t) read_uint(&r);
    h->clock_ms = read_uint(&r);
    h->digest = read_u64(&r);
    h->tally.nodes = read_uint(&r);
    h->tally.bytes = read_uint(&r);
    h->tally.quotas = read_uint(&r);
    h->level.number = (uint32_t) read_uint(&r);
    h->level.founding = read_u64(&r);
    h->level.recoveries = (uint32_t) read_uint(&r);
    const struct bytes roster = read_bytes(&r, SIZE_MAX);
    if (!reader_done(&r) || h->slot == 0 || h->time_ms < 0) return ERR_BAD_MESSAGE;
    return roster.len == 0 ? 0 : roster_decode(roster, &h->roster);
}

/* --- reading --- */

int backup_open(struct backup_in *r, records_read_fn read, void *ctx)
{
    uint8_t kind;
    struct bytes body;

    *r = (struct backup_in){ 0 };
    int code = records_open(&r->records, read, ctx, WHAT, BACKUP_VERSION);
    if (code == 0) code = records_next(&r->records, &kind, &body);
    if (code != 0) return code;
    if (kind != BACKUP_HEAD || backup_head_decode(body, &r->head) != 0) {
        return records_refuse(&r->records, "the backup header is missing or invalid");
    }
    return 0;
}

void backup_close(struct backup_in *r)
{
    records_close(&r->records);
    buf_fini(&r->last);
}

static const char *judge_cells(struct backup_in *in, struct bytes cells)
{
    struct reader r = reader_of(cells);
    struct bytes key, value;
    struct bytes before = buf_bytes(&in->last);
    uint64_t slot;

    for (; backup_cell_next(&r, &key, &value); before = key, in->cells++) {
        if (before.len > 0 && bytes_cmp(key, before) <= 0)
            return "the backup is damaged: its entries are not sorted by key";
        in->bytes += key.len + value.len;
        if (!machine_place_peek(key, value, &slot)) continue;
        if (slot != in->head.slot) {
            return "the backup is damaged: the log position in its header does not match "
                   "its contents";
        }
        in->place_seen = true;
    }
    if (r.bad || cells.len == 0) return "the backup is damaged: its entries are malformed";
    buf_clear(&in->last);
    buf_put_bytes_raw(&in->last, before);
    return NULL;
}

static int judge_counts(struct backup_in *r, struct bytes body)
{
    struct reader counts = reader_of(body);
    const uint64_t cells = read_uint(&counts), bytes = read_uint(&counts);
    uint8_t kind;

    if (!reader_done(&counts) || cells != r->cells || bytes != r->bytes || !r->place_seen) {
        return records_refuse(&r->records,
                              "the backup is damaged: its entries do not add up to the "
                              "count and size recorded at the end of the file");
    }
    const int code = records_next(&r->records, &kind, &body);
    if (code != 0 || kind == RECORD_END) return code;
    return records_refuse(&r->records, "the backup is damaged: it has unexpected data "
                                       "after its final record");
}

int backup_next(struct backup_in *r, struct bytes *cells)
{
    uint8_t kind;
    struct bytes body;
    int code = records_next(&r->records, &kind, &body);

    *cells = (struct bytes){ 0 };
    if (code != 0) return code;
    if (kind == BACKUP_COUNTS) return judge_counts(r, body);
    if (kind != BACKUP_CELLS)
        return records_refuse(&r->records, "the backup contains an unknown "
                                           "record type");
    const char *why = judge_cells(r, body);
    if (why != NULL) return records_refuse(&r->records, why);
    *cells = body;
    return 0;
}
