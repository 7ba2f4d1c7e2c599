#include "lua/host/host.h"

#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/access/recipe_words.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/os_time.h"
#include "lua/sandbox/fault.h"
#include "lua/host/host_inside.h"
#include "lua/host/shipped.h"
#include "lua/sandbox/preempt.h"

/* --- names --- */

bool host_name_is_legal(struct bytes name)
{
    if (name.len == 0 || name.len > HOST_NAME_BYTES_MAX) return false;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.ptr[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        bool digit = c >= '0' && c <= '9';

        if (!letter && c != '_' && (i == 0 || (!digit && c != '-'))) return false;
    }
    return true;
}

bool host_function_is_public(struct bytes function)
{
    return host_name_is_legal(function) && function.ptr[0] != '_' &&
           !bytes_equal(function, BYTES_LIT("cancel"));
}

bool host_split(struct bytes name, struct bytes *recipe, struct bytes *function)
{
    const uint8_t *dot = name.len > 0 ? memchr(name.ptr, '.', name.len) : NULL;

    if (dot == NULL || dot == name.ptr || dot + 1 == name.ptr + name.len) return false;
    *recipe = bytes_of(name.ptr, (size_t)(dot - name.ptr));
    *function = bytes_of(dot + 1, name.len - recipe->len - 1);
    return true;
}

/* --- a run --- */

/* A query's time is that of the newest write, which may be long ago: by it no rest would
 * end. */
static bool may_rest(const struct recipe_source *source, const struct script_call *call,
                     const struct tx *tx)
{
    return !source->shipped && (!tx->read_only || call->event != NULL);
}

/* Its line is one of a source that is not there any more. */
static void tell_version(const struct recipe_source *source, struct script_result *out)
{
    char text[120];

    if (out->outcome != SCRIPT_ERROR || out->code == ERR_REFUSED || source->version == 0) return;
    snprintf(text, sizeof text,
             " (this call started with version %llu of the recipe, and still uses that "
             "version)",
             (unsigned long long)source->version);
    buf_put_bytes_raw(&out->message, bytes_str(text));
}

/* Call after host_enter(). */
static void load_and_run(struct lua_host *h, const struct recipe_source *source,
                         const struct script_call *call, struct script_result *out)
{
    struct host_frame *f = &h->frames[0];

    h->depth = 1;
    h->from.tx = f->run.tx;
    h->from.began = call->began;
    h->from.level = call->level;
    f->state = recipe_state_for(h, call->recipe, source->text, out);
    if (f->state != NULL && (source->shipped || !host_is_held(h, f->state, call, f->run.tx))) {
        /* One write can fire the triggers of many recipes, and only their total fuel is limited. */
        if (call->event != NULL && !source->shipped)
            f->state->load_fuel += f->state->sandbox.compiled.bytes / HOST_TRIGGER_BYTES_OF_FUEL;
        run_frame(f, out, NULL);
    } else if (f->state != NULL) {
        out->fuel = f->state->load_fuel;
        f->state->load_fuel = 0;
    }
    h->depth = 0;
    host_leave(f, out);
}

/* The first frame: what the resolver asked for. */
static void run_source(struct lua_host *h, const struct recipe_source *source,
                       const struct script_call *call, struct script_result *out)
{
    struct host_frame *f = &h->frames[0];
    struct run_facts facts = { .source = source->text,
                               .may_rest = may_rest(source, call, f->run.tx),
                               .time_ms = f->run.tx->time_ms,
                               .clock_ms = (int64_t)f->run.tx->clock_ms };
    uint64_t began_ns = os_ns(CLOCK_MONOTONIC);
    struct host_record *record = record_find(h, call);

    if (record_rests(record, call, &facts, out)) return;
    const enum owner_verdict verdict = host_enter(f, source, out);

    if (verdict == OWNER_IGNORES) {
        if (!tx_is_put_off(f->run.tx)) host_skipped(&h->scripts, call, f->run.tx);
        script_result_clear(out);
        out->outcome = SCRIPT_DONE;
        return;
    }
    if (verdict == OWNER_RUNS) load_and_run(h, source, call, out);
    if (h->held.len > 0) {
        host_end_held(h, out);
        return;
    }
    /* The built-in recipes' waiting calls leave only ephemeral nodes. */
    out->has_cancel = out->outcome == SCRIPT_WAIT && !source->shipped && f->state->has_cancel;
    tell_version(source, out);
    facts.took_ns = os_ns(CLOCK_MONOTONIC) - began_ns;
    if (!tx_is_put_off(f->run.tx)) record_run(h, record, call, out, &facts);
}

/* A failed inner call leaves its writes in its frame, and any call can leave large buffers. */
static void frames_release(struct lua_host *h)
{
    enum { KEPT_BYTES_MAX = 64 << 10 };

    for (struct host_frame *f = &h->frames[1]; f < h->frames + HOST_DEPTH_MAX && f->tx_open; f++) {
        struct buf *buffers[] = { &f->run.name, &f->run.other, &f->run.note, &f->name, &f->args, &f->out.value };

        tx_fini(&f->tx);
        f->tx_open = false;
        for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) {
            if (buffers[i]->cap > KEPT_BYTES_MAX) buf_fini(buffers[i]);
        }
    }
}

static void host_run(struct scripts *scripts, const struct script_call *call, struct tx *tx,
                     struct script_result *out)
{
    struct lua_host *h = CONTAINER_OF(scripts, struct lua_host, scripts);
    struct tx_run *run = &h->frames[0].run;
    struct recipe_source source;
    struct script_call resumed;
    struct io_budget spare;

