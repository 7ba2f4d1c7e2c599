#include "cli/diagnose/quota_check.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum { WARN_PERCENT = 85 }; /* as the alert TidelockQuotaIsNearlyUsedUp */

static void check_one(struct findings *f, const msgpack_object *quota, const char *unit,
                      const char *used_key)
{
    const uint64_t limit = field_uint(quota, unit), used = field_uint(quota, used_key);
    const struct bytes path = field_bytes(quota, "path");

    if (limit == 0 || path.len == 0 || (double) used * 100 <= (double) limit * WARN_PERCENT)
        return;
    findings_add(
        f, FINDING_WARN, "quota",
        "delete nodes, or raise the quota with `tidelock quota PATH --nodes N --bytes B`",
        "the quota of %.*s is %s: %llu of %llu %s", PRINTED(path),
        used >= limit ? "full" : "nearly full", (unsigned long long) used,
        (unsigned long long) limit, unit);
}

static void on_list(void *ctx, const msgpack_object *result)
{
    bool sees_any = false;

    for (struct items each = field_items(result, "quotas"); items_next(&each);) {
        sees_any = true;
        check_one(ctx, each.item, "nodes", "nodes_used");
        check_one(ctx, each.item, "bytes", "bytes_used");
    }
    if (sees_any) return;
    findings_add(ctx, FINDING_SKIPPED, "quota", NULL,
                 "quotas were not checked: this user may not read their paths");
}

void quota_check(struct findings *f, const struct server *leader, uint64_t limit_ms)
{
    const int code = ask_one_server(leader, METHOD_QUOTA_LIST, limit_ms, on_list, f);

    if (code == 0) return;
    findings_add(f, FINDING_SKIPPED, "quota", NULL,
                 "quotas were not checked: quota.list failed with %s", error_name(code));
}
