#include "core/resolver/deployment/dependents_inside.h"

#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/resolver/deployment/slow_checks.h"

enum { BROKEN_NAMES_MAX = 10 }; /* in one error message */

bool update_changes(const struct update *u, struct bytes name)
{
    struct bytes unused;

    return kv_get(&u->changed_set->view, name, &unused);
}

static bool is_stored(const struct update *u, struct bytes name)
{
    return script_node_data(&u->r->tx.over.view, SCRIPT_DIRECTORY, name).ptr != NULL;
}

/* --- other owners ---
 *
 * A source can name any recipe in pcall(require). That must give it no hold on the recipes of other
 * owners, which it cannot load (O3 in core/machine/recipe_owner.h). */

bool dependents_could_require(struct resolver *r, struct bytes name, struct bytes library)
{
    struct kv_view *v = &r->pending.view;
    struct recipe_owner of_recipe, of_library;

    if (r->permissions.mode != ACCESS_CLOSED) return true;
    const bool is_owned = owner_read(v, name, &of_recipe);

    if (owner_read(v, library, &of_library))
        return strcmp(of_library.name, of_recipe.name) == 0;
    if (!is_owned) return true;
    const struct rules *rules = owner_rules(&r->tx, bytes_str(of_recipe.name));

    return (rules != NULL && rules_deploy(rules, library)) ||
           script_node_data(v, SCRIPT_DIRECTORY, library).ptr != NULL;
}

static bool can_depend(struct resolver *r, struct bytes name, struct bytes library)
{
    return owner_may_require(&r->tx, name, library) ||
           dependents_could_require(r, name, library);
}

/* --- candidates --- */

/* Every attempt repeats this work, so it must not take the time in which the attempts load. */
static void charge_repeated(struct update *u, uint64_t fuel)
{
    u->r->fuel += fuel;
    u->d->fuel_first += fuel;
}

static void candidate_add(struct update *u, struct bytes dependent, struct bytes library,
                          struct kv_overlay *candidates)
{
    struct bytes unused;

    charge_repeated(u, PAIR_FUEL);
    if (kv_get(&candidates->view, dependent, &unused) || tx_gives_way(&u->r->tx)) return;
    charge_repeated(u, OWNERS_FUEL);
    if (can_depend(u->r, dependent, library))
        kv_put(candidates, dependent, BYTES_LIT(""), 0);
}

/* A changed source is loaded again if it requires anything, because the transaction may have
 * changed its library after it. */
static void candidates_find(struct update *u, bool unchecked, struct kv_overlay *candidates)
{
    const uint32_t began_cpu_ms = quarantine_cpu_ms(u->r->quarantine);
    struct buf key = { 0 };

    for (struct reader names = reader_of(u->changed); reader_left(&names) > 0;) {
        const struct bytes name = read_bytes(&names, SIZE_MAX);
        const struct bytes source =
            script_node_data(&u->r->tx.over.view, SCRIPT_DIRECTORY, name);

        u->d->hash =
            hash_keyed(source, hash_keyed(name, u->d->hash + (source.ptr == NULL)));
        if (unchecked || source_mentions_require(source))
            kv_put(candidates, name, BYTES_LIT(""), 0);
        for (struct bytes dependent; pairs_next(&u->d->index, name, &key, &dependent);)
            candidate_add(u, dependent, name, candidates);
    }
    u->d->cpu_first_ms += quarantine_cpu_ms(u->r->quarantine) - began_cpu_ms;
}

static bool is_affected(const struct update *u, struct bytes name, struct bytes libraries)
{
    for (struct reader l = reader_of(libraries); reader_left(&l) > 0;) {
        const struct bytes library = read_bytes(&l, SIZE_MAX);

        if (update_changes(u, library) && can_depend(u->r, name, library)) return true;
    }
    return update_changes(u, name);
}

/* A failed migration could not restore a library whose dependents have changed meanwhile. */
static int check_not_migrating(struct update *u, struct bytes name, struct bytes libraries)
{
    if (u->r->deployments->leads.by_name.count == 0) return 0;
    int code = migration_check_member(u->r, name, u->why);

    for (struct reader l = reader_of(libraries); code == 0 && reader_left(&l) > 0;) {
        const struct bytes library = read_bytes(&l, SIZE_MAX);

        if (can_depend(u->r, name, library))
            code = migration_check_member(u->r, library, u->why);
    }
    return code;
}

/* The host's message for a missing library would advise storing it, not keeping it. */
static void first_error_put(struct update *u, struct bytes recipe,
                            const struct loaded *loaded)
{
    for (struct reader l = reader_of(loaded->libraries); reader_left(&l) > 0;) {
        const struct bytes name = read_bytes(&l, SIZE_MAX);

        if (!update_changes(u, name) || is_stored(u, name)) continue;
        buf_printf(&u->first_error, "the recipe %.*s requires the library %.*s",
                   (int) recipe.len, (const char *) recipe.ptr, (int) name.len,
                   (const char *) name.ptr);
        return;
    }
    buf_put_bytes_raw(&u->first_error, loaded->value);
}

static void broken_add(struct update *u, struct bytes name, const struct loaded *loaded)
{
    if (u->broken_count++ == 0) first_error_put(u, name, loaded);
    else buf_put_text(&u->broken, ", ");
    buf_put_bytes_raw(&u->broken,
                      u->broken_count > BROKEN_NAMES_MAX ? BYTES_LIT("...") : name);
}

