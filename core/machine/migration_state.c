#include "core/machine/migration_state.h"

#include "core/machine/script.h"
#include "core/tree/path.h"

void migration_state_encode(struct buf *out, const struct migration_state *s)
{
    buf_put_u8(out, s->phase == MIGRATION_UNDOING);
    buf_put_uint(out, s->from);
    buf_put_uint(out, s->slices);
    buf_put_bytes(out, s->at);
    buf_put_u8(out, (uint8_t) s->phase);
    buf_put_u8(out, s->failed);
    buf_put_u8(out, s->legacy);
    buf_put_bytes(out, s->lead);
    buf_put_bytes(out, s->recipe);
    buf_put_uint(out, s->version);
    buf_put_uint(out, s->steps);
    buf_put_uint(out, s->writes);
    buf_put_uint(out, s->repeats);
    buf_put_uint(out, s->undo_left);
    buf_put_uint(out, s->adopted_zxid);
    buf_put_uint(out, s->before.source_zxid);
    buf_put_uint(out, s->before.source_ms);
    buf_put_uint(out, s->before.migrated_zxid);
    buf_put_u8(out, s->before.has_version);
    buf_put_uint(out, s->before.czxid);
}

static void decode_extension(struct reader *r, struct migration_state *s)
{
    s->phase = (enum migration_phase) read_u8(r);
    s->failed = read_u8(r) != 0;
    s->legacy = read_u8(r) != 0;
    s->lead = read_bytes(r, SCRIPT_NAME_BYTES_MAX);
    s->recipe = read_bytes(r, SCRIPT_NAME_BYTES_MAX);
    s->version = read_uint(r);
    s->steps = read_uint(r);
    s->writes = read_uint(r);
    s->repeats = read_uint(r);
    s->undo_left = read_uint(r);
    s->adopted_zxid = read_uint(r);
    s->before.source_zxid = read_uint(r);
    s->before.source_ms = read_uint(r);
    s->before.migrated_zxid = read_uint(r);
    s->before.has_version = read_u8(r) != 0;
    s->before.czxid = read_uint(r);
}

bool migration_state_decode(struct bytes name, struct bytes data, struct migration_state *s)
{
    struct reader r = reader_of(data);

    *s = (struct migration_state){ .lead = name, .recipe = name, .legacy = true };
    s->failed = read_u8(&r) != 0;
    s->phase = s->failed ? MIGRATION_UNDOING : MIGRATION_RUNNING;
    s->from = read_uint(&r);
    s->version = s->from + 1;
    s->steps = s->slices = read_uint(&r);
    s->at = read_bytes(&r, MIGRATION_AT_BYTES_MAX);
    if (s->failed) s->adopted_zxid = UINT64_MAX; /* read_own() knows the real zxid */
    if (!r.bad && reader_left(&r) > 0) decode_extension(&r, s);
    return !r.bad && s->phase >= MIGRATION_RUNNING && s->phase <= MIGRATION_FINISHING &&
           s->lead.len > 0 && s->recipe.len > 0;
}

void migration_path(struct buf *out, struct bytes name, const char *suffix)
{
    path_join(out, BYTES_LIT(SCRIPT_MIGRATIONS), name);
    buf_put_text(out, suffix);
}

/* The notes about failures are in the same directory, and have a dot in their names. */
static bool read_own(struct kv_view *v, struct bytes name, struct migration_state *s)
{
    struct buf path = { 0 };
    struct node n;

    if (name.len == 0 || name.len > SCRIPT_NAME_BYTES_MAX) return false;
    if (memchr(name.ptr, '.', name.len) != NULL) return false;
    migration_path(&path, name, "");
    const bool found =
        node_read(v, buf_bytes(&path), &n) && migration_state_decode(name, n.data, s);

    buf_fini(&path);
    if (!found) return false;
    s->began = n.czxid;
    if (s->adopted_zxid == UINT64_MAX) s->adopted_zxid = n.mzxid;
    return true;
}

bool migration_state_read(struct kv_view *v, struct bytes name, struct migration_state *s)
{
    struct migration_state lead;

    if (!read_own(v, name, s)) return false;
    if (bytes_equal(s->lead, name)) return true;
    if (read_own(v, s->lead, &lead) && lead.began == s->began && !lead.legacy &&
        bytes_equal(lead.lead, s->lead)) {
        return true;
    }
    s->lead = s->recipe = name;
    s->legacy = true;
    return true;
}

bool migration_is_on(struct kv_view *v, struct bytes name)
{
    struct migration_state s;

    return read_own(v, name, &s);
}

void migration_describe(struct buf *out, const struct migration_state *s)
{
    buf_put_bytes_raw(out, s->recipe);
    if (s->phase == MIGRATION_RUNNING) {
        buf_printf(out,
                   ": migrating to data version %" PRIu64 " (steps: %" PRIu64
                   ", writes: %" PRIu64 ")",
                   s->version, s->steps, s->writes);
    } else if (s->phase == MIGRATION_UNDOING) {
        buf_printf(out, ": undoing the migration (steps left: %" PRIu64 ")", s->slices);
    } else {
        buf_printf(out, ": deleting the undo log of the migration");
    }
}
