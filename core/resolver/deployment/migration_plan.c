/* migration_plan.c -- decides whether a put starts a migration, which recipes take part in it, and
 * which function runs next. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/machine/recipe_stamp.h"
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/resolver/deployment/undo.h"
#include "core/tree/path.h"

enum {
    MEMBERS_MAX = 1024, /* so that one transaction can restore them all */
    /* The put and its rollback each load the members' sources. */
    SOURCES_BYTES_MAX = 48 << 20,
    /* That the put both creates and removes. An owner's limit on recipes does not count them. */
    TEMPORARY_MEMBERS_MAX = 8,
};

/* --- data versions --- */

uint64_t data_version_read(struct kv_view *v, struct bytes name)
{
    const struct bytes data = script_node_data(v, SCRIPT_VERSIONS, name);
    char text[24] = "";

    if (data.len > 0 && data.len < sizeof text) memcpy(text, data.ptr, data.len);
    return strtoull(text, NULL, 10);
}

void data_version_put(struct tx *t, struct bytes name, uint64_t version)
{
    struct buf path = { 0 };
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, version);
    path_join(&path, BYTES_LIT(SCRIPT_VERSIONS), name);
    MAYBE(bookkeeping_put(t, buf_bytes(&path), bytes_str(text)));
    buf_fini(&path);
}

/* The lowest version above `after` that the bindings declare, and its function; 0: none. */
static uint64_t version_next(struct bytes bindings, uint64_t after, struct bytes *function)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    uint64_t next = 0;

    while (script_binding_next(&reader, &b)) {
        unsigned long long version;
        char text[40] = "";

        if (b.pattern.len >= sizeof text) continue;
        memcpy(text, b.pattern.ptr, b.pattern.len);
        if (sscanf(text, SCRIPT_VERSION_PATTERN, &version) != 1 || version <= after)
            continue;
        if (next != 0 && version > next) continue;
        next = version;
        *function = b.function;
    }
    return next;
}

static uint64_t version_newest(struct bytes bindings)
{
    struct bytes function;
    uint64_t newest = 1, next;

    while ((next = version_next(bindings, newest, &function)) != 0) newest = next;
    return newest;
}

/* The first version above `from` that has no function. */
static uint64_t version_missing(struct bytes bindings, uint64_t from)
{
    struct bytes function;

    while (version_next(bindings, from, &function) == from + 1) from++;
    return from + 1;
}

/* --- the stored plan --- */

/* The members, or the pinned libraries. */
static struct bytes plan_read(struct kv_view *v, struct bytes lead, bool pinned)
{
    struct buf path = { 0 };
    struct node n = { 0 };

    migration_path(&path, lead, MIGRATION_PLAN);
    (void) node_read(v, buf_bytes(&path), &n);
    buf_fini(&path);
    struct reader r = reader_of(n.data);
    const struct bytes members = read_bytes(&r, SIZE_MAX);

    return pinned ? read_bytes(&r, SIZE_MAX) : members;
}

/* An administrator can create any plan, so only names that are really members are used. */
static void members_load(struct resolver *r, struct migration *m)
{
    struct kv_view *v = &r->pending.view;
    struct reader plan = reader_of(plan_read(v, m->s.lead, false));
    struct migration_state s;

    for (size_t i = 0; !m->s.legacy && i < MEMBERS_MAX && reader_left(&plan) > 0; i++) {
        const struct bytes name = read_bytes(&plan, SCRIPT_NAME_BYTES_MAX);

        if (!migration_state_read(v, name, &s) || !bytes_equal(s.lead, m->s.lead)) continue;
        buf_put_bytes(&m->members, name);
    }
    if (!script_names_have(buf_bytes(&m->members), m->s.lead)) {
        buf_put_bytes(&m->members, m->s.lead);
    }
}

bool migration_load(struct resolver *r, struct bytes name, struct migration *m)
{
    struct migration_state s;

    *m = (struct migration){ 0 };
    if (!migration_state_read(&r->pending.view, name, &s)) return false;
    buf_put_bytes_raw(&m->name, name);
    migration_state_encode(&m->data, &s);
    CHECK(migration_state_decode(buf_bytes(&m->name), buf_bytes(&m->data), &m->s));
    m->s.began = s.began;
    if (bytes_equal(s.lead, name)) members_load(r, m);
    return true;
}

