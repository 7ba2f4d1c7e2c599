/* The limits and the messages of deployments, and of the owners of recipes. */
#include "core/machine/call_auth.h"
#include "tests/lib/recipes/trial_messages.h"
#include "tests/lib/recipes/trial_reads.h"
#include "tests/lib/recipes/trial_teams.h"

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

static void the_sources_of_a_migration_are_limited_with_those_of_its_dependents(void)
{
    static char large[1000000];
    static const char head[] =
        "return { on = { { path = require('lib').p, react = 'f' } }, f = type }";
    static const char migrating[] =
        "return { p = '/c', on = { { version = 2, migrate = 'f' } }, f = function() end }";

    memset(large, ' ', sizeof large - 1);
    memcpy(large, head, strlen(head));
    begin();
    IS(put_source("lib", "return { p = '/a' }"), 0);
    for (int i = 0; i < 51; i++) IS(put_source(formatted("d%d", i), large), 0);
    HAS(replace("lib", migrating), "limited to 48 MiB of source code");
    STR(replace("lib", "return { p = '/b' }"), "");
    STR(replace("d0", NULL), "");
    STR(replace("lib", migrating), "");
    end();
}

/* Twelve endless migrations return positions of this size. The second team owns the last ones. */
static int migrations_left_running(int kilobytes, int of_first_team)
{
    enum { COUNT = 12 };
    static struct user_shares unlimited;
    char source[300], names[COUNT][8];
    int running = 0;

    snprintf(source, sizeof source, "%s",
             migration(formatted("return (e.at and e.at:byte() == 97 and 'b' or 'a') .. "
                                 "('x'):rep(1000):rep(%d)",
                                 kilobytes)));
    begin();
    t.rounds_max = 1;
    t.resolver->shares = &unlimited;
    const uint64_t teams[] = { open_team("a"), open_team("b") };

    for (int i = 0; i < COUNT; i++) {
        snprintf(names[i], sizeof names[i], "%c_%c", i < of_first_team ? 'a' : 'b',
                 'a' + i);
        put_as(teams[i >= of_first_team], names[i], OLD);
    }
    for (int i = 0; i < COUNT; i++)
        write_recipe_as(teams[i >= of_first_team], WANT_SET, names[i], source);
    for (int i = 0; i < 20 * COUNT; i++) trial_advance(&t, 1);
    for (int i = 0; i < COUNT; i++)
        running += node_at(formatted(SCRIPT_MIGRATIONS "/%s", names[i])).data.len >
                   1000u * (size_t) kilobytes;
    end();
    return running;
}

static void the_migrations_of_an_owner_share_the_room_for_their_positions(void)
{
    IS(migrations_left_running(1000, 8), 12);
    OK(migrations_left_running(1000, 12) <= 8);
    IS(migrations_left_running(600, 12), 12);
}

/* --- owners --- */

static const char *all_as_user(uint64_t user, const struct want *list, uint32_t count)
{
    struct buf wants = { 0 };

    for (uint32_t i = 0; i < count; i++) want_encode(&wants, &list[i]);
    const size_t call = trial_send(&t, user,
                                   &(struct request){ .kind = REQUEST_WRITE,
                                                      .single = count == 1,
                                                      .wants_count = count,
                                                      .wants = buf_bytes(&wants) });

    buf_fini(&wants);
    return message(call);
}