    if (call->began != 0) {
        resumed = *call;
        resumed.began = host_sources_zxid(h, tx, call);
        call = &resumed;
    }
    run->tx = tx;
    run->call = call;
    run->out = out;
    tx_seeks_begin(tx, &spare);
    preempt_note_run(true);
    if (!host_find_source(h, tx, call, &run->name, &source)) {
        end_with_name(out, ERR_NO_RECIPE, call->recipe);
    } else if (call->describes) {
        host_run_describe(h, call, tx, source.text, out);
    } else if (call->event == NULL ? !host_function_is_public(call->function) &&
                                         !grants_name_is_supplied(call->function)
                                   : call->function.len > HOST_NAME_BYTES_MAX) {
        end_with_name(out, ERR_NO_FUNCTION, call->function);
    } else {
        run_source(h, &source, call, out);
    }
    preempt_note_run(false);
    if (tx_seeks_end(tx) != 0) {
        const uint64_t fuel = out->fuel;

        script_result_clear(out);
        end_with(out, ERR_TOO_LARGE, buf_bytes(&tx->why));
        out->fuel = fuel;
    }
    out->fuel += HOST_RUN_FUEL;
    if (!out->held) host_note(h, call, tx, out);
    host_hide_trigger_error(call, tx, out);
    frames_release(h);
    run->tx = NULL;
    run->call = NULL;
    CHECK(out->outcome != 0);
}

struct function_search {
    struct bytes name;
    bool found;
};

static int search_function(lua_State *L)
{
    struct function_search *search = lua_touserdata(L, 1);

    search->found = run_has_function(L, search->name);
    return 0;
}

static bool source_has_function(struct lua_host *h, const struct script_call *call,
                                struct bytes source)
{
    struct function_search search = { .name = call->function };
    struct script_result *unused = &h->frames[0].out;
    struct recipe_state *s = recipe_state_for(h, call->recipe, source, unused);

    if (s == NULL) return false;
    sandbox_refill(&s->sandbox);
    (void) sandbox_call(&s->sandbox, search_function, &search);
    lua_settop(s->sandbox.lua, 0);
    recipe_state_settle(s);
    return search.found;
}

static bool host_has(struct scripts *scripts, struct tx *tx, uint32_t level, struct bytes name)
{
    struct lua_host *h = CONTAINER_OF(scripts, struct lua_host, scripts);
    struct script_call call = { .level = level };
    struct recipe_source source;

    recipe_word_split(name, &call.recipe, &call.function);
    if (!host_find_source(h, tx, &call, &h->frames[0].run.name, &source)) return false;
    if (call.function.ptr == NULL) return true;
    h->from.tx = tx;
    h->from.began = 0;
    h->from.level = level;
    return host_function_is_public(call.function) && source_has_function(h, &call, source.text);
}

static bool host_is_built_in(struct bytes name)
{
    const struct recipe_shipped *r = RECIPES_SHIPPED;

    while (r->name != NULL && !bytes_equal(bytes_str(r->name), name)) r++;
    return r->name != NULL;
}

/* --- the host --- */

struct lua_host *host_new(struct sandbox_budget budget)
{
    struct lua_host *h = mem_zalloc(sizeof(*h));

    h->scripts.run = host_run;
    h->scripts.check = host_check;
    h->scripts.undone = host_undone;
    h->scripts.skipped = host_skipped;
    h->scripts.has = host_has;
    h->scripts.is_built_in = host_is_built_in;
    h->budget = budget;
    h->states_bytes_max = HOST_CACHE_BYTES_DEFAULT;
    list_init(&h->states_by_use);
    for (int i = 0; i < HOST_DEPTH_MAX; i++) {
        struct host_frame *f = &h->frames[i];

        f->run.host = h;
        f->run.call = &f->call;
        f->run.out = &f->out;
        f->run.call_other = run_other;
        f->run.has_function = run_has_function;
        f->run.say = host_say;
        f->run.step = host_step;
    }
    return h;
}

static void frame_fini(struct host_frame *f)
{
    if (f->tx_open) tx_fini(&f->tx);
    buf_fini(&f->run.name);
    buf_fini(&f->run.other);
    buf_fini(&f->run.note);
    buf_fini(&f->run.queue);
    buf_fini(&f->run.granted);
    buf_fini(&f->received);
    buf_fini(&f->out.value);
    buf_fini(&f->out.message);
    buf_fini(&f->out.paths);
    buf_fini(&f->args);
    owner_scope_fini(&f->scope);
    buf_fini(&f->name);
}

void host_free(struct lua_host *h)
{
    recipe_states_free(h);
    for (int i = 0; i < HOST_DEPTH_MAX; i++)
        frame_fini(&h->frames[i]);
    for (int i = 0; i < HOST_NOTES_MAX; i++) buf_fini(&h->notes[i]);
    buf_fini(&h->said);
    buf_fini(&h->lines);
    buf_fini(&h->from.scratch);
    buf_fini(&h->stack);
    buf_fini(&h->held);
    buf_fini(&h->required);
    records_free(h);
    free(h);
}

void host_limit_cache(struct lua_host *h, size_t bytes_max)
{
    h->states_bytes_max = bytes_max;
}

void host_look_beside(struct lua_host *h, struct host_beside beside)
{
    h->beside = beside;
}

struct scripts *host_scripts(struct lua_host *h)
{
    return &h->scripts;
}