bool migration_load_lead(struct resolver *r, struct bytes name, struct migration *m)
{
    struct migration_state s;

    *m = (struct migration){ 0 };
    return migration_state_read(&r->pending.view, name, &s) && migration_load(r, s.lead, m);
}

void migration_fini(struct migration *m)
{
    buf_fini(&m->name);
    buf_fini(&m->data);
    buf_fini(&m->members);
}

void migration_store(struct tx *t, struct bytes name, const struct migration_state *s)
{
    struct buf path = { 0 }, data = { 0 };

    migration_state_encode(&data, s);
    migration_path(&path, name, "");
    MAYBE(bookkeeping_put(t, buf_bytes(&path), buf_bytes(&data)));
    buf_fini(&path);
    buf_fini(&data);
}

bool migration_next_step(struct resolver *r, const struct migration *m,
                         struct migration_step *step)
{
    struct kv_view *v = &r->pending.view;
    struct reader members = reader_of(buf_bytes(&m->members));
    struct bytes function = { 0 };

    *step = (struct migration_step){ 0 };
    while (step->version == 0 && reader_left(&members) > 0) {
        step->recipe = read_bytes(&members, SIZE_MAX);
        step->version = version_next(script_node_data(v, SCRIPT_EVENTS, step->recipe),
                                     data_version_read(v, step->recipe), &function);
        if (step->version != 0 &&
            script_node_data(v, SCRIPT_DIRECTORY, step->recipe).ptr == NULL)
            step->version = 0;
    }
    buf_put_bytes_raw(&step->function, function);
    return step->version != 0;
}

/* --- changes during a migration --- */

int migration_check_member(struct resolver *r, struct bytes name, struct buf *why)
{
    struct migration m;
    const bool member = migration_load_lead(r, name, &m);

    if (member && m.s.phase == MIGRATION_RUNNING) {
        buf_printf(why,
                   "the recipe %.*s is part of a data migration: retry when the migration "
                   "is done, or abort the migration with `tidelock recipe rollback %.*s`",
                   (int) name.len, (const char *) name.ptr, (int) m.s.lead.len,
                   (const char *) m.s.lead.ptr);
    } else if (member) {
        buf_printf(why,
                   "the recipe %.*s is part of a data migration: retry when the "
                   "migration is done",
                   (int) name.len, (const char *) name.ptr);
    }
    migration_fini(&m);
    return member ? ERR_REFUSED : 0;
}

static bool names_overlap(struct bytes some, struct kv_overlay *others, struct bytes *name)
{
    struct reader r = reader_of(some);
    struct bytes unused;

    while (reader_left(&r) > 0 && !r.bad) {
        *name = read_bytes(&r, SCRIPT_NAME_BYTES_MAX);
        if (!r.bad && kv_get(&others->view, *name, &unused)) return true;
    }
    return false;
}

static int refuse_pinned(struct resolver *r, struct bytes name, struct bytes lead,
                         struct buf *why)
{
    buf_printf(why,
               "the recipe %.*s cannot be changed now, because a rollback of the "
               "current data migration would need it; ",
               (int) name.len, (const char *) name.ptr);
    (void) migration_check_member(r, lead, why);
    return ERR_REFUSED;
}

int migration_check_pinned(struct resolver *r, struct kv_overlay *names, struct buf *why)
{
    struct leads *all = &r->deployments->leads;
    struct bytes name;

    if (!leads_load_some(r)) {
        if (r->tx.io_budget != NULL) r->tx.io_budget->gave_way = true;
        return ERR_PENDING;
    }
    if (all->by_name.count == 0) return 0;
    LIST_EACH(at, &all->by_age)
    {
        const struct bytes lead = buf_bytes(&CONTAINER_OF(at, struct lead, by_age)->name);

        if (names_overlap(plan_read(&r->pending.view, lead, true), names, &name))
            return refuse_pinned(r, name, lead, why);
    }
    return 0;
}

/* --- the put --- */

/* A recipe that was removed has left its data behind. */
static bool may_have_data(struct kv_view *before, struct bytes name)
{
    struct node n;

    return (script_node_read(before, SCRIPT_HISTORY, name, &n) && n.children > 0) ||
           script_node_data(before, SCRIPT_DIRECTORY, name).ptr != NULL;
}

