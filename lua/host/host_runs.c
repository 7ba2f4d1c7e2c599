#include <lauxlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/op.h"
#include "lua/sandbox/fault.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"
#include "lua/sandbox/wait.h"

/* One call on its way through the protected functions. */
struct host_call {
    struct tx_run *run;
    const struct script_call *call;
    struct script_result *out;
};

/* --- results --- */

void end_with(struct script_result *out, int code, struct bytes message)
{
    out->outcome = SCRIPT_ERROR;
    out->code = code;
    buf_clear(&out->value);
    buf_clear(&out->paths);
    buf_clear(&out->message);
    buf_put_bytes_raw(&out->message, message);
}

void end_with_name(struct script_result *out, int code, struct bytes name)
{
    end_with(out, code, bytes_str(error_text(code)));
    buf_put_bytes_raw(&out->message, BYTES_LIT(": "));
    value_put_text(&out->message, name, HOST_NAME_BYTES_MAX);
}

/* Arguments: the result to fill, the error value. */
static int read_error(lua_State *L)
{
    struct script_result *out = lua_touserdata(L, 1);
    size_t len;
    const char *text;

    out->code = fault_code(L, 2);
    fault_push_message(L, 2);
    if (lua_getfield(L, LUA_REGISTRYINDEX, TX_LAST_NODE) == LUA_TSTRING) {
        lua_pushfstring(L, "%s (the migration was at the node %s)", lua_tostring(L, -2),
                        lua_tostring(L, -1));
    } else {
        lua_pop(L, 1);
    }
    text = lua_tolstring(L, -1, &len);
    value_put_text(&out->message, bytes_of(text, len), HOST_MESSAGE_BYTES_MAX);
    fault_push_details(L, 2);
    if (!lua_isnil(L, -1)) value_encode_result(L, -1, &out->value);
    return 0;
}

/* What the conversion does not use of its fuel is nobody's: a run around this one would
 * gain by each failure. An error that is any table says what it can. */
static void tell_error_value(struct sandbox *b, struct script_result *out)
{
    uint64_t fuel = b->fuel;

    b->fuel += HOST_ERROR_FUEL;
    if (sandbox_call(b, read_error, out) != LUA_OK) {
        if (out->code != ERR_SCRIPT_FAILED || out->message.len == 0) {
            end_with(out, ERR_SCRIPT_FAILED,
                     BYTES_LIT("the function failed, and the details of its error cannot "
                               "be encoded for the response"));
        }
        buf_clear(&out->value);
    }
    if (b->fuel > fuel) b->fuel = fuel;
}

void end_with_error_value(struct recipe_state *s, struct script_result *out)
{
    end_with(out, ERR_OVER_BUDGET, BYTES_LIT(""));
    if (s->sandbox.over == SANDBOX_WITHIN) tell_error_value(&s->sandbox, out);
    if (s->sandbox.over != SANDBOX_WITHIN) {
        end_with(out, ERR_OVER_BUDGET, BYTES_LIT(""));
        sandbox_describe_over(&s->sandbox, &out->message);
    }
    lua_settop(s->sandbox.lua, 0);
}

/* --- one run --- */

bool run_has_function(lua_State *L, struct bytes name)
{
    recipe_state_push_module(L);
    text_push(L, name);
    const bool found = lua_rawget(L, -2) == LUA_TFUNCTION;

    lua_pop(L, 2);
    return found && host_name_is_legal(name);
}

/* Pops the second result. Lua's idiom for a failure would otherwise commit, and lose its reason. */
static void refuse_failure_idiom(lua_State *L, const struct script_call *call)
{
    const bool has_reason = lua_type(L, -1) == LUA_TSTRING || lua_istable(L, -1);

    if (has_reason && !lua_toboolean(L, -2) && !call->cancel) {
        fault_push_message(L, -1);
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the function returned %s and a second value (%s), but it can have only "
                    "one result. To reject the call, use tx:fail(message)",
                    lua_isnil(L, -3) ? "nil" : "false", lua_tostring(L, -1));
    }
    lua_pop(L, 1);
}

