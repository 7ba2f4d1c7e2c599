#include "core/machine/recipe_owner.h"

#include <stdio.h>

#include "core/access/rule.h"
#include "core/base/errors.h"
#include "core/kv/pause.h"
#include "core/machine/acl_auth.h"
#include "core/tree/lock_delay.h"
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
    enum { BYTES_OF_A_BUDGET_US = 128 }; /* an attempt may compile for about 25 ms */
    struct permissions *p = t->permissions;
    const uint64_t changed = t->tally.access_zxid, before = p->compiled_bytes;
    const struct rules *rules =
        permissions_of_user(p, changed == t->zxid ? ~changed : changed, user);

    if (t->io_budget != NULL)
        io_budget_reduce(t->io_budget, (p->compiled_bytes - before) / BYTES_OF_A_BUDGET_US);
    return rules;
}

bool owner_code_may(const struct rules *rules, uint64_t own, uint64_t called,
                    enum permission right, struct bytes path)
{
    return rules != NULL && rules_may(rules, called, right, path) &&
           (own == 0 || rules_may(rules, own | called, right, path));
}

bool owner_may_observe(const struct rules *rules, struct bytes recipe, struct bytes path)
{
    if (rules == NULL) return false;
    const uint64_t own = rules_recipe(rules, recipe);

    return owner_code_may(rules, own, 0, PERMISSION_READ, path) &&
           owner_code_may(rules, own, 0, PERMISSION_WRITE, path);
}

/* A star in a pattern is covered only by a rule for an ancestor, or by a star in a rule. */
bool owner_covers_pattern(const struct rules *rules, struct bytes recipe,
                          struct bytes pattern)
{
    struct buf path = { 0 };

    for (size_t i = 0; i < pattern.len; i++) {
        if (pattern.ptr[i] != '*') buf_put_u8(&path, pattern.ptr[i]);
        else if (pattern.ptr[i - 1] == '/') buf_put_u8(&path, RULE_ANY);
    }
    const bool covered = owner_may_observe(rules, recipe, buf_bytes(&path));

    buf_fini(&path);
    return covered;
}

/* A recipe must be in both directories. Removed recipes stay among the owners, and any number of
 * recipes without an owner may have bindings. */
static struct bytes smaller_directory(struct kv_view *v)
{
    struct node owners = { 0 }, events = { 0 };

    (void) node_read(v, BYTES_LIT(RECIPE_OWNERS), &owners);
    (void) node_read(v, BYTES_LIT(SCRIPT_EVENTS), &events);
    return bytes_str(owners.children < events.children ? RECIPE_OWNERS : SCRIPT_EVENTS);
}

uint64_t
owner_each_skipped_trigger(struct permissions *p, uint64_t changed,
                           bool (*wants)(void *ctx, struct bytes recipe, const char *owner),
                           void (*each)(void *ctx, const struct skipped_trigger *t),
                           void *ctx)
{
    enum { PATTERN_BYTES_OF_A_VISIT = 256 };
    enum { SEEKS_US_MAX = 70000, TRIES_OF_70_MS = 6 * KV_TRIES_OF_A_SLICE };
    struct kv_pausable pausable;
    bool is_paused = false;
    struct kv_view *seeks =
        kv_pausable_init(&pausable, p->state, TRIES_OF_70_MS, &is_paused);
    const struct bytes directory = smaller_directory(p->state);
    struct buf name = { 0 }, bindings = { 0 };
    uint64_t visited = 0;
    struct recipe_owner owner;
    struct script_binding b;

    pausable.slow_until_us = kv_slow_seeks_us(p->state) + SEEKS_US_MAX;
    while (p->mode == ACCESS_CLOSED &&
           node_child_next(seeks, directory, buf_bytes(&name), KV_FORWARD, &name)) {
        const struct bytes recipe = buf_bytes(&name);

        visited++;
        buf_clear(&bindings);
        buf_put_bytes_raw(&bindings, script_node_data(p->state, SCRIPT_EVENTS, recipe));
        if (bindings.len == 0 || !owner_read(p->state, recipe, &owner)) continue;
        if (!wants(ctx, recipe, owner.name)) continue;
        const struct rules *rules = permissions_of_user(p, changed, bytes_str(owner.name));

        for (struct reader r = reader_of(buf_bytes(&bindings));
             script_binding_next(&r, &b);) {
            visited += 1 + b.pattern.len / PATTERN_BYTES_OF_A_VISIT;
            if (path_check(b.pattern) != 0 ||
                owner_covers_pattern(rules, recipe, b.pattern))
                continue;
            each(ctx, &(struct skipped_trigger){ recipe, b.function, owner.name });
        }
    }
    buf_fini(&name);
    buf_fini(&bindings);
    return visited;
}

