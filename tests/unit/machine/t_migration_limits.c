/* The limits and the messages of data migrations. */
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_messages.h"

#define FAILED SCRIPT_MIGRATIONS "/r.failed"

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

/* Each of `count` ZooKeeper containers has one child. `tops` nodes share them as parents. */
static void create_containers(int count, int tops, int top_kb)
{
    begin();
    const uint64_t token = trial_open(&t, 60000);

    for (int i = 0; i < count; i++) {
        char path[32];

        snprintf(path, sizeof path, "/top%d/box%d", i % tops, i);
        struct want wants[] = { { .kind = WANT_ZOOKEEPER, .token = token },
                                want(WANT_CREATE_AS, path, "") };

        wants[1].flags = TX_CONTAINER;
        wants[1].acl = BYTES_LIT("\0\0\0\1\0\0\0\37\0\0\0\5world\0\0\0\6anyone");
        if (i < tops) create(formatted("/top%d", i), "");
        IS(answer(send_wants(wants, 2))->code, 0);
        create(formatted("%s/x", path), "x");
    }
    t.resolver->gate.unflushed_bytes_max = SIZE_MAX; /* the trial never flushes */
    for (int i = 0; i < tops; i++)
        run(formatted("tx:set('/top%d', ('x'):rep(1000):rep(%d))", i, top_kb));
    IS(put_source("r", OLD), 0);
}

static void begin_emptying(int count, int tops)
{
    const char *step =
        formatted("for i = 0, %d do tx:delete(('/top%%d/box%%d/x'):format(i %% %d, i)) end",
                  count - 1, tops);

    IS(put_source("r", migration(step)), 0);
}

static void a_step_pays_once_for_each_large_parent_of_a_container(void)
{
    create_containers(320, 320, 1000);
    begin_emptying(320, 320);
    await_migration("r");
    HAS(data(FAILED), "version 2: one migration step reads too much stored data");
    STR(data("/top0/box0/x"), "x");
    end();

    create_containers(150, 2, 1000);
    begin_emptying(150, 2);
    await_migration("r");
    STR(data(FAILED), "none");
    STR(data("/top0/box0/x"), "none");
    end();
}

static struct kv_view cached;
static struct kv_far disk;
static bool is_warm[1 << 16];

/* The first read of each top takes a millisecond. */
static bool read_tops_slowly(struct kv_view *v, struct bytes key, uint64_t hash,
                             struct bytes *value)
{
    bool *warm = &is_warm[hash % COUNT_OF(is_warm)];

    if (memmem(key.ptr, key.len, "\0top", 4) != NULL && !*warm) {
        *warm = true;
        disk.waited_us += 1000;
    }
    return cached.get(v, key, hash, value);
}

static void a_step_yields_while_it_reads_the_parents_of_containers_from_disk(void)
{
    enum { TOPS = 200 };
    uint64_t waited_us = 0;

    create_containers(TOPS, TOPS, 0);
    cached = t.store.view;
    t.store.view.get = read_tops_slowly;
    t.resolver->pending.view.far = &disk;
    t.rounds_max = 1;
    begin_emptying(TOPS, TOPS);
    for (int i = 0; i < 1000 && node_at("/top0/box0/x").czxid != 0; i++) {
        OK(disk.waited_us - waited_us < 20000);
        waited_us = disk.waited_us;
        trial_advance(&t, 1);
    }
    OK(disk.waited_us > TOPS / 2 * 1000 && disk.waited_us - waited_us < 20000);
    await_migration("r");
    STR(data(FAILED), "none");
    STR(data("/top0/box0/x"), "none");
    end();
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

    begin();
    IS(put_source("r", OLD), 0);
    const struct node first = node_at(path_of("r"));

    for (int i = 0; i < 2; i++) {
        trial_advance(&t, 10);
        IS(put_source("r", migration("error('planned')")), 0);
        const struct recipe_stamp s = recipe_stamp_read(trial_view(&t), r);

        OK(s.source_mzxid == node_at(path_of("r")).mzxid && s.source_zxid == first.mzxid &&
           s.source_ms == (uint64_t) first.mtime);
        OK(s.source_czxid == 0 && s.version_mzxid == node_at(SCRIPT_VERSIONS "/r").mzxid);
        STR(data(SCRIPT_VERSIONS "/r"), "none");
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

    begin();
    for (int i = 0; i < 2; i++) {
        IS(put_source(i == 0 ? "r" : "s",
                      "return { f = function() end, on = { { path = '/a', react = 'f' "
                      "}, { path = '/a', validate = 'f' },"
                      "{ path = '/b', react = 'f' }, { every = 60000, run = 'f' } } }"),
           0);
    }
    t.rounds_max = 1;
    IS(answer(send_wants(put, 2))->code, 0);
    STR(bindings_of("r"), "/a=g ?/a=- /b=- ");
    finish_migration("r", "/end");
    STR(bindings_of("r"), "/a=g ");
    STR(data(SCRIPT_EVENTS "/s"), "none");
    end();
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

static void an_undo_that_only_reads_large_nodes_takes_several_transactions(void)
{
    begin();
    create("/a", "old");
    create("/z", "old");
    IS(put_source("r", OLD), 0);
    t.rounds_max = 1;
    IS(put_source("r",
                  STAGED("tx:set('/a', 'new') for i = 1, 40 do tx:create('/d' .. i) end "
                         "tx:set('/z', 'new')",
                         "") "return m"),
       0);
    trial_advance(&t, 10);
    STR(data("/z"), "new");
    for (int i = 1; i <= 40; i++) run(formatted("tx:set('/d%d', ('x'):rep(900000))", i));
    finish_migration("r", "/fail");
    STR(data("/a"), "old");
    STR(data("/z"), "old");
    IS(node_at("/d1").data.len, 900000);
    OK(node_at("/a").mzxid != node_at("/z").mzxid);
    end();
}

int main(void)
{
    TEST(a_step_that_could_not_be_undone_fails_its_migration);
    TEST(a_step_pays_once_for_each_large_parent_of_a_container);
    TEST(a_step_yields_while_it_reads_the_parents_of_containers_from_disk);
    TEST(the_lead_counts_the_steps_and_writes_of_all_members);
    TEST(the_other_members_get_400_bytes_of_the_reason);
    TEST(only_the_state_before_the_put_at_the_current_version_aborts_a_migration);
    TEST(a_stamp_records_the_restored_version_and_the_last_success);
    TEST(triggers_that_the_new_source_lacks_have_placeholders_until_the_end);
    TEST(a_deferred_trigger_gets_its_event_once_per_function);
    TEST(a_step_of_many_writes_is_undone_in_several_transactions);
    TEST(an_undo_that_only_reads_large_nodes_takes_several_transactions);
    return tap_done();
}
