/* What event functions are bound to: patterns of paths.
 *
 * What a recipe's check found in its field `on` stands in SCRIPT_EVENTS/<name>, put with
 * the source, so that a leader runs nothing to know it. The leader keeps the bindings by
 * the first part of their pattern; without any a write costs one comparison. */
#include <stdlib.h>

#include "core/base/hash.h"
#include "core/machine/resolver/inside.h"
#include "core/tree/path.h"

/* --- patterns --- */

/* The part that begins at `at`, and moves on behind its slash. */
static struct bytes part_next(struct bytes text, size_t *at)
{
    const uint8_t *start = text.ptr + *at;
    const uint8_t *slash = memchr(start, '/', text.len - *at);
    const size_t len = slash == NULL ? text.len - *at : (size_t)(slash - start);

    *at += len + (slash == NULL ? 0 : 1);
    return bytes_of(start, len);
}

/* The bookkeeping of recipes, which nobody means by a star. */
static bool is_hidden(struct bytes part)
{
    return part.len > 0 && part.ptr[0] == '.';
}

static bool any_is_hidden(struct bytes path, size_t at)
{
    while (at < path.len) {
        if (is_hidden(part_next(path, &at))) return true;
    }
    return false;
}

/* "*" is any one part, "**" at the end all that is below; neither is a name that begins with a
 * dot, as in a shell. */
static bool pattern_fits(struct bytes pattern, struct bytes path)
{
    size_t i = 1, k = 1;

    while (i < pattern.len && k < path.len) {
        const struct bytes want = part_next(pattern, &i);

        if (bytes_equal(want, BYTES_LIT("**"))) return !any_is_hidden(path, k);
        const struct bytes part = part_next(path, &k);
        const bool fits =
            bytes_equal(want, BYTES_LIT("*")) ? !is_hidden(part) : bytes_equal(want, part);

        if (!fits) return false;
    }
    return i >= pattern.len && k >= path.len && path.len > 1;
}

/* Patterns whose first part may be anything share a bucket. */
static struct binding **bucket_of(struct resolver *r, struct bytes first)
{
    const bool any = first.len > 0 && first.ptr[0] == '*';

    if (any) return &r->bindings[EVENT_BUCKETS];
    return &r->bindings[hash_bytes(first, r->seed) % EVENT_BUCKETS];
}

static struct binding **bucket_of_path(struct resolver *r, struct bytes path)
{
    size_t at = 1;

    return bucket_of(r, path.len > 1 ? part_next(path, &at) : BYTES_LIT(""));
}

static const struct binding *first_that_fits(const struct binding *b, struct bytes path)
{
    while (b != NULL && !pattern_fits(b->b.pattern, path))
        b = b->next;
    return b;
}

const struct binding *binding_next(struct resolver *r, const struct binding *b,
                                   struct bytes path)
{
    const bool in_last = b != NULL && b->b.pattern.ptr[1] == '*';

    b = first_that_fits(b == NULL ? *bucket_of_path(r, path) : b->next, path);
    if (b != NULL || in_last) return b;
    return first_that_fits(r->bindings[EVENT_BUCKETS], path);
}

/* --- the table --- */

void bindings_clear(struct resolver *r)
{
    for (size_t i = 0; r->bindings_count > 0 && i <= EVENT_BUCKETS; i++) {
        while (r->bindings[i] != NULL) {
            struct binding *b = r->bindings[i];

            r->bindings[i] = b->next;
            free(b);
            r->bindings_count--;
        }
    }
    timers_clear(r);
    r->events_changed = false;
}

static struct bytes copy(uint8_t **room, struct bytes from)
{
    struct bytes to = bytes_of(*room, from.len);

    memcpy(*room, from.ptr, from.len);
    *room += from.len;
    return to;
}

static void binding_add(struct resolver *r, struct bytes recipe,
                        const struct script_binding *from)
{
    struct binding **at = bucket_of_path(r, from->pattern);
    struct binding *b =
        mem_alloc(sizeof *b + recipe.len + from->pattern.len + from->function.len);
    uint8_t *room = (uint8_t *)(b + 1);

    b->next = NULL;
    b->b.validates = from->validates;
    b->recipe = copy(&room, recipe);
    b->b.pattern = copy(&room, from->pattern);
    b->b.function = copy(&room, from->function);
    while (*at != NULL)
        at = &(*at)->next;
    *at = b;
    r->bindings_count++;
}

/* Whole subtrees may go: then the index has one that is no recipe any more. */
static bool recipe_is_there(struct resolver *r, struct bytes recipe)
{
    struct buf path = { 0 };
    struct node n;
    bool there;

    path_join(&path, BYTES_LIT(SCRIPT_DIRECTORY), recipe);
    there = node_read(&r->pending.view, buf_bytes(&path), &n) && n.data.ptr != NULL;
    buf_fini(&path);
    return there;
}

/* What stands there was made by recipe_bind(); a client may have written over it. */
static void recipe_load(struct resolver *r, struct bytes recipe, struct bytes data)
{
    struct reader reader = reader_of(data);
    struct script_binding b;

    while (r->bindings_count < EVENT_BINDINGS_MAX && script_binding_next(&reader, &b)) {
        if (!timer_add(r, recipe, &b)) binding_add(r, recipe, &b);
    }
}

void bindings_load(struct resolver *r)
{
    const struct bytes directory = BYTES_LIT(SCRIPT_EVENTS);
    struct buf name = { 0 }, next = { 0 }, path = { 0 };
    struct node n;

    bindings_clear(r);
    while (
        node_child_next(&r->pending.view, directory, buf_bytes(&name), KV_FORWARD, &next)) {
        const struct buf used = name;

        name = next;
        next = used;
        path_join(&path, directory, buf_bytes(&name));
        if (!node_read(&r->pending.view, buf_bytes(&path), &n)) continue;
        if (n.data.ptr == NULL || !recipe_is_there(r, buf_bytes(&name))) continue;
        recipe_load(r, buf_bytes(&name), n.data);
    }
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&path);
}

/* --- the index in the tree --- */

int recipe_bind(struct resolver *r, struct bytes name, struct bytes bindings)
{
    struct buf *path = &r->kept;
    struct node n;
    int code = 0;

    code = timers_forget(r, name, bindings);
    if (code != 0) return code;
    buf_clear(path);
    buf_put_bytes_raw(path, BYTES_LIT(SCRIPT_EVENTS "/"));
    buf_put_bytes_raw(path, name);
    if (tx_read(&r->tx, buf_bytes(path), &n)) {
        r->events_changed = true;
        code = tx_delete(&r->tx, buf_bytes(path), -1);
    }
    if (code != 0 || bindings.len == 0) return code;
    r->events_changed = true;
    return tx_create(&r->tx, buf_bytes(path), bindings, TX_PARENTS, &r->created);
}
