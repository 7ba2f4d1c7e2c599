#include "core/machine/recipe_owner.h"

#include "core/base/errors.h"
#include "core/tree/path.h"

#define PRINTED(b) (int) (b).len, (const char *) (b).ptr

/* --- owners --- */

bool owner_find(struct tx *t, struct bytes recipe, struct recipe_owner *owner)
{
    if (t != NULL && t->permissions != NULL && t->permissions->mode != ACCESS_OPEN) {
        return owner_read(&t->over.view, recipe, owner);
    }
    owner->name[0] = '\0';
    owner->since = 0;
    return false;
}

/* Rules are read from the state below the transaction. If the transaction itself changes
 * rules, what is cached now must not be valid after its commit. */
const struct rules *owner_rules(struct tx *t, struct bytes user)
{
    const uint64_t changed = t->tally.access_zxid;

    return permissions_of_user(t->permissions, changed == t->zxid ? ~changed : changed,
                               user);
}

bool owner_may_observe(const struct rules *rules, struct bytes recipe, struct bytes path)
{
    if (rules == NULL) return false;
    const uint64_t words = rules_recipe(rules, recipe);

    return rules_may(rules, words, PERMISSION_READ, path) &&
           rules_may(rules, words, PERMISSION_WRITE, path);
}

bool owner_may_require(struct tx *t, struct bytes recipe, struct bytes library)
{
    struct recipe_owner of_library, of_recipe;

    if (!owner_find(t, library, &of_library) || t->permissions->mode != ACCESS_CLOSED)
        return true;
    (void) owner_find(t, recipe, &of_recipe);
    return strcmp(of_library.name, of_recipe.name) == 0;
}

/* --- the checks of one run --- */

static const struct owner_scope *scope_of(const struct permission_request *ask)
{
    return (const struct owner_scope *) ask;
}

static bool may(const struct permission_request *ask, unsigned right, struct bytes path)
{
    const struct owner_scope *s = scope_of(ask);
    const uint64_t words = (right & PERMISSION_ALONE) != 0 ? 0 : s->words;
    const enum permission one = (enum permission)(right & ~(unsigned) PERMISSION_ALONE);

    return s->rules != NULL && rules_may(s->rules, words, one, path);
}

static bool hides(const struct permission_request *ask, struct bytes path)
{
    const struct owner_scope *s = scope_of(ask);

    if (ask->around != NULL && ask->around->hides(ask->around, path)) return true;
    return s->rules == NULL || rules_hide(s->rules, s->words, path);
}

static void confine(struct owner_scope *s, struct tx *t, const struct script_call *call)
{
    s->words = s->rules == NULL ? 0 : rules_recipe(s->rules, call->recipe);
    s->ask.name = t->who != NULL ? t->who->name : s->owner.name;
    s->ask.may = may;
    s->ask.hides = hides;
    s->ask.only_notes = t->permissions->mode != ACCESS_CLOSED;
    s->ask.denied = 0;
    s->ask.around = t->who;
    t->who = &s->ask;
}

/* --- entering and leaving --- */

static struct buf *deny(struct script_result *out)
{
    const uint64_t fuel = out->fuel;

    script_result_clear(out);
    out->fuel = fuel;
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_NOT_PERMITTED;
    return &out->message;
}

static bool calling_owner_may_call(const struct owner_scope *s,
                                   const struct script_call *call)
{
    return s->calling == NULL || rules_may_call(s->calling->rules, call->recipe,
                                                call->function, s->owner.name[0] != '\0');
}

static enum owner_verdict judge(const struct owner_scope *s, const struct script_call *call,
                                struct owner_source source, struct script_result *out)
{
    const char *owner = s->owner.name;

    if (source.replaced_version != 0 && source.replaced_version < s->owner.since) { /* O4 */
        buf_printf(
            deny(out),
            "the recipe `%.*s` changed its owner while this call waited: call it again",
            PRINTED(call->recipe));
        return OWNER_DENIES;
    }
    if (!calling_owner_may_call(s, call)) {
        buf_printf(
            deny(out),
            "user %s, who owns the calling recipe, has no permission for `%.*s.%.*s`",
            s->calling->owner.name, PRINTED(call->recipe), PRINTED(call->function));
        return OWNER_DENIES;
    }
    if (owner[0] == '\0') return OWNER_RUNS;
    if (call->event != NULL && call->event->path.len > 0 &&
        !owner_may_observe(s->rules, call->recipe, call->event->path)) { /* O2 */
        buf_printf(
            deny(out),
            "the trigger was skipped because its owner %s may not read and write the "
            "changed node",
            owner);
        return OWNER_IGNORES;
    }
    if (s->rules != NULL) return OWNER_RUNS;
    buf_printf(deny(out),
               "the recipe `%.*s` belongs to %s, who is not a user; an administrator can "
               "store the recipe again or remove it",
               PRINTED(call->recipe), owner);
    return OWNER_DENIES;
}

enum owner_verdict owner_enter(struct owner_scope *s, struct owner_scope *around,
                               struct tx *t, const struct script_call *call,
                               struct owner_source source, struct script_result *out)
{
    const bool owned = owner_find(source.built_in ? NULL : t, call->recipe, &s->owner);

    s->calling = around == NULL || around->owner.name[0] != '\0' ? around : around->calling;
    s->rules = owned ? owner_rules(t, bytes_str(s->owner.name)) : NULL;
    if (t->permissions != NULL && t->permissions->mode == ACCESS_CLOSED) {
        const enum owner_verdict verdict = judge(s, call, source, out);

        if (verdict != OWNER_RUNS) return verdict;
    }
    if (s->calling != NULL && s->calling->rules != NULL) {
        s->calling_words = s->calling->words;
        s->calling->words |=
            rules_function(s->calling->rules, call->recipe, call->function);
    }
    if (owned) confine(s, t, call);
    return OWNER_RUNS;
}

/* A call that waits for a node learns when it changes, which is a read. The host itself
 * makes calls wait for migrations. */
static void check_waits(struct owner_scope *s, const struct script_result *out)
{
    struct reader paths = reader_of(buf_bytes(&out->paths));

    while (out->outcome == SCRIPT_WAIT && reader_left(&paths) > 0) {
        const struct bytes path = script_wait_path(read_bytes(&paths, SIZE_MAX));

        if (!path_is_within(path, BYTES_LIT(SCRIPT_MIGRATIONS))) {
            (void) permission_check(&s->ask, PERMISSION_READ, path);
        }
    }
}

static void report_denial(const struct owner_scope *s, struct script_result *out)
{
    buf_printf(deny(out),
               "the recipe acts within the permissions of its owner %s, who lacks the `%s` "
               "permission on %.*s",
               s->owner.name, right_name(s->ask.denied), PRINTED(s->ask.denied_at));
}

void owner_leave(struct owner_scope *s, struct tx *t, struct script_result *out)
{
    if (s->calling != NULL && s->calling->rules != NULL)
        s->calling->words = s->calling_words;
    if (s->owner.name[0] == '\0') return;
    check_waits(s, out);
    t->who = s->ask.around;
    if (s->ask.denied != 0 && !s->ask.only_notes) report_denial(s, out);
}

void owner_scope_fini(struct owner_scope *s)
{
    buf_fini(&s->ask.denied_at);
}
