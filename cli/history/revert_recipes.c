/* revert_recipes.c -- finds the state of recipes in a plan, so that it is undone whole or not at all.
 *
 * It recognizes a state as the servers do (lua/api/kinds.h): by its numbered nodes, by the data of its
 * root, or by the mark of tx:claim(). The history tells whether a recipe has made a change. A change
 * whose author is unknown counts as a recipe's.
 *
 * Invariants: U1 no call on a queue, a semaphore or the like is undone, because clients have acted on
 * it. Such a state returns only as it was deleted, and only if no call has changed it since. U2 an ID
 * sequence never goes back. U3 an existing configuration keeps its versions, and gets the old value as
 * a new one. */
#include "cli/common/fetch.h"
#include "cli/common/fields.h"
#include "cli/history/revert_plan.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

#define CLAIM_MARK "used by recipe "

static const struct {
    const char *recipe, *noun;
    const char *data;        /* of the root; '#' stands for a number */
    const char *children[4]; /* that belong to it */
} KINDS[] = {
    [STATE_CONFIG] = { NULL, "a configuration", NULL, { ".versions", ".authors" } },
    [STATE_QUEUE] = { "queue.", "a queue", NULL, { "items", "claimed", ".meta", "look" } },
    [STATE_SEQUENCE] = { "id.", "an ID sequence", NULL, { NULL } },
    [STATE_SEMAPHORE] = { "semaphore.", "a semaphore", "limit #", { NULL } },
    [STATE_LATCH] = { "latch.", "a latch", "# of #", { "open" } },
    [STATE_LIMITER] = { "limiter.", "a rate limiter", "# at #", { ".keep" } },
    [STATE_RWLOCK] = { "rwlock.", "a read-write lock", "rwlock", { NULL } },
    [STATE_BARRIER] = { "barrier.", "a barrier", "# #", { "full" } },
    [STATE_CLAIMED] = { NULL, "the state of a recipe", NULL, { NULL } },
};

/* A node whose path ends like this shows that the rest of its path is a root. */
static const struct {
    const char *tail; /* '*' stands for a name */
    enum state_kind kind;
} TAILS[] = {
    { "/.versions/#", STATE_CONFIG }, { "/.authors/#", STATE_CONFIG },
    { "/items/#-#", STATE_QUEUE },    { "/claimed/#-#", STATE_QUEUE },
    { "/.meta/ids/*", STATE_QUEUE },
};

const char *state_noun(enum state_kind kind)
{
    return KINDS[kind].noun;
}

/* --- recognizing --- */

/* Removes the longest end of `text` that matches. A number that ends a path has ten digits or more. */
static bool cut_tail(struct bytes *text, const char *pattern)
{
    for (size_t size = strlen(pattern), i = size; i-- > 0;) {
        const size_t len = text->len,
                     digits_min = pattern[0] == '/' && i + 1 == size ? 10 : 1;
        const char c = pattern[i];

        if (c != '#' && c != '*' && len > 0 && text->ptr[len - 1] == (uint8_t) c)
            text->len--;
        while (c == '*' && text->len > 0 && text->ptr[text->len - 1] != '/') text->len--;
        while (c == '#' && text->len > 0 && text->ptr[text->len - 1] >= '0' &&
               text->ptr[text->len - 1] <= '9')
            text->len--;
        if (len - text->len < (c == '#' ? digits_min : 1)) return false;
    }
    return true;
}

static bool matches(struct bytes text, const char *pattern)
{
    return pattern != NULL && cut_tail(&text, pattern) && text.len == 0;
}

bool entry_is_coordination(const msgpack_object *entry)
{
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        if (KINDS[i].recipe != NULL &&
            bytes_begin_with(field_bytes(entry, "recipe"), bytes_str(KINDS[i].recipe)))
            return true;
    }
    return false;
}

static void note_data(struct undo *u, struct bytes data, bool may_be_call)
{
    uint64_t last;

    if (u->kind == STATE_CONFIG) return;
    if (bytes_begin_with(data, BYTES_LIT(CLAIM_MARK))) u->kind = STATE_CLAIMED;
    if (id_sequence_last(data, &last)) {
        u->kind = STATE_SEQUENCE;
        if (last > u->state.last_id) u->state.last_id = last;
    }
    for (size_t i = 0; may_be_call && i < sizeof KINDS / sizeof KINDS[0]; i++) {
        if (matches(data, KINDS[i].data)) u->kind = (enum state_kind) i;
    }
}

void plan_note_state(struct plan *p, struct undo *u, const msgpack_object *entry)
{
    const struct bytes recipe = field_bytes(entry, "recipe");
    const bool may_be_call = recipe.len > 0 || field_bytes(entry, "client").len == 0;

    for (size_t i = 0; i < sizeof TAILS / sizeof TAILS[0]; i++) {
        struct bytes root = bytes_str(u->path);

        if (!cut_tail(&root, TAILS[i].tail) || root.len == 0) continue;
        plan_add(p, root)->kind = TAILS[i].kind;
        return;
    }
    if (bytes_begin_with(recipe, BYTES_LIT("config.")))
        return; /* a value can be anything */
    note_data(u, field_bytes(entry, "old"), may_be_call);
    note_data(u, field_bytes(entry, "new"), may_be_call);
}

