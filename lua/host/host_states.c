#include <lauxlib.h>
#include <stdlib.h>

#include "core/access/owner.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "lua/sandbox/fault.h"
#include "lua/host/host_inside.h"
#include "lua/host/shipped.h"

enum {
    VERSIONS_MAX = 8, /* of one recipe, so that replaced sources do not fill the cache */
    LOAD_WORK = 4,    /* a new state, in the units of tx->work: near 20 us each */
    US_OF_WORK = 20,
    FUEL_OF_US = 100,
    SOURCE_BYTES_OF_WORK = 512,
    STATES_CROWDED = 256,
    RUN_STACK_SLOTS = 72,
    SPARE_SOURCE_MAX = 16 << 10,  /* a failed load is repeated, so it must not take long */
    SPARE_MEMORY_MAX = 256 << 10, /* a larger recipe needs its garbage collected after loading */
};

enum { MODULE = LUA_RIDX_LAST + 1 }; /* the registry's key for what the recipe returned */

void recipe_state_close(struct recipe_state *s)
{
    CHECK(!s->running);
    sandbox_close(&s->sandbox);
    buf_fini(&s->source);
    buf_fini(&s->libraries);
    buf_fini(&s->missing);
    schema_fini(&s->schema);
    s->used = 0;
}

void recipe_state_settle(struct recipe_state *s)
{
    if (s->sandbox.is_kept) sandbox_restore(&s->sandbox);
    else recipe_state_close(s);
}

/* It stays as it is, in memory; so one that takes most of what a run may have does not, and is
 * loaded for each run. */
static void keep(struct recipe_state *s)
{
    const struct sandbox *b = &s->sandbox;

    if (b->memory <= b->budget.memory_max / 2) sandbox_keep(&s->sandbox);
}

static bool is_built_in(struct bytes source)
{
    const struct recipe_shipped *r = RECIPES_SHIPPED;

    while (r->name != NULL && r->source != source.ptr) r++;
    return r->name != NULL;
}

/* H3. The text of a built-in recipe never changes, so its address identifies it. */
static bool has_source(const struct recipe_state *s, struct bytes source)
{
    if (s->source.len != source.len) return false;
    return source.ptr == s->built_in || bytes_equal(buf_bytes(&s->source), source);
}

static bool recipe_state_holds(const struct recipe_state *s, struct bytes name,
                               struct bytes source)
{
    return s->sandbox.lua != NULL && bytes_equal(bytes_str(s->name), name) && has_source(s, source);
}

static struct table_link *states_named(const struct lua_host *h, struct bytes name)
{
    return h->states.count == 0 ? NULL : table_chain(&h->states, hash_bytes(name, 0));
}

/* The state in which it is loaded and runs no function, or NULL. Two versions of a recipe may
 * be in use at a time. */
static struct recipe_state *recipe_state_find(struct lua_host *h, struct bytes name,
                                              struct bytes source)
{
    bool has_passed_version = false;

    for (struct table_link *at = states_named(h, name); at != NULL; at = at->next) {
        struct recipe_state *s = CONTAINER_OF(at, struct recipe_state, link);

        if (s->running || !recipe_state_holds(s, name, source)) continue;
        if (!libraries_hold(h, s)) {
            has_passed_version = true;
            continue;
        }
        if (has_passed_version) { /* the next search finds it first */
            table_remove(&h->states, at);
            table_add(&h->states, at, at->hash);
        }
        return s;
    }
    return NULL;
}

bool recipe_state_is_ready(struct lua_host *h, struct bytes name, struct bytes source)
{
    return recipe_state_find(h, name, source) != NULL;
}

static void cache_remove(struct lua_host *h, struct recipe_state *s)
{
    table_remove(&h->states, &s->link);
    list_remove(&s->by_use);
    h->states_bytes -= s->bytes;
    recipe_state_close(s);
    free(s);
}

/* Makes room for another version of the recipe. */
static void cache_trim_versions(struct lua_host *h, struct bytes name)
{
    struct recipe_state *oldest = NULL;
    int count = 0;

    for (struct table_link *at = states_named(h, name); at != NULL; at = at->next) {
        struct recipe_state *s = CONTAINER_OF(at, struct recipe_state, link);

        if (s->running || !bytes_equal(bytes_str(s->name), name)) continue;
        if (oldest == NULL || s->used < oldest->used) oldest = s;
        count++;
    }
    if (count >= VERSIONS_MAX || (oldest != NULL && oldest->sandbox.lua == NULL)) {
        cache_remove(h, oldest);
    }
}

/* A state that is not kept is large, and is closed only after a run. If its run was rejected, it
 * stays open until the next such state is loaded. */
static void cache_remove_unkept(struct lua_host *h)
{
    LIST_EACH_SAFE(at, after, &h->states_by_use)
    {
        struct recipe_state *s = CONTAINER_OF(at, struct recipe_state, by_use);

        if (!s->running && !s->sandbox.is_kept) cache_remove(h, s);
    }
}

