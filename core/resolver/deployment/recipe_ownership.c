#include "core/resolver/deployment/recipe_ownership.h"

#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

#define PRINTED(b) (int) (b).len, (const char *) (b).ptr

static bool read_child(struct resolver *r, const char *directory, struct bytes name,
                       struct node *n)
{
    path_join(&r->deployments->path, bytes_str(directory), name);
    return node_read(&r->tx.over.view, buf_bytes(&r->deployments->path), n);
}

/* Replaces `name` with the name of the next child. */
static bool next_child(struct resolver *r, struct kv_view *v, const struct buf *parent,
                       struct buf *name)
{
    if (!node_child_next(v, buf_bytes(parent), buf_bytes(name), KV_FORWARD, &r->created))
        return false;
    buf_clear(name);
    buf_put_bytes_raw(name, buf_bytes(&r->created));
    return true;
}

/* --- who may write --- */

static enum permission right_of_want(const struct want *w)
{
    const enum want_kind k = w->kind;

    if (k == WANT_GET || k == WANT_STAT || k == WANT_CHECK || k == WANT_CHECK_ABSENT)
        return PERMISSION_READ;
    if (k == WANT_CREATE && (w->flags & ~(unsigned) TX_PARENTS) == 0)
        return PERMISSION_CREATE;
    if (k == WANT_SET) return PERMISSION_WRITE;
    /* Deleting a source as a subtree would bypass its history. */
    if (k == WANT_DELETE_TREE && path_is_within(w->path, BYTES_LIT(LATER_DIRECTORY)))
        return PERMISSION_DELETE;
    return k == WANT_DELETE ? PERMISSION_DELETE : PERMISSION_ADMIN;
}

bool ownership_allows(const struct resolver *r, const struct want *w)
{
    const struct permission_request *who = r->tx.who;

    return who != NULL && path_check(w->path) == 0 &&
           who->may(who, right_of_want(w), w->path);
}

static bool is_create(const struct want *w)
{
    return w->kind == WANT_CREATE || w->kind == WANT_CREATE_AS;
}

static bool is_write(const struct want *w)
{
    return is_create(w) || w->kind == WANT_SET || w->kind == WANT_DELETE ||
           w->kind == WANT_DELETE_TREE;
}

/* Such a write would store a source under a name that has no owner. */
static bool bypasses_owner(const struct want *w)
{
    const struct bytes sources = BYTES_LIT(SCRIPT_DIRECTORY);

    if (w->kind == WANT_COPY) {
        return path_check(w->to) == 0 && path_is_reserved(w->to) &&
               (path_is_within(w->to, sources) || path_is_within(sources, w->to));
    }
    return is_create(w) && (w->flags & TX_SEQUENTIAL) != 0 &&
           path_is_within(w->path, sources);
}

/* No quota would cover such nodes, and one transaction undoes a whole deployment. */
static bool creates_below_source(const struct want *w)
{
    return is_create(w) && path_check_long(w->path) == 0 &&
           script_name_of(SCRIPT_DIRECTORY, path_parent(w->path)).ptr != NULL;
}

static int require_administrator(struct resolver *r, const char *message)
{
    if (r->permissions.mode != ACCESS_CLOSED) {
        return tx_ask(&r->tx, PERMISSION_ADMIN, BYTES_LIT("/")); /* records the denial */
    }
    script_result_clear(&r->out);
    buf_put_text(&r->out.message, message);
    return ERR_NOT_PERMITTED;
}

/* --- the owner --- */

static int owner_write(struct resolver *r, struct bytes recipe, struct bytes user)
{
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);
    struct node n;
    int code = 0;

    if (!read_child(r, RECIPE_OWNERS, recipe, &n)) {
        code = tx_create(&r->tx, buf_bytes(&r->deployments->path), user, TX_PARENTS,
                         &r->created);
    } else if (!bytes_equal(n.data, user)) {
        code = tx_set(&r->tx, buf_bytes(&r->deployments->path), user, -1);
    }
    tx_unasked_end(&r->tx, unasked);
    script_result_clear(&r->out);
    if (code != 0) buf_put_bytes_raw(&r->out.message, buf_bytes(&r->tx.why));
    return code;
}

