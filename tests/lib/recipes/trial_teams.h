/* trial_teams.h -- users who own recipes and set timers, on top of trial_deploy.h. */
#ifndef TESTS_LIB_TRIAL_TEAMS_H
#define TESTS_LIB_TRIAL_TEAMS_H

#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

static inline uint64_t open_team(const char *name)
{
    const uint64_t team = trial_open_as(&t, 10000, trial_add_user(&t, bytes_str(name)));
    char path[80];

    snprintf(path, sizeof path, ACCESS_USERS "/%s", name);
    IS(write_node(WANT_SET, path, "allow own ${user}_* /${user}\nallow registry /groups"),
       0);
    return team;
}

static inline void write_recipe_as(uint64_t team, enum want_kind kind, const char *name,
                                   const char *source)
{
    struct request q = { .kind = REQUEST_WRITE, .single = true, .wants_count = 1 };
    struct buf wants = { 0 };
    char path[80];

    snprintf(path, sizeof path, SCRIPT_DIRECTORY "/%s", name);
    const struct want w = want(kind, path, source);

    want_encode(&wants, &w);
    q.wants = buf_bytes(&wants);
    IS(answer(trial_send(&t, team, &q))->code, 0);
    buf_fini(&wants);
}

static inline void put_as(uint64_t team, const char *name, const char *source)
{
    write_recipe_as(team, WANT_CREATE, name, source);
}

#define TIMERS                                                                             \
    "return { small = function(tx) tx:later(5000, '_f') end, _f = function() end,"         \
    "large = function(tx) tx:later(5000, '_f', ('x'):rep(3897)) end,"                      \
    "again = function(tx) tx:later(5000, 'again') end,"                                    \
    "join = function(tx) tx:call('registry.join', { path = '/groups/' .. tx.id, id = 'a'," \
    "  health_timeout = 5000 }) end }"

static inline void create_with_ttl(const char *path, uint64_t ttl_ms)
{
    struct want w = want(WANT_CREATE_AS, path, "");

    w.ttl_ms = ttl_ms;
    IS(answer(send_wants(&w, 1))->code, 0);
}

static inline uint64_t children_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n.children : 0;
}

/* The trigger runs when the timer of one of the team's groups does. */
static inline uint64_t open_team_with_groups(const char *trigger, int groups)
{
    const uint64_t pay = open_team("pay");

    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow own pay_* /pay\nallow registry /pay"),
       0);
    put_as(
        pay, "pay_a",
        formatted("return { on = { { path = '/pay/*/.health', react = '_f' } },"
                  "_f = function(tx, e) if tx.session == 0 and not e.data then %s end end,"
                  "join = function(tx) tx:call('registry.join', { path = '/pay/' .. tx.id,"
                  "  id = 'a', health_timeout = 5000 }) end }",
                  trigger));
    create("/pay", "");
    for (int i = 0; i < groups; i++) IS(answer(start_call(pay, "pay_a", "join"))->code, 0);
    return pay;
}

#endif