static void take_result(lua_State *L, const struct host_call *c)
{
    if (tx_object_is_wait(L, -1)) {
        if (c->call->cancel) fault_raise(L, ERR_SCRIPT_FAILED, "the `cancel` function must not wait");
        c->out->outcome = SCRIPT_WAIT;
        return;
    }
    /* Else the call would be answered as if it had what it was to wait for. */
    if (c->run->waits) {
        fault_raise(
            L, ERR_SCRIPT_FAILED,
            "the function called tx:wait() without `return`: write `return tx:wait(...)`");
    }
    if (!c->run->host->frames[0].has_granted) buf_clear(&c->out->paths);
    const bool is_for_client = c->run == &c->run->host->frames[0].run && c->call->event == NULL;

    if (!c->call->cancel) about_convert_result(L, c->call);
    (is_for_client ? value_encode_result : value_encode)(L, -1, &c->out->value);
    /* A timer that knows nothing of steps may return any value, such as that of tx:call(). */
    c->out->continues = c->run->uses_steps && lua_toboolean(L, -1) && !value_is_null(L, -1);
    c->out->outcome = SCRIPT_DONE;
}

static void set_bytes(lua_State *L, const char *name, struct bytes s)
{
    if (s.ptr == NULL) return;
    text_push(L, s);
    lua_setfield(L, -2, name);
}

/* The __index of a first step's event, whose `at` is nil. */
static int note_event_read(lua_State *L)
{
    struct tx_run *run = lua_touserdata(L, lua_upvalueindex(1));

    if (lua_type(L, 2) == LUA_TSTRING && strcmp(lua_tostring(L, 2), "at") == 0) {
        run->uses_steps = true;
    }
    return 0;
}

/* Gives the event on top its `at`. */
static void set_cursor(lua_State *L, struct tx_run *run, struct bytes cursor)
{
    if (cursor.len > 0) {
        run->uses_steps = true;
        value_push(L, cursor);
        lua_setfield(L, -2, "at");
        return;
    }
    lua_createtable(L, 0, 1);
    lua_pushlightuserdata(L, run);
    lua_pushcclosure(L, note_event_read, 1);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

/* {kind, path, data, before, cause}, or {kind, due, missed, at}, or {kind, due}, or
 * {kind, version, at} */
static void push_event(lua_State *L, struct tx_run *run, const struct script_event *e)
{
    static const char *const causes[] = { [SCRIPT_CLOSED] = "closed",
                                          [SCRIPT_EXPIRED] = "expired",
                                          [SCRIPT_TTL] = "ttl",
                                          [SCRIPT_EMPTIED] = "emptied" };

    lua_createtable(L, 0, 5);
    if (e->cause == SCRIPT_MIGRATES) {
        set_bytes(L, "kind", BYTES_LIT("migrate"));
        lua_pushinteger(L, e->due_ms);
        lua_setfield(L, -2, "version");
        if (e->data.len > 0) value_push(L, e->data);
        else lua_pushnil(L);
        lua_setfield(L, -2, "at");
        return;
    }
    if (e->cause == SCRIPT_DUE) {
        set_bytes(L, "kind", BYTES_LIT("time"));
        lua_pushinteger(L, e->due_ms);
        lua_setfield(L, -2, "due");
        lua_pushinteger(L, e->missed);
        lua_setfield(L, -2, "missed");
        set_cursor(L, run, e->data);
        return;
    }
    if (e->cause == SCRIPT_LATER) {
        set_bytes(L, "kind", BYTES_LIT("later"));
        lua_pushinteger(L, e->due_ms);
        lua_setfield(L, -2, "due");
        return;
    }
    if (e->cause != SCRIPT_WRITTEN) set_bytes(L, "cause", bytes_str(causes[e->cause]));
    lua_pushstring(L, op_name(e->kind));
    lua_setfield(L, -2, "kind");
    set_bytes(L, "path", e->path);
    set_bytes(L, "data", e->data);
    set_bytes(L, "before", e->before);
}

static bool may_be_called(lua_State *L, const struct key *key)
{
    return key->str != NULL && key->str[0] != '_' && strcmp(key->str, "cancel") != 0 &&
           lua_type(L, -1) == LUA_TFUNCTION;
}

/* Pushes "; available functions: acquire, release" for the module on top, or "". */
static void push_functions(lua_State *L)
{
    const int module = lua_gettop(L);
    struct keys keys;

    keys_gather(L, module, &keys);
    lua_pushliteral(L, "");
    for (size_t i = 0; !keys.sequence && i < keys.count; i++) {
        const char *before = lua_rawlen(L, -1) == 0 ? "; available functions: " : ", ";

        key_push(L, &keys.at[i]);
        lua_rawget(L, module);
        const bool named = may_be_called(L, &keys.at[i]);
        lua_pop(L, 1);
        if (!named) continue;
        lua_pushstring(L, before);
        key_push(L, &keys.at[i]);
        lua_concat(L, 3);
    }
}

static void raise_no_function(lua_State *L, struct bytes name)
{
    text_push(L, name);
    const char *text = lua_tostring(L, -1);

    recipe_state_push_module(L);
    push_functions(L);
    fault_raise(L, ERR_NO_FUNCTION, "%s%s", text, lua_tostring(L, -1));
}

/* The arguments of an explained timer or migration replace fields of the event on top. */
static void override_event(lua_State *L, struct bytes args)
{
    const int event = lua_gettop(L);

    value_push(L, args);
    for (lua_pushnil(L); lua_istable(L, event + 1) && sandbox_next(L, event + 1) != 0;) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        lua_rawset(L, event);
    }
    lua_settop(L, event);
}

