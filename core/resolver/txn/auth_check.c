/* auth_check.c -- authorizes writes and calls.
 *
 * Permissions are checked while the transaction is built (core/tree/tx.h). This file selects
 * the principal and handles denials. Background work has no principal and needs no permission:
 * session and node expiry, call cleanup, and triggers. Recipe code is still limited by its
 * owner's permissions (../recipe_owner.h). */
#include <stdio.h>

#include "core/access/requirement.h"
#include "core/base/errors.h"
#include "core/resolver/txn/state.h"
#include "core/tree/path.h"

void txn_ask(struct resolver *r, const struct asker *a, struct bytes recipe)
{
    r->tx.acls.is_anonymous =
        permissions_is_anonymous(&r->permissions, r->tx.tally.access_zxid, a->by);
    r->tx.who = permissions_check(&r->permissions, r->tx.tally.access_zxid, a->by, recipe);
    r->tx.by = a->by;
}

/* Reports the missing permission, such as "write at /apps/web". */
void script_result_deny(struct script_result *out, const struct permission_request *who)
{
    const struct bytes at = buf_bytes(&who->denied_at);
    const struct requirement needed = requirement_of(who->denied, at);

    script_result_clear(out);
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_NOT_PERMITTED;
    if (path_is_reserved(at) || who->recipe[0] == '\0' ||
        (who->denied & PERMISSION_ALONE) != 0) {
        requirement_put(&out->message, needed);
        return;
    }
    buf_printf(&out->message,
               "requires permission to call `%s` on the path given in the call: add the "
               "rule `allow %s PATH`. The call lacked the `%s` permission on %.*s",
               who->recipe, who->recipe, needed.word, (int) needed.path.len,
               (const char *) needed.path.ptr);
}

int txn_allowed(struct resolver *r)
{
    struct permission_request *who = r->tx.who;

    /* An op does not record which function wrote it. This final check therefore uses the
     * combined permissions of all functions that the recipe called. Each write was already
     * checked against its own function's permissions when it was made. */
    r->permissions.asker.called |= r->permissions.asker.has_called;
    const bool covered = who == NULL || tx_is_covered(&r->tx);

    r->tx.who = NULL;
    r->tx.acls.is_anonymous = false;
    if (covered && (who == NULL || who->denied == 0 || who->only_notes)) return 0;
    script_result_deny(&r->out, who);
    return ERR_NOT_PERMITTED;
}

int principal_administers(struct resolver *r, const struct asker *a)
{
    struct permission_request *who = permissions_check(
        &r->permissions, r->tally.access_zxid, a->by, (struct bytes){ 0 });

    if (permission_check(who, PERMISSION_ADMIN, BYTES_LIT("/"))) return 0;
    script_result_deny(&r->out, who);
    return ERR_NOT_PERMITTED;
}