static const char *as_user(uint64_t user, struct want w)
{
    return all_as_user(user, &w, 1);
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

#define TRIGGERED "return { on = { { path = '/pay/x', react = 'f' } }, f = type }"

/* Together with pay_a, these are as many recipes as an owner may have. */
static const char *put_bundle(uint64_t team, enum want_kind kind, const char *source)
{
    static char paths[OWNER_RECIPES_MAX - 1][40];
    static struct want put[OWNER_RECIPES_MAX - 1];

    for (int i = 0; i < OWNER_RECIPES_MAX - 1; i++) {
        snprintf(paths[i], sizeof paths[i], SCRIPT_DIRECTORY "/pay_%d", i);
        put[i] = want(kind, paths[i], source);
    }
    return all_as_user(team, put, OWNER_RECIPES_MAX - 1);
}

static void a_put_that_cannot_exceed_the_quota_reads_no_other_recipe_of_its_owner(void)
{
    const uint64_t team = begin_with_team();

    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", OLD)), "");
    STR(put_bundle(team, WANT_CREATE, TRIGGERED), "");
    reads_begin(RECIPE_OWNERS, "pay_a");
    STR(put_bundle(team, WANT_SET, TRIGGERED), "");
    IS(reads_end(), 0);
    HAS(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD)), "limit of 256");
    STR(as_user(team, want(WANT_DELETE, SCRIPT_DIRECTORY "/pay_a", NULL)), "");
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD)), "");
    end();
}

static void a_removed_recipe_counts_until_its_timers_are_discarded(void)
{
    const struct want swap[] = { want(WANT_DELETE, SCRIPT_DIRECTORY "/pay_a", NULL),
                                 want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD) };
    const uint64_t team = begin_with_team();

    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a",
                           "return { f = function(tx) tx:later(60000, 'f') end }")),
        "");
    STR(put_bundle(team, WANT_CREATE, OLD), "");
    STR(message(start_call(session, "pay_a", "f")), "");
    HAS(all_as_user(team, swap, 2), "limit of 256");
    STR(as_user(team, swap[0]), "");
    trial_advance(&t, 1);
    STR(as_user(team, swap[1]), "");
    end();
}

static void a_request_may_count_an_owners_triggers_about_once_for_each_recipe(void)
{
    static struct want put[3 * OWNER_RECIPES_MAX];
    static struct user_shares at_limit = { .max = { [SHARE_BINDINGS] =
                                                        OWNER_RECIPES_MAX } };
    const uint64_t team = begin_with_team();

    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", OLD)), "");
    STR(put_bundle(team, WANT_CREATE, OLD), "");
    STR(put_bundle(team, WANT_SET, TRIGGERED), "");
    for (int i = 0; i < 3 * OWNER_RECIPES_MAX; i++)
        put[i] = want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", i % 2 == 0 ? TRIGGERED : OLD);
    t.resolver->shares = &at_limit; /* so that each added trigger needs an exact count */
    HAS(all_as_user(team, put, 3 * OWNER_RECIPES_MAX), "use several transactions");
    t.resolver->shares = NULL;
    end();
}

static void a_bundle_counts_its_owners_recipes_once_and_keeps_to_the_limit(void)
{
    static struct user_shares shares = { .max = { [SHARE_BINDINGS] =
                                                      OWNER_RECIPES_MAX - 2 } };
    const uint64_t team = begin_with_team();

    t.resolver->shares = &shares;
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", OLD)), "");
    STR(put_bundle(team, WANT_CREATE, OLD), "");
    HAS(put_bundle(team, WANT_SET, TRIGGERED), "user pay is limited to 254 triggers");
    shares.max[SHARE_BINDINGS]++;
    reads_begin(RECIPE_OWNERS, "pay_a");
    STR(put_bundle(team, WANT_SET, TRIGGERED), "");
    IS(reads_end(), 1);
    t.resolver->shares = NULL;
    end();
}

/* One deployment makes `change` and starts a migration of pay_a, which runs until /fail or /end. */
static void migrate_with(uint64_t team, const struct want *change, uint32_t count)
{
    struct want put[3] = { want(WANT_SET, SCRIPT_DIRECTORY "/pay_a",
                                STAGED("", "") "return m") };

    t.rounds_max = 1;
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", "allow own pay_* /"), 0);
    memcpy(put + 1, change, count * sizeof *change);
    STR(all_as_user(team, put, 1 + count), "");
}

