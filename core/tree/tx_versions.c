#include "core/tree/tx_versions.h"

#include "core/tree/path.h"
#include "core/tree/visibility.h"

/* A version is replaced when the next one is created. */
static bool is_recent(struct tx *t, struct bytes path, uint64_t since)
{
    struct buf name = { 0 }, next = { 0 };
    struct node n;
    bool is_replaced = node_child_next(&t->over.view, path_parent(path), path_name(path),
                                       KV_FORWARD, &name);

    if (is_replaced) path_join(&next, path_parent(path), buf_bytes(&name));
    is_replaced = is_replaced && node_read_head(&t->over.view, buf_bytes(&next), &n);
    buf_fini(&name);
    buf_fini(&next);
    return !is_replaced || (n.czxid > since && n.ctime > t->time_ms - RECENT_PAST_MS);
}

enum version_access tx_version_access(struct tx *t, struct bytes path)
{
    bool is_reader = false;
    uint64_t since = 0;

    if (t->who == NULL || visibility_config_of(path).len == 0) return VERSION_BY_RULES;
    for (const struct permission_request *who = t->who; who != NULL; who = who->around) {
        if (who->may(who, PERMISSION_READ, path)) continue;
        if (!who->may(who, PERMISSION_READ, path_parent(path)) || who->hides(who, path))
            return VERSION_BY_RULES;
        is_reader = true;
        if (who->rules_since > since) since = who->rules_since;
    }
    if (!is_reader) return VERSION_BY_RULES;
    return t->who->only_notes || is_recent(t, path, since) ? VERSION_IS_RECENT
                                                           : VERSION_IS_WITHHELD;
}
