/* The limits and the messages of deployments, migrations, timers and triggers. */
#include <stdlib.h>

#include "core/access/owner.h"
#include "core/machine/later.h"
#include "core/machine/recipe_stamp.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/timer_failures.h"
#include "core/machine/resolver/recipe_ownership.h"
#include "core/tree/path.h"
#include "tests/lib/expect.h"
#include "tests/lib/trial_deploy.h"

#define OLD    "return { f = function() return 'old' end }"
#define FAILED SCRIPT_MIGRATIONS "/r.failed"

static const char *path_of(const char *recipe)
{
    return formatted(SCRIPT_DIRECTORY "/%s", recipe);
}

static const char *message(size_t call)
{
    return as_text(answer(call)->message);
}

static const char *replace(const char *recipe, const char *source)
{
    return message(
        send_one(source == NULL ? WANT_DELETE : WANT_SET, path_of(recipe), source));
}

static struct node node_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n : (struct node){ 0 };
}

static void run(const char *statements)
{
    IS(put_source("setup", formatted("return { f = function(tx) %s end }", statements)), 0);
    STR(message(start_call(session, "setup", "f")), "");
}

static const char *migration(const char *statements)
{
    return formatted(
        "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) %s end }",
        statements);
}

static bool was_logged(const char *text)
{
    struct bytes note;

    for (size_t i = 0; host_note_at(t.host, i, &note); i++) {
        if (memmem(note.ptr, note.len, text, strlen(text)) != NULL) return true;
    }
    return false;
}

/* --- deployments --- */

static void a_rejected_change_of_a_library_names_ten_dependents_and_the_first_error(void)
{
    const char *const advice = "). Change or remove those recipes first, or deploy all "
                               "changes at once with `tidelock recipe put DIR`";

    begin();
    IS(put_source("lib", "return { n = {} }") + put_source("other", OLD), 0);
    for (int i = 0; i < 12; i++) {
        IS(put_source(formatted("d%c", 'a' + i),
                      "require 'other' return { n = require('lib').n.x, f = type }"),
           0);
        if (i < 9) continue;
        STR(replace("lib", NULL),
            formatted("refused: these recipes would no longer load: da, db, dc, dd, de, "
                      "df, dg, dh, di, dj%s (the recipe da requires the "
                      "library lib%s",
                      i > 9 ? ", ..." : "", advice));
    }
    HAS(replace("lib", "return { m = 1 }"), " (da:1: attempt to index");
    end();
}

static void a_library_cannot_give_its_dependent_too_many_triggers(void)
{
    begin();
    IS(put_source("lib", "return { n = 1 }"), 0);
    for (int i = 0; i < EVENT_BINDINGS_MAX / 16; i++) {
        IS(put_source(formatted("r%d", i),
                      formatted("local m = { on = {}, f = type } for i = 1, %s do m.on[i] "
                                "= { path = '/x', react = 'f' } end return m",
                                i == 0 ? "require('lib').n" : "16")),
           0);
    }
    IS(put_source("last", "return { on = { { path = '/x', react = 'f' } }, f = type }"), 0);
    HAS(replace("lib", "return { n = 16 }"), "would raise the total to 1025");
    HAS(replace("lib", "return { n = 16 }"), formatted("%d", EVENT_BINDINGS_MAX));
    STR(replace("lib", "return { n = 15 }"), "");
    end();
}

static void a_source_must_match_the_version_of_its_data(void)
{
    begin();
    IS(put_source("r", OLD) + put_source("r", migration("")), 0);
    STR(data(SCRIPT_VERSIONS "/r"), "2");
    STR(replace("r", OLD),
        "refused: r: the recipe's data is at version 2, but the code being deployed "
        "expects the older version 1. Data versions can only increase: add a migration "
        "to version 3 that converts the data to the older format");
    HAS(replace("r", "return { on = { { version = 5, migrate = 'f' }, { version = 3, "
                     "migrate = 'f' } }, f = type }"),
        "has no migration to version 4. Add the missing migration: the recipe's `on` "
        "table needs one for each newer version up to 5");
    IS(put_source("s", OLD), 0);
    t.resolver->level.number = LEVEL_FIRST;
    HAS(replace("s", migration("")), "migrations require level 2");
    end();
}