static int rebind(struct update *u, struct bytes name, struct bytes bindings)
{
    struct tx *t = &u->r->tx;
    const struct bytes bound = script_node_data(&t->over.view, SCRIPT_EVENTS, name);

    if (bound.len == bindings.len && (bound.len == 0 || bytes_equal(bound, bindings)))
        return 0;
    if (!update_changes(u, name)) buf_put_bytes(&u->rebound, name);
    buf_clear(&t->why);
    const uint64_t work = u->r->work;
    int code = ownership_admit(u->r, &t->over.view, name, bindings);

    /* Every attempt repeats this work, so it must not take the time in which they load. */
    u->d->work_first += u->r->work - work;
    if (code == 0) code = recipe_bind(u->r, name, bindings);
    if (code != 0) {
        buf_printf(u->why,
                   "cannot update the triggers of the recipe %.*s: ", (int) name.len,
                   (const char *) name.ptr);
        buf_put_bytes_raw(u->why, t->why.len > 0 ? buf_bytes(&t->why)
                                                 : bytes_str(error_text(code)));
    }
    return code;
}

static void list_stage(struct update *u, struct bytes name, struct bytes libraries)
{
    buf_put_bytes(&u->r->deployments->library_lists, name);
    buf_put_bytes(&u->r->deployments->library_lists, libraries);
}

/* A recipe that was already broken does not block the change, which may be part of its repair. */
static int candidate_update(struct update *u, struct bytes name, struct buf *key)
{
    struct loaded l = { 0 };

    if (tx_gives_way(&u->r->tx)) return ERR_PENDING;
    loaded_key(key, u->d, name);
    if (!loaded_find(u, buf_bytes(key), name, &l)) {
        if (!is_stored(u, name)) {
            list_stage(u, name, BYTES_LIT(""));
            return 0;
        }
        if (dependents_out_of_time(u->r)) return ERR_PENDING;
        loaded_compute(u, buf_bytes(key), name);
        CHECK(loaded_find(u, buf_bytes(key), name, &l));
    }
    if (!loaded_complete(u, buf_bytes(key), name, &l)) return ERR_PENDING;
    list_stage(u, name, l.libraries);
    if (l.earlier == EARLIER_FAILED || !is_affected(u, name, l.libraries)) return 0;
    const int code = check_not_migrating(u, name, l.libraries);

    if (code != 0) return code;
    if (!l.fails) return rebind(u, name, l.value);
    broken_add(u, name, &l);
    return 0;
}

/* Examining a result visits all its libraries, and every attempt would repeat that. So the
 * candidates are loaded first, up to one that is broken. False: the request is put off. */
static bool candidates_load(struct update *u, struct kv_overlay *candidates)
{
    struct buf name = { 0 }, key = { 0 };
    struct loaded l = { 0 };
    bool in_time = true;

    while (in_time && (!l.fails || l.earlier == EARLIER_FAILED) &&
           kv_next(&candidates->view, BYTES_LIT(""), &name)) {
        loaded_key(&key, u->d, buf_bytes(&name));
        if (!loaded_read(u, buf_bytes(&key), &l)) {
            if (!is_stored(u, buf_bytes(&name))) continue;
            in_time = !dependents_out_of_time(u->r);
            if (!in_time) break;
            loaded_compute(u, buf_bytes(&key), buf_bytes(&name));
            CHECK(loaded_read(u, buf_bytes(&key), &l));
        }
        in_time = loaded_complete(u, buf_bytes(&key), buf_bytes(&name), &l);
    }
    buf_fini(&name);
    buf_fini(&key);
    return in_time;
}

static int candidates_update(struct update *u, struct kv_overlay *candidates)
{
    struct buf name = { 0 }, key = { 0 };
    struct bytes unused;
    int code = 0;

    for (struct reader names = reader_of(u->changed); reader_left(&names) > 0;) {
        const struct bytes changed = read_bytes(&names, SIZE_MAX);

        if (!kv_get(&candidates->view, changed, &unused))
            list_stage(u, changed, BYTES_LIT(""));
    }
    while (code == 0 && u->broken_count <= BROKEN_NAMES_MAX &&
           kv_next(&candidates->view, BYTES_LIT(""), &name)) {
        code = candidate_update(u, buf_bytes(&name), &key);
    }
    buf_fini(&name);
    buf_fini(&key);
    if (code != 0 || u->broken_count == 0) return code;
    buf_printf(u->why,
               "these recipes would no longer load: %.*s (%.*s). Change or remove those "
               "recipes first, or deploy all changes at once with `tidelock recipe put "
               "DIR`",
               (int) u->broken.len, (const char *) u->broken.ptr, (int) u->first_error.len,
               (const char *) u->first_error.ptr);
    return ERR_REFUSED;
}

int dependents_update(struct resolver *r, struct buf *names, struct kv_overlay *set,
                      bool unchecked, struct buf *why)
{
    struct update u = { .r = r,
                        .d = dependents_of(r),
                        .changed = buf_bytes(names),
                        .changed_set = set,
                        .why = why };
    struct kv_overlay candidates;

    unchecked |= dependents_attempt_begin(r);
    if (!dependents_refresh(&u)) return ERR_PENDING;
    kv_overlay_init(&candidates, NULL, r->seed);
    candidates_find(&u, unchecked, &candidates);
    const bool in_time = !tx_is_put_off(&r->tx) && candidates_load(&u, &candidates);
    const int code = in_time ? candidates_update(&u, &candidates) : ERR_PENDING;

    buf_put_bytes_raw(names, buf_bytes(&u.rebound));
    kv_overlay_fini(&candidates);
    buf_fini(&u.rebound);
    buf_fini(&u.broken);
    buf_fini(&u.first_error);
    return code;
}