static int versions_check(struct bytes name, struct bytes bindings, uint64_t from,
                          struct buf *why)
{
    const uint64_t newest = version_newest(bindings),
                   missing = version_missing(bindings, from);

    if (newest >= from && missing > newest) return 0;
    if (newest < from) {
        buf_printf(why,
                   "%.*s: the recipe's data is at version %" PRIu64 ", but the code "
                   "being deployed expects the older version %" PRIu64 ". Data versions "
                   "can only increase: add a migration to version %" PRIu64 " that "
                   "converts the data to the older format",
                   (int) name.len, (const char *) name.ptr, from, newest, from + 1);
    } else {
        buf_printf(why,
                   "%.*s: the recipe's data is at version %" PRIu64 ", but the new "
                   "source code has no migration to version %" PRIu64 ". Add the missing "
                   "migration: the recipe's `on` table needs one for each newer version "
                   "up to %" PRIu64,
                   (int) name.len, (const char *) name.ptr, from, missing, newest);
    }
    return ERR_REFUSED;
}

static bool changes_version(struct kv_view *v, struct bytes name)
{
    const uint64_t from = data_version_read(v, name);

    return version_newest(script_node_data(v, SCRIPT_EVENTS, name)) !=
           (from == 0 ? 1 : from);
}

static int needs_migration(struct resolver *r, struct bytes name, bool *needs,
                           struct buf *why)
{
    struct kv_view *v = &r->tx.over.view;
    const struct bytes bindings = script_node_data(v, SCRIPT_EVENTS, name);
    const uint64_t newest = version_newest(bindings);
    uint64_t from = data_version_read(v, name);

    *needs = false;
    if (!changes_version(v, name)) return 0;
    if (script_node_data(v, SCRIPT_DIRECTORY, name).ptr == NULL) return 0;
    if (from == 0 && !may_have_data(&r->pending.view, name)) {
        data_version_put(&r->tx, name, newest);
        return 0;
    }
    if (from == 0) from = 1;
    *needs = newest > from;
    return versions_check(name, bindings, from, why);
}

static struct migration_before before_read(struct kv_view *v, struct bytes name)
{
    const struct recipe_stamp stamp = recipe_stamp_read(v, name);
    struct migration_before b = { .migrated_zxid = recipe_migrated_zxid(v, name) };
    struct node n;

    b.czxid = later_recipe_czxid(v, name);
    b.has_version = script_node_read(v, SCRIPT_VERSIONS, name, &n);
    if (!script_node_read(v, SCRIPT_DIRECTORY, name, &n) || n.data.ptr == NULL) return b;
    b.source_zxid = stamp.source_mzxid == n.mzxid ? stamp.source_zxid : n.mzxid;
    b.source_ms = stamp.source_mzxid == n.mzxid ? stamp.source_ms : (uint64_t) n.mtime;
    return b;
}

static void member_create(struct resolver *r, struct bytes name, struct migration_state s)
{
    const uint64_t from = data_version_read(&r->pending.view, name);

    s.from = from == 0 ? 1 : from;
    s.version = s.from + 1;
    s.before = before_read(&r->pending.view, name);
    migration_store(&r->tx, name, &s);
}

/* Finds the libraries that a rollback would need. Returns false if the request is put off. */
static bool pinned_find(struct resolver *r, struct bytes names, struct buf *pinned)
{
    struct reader members = reader_of(names);
    struct kv_overlay libraries;
    struct buf name = { 0 };
    bool found = true;

    kv_overlay_init(&libraries, NULL, r->seed);
    for (size_t i = 0; found && reader_left(&members) > 0 && i < MEMBERS_MAX; i++) {
        found = dependents_add_libraries(r, read_bytes(&members, SIZE_MAX), &libraries);
    }
    while (found && kv_next(&libraries.view, BYTES_LIT(""), &name)) {
        buf_put_bytes(pinned, buf_bytes(&name));
    }
    kv_overlay_fini(&libraries);
    buf_fini(&name);
    return found;
}

/* Returns 0, or ERR_TOO_LARGE if the put changes too much. */
static int plan_create(struct resolver *r, struct bytes lead, struct bytes names,
                       struct bytes pinned)
{
    const struct migration_state s = {
        .began = r->tx.zxid, .lead = lead, .recipe = lead, .phase = MIGRATION_RUNNING
    };
    struct reader members = reader_of(names);
    struct buf path = { 0 }, plan = { 0 };

