/* trial_deploy.h -- helpers for tests of deployments and migrations, on top of trial_one.h. */
#ifndef TESTS_LIB_TRIAL_DEPLOY_H
#define TESTS_LIB_TRIAL_DEPLOY_H

#include "core/machine/migration_state.h"
#include "tests/lib/recipes/trial_one.h"

/* Starts a source whose module is `m`. Its migration to version 2 runs the Lua statements FIRST at
 * once and SECOND when /second exists. It then fails when /fail exists, and ends when /end does.
 * Each step uses most of a turn, so with t.rounds_max = 1 the test controls every stage. */
#define STAGED(FIRST, SECOND)                                                              \
    "local m = { on = { { version = 2, migrate = '_m' } } }\n"                             \
    "function m._m(tx, event)\n"                                                           \
    "  for _ = 1, 14000 do pcall(type, 0) end\n"                                           \
    "  local at = event.at or { stage = 0, count = 0 }\n"                                  \
    "  if at.stage == 0 then " FIRST " at.stage = 1\n"                                     \
    "  elseif at.stage == 1 and tx:exists('/second') then " SECOND " at.stage = 2\n"       \
    "  elseif tx:exists('/fail') then error('planned')\n"                                  \
    "  elseif tx:exists('/end') then return end\n"                                         \
    "  at.count = at.count + 1\n"                                                          \
    "  return at\n"                                                                        \
    "end\n"

/* "none" if there is no node. Valid until the next call. */
static inline const char *data(const char *path)
{
    static char text[2000];
    struct node n;

    if (!node_read(trial_view(&t), bytes_str(path), &n)) return "none";
    snprintf(text, sizeof text, "%.*s", (int) n.data.len,
             n.data.ptr == NULL ? "" : (const char *) n.data.ptr);
    return text;
}

static inline void create(const char *path, const char *text)
{
    IS(write_node(WANT_CREATE, path, text), 0);
}

static inline bool migrates(const char *name)
{
    return migration_is_on(trial_view(&t), bytes_str(name));
}

static inline void await_migration(const char *name)
{
    for (int i = 0; i < 200 && migrates(name); i++) trial_advance(&t, 1);
    OK(!migrates(name));
    trial_advance(&t, 1);
}

/* `how` is "/fail" or "/end". */
static inline void finish_migration(const char *name, const char *how)
{
    OK(migrates(name));
    create(how, "");
    await_migration(name);
    IS(write_node(WANT_DELETE, how, NULL), 0);
}

static inline size_t start_call(uint64_t of, const char *recipe, const char *function)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = BYTES_LIT("\xc0") };

    return trial_send(&t, of, &q);
}

/* The short string that a call returned, or the name of its error, or "waits". */
static inline const char *outcome(size_t call)
{
    static char text[40];
    const struct result *r = answer(call);

    if (r->code != 0) return r->code == 1 ? "waits" : error_name(r->code);
    if (r->value.len < 2) return "";
    snprintf(text, sizeof text, "%.*s", (int) r->value.len - 1,
             (const char *) r->value.ptr + 1);
    return text;
}

static inline bool message_has(size_t call, const char *part)
{
    const struct bytes message = answer(call)->message;
    char text[1000];

    snprintf(text, sizeof text, "%.*s", (int) message.len,
             message.ptr == NULL ? "" : (const char *) message.ptr);
    if (strstr(text, part) == NULL) printf("# the message is: %s\n", text);
    return strstr(text, part) != NULL;
}

/* Returns the handle of the result. */
static inline size_t send_one(enum want_kind kind, const char *path, const char *text)
{
    const struct want w = want(kind, path, text);

    return send_wants(&w, 1);
}

#endif
