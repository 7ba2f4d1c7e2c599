/* host_migrations.c -- protects recipes from data migrations
 * (core/resolver/deployment/recipe_migrations.h).
 *
 * host_is_held() blocks a recipe while its data is being migrated. host_sources_zxid() keeps a
 * waiting call from running old code on migrated data. Both usually read only the node
 * SCRIPT_MIGRATIONS. They read more if a migration is running or has run since the call
 * began. */
#include "core/base/errors.h"
#include "core/machine/migration_state.h"
#include "core/machine/recipe_stamp.h"
#include "lua/host/host_inside.h"

/* Returns true if a migration blocks the recipe `name` from running. A migration may call the
 * recipes that it migrates, and the recipes of any migration that is finishing. So may work that
 * cannot wait: if it were still deferred, the queue might never become empty. */
static bool is_held(struct kv_view *v, struct bytes name, const struct script_call *call)
{
    const struct bytes running = call->migration;
    struct migration_state s;

    if (!migration_state_read(v, name, &s)) return false;
    if (running.ptr == NULL && !call->cannot_wait) return true;
    if (running.ptr != NULL && bytes_equal(s.lead, running)) return false;
    return !migration_state_read(v, s.lead, &s) || s.phase != MIGRATION_FINISHING;
}

bool host_is_held(struct lua_host *h, const struct recipe_state *s,
                  const struct script_call *call, struct tx *t)
{
    struct reader libraries = reader_of(buf_bytes(&s->libraries));
    struct bytes name = call->recipe;
    struct node n;

    if (!node_find(&t->over.view, BYTES_LIT(SCRIPT_MIGRATIONS), &n) || n.children == 0) {
        return false;
    }
    while (!is_held(&t->over.view, name, call)) {
        if (reader_left(&libraries) == 0) return false;
        name = read_bytes(&libraries, SIZE_MAX);
        (void) read_bytes(&libraries, SIZE_MAX);
    }
    buf_clear(&h->held);
    buf_put_bytes_raw(&h->held, name);
    return true;
}

void host_end_held(struct lua_host *h, struct script_result *out)
{
    struct buf path = { 0 };

    end_with(out, ERR_BUSY, buf_bytes(&h->held));
    buf_put_text(&out->message, ": " HOST_MIGRATES);
    migration_path(&path, buf_bytes(&h->held), "");
    buf_put_bytes(&out->paths, buf_bytes(&path));
    out->held = out->until_gone = true;
    out->within_ms = 0;
    buf_clear(&h->held);
    buf_fini(&path);
}

static uint64_t later_of(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Finds the libraries that the recipe required at `call->began`. Returns the zxid of the latest
 * migration among them. */
static uint64_t libraries_migrated_zxid(struct lua_host *h, struct tx *t,
                                        const struct script_call *call, bool *was_slow)
{
    struct script_result unused = { 0 };
    struct recipe_source source;
    struct buf scratch = { 0 };
    const struct recipe_state *s = NULL;
    uint64_t zxid = 0;

    h->from.tx = t;
    h->from.began = call->began;
    h->from.level = call->level;
    if (host_find_source(h, t, call, &scratch, &source) && !source.shipped) {
        s = recipe_state_for(h, call->recipe, source.text, &unused);
    }
    *was_slow = s != NULL && s->load_fuel >= h->budget.fuel_max / 2;
    struct reader libraries =
        reader_of(s == NULL ? BYTES_LIT("") : buf_bytes(&s->libraries));

    while (reader_left(&libraries) > 0) {
        const struct bytes name = read_bytes(&libraries, SIZE_MAX);

        zxid = later_of(zxid, recipe_migrated_zxid(&t->over.view, name));
        (void) read_bytes(&libraries, SIZE_MAX);
    }
    buf_fini(&scratch);
    buf_fini(&unused.value);
    buf_fini(&unused.message);
    buf_fini(&unused.paths);
    return zxid;
}

/* Returns the zxid at which to read the call's source code. This is normally `call->began`.
 * If the recipe or one of its libraries was migrated later, it is the zxid of that
 * migration. The search then repeats, because the newer source may require other migrated
 * libraries. Each search loads a version of the recipe, so after SEARCHES_MAX searches, or a slow one, the
 * result is the zxid of the cluster's latest migration, which needs no search. */
uint64_t host_sources_zxid(struct lua_host *h, struct tx *t, const struct script_call *call)
{
    enum { SEARCHES_MAX = 2 };
    struct script_call at = *call;
    struct node n;

    if (call->began == 0 || !host_name_is_legal(call->recipe) ||
        !node_find(&t->over.view, BYTES_LIT(SCRIPT_MIGRATIONS), &n) ||
        n.pzxid <= call->began) {
        return call->began;
    }
    uint64_t zxid = recipe_migrated_zxid(&t->over.view, call->recipe);
    bool was_slow = false;

    for (int i = 0; i < SEARCHES_MAX && !was_slow; i++) {
        at.began = later_of(at.began, zxid);
        zxid = libraries_migrated_zxid(h, t, &at, &was_slow);
        if (zxid <= at.began) return at.began;
    }
    return later_of(zxid, n.pzxid);
}
