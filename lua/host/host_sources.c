#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/machine/recipe_stamp.h"
#include "lua/host/host_inside.h"
#include "lua/host/shipped.h"

static bool is_named(const struct recipe_shipped *r, struct bytes name)
{
    return name.len > 0 && r->name[0] == (char) name.ptr[0] && bytes_equal(bytes_str(r->name), name);
}

static bool find_shipped(const struct script_call *call, struct recipe_source *source)
{
    const struct recipe_shipped *r = RECIPES_SHIPPED;

    while (r->name != NULL && !is_named(r, call->recipe)) r++;
    if (r->name == NULL) return false;
    *source = (struct recipe_source){ .text = bytes_of(r->source, r->len), .shipped = true };
    return true;
}

static void put_path(struct buf *out, const char *directory, struct bytes name)
{
    buf_clear(out);
    buf_put_bytes_raw(out, bytes_str(directory));
    buf_put_u8(out, '/');
    buf_put_bytes_raw(out, name);
}

/* What was in the tree when transaction `began` came: the newest version up to it. False:
 * none is kept of that time. */
static bool find_kept(struct tx *t, uint64_t began, const struct buf *directory,
                      struct node *n, uint64_t *version)
{
    struct buf name = { 0 }, path = { 0 };
    char after[24];
    bool found;

    if (!tx_read(t, buf_bytes(directory), n)) return false; /* as for a built-in recipe */
    snprintf(after, sizeof after, "%020llu", (unsigned long long)began + 1);
    found = tx_child_next(t, buf_bytes(directory), bytes_str(after), KV_BACKWARD, &name);
    if (found) {
        buf_put_bytes_raw(&path, buf_bytes(directory));
        buf_put_u8(&path, '/');
        buf_put_bytes_raw(&path, buf_bytes(&name));
        found = tx_read(t, buf_bytes(&path), n);
        buf_put_u8(&name, '\0');
        *version = strtoull((const char *)name.ptr, NULL, 10);
    }
    buf_fini(&name);
    buf_fini(&path);
    return found;
}

static bool history_was_pruned(struct tx *t, const struct buf *directory)
{
    struct node n;

    return tx_read(t, buf_bytes(directory), &n) && n.children >= SCRIPT_HISTORY_MAX &&
           n.created > n.children;
}

/* A call goes on with the source that it began with; when that is not kept any more, with
 * the newest. */
static bool find_in_tree(struct tx *t, struct bytes name, uint64_t began,
                         struct buf *scratch, struct recipe_source *source)
{
    struct node newest, kept;
    uint64_t version;
    bool there;

    put_path(scratch, SCRIPT_DIRECTORY, name);
    there = node_find(&t->over.view, buf_bytes(scratch), &newest) && newest.data.ptr != NULL;
    if (there) *source = (struct recipe_source){ .text = newest.data };
    if (began == 0 || (there && newest.mzxid <= began)) return there;
    if (there && recipe_source_zxid(&t->over.view, name, newest.mzxid) <= began) return true;

    put_path(scratch, SCRIPT_HISTORY, name);
    if (find_kept(t, began, scratch, &kept, &version)) {
        if (kept.data.ptr == NULL) return false;
        *source = (struct recipe_source){ .text = kept.data, .version = version };
        return true;
    }
    return there && history_was_pruned(t, scratch);
}

bool host_find_source(struct lua_host *h, struct tx *t, const struct script_call *call,
                      struct buf *scratch, struct recipe_source *source)
{
    if (!host_name_is_legal(call->recipe)) return false;
    if (source_find(t, call, scratch, source)) return true;
    if (h->beside.find != NULL && h->beside.find(h->beside.ctx, call->recipe, &source->text))
        return true;
    enum grant_supplied which;

    /* An empty recipe stands in for a removed one, so that the server can release its grants. */
    source->text = BYTES_LIT("return {}");
    return givers_name_call(t, call, &which);
}

/* The recipe's own node does not count as read: a waiting call is not woken by a new
 * version of its recipe, and to run one takes no right to read it. */
bool source_find(struct tx *t, const struct script_call *call, struct buf *scratch,
                 struct recipe_source *source)
{
    const struct tx_unasked unasked = tx_unasked_begin(t);
    bool track_reads = t->track_reads, found;

    *source = (struct recipe_source){ 0 };
    t->track_reads = false;
    found = find_in_tree(t, call->recipe, call->began, scratch, source);
    t->track_reads = track_reads;
    tx_unasked_end(t, unasked);
    if (found || find_shipped(call, source)) return true;
    return source->text.ptr != NULL; /* the newest is better than none */
}