static uint64_t owner_hash(const struct lua_host *h, struct bytes name)
{
    struct recipe_owner owner;

    if (h->from.tx == NULL || !owner_read(&h->from.tx->over.view, name, &owner)) return 0;
    return hash_bytes(bytes_str(owner.name), 0);
}

/* Evicts the least recently used states, of one owner or of all, until the cache has room. */
static void cache_evict(struct lua_host *h, const uint64_t *owner)
{
    LIST_EACH_SAFE(at, after, &h->states_by_use)
    {
        struct recipe_state *old = CONTAINER_OF(at, struct recipe_state, by_use);

        if (h->states_bytes <= h->states_bytes_max) break;
        if (h->states.count < HOST_STATES_MIN && h->states_bytes <= HOST_CACHE_BYTES_DEFAULT) break;
        if (!old->running && (owner == NULL || old->owner == *owner)) cache_remove(h, old);
    }
}

static bool owner_has_half(const struct lua_host *h, uint64_t owner)
{
    size_t bytes = 0;

    LIST_EACH(at, &h->states_by_use)
    {
        const struct recipe_state *s = CONTAINER_OF(at, struct recipe_state, by_use);

        if (s->owner == owner) bytes += s->bytes;
    }
    return bytes > h->states_bytes / 2;
}

/* A cold recipe costs a write fuel, so an owner with half of the cache evicts only its own. */
static void cache_add(struct lua_host *h, struct recipe_state *s)
{
    const struct bytes name = bytes_str(s->name);

    cache_trim_versions(h, name);
    s->bytes = sizeof *s + s->source.cap + s->libraries.cap + s->schema.types.cap +
 s->schema.functions.cap + s->schema.names.cap;
    if (s->sandbox.is_kept) s->bytes += heap_kept_bytes(&s->sandbox.heap);
    else cache_remove_unkept(h);
    h->states_bytes += s->bytes;
    s->owner = owner_hash(h, name);
    if (h->states_bytes > h->states_bytes_max)
        cache_evict(h, s->owner != 0 && owner_has_half(h, s->owner) ? &s->owner : NULL);
    table_add(&h->states, &s->link, hash_bytes(name, 0));
    list_init(&s->by_use);
}

void recipe_states_free(struct lua_host *h)
{
    LIST_EACH_SAFE(at, after, &h->states_by_use)
    {
        cache_remove(h, CONTAINER_OF(at, struct recipe_state, by_use));
    }
    table_fini(&h->states);
    recipe_state_close(&h->spare);
}

/* In percent of what is kept, some 30 KB: nearly all runs end before anything is collected, and
 * what they leave goes at once (heap.h). */
enum { COLLECT_AT = 1000 };

void host_push_compiled(lua_State *L, const char *name, struct bytes source)
{
    (is_built_in(source) ? sandbox_push_built_in : sandbox_push_compiled)(L, name, source);
}

static int run_chunk(lua_State *L)
{
    struct recipe_state *s = lua_touserdata(L, 1);

    host_push_compiled(L, s->name,
                       s->built_in != NULL ? bytes_of(s->built_in, s->source.len)
                                           : buf_bytes(&s->source));
    host_push_environment(L);
    lua_setupvalue(L, -2, 1);
    sandbox_call_recipe(L, 0, 1);
    if (lua_type(L, -1) != LUA_TTABLE) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "%s: a recipe must return a table of functions, not %s", s->name,
                    lua_typename(L, lua_type(L, -1)));
    }
    about_load(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, MODULE);
    s->has_cancel = run_has_function(L, BYTES_LIT("cancel"));
    lua_settop(L, 0);
    return 0;
}

/* The garbage is collected so that it is not kept, and runs begin far from the next time. */
static int load(lua_State *L)
{
    const struct recipe_state *s = lua_touserdata(L, 1);

    tx_object_setup(L);
    if (s != NULL) run_chunk(L);
    lua_gc(L, LUA_GCINC, COLLECT_AT, 0, 0);
    lua_gc(L, LUA_GCCOLLECT);
    /* The collection shrinks the stack, which every run would have to grow again. */
    MAYBE(lua_checkstack(L, RUN_STACK_SLOTS));
    if (s != NULL) about_cache_names(L);
    return 0;
}

/* Compiling rarely costs fuel, but many loads in one turn would delay the leader's heartbeats. */
static void charge_turn(const struct lua_host *h, const struct recipe_state *s, size_t work)
{
    const uint64_t by_size = (s->source.len + s->libraries.len) / SOURCE_BYTES_OF_WORK;
    const uint64_t by_time = s->sandbox.compiled.cpu_us / US_OF_WORK;

    if (h->from.tx == NULL || h->from.tx->work == NULL) return;
    *h->from.tx->work += work + (by_size > by_time ? by_size : by_time);
}

/* Deployments and triggers are limited by their total fuel, so slow compilations must add to it.
 * Ordinary sources compile within the free time, which keeps their fuel exact. */
