/* What a write of a recipe's source brings with it: it is checked before, and what it
 * replaces is kept, for calls that began with it and for those who want it back. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/recipe_stamp.h"
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/recipe_ownership.h"

/* For one put. It exceeds the largest source, so that a long history still shrinks. */
enum { PRUNED_BYTES_MAX = 2 << 20 };

/* The name of the recipe whose node this is; null bytes: of none. */
static struct bytes recipe_of(struct bytes path)
{
    const struct bytes directory = BYTES_LIT(SCRIPT_DIRECTORY "/");
    const struct bytes none = { 0 };
    struct bytes name;

    if (path.len <= directory.len) return none;
    if (!bytes_equal(bytes_of(path.ptr, directory.len), directory)) return none;
    name = bytes_of(path.ptr + directory.len, path.len - directory.len);
    return memchr(name.ptr, '/', name.len) == NULL ? name : none;
}

/* --- the check --- */

static bool stores_source(const struct want *w)
{
    return w->data.ptr != NULL && (w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS ||
                                   w->kind == WANT_SET);
}

int recipe_check(struct resolver *r, const struct want *w, uint64_t fuel_first)
{
    const struct bytes name = recipe_of(w->path);

    if (name.ptr == NULL) return 0;
    script_result_clear(&r->out);
    if (r->scripts == NULL || r->scripts->check == NULL) return 0;
    if (!stores_source(w)) return 0;
    if (r->fuel - fuel_first >= SCRIPT_FUEL_MAX) {
        buf_put_bytes_raw(&r->out.message,
                          BYTES_LIT("loading the recipes in this request exceeds the "
                                    "instruction budget (fuel): deploy fewer recipes at "
                                    "once"));
        return ERR_OVER_BUDGET;
    }
    dependents_check(r, name, w->data);
    return r->out.outcome == SCRIPT_ERROR ? r->out.code : 0;
}

/* --- what is replaced --- */

static void version_path(struct resolver *r, const char *directory, struct bytes name,
                         uint64_t zxid)
{
    char number[24];

    snprintf(number, sizeof number, "/%020llu", (unsigned long long)zxid);
    buf_clear(&r->deployments->path);
    buf_put_bytes_raw(&r->deployments->path, bytes_str(directory));
    buf_put_u8(&r->deployments->path, '/');
    buf_put_bytes_raw(&r->deployments->path, name);
    buf_put_bytes_raw(&r->deployments->path, bytes_str(number));
}

/* One that is there already was kept by an earlier want of this transaction. */
static int version_put(struct resolver *r, const char *directory, struct bytes name,
                       uint64_t zxid, struct bytes source)
{
    int code;

    version_path(r, directory, name, zxid);
    code = tx_create(&r->tx, buf_bytes(&r->deployments->path), source, TX_PARENTS, &r->created);
    return code == ERR_NODE_EXISTS ? 0 : code;
}

static uint64_t zxid_of(struct buf *version)
{
    buf_put_u8(version, '\0');
    version->len--;
    return strtoull((const char *) version->ptr, NULL, 10);
}

static bool oldest_is_pinned(struct resolver *r, struct bytes parent, struct bytes name,
                             struct buf *oldest)
{
    struct buf next = { 0 };
    const bool pinned = tx_child_next(&r->tx, parent, buf_bytes(oldest), KV_FORWARD, &next) &&
                        version_is_pinned(r, name, zxid_of(oldest), zxid_of(&next));

    buf_fini(&next);
    return pinned;
}

static int history_admit(struct resolver *r, uint64_t versions)
{
    if (versions <= SCRIPT_HISTORY_PINNED_MAX) return 0;
    buf_clear(&r->tx.why);
    buf_printf(&r->tx.why,
               "the recipe has reached the limit of %d stored versions. The oldest "
               "version cannot be deleted, because a waiting call still uses it. Find "
               "that call with `tidelock recipe waiting`, then cancel it or end its "
               "session",
               SCRIPT_HISTORY_PINNED_MAX);
    return ERR_OVER_QUOTA;
}