static void a_put_that_starts_a_migration_replaces_at_most_one_and_a_half_mib(void)
{
    static char large[800000];
    const struct want put[] = { want(WANT_SET, SCRIPT_DIRECTORY "/a", OLD),
                                want(WANT_SET, SCRIPT_DIRECTORY "/b", OLD),
                                want(WANT_SET, SCRIPT_DIRECTORY "/r",
                                     migration("error('planned')")) };

    for (size_t size = 600000; size < sizeof large; size += 190000) {
        memset(large, ' ', size);
        memcpy(large, OLD, strlen(OLD));
        begin();
        IS(put_source("a", large) + put_source("b", large) + put_source("r", OLD), 0);
        const size_t call = send_wants(put, 3);

        if (size == 600000) STR(message(call), "");
        else HAS(message(call), "deploy fewer recipes at once");
        await_migration("r");
        OK(node_at(SCRIPT_DIRECTORY "/a").data.len == size &&
           node_at(SCRIPT_DIRECTORY "/b").data.len == size);
        end();
    }
}

/* --- migrations --- */

static void a_step_that_could_not_be_undone_fails_its_migration(void)
{
    static const char *const cases[][2] = {
        { "tx:delete('/ephemeral')",
          "version 2: a migration cannot delete ephemeral or TTL nodes" },
        { "tx:delete('/ttl')",
          "version 2: a migration cannot delete ephemeral or TTL nodes" },
        { "tx:set('/a', '') tx:set('/b', '')",
          "version 2: one migration step overwrites more than 1 MiB" },
        { "return ('x'):rep(1024 * 1023)",
          "version 2: one migration step writes too much" },
        { "tx:set('/ttl', 'x') return 1", "version 2: the migration would never finish" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        run("tx:create('/ephemeral', nil, { ephemeral = true }) tx:create('/ttl', nil, { "
            "ttl = 90000 })");
        run("tx:create('/a', ('x'):rep(600000))");
        run("tx:create('/b', ('x'):rep(600000))");
        IS(put_source("r", OLD) + put_source("r", migration(cases[i][0])), 0);
        await_migration("r");
        HAS(data(FAILED), cases[i][1]);
        OK(was_logged(cases[i][1] + strlen("version 2: ")));
        OK(node_at("/a").data.len == 600000 && node_at("/ephemeral").czxid != 0);
        IS(put_source("r", OLD), 0);
        STR(data(FAILED), "none");
        end();
    }
}

static struct migration_state state_of(const char *recipe)
{
    struct migration_state s = { 0 };

    OK(migration_state_read(trial_view(&t), bytes_str(recipe), &s));
    return s;
}

static void the_lead_counts_the_steps_and_writes_of_all_members(void)
{
    const struct want put[] = {
        want(WANT_SET, SCRIPT_DIRECTORY "/r", migration("tx:create('/1') tx:create('/2')")),
        want(WANT_SET, SCRIPT_DIRECTORY "/s",
             STAGED("tx:create('/3')", "") "m.on[1].version = 3 m.on[2] = { version = 2, "
                                           "migrate = 'f' } m.f = function() end return m"),
    };

    begin();
    IS(put_source("r", OLD) + put_source("s", OLD) + put_source("s", migration("")), 0);
    t.rounds_max = 1;
    IS(answer(send_wants(put, 2))->code, 0);
    const uint64_t before = state_of("r").steps;

    trial_advance(&t, 1);
    const struct migration_state lead = state_of("r"), member = state_of("s");

    BYTES(lead.recipe, "s");
    OK(lead.version == 3 && lead.writes == 3 && lead.steps > before && lead.from == 1 &&
       lead.at.len == 0);
    OK(member.from == 2 && member.version == 3 && member.at.len > 0 &&
       member.before.has_version && !lead.before.has_version);
    STR(replace("s", "return { n = 1 }"),
        "refused: the recipe s is part of a data migration: retry when the migration is "
        "done, or abort the migration with `tidelock recipe rollback r`");
    finish_migration("r", "/fail");
    STR(data(SCRIPT_VERSIONS "/s"), "2");
    STR(data(SCRIPT_VERSIONS "/r"), "none");
    HAS(data(FAILED), "s: version 3: s:");
    OK(strncmp(data(SCRIPT_MIGRATIONS "/s.failed"), "version 3: s:", 13) == 0);
    end();
}

static void the_other_members_get_400_bytes_of_the_reason(void)
{
    const struct want put[] = { want(WANT_SET, SCRIPT_DIRECTORY "/r",
                                     migration("tx:fail(('x'):rep(500))")),
                                want(WANT_CREATE, SCRIPT_DIRECTORY "/s", OLD) };

    begin();
    IS(put_source("r", OLD), 0);
    IS(answer(send_wants(put, 2))->code, 0);
    OK(node_at(FAILED).data.len > 500);
    IS(node_at(SCRIPT_MIGRATIONS "/s.failed").data.len, 403);
    STR(data(SCRIPT_HISTORY "/s"), "none");
    end();
}

static void only_the_state_before_the_put_at_the_current_version_aborts_a_migration(void)
{
    const struct want put[] = { want(WANT_SET, SCRIPT_DIRECTORY "/r",
                                     STAGED("", "") "return m"),
                                want(WANT_CREATE, SCRIPT_DIRECTORY "/added", OLD) };
    struct want aborts[] = { want(WANT_SET, SCRIPT_DIRECTORY "/r", OLD),
                             want(WANT_DELETE, SCRIPT_DIRECTORY "/added", NULL) };

    for (size_t i = 0; i < COUNT_OF(aborts); i++) {
        begin();
        IS(put_source("r", "return { n = 1 }") + put_source("r", OLD), 0);
        t.rounds_max = 1;
        IS(answer(send_wants(put, 2))->code, 0);
        HAS(replace("r", "return { n = 1 }"), "is part of a data migration");
        OK(answer(send_one(WANT_SET, SCRIPT_DIRECTORY "/r/child", OLD))->code != 0);
        OK(answer(send_one(WANT_DELETE, SCRIPT_DIRECTORY "/added/child", NULL))->code != 0);
        aborts[i].version = 7;
        IS(answer(send_wants(&aborts[i], 1))->code, ERR_BAD_VERSION);
        OK(state_of("r").phase == MIGRATION_RUNNING);
        aborts[i].version = i == 0 ? 2 : 0;
        IS(answer(send_wants(&aborts[i], 1))->code, 0);
        await_migration("r");
        STR(data(FAILED), "the migration was aborted by a rollback");
        STR(data(path_of("added")), "none");
        end();
    }
}

static void a_stamp_records_the_restored_version_and_the_last_success(void)
{
    const struct bytes r = BYTES_LIT("r");

    for (uint32_t level = LEVEL_0_2; level <= LEVEL_0_3; level++) {
        begin();
        t.resolver->level.number = level;
        IS(put_source("r", OLD), 0);
        const struct node first = node_at(path_of("r"));

        for (int i = 0; i < 2; i++) {
            trial_advance(&t, 10);
            IS(put_source("r", migration("error('planned')")), 0);
            const struct recipe_stamp s = recipe_stamp_read(trial_view(&t), r);

            OK(s.source_mzxid == node_at(path_of("r")).mzxid &&
               s.source_zxid == first.mzxid && s.source_ms == (uint64_t) first.mtime);
            OK(s.source_czxid == 0 &&
               s.version_mzxid == node_at(SCRIPT_VERSIONS "/r").mzxid);
            STR(data(SCRIPT_VERSIONS "/r"), level == LEVEL_0_2 ? "1" : "none");
            IS(recipe_migrated_zxid(trial_view(&t), r), 0);
        }
        IS(put_source("r", migration("")), 0);
        const uint64_t migrated = recipe_migrated_zxid(trial_view(&t), r);

        OK(migrated > node_at(SCRIPT_VERSIONS "/r").mzxid);
        IS(put_source("r", "return { on = { { version = 3, migrate = 'f' }, { version = 4, "
                           "migrate = 'g' } }, f = function() end, g = error }"),
           0);
        STR(data(SCRIPT_VERSIONS "/r"), "2");
        IS(recipe_migrated_zxid(trial_view(&t), r), migrated);
        end();
    }
}

static const char *bindings_of(const char *recipe)
{
    struct reader r =
        reader_of(script_node_data(trial_view(&t), SCRIPT_EVENTS, bytes_str(recipe)));
    const char *text = "";

    for (struct script_binding b; script_binding_next(&r, &b);) {
        if (path_check(b.pattern) == 0 || b.function.ptr[0] == '-')
            text = formatted("%s%s%s=%s ", text, b.validates ? "?" : "", as_text(b.pattern),
                             as_text(b.function));
    }
    return text;
}

static void triggers_that_the_new_source_lacks_have_placeholders_until_the_end(void)
{
    const struct want put[] = {
        want(WANT_SET, SCRIPT_DIRECTORY "/r",
             STAGED("", "") "m.g = type m.on[2] = { path = '/a', react = 'g' } return m"),
        want(WANT_SET, SCRIPT_DIRECTORY "/s", OLD)
    };

    for (uint32_t level = LEVEL_0_2; level <= LEVEL_0_3; level++) {
        begin();
        t.resolver->level.number = level;
        for (int i = 0; i < 2; i++) {
            IS(put_source(i == 0 ? "r" : "s",
                          "return { f = function() end, on = { { path = '/a', react = 'f' "
                          "}, { path = '/a', validate = 'f' },"
                          "{ path = '/b', react = 'f' }, { every = 60000, run = 'f' } } }"),
               0);
        }
        t.rounds_max = 1;
        IS(answer(send_wants(put, 2))->code, 0);
        STR(bindings_of("r"), level == LEVEL_0_3 ? "/a=g ?/a=- /b=- " : "/a=g ");
        finish_migration("r", "/end");
        STR(bindings_of("r"), "/a=g ");
        STR(data(SCRIPT_EVENTS "/s"), "none");
        end();
    }
}

static void a_deferred_trigger_gets_its_event_once_per_function(void)
{
#define TRIGGERS                                                                           \
    "m.on[#m.on + 1] = { path = '/e/*', validate = 'v' } m.on[#m.on + 1] = { path = "      \
    "'/e/*', react = 'a' } "                                                               \
    "m.on[#m.on + 1] = { path = '/e/*', react = 'b' } function m.v() end "                 \
    "for _, n in ipairs { 'a', 'b' } do m[n] = function(tx, e) if e.kind == 'delete' "     \
    "then "                                                                                \
    "if e.before == 'bad' then tx:create('/lost') error('planned') end "                   \
    "tx:set('/log', tx:get('/log') .. table.concat({ n, e.path, e.cause, e.before, '' }, " \
    "' ')) end end end return m"

    for (int fails = 0; fails <= 1; fails++) {
        begin();
        run("tx:create('/log', '') tx:create('/e/1', 'bad', { ephemeral = true, parents = "
            "true }) tx:create('/e/2', 'data', { ephemeral = true })");
        IS(put_source("r", "local m = { on = {} } " TRIGGERS), 0);
        t.rounds_max = 1;
        IS(put_source("r", STAGED("", "") TRIGGERS), 0);
        trial_end(&t, session);
        trial_advance(&t, 1);
        STR(data("/log"), "");
        finish_migration("r", fails ? "/fail" : "/end");
        STR(data("/log"), "a /e/2 closed data b /e/2 closed data ");
        STR(data("/lost"), "none");
        end();
    }
}

static void a_step_of_many_writes_is_undone_in_several_transactions(void)
{
    begin();
    run("for i = 1, 1100 do tx:create('/d/' .. i, 'old', { parents = true }) end");
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "r",
           migration("if (e.at or 0) > 4 then error('planned') end "
                     "for i = 1, e.at and 5 or 1100 do tx:set('/d/' .. i, 'new' .. (e.at "
                     "or 0)) end "
                     "if e.at == 2 then tx:delete('/d/9') end return (e.at or 0) + 1")),
       0);
    await_migration("r");
    for (int i = 1; i <= 1100; i++) STR(data(formatted("/d/%d", i)), "old");
    OK(node_at("/d/1100").mzxid < node_at("/d/50").mzxid);
    IS(node_at("/d/101").mzxid, node_at("/d/1100").mzxid);
    OK(node_at("/d/100").mzxid != node_at("/d/101").mzxid);
    IS(node_at(SCRIPT_MIGRATIONS).children, 1);
    end();
}