/* The two arguments after `tx`. The function's name is at the index `name`. */
static void push_arguments(lua_State *L, const struct host_call *c, int name)
{
    const struct script_event *event = c->call->event;

    if (event != NULL && event->cause == SCRIPT_LATER) {
        value_push(L, event->data);
        push_event(L, c->run, event);
        return;
    }
    if (event != NULL) push_event(L, c->run, event);
    else value_push_arguments(L, c->call->args);
    if (event != NULL && c->call->args.len > 0) override_event(L, c->call->args);
    lua_pushvalue(L, name);
}

static int run_protected(lua_State *L)
{
    enum { AT_NAME = 2, AT_MODULE, AT_FUNCTION, AT_TX, AT_ARGS }; /* on the stack */
    const struct host_call *c = lua_touserdata(L, 1);
    const struct script_call *call = c->call;

    lua_settop(L, 1);
    text_push(L, call->function);
    recipe_state_push_module(L);
    if (call->cancel) lua_pushliteral(L, "cancel");
    else lua_pushvalue(L, AT_NAME);
    if (lua_rawget(L, AT_MODULE) != LUA_TFUNCTION && !grants_replace_by_supplied(L, c->run)) {
        if (call->event != NULL) {
            text_push(L, call->recipe);
            text_push(L, call->function);
            fault_raise(L, ERR_NO_FUNCTION,
                        "no such function: %s. A timer or trigger still calls this "
                        "function, so deploy a version of the recipe that defines it. To "
                        "discard failed timers instead, run `tidelock delete --recursive "
                        "/tidelock/later/%s.retry`",
                        lua_tostring(L, -1), lua_tostring(L, -2));
        }
        if (!call->cancel) raise_no_function(L, call->function);
        lua_pushnil(L);
        take_result(L, c);
        return 0;
    }
    tx_object_push(L, c->run);
    push_arguments(L, c, AT_NAME);
    c->run->tx->overdraft = c->run->host->inherited;
    about_check_args(L, c->run, AT_ARGS);
    sandbox_call_recipe(L, 3, 2);
    refuse_failure_idiom(L, call);
    grants_check_result(L, c->run, lua_gettop(L));
    take_result(L, c);
    return 0;
}

