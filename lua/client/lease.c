/* lease.c -- extends the lease of a claim, and enforces its handler's time limit, in the background.
 * While a handler of a blocking client runs, no other Lua code can. */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

#include "lua/client/module.h"

#define KEEPER "tidelock.lease_keeper"

enum { EXTENSIONS_PER_LEASE = 3 };

struct lease_keeper {
    tl_client *client;
    struct buf args;
    uint32_t pause_ms;
    _Atomic uint64_t handle; /* of the pause or the extension in progress */
    atomic_bool stopped;
    lua_State *handler; /* the rest is for a time limit */
    pthread_t thread;
    atomic_bool is_overdue;
    bool has_signal;
};

static _Thread_local struct lease_keeper *volatile limited;

static void on_pause_over(void *ctx, const tl_result *r);

/* A failure needs no handling: the claim's own watcher reports a loss. */
static void on_extended(void *ctx, const tl_result *r)
{
    struct lease_keeper *k = ctx;

    (void) r;
    if (!k->stopped) k->handle = tl_sleep_async(k->client, k->pause_ms, on_pause_over, k);
}

static void on_pause_over(void *ctx, const tl_result *r)
{
    struct lease_keeper *k = ctx;

    (void) r;
    if (k->stopped) return;
    k->handle = tl_call_async(k->client, "queue.extend", k->args.ptr, k->args.len, 0, NULL,
                              on_extended, k);
}

static void raise_overdue(lua_State *L, lua_Debug *unused)
{
    (void) unused;
    lua_sethook(L, NULL, 0, 0);
    luaL_error(L, "the handler exceeded its time limit");
}

/* Lua allows a signal handler to set a hook, but not another thread. */
static void on_signal(int number)
{
    (void) number;
    if (limited != NULL && limited->is_overdue)
        lua_sethook(limited->handler, raise_overdue, LUA_MASKRET | LUA_MASKCOUNT, 1);
}

static void ignore_result(void *ctx, const tl_result *r)
{
    (void) ctx;
    (void) r;
}

/* SIGURG is ignored by default, so a late one does no harm. It also ends a system call. */
static void on_overdue(void *ctx, const tl_result *r)
{
    struct lease_keeper *k = ctx;
    struct sigaction before;

    if (k->stopped || r->code != 0) return;
    k->is_overdue = true;
    (void) tl_call_async(k->client, "queue.retry", k->args.ptr, k->args.len, 0,
                         TL_UNGUARDED, ignore_result, NULL);
    k->has_signal = sigaction(SIGURG, NULL, &before) == 0 && before.sa_handler == SIG_DFL;
    if (k->has_signal) {
        (void) sigaction(SIGURG, &(struct sigaction){ .sa_handler = on_signal }, NULL);
        (void) pthread_kill(k->thread, SIGURG);
    }
    tl_interrupt(k->client);
}

/* -> whether the time limit was exceeded.
 * The first tl_cancel() waits for a running callback, which may start one more request. */
static int keeper_close(lua_State *L)
{
    struct lease_keeper *k = luaL_checkudata(L, 1, KEEPER);

    if (limited == k) limited = NULL;
    lua_getiuservalue(L, 1, 1);
    if (!atomic_exchange(&k->stopped, true) && client_open(L, -1) != NULL) {
        tl_cancel(k->client, k->handle);
        tl_cancel(k->client, k->handle);
    }
    if (k->has_signal) {
        k->has_signal = false;
        (void) signal(SIGURG, SIG_DFL);
        if (lua_gethook(L) == raise_overdue) lua_sethook(L, NULL, 0, 0);
    }
    buf_fini(&k->args);
    k->args = (struct buf){ 0 };
    lua_pushboolean(L, k->is_overdue);
    return 1;
}

static int keeper_new(lua_State *L, lua_Integer pause_ms, tl_done_fn after_pause)
{
    struct lease_keeper *k = lua_newuserdatauv(L, sizeof *k, 1);
    uint64_t none = 0;

    *k = (struct lease_keeper){ .pause_ms = pause_ms < TL_FOREVER ? (uint32_t) pause_ms
                                                                  : TL_FOREVER };
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1);
    luaL_setmetatable(L, KEEPER);
    codec_encode(L, 2, &k->args);
    k->client = client_open(L, 1);
    if (k->client == NULL) return 1;
    k->handler = L;
    k->thread = pthread_self();
    if (after_pause == on_overdue) limited = k;
    const uint64_t first = tl_sleep_async(k->client, k->pause_ms, after_pause, k);

    (void) atomic_compare_exchange_strong(&k->handle, &none,
                                          first); /* unless it is over already */
    return 1;
}

/* (client, arguments of queue.extend, lease_ms) -> a keeper with close() */
static int keep_lease(lua_State *L)
{
    return keeper_new(L, luaL_checkinteger(L, 3) / EXTENSIONS_PER_LEASE + 1, on_pause_over);
}

/* (blocking client, arguments of queue.retry, timeout_ms) -> a keeper with close() */
static int limit_time(lua_State *L)
{
    return keeper_new(L, luaL_checkinteger(L, 3), on_overdue);
}

void lease_setup(lua_State *L, int native)
{
    static const luaL_Reg methods[] = { { "close", keeper_close },
                                        { "__close", keeper_close },
                                        { "__gc", keeper_close },
                                        { NULL, NULL } };

    luaL_newmetatable(L, KEEPER);
    luaL_setfuncs(L, methods, 0);
    lua_pushvalue(L, -1);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
    lua_pushcfunction(L, keep_lease);
    lua_setfield(L, native, "keep_lease");
    lua_pushcfunction(L, limit_time);
    lua_setfield(L, native, "limit_time");
}