/* --- triggers at the end of a session --- */

static void the_triggers_of_one_expired_node_have_limits(void)
{
    static const char *const cases[][3] = {
        { "while true do end", "5", "used the whole instruction budget" },
        { "tx:create('/', ('x'):rep(1000000), { sequential = true })", "4",
          "discarded, because they exceed the transaction size limit" },
        { "tx:create('/e') tx:delete('/e')", "1", "an endless loop of triggers" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        run("tx:create('/e', nil, { ephemeral = true })");
        IS(put_source("r", formatted("local m = { on = {} } for i = 1, %s do m.on[i] = { "
                                     "path = '/e', react = 'f' .. i } "
                                     "m['f' .. i] = function(tx, e) if e.kind == 'delete' "
                                     "then %s end end end return m",
                                     cases[i][1], cases[i][0])),
           0);
        trial_end(&t, session);
        STR(data("/e"), "none");
        STR(was_logged(cases[i][2]) ? "" : cases[i][2], "");
        end();
    }
}

static void a_chain_of_triggers_after_an_expiry_is_at_most_64_deep(void)
{
    for (int last = 63; last <= 64; last++) {
        begin();
        run("tx:create('/c/0', nil, { ephemeral = true, parents = true })");
        IS(put_source("r", formatted("return { on = { { path = '/c/*', react = 'f' } }, f "
                                     "= function(tx, e) local n = tonumber(e.path:sub(4)) "
                                     "if n < %d then tx:create('/c/' .. n + 1) end end }",
                                     last)),
           0);
        trial_end(&t, session);
        IS(node_at("/c").children, last == 63 ? 63 : 0);
        end();
    }
}

/* --- timers --- */

static const char *failing(void)
{
    struct timer_failure f[3];
    const size_t count = resolver_failing_timers(t.resolver, f, 2);
    const char *text = "";

    for (size_t i = 0; i < count; i++)
        text = formatted("%s%s %d %s;", text, f[i].function, (int) f[i].failures,
                         error_name(f[i].code));
    return text;
}

static void a_failed_timer_is_retried_after_twice_the_time_up_to_five_minutes(void)
{
    struct timer_failure logged;

    begin();
    IS(put_source("r", "return { f = function(tx) tx:later(0, 'g') end, g = error }"), 0);
    (void) start_call(0, "r", "f");
    trial_advance(&t, 1);
    OK(resolver_take_timer_failure(t.resolver, &logged));
    STR(logged.function, "r.g");
    for (int failures = 1; failures <= 11; failures++) {
        struct buf name = { 0 };

        STR(failing(), formatted("r.g %d script_failed;", failures));
        OK(node_child_next(trial_view(&t), BYTES_LIT(LATER_DIRECTORY "/r.retry"),
                           BYTES_LIT(""), KV_FORWARD, &name));
        const int64_t due_ms = atoll(as_text(buf_bytes(&name)));

        IS(due_ms -
               node_at(formatted(LATER_DIRECTORY "/r.retry/%s", as_text(buf_bytes(&name))))
                   .ctime,
           failures < 10 ? 500 << failures : 300000);
        buf_fini(&name);
        trial_leap(&t, due_ms - t.now.wall_ms - 200);
        trial_advance(&t, 99);
        OK(!timers_are_due_soon(t.resolver));
        trial_advance(&t, 100);
        OK(timers_are_due_soon(t.resolver));
        STR(failing(), formatted("r.g %d script_failed;", failures));
        trial_advance(&t, 1);
    }
    STR(replace("r", NULL), "");
    trial_advance(&t, 1);
    STR(data(LATER_DIRECTORY "/r.retry"), "none");
    STR(failing(), "");
    end();
}

static void each_failing_function_is_listed_once_as_far_as_there_is_room(void)
{
    begin();
    IS(put_source("r", "return { on = { { every = 1000, run = 'a' } }, a = error, f = "
                       "function(tx) tx:later(0, 'a') end }"),
       0);
    (void) start_call(0, "r", "f");
    trial_advance(&t, 1500);
    IS(resolver_timers_failing(t.resolver), 2);
    STR(strchr(failing(), ';'), ";");
    for (int i = 0; i < 2; i++)
        IS(put_source(repeated("s", SCRIPT_NAME_BYTES_MAX - (size_t) i),
                      "return { on = { { every = 1000, run = 'a' } }, a = error }"),
           0);
    trial_advance(&t, 1000);
    OK(resolver_timers_failing(t.resolver) >= 3);
    STR(strchr(strchr(failing(), ';') + 1, ';'), ";");
    end();
}

static void a_timer_whose_record_cannot_be_stored_does_not_take_effect(void)
{
    struct want in_the_way = want(WANT_CREATE, SCRIPT_TIMES "/r", "");
    struct buf wants = { 0 };

    begin();
    IS(put_source("r", "return { on = { { every = 60000, run = 'f' } }, f = function(tx) "
                       "tx:create('/ran') end }"),
       0);
    IS(write_node(WANT_DELETE_TREE, SCRIPT_TIMES "/r", NULL), 0);
    in_the_way.flags |= TX_EPHEMERAL;
    want_encode(&wants, &in_the_way);
    IS(answer(trial_send(&t, session,
                         &(struct request){ .kind = REQUEST_WRITE,
                                            .single = true,
                                            .wants_count = 1,
                                            .wants = buf_bytes(&wants) }))
           ->code,
       0);
    trial_leap(&t, 60000);
    trial_advance(&t, 1);
    STR(failing(), "r.f 1 reserved;");
    trial_advance(&t, 1000);
    STR(failing(), "r.f 2 reserved;");
    STR(data("/ran"), "none");
    trial_end(&t, session);
    trial_advance(&t, 1000);
    STR(data("/ran"), "");
    buf_fini(&wants);
    end();
}

static void a_damaged_record_of_a_schedule_is_replaced(void)
{
    static const char *const records[] = { "", "-5", "100000000000000000000000" };

    for (size_t i = 0; i < COUNT_OF(records); i++) {
        begin();
        IS(put_source("r",
                      "return { on = { { every = 60000, run = 'f' }, { every = 60000, run "
                      "= 'f' } },"
                      "f = function(tx, e) tx:create('/ran', tostring(e.missed)) end }"),
           0);
        IS(write_node(WANT_SET, SCRIPT_TIMES "/r/f", records[i]), 0);
        trial_leap(&t, 120000);
        trial_advance(&t, 1);
        STR(data("/ran"), "1");
        STR(failing(), "");
        end();
    }
}

/* --- owners --- */

static const char *as_user(uint64_t user, struct want w)
{
    struct buf wants = { 0 };

    want_encode(&wants, &w);
    const size_t call = trial_send(&t, user,
                                   &(struct request){ .kind = REQUEST_WRITE,
                                                      .single = true,
                                                      .wants_count = 1,
                                                      .wants = buf_bytes(&wants) });

    buf_fini(&wants);
    return message(call);
}

static uint64_t begin_with_team(void)
{
    begin();
    const uint64_t team = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("pay")));

    IS(write_node(WANT_SET, ACCESS_USERS "/pay", "allow own pay_* /pay"), 0);
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_a", OLD)), "");
    return team;
}

