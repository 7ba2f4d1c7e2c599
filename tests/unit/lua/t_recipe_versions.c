/* t_recipe_versions.c -- a call goes on with the version of the recipe that it began with,
 * also under another leader; what is replaced is kept.
 *
 * Method: lua/trial/trial.h, a whole server in memory. The recipe's function `v` waits for
 * the node /go and answers the number of its version; so does `cancel`, into /cancelled. */
#include <stdio.h>

#include "core/session/session.h"
#include "tests/lib/recipes/trial_one.h"

static int put(const char *name, int version)
{
    char source[600];

    snprintf(source, sizeof source,
             "return { v = function(tx, go) if tx:exists(go) then return %d end "
             "return tx:wait(go) end, "
             "nested = function(tx, go) return tx:call('r.v', go) end, "
             "cancel = function(tx) tx:create('/cancelled', '%d') end }",
             version, version);
    return put_source(name, source);
}

static size_t call(const char *recipe, const char *function, uint64_t timeout_ms)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = BYTES_LIT("\xa3/go"),
                         .timeout_ms = timeout_ms };

    return trial_send(&t, session, &q);
}

/* The number that the call answered; -1 while it waits, or a code. */
static int number(size_t handle)
{
    const struct result *r = answer(handle);

    if (r->code != 0) return r->code == 1 ? -1 : r->code;
    return r->value.len == 1 ? r->value.ptr[0] : -100;
}

static bool node_is(const char *path, const char *data)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) &&
           bytes_equal(n.data, bytes_str(data));
}

static uint64_t kept_count(void)
{
    struct node n;

    return node_read(trial_view(&t), BYTES_LIT("/tidelock/history/r"), &n) ? n.children : 0;
}

static void a_waiting_call_ends_on_its_version(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t first = call("r", "v", 0);
    IS(put("r", 2), 0);
    size_t second = call("r", "v", 0);
    IS(put("r", 3), 0);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(first), 1);
    IS(number(second), 2);
    IS(number(call("r", "v", 0)), 3);
    IS(kept_count(), 2);
    end();
}

static void an_error_of_an_older_version_says_so(void)
{
    begin();
    IS(put_source("r", "return { v = function(tx, go)\n if tx:exists(go) then error('old') end "
                       "return tx:wait(go) end }"), 0);
    const size_t first = call("r", "v", 0);
    IS(put("r", 2), 0);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    const struct bytes said = answer(first)->message;
    OK(memmem(said.ptr, said.len, "r:2: old (this call started with version ", 41) != NULL);
    end();
}

static void another_leader_goes_on_with_that_version(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t first = call("r", "v", 0);
    trial_new_leader(&t);
    IS(put("r", 2), 0);
    size_t second = call("r", "v", 0);
    IS(put("r", 3), 0);
    trial_new_leader(&t);
    IS(number(first), -1);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(first), 1);
    IS(number(second), 2);
    end();
}

static void a_recipe_that_it_calls_stays_too(void)
{
    begin();
    IS(put("r", 1), 0);
    IS(put("outer", 7), 0);
    size_t nested = call("outer", "nested", 0);
    IS(put("r", 2), 0);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(nested), 1);
    end();
}

static void a_deleted_recipe_still_serves_who_waits(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t first = call("r", "v", 0);
    IS(write_node(WANT_DELETE, "/tidelock/recipes/r", NULL), 0);
    IS(number(call("r", "v", 0)), ERR_NO_RECIPE);
    IS(put("r", 2), 0);
    size_t second = call("r", "v", 0);
    trial_new_leader(&t);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(first), 1);
    IS(number(second), 2);
    end();
}

static void one_that_began_with_a_shipped_recipe_stays_with_it(void)
{
    begin();
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = BYTES_LIT("lock"),
                         .function = BYTES_LIT("acquire"),
                         .args = BYTES_LIT("\x82\xa4path\xa2/l\xa5" "delay\x00") };
    size_t first = trial_send(&t, session, &q), second = trial_send(&t, session, &q);
    IS(answer(first)->code, 0);
    IS(answer(second)->code, 1);
    for (int i = 0; i < SCRIPT_HISTORY_MAX + 5; i++) IS(put("lock", 9), 0);
    trial_new_leader(&t);
    IS(write_node(WANT_DELETE, "/l/holder", NULL), 0);
    IS(answer(second)->code, 0);
    OK(answer(second)->value.len > 1);
    end();
}

static void a_time_limit_runs_cancel_of_that_version(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t first = call("r", "v", 500);
    IS(put("r", 2), 0);
    trial_advance(&t, 1000);
    IS(answer(first)->code, ERR_TIMEOUT);
    OK(node_is("/cancelled", "1"));
    end();
}

static void the_end_of_a_session_runs_cancel_of_that_version(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t first = call("r", "v", 0);
    IS(put("r", 2), 0);
    trial_end(&t, session);
    IS(answer(first)->code, ERR_SESSION_EXPIRED);
    OK(node_is("/cancelled", "1"));
    end();
}

static void a_leader_that_stops_before_cancel_has_run_leaves_nothing(void)
{
    const struct request close = { .kind = REQUEST_SESSION_CLOSE, .session = 1 };
    struct buf request = { 0 };

    begin();
    IS(session, close.session);
    IS(put("r", 1), 0);
    (void) call("r", "v", 0);
    request_encode(&request, &close);
    IS(resolver_submit(t.resolver, &(struct resolver_request){ 1, 0, buf_bytes(&request), 0 }, t.now), 0);
    trial_new_leader(&t); /* the close was never chosen, so the call waits again */
    OK(!node_is("/cancelled", "1"));
    IS(resolver_stats(t.resolver).waiting, 1);
    buf_fini(&request);
    end();
}

