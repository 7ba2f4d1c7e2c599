/* t_recipe_events.c -- functions bound to paths judge and follow what is written there.
 *
 * Method: lua/trial/trial.h, a whole server in memory; `put` stores a recipe as any client
 * does. */
#include <stdio.h>

#include "tests/lib/recipes/trial_one.h"

static int put(const char *name, const char *body)
{
    char source[1200];

    snprintf(source, sizeof source, "local r = {} %s return r", body);
    return put_source(name, source);
}

static size_t call(const char *recipe, const char *function)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = BYTES_LIT("\xc0") };

    return trial_send(&t, session, &q);
}

static const char *data_of(const char *path)
{
    static char text[200];
    struct node n;

    if (!node_read(trial_view(&t), bytes_str(path), &n)) return "(none)";
    snprintf(text, sizeof text, "%.*s", (int) n.data.len, (const char *) n.data.ptr);
    return text;
}

static bool says(size_t handle, const char *part)
{
    const struct bytes m = answer(handle)->message;

    if (memmem(m.ptr, m.len, part, strlen(part)) != NULL) return true;
    printf("# \"%s\" is not in \"%.*s\"\n", part, (int) m.len, (const char *) m.ptr);
    return false;
}

#define NUMBERS_ONLY                                                                       \
    "r.on = { { path = '/config/*', validate = '_check' } } "                              \
    "function r._check(tx, e) if e.kind ~= 'delete' and not tonumber(e.data) then "        \
    "tx:fail('not_a_number', e.path .. ' must be a number', { got = e.data }) end end "

static void what_does_not_validate_never_lands(void)
{
    begin();
    IS(write_node(WANT_CREATE, "/config/a", "x"), 0);
    IS(put("guard", NUMBERS_ONLY), 0);
    const struct want w = want(WANT_SET, "/config/a", "hello");
    size_t bad = send_wants(&w, 1);
    IS(answer(bad)->code, ERR_REFUSED);
    OK(says(bad, "not_a_number: /config/a must be a number"));
    OK(answer(bad)->value.len > 20);
    STR(data_of("/config/a"), "x");
    IS(write_node(WANT_SET, "/config/a", "7"), 0);
    IS(write_node(WANT_CREATE, "/config/b/c", "free"), ERR_REFUSED); /* its parent is null */
    IS(write_node(WANT_CREATE, "/config/b", "1"), 0);
    IS(write_node(WANT_CREATE, "/config/b/c", "free"), 0);
    IS(write_node(WANT_CREATE, "/other", "free"), 0);
    IS(write_node(WANT_DELETE, "/config/a", NULL), 0);
    end();
}

static void all_of_a_multi_or_none(void)
{
    begin();
    IS(put("guard", NUMBERS_ONLY), 0);
    const struct want list[] = { want(WANT_CREATE, "/x", "1"),
                                 want(WANT_CREATE, "/config", NULL),
                                 want(WANT_CREATE, "/config/a", "no") };
    IS(answer(send_wants(list, 3))->code, ERR_REFUSED);
    STR(data_of("/x"), "(none)");
    end();
}

static void recipes_are_judged_too(void)
{
    begin();
    IS(put("guard", NUMBERS_ONLY), 0);
    IS(put("w", "function r.bad(tx) tx:create('/config/a', 'x', { parents = true }) end "
                "function r.good(tx) tx:create('/config/a', '5', { parents = true }) "
                "return 'mine' end "
                "function r.wait(tx) tx:create('/config/z', 'x', { parents = true }) "
                "return tx:wait('/none') end"), 0);
    IS(answer(call("w", "bad"))->code, ERR_REFUSED);
    size_t good = call("w", "good");
    IS(answer(good)->code, 0);
    OK(bytes_equal(answer(good)->value, BYTES_LIT("\xa4mine")));
    STR(data_of("/config/a"), "5");
    IS(answer(call("w", "wait"))->code, ERR_REFUSED);
    end();
}