static void an_owner_reads_writes_and_deletes_its_source_in_plain_ways_only(void)
{
    const uint64_t team = begin_with_team();
    struct want w = want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD);

    STR(as_user(team, want(WANT_GET, SCRIPT_DIRECTORY "/pay_a", NULL)), "");
    HAS(as_user(team, want(WANT_DELETE_TREE, SCRIPT_DIRECTORY "/pay_a", NULL)),
        "not_permitted");
    w.flags |= TX_EPHEMERAL;
    HAS(as_user(team, w), "not_permitted");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow admin /tidelock\nallow read create /pay"),
       0);
    w.flags = TX_SEQUENTIAL;
    STR(as_user(team, w), "not_permitted: creating a recipe with a node copy or a "
                          "sequential create requires the `admin` permission on /: use "
                          "`tidelock recipe put` instead");
    w.path = BYTES_LIT("/tidelock/other");
    STR(as_user(team, w), "");
    STR(as_user(team, want(WANT_CREATE, "/pay/a", "")), "");
    w = want(WANT_COPY, "/pay/a", NULL);
    for (int reserved = 0; reserved <= 1; reserved++) {
        w.to = reserved ? BYTES_LIT("/tidelock/copy") : BYTES_LIT("/pay/copy");
        STR(as_user(team, w), "");
    }
    HAS(as_user(team, want(WANT_DELETE_TREE, SCRIPT_DIRECTORY "/lock", NULL)),
        "all users rely on this built-in recipe");
    end();
}

