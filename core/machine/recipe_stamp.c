#include "core/machine/recipe_stamp.h"

#include <stdio.h>

#include "core/machine/script.h"

struct recipe_stamp recipe_stamp_decode(struct bytes data)
{
    struct recipe_stamp s = { 0 };
    char text[160] = "";

    if (data.len > 0 && data.len < sizeof text) memcpy(text, data.ptr, data.len);
    const int fields = sscanf(
        text,
        "%" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64,
        &s.source_mzxid, &s.source_zxid, &s.source_ms, &s.version_mzxid, &s.migrated_zxid,
        &s.source_czxid, &s.first_czxid);

    return fields >= 5 ? s : (struct recipe_stamp){ 0 };
}

void recipe_stamp_encode(struct buf *out, const struct recipe_stamp *s)
{
    buf_printf(out, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
               s->source_mzxid, s->source_zxid, s->source_ms, s->version_mzxid,
               s->migrated_zxid);
    if (s->source_czxid != 0)
        buf_printf(out, " %" PRIu64 " %" PRIu64, s->source_czxid, s->first_czxid);
}

struct recipe_stamp recipe_stamp_read(struct kv_view *v, struct bytes name)
{
    struct node n;

    if (!script_node_read(v, SCRIPT_HISTORY, name, &n)) return (struct recipe_stamp){ 0 };
    return recipe_stamp_decode(n.data);
}

uint64_t recipe_source_zxid(struct kv_view *v, struct bytes name, uint64_t mzxid)
{
    const struct recipe_stamp s = recipe_stamp_read(v, name);

    return s.source_mzxid == mzxid ? s.source_zxid : mzxid;
}

uint64_t recipe_migrated_zxid(struct kv_view *v, struct bytes name)
{
    const struct recipe_stamp s = recipe_stamp_read(v, name);
    struct node n;

    if (!script_node_read(v, SCRIPT_VERSIONS, name, &n) || n.mzxid == s.version_mzxid) {
        return s.migrated_zxid;
    }
    return n.mzxid > s.migrated_zxid ? n.mzxid : s.migrated_zxid;
}