static void what_is_only_proposed_is_judged_and_followed_by_nobody(void)
{
    begin();
    IS(put("guard", NUMBERS_ONLY), 0);
    IS(put("audit", "r.on = { { path = '/config/*', react = 'f' } } "
                    "function r.f(tx) tx:create('/mark') end"), 0);
    IS(put("w", "function r.bad(tx) pcall(tx.validate, tx, '/config/a', 'x') return 1 end "
                "function r.good(tx) tx:validate('/config/a', '5') return 1 end "
                "function r.inside(tx) return tx:call('w2.bad') end"), 0);
    IS(put("w2", "function r.bad(tx) tx:validate('/config/a', 'x') end"), 0);
    size_t bad = call("w", "bad");
    IS(answer(bad)->code, ERR_REFUSED);
    OK(says(bad, "not_a_number: /config/a must be a number"));
    IS(answer(call("w", "inside"))->code, ERR_REFUSED);
    IS(answer(call("w", "good"))->code, 0);
    STR(data_of("/config/a"), "(none)");
    STR(data_of("/mark"), "(none)");
    end();
}

static void one_that_judges_cannot_write(void)
{
    begin();
    IS(put("g", "r.on = { { path = '/a', validate = 'f' } } "
                "function r.f(tx) tx:create('/mark') end"), 0);
    IS(write_node(WANT_CREATE, "/a", ""), ERR_READ_ONLY);
    STR(data_of("/mark"), "(none)");
    IS(write_node(WANT_CREATE, "/b", ""), 0);
    end();
}

static void one_that_reacts_writes_in_the_same_transaction(void)
{
    begin();
    IS(put("audit", "r.on = { { path = '/c/**', react = 'note' } } "
                    "function r.note(tx, e) tx:create('/log/', e.kind .. ' ' .. e.path .. "
                    "' ' .. tostring(e.before) .. ' ' .. tostring(e.data), "
                    "{ sequential = true, parents = true }) end"), 0);
    IS(write_node(WANT_CREATE, "/c/d", "1"), 0); /* /c itself is not below */
    IS(write_node(WANT_SET, "/c/d", "2"), 0);
    IS(write_node(WANT_DELETE, "/c/d", NULL), 0);
    STR(data_of("/log/0000000000"), "create /c/d nil 1");
    STR(data_of("/log/0000000001"), "set /c/d 1 2");
    STR(data_of("/log/0000000002"), "delete /c/d 2 nil");
    STR(data_of("/log/0000000003"), "(none)");
    end();
}

static void functions_that_wake_each_other_end(void)
{
    begin();
    IS(put("loop", "r.on = { { path = '/a/*', react = 'f' } } "
                   "function r.f(tx, e) tx:create('/a/', nil, { sequential = true }) end"), 0);
    IS(write_node(WANT_CREATE, "/a", ""), 0);
    const struct want w = want(WANT_CREATE, "/a/x", "");
    size_t handle = send_wants(&w, 1);
    IS(answer(handle)->code, ERR_OVER_BUDGET);
    OK(says(handle, "one write caused too many trigger runs"));
    STR(data_of("/a/x"), "(none)");
    end();
}

static void all_runs_of_a_write_live_on_one_budget(void)
{
    begin();
    IS(put("slow", "r.on = { { path = '/a/*', validate = 'f' } } "
                   "function r.f(tx, e) for i = 1, 400000 do end end"), 0);
    IS(write_node(WANT_CREATE, "/a", ""), 0);
    struct want list[8];
    char paths[8][8];
    for (int i = 0; i < 8; i++) {
        snprintf(paths[i], sizeof paths[i], "/a/%d", i);
        list[i] = want(WANT_CREATE, paths[i], "");
    }
    IS(answer(send_wants(list, 2))->code, 0);
    IS(answer(send_wants(list + 2, 6))->code, ERR_OVER_BUDGET);
    STR(data_of("/a/2"), "(none)");
    end();
}

static void a_write_compiles_a_limited_amount_of_source_and_its_retry_continues(void)
{
    struct buf source = { 0 };

    begin();
    buf_put_text(&source, "return { on = { { path = '/a', validate = 'f' } }, f = function() end } --");
    while (source.len < 700000) buf_put_text(&source, "0123456789");
    buf_put_u8(&source, 0);
    for (char name[] = "r1"; name[1] <= '5'; name[1]++) IS(put_source(name, (char *) source.ptr), 0);
    IS(write_node(WANT_CREATE, "/a", ""), ERR_OVER_BUDGET);
    IS(write_node(WANT_CREATE, "/a", ""), 0);
    buf_fini(&source);
    end();
}