/* Waiting calls can keep a gigabyte of versions. In doubt, the owner's restrictions stay. */
static bool is_rollback(struct resolver *r, struct bytes recipe, struct bytes source)
{
    enum { HISTORY_BYTES_MAX = 32 << 20 };
    size_t bytes = 0;
    struct buf history = { 0 }, name = { 0 };
    struct node n;
    struct kv_pausable pausable;
    bool found = false, is_paused = false;
    struct kv_view *v = kv_pausable_init(&pausable, &r->tx.over.view,
                                         KV_TRIES_OF_LONGEST_SLICE, &is_paused);

    if (read_child(r, SCRIPT_DIRECTORY, recipe, &n) && bytes_equal(n.data, source))
        return false;
    path_join(&history, BYTES_LIT(SCRIPT_HISTORY), recipe);
    while (!found && next_child(r, v, &history, &name)) {
        path_join(&r->deployments->path, buf_bytes(&history), buf_bytes(&name));
        if (!node_read(&r->tx.over.view, buf_bytes(&r->deployments->path), &n)) continue;
        tx_charge(&r->tx, cost_of_load(&n));
        bytes += n.data.len;
        found = bytes > HISTORY_BYTES_MAX || bytes_equal(n.data, source);
    }
    buf_fini(&history);
    buf_fini(&name);
    return found || is_paused;
}

static int assign_for_administrator(struct resolver *r, struct bytes recipe,
                                    struct bytes source)
{
    struct recipe_owner owner;

    if (!owner_find(&r->tx, recipe, &owner)) return 0;
    const struct rules *rules = owner_rules(&r->tx, bytes_str(owner.name));

    if (rules != NULL && rules_deploy(rules, recipe)) return 0;
    return is_rollback(r, recipe, source) ? 0 : owner_write(r, recipe, BYTES_LIT(""));
}

static bool is_built_in(struct resolver *r, struct bytes recipe)
{
    return r->scripts != NULL && r->scripts->is_built_in != NULL &&
           r->scripts->is_built_in(recipe);
}

int ownership_assign(struct resolver *r, const struct want *w)
{
    const struct permission_request *who = r->tx.who;

    if (r->permissions.mode == ACCESS_OPEN) return 0;
    if (w->kind != WANT_COPY && !path_is_reserved(w->path)) return 0;
    const bool administers = who == NULL || who->may(who, PERMISSION_ADMIN, BYTES_LIT("/"));
    const struct bytes recipe = recipe_of_node(w->path, PERMISSION_WRITE);

    if (!administers && bypasses_owner(w)) {
        return require_administrator(
            r, "creating a recipe with a node copy or a sequential create requires the "
               "`admin` permission on /: use `tidelock recipe put` instead");
    }
    if (!administers && creates_below_source(w)) {
        return require_administrator(
            r,
            "creating a node below a recipe's source requires the `admin` permission on /: "
            "store the recipe's data outside /tidelock");
    }
    if (recipe.ptr == NULL || !is_write(w) || path_check(w->path) != 0) return 0;
    if (!administers && is_built_in(r, recipe)) {
        return require_administrator(
            r, "all users rely on this built-in recipe, so replacing it requires the "
               "`admin` permission on /");
    }
    /* A node without a source has no owner, so it would count toward no limit. */
    if (w->data.ptr == NULL) {
        if (administers || !(is_create(w) || w->kind == WANT_SET) ||
            !ownership_allows(r, w))
            return 0;
        return require_administrator(r, "a recipe needs a source: use `tidelock recipe "
                                        "put`, or `tidelock recipe rm` to remove it");
    }
    if (administers) return assign_for_administrator(r, recipe, w->data);
    /* A permissive server also accepts sources from users who may not deploy them. */
    if (!who->may(who, PERMISSION_WRITE, w->path)) return 0;
    return owner_write(r, recipe, bytes_str(who->name));
}

/* --- trigger paths --- */

static int check_patterns(struct resolver *r, struct bytes recipe, const char *owner,
                          struct bytes bindings)
{
    const struct rules *rules = owner_rules(&r->tx, bytes_str(owner));
    struct reader reader = reader_of(bindings);
    struct script_binding b;

