/* What the one who asks may do. Rights are asked for as the transaction is made
 * (core/tree/tx.h); here is who is asked about, and what becomes of a refusal.
 *
 * Nobody's right is needed for what nobody asks for: ends of sessions and of nodes,
 * clean-ups of calls, event functions. Their transactions name no one. */
#include <stdio.h>

#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"

void txn_ask(struct resolver *r, const struct asker *a, struct bytes recipe)
{
    r->tx.who = permissions_check(&r->permissions, r->tx.tally.access_zxid, a->by, recipe);
}

/* What it takes: "write at /apps/web". */
void script_result_deny(struct script_result *out, const struct permission_request *who)
{
    char text[160];

    snprintf(text, sizeof text, "requires the `%s` permission on ",
             right_name(who->denied));
    script_result_clear(out);
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_NOT_PERMITTED;
    buf_put_bytes_raw(&out->message, bytes_str(text));
    buf_put_bytes_raw(&out->message, buf_bytes(&who->denied_at));
}

int txn_allowed(struct resolver *r)
{
    struct permission_request *who = r->tx.who;
    const bool covered = who == NULL || tx_is_covered(&r->tx); /* A1 */

    r->tx.who = NULL;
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