/* What ends over budget counts in full: memory and time cost as much as fuel does. */
uint64_t fuel_spent(const struct sandbox *b, uint64_t fuel_first)
{
    const bool over = b->over != SANDBOX_WITHIN && b->over != SANDBOX_PUT_OFF;

    if (over || b->fuel == 0) return fuel_first;
    return b->fuel < fuel_first ? fuel_first - b->fuel : 0;
}

/* What the system does for large recipes is the turn's, not the run's. */
static uint64_t pages_fuel(const struct recipe_state *s)
{
    enum { FREE_BYTES = 64 << 10 };
    /* Each run compares the sources with those that its state was compiled from. */
    const size_t compared = (s->built_in == NULL ? s->source.len : 0) + s->libraries.len;

    return (s->sandbox.heap.shelf.is_frozen ? HOST_PAGES_FUEL : 0) +
           (compared > FREE_BYTES ? compared / HOST_SOURCE_BYTES_OF_FUEL : 0);
}

/* A function that a recipe called waits: its error value says so. */
static bool waits_inside(lua_State *L, const struct host_call *c)
{
    return !c->call->cancel && tx_object_is_wait(L, -1);
}

/* Of a recipe inside of another: the inner one's first. */
static void join_stack(struct buf *all, const struct buf *stack)
{
    if (all->len > 0 && stack->len > 0) buf_put_bytes_raw(all, BYTES_LIT(" < "));
    buf_put_bytes_raw(all, buf_bytes(stack));
}

/* All runs that one asks for add up, event functions too. */
static void begin_profile(struct lua_host *h, struct sandbox *b, struct script_steps *steps)
{
    if (steps->lines == NULL) buf_clear(&h->lines);
    steps->lines = &h->lines;
    profile_begin(&h->profile, &h->lines);
    sandbox_profile(b, &h->profile);
}

static void note_source(struct buf *sources, struct bytes name)
{
    if (!script_names_have(buf_bytes(sources), name)) buf_put_bytes(sources, name);
}

/* The resolver keeps these recipes' versions for as long as the call waits. */
static void note_sources(const struct host_frame *f, bool is_inner)
{
    struct reader libraries = reader_of(buf_bytes(&f->state->libraries));
    struct buf *sources = f->run.call->sources;

    if (sources == NULL) return;
    if (is_inner) note_source(sources, f->run.call->recipe);
    while (reader_left(&libraries) > 0) {
        note_source(sources, read_bytes(&libraries, SIZE_MAX));
        (void) read_bytes(&libraries, SIZE_MAX);
    }
}

/* A writer has not called the function that exceeded its budget, and would not know it. */
static void name_trigger(const struct sandbox *b, const struct script_call *call,
                         struct script_result *out)
{
    if (call->event == NULL || b->over == SANDBOX_WITHIN || b->over == SANDBOX_PUT_OFF) return;
    buf_printf(&out->message, ". The function is the trigger %.*s.%.*s", (int) call->recipe.len,
               (const char *) call->recipe.ptr, (int) call->function.len,
               (const char *) call->function.ptr);
}