bool owner_may_require(struct tx *t, struct bytes recipe, struct bytes library)
{
    struct recipe_owner of_library, of_recipe;

    if (!owner_find(t, library, &of_library) || t->permissions->mode != ACCESS_CLOSED)
        return true;
    (void) owner_find(t, recipe, &of_recipe);
    return strcmp(of_library.name, of_recipe.name) == 0;
}

bool owner_has_changed(struct tx *t, struct bytes recipe, uint64_t began)
{
    struct recipe_owner owner;

    if (began == 0) return false;
    (void) owner_find(t, recipe, &owner);
    return began < owner.since && t->permissions->mode == ACCESS_CLOSED;
}

/* --- the checks of one run --- */

static const struct owner_scope *scope_of(const struct permission_request *ask)
{
    return (const struct owner_scope *) ask;
}

static bool may(const struct permission_request *ask, unsigned right, struct bytes path)
{
    const struct owner_scope *s = scope_of(ask);
    const enum permission one = (enum permission)(right & ~(unsigned) PERMISSION_ALONE);

    if ((right & PERMISSION_ALONE) != 0) return owner_code_may(s->rules, 0, 0, one, path);
    if (!owner_code_may(s->rules, s->own_words, s->called_words, one, path)) return false;
    if (s->used_function_rule != NULL && s->calls_custom_code && one != PERMISSION_READ)
        *s->used_function_rule |= !owner_code_may(s->rules, 0, 0, one, path);
    return true;
}

static bool hides(const struct permission_request *ask, struct bytes path)
{
    const struct owner_scope *s = scope_of(ask);

    if (ask->around != NULL && ask->around->hides(ask->around, path)) return true;
    return s->rules == NULL || rules_hide(s->rules, s->own_words | s->called_words, path);
}

static void confine(struct owner_scope *s, struct tx *t, const struct script_call *call)
{
    const char *migrating = t->permissions->migrating_owner;

    s->used_function_rule = NULL;
    if (migrating != NULL && strcmp(migrating, s->owner.name) == 0)
        s->used_function_rule = &t->permissions->step_used_function_rule;
    s->own_words = s->rules == NULL ? 0 : rules_recipe(s->rules, call->recipe);
    s->ask.name = t->who != NULL ? t->who->name : s->owner.name;
    s->ask.owner = s->owner.name;
    s->ask.owner_since = s->owner.since;
    s->ask.may = may;
    s->ask.hides = hides;
    s->ask.only_notes = t->permissions->mode != ACCESS_CLOSED;
    s->ask.denied = 0;
    s->ask.around = t->who;
    t->who = &s->ask;
}

/* --- the caller and the enclosing runs --- */

struct permissions_checker *owner_caller_of(const struct tx *t)
{
    const struct permission_request *who = t->who;

    while (who != NULL && who->around != NULL) who = who->around;
    if (who == NULL || t->permissions == NULL) return NULL;
    return who == &t->permissions->asker.ask ? &t->permissions->asker : NULL;
}

bool owner_is_involved(const struct owner_scope *s)
{
    return s->owner.name[0] != '\0' || s->calling != NULL;
}

/* O5: applies the rules for the functions that are running, of which `inner` is the innermost. */
static void apply_function_rules(struct owner_scope *inner, struct tx *t)
{
    struct permissions_checker *caller = owner_caller_of(t);

    if (caller != NULL) caller->called = 0;
    for (struct owner_scope *s = inner; s != NULL; s = s->around) {
        later_rights_apply_calls(&s->timer_rights, inner);
        s->called_words = 0;
        for (const struct owner_scope *c = inner; c != s && s->rules != NULL; c = c->around)
            s->called_words |= rules_function(s->rules, c->call->recipe, c->call->function);
        s->calls_custom_code = false;
        for (const struct owner_scope *c = inner; s->used_function_rule != NULL && c != s;
             c = c->around)
            s->calls_custom_code |=
                !c->is_built_in && strcmp(c->owner.name, s->owner.name) != 0;
        if (caller != NULL && s->around != NULL && owner_is_involved(s)) {
            caller->called |=
                permissions_function(t->permissions, s->call->recipe, s->call->function);
            caller->has_called |= caller->called;
        }
    }
}