    for (size_t i = 0; reader_left(&members) > 0 && i < MEMBERS_MAX; i++) {
        const struct bytes name = read_bytes(&members, SIZE_MAX);

        member_create(r, name, s);
        migration_placeholders_add(r, name);
        ownership_reserve(r, name);
    }
    buf_put_bytes(&plan, names);
    buf_put_bytes(&plan, pinned);
    migration_path(&path, lead, MIGRATION_PLAN);
    const bool fits = reader_left(&members) == 0 && plan.len <= REQUEST_BYTES_MAX &&
                      bookkeeping_put(&r->tx, buf_bytes(&path), buf_bytes(&plan)) &&
                      undo_record_put(r, &s) == 0;

    buf_fini(&path);
    buf_fini(&plan);
    return fits ? 0 : ERR_TOO_LARGE;
}

static void failure_forget(struct tx *t, struct bytes name)
{
    struct buf path = { 0 };

    migration_path(&path, name, SCRIPT_MIGRATION_FAILED);
    bookkeeping_delete(t, buf_bytes(&path));
    buf_fini(&path);
}

static size_t count_temporary(struct resolver *r, struct bytes names)
{
    size_t count = 0;

    for (struct reader each = reader_of(names); reader_left(&each) > 0;) {
        const struct bytes name = read_bytes(&each, SIZE_MAX);

        count += script_node_data(&r->pending.view, SCRIPT_DIRECTORY, name).ptr == NULL &&
                 script_node_data(&r->tx.over.view, SCRIPT_DIRECTORY, name).ptr == NULL;
    }
    return count;
}

static int begin_if_needed(struct resolver *r, struct bytes names, struct bytes pinned,
                           struct buf *why)
{
    struct reader reader = reader_of(names);
    struct bytes lead = { 0 };

    while (reader_left(&reader) > 0) {
        const struct bytes name = read_bytes(&reader, SIZE_MAX);
        bool needs;
        const int code = needs_migration(r, name, &needs, why);

        if (code != 0) return code;
        if (needs && lead.ptr == NULL) lead = name;
        failure_forget(&r->tx, name);
    }
    if (lead.ptr == NULL) return 0;
    if (count_temporary(r, names) > TEMPORARY_MEMBERS_MAX) {
        buf_printf(why,
                   "a deployment with a data migration may create and then remove at most "
                   "%d recipes: leave those recipes out",
                   TEMPORARY_MEMBERS_MAX);
        return ERR_TOO_LARGE;
    }
    const int code = plan_create(r, lead, names, pinned);

    if (code != ERR_TOO_LARGE) return code;
    buf_put_text(why, "a deployment with a data migration is limited to 1024 recipes and "
                      "may replace at most 1.5 MiB of source code: deploy fewer "
                      "recipes at once");
    return ERR_TOO_LARGE;
}

static bool sources_fit(struct kv_view *v, struct bytes names)
{
    struct reader each = reader_of(names);
    size_t bytes = 0;

    while (reader_left(&each) > 0 && bytes <= SOURCES_BYTES_MAX)
        bytes += script_node_data(v, SCRIPT_DIRECTORY, read_bytes(&each, SIZE_MAX)).len;
    return bytes <= SOURCES_BYTES_MAX;
}

/* The search for libraries can take many attempts. It comes first, because the rest reads every
 * member's source. */
int migration_begin(struct resolver *r, struct bytes names, struct buf *why)
{
    struct buf pinned = { 0 };
    bool may_migrate = false;

    for (struct reader each = reader_of(names); !may_migrate && reader_left(&each) > 0;)
        may_migrate = changes_version(&r->tx.over.view, read_bytes(&each, SIZE_MAX));
    int code = may_migrate && !pinned_find(r, names, &pinned) ? ERR_PENDING : 0;

    if (code == 0 && may_migrate && !sources_fit(&r->pending.view, names)) {
        buf_put_text(
            why, "the recipes of a data migration, with those whose triggers it changes, "
                 "are limited to 48 MiB of source code: change the triggers separately");
        code = ERR_TOO_LARGE;
    }
    if (code == 0) code = begin_if_needed(r, names, buf_bytes(&pinned), why);
    buf_fini(&pinned);
    return code;
}