enum sandbox_over run_frame(struct host_frame *f, struct script_result *out,
                            const struct sandbox *around)
{
    struct host_call c = { .run = &f->run, .call = f->run.call, .out = out };
    struct sandbox *b = &f->state->sandbox;
    enum sandbox_over over;
    uint64_t fuel_first;
    int status;

    sandbox_timing_begin(&f->run.host->budget);
    if (around == NULL) {
        sandbox_refill(b);
        sandbox_limit(b, c.call->fuel_max);
        if (c.call->steps != NULL && host_visibility(&f->run) != HOST_SHOWS_NOTHING) {
            begin_profile(f->run.host, b, c.call->steps);
        }
    } else {
        sandbox_share(b, around);
    }
    f->run.waits = f->run.far_known = f->run.uses_steps = false;
    grants_reset(f);
    note_sources(f, around != NULL);
    f->state->running = true;
    fuel_first = b->fuel;
    status = sandbox_call(b, run_protected, &c);
    sandbox_profile_end(b); /* what becomes of an error is no line's */
    if (status != LUA_OK) {
        if (b->over == SANDBOX_WITHIN && waits_inside(b->lua, &c)) {
            out->outcome = SCRIPT_WAIT;
        } else {
            join_stack(&f->run.host->stack, &b->stack);
            end_with_error_value(f->state, out);
            name_trigger(b, c.call, out);
        }
    }
    grants_end(f, out);
    if (f->run.host->checks_outcomes) about_check_outcome(f->state, c.call, out);
    out->fuel = fuel_spent(b, fuel_first) + f->state->load_fuel + pages_fuel(f->state);
    f->state->load_fuel = 0;
    f->state->running = false;
    over = b->over;
    const uint64_t fuel_left = fuel_first - fuel_spent(b, fuel_first);

    recipe_state_settle(f->state);
    out->fuel += sandbox_timing_end(&f->run.host->budget, out->fuel, fuel_left);
    return over;
}

/* --- a run inside of another --- */

static struct host_frame *frame_around(struct lua_host *h)
{
    return &h->frames[h->depth - 1];
}

static bool is_under_way(const struct lua_host *h, struct bytes recipe)
{
    for (int i = 0; i < h->depth; i++) {
        if (bytes_equal(h->frames[i].run.call->recipe, recipe)) return true;
    }
    return false;
}

/* Its transaction stands on the one around it, so that one that fails leaves nothing. */
static void begin_inside(struct host_frame *f, struct tx *around)
{
    if (f->tx_open) tx_fini(&f->tx);
    tx_begin_inside(&f->tx, around);
    f->tx_open = true;
    f->run.tx = &f->tx;
}

/* Argument 2 of tx:call(); fills f->call. */
static void read_name(lua_State *L, struct lua_host *h, struct host_frame *f)
{
    struct bytes recipe, function, name;
    size_t len;
    const char *text = lua_tolstring(L, 2, &len);

    buf_clear(&f->name);
    buf_put(&f->name, text, len);
    name = buf_bytes(&f->name);
    if (!host_split(name, &recipe, &function)) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:call: the function name must have the form RECIPE.FUNCTION");
    }
    if ((!host_name_is_legal(function) || function.ptr[0] == '_') &&
        !grants_name_is_supplied(function)) {
        fault_raise(L, ERR_NO_FUNCTION, "%s: %s", text, error_text(ERR_NO_FUNCTION));
    }
    if (is_under_way(h, recipe)) {
        fault_raise(L, ERR_SCRIPT_FAILED, "%s: recipes call each other in a cycle; "
                                          "tx:call cannot call a recipe that is already "
                                          "running", text);
    }
    f->call = *frame_around(h)->run.call;
    f->call.recipe = recipe;
    f->call.function = function;
    f->call.event = NULL; /* that is for the function that watches */
    f->call.cancel = false;
}

static void enter_or_raise(lua_State *L, struct host_frame *f, const struct recipe_source *source)
{
    if (host_enter(f, source, &f->out) == OWNER_RUNS) return;
    lua_pushnil(L);
    fault_raise_again(L, f->out.code, buf_bytes(&f->out.message));
}