static void a_permissive_server_records_owners_but_enforces_nothing(void)
{
    const uint64_t team = begin_with_team();

    t.resolver->permissions.mode = ACCESS_WATCH;
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/lock", OLD)), "");
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/theirs", OLD)), "");
    STR(data(RECIPE_OWNERS "/theirs"), "none");
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b",
                           "return { on = { { path = '/x', react = 'g' } }, g = function() "
                           "end, f = function(tx) tx:create('/y') end }")),
        "");
    STR(data(RECIPE_OWNERS "/pay_b"), "pay");
    STR(message(start_call(0, "pay_b", "f")), "");
    t.resolver->permissions.mode = ACCESS_OPEN;
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_c", OLD)), "");
    STR(data(RECIPE_OWNERS "/pay_c"), "none");
    end();
}

static void an_administrator_keeps_a_former_owner_only_for_a_rollback(void)
{
    const uint64_t team = begin_with_team();

    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", "return { n = 1 }")), "");
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", "return { n = 2 }")), "");
    IS(node_at(RECIPE_OWNERS "/pay_a").version, 0);
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", ""), 0);
    for (int again = 0; again <= 1; again++) {
        STR(replace("pay_a", "return { n = 1 }"), "");
        STR(data(RECIPE_OWNERS "/pay_a"), again ? "" : "pay");
    }
    end();
}

