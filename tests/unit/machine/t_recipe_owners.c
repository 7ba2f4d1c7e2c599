/* The rules for owners that need the resolver's internals, and those that planted bugs
 * break. tests/recipes/owners_test.lua has the others. */
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_one.h"

#define WRITES_OTHER "function(tx) tx:set('/other', 'changed') end"

static struct user_shares shares;
static uint64_t pay; /* a session of the team */

static int send_as(uint64_t as, struct want w)
{
    struct request q = { .kind = REQUEST_WRITE, .single = true, .wants_count = 1 };
    struct buf wants = { 0 };

    want_encode(&wants, &w);
    q.wants = buf_bytes(&wants);
    const int code = answer(trial_send(&t, as, &q))->code;

    buf_fini(&wants);
    return code;
}

static void begin_with_team(const char *rules, const char *source)
{
    begin();
    pay = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("pay")));
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", rules), 0);
    IS(write_node(WANT_CREATE, "/other", "1"), 0);
    IS(send_as(pay, want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_a", source)), 0);
}

static bool other_is_unchanged(void)
{
    struct node n;

    return node_read(trial_view(&t), BYTES_LIT("/other"), &n) && n.version == 0;
}

static int call_as(uint64_t as)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("pay_a"),
                         .function = BYTES_LIT("f"),
                         .args = BYTES_LIT("\xc0") };

    return answer(trial_send(&t, as, &q))->code;
}

static void neither_a_timer_nor_an_administrators_call_leaves_the_owners_paths(void)
{
    begin_with_team("allow own pay_* /pay",
                    "return { on = { { every = 1000, run = 'f' } }, f = " WRITES_OTHER
                    " }");
    trial_advance(&t, 3000);
    OK(trial_runs(&t) > 0);
    IS(call_as(0), ERR_NOT_PERMITTED);
    OK(other_is_unchanged());
    end();
}

static void the_owners_permissions_do_not_replace_the_callers(void)
{
    begin_with_team("allow own pay_* /other",
                    "return { f = function(tx) return tx:get('/other') end }");
    const uint64_t web = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("web")));

    IS(write_node(WANT_SET, ACCESS_USERS "/web", "allow pay_a /web"), 0);
    IS(call_as(web), ERR_NOT_PERMITTED);
    IS(call_as(pay), 0);
    end();
}

static void a_history_that_is_too_large_to_search_keeps_the_owner(void)
{
    static char version[1000000];
    char path[64];

    memset(version, ' ', sizeof version - 1);
    for (int versions = 20; versions <= 40; versions += 20) {
        begin_with_team("allow own pay_* /pay", "return { f = function() end }");
        for (int i = 0; i < versions; i++) {
            snprintf(path, sizeof path, SCRIPT_HISTORY "/pay_a/%020d", i);
            IS(write_node(WANT_CREATE, path, version), 0);
        }
        IS(write_node(WANT_SET, ACCESS_USERS "/pay", ""), 0);
        IS(write_node(WANT_SET, SCRIPT_DIRECTORY "/pay_a",
                      "return { f = " WRITES_OTHER " }"),
           0);
        IS(call_as(0), versions == 20 ? 0 : ERR_NOT_PERMITTED);
        end();
    }
}

static void a_revocation_applies_although_its_transaction_ran_the_owners_trigger(void)
{
    const struct want both[] = { want(WANT_SET, ACCESS_USERS "/pay", ""),
                                 want(WANT_CREATE, "/other/a", "") };

    begin_with_team("allow own pay_* /other",
                    "return { on = { { path = '/other/*', react = '_f' } },"
                    "_f = function() end, f = " WRITES_OTHER " }");
    IS(answer(send_wants(both, 2))->code, 0);
    IS(call_as(0), ERR_NOT_PERMITTED);
    OK(other_is_unchanged());
    end();
}

static void a_copy_cannot_store_a_recipe_without_an_owner(void)
{
    struct want copy = want(WANT_COPY, "/other", NULL);

    begin_with_team("allow own pay_* /other\nallow admin /tidelock/recipes",
                    "return { a = 1 }");
    IS(send_as(pay, want(WANT_SET, "/other", "return { f = function() end }")), 0);
    copy.to = BYTES_LIT(SCRIPT_DIRECTORY "/pay_b");
    IS(send_as(pay, copy), ERR_NOT_PERMITTED);
    IS(send_as(0, copy), 0);
    end();
}

#define ENDLESS(BINDING)                                                                   \
    "return { on = { { " BINDING " = '_f' } }, _f = function(tx, event)\n"                 \
    "while tx:fuel() > 800000 do end return (event.at or 0) + 1 end }"