static void bindings_come_and_go_with_the_recipe(void)
{
    begin();
    IS(put("guard", NUMBERS_ONLY), 0);
    IS(write_node(WANT_CREATE, "/config/a", "x"), ERR_REFUSED);
    IS(put("guard", "function r.f() end"), 0);
    STR(data_of("/tidelock/events/guard"), "(none)");
    IS(write_node(WANT_CREATE, "/config/a", "x"), 0);
    IS(put("guard", NUMBERS_ONLY), 0);
    trial_new_leader(&t);
    IS(write_node(WANT_SET, "/config/a", "y"), ERR_REFUSED);
    IS(write_node(WANT_DELETE, "/tidelock/recipes/guard", NULL), 0);
    IS(write_node(WANT_SET, "/config/a", "y"), 0);
    end();
}

static void a_binding_that_makes_no_sense_is_refused(void)
{
    static const char *const bad[] = {
        "r.on = 5", "r.on = { 5 }", "r.on = { {} }",
        "r.on = { path = '/a', validate = 'f' }", /* a list is wanted */
        "r.on = { { path = '/a', validate = 'f' }, more = {} }",
        "r.on = { { path = '/a', validate = 'f', on = 'create' } }",
        "r.on = { { path = '/a' } }",
        "r.on = { { path = '/a', validate = 'none' } }",
        "r.on = { { path = '/a', validate = 'f', react = 'f' } }",
        "r.on = { { path = 'a', validate = 'f' } }",
        "r.on = { { path = '/', validate = 'f' } }",
        "r.on = { { path = '/tidelock/x', validate = 'f' } }",
        "r.on = { { path = '/a*', validate = 'f' } }",
        "r.on = { { path = '/**/a', validate = 'f' } }",
        "r.on = { { path = '/*a/b', validate = 'f' } }",
        "r.on = {} for i = 1, 17 do r.on[i] = { path = '/a', react = 'f' } end",
    };
    char body[200];

    begin();
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        snprintf(body, sizeof body, "function r.f() end %s", bad[i]);
        IS(put("r", body), ERR_SCRIPT_FAILED);
    }
    IS(put("r", "function r.f() end r.on = {}"), 0);
    IS(put("r", "function r.f() end r.on = { { path = '/*/b/**', react = 'f' } }"), 0);
    end();
}

static void patterns_fit_part_by_part(void)
{
    static const struct {
        const char *pattern, *path;
        bool fits;
    } cases[] = {
        { "/a", "/a", true },         { "/a", "/ab", false },       { "/a", "/a/b", false },
        { "/a/*", "/a/b", true },     { "/a/*", "/a", false },      { "/a/*", "/a/b/c", false },
        { "/a/**", "/a/b/c", true },  { "/a/**", "/a/b", true },    { "/a/**", "/a", false },
        { "/*", "/z", true },         { "/*/b", "/z/b", true },     { "/*/b", "/z/c", false },
        { "/**", "/z/y/x", true },    { "/a/*/c", "/a/b/c", true }, { "/a/*/c", "/a/b", false },
        { "/a/*", "/a/.b", false },   { "/**", "/a/.b", false },    { "/a/**", "/a/b/.c/d", false },
        { "/a/.b", "/a/.b", true },   { "/a/.b/*", "/a/.b/c", true }, { "/a/.b/**", "/a/.b/.c", false },
        { "/*/c", "/.a/c", false },   { "/*", "/a.b", true },
    };
    char body[200];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin();
        IS(write_node(WANT_CREATE, cases[i].path, "old"), 0);
        snprintf(body, sizeof body,
                 "r.on = { { path = '%s', validate = 'f' } } function r.f() error('no') end",
                 cases[i].pattern);
        IS(put("r", body), 0);
        if ((write_node(WANT_SET, cases[i].path, "new") != 0) != cases[i].fits) {
            printf("# %s on %s\n", cases[i].pattern, cases[i].path);
            OK(false);
        }
        end();
    }
}

