/* auth_rules.c -- handles writes to a user's permission rules. The rules are validated
 * first, so that a typing error cannot lock users out, and the previous rules are kept. */
#include "core/access/permissions.h"
#include "core/base/errors.h"
#include "core/machine/resolver/inside.h"
#include "core/tree/path.h"

/* The user whose rules stand at this path; null bytes: nobody's do. */
static struct bytes user_of(struct bytes path)
{
    const struct bytes directory = BYTES_LIT(ACCESS_USERS "/");

    if (path.len <= directory.len || memcmp(path.ptr, directory.ptr, directory.len) != 0) {
        return (struct bytes){ 0 };
    }
    return bytes_of(path.ptr + directory.len, path.len - directory.len);
}

static bool stores_rules(const struct want *w)
{
    return w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS || w->kind == WANT_SET;
}

static int refuse(struct resolver *r, int code, const char *why)
{
    script_result_clear(&r->out);
    buf_put_bytes_raw(&r->out.message, bytes_str(why));
    return code;
}

/* --- the check --- */

static bool is_recipe(void *ctx, struct bytes name)
{
    struct resolver *r = ctx;

    return r->scripts == NULL || r->scripts->has == NULL ||
           r->scripts->has(r->scripts, &r->tx, r->level.number, name);
}

/* As the transaction at hand leaves them so far. */
static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    struct resolver *r = ctx;
    struct node n;

    path_join(&r->kept, BYTES_LIT(ACCESS_USERS), user);
    if (!node_read(&r->tx.over.view, buf_bytes(&r->kept), &n)) return false;
    *text = n.data;
    return true;
}

int rules_stored_check(struct resolver *r, const struct want *w)
{
    const struct rules_source source = { .ctx = r,
                                         .is_recipe = is_recipe,
                                         .text_of = text_of };
    const struct bytes user = user_of(w->path);

    if (w->kind == WANT_COPY && path_is_within(w->to, BYTES_LIT(ACCESS_TOP))) {
        return refuse(
            r, ERR_RESERVED,
            "users and keys must be created individually, with `tidelock user add`");
    }
    if (user.ptr == NULL || !stores_rules(w)) return 0;
    if (!access_name_fits(user) || (w->flags & TX_SEQUENTIAL) != 0) {
        return refuse(r, ERR_BAD_PATH,
                      "a user name must be 1 to 64 letters, digits, _ and -");
    }
    script_result_clear(&r->out);
    return rules_check(w->data, user, &source, &r->out.message) ? 0 : ERR_BAD_PARAMS;
}

/* --- what is replaced --- */

int rules_keep(struct resolver *r, const struct want *w)
{
    const struct bytes user = user_of(w->path);

    if (user.ptr == NULL || !access_name_fits(user)) return 0;
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);
    const int code = version_keep(r, ACCESS_TOP "/history", user, w);

    tx_unasked_end(&r->tx, unasked);
    return code;
}
