#include "cli/diagnose/deadlock_check.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "core/base/escape.h"

static void on_locks(void *ctx, const msgpack_object *result)
{
    for (struct items each = field_items(result, "deadlocks"); items_next(&each);) {
        if (field_is_true(each.item, "certain")) continue;
        findings_add(ctx, FINDING_WARN, "deadlock",
                     "see `tidelock locks`; if the clients are stuck, run `tidelock "
                     "session end` for one",
                     "possible deadlock: %s",
                     escape_text(field_bytes(each.item, "text")).text);
    }
}

/* A leader of release 0.4.0 does not know the method, and other checks report one that fails. */
void deadlock_check(struct findings *f, const struct server *leader, uint64_t limit_ms)
{
    (void) ask_one_server(leader, METHOD_LOCK_LIST, limit_ms, on_locks, f);
}