static uint64_t slow_compile_fuel(const struct sandbox *s)
{
    enum { FREE_PERMILLE = 20, FREE_BYTES_OF_US = 10, SLOW_FUEL_OF_US = 10 };
    const struct compile_meter *m = &s->compiled;
    const uint64_t free_us = s->budget.cpu_ms_max * FREE_PERMILLE + m->bytes / FREE_BYTES_OF_US;

    return m->cpu_us > free_us ? (m->cpu_us - free_us) * SLOW_FUEL_OF_US : 0;
}

/* Has `loader` run the source in the open state. False: the error value is on the stack. */
static bool recipe_state_load(struct lua_host *h, struct recipe_state *s, struct bytes name,
                              struct bytes source, lua_CFunction loader)
{
    CHECK(name.len < sizeof s->name);
    memcpy(s->name, name.ptr, name.len);
    s->name[name.len] = '\0';
    buf_clear(&s->source);
    buf_put_bytes_raw(&s->source, source);
    s->built_in = is_built_in(source) ? source.ptr : NULL;
    buf_clear(&s->libraries);
    buf_clear(&s->missing);
    schema_clear(&s->schema);
    buf_clear(&h->required);
    s->host = h;
    s->loading = true;
    sandbox_refill(&s->sandbox);
    const int status = sandbox_call(&s->sandbox, loader, s);
    s->loading = false;
    s->load_fuel = h->budget.fuel_max - s->sandbox.fuel + slow_compile_fuel(&s->sandbox);
    return status == LUA_OK;
}

/* False: `out` says why. */
bool recipe_state_open(struct lua_host *h, struct recipe_state *s, struct bytes name,
                       struct bytes source, struct script_result *out)
{
    recipe_state_close(s);
    if (sandbox_open_for(&s->sandbox, h->budget, source.len) != 0) {
        end_with(out, ERR_OVER_BUDGET,
                 BYTES_LIT("the Lua interpreter cannot start within the resource budget "
                           "for recipes"));
        return false;
    }
    const bool loaded = recipe_state_load(h, s, name, source, load);

    charge_turn(h, s, LOAD_WORK);
    if (loaded) {
        if (!s->keeps_about) keep(s); /* such a state is closed after one use */
        return true;
    }
    h->failed_load_fuel = s->load_fuel + s->sandbox.compiled.cpu_us * FUEL_OF_US;
    out->fuel = h->budget.fuel_max; /* the compiler pays none, and may have done much */
    end_with_error_value(s, out);
    recipe_state_close(s);
    return false;
}

/* A new state costs far more than compiling a small recipe. With thousands of recipes, one gets a
 * state of its own only when it is used again soon. Until then it is compiled into the spare state,
 * which was kept without any recipe and is put back to that after the run (H2).
 *
 * The hash changes from time to time, so that two names do not displace each other for ever. */
static bool is_rarely_used(struct lua_host *h, struct bytes name)
{
    if (h->states.count < STATES_CROWDED && h->states_bytes <= h->states_bytes_max) return false;
    const uint64_t hash = hash_bytes(name, h->misses++ / HOST_MISSES_KEPT);
    uint32_t *missed = &h->missed[hash % HOST_MISSES_KEPT];
    const bool is_new = *missed != (uint32_t) (hash >> 32);

    *missed = (uint32_t) (hash >> 32);
    return is_new;
}

static bool spare_open(struct lua_host *h)
{
    struct sandbox *b = &h->spare.sandbox;

    if (sandbox_open(b, h->budget) != 0) return false;
    sandbox_refill(b);
    if (sandbox_call(b, load, NULL) == LUA_OK) sandbox_keep(b);
    else sandbox_close(b);
    return b->is_kept;
}

/* False: the recipe needs a state of its own, which also reports why it does not load. */
static bool spare_load(struct lua_host *h, struct bytes name, struct bytes source)
{
    struct recipe_state *s = &h->spare;

    if (s->running || (s->sandbox.lua == NULL && !spare_open(h))) return false;
    sandbox_restore(&s->sandbox); /* the recipe before may have been loaded and never run */
    const bool loaded = recipe_state_load(h, s, name, source, run_chunk);

    charge_turn(h, s, 1);
    if (loaded && s->sandbox.memory <= SPARE_MEMORY_MAX) return true;
    sandbox_restore(&s->sandbox);
    return false;
}

struct recipe_state *recipe_state_for(struct lua_host *h, struct bytes name,
                                      struct bytes source, struct script_result *out)
{
    struct recipe_state *s = recipe_state_find(h, name, source);
    const bool is_small = source.len <= SPARE_SOURCE_MAX;

    if (s == NULL && is_small && is_rarely_used(h, name) && spare_load(h, name, source)) return &h->spare;
    if (s == NULL) {
        s = mem_zalloc(sizeof *s);
        if (!recipe_state_open(h, s, name, source, out)) {
            recipe_state_close(s);
            free(s);
            return NULL;
        }
        cache_add(h, s);
    }
    list_remove(&s->by_use);
    list_push(&h->states_by_use, &s->by_use);
    s->used = ++h->uses;
    return s;
}

void recipe_state_push_module(lua_State *L)
{
    lua_rawgeti(L, LUA_REGISTRYINDEX, MODULE);
}