static int versions_prune(struct resolver *r, const char *directory, struct bytes name)
{
    struct buf parent = { 0 }, first = { 0 };
    struct node n;
    size_t bytes = 0;
    int code = 0;

    buf_put_bytes_raw(&parent, bytes_str(directory));
    buf_put_u8(&parent, '/');
    buf_put_bytes_raw(&parent, name);
    for (int left = SCRIPT_HISTORY_MAX; code == 0 && left > 0; left--) { /* a put stays small */
        if (!tx_read(&r->tx, buf_bytes(&parent), &n) || n.children <= SCRIPT_HISTORY_MAX) break;
        if (!tx_child_next(&r->tx, buf_bytes(&parent), (struct bytes){ 0 }, KV_FORWARD, &first)) break;
        if (strcmp(directory, SCRIPT_HISTORY) == 0 &&
            oldest_is_pinned(r, buf_bytes(&parent), name, &first)) {
            code = history_admit(r, n.children);
            break;
        }
        buf_clear(&r->deployments->path);
        buf_put_bytes_raw(&r->deployments->path, buf_bytes(&parent));
        buf_put_u8(&r->deployments->path, '/');
        buf_put_bytes_raw(&r->deployments->path, buf_bytes(&first));
        if (tx_read(&r->tx, buf_bytes(&r->deployments->path), &n)) bytes += n.data.len;
        code = tx_delete(&r->tx, buf_bytes(&r->deployments->path), -1);
        if (bytes > PRUNED_BYTES_MAX) break;
    }
    buf_fini(&parent);
    buf_fini(&first);
    return code;
}

static bool changes_source_of(const struct want *w)
{
    return w->kind == WANT_SET || w->kind == WANT_DELETE;
}

/* The refusal that a want deserves is the want's own: then nothing is kept either. */
static bool changes_source(struct resolver *r, const struct want *w, struct node *n)
{
    if (!changes_source_of(w)) return false;
    if (!tx_read(&r->tx, w->path, n) || n->data.ptr == NULL) return false;
    return w->version == -1 || w->version == n->version;
}

int version_keep(struct resolver *r, const char *directory, struct bytes name, const struct want *w)
{
    struct node n;
    int code;

    if (!changes_source(r, w, &n)) return 0;
    buf_clear(&r->deployments->source); /* the node's cell may move while nodes are created */
    buf_put_bytes_raw(&r->deployments->source, n.data);
    if (strcmp(directory, SCRIPT_HISTORY) == 0) {
        n.mzxid = recipe_source_zxid(&r->tx.over.view, name, n.mzxid);
    }
    code = version_put(r, directory, name, n.mzxid, buf_bytes(&r->deployments->source));
    if (code == 0 && w->kind == WANT_DELETE) {
        code = version_put(r, directory, name, r->tx.zxid, (struct bytes){ 0 });
    }
    return code == 0 ? versions_prune(r, directory, name) : code;
}

/* recipe_check() came before and left what the source is bound to in r->out. */
static int keep(struct resolver *r, const struct want *w)
{
    const struct bytes none = { 0 };
    struct bytes name;
    int code;

    if (w->path.len == 0) return 0;
    name = recipe_of(w->path);
    if (name.ptr == NULL || (!stores_source(w) && !changes_source_of(w))) return 0;
    code = stores_source(w)
               ? ownership_admit(r, tx_seek_view(&r->tx), name, buf_bytes(&r->out.value))
               : 0;
    if (code == 0) code = version_keep(r, SCRIPT_HISTORY, name, w);
    if (code != 0) return code;
    return recipe_bind(r, name, stores_source(w) ? buf_bytes(&r->out.value) : none);
}

/* What comes with the write of a source is the server's own. */
int recipe_keep(struct resolver *r, const struct want *w)
{
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);
    const int code = keep(r, w);

    tx_unasked_end(&r->tx, unasked);
    return code;
}
