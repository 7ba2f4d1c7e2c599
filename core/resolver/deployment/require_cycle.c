#include "core/resolver/deployment/require_cycle.h"

#include <ctype.h>

#include "core/base/lua_requires.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/deployments.h"

/* Both are twice the number of libraries that a recipe can load. */
enum { CYCLE_RECIPES_MAX = 32, CYCLE_REQUIRES_MAX = 32 };

struct require_search {
    struct resolver *r;
    const struct request *q;
    struct bytes recipe; /* it has failed to load */
    uint64_t fuel_max;
    struct buf visited; /* names, each as buf_put_bytes() */
    size_t visited_count;
    struct bytes chain[CYCLE_RECIPES_MAX]; /* each requires the next */
};

/* Returns the source that the request stores under this name, or null bytes. */
static struct bytes source_in_request(const struct request *q, struct bytes name)
{
    const struct bytes prefix = BYTES_LIT(SCRIPT_DIRECTORY "/");
    struct reader wants = reader_of(q->wants);
    struct want w;

    while (reader_left(&wants) > 0 && want_next(&wants, &w) == 0) {
        if (w.kind != WANT_CREATE && w.kind != WANT_SET) continue;
        if (w.path.len == prefix.len + name.len && bytes_begin_with(w.path, prefix) &&
            bytes_equal(bytes_of(w.path.ptr + prefix.len, name.len), name))
            return w.data;
    }
    return (struct bytes){ 0 };
}

/* The message must not reveal what another owner's recipe requires. */
static struct bytes source_of(struct require_search *s, struct bytes name)
{
    const struct bytes source = source_in_request(s->q, name);

    if (source.ptr != NULL || !owner_may_require(&s->r->tx, s->recipe, name)) return source;
    return script_node_data(&s->r->tx.over.view, SCRIPT_DIRECTORY, name);
}

static void put_cycle(const struct require_search *s, size_t first, size_t end)
{
    struct buf *out = &s->r->out.message;

    buf_clear(out);
    buf_put_text(out, "require: the recipes require each other in a cycle: ");
    for (size_t i = first; i < end; i++) {
        buf_put_bytes_raw(out, s->chain[i]);
        buf_put_text(out, " -> ");
    }
    buf_put_bytes_raw(out, s->chain[first]);
    buf_put_text(out, "; move their shared code into another library");
}

/* The string behind `require` may be anything. */
static bool is_recipe_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum(name.ptr[i]) && name.ptr[i] != '_' && name.ptr[i] != '-') return false;
    }
    return name.len > 0 && name.len <= SCRIPT_NAME_BYTES_MAX;
}

static bool may_visit(const struct require_search *s, struct bytes name)
{
    return s->visited_count < CYCLE_RECIPES_MAX && s->r->fuel < s->fuel_max &&
           is_recipe_name(name) && !script_names_have(buf_bytes(&s->visited), name);
}

/* A depth-first search. `name` follows the first `depth` names of the chain. */
static bool find_cycle(struct require_search *s, struct bytes name, size_t depth)
{
    struct buf libraries = { 0 };
    bool found = false;

    for (size_t i = 0; i < depth; i++) {
        if (!bytes_equal(s->chain[i], name)) continue;
        put_cycle(s, i, depth);
        return true;
    }
    if (!may_visit(s, name)) return false;
    buf_put_bytes(&s->visited, name);
    s->visited_count++;
    s->chain[depth] = name;
    const struct bytes source = source_of(s, name);

    s->r->fuel += (s->q->wants.len + source.len) / SCRIPT_SOURCE_BYTES_PER_FUEL;
    lua_source_list_requires(source, CYCLE_REQUIRES_MAX, &libraries);
    for (struct reader each = reader_of(buf_bytes(&libraries));
         !found && reader_left(&each) > 0;)
        found = find_cycle(s, read_bytes(&each, SIZE_MAX), depth + 1);
    buf_fini(&libraries);
    return found;
}

bool require_cycle_explain(struct resolver *r, const struct request *q,
                           const struct want *w)
{
    struct require_search s = { .r = r,
                                .q = q,
                                .recipe = script_name_of(SCRIPT_DIRECTORY, w->path),
                                .fuel_max = r->fuel + SCRIPT_FUEL_MAX };
    struct bytes missing = { 0 }; /* the load ended at the last name that it required */

    for (struct reader each = reader_of(buf_bytes(&r->out.paths)); reader_left(&each) > 0;)
        missing = read_bytes(&each, SIZE_MAX);
    const bool found = s.recipe.ptr != NULL && source_in_request(q, missing).ptr != NULL &&
                       find_cycle(&s, missing, 0);

    buf_fini(&s.visited);
    return found;
}