/* Chooses the permission that the caller's denial suggests: the function that made the access,
 * or none if the caller owns it (O5). */
static void suggest_function(struct owner_scope *s, struct permission_request *caller)
{
    const struct script_call *call = s->call;

    if (caller->denied == 0 || s->caller_was_denied || !owner_is_involved(s)) return;
    for (struct owner_scope *e = s; e != NULL; e = e->around) e->caller_was_denied = true;
    caller->recipe[0] = '\0';
    if (strcmp(caller->name, s->owner.name) == 0) return;
    if (call->recipe.len + 1 + call->function.len >= sizeof caller->recipe) return;
    struct bytes suffix = call->function;
    const struct bytes function = bytes_cut(&suffix, '.'); /* as in rules_function() */

    snprintf(caller->recipe, sizeof caller->recipe, "%.*s.%.*s", PRINTED(call->recipe),
             PRINTED(function));
}

/* --- entering and leaving --- */

struct buf *owner_deny(struct script_result *out)
{
    const uint64_t fuel = out->fuel;

    script_result_clear(out);
    out->fuel = fuel;
    out->outcome = SCRIPT_ERROR;
    out->code = ERR_NOT_PERMITTED;
    return &out->message;
}

/* Returns the name of the owner whose code makes this call but may not, or NULL. */
static const char *owner_denied_call(const struct owner_scope *s,
                                     const struct script_call *call)
{
    const bool has_owner = s->owner.name[0] != '\0';
    const struct owner_scope *first = s;

    if (s->calling != NULL) {
        return rules_may_call(s->calling->rules, call->recipe, call->function, has_owner)
                   ? NULL
                   : s->calling->owner.name;
    }
    while (first->around != NULL) first = first->around;
    return later_rights_deny_call(&first->timer_rights, call, has_owner);
}

static enum owner_verdict judge(const struct owner_scope *s, const struct script_call *call,
                                struct owner_source source, struct script_result *out)
{
    const char *owner = s->owner.name, *denied = owner_denied_call(s, call);

    if (source.replaced_version != 0 && call->began < s->owner.since) { /* O4 */
        buf_printf(
            owner_deny(out),
            "the owner of the recipe `%.*s` changed while this call was waiting: retry the "
            "call",
            PRINTED(call->recipe));
        return OWNER_DENIES;
    }
    if (denied != NULL) {
        buf_printf(
            owner_deny(out),
            "a recipe calls other recipes with its owner's permissions, and user %s is "
            "not permitted to call `%.*s.%.*s`. Ask an administrator to run `tidelock "
            "user allow %s %.*s.%.*s PATH`",
            denied, PRINTED(call->recipe), PRINTED(call->function), denied,
            PRINTED(call->recipe), PRINTED(call->function));
        return OWNER_DENIES;
    }
    if (owner[0] == '\0') return OWNER_RUNS;
    if (call->event != NULL && call->event->path.len > 0 &&
        !owner_may_observe(s->rules, call->recipe, call->event->path))
        return OWNER_IGNORES; /* O2 */
    if (s->rules != NULL) return OWNER_RUNS;
    buf_printf(owner_deny(out),
               "the recipe `%.*s` is owned by %s, but that user does not exist; ask an "
               "administrator to deploy the recipe again or to remove it",
               PRINTED(call->recipe), owner);
    return OWNER_DENIES;
}

enum owner_verdict owner_enter(struct owner_scope *s, struct owner_scope *around,
                               struct tx *t, const struct script_call *call,
                               struct owner_source source, struct script_result *out)
{
    const bool owned = owner_find(source.built_in ? NULL : t, call->recipe, &s->owner);
    const struct permissions_checker *caller = owner_caller_of(t);