static void what_a_failed_migration_would_restore_counts_for_the_owner(void)
{
    static struct user_shares shares = { .max = { [SHARE_BINDINGS] = 6 } };
    const char *timers = "return { on = { { every = 60000, run = 'f' }, { every = 70000, "
                         "run = 'f' }, { path = '/pay/x', react = 'f' } }, f = type }";

    for (int removes = 0; removes <= 1; removes++) {
        const uint64_t team = begin_with_team();
        const struct want change[] = {
            want(removes ? WANT_DELETE : WANT_SET, SCRIPT_DIRECTORY "/pay_b",
                 removes ? NULL : OLD),
            want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_c", TRIGGERED), /* causes a count */
        };
        const struct want more =
            want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_d",
                 "return { on = { { path = '/y', react = 'f' }, { path = '/z', react = 'f' "
                 "} }, f = type }");

        t.resolver->shares = &shares;
        STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", timers)), "");
        migrate_with(team, change, 2);
        HAS(as_user(team, more), "user pay is limited to 6");
        finish_migration("pay_a", "/end");
        STR(as_user(team, more), "");
        t.resolver->shares = NULL;
        end();
    }
}

static void the_reason_for_a_failed_migration_expires_if_its_recipe_was_new(void)
{
    const struct want added = want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD);

    migrate_with(begin_with_team(), &added, 1);
    finish_migration("pay_a", "/fail");
    HAS(data(SCRIPT_MIGRATIONS "/pay_b.failed"), "planned");
    t.rounds_max = 0;
    trial_advance(&t, 3601000);
    STR(data(SCRIPT_MIGRATIONS "/pay_b.failed"), "none");
    HAS(data(SCRIPT_MIGRATIONS "/pay_a.failed"), "planned");
    end();
}

/* Returns how many of the calls ran again. */
static uint64_t migrate_beside_calls_with_many_libraries(int calls)
{
    begin();
    for (int i = 0; i < 16; i++)
        IS(put_source(formatted("library%d", i), "return { n = 1 }"), 0);
    IS(put_source("r", OLD) +
           put_source("waiter", "for i = 0, 15 do require('library' .. i) end\n"
                                "return { f = function(tx) return tx:wait('/x') end }"),
       0);
    for (int i = 0; i < calls; i++)
        (void) start_call(trial_open_as(&t, 600000, 0), "waiter", "f");
    const uint64_t runs = trial_runs(&t);

    IS(put_source("r", migration("")), 0);
    await_migration("r");
    const uint64_t reruns = trial_runs(&t) - runs;

    end();
    return reruns;
}

static void the_end_of_a_migration_wakes_no_call_that_does_not_use_it(void)
{
    IS(migrate_beside_calls_with_many_libraries(7000),
       migrate_beside_calls_with_many_libraries(0));
}

static void what_a_failed_migration_would_restore_counts_for_the_cluster(void)
{
    for (int removes = 0; removes <= 1; removes++) {
        const uint64_t team = begin_with_team();
        const struct want change = want(removes ? WANT_DELETE : WANT_SET,
                                        SCRIPT_DIRECTORY "/pay_0", removes ? NULL : OLD);

        for (int i = 0; i < EVENT_BINDINGS_MAX / 16; i++)
            IS(put_source(formatted("pay_%d", i), with_triggers(16)), 0);
        migrate_with(team, &change, 1);
        IS(put_source("more", TRIGGERED), ERR_OVER_QUOTA);
        trial_new_leader(&t);
        IS(put_source("more", TRIGGERED), ERR_OVER_QUOTA);
        finish_migration("pay_a", "/end");
        IS(put_source("more", TRIGGERED), 0);
        end();
    }
}

#define VALIDATED      "return { on = { { path = '/pay', validate = 'f' } }, f = type }"
#define VALIDATE_OFTEN "for _ = 1, 2000 do tx:validate('/pay', '') end"

