#include "cli/diagnose/trigger_check.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum { NAMED_MAX = 4 };

static void on_stats(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "skipped_triggers");
    const uint32_t count = array_length(list);
    struct buf names = { 0 };

    if (count == 0) return;

    for (uint32_t i = 0; i < count && i < NAMED_MAX; i++) {
        const msgpack_object *t = &list->via.array.ptr[i];
        const struct bytes recipe = field_bytes(t, "recipe"),
                           function = field_bytes(t, "function"),
                           owner = field_bytes(t, "owner");

        buf_printf(&names, "%s%.*s.%.*s (owner %.*s)", i > 0 ? ", " : "", PRINTED(recipe),
                   PRINTED(function), PRINTED(owner));
    }
    if (count > NAMED_MAX)
        buf_printf(&names, ", and %u more", (unsigned) (count - NAMED_MAX));
    findings_add(ctx, FINDING_WARN, "triggers",
                 "give each listed owner read and write permission on the path that the "
                 "trigger watches. You can also change the recipe's owner, or remove the "
                 "recipe",
                 "some triggers do not run, because the user who owns the recipe lacks "
                 "permission on the watched path. Affected triggers: %.*s",
                 PRINTED(names));
    buf_fini(&names);
}

void trigger_check(struct findings *f, const struct server *leader, uint64_t limit_ms)
{
    const int code = ask_one_server(leader, METHOD_RECIPE_STATS, limit_ms, on_stats, f);

    if (code == 0) return;
    findings_add(f, FINDING_SKIPPED, "triggers", NULL,
                 "triggers were not checked: recipe.stats failed with %s",
                 error_name(code));
}