static void the_history_is_bounded_except_for_versions_in_use(void)
{
    begin();
    IS(put("r", 0), 0);
    size_t old = call("r", "v", 0);
    for (int i = 1; i < 20; i++) IS(put("r", i), 0);
    IS(kept_count(), 19);
    size_t young = call("r", "v", 0);
    for (int i = 20; i < 25; i++) IS(put("r", i), 0);
    IS(kept_count(), 24);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(old), 0);
    IS(number(young), 19);
    IS(put("r", 25), 0);
    IS(kept_count(), SCRIPT_HISTORY_MAX);
    end();
}

static void only_calls_that_use_a_recipe_keep_its_versions(void)
{
    static const char *const users[] = { "caller", "requirer", "stranger" };

    for (int i = 0; i < 3; i++) {
        begin();
        IS(put("r", 1), 0);
        IS(put_source("caller", "return { v = function(tx, go) return tx:call('r.v', go) end }"), 0);
        IS(put_source("requirer", "return { v = require('r').v }"), 0);
        IS(put("stranger", 1), 0);
        size_t waiting = call(users[i], "v", 0);
        for (int k = 2; k < 25; k++) IS(put("r", k), 0);
        IS(kept_count(), i < 2 ? 23 : SCRIPT_HISTORY_MAX);
        IS(write_node(WANT_CREATE, "/go", ""), 0);
        IS(number(waiting), 1);
        end();
    }
}

static void a_new_leader_keeps_the_versions_of_calls_that_are_not_resent_yet(void)
{
    begin();
    IS(put("r", 1), 0);
    size_t waiting = call("r", "v", 0);
    struct trial_call *calls = (struct trial_call *) (void *) t.calls.ptr;

    calls[waiting].answered = true; /* the next leader does not get it */
    trial_new_leader(&t);
    calls[waiting].answered = false;
    for (int k = 2; k < 25; k++) IS(put("r", k), 0);
    trial_new_leader(&t);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(waiting), 1);
    end();
}

static void the_put_that_would_keep_too_many_versions_is_rejected(void)
{
    int failed = 0;

    begin();
    IS(put("r", 1), 0);
    size_t waiting = call("r", "v", 0);
    for (int i = 0; i < SCRIPT_HISTORY_PINNED_MAX; i++) failed += put("r", 2) != 0;
    IS(failed, 0);
    IS(put("r", 3), ERR_OVER_QUOTA);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(waiting), 1);
    IS(put("r", 3), 0);
    end();
}

static void a_put_deletes_only_a_few_large_versions(void)
{
    enum { VERSIONS = 2 * SCRIPT_HISTORY_MAX };
    static char source[1000000] = "return { v = function() end }";

    memset(source + strlen(source), ' ', sizeof source - strlen(source) - 1);
    begin();
    IS(put("r", 1), 0);
    size_t waiting = call("r", "v", 0);
    for (int i = 0; i < VERSIONS; i++) IS(put_source("r", source), 0);
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(waiting), 1);
    IS(put("r", 2), 0);
    OK(kept_count() < VERSIONS && kept_count() >= VERSIONS - 3);
    for (int i = 0; i < SCRIPT_HISTORY_MAX / 2; i++) IS(put("r", 2), 0);
    IS(kept_count(), SCRIPT_HISTORY_MAX);
    end();
}

static void a_refused_write_keeps_nothing(void)
{
    struct want w = { .kind = WANT_SET,
                      .path = BYTES_LIT("/tidelock/recipes/r"),
                      .data = BYTES_LIT("return { f = function() end }"),
                      .version = 5 };

    begin();
    IS(put("r", 1), 0);
    IS(answer(send_wants(&w, 1))->code, ERR_BAD_VERSION);
    IS(write_node(WANT_SET, "/tidelock/recipes/r", "return {"), ERR_SCRIPT_FAILED);
    IS(kept_count(), 0);
    end();
}

static void a_result_takes_the_place_of_the_mark(void)
{
    struct bytes stored;

    begin();
    IS(put("r", 1), 0);
    uint64_t before = t.machine.zxid;
    size_t first = call("r", "v", 0);
    OK(session_began(trial_view(&t), session, 1) > before);
    OK(!session_result(trial_view(&t), session, 1, &stored));
    IS(write_node(WANT_CREATE, "/go", ""), 0);
    IS(number(first), 1);
    IS(session_began(trial_view(&t), session, 1), 0);
    OK(session_result(trial_view(&t), session, 1, &stored));
    end();
}

int main(void)
{
    TEST(a_waiting_call_ends_on_its_version);
    TEST(an_error_of_an_older_version_says_so);
    TEST(another_leader_goes_on_with_that_version);
    TEST(a_recipe_that_it_calls_stays_too);
    TEST(a_deleted_recipe_still_serves_who_waits);
    TEST(one_that_began_with_a_shipped_recipe_stays_with_it);
    TEST(a_time_limit_runs_cancel_of_that_version);
    TEST(the_end_of_a_session_runs_cancel_of_that_version);
    TEST(a_leader_that_stops_before_cancel_has_run_leaves_nothing);
    TEST(the_history_is_bounded_except_for_versions_in_use);
    TEST(only_calls_that_use_a_recipe_keep_its_versions);
    TEST(a_new_leader_keeps_the_versions_of_calls_that_are_not_resent_yet);
    TEST(the_put_that_would_keep_too_many_versions_is_rejected);
    TEST(a_put_deletes_only_a_few_large_versions);
    TEST(a_refused_write_keeps_nothing);
    TEST(a_result_takes_the_place_of_the_mark);
    return tap_done();
}
