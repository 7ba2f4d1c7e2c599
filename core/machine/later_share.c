#include "core/machine/later_share.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/access/owner.h"
#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/tree/path.h"

enum {
    HEAD_BYTES = 100, /* what a timer's node holds beside the arguments */
    TIMER_BYTES_MAX = HEAD_BYTES + LATER_ARGS_BYTES_MAX,
    SIZE_DIGITS = 4,
    MARKER_SLACK_MS = 86400000, /* a timer that is overdue by less still counts */
};

/* --- usage --- */

static uint64_t largest_in(const struct node *directory)
{
    uint64_t size = 0;

    for (size_t i = 0; i < directory->data.len && i < SIZE_DIGITS; i++)
        size = 10 * size + (uint8_t) (directory->data.ptr[i] - '0');
    return size == 0 || size > TIMER_BYTES_MAX ? TIMER_BYTES_MAX : size;
}

/* Adds the directory's timers, and a new one of `more` bytes unless that is 0. */
static void add_directory(struct tx *t, const struct buf *path, uint64_t more,
                          struct later_usage *u)
{
    struct node n;
    const uint64_t count = node_find(&t->over.view, buf_bytes(path), &n) ? n.children : 0;
    const uint64_t size = count > 0 && largest_in(&n) > more ? largest_in(&n) : more;

    u->count += count + (more > 0);
    u->bytes += (count + (more > 0)) * size;
}

static void add_recipe(struct tx *t, struct bytes recipe, uint64_t more,
                       struct later_usage *u)
{
    struct buf path = { 0 };

    later_directory(&path, recipe, false);
    add_directory(t, &path, more, u);
    later_directory(&path, recipe, true);
    add_directory(t, &path, 0, u);
    buf_fini(&path);
}

static void add_other_recipes(struct tx *t, struct later_payer *payer,
                              const struct later_charge *c)
{
    struct buf index = { 0 }, prefix = { 0 }, key = { 0 };
    struct recipe_owner owner;

    buf_printf(&index, RECIPES_OWNED "/@%s", c->user);
    node_children_prefix(&prefix, buf_bytes(&index));
    while (kv_next(tx_seek_view(t), buf_bytes(&prefix), &key)) {
        const struct bytes recipe = node_key_name(buf_bytes(&key));

        payer->reads += 4;
        if (!bytes_equal(recipe, c->recipe) && owner_read(&t->over.view, recipe, &owner) &&
            strcmp(owner.name, c->user) == 0) {
            add_recipe(t, recipe, 0, &payer->others);
        }
    }
    payer->is_known = true;
    buf_fini(&index);
    buf_fini(&prefix);
    buf_fini(&key);
}

static void directory_of(const struct later_charge *c, struct buf *out)
{
    if (c->by_caller) buf_printf(out, LATER_BY_CALLER "/@%s", c->user);
    else later_directory(out, c->recipe, false);
}

static struct later_usage usage_with(struct tx *t, struct later_payer *payer,
                                     const struct later_charge *c)
{
    struct buf path = { 0 };

    if (!c->by_caller && !payer->is_known) add_other_recipes(t, payer, c);
    struct later_usage u = payer->others;

    directory_of(c, &path);
    if (c->by_caller) add_directory(t, &path, HEAD_BYTES + c->args_len, &u);
    else add_recipe(t, c->recipe, HEAD_BYTES + c->args_len, &u);
    buf_fini(&path);
    return u;
}

/* --- the limit --- */

static uint64_t share_of(uint64_t tree_max)
{
    return tree_max == 0 ? UINT64_MAX / 2 : tree_max / LATER_SHARE_DIVISOR;
}

/* A member must be marked down although its user has reached the limit. */
static struct later_usage limit_of(const struct tx *t, const struct later_charge *c)
{
    struct later_usage max = { share_of(t->limits.nodes), share_of(t->limits.bytes) };

    if (c->by_caller && max.count > LATER_TIMERS_MAX) max.count = LATER_TIMERS_MAX;
    if (t->overdraft != OVERDRAFT_ALL) return max;
    return (struct later_usage){ max.count + OVERDRAFT_MARGIN_NODES,
                                 max.bytes + OVERDRAFT_MARGIN_BYTES };
}

int later_share_admit(struct tx *t, struct later_payer *payer, const struct later_charge *c)
{
    const struct later_usage used = usage_with(t, payer, c), max = limit_of(t, c);
    const bool too_many = used.count > max.count;

    if (!too_many && used.bytes <= max.bytes) return 0;
    buf_clear(&t->why);
    buf_printf(&t->why,
               "user %s has reached the limit of %" PRIu64
               " %s: retry after some of the timers have run",
               c->user, too_many ? max.count : max.bytes,
               too_many ? "pending timers" : "bytes in pending timers");
    return ERR_OVER_QUOTA;
}

/* --- recording --- */

/* Returns false if an administrator has put an ephemeral node in the directory's place. */
static bool ensure_container(struct tx *t, struct bytes path)
{
    struct node n;

    if (node_find(&t->over.view, path, &n)) return n.owner == 0;
    tx_append(t, &(struct op){ .kind = OP_CREATE, .path = path, .life = NODE_CONTAINER });
    return true;
}

static void add_marker(struct tx *t, struct bytes directory, struct bytes name,
                       uint64_t delay_ms)
{
    const uint64_t life_ms = delay_ms + MARKER_SLACK_MS;
    struct buf path = { 0 };
    struct node n;

    if (!ensure_container(t, path_parent(directory)) || !ensure_container(t, directory))
        return;
    path_join(&path, directory, name);
    if (!node_find(&t->over.view, buf_bytes(&path), &n)) {
        tx_append(t,
                  &(struct op){ .kind = OP_CREATE,
                                .path = buf_bytes(&path),
                                .life = NODE_TTL,
                                .life_ms = life_ms < TTL_MS_MAX ? life_ms : TTL_MS_MAX });
    }
    buf_fini(&path);
}

static void note_size(struct tx *t, struct bytes directory, uint64_t size)
{
    char text[24];
    struct node n;

    if (!node_find(&t->over.view, directory, &n) || n.owner != 0) return;
    if (n.children > 1 && size <= largest_in(&n)) return;
    snprintf(text, sizeof text, "%" PRIu64, size);
    tx_append(t,
              &(struct op){ .kind = OP_SET, .path = directory, .data = bytes_str(text) });
}

/* These ops are the server's own, so the recipe keeps its number of operations. */
void later_share_record(struct tx *t, const struct later_charge *c, struct bytes path)
{
    const struct tx_unasked unasked = tx_unasked_begin(t);
    const uint32_t ops_count = t->ops_count;
    struct buf directory = { 0 };

    directory_of(c, &directory);
    if (c->by_caller) add_marker(t, buf_bytes(&directory), path_name(path), c->delay_ms);
    note_size(t, buf_bytes(&directory), HEAD_BYTES + c->args_len);
    t->ops_count = ops_count;
    tx_unasked_end(t, unasked);
    buf_fini(&directory);
}

void later_share_release(struct tx *t, struct bytes payer, struct bytes path)
{
    const struct bytes name = path_name(path);
    struct buf marker = { 0 };
    struct node n;

    if (payer.len == 0) return;
    buf_printf(&marker, LATER_BY_CALLER "/@%.*s/%.*s", (int) payer.len,
               (const char *) payer.ptr, (int) name.len, (const char *) name.ptr);
    if (node_find(&t->over.view, buf_bytes(&marker), &n) && n.children == 0)
        tx_append_delete(t, buf_bytes(&marker));
    buf_fini(&marker);
}
