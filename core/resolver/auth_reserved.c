/* auth_reserved.c -- rejects the writes below /tidelock that would damage access control, even if an
 * administrator sends them. */
#include "core/access/closed.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/tree/creators.h"
#include "core/tree/path.h"

static bool is_one_of(struct bytes path, const char *one, const char *other)
{
    return bytes_equal(path, bytes_str(one)) || bytes_equal(path, bytes_str(other));
}

/* True for /tidelock, the directories in it, and the directories of all users, keys or certificates. */
static bool is_directory(struct bytes path)
{
    return bytes_equal(path, BYTES_LIT("/tidelock")) ||
           is_one_of(path_parent(path), "/tidelock", ACCESS_TOP);
}

/* Only a closed leader records that the cluster is closed, because the record stops every server
 * that is not closed. The record can be deleted only after it was set to CLOSED_NO. */
static bool mode_may_change(struct resolver *r, const struct want *w)
{
    const bool closes =
        r->permissions.mode == ACCESS_CLOSED && bytes_equal(w->data, BYTES_LIT(CLOSED_YES));

    if (w->kind == WANT_SET) return closes || bytes_equal(w->data, BYTES_LIT(CLOSED_NO));
    if (w->kind == WANT_CREATE) return closes && (w->flags | TX_PARENTS) == TX_PARENTS;
    if (w->kind == WANT_DELETE) return !closed_read(&r->tx.over.view).is_closed;
    return w->kind != WANT_CREATE_AS && w->kind != WANT_DELETE_TREE;
}

static const char *objection(struct resolver *r, const struct want *w)
{
    const bool deletes = w->kind == WANT_DELETE || w->kind == WANT_DELETE_TREE;

    if (path_is_within(w->path, BYTES_LIT(CLOSED_NODE))) {
        if (w->path.len == strlen(CLOSED_NODE) && mode_may_change(r, w)) return NULL;
        return "the servers record in this node that the cluster is closed. To open a "
               "closed cluster, run " CLOSED_HOW_TO_OPEN;
    }
    if (w->kind == WANT_DELETE_TREE && is_directory(w->path)) {
        return "this directory contains the cluster's own data, and cannot be deleted as a "
               "whole: use `tidelock user remove` or `tidelock recipe rm`, or delete "
               "single entries";
    }
    if (deletes && bytes_equal(path_parent(w->path), BYTES_LIT(TREE_OWNERS))) {
        return "calls that wait in the owner's code would lose their restrictions: to "
               "remove a recipe's owner, set this node to an empty value instead";
    }
    return NULL;
}

int reserved_write_check(struct resolver *r, const struct want *w)
{
    if (!path_is_reserved(w->path) || path_check_long(w->path) != 0) return 0;
    const char *why = objection(r, w);

    if (why == NULL) return 0;
    script_result_clear(&r->out);
    buf_put_text(&r->out.message, why);
    return ERR_RESERVED;
}