/* --- nodes that go by themselves --- */

#define NOTES                                                                              \
    "r.on = { { path = '/live/**', react = '_note' } } "                                   \
    "function r._note(tx, e) tx:create('/log/', e.kind .. ' ' .. e.path .. ' ' .. "        \
    "tostring(e.before) .. ' ' .. tostring(e.cause), "                                     \
    "{ sequential = true, parents = true }) end "

/* Nodes below /live, by each kind of life, and one to write to by hand. */
#define OWNER                                                                              \
    "function r.own(tx) "                                                                  \
    "tx:create('/live/a', '1', { ephemeral = true, parents = true }) "                     \
    "tx:create('/live/b', '2', { ephemeral = true }) end "                                 \
    "function r.own_many(tx) for i = 10, 49 do "                                           \
    "tx:create('/live/' .. i, '', { ephemeral = true, parents = true }) end end "          \
    "function r.hold(tx) tx:create('/live/h', '3', { ephemeral = true, parents = true, "   \
    "linger = 1000 }) end "                                                                \
    "function r.brief(tx) tx:create('/live/t', '4', { ttl = 500, parents = true }) end "   \
    "function r.box(tx) tx:create('/live/box', '5', { container = true, parents = true }) " \
    "tx:create('/live/box/in', '6', { ephemeral = true }) end "

static uint64_t zxid_of(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n.czxid : 0;
}

static uint64_t children_changed_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n.pzxid : 0;
}

static void expire(void)
{
    trial_vanish(&t, session);
    trial_advance(&t, 20000);
}

static void begin_with(const char *function)
{
    begin();
    IS(put("owner", OWNER), 0);
    IS(answer(call("owner", function))->code, 0);
}

static void who_reacts_hears_of_a_session_that_expires(void)
{
    begin_with("own");
    IS(put("notes", NOTES), 0);
    expire();
    STR(data_of("/live/a"), "(none)");
    STR(data_of("/log/0000000000"), "delete /live/a 1 expired");
    STR(data_of("/log/0000000001"), "delete /live/b 2 expired");
    STR(data_of("/log/0000000002"), "(none)");
    IS(zxid_of("/log/0000000001"), children_changed_at("/live")); /* one transaction */
    end();
}

static void who_reacts_hears_of_a_session_that_is_closed(void)
{
    begin_with("own");
    IS(put("notes", NOTES), 0);
    trial_end(&t, session);
    STR(data_of("/log/0000000000"), "delete /live/a 1 closed");
    end();
}

static void who_reacts_hears_of_a_name_that_lingers(void)
{
    begin_with("hold");
    IS(put("notes", NOTES), 0);
    expire();
    STR(data_of("/log/0000000000"), "delete /live/h 3 expired");
    STR(data_of("/log/0000000001"), "create /live/h 3 expired");
    STR(data_of("/log/0000000002"), "delete /live/h nil ttl");
    end();
}

static void who_reacts_hears_of_a_ttl_and_of_containers(void)
{
    begin_with("brief");
    IS(put("notes", NOTES), 0);
    trial_advance(&t, 1000);
    STR(data_of("/log/0000000000"), "delete /live/t 4 ttl");
    IS(answer(call("owner", "box"))->code, 0);
    expire();
    STR(data_of("/log/0000000003"), "delete /live/box/in 6 expired");
    STR(data_of("/log/0000000004"), "delete /live/box 5 emptied");
    end();
}

static void nobody_refuses_the_end_of_a_session(void)
{
    begin_with("own");
    IS(put("no", "r.on = { { path = '/live/**', validate = 'f' } } "
                 "function r.f() error('no') end"), 0);
    IS(write_node(WANT_SET, "/live/a", "x"), ERR_SCRIPT_FAILED);
    expire();
    STR(data_of("/live/a"), "(none)");
    end();
}

/* What a write brings with it is a part of the write: a container that would go is judged. */
static void a_write_that_empties_a_container_is_judged(void)
{
    begin_with("box");
    IS(put("keep", "r.on = { { path = '/live/*', validate = 'f' } } "
                   "function r.f(tx, e) if e.cause == 'emptied' then error('kept') end end"), 0);
    IS(write_node(WANT_DELETE, "/live/box/in", NULL), ERR_SCRIPT_FAILED);
    STR(data_of("/live/box/in"), "6");
    expire();
    STR(data_of("/live/box"), "(none)");
    end();
}

