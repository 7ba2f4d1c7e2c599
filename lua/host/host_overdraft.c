/* host_overdraft.c -- the functions of the built-in recipes that consume, release, expire or mark
 * down, and need space for it. They run with an overdraft (core/tree/overdraft.h). So does every
 * waiting call of a built-in recipe once its turn has come: see tx:leave() in lua/api/line.c. */
#include "lua/host/host_inside.h"

#define NAME(text)                                                                         \
    {                                                                                      \
        (const uint8_t *) text, sizeof(text) - 1                                           \
    }
static const struct finisher {
    struct bytes recipe, function;
    enum overdraft overdraft;
    const char *unless; /* an argument with which the call stores new data, or NULL */
} FINISHERS[] = {
    { NAME("barrier"), NAME("leave"), OVERDRAFT_ALL, NULL },
    { NAME("config"), NAME("await"), OVERDRAFT_ALL,
      NULL }, /* a reader stores the version of a plain write */
    { NAME("config"), NAME("get"), OVERDRAFT_ALL, NULL },
    { NAME("config"), NAME("get_all"), OVERDRAFT_ALL, NULL },
    { NAME("config"), NAME("get_many"), OVERDRAFT_ALL, NULL },
    { NAME("config"), NAME("watch"), OVERDRAFT_ALL, NULL },
    { NAME("counter"), NAME("add"), OVERDRAFT_DATA, NULL },
    { NAME("election"), NAME("transfer"), OVERDRAFT_ALL, NULL },
    { NAME("id"), NAME("next"), OVERDRAFT_DATA, NULL },
    { NAME("latch"), NAME("count_down"), OVERDRAFT_ALL, NULL },
    { NAME("limiter"), NAME("take"), OVERDRAFT_DATA, NULL },
    { NAME("queue"), NAME("claim"), OVERDRAFT_ALL, NULL },
    { NAME("queue"), NAME("give_back"), OVERDRAFT_ALL, NULL },
    { NAME("queue"), NAME("requeue"), OVERDRAFT_ALL, NULL },
    { NAME("queue"), NAME("retry"), OVERDRAFT_ALL, NULL },
    { NAME("queue"), NAME("take"), OVERDRAFT_ALL, NULL },
    { NAME("registry"), NAME("_check_health"), OVERDRAFT_ALL, NULL },
    { NAME("registry"), NAME("changes"), OVERDRAFT_ALL, NULL },
    { NAME("registry"), NAME("heartbeat"), OVERDRAFT_ALL, NULL },
    { NAME("registry"), NAME("leave"), OVERDRAFT_ALL, NULL },
    { NAME("registry"), NAME("update"), OVERDRAFT_ALL, "data" },
    { NAME("rwlock"), NAME("downgrade"), OVERDRAFT_ALL, NULL },
    { NAME("rwlock"), NAME("upgrade"), OVERDRAFT_ALL, NULL },
};

static bool has_argument(lua_State *L, int args, const char *name)
{
    if (name == NULL || !lua_istable(L, args)) return false;
    const bool found = lua_getfield(L, args, name) != LUA_TNIL;

    lua_pop(L, 1);
    return found;
}

enum overdraft host_overdraft(lua_State *L, const struct tx_run *run, int args)
{
    const struct script_call *call = run->call;

    if (run->host->inherited != OVERDRAFT_NONE) return run->host->inherited;
    if (!run->is_built_in || call->cancel) return OVERDRAFT_NONE;
    for (size_t i = 0; i < sizeof FINISHERS / sizeof *FINISHERS; i++) {
        const struct finisher *f = &FINISHERS[i];

        if (bytes_equal(call->recipe, f->recipe) &&
            bytes_equal(call->function, f->function))
            return has_argument(L, args, f->unless) ? OVERDRAFT_NONE : f->overdraft;
    }
    return OVERDRAFT_NONE;
}