    s->call = call;
    s->is_built_in = source.built_in;
    s->around = around;
    s->caller_was_denied = caller != NULL && caller->ask.denied != 0;
    buf_clear(&s->checked_waits);
    s->calling = around == NULL || around->owner.name[0] != '\0' ? around : around->calling;
    s->rules = owned ? owner_rules(t, bytes_str(s->owner.name)) : NULL;
    if (t->permissions != NULL && t->permissions->mode == ACCESS_CLOSED) {
        const enum owner_verdict verdict = judge(s, call, source, out);

        if (verdict != OWNER_RUNS) return verdict;
    }
    if (call->event != NULL) later_rights_enter(&s->timer_rights, t, call->event->rights);
    apply_function_rules(s, t);
    if (owned) confine(s, t, call);
    s->acls_before = acl_auth_enter(t, call);
    s->is_muted = acl_auth_hides_event(t, call);
    if (!s->is_muted || t->read_only) return OWNER_RUNS;
    t->acls = s->acls_before;
    if (owned) t->who = s->ask.around;
    apply_function_rules(around, t);
    return OWNER_IGNORES;
}

/* A call that waits for a node learns when it changes, which is a read. The host itself
 * makes calls wait for migrations, and tx:delay() has checked the grant of a lock delay. */
static void check_waits(struct permission_request *who, const struct script_result *out)
{
    struct reader paths = reader_of(buf_bytes(&out->paths));

    while (reader_left(&paths) > 0) {
        const struct bytes path = script_wait_path(read_bytes(&paths, SIZE_MAX));

        if (!path_is_within(path, BYTES_LIT(SCRIPT_MIGRATIONS)) &&
            !path_is_within(path, BYTES_LIT(TREE_LOCK_DELAYS))) {
            (void) permission_check(who, PERMISSION_READ, path);
        }
    }
}

/* A wait is checked once, with the rules for the function that waits, and the enclosing runs
 * only pass it on. Returns whether it has been checked. */
static bool pass_waits(struct owner_scope *s, struct tx *t, const struct script_result *out)
{
    const struct permissions_checker *caller = owner_caller_of(t);

    if (out->outcome != SCRIPT_WAIT || out->paths.len == 0) return false;
    if (!bytes_equal(buf_bytes(&s->checked_waits), buf_bytes(&out->paths))) {
        if (!owner_is_involved(s)) return false;
        check_waits(t->who, out);
        s->waiting_words = caller != NULL ? caller->called : 0;
    }
    if (s->around != NULL) {
        buf_clear(&s->around->checked_waits);
        buf_put_bytes_raw(&s->around->checked_waits, buf_bytes(&out->paths));
        s->around->waiting_words = s->waiting_words;
    }
    return true;
}

static void report_denial(const struct owner_scope *s, struct script_result *out)
{
    if ((s->ask.denied & PERMISSION_ALONE) != 0) {
        buf_printf(
            owner_deny(out),
            "the recipe is limited to the permissions of its owner %s, who lacks the "
            "`admin` permission on %.*s, an ephemeral node of another user. A recipe may "
            "change such a node only if it created the node for its caller",
            s->owner.name, PRINTED(s->ask.denied_at));
        return;
    }
    buf_printf(owner_deny(out),
               "the recipe is limited to the permissions of its owner %s, who lacks the "
               "`%s` permission on %.*s",
               s->owner.name, right_name(s->ask.denied), PRINTED(s->ask.denied_at));
}

void owner_leave(struct owner_scope *s, struct tx *t, struct script_result *out)
{
    struct permissions_checker *caller = owner_caller_of(t);
    const bool waits = pass_waits(s, t, out);

    if (s->is_muted) acl_auth_redact(out);
    acl_auth_leave(t, s->acls_before, s->around == NULL, out);
    apply_function_rules(s->around, t);
    if (caller != NULL) suggest_function(s, &caller->ask);
    /* The resolver checks the wait of a call again. */
    if (caller != NULL && waits && s->around == NULL) caller->called = s->waiting_words;
    if (s->owner.name[0] != '\0') {
        t->who = s->ask.around;
        if (s->ask.denied != 0 && !s->ask.only_notes) report_denial(s, out);
    }
    later_rights_leave(&s->timer_rights, t, out);
}

void owner_scope_fini(struct owner_scope *s)
{
    buf_fini(&s->ask.denied_at);
    buf_fini(&s->checked_waits);
}