static void one_that_fails_at_an_end_loses_what_it_wrote_and_no_more(void)
{
    begin_with("own");
    IS(put("bad", "r.on = { { path = '/live/a', react = 'f' } } "
                  "function r.f(tx) tx:create('/half', '') error('no') end"), 0);
    IS(put("judged", "r.on = { { path = '/live/a', react = 'f' }, "
                     "{ path = '/never', validate = 'g' } } "
                     "function r.f(tx) tx:create('/other', '') tx:create('/never', '') end "
                     "function r.g() error('never') end"), 0);
    IS(put("loop", "r.on = { { path = '/live/a', react = 'f' }, { path = '/x/*', react = 'f' } } "
                   "function r.f(tx) tx:create('/x/', '', { sequential = true, "
                   "parents = true }) end"), 0);
    IS(put("notes", NOTES), 0);
    expire();
    STR(data_of("/live/a"), "(none)");
    STR(data_of("/half"), "(none)");
    STR(data_of("/other"), "(none)");
    STR(data_of("/x"), "(none)");
    STR(data_of("/log/0000000001"), "delete /live/b 2 expired");
    end();
}

static const struct host_stats *stats_of(const char *name)
{
    static struct host_stats stats;

    for (size_t i = 0; host_stats(t.host, i, &stats); i++) {
        if (bytes_equal(stats.name, bytes_str(name))) return &stats;
    }
    stats = (struct host_stats){ 0 };
    return &stats;
}

static bool error_says(const char *name, const char *part)
{
    const struct bytes error = stats_of(name)->last_error;

    if (memmem(error.ptr, error.len, part, strlen(part)) != NULL) return true;
    printf("# \"%s\" is not in \"%.*s\"\n", part, (int) error.len, (const char *) error.ptr);
    return false;
}

static void what_is_lost_is_counted_and_told_until_it_is_mended(void)
{
    begin_with("own");
    IS(put("judged", "r.on = { { path = '/live/a', react = 'f' } } "
                     "function r.f(tx) tx:create('/never', '') end "), 0);
    IS(put("judge", "r.on = { { path = '/never', validate = 'g' } } "
                    "function r.g() error('never') end"), 0);
    expire();
    IS(stats_of("judged.f")->errors, 1);
    OK(error_says("judged.f", "the function's writes were rolled back: judge:1: never"));
    OK(error_says("judge.g", "judge:1: never"));
    IS(put("judge", "r.on = { { path = '/never', validate = 'g' } } function r.g() end"), 0);
    IS(write_node(WANT_CREATE, "/never", ""), 0);
    IS(stats_of("judge.g")->last_error.len, 0);
    end();
}

static void a_call_whose_writes_are_refused_has_failed(void)
{
    begin();
    IS(put("judge", "r.on = { { path = '/a', validate = 'g' } } "
                    "function r.g() error('never') end "), 0);
    IS(put("writer", "function r.f(tx) tx:create('/a', '') return 1 end "), 0);
    IS(answer(call("writer", "f"))->code, ERR_SCRIPT_FAILED);
    IS(stats_of("writer.f")->errors, 1);
    end();
}

/* 40 nodes of 100,000 instructions each are more than one budget: the session ends in parts,
 * and nobody who looks in between finds it alive. */
static void a_session_ends_in_parts_when_its_functions_cost_much(void)
{
    begin_with("own_many");
    IS(put("slow", NOTES "local note = r._note function r._note(tx, e) "
                         "for i = 1, 100000 do end note(tx, e) end"), 0);
    expire();
    STR(data_of("/live/49"), "(none)");
    STR(data_of("/log/0000000039"), "delete /live/49  expired");
    OK(zxid_of("/log/0000000039") > zxid_of("/log/0000000000"));
    end();
}