static uint64_t begin_with_large_validated_node(void)
{
    static char large[1000000];
    const uint64_t team = begin_with_team();

    memset(large, 'x', sizeof large - 1);
    create("/pay", large);
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", VALIDATED)), "");
    return team;
}

static void the_data_of_a_validated_node_counts_even_if_the_trigger_is_skipped(void)
{
    static char large[1000000];
    const uint64_t team = begin_with_team();

    memset(large, 'x', sizeof large - 1);
    create("/pay/large", large);
    STR(as_user(team,
                want(WANT_SET, SCRIPT_DIRECTORY "/pay_a",
                     "return { on = { { path = '/pay/*', validate = 'f' } }, f = type }")),
        "");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow own pay_* /pay\ndeny pay_a /pay/large"),
       0);
    IS(put_source("r", "return { f = function(tx) for _ = 1, 2000 do "
                       "tx:validate('/pay/large', '') end end }"),
       0);
    HAS(message(start_call(0, "r", "f")), "use several transactions");
    end();
}

static void a_migration_pays_nothing_for_the_triggers_that_its_source_lacks(void)
{
    (void) begin_with_large_validated_node();
    IS(put_source("pay_a", migration(VALIDATE_OFTEN)), 0);
    await_migration("pay_a");
    STR(data(SCRIPT_VERSIONS "/pay_a"), "2");
    end();
}

static void a_write_does_not_look_for_the_source_of_a_removed_member(void)
{
    const uint64_t team = begin_with_team();
    const struct want change = want(WANT_DELETE, SCRIPT_DIRECTORY "/pay_b", NULL);

    create("/pay", "");
    IS(put_source("pay_b", TRIGGERED), 0);
    migrate_with(team, &change, 1);
    reads_begin(SCRIPT_DIRECTORY, "pay_b");
    OK(!binding_has_source(t.resolver,
                           binding_next(t.resolver, NULL, BYTES_LIT("/pay/x"), HEARS_ALL)));
    IS(reads_end(), 0);
    end();
}

static uint64_t open_other_team(void)
{
    const uint64_t team = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("ops")));

    IS(write_node(WANT_SET, ACCESS_USERS "/ops", "allow own ops_* /ops"), 0);
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/ops_old", OLD)), "");
    return team;
}

/* A recipe that loaded before a change blocks it, so that load must not run a foreign library. */
static void no_load_of_the_leader_runs_another_teams_library(void)
{
    const uint64_t team = begin_with_team();

    (void) open_other_team();
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b",
                           "assert(not pcall(require, 'ops_old')) return require 'pay_a'")),
        "");
    for (int elections = 0; elections < 2; elections++) {
        HAS(replace("pay_a", NULL), "no longer load: pay_b");
        trial_new_leader(&t);
    }
    end();
}

static void naming_another_teams_recipe_does_not_reveal_its_migration(void)
{
    const uint64_t team = begin_with_team(), other = open_other_team();

    t.rounds_max = 1;
    STR(as_user(other, want(WANT_SET, SCRIPT_DIRECTORY "/ops_old",
                            migration("return (e.at or 0) + 1"))),
        "");
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a",
                           "pcall(require, 'ops_old') " OLD)),
        "");
    OK(migrates("ops_old"));
    end();
}

/* A resent call has the `began` of the call that waited under its sequence number. */
static void a_resent_call_does_not_run_a_removed_recipe_of_another_team(void)
{
    begin();
    const uint64_t key = trial_add_user(&t, BYTES_LIT("pay")), other = open_other_team();
    struct resolver *r = t.resolver;
    const struct script_call call = { .recipe = BYTES_LIT("ops_old"),
                                      .function = BYTES_LIT("f"),
                                      .args = BYTES_LIT("\xc0"),
                                      .level = LEVEL_NEWEST,
                                      .began = r->zxid + 1 };

    create("/later", "");
    STR(as_user(other, want(WANT_DELETE, SCRIPT_DIRECTORY "/ops_old", NULL)), "");
    txn_begin(r, 0, CALL_OPS_MAX);
    txn_ask(r, &(struct asker){ .by = key }, call.recipe);
    script_result_clear(&r->out);
    call_auth_run(r->scripts, &r->permissions, &call, &r->tx, &r->out);
    IS(r->out.code, ERR_NO_RECIPE);
    end();
}

