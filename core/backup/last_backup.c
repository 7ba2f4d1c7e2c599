#include "core/backup/last_backup.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/json_parser.h"
#include "core/tree/node.h"

enum {
    DIGITS_MAX = 18,             /* fit into an int64_t */
    PARSED_BYTES_MAX = 32 << 10, /* a user who makes backups can store anything */
};

/* Copies the text of a member into `text`. The records are flat, so a nested value ends the search. */
static enum json_kind find_member(struct bytes json, const char *name, struct buf *text)
{
    if (json.len == 0) return JSON_INVALID;
    const size_t len = json.len < PARSED_BYTES_MAX ? json.len : PARSED_BYTES_MAX;
    struct buf scratch = { 0 };
    struct json_parser p = { .at = json.ptr, .end = json.ptr + len, .scratch = &scratch };
    const bool is_object = json_parse_value(&p) == JSON_OBJECT;
    enum json_kind found = JSON_INVALID;

    for (size_t i = 0; is_object && found == JSON_INVALID && json_parse_member(&p, i);
         i++) {
        const bool is_wanted = bytes_equal(p.text, bytes_str(name));
        const enum json_kind kind = json_parse_value(&p);

        if (kind == JSON_ARRAY || kind == JSON_OBJECT) break;
        if (is_wanted) found = kind;
    }
    if (found == JSON_INTEGER || found == JSON_STRING) buf_put_bytes_raw(text, p.text);
    buf_fini(&scratch);
    return found;
}

uint64_t last_backup_number(struct bytes json, const char *name)
{
    struct buf text = { 0 };
    uint64_t value = 0;

    if (find_member(json, name, &text) == JSON_INTEGER && text.len <= DIGITS_MAX &&
        text.ptr[0] != '-') {
        buf_put_u8(&text, '\0');
        value = strtoull((const char *) text.ptr, NULL, 10);
    }
    buf_fini(&text);
    return value;
}

bool last_backup_is_foreign(struct bytes json, uint64_t founding)
{
    struct buf text = { 0 };
    char own[17];

    snprintf(own, sizeof own, "%016" PRIx64, founding);
    const bool is_foreign = find_member(json, "cluster_id", &text) != JSON_INVALID &&
                            !bytes_equal(buf_bytes(&text), bytes_str(own));

    buf_fini(&text);
    return is_foreign;
}

struct backup_record last_backup_read(struct kv_view *v, uint64_t founding)
{
    struct backup_record record = { 0 };
    uint64_t saved_zxid = 0;
    struct node n;

    if (node_read(v, BYTES_LIT(BACKUP_LAST), &n)) saved_zxid = n.mzxid;
    if (saved_zxid != 0 && !last_backup_is_foreign(n.data, founding)) {
        record.time_ms = last_backup_number(n.data, "time_ms");
        record.bytes = last_backup_number(n.data, "bytes");
        record.period_s = (uint32_t) last_backup_number(n.data, "period_s");
        record.rehearsal_failed = last_backup_number(n.data, "rehearsal_failed") != 0;
        record.has_offsite = last_backup_number(n.data, "rehearsed_with") != 0;
    }
    if (node_read(v, BYTES_LIT(BACKUP_FAILED), &n) && n.mzxid > saved_zxid)
        record.failures = (uint32_t) last_backup_number(n.data, "failures");
    return record;
}

uint64_t last_backup_slot(struct kv_view *v, uint64_t founding)
{
    struct node n;

    if (!node_read(v, BYTES_LIT(BACKUP_LAST), &n)) return 0;
    return last_backup_is_foreign(n.data, founding) ? 0
                                                    : last_backup_number(n.data, "slot");
}