static uint64_t open_with_ephemeral(uint64_t by, const char *path)
{
    const uint64_t opened = trial_open_as(&t, 1000, by);
    struct want create = want(WANT_CREATE, path, "");

    create.flags |= TX_EPHEMERAL;
    IS(send_as(opened, create), 0);
    return opened;
}

static struct node node_at(const char *path)
{
    struct node n = { 0 };

    OK(node_read(trial_view(&t), bytes_str(path), &n));
    return n;
}

/* With `waits`, each session ends in steps, because its call has a slow `cancel`. With
 * `alternates`, the other user has a session that is due after each of the team's. */
static void expire_beside_slow_triggers(bool waits, bool alternates)
{
    enum { SESSIONS = 40 };
    struct request wait = { .kind = REQUEST_CALL,
                            .recipe = BYTES_LIT("pay_a"),
                            .function = BYTES_LIT("f"),
                            .args = BYTES_LIT("\xc0") };
    char path[32];

    begin_with_team("allow own pay_* /pay\nallow read create /pay",
                    "return { on = { { path = '/pay/*', react = '_f' } },"
                    "f = function(tx) return tx:wait('/pay/never') end, "
                    "cancel = function(tx) while tx:fuel() > 500000 do end end,"
                    "_f = function(tx, event) if event.kind ~= 'delete' then return end\n"
                    "while tx:fuel() > 500000 do end end }");
    const uint64_t web = trial_add_user(&t, BYTES_LIT("web"));

    IS(write_node(WANT_SET, ACCESS_USERS "/web", "allow create /other\nallow pay_a /pay"),
       0);
    IS(write_node(WANT_CREATE, "/pay", ""), 0);
    shares = (struct user_shares){ 0 };
    t.resolver->shares = &shares;
    for (int i = 0; i < SESSIONS; i++) {
        snprintf(path, sizeof path, "/pay/%d", i);
        const uint64_t own = open_with_ephemeral(trial_principal(&t, pay), path);

        if (waits) IS(answer(trial_send(&t, own, &wait))->code, 1);
        trial_vanish(&t, own);
        snprintf(path, sizeof path, "/other/%d", i);
        if (alternates) trial_vanish(&t, open_with_ephemeral(web, path));
    }
    trial_advance(&t, 1);
    const uint64_t other = open_with_ephemeral(web, "/other/lock");

    if (waits) IS(answer(trial_send(&t, other, &wait))->code, 1);
    trial_vanish(&t, other);
    t.rounds_max = 1;
    const uint64_t runs = trial_runs(&t);

    for (int i = 0; i < 5000 && node_at("/other").children > 0; i++) trial_advance(&t, 40);
    IS(node_at("/other").children, 0);
    OK(node_at("/pay").children > SESSIONS / 2);
    OK(trial_runs(&t) - runs < SESSIONS / 2);
    trial_advance(&t, 20000);
    IS(node_at("/pay").children, 0);
    t.resolver->shares = NULL;
    end();
}

static void a_teams_slow_triggers_do_not_delay_the_expiry_of_other_users_sessions(void)
{
    expire_beside_slow_triggers(false, false);
    expire_beside_slow_triggers(true, false);
    expire_beside_slow_triggers(false, true);
}

static void a_call_without_permission_is_denied_instead_of_held_by_a_migration(void)
{
    begin_with_team("allow own pay_* /pay",
                    "return { f = function(tx) tx:call('r.f') end }");
    const uint64_t web = trial_open_as(&t, 10000, trial_add_user(&t, BYTES_LIT("web")));

    IS(write_node(WANT_SET, ACCESS_USERS "/web", "allow own r /web"), 0);
    IS(send_as(web,
               want(WANT_CREATE, SCRIPT_DIRECTORY "/r", "return { f = function() end }")),
       0);
    IS(call_as(pay), ERR_NOT_PERMITTED);
    t.rounds_max = 1;
    IS(send_as(web, want(WANT_SET, SCRIPT_DIRECTORY "/r", ENDLESS("version = 2, migrate"))),
       0);
    IS(call_as(pay), ERR_NOT_PERMITTED);
    end();
}

int main(void)
{
    TEST(neither_a_timer_nor_an_administrators_call_leaves_the_owners_paths);
    TEST(the_owners_permissions_do_not_replace_the_callers);
    TEST(a_history_that_is_too_large_to_search_keeps_the_owner);
    TEST(a_revocation_applies_although_its_transaction_ran_the_owners_trigger);
    TEST(a_copy_cannot_store_a_recipe_without_an_owner);
    TEST(a_teams_slow_triggers_do_not_delay_the_expiry_of_other_users_sessions);
    TEST(a_call_without_permission_is_denied_instead_of_held_by_a_migration);
    return tap_done();
}