static void a_dependent_is_still_known_after_a_change_of_owners_broke_it_for_a_while(void)
{
    const uint64_t team = begin_with_team();

    (void) open_other_team();
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", OLD)), "");
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_m",
                           "require 'pay_a' return require 'pay_b'")),
        "");
    IS(write_node(WANT_SET, RECIPE_OWNERS "/pay_a", "ops"), 0);
    STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_b", OLD " ")), "");
    IS(write_node(WANT_SET, RECIPE_OWNERS "/pay_a", "pay"), 0);
    HAS(as_user(team, want(WANT_DELETE, SCRIPT_DIRECTORY "/pay_b", NULL)),
        "no longer load: pay_m");
    end();
}

static void a_failed_require_does_not_block_another_teams_deployment(void)
{
    const uint64_t team = begin_with_team(), other = open_other_team();
    const char *source = "local _, a = pcall(require, 'ops_new')\n"
                         "local _, b = pcall(require, 'ops_old')\n"
                         "assert(a.name == 'no_recipe' and b.name ~= a.name) " OLD;

    for (int removes = 0; removes <= 1; removes++) {
        STR(as_user(team, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", source)), "");
        if (!removes)
            STR(as_user(other, want(WANT_CREATE, SCRIPT_DIRECTORY "/ops_new", OLD)), "");
        STR(as_user(other, want(WANT_DELETE,
                                removes ? SCRIPT_DIRECTORY "/ops_old"
                                        : SCRIPT_DIRECTORY "/ops_new",
                                NULL)),
            "");
    }
    end();
}

/* The source of pay_a is large, so that its check is kept. */
static void a_failed_require_does_not_pay_for_another_teams_source(void)
{
    static const char probe[] = "for i = 1, 20 do pcall(require, 'ops_' .. i) end " OLD;
    static char large[1000000];
    const uint64_t team = begin_with_team(), other = open_other_team();

    memset(large, ' ', sizeof large - 1);
    memcpy(large, OLD, strlen(OLD));
    for (int i = 1; i <= 20; i++)
        STR(as_user(other, want(WANT_CREATE, path_of(formatted("ops_%d", i)), large)), "");
    memcpy(large, probe, strlen(probe));
    const struct want put[] = { want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", large),
                                want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", probe) };

    STR(as_user(team, put[0]), "");
    STR(all_as_user(team, put, 2), "");
    end();
}

static void a_library_cannot_be_taken_from_its_owners_dependents(void)
{
    const uint64_t team = begin_with_team(), other = open_other_team();

    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", "require 'pay_a' " OLD)),
        "");
    IS(write_node(WANT_SET, ACCESS_USERS "/ops", "allow own pay_a /ops"), 0);
    HAS(as_user(other, want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", OLD)),
        "would no longer load");
    end();
}

static void a_migration_pins_no_recipe_of_another_team(void)
{
    const uint64_t team = begin_with_team(), other = open_other_team();
    const struct want change = want(WANT_SET, SCRIPT_DIRECTORY "/pay_b", OLD);

    IS(put_source("shared", OLD), 0);
    STR(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b",
                           "for _, name in ipairs { 'ops_old', 'ops_new', 'pay_new', "
                           "'shared' } do pcall(require, name) end " OLD)),
        "");
    migrate_with(team, &change, 1);
    STR(as_user(other, want(WANT_SET, SCRIPT_DIRECTORY "/ops_old", OLD)), "");
    STR(as_user(other, want(WANT_CREATE, SCRIPT_DIRECTORY "/ops_new", OLD)), "");
    HAS(as_user(team, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_new", OLD)),
        "would need it");
    HAS(replace("shared", OLD), "would need it");
    end();
}

static void a_migration_has_few_members_that_its_put_creates_and_removes(void)
{
    enum { NAMES = 20 };
    char paths[NAMES][40];

    for (int temporary = 8; temporary <= 9; temporary++) {
        struct want put[2 * NAMES];
        uint32_t count = 0;

        begin();
        IS(put_source("r", OLD) + put_source("old", OLD), 0);
        for (int i = 0; i < NAMES; i++) {
            snprintf(paths[i], sizeof paths[i], SCRIPT_DIRECTORY "/n%d", i);
            put[count++] = want(WANT_CREATE, paths[i], OLD);
            if (i < temporary) put[count++] = want(WANT_DELETE, paths[i], NULL);
        }
        put[count++] = want(WANT_DELETE, SCRIPT_DIRECTORY "/old", NULL);
        put[count++] = want(WANT_SET, SCRIPT_DIRECTORY "/r", migration(""));
        const size_t call = send_wants(put, count);

        if (temporary == 8) STR(message(call), "");
        else HAS(message(call), "leave those recipes out");
        end();
    }
}

int main(void)
{
    TEST(a_rejected_change_of_a_library_names_ten_dependents_and_the_first_error);
    TEST(a_library_cannot_give_its_dependent_too_many_triggers);
    TEST(a_source_must_match_the_version_of_its_data);
    TEST(a_put_that_starts_a_migration_replaces_at_most_one_and_a_half_mib);
    TEST(the_sources_of_a_migration_are_limited_with_those_of_its_dependents);
    TEST(the_migrations_of_an_owner_share_the_room_for_their_positions);
    TEST(an_owner_reads_writes_and_deletes_its_source_in_plain_ways_only);
    TEST(a_permissive_server_records_owners_but_enforces_nothing);
    TEST(an_administrator_keeps_a_former_owner_only_for_a_rollback);
    TEST(an_owners_triggers_count_together_and_may_always_shrink);
    TEST(a_put_that_cannot_exceed_the_quota_reads_no_other_recipe_of_its_owner);
    TEST(a_bundle_counts_its_owners_recipes_once_and_keeps_to_the_limit);
    TEST(a_removed_recipe_counts_until_its_timers_are_discarded);
    TEST(a_request_may_count_an_owners_triggers_about_once_for_each_recipe);
    TEST(what_a_failed_migration_would_restore_counts_for_the_owner);
    TEST(the_reason_for_a_failed_migration_expires_if_its_recipe_was_new);
    TEST(the_end_of_a_migration_wakes_no_call_that_does_not_use_it);
    TEST(what_a_failed_migration_would_restore_counts_for_the_cluster);
    TEST(the_data_of_a_validated_node_counts_even_if_the_trigger_is_skipped);
    TEST(a_migration_pays_nothing_for_the_triggers_that_its_source_lacks);
    TEST(a_write_does_not_look_for_the_source_of_a_removed_member);
    TEST(no_load_of_the_leader_runs_another_teams_library);
    TEST(naming_another_teams_recipe_does_not_reveal_its_migration);
    TEST(a_resent_call_does_not_run_a_removed_recipe_of_another_team);
    TEST(a_dependent_is_still_known_after_a_change_of_owners_broke_it_for_a_while);
    TEST(a_failed_require_does_not_block_another_teams_deployment);
    TEST(a_failed_require_does_not_pay_for_another_teams_source);
    TEST(a_library_cannot_be_taken_from_its_owners_dependents);
    TEST(a_migration_pins_no_recipe_of_another_team);
    TEST(a_migration_has_few_members_that_its_put_creates_and_removes);
    return tap_done();
}