/* The mark is older than the changes, so only the tree has it. */
static void find_claims_above(struct plan *p, struct bytes path)
{
    struct fetched_node n = { 0 };

    for (path = path_parent(path); !path_is_root(path); path = path_parent(path)) {
        struct undo *u = plan_add(p, path);

        if (u->state.is_examined) break;
        u->state.is_examined = true;
        if (u->kind == STATE_NONE && fetch_node(p->o, &p->remote, &n, "%s", u->path) == 0 &&
            bytes_begin_with(buf_bytes(&n.data), BYTES_LIT(CLAIM_MARK)))
            u->kind = STATE_CLAIMED;
    }
    buf_fini(&n.data);
}

static bool has_child(enum state_kind kind, struct bytes name)
{
    for (size_t i = 0; i < 4 && KINDS[kind].children[i] != NULL; i++) {
        if (bytes_equal(name, bytes_str(KINDS[kind].children[i]))) return true;
    }
    return kind == STATE_CLAIMED;
}

/* A queue keeps nothing in its root, which is therefore an ordinary directory. */
static struct undo *root_of(const struct plan *p, struct undo *u)
{
    struct undo *root = u->kind != STATE_NONE && u->kind != STATE_QUEUE ? u : NULL;

    for (struct bytes path = bytes_str(u->path); !path_is_root(path);
         path = path_parent(path)) {
        struct undo *above = plan_find(p, path_parent(path));

        if (above != NULL && has_child(above->kind, path_name(path)) &&
            (root == NULL || above->kind != STATE_CLAIMED))
            root = above;
    }
    return root;
}

/* --- deciding --- */

static bool may_be_called(const struct undo *u)
{
    return u->latest.zxid != 0 && (u->latest.has_recipe || !u->latest.has_client);
}

/* Whether its latest change deleted it, and not in the course of its recipe's work. No recipe deletes
 * its own root. */
static bool is_deleted_by_hand(const struct undo *u)
{
    const struct undo *root = u->root;

    if (u->latest.zxid == 0 || u->latest.exists) return false;
    if (!may_be_called(u)) return true;
    return root->latest.zxid != 0 && !root->latest.exists &&
           (u->latest.zxid == root->latest.zxid ||
            (!u->latest.has_recipe && u->latest.session == root->latest.session));
}

static void sum_up(const struct undo *u)
{
    struct undo *root = u->root;
    const bool is_deleted = is_deleted_by_hand(u);
    const uint64_t call_zxid =
        !is_deleted && may_be_called(u) ? u->latest.zxid : u->earlier_call_zxid;

    root->state.has_deleted_items |= root->kind == STATE_QUEUE && u->is_missing;
    if (call_zxid > root->state.call_zxid) root->state.call_zxid = call_zxid;
    if (is_deleted && u->is_chosen &&
        (root->state.deletion_zxid == 0 || u->latest.zxid < root->state.deletion_zxid))
        root->state.deletion_zxid = u->latest.zxid;
}

static void return_as_deleted(struct undo *u)
{
    u->is_chosen = is_deleted_by_hand(u);
    if (!u->deleted.exists) return;
    buf_fini(&u->target.data);
    u->target = u->deleted;
    u->deleted = (struct past_node){ 0 };
}

/* U3. Without the root, there is no value to set. */
static void decide_for_configuration(struct undo *u)
{
    const struct undo *root = u->root;

    if (!root->is_chosen) undo_skip(u, SKIP_IN_USE);
    else if (u != root && root->latest.exists && root->target.exists) u->is_chosen = false;
}

/* check_sequence() in revert_check.c enforces U2. */
static void decide(const struct plan *p, struct undo *u)
{
    const struct undo *root = u->root;
    const bool came_and_went =
        root->is_chosen && !root->target.exists && !root->latest.exists;

    if (strlen(root->path) < strlen(p->o->words[0]) && root->state.call_zxid != 0)
        undo_skip(u, SKIP_PART);
    else if (came_and_went) u->is_chosen = u == root;
    else if (root->kind == STATE_SEQUENCE || root->state.call_zxid == 0) return;
    else if (root->kind == STATE_CONFIG) decide_for_configuration(u);
    else if (root->state.deletion_zxid <= root->state.call_zxid) undo_skip(u, SKIP_IN_USE);
    else return_as_deleted(u);
}

void plan_group(struct plan *p)
{
    for (size_t i = 0, count = p->count; i < count; i++) {
        struct undo *u = p->undos[i];

        if ((may_be_called(u) || u->earlier_call_zxid != 0) && root_of(p, u) == NULL)
            find_claims_above(p, bytes_str(u->path));
    }
    for (struct reader all = reader_of(buf_bytes(&p->thinned)); reader_left(&all) > 0;) {
        struct undo *root = root_of(p, plan_add(p, read_bytes(&all, SIZE_MAX)));

        if (root != NULL && root->kind != STATE_CONFIG) root->state.skip = SKIP_IN_USE;
    }
    for (size_t i = 0; i < p->count; i++) {
        p->undos[i]->root = root_of(p, p->undos[i]);
        if (p->undos[i]->root != NULL) sum_up(p->undos[i]);
    }
    for (size_t i = 0; i < p->count; i++) {
        if (p->undos[i]->root != NULL && p->undos[i]->is_chosen) decide(p, p->undos[i]);
    }
}
