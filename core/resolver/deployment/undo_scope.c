#include "core/resolver/deployment/undo_scope.h"

#include "core/machine/later.h"
#include "core/machine/later_share.h"
#include "core/machine/recipe_owner.h"
#include "core/tree/path.h"

static bool describes_recipes(struct bytes path)
{
    static const char *const directories[] = { "recipes", "history", "events", "versions",
                                               "times",   "later",   "owners", "owned" };
    const struct bytes name = script_name_of("/tidelock", path);

    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++) {
        if (bytes_equal(name, bytes_str(directories[i]))) return true;
    }
    return false;
}

/* A recipe that is not a member may have another owner by the time its timers are restored. */
bool undo_covers_put(struct tx *t, struct bytes path)
{
    struct bytes queue = script_name_of(LATER_DIRECTORY, path);
    struct migration_state s;

    if (queue.ptr == NULL) return describes_recipes(path);
    return migration_state_read(&t->over.view, bytes_cut(&queue, '.'), &s) &&
           s.began == t->zxid;
}

const struct rules *undo_step_limits(struct tx *t, const struct migration_state *s)
{
    struct recipe_owner owner;

    if (!owner_find(t, s->recipe, &owner) || t->permissions->mode != ACCESS_CLOSED)
        return NULL;
    return owner_rules(t, bytes_str(owner.name));
}

bool undo_covers_write(struct tx *t, const struct rules *limits, const struct op *op)
{
    struct bytes queue = script_name_of(LATER_DIRECTORY, op->path);

    if (queue.ptr != NULL) {
        const struct bytes recipe = bytes_cut(&queue, '.');

        return rules_deploy(limits, recipe) || migration_is_on(&t->over.view, recipe);
    }
    if (path_is_within(op->path, BYTES_LIT(LATER_BY_CALLER))) return false;
    if (!t->permissions->step_used_function_rule) return true;
    if (op->kind == OP_SET) return rules_may(limits, 0, PERMISSION_WRITE, op->path);
    return rules_may(
        limits, 0, op->kind == OP_CREATE ? PERMISSION_CREATE : PERMISSION_DELETE, op->path);
}