static const char *with_triggers(int count)
{
    return formatted("local m = { on = {}, f = type } for i = 1, %d do m.on[i] = { path = "
                     "'/pay/x', react = 'f' } end return m",
                     count);
}

static void an_owners_triggers_count_together_and_may_always_shrink(void)
{
    static struct user_shares shares = { .max = { [SHARE_BINDINGS] = 5 } };
    const uint64_t team = begin_with_team();

    t.resolver->shares = &shares;
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", with_triggers(3))), "");
    HAS(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", with_triggers(3))),
        "user pay is limited to 5 triggers");
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", with_triggers(2))), "");
    shares.max[SHARE_BINDINGS] = 1;
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_b", with_triggers(2))), "");
    IS(put_source("pay_c", with_triggers(1)), 0);
    HAS(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_c", with_triggers(1))),
        "user pay is limited to 1");
    STR(as_user(team, want(WANT_DELETE, SCRIPT_DIRECTORY "/pay_a", NULL)), "");
    IS(write_node(WANT_SET, RECIPE_OWNERS "/pay_b", "other"), 0);
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_c", with_triggers(1))), "");
    IS(node_at(RECIPES_OWNED "/@pay").children, 1);
    t.resolver->shares = NULL;
    end();
}

int main(void)
{
    TEST(a_rejected_change_of_a_library_names_ten_dependents_and_the_first_error);
    TEST(a_library_cannot_give_its_dependent_too_many_triggers);
    TEST(a_source_must_match_the_version_of_its_data);
    TEST(a_put_that_starts_a_migration_replaces_at_most_one_and_a_half_mib);
    TEST(a_step_that_could_not_be_undone_fails_its_migration);
    TEST(the_lead_counts_the_steps_and_writes_of_all_members);
    TEST(the_other_members_get_400_bytes_of_the_reason);
    TEST(only_the_state_before_the_put_at_the_current_version_aborts_a_migration);
    TEST(a_stamp_records_the_restored_version_and_the_last_success);
    TEST(triggers_that_the_new_source_lacks_have_placeholders_until_the_end);
    TEST(a_deferred_trigger_gets_its_event_once_per_function);
    TEST(a_step_of_many_writes_is_undone_in_several_transactions);
    TEST(the_triggers_of_one_expired_node_have_limits);
    TEST(a_chain_of_triggers_after_an_expiry_is_at_most_64_deep);
    TEST(a_failed_timer_is_retried_after_twice_the_time_up_to_five_minutes);
    TEST(each_failing_function_is_listed_once_as_far_as_there_is_room);
    TEST(a_timer_whose_record_cannot_be_stored_does_not_take_effect);
    TEST(a_damaged_record_of_a_schedule_is_replaced);
    TEST(an_owner_reads_writes_and_deletes_its_source_in_plain_ways_only);
    TEST(a_permissive_server_records_owners_but_enforces_nothing);
    TEST(an_administrator_keeps_a_former_owner_only_for_a_rollback);
    TEST(an_owners_triggers_count_together_and_may_always_shrink);
    return tap_done();
}
