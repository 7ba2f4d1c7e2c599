#include "cli/cluster/placement.h"

#include "cli/common/json.h"
#include "core/base/escape.h"

void placement_put_columns(struct buf *text, struct bytes zone, uint64_t lead_priority)
{
    buf_printf(text, " %8llu ", (unsigned long long) lead_priority);
    escape_put(text, zone.len > 0 ? zone : BYTES_LIT("-"));
}

void placement_put_json(struct buf *text, struct bytes zone, uint64_t lead_priority)
{
    if (zone.len == 0 && lead_priority == 0) return;
    buf_printf(text,
               ",\"lead_priority\":%llu,\"zone\":", (unsigned long long) lead_priority);
    json_put_string(text, zone);
}