/* Enters the scope of the recipe's owner last, because nothing may raise inside that scope. */
static void find_state(lua_State *L, struct lua_host *h, struct host_frame *f)
{
    struct recipe_source source;

    if (f->call.began != 0) sandbox_check_stall(L); /* the search may load a version too */
    f->call.began = host_sources_zxid(h, f->run.tx, &f->call);
    if (!host_find_source(h, f->run.tx, &f->call, &f->run.name, &source)) {
        fault_raise(L, ERR_NO_RECIPE, "%s: %s", lua_tostring(L, 2),
                    error_text(ERR_NO_RECIPE));
    }
    h->from.tx = f->run.tx;
    h->from.began = f->call.began;
    h->from.level = f->call.level;
    if (!recipe_state_is_ready(h, f->call.recipe, source.text)) {
        enter_or_raise(L, f, &source); /* the load's cost and errors are only for its callers */
        host_leave(f, &f->out);
        sandbox_charge(L, source.text.len);
        sandbox_check_stall(L); /* each load has its own time limit, so the caller's must run too */
    }
    f->state = recipe_state_for(h, f->call.recipe, source.text, &f->out);
    if (f->state == NULL) {
        sandbox_charge(L, h->failed_load_fuel);
        lua_pushnil(L);
        fault_raise_again(L, f->out.code, buf_bytes(&f->out.message));
    }
    sandbox_charge(L, f->state->load_fuel + pages_fuel(f->state));
    f->state->load_fuel = 0;
    enter_or_raise(L, f, &source);
    /* Only a caller with permission may be held, because that can add to the migration's queue. */
    if (!source.shipped && host_is_held(h, f->state, &f->call, f->run.tx)) {
        host_leave(f, &f->out);
        fault_raise(L, ERR_BUSY, "%s: " HOST_MIGRATES, lua_tostring(L, 2));
    }
}

/* The outcome of the run inside, for the one that called it. */
static void end_inside(lua_State *L, struct host_frame *f, struct tx_run *run)
{
    struct script_result *out = &f->out;

    run->out->has_read_data |= out->has_read_data;
    if (out->outcome == SCRIPT_ERROR) {
        if (out->value.len > 0)
            value_push(L, buf_bytes(&out->value));
        else
            lua_pushnil(L);
        fault_raise_again(L, out->code, buf_bytes(&out->message));
    }
    const struct caller_position joined_at = caller_position(run->tx);

    if (!out->discards && tx_join(run->tx, &f->tx) != 0) {
        fault_raise(L, ERR_TOO_LARGE,
                    "%s: the called function's writes exceed the transaction size limit",
                    lua_tostring(L, 2));
    }
    if (!out->discards) caller_join(run->tx, &f->tx, joined_at);
    if (out->outcome == SCRIPT_WAIT) {
        run->out->discards = out->discards;
        buf_clear(&run->out->paths);
        buf_put_bytes_raw(&run->out->paths, buf_bytes(&out->paths));
        run->out->until_gone = out->until_gone;
        run->out->within_ms = out->within_ms;
        tx_object_push_wait(L);
        lua_error(L);
    }
    value_push(L, buf_bytes(&out->value));
}

void run_other(lua_State *L, struct tx_run *run)
{
    struct lua_host *h = run->host;
    struct host_frame *f = &h->frames[h->depth];
    enum sandbox_over over;

    if (h->depth == HOST_DEPTH_MAX) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "%s: recipe calls are nested deeper than %d levels",
                    lua_tostring(L, 2), HOST_DEPTH_MAX);
    }
    if (tx_ops_left(run->tx) == 0) {
        fault_raise(L, ERR_TOO_LARGE,
                    "tx:call: the transaction has too many operations; split the work "
                    "across several transactions");
    }
    read_name(L, h, f);
    buf_clear(&h->stack); /* of one that was caught */
    buf_clear(&f->args);
    value_encode(L, 3, &f->args);
    f->call.args = buf_bytes(&f->args);
    script_result_clear(&f->out);
    begin_inside(f, run->tx);
    find_state(L, h, f);
    h->depth++;
    over = run_frame(f, &f->out, sandbox_of(L));
    h->depth--;
    host_leave(f, &f->out);
    sandbox_settle(&f->state->sandbox, over, L);
    end_inside(L, f, run);
}