/* One budget pays for 20 runs. */
static void a_turn_does_not_repeat_the_costly_triggers_of_a_session_end(void)
{
    begin_with("own_many");
    IS(put("slow", "r.on = { { path = '/live/*', react = 'f' } } "
                   "function r.f() for i = 1, 100000 do end end"), 0);
    t.rounds_max = 1;
    uint64_t runs = trial_runs(&t);

    trial_vanish(&t, session);
    for (int ms = 0; ms < 20000; ms += 10) {
        trial_advance(&t, 10);
        if (trial_runs(&t) != runs) OK(trial_runs(&t) - runs <= 21);
        runs = trial_runs(&t);
    }
    STR(data_of("/live/49"), "(none)");
    end();
}

/* 3500 nodes with long names are more than a batch holds, before anybody follows them. */
static void a_giant_session_is_followed_to_its_last_node(void)
{
    begin();
    IS(put("owner", "function r.own(tx) for i = 1, 500 do tx:create('/live/' .. "
                    "('x'):rep(950) .. tx.zxid .. '-' .. i, nil, "
                    "{ ephemeral = true, parents = true }) end end"), 0);
    for (int i = 0; i < 7; i++) IS(answer(call("owner", "own"))->code, 0);
    IS(put("count", "r.on = { { path = '/live/*', react = 'f' } } function r.f(tx) "
                    "local n = tonumber(tx:get('/n') or '0') + 1 "
                    "if n == 1 then tx:create('/n', '1') else tx:set('/n', tostring(n)) end "
                    "end"), 0);
    expire();
    STR(data_of("/n"), "3500");
    end();
}

/* Two that write a megabyte each do not fit one transaction. */
static void what_functions_write_at_an_end_has_its_room(void)
{
    begin_with("own");
    IS(put("wide", "r.on = { { path = '/live/*', react = 'f' } } function r.f(tx, e) "
                   "tx:create('/wide/', ('x'):rep(1000000), { sequential = true, "
                   "parents = true }) end"), 0);
    expire();
    OK(zxid_of("/wide/0000000001") > zxid_of("/wide/0000000000"));
    OK(zxid_of("/wide/0000000000") > 0);
    end();
}

static void a_function_without_end_keeps_no_session(void)
{
    begin_with("own_many");
    IS(put("slow", "r.on = { { path = '/live/*', react = 'f' } } "
                   "function r.f(tx, e) while true do end end"), 0);
    expire();
    STR(data_of("/live/10"), "(none)");
    STR(data_of("/live/49"), "(none)");
    end();
}

int main(void)
{
    TEST(what_does_not_validate_never_lands);
    TEST(all_of_a_multi_or_none);
    TEST(recipes_are_judged_too);
    TEST(what_is_only_proposed_is_judged_and_followed_by_nobody);
    TEST(one_that_judges_cannot_write);
    TEST(one_that_reacts_writes_in_the_same_transaction);
    TEST(functions_that_wake_each_other_end);
    TEST(all_runs_of_a_write_live_on_one_budget);
    TEST(a_write_compiles_a_limited_amount_of_source_and_its_retry_continues);
    TEST(bindings_come_and_go_with_the_recipe);
    TEST(a_binding_that_makes_no_sense_is_refused);
    TEST(patterns_fit_part_by_part);
    TEST(who_reacts_hears_of_a_session_that_expires);
    TEST(who_reacts_hears_of_a_session_that_is_closed);
    TEST(who_reacts_hears_of_a_name_that_lingers);
    TEST(who_reacts_hears_of_a_ttl_and_of_containers);
    TEST(nobody_refuses_the_end_of_a_session);
    TEST(a_write_that_empties_a_container_is_judged);
    TEST(one_that_fails_at_an_end_loses_what_it_wrote_and_no_more);
    TEST(what_is_lost_is_counted_and_told_until_it_is_mended);
    TEST(a_call_whose_writes_are_refused_has_failed);
    TEST(a_session_ends_in_parts_when_its_functions_cost_much);
    TEST(a_turn_does_not_repeat_the_costly_triggers_of_a_session_end);
    TEST(a_giant_session_is_followed_to_its_last_node);
    TEST(what_functions_write_at_an_end_has_its_room);
    TEST(a_function_without_end_keeps_no_session);
    return tap_done();
}