    while (script_binding_next(&reader, &b)) {
        const bool has_path = path_check(b.pattern) == 0; /* unlike timers and migrations */

        if (!has_path || owner_covers_pattern(rules, recipe, b.pattern)) continue;
        buf_printf(&r->tx.why,
                   "the trigger %.*s.%.*s cannot watch %.*s: user %s, who owns the "
                   "recipe, needs read and write permission there. Watch a path that "
                   "this user's `allow own` rule covers",
                   PRINTED(recipe), PRINTED(b.function), PRINTED(b.pattern), owner);
        return ERR_NOT_PERMITTED;
    }
    return 0;
}

/* --- the quota --- */

/* One transaction can afford a count for each recipe that an owner may have. */
enum { COST_OF_COUNTED_RECIPE = 16 << 10 };
static_assert(OWNER_RECIPES_MAX * OWNER_RECIPES_MAX * COST_OF_COUNTED_RECIPE < TX_COST_MAX,
              "an owner can deploy all its recipes at once");

struct holdings {
    uint64_t recipes, bindings;
};

static uint64_t stored_bindings_count(struct resolver *r, struct bytes recipe)
{
    struct node n;

    return read_child(r, SCRIPT_EVENTS, recipe, &n) ? (uint64_t) bindings_count(n.data) : 0;
}

/* Only reading a whole source shows that it exists. After SOURCE_BYTES_MAX, the remaining recipes
 * count even if a recursive delete has removed their sources. A removed recipe counts until its
 * timers are discarded, or an owner could add timers and their queues faster than they go. */
static bool counts_for_user(struct resolver *r, struct bytes recipe, const char *user,
                            size_t *bytes_read)
{
    enum { SOURCE_BYTES_MAX = 16 << 20 };
    struct recipe_owner owner;
    struct node n;

    if (*bytes_read < SOURCE_BYTES_MAX && later_count(&r->tx.over.view, recipe) == 0) {
        if (!read_child(r, SCRIPT_DIRECTORY, recipe, &n) || n.data.ptr == NULL)
            return false;
        *bytes_read += n.data.len;
    }
    return owner_find(&r->tx, recipe, &owner) && strcmp(owner.name, user) == 0;
}

/* A failed migration restores the source and the owner of each member. */
static bool may_be_restored(struct resolver *r, struct bytes recipe)
{
    struct node n;

    if (!read_child(r, SCRIPT_MIGRATIONS, recipe, &n)) return false;
    tx_charge(&r->tx, cost_of_load(&n));
    return true;
}

/* Counts the user's recipes other than `except`, and deletes stale entries of the index. */
static int count_others(struct resolver *r, struct kv_view *v, const struct buf *index,
                        const char *user, struct bytes except, struct holdings *held)
{
    struct buf name = { 0 };
    size_t bytes_read = 0;
    int code = 0;

    while (code == 0 && next_child(r, v, index, &name)) {
        if (bytes_equal(buf_bytes(&name), except)) continue;
        tx_charge(&r->tx, COST_OF_COUNTED_RECIPE);
        if (counts_for_user(r, buf_bytes(&name), user, &bytes_read) ||
            may_be_restored(r, buf_bytes(&name))) {
            held->recipes++;
            held->bindings += stored_bindings_count(r, buf_bytes(&name));
            code = tx_check_cost(&r->tx, 0);
        } else {
            path_join(&r->deployments->path, buf_bytes(index), buf_bytes(&name));
            code = tx_delete(&r->tx, buf_bytes(&r->deployments->path), -1);
        }
    }
    buf_fini(&name);
    return code != 0 ? code : tx_check_cost(&r->tx, 0);
}

static int check_quota(struct resolver *r, const char *user, const struct holdings *others,
                       uint64_t before, uint64_t after)
{
    char why[SHARE_WHY_MAX];
    struct user_usage usage = { .used[SHARE_BINDINGS] = others->bindings };

    if (others->recipes >= OWNER_RECIPES_MAX) {
        buf_printf(&r->tx.why,
                   "user %s has reached the limit of %d recipes: remove "
                   "unused recipes",
                   user, OWNER_RECIPES_MAX);
        return ERR_OVER_QUOTA;
    }
    memcpy(usage.name, user, strlen(user) + 1);
    /* After the limit was lowered, the owner must still be able to replace its recipes. */
    if (after <= before || share_admit(r->shares, &usage, SHARE_BINDINGS, after, why))
        return 0;
    buf_put_bytes_raw(&r->tx.why, bytes_str(why));
    return ERR_OVER_QUOTA;
}

