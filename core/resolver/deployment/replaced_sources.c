#include "core/resolver/deployment/replaced_sources.h"

#include <stdio.h>

#include "core/base/errors.h"
#include "core/resolver/deployment/deployments.h"
#include "core/tree/path.h"

/* {code = "replaced"} in MessagePack */
#define REPLACED_DETAILS "\201\244code\250replaced"

static bool writes_source(const struct want *w)
{
    const bool writes = w->kind == WANT_CREATE || (w->kind == WANT_SET && w->version != -1);

    return writes && w->data.ptr != NULL && !path_is_root(w->path) &&
           bytes_equal(path_parent(w->path), BYTES_LIT(SCRIPT_DIRECTORY));
}

static bool is_deployment_of_program(const struct request *q)
{
    struct reader wants = reader_of(q->wants);
    struct want w;

    while (reader_left(&wants) > 0 && want_next(&wants, &w) == 0) {
        if (w.kind != WANT_GUARD && w.kind != WANT_ALIVE && !writes_source(&w))
            return false;
    }
    return !q->single;
}

static bool is_stored(struct kv_view *v, const char *directory, struct bytes name,
                      struct bytes source)
{
    const struct bytes stored = script_node_data(v, directory, name);

    return stored.ptr != NULL && bytes_equal(stored, source);
}

/* Versions beyond SCRIPT_HISTORY_MAX exist only for waiting calls, and are not searched. */
static bool is_in_history(struct kv_view *v, struct bytes name, struct bytes source)
{
    char directory[sizeof SCRIPT_HISTORY + 1 + SCRIPT_NAME_BYTES_MAX];
    struct buf version = { 0 }, later = { 0 };
    bool found = false;

    snprintf(directory, sizeof directory, SCRIPT_HISTORY "/%.*s", (int) name.len,
             (const char *) name.ptr);
    for (int left = SCRIPT_HISTORY_MAX; left > 0 && !found; left--) {
        if (!node_child_next(v, bytes_str(directory), buf_bytes(&later), KV_BACKWARD,
                             &version))
            break;
        found = is_stored(v, directory, buf_bytes(&version), source);
        buf_clear(&later);
        buf_put_bytes_raw(&later, buf_bytes(&version));
    }
    buf_fini(&version);
    buf_fini(&later);
    return found;
}

/* Returns the name of a recipe that would go back, or null bytes. To bring back a removed recipe
 * takes nothing from anybody. */
static struct bytes find_restored(struct kv_view *v, const struct request *q, bool *has_new)
{
    struct reader wants = reader_of(q->wants);
    struct bytes restored = { 0 };
    struct want w;

    while (reader_left(&wants) > 0 && want_next(&wants, &w) == 0) {
        if (!writes_source(&w) || is_stored(v, SCRIPT_DIRECTORY, path_name(w.path), w.data))
            continue;
        if (!is_in_history(v, path_name(w.path), w.data)) *has_new = true;
        else if (w.kind == WANT_SET) restored = path_name(w.path);
    }
    return restored;
}

int replaced_sources_check(struct resolver *r, const struct request *q, struct buf *why,
                           struct buf *details)
{
    bool has_new = false;

    if (!is_deployment_of_program(q)) return 0;
    const struct bytes name = find_restored(&r->pending.view, q, &has_new);

    if (name.ptr == NULL) return 0;
    buf_printf(
        why,
        "nothing was stored, because this source of the recipe %.*s has been replaced "
        "before. To go back to it on purpose, change a comment in it, or deploy it with "
        "`tidelock recipe put`",
        (int) name.len, (const char *) name.ptr);
    if (!has_new) buf_put_bytes_raw(details, BYTES_LIT(REPLACED_DETAILS));
    return ERR_REFUSED;
}