static bool is_over_limit(struct resolver *r, const struct buf *index)
{
    struct node n;

    return node_read(&r->tx.over.view, buf_bytes(index), &n) &&
           n.children > OWNER_RECIPES_MAX;
}

/* Adds to an earlier count of this transaction, so that deploying many recipes counts them once.
 * False: there is none for this user, or the limits need an exact one. */
static bool fits_earlier_count(struct resolver *r, const char *user, bool is_new,
                               uint64_t added)
{
    struct user_usage *usage = &r->deployments->counted.usage;

    if (r->deployments->counted.txn_number != r->txn_number ||
        strcmp(usage->name, user) != 0)
        return false;
    r->deployments->counted.recipes += is_new;
    usage->used[SHARE_BINDINGS] += added;
    return r->deployments->counted.recipes <= OWNER_RECIPES_MAX &&
           share_has_room(r->shares, usage, SHARE_BINDINGS, 0);
}

static void keep_count(struct resolver *r, const char *user, const struct holdings *others,
                       uint64_t bindings)
{
    struct user_usage *usage = &r->deployments->counted.usage;

    memcpy(usage->name, user, strlen(user) + 1);
    usage->used[SHARE_BINDINGS] = others->bindings + bindings;
    r->deployments->counted.recipes = others->recipes + 1;
    r->deployments->counted.txn_number = r->txn_number;
}

/* The size of the index is an upper bound for the recipes, so most puts need no count. A
 * server that enforces no quota counts only to delete stale entries. */
static int charge(struct resolver *r, struct kv_view *v, struct bytes recipe,
                  const char *user, uint64_t count)
{
    const bool enforces = r->permissions.mode == ACCESS_CLOSED;
    struct buf index = { 0 };
    struct holdings others = { 0 };

    buf_printf(&index, RECIPES_OWNED "/@%s", user);
    path_join(&r->deployments->path, buf_bytes(&index), recipe);
    int code = tx_create(&r->tx, buf_bytes(&r->deployments->path), BYTES_LIT(""),
                         TX_PARENTS, &r->created);
    const bool is_new = code != ERR_NODE_EXISTS; /* the recipe was not this user's */
    const uint64_t before = is_new ? 0 : stored_bindings_count(r, recipe);
    const bool counts =
        is_over_limit(r, &index) ? enforces || is_new : enforces && count > before;

    if (!is_new) code = 0;
    const bool fits =
        fits_earlier_count(r, user, is_new, count > before ? count - before : 0);

    if (code == 0 && counts && !fits) {
        code = count_others(r, v, &index, user, recipe, &others);
        if (code == 0) keep_count(r, user, &others, count > before ? count : before);
    }
    buf_fini(&index);
    if (code != 0) return code;
    buf_clear(&r->tx.why);
    return enforces ? check_quota(r, user, &others, before, count) : 0;
}

int ownership_admit(struct resolver *r, struct kv_view *v, struct bytes recipe,
                    struct bytes bindings)
{
    struct recipe_owner owner;
    int code = 0;

    if (!owner_find(&r->tx, recipe, &owner)) return 0;
    buf_clear(&r->tx.why);
    if (r->permissions.mode == ACCESS_CLOSED)
        code = check_patterns(r, recipe, owner.name, bindings);
    if (code != 0) return code;
    return charge(r, v, recipe, owner.name, (uint64_t) bindings_count(bindings));
}

void ownership_reserve(struct resolver *r, struct bytes recipe)
{
    struct recipe_owner owner;
    struct buf entry = { 0 };
    struct node n;

    if (!owner_read(&r->pending.view, recipe, &owner)) return;
    buf_printf(&entry, RECIPES_OWNED "/@%s/%.*s", owner.name, PRINTED(recipe));
    if (node_read(&r->pending.view, buf_bytes(&entry), &n) &&
        !node_read(&r->tx.over.view, buf_bytes(&entry), &n)) {
        MAYBE(bookkeeping_put(&r->tx, buf_bytes(&entry), BYTES_LIT("")));
    }
    buf_fini(&entry);
}
