/* t_resolver.c -- what the leader makes of requests, one rule a test.
 *
 * Method: the rig of tests/lib/machine/resolver_rig.h. A batch that is taken is not yet applied, so
 * "in flight" is a state that a test can hold still. Calls are in t_resolver_calls.c, the
 * storm in t_resolver_storm.c. */
#include <stdio.h>

#include "core/resolver/inside.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/session/session.h"
#include "tests/lib/machine/resolver_one.h"

static struct buf passed;

static struct result_part first_part(uint64_t tag)
{
    struct result_parts parts = result_parts_of(rig_answer(&g, tag));
    struct result_part p;

    CHECK(result_part_next(&parts, &p) == 0);
    return p;
}

/* -- Writes -----------------------------------------------------------------------------
 */

static void nothing_is_answered_before_it_is_applied(void)
{
    uint64_t tag;

    begin();
    tag = rig_create(&g, id(a, 1), "/x", 0);
    IS(code(tag), 1);
    rig_take(&g);
    IS(code(tag), 1);
    rig_apply(&g);
    IS(code(tag), 0);
    OK(bytes_equal(first_part(tag).path, BYTES_LIT("/x")));
    OK(first_part(tag).stat.czxid == g.answers[tag].zxid);
    end();
}

static void a_request_sees_what_is_not_chosen_yet(void)
{
    uint64_t created, set;

    begin();
    created = rig_create(&g, id(a, 1), "/x", 0);
    rig_take(&g);
    set = rig_set(&g, id(b, 1), "/x", "v");
    rig_take(&g);
    IS(machine_slot(&g.machine) + 2, g.taken);
    rig_settle(&g);
    IS(code(created), 0);
    IS(code(set), 0);
    IS(first_part(set).stat.version, 1);
    end();
}

static void a_refusal_stands_in_the_batch_and_is_stored(void)
{
    uint64_t first, again;

    begin();
    first = rig_delete(&g, id(a, 1), "/x");
    IS(code(first), 1);
    rig_settle(&g);
    IS(code(first), ERR_NO_NODE);
    STR(message(first), "no_node: /x");
    IS(rig_answer(&g, first)->index, 0);
    rig_create(&g, id(b, 1), "/x", 0);
    again = rig_delete(&g, id(a, 1), "/x");
    rig_settle(&g);
    IS(code(again), ERR_NO_NODE);
    OK(rig_exists(&g, "/x"));
    end();
}

static void a_multi_is_all_or_nothing(void)
{
    struct buf wants = { 0 };
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 3 };
    uint64_t tag;

    begin();
    want_encode(&wants, &(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/m") });
    want_encode(&wants, &(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/m/n") });
    want_encode(
        &wants,
        &(struct want){ .kind = WANT_CHECK, .path = BYTES_LIT("/none"), .version = -1 });
    q.wants = buf_bytes(&wants);
    tag = rig_submit(&g, &q);
    rig_settle(&g);
    IS(code(tag), ERR_NO_NODE);
    IS(rig_answer(&g, tag)->index, 2);
    OK(!rig_exists(&g, "/m"));
    buf_clear(&wants);
    want_encode(&wants, &(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/m") });
    want_encode(&wants, &(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/m/n") });
    q.wants = buf_bytes(&wants);
    q.wants_count = 2;
    tag = rig_submit(&g, &q);
    rig_settle(&g);
    IS(code(tag), 0);
    IS(rig_answer(&g, tag)->parts_count, 2);
    OK(rig_exists(&g, "/m/n"));
    buf_fini(&wants);
    end();
}

/* Together they are more than any batch may hold. */
static void large_writes_go_on_in_the_next_batch(void)
{
    enum { WRITES = 2 * BATCH_BYTES_MAX / (REQUEST_BYTES_MAX / 2) };
    static char data[REQUEST_BYTES_MAX / 2 + 1];
    uint64_t taken;

    begin();
    memset(data, 'x', sizeof data - 1);
    rig_create(&g, id(0, 0), "/large", 0);
    rig_settle(&g);
    taken = g.taken;
    for (int i = 0; i < WRITES; i++) IS(code(rig_set(&g, id(0, 0), "/large", data)), 1);
    OK(g.taken >= taken + WRITES / 2);
    rig_settle(&g);
    IS(code(g.tag), 0);
    end();
}

static void a_create_without_parent_names_the_parent(void)
{
    uint64_t plain, numbered;

    begin();
    plain = rig_create(&g, id(a, 1), "/x/y/z", 0);
    numbered = rig_create(&g, id(a, 2), "/x/", TX_SEQUENTIAL);
    rig_settle(&g);
    IS(code(plain), ERR_NO_NODE);
    STR(message(plain), "no_node: /x/y, the parent of /x/y/z");
    STR(message(numbered), "no_node: /x, the parent of /x/");
    end();
}

/* A source that begins with "!" does not load; each check costs half of a turn. */
static void check_source(struct scripts *s, struct tx *tx, struct bytes name,
                         struct bytes source, struct script_result *out)
{
    (void) tx;
    const bool loads = source.len == 0 || source.ptr[0] != '!';

    (void)s;
    out->fuel = SCRIPT_FUEL_MAX / 2;
    out->outcome = loads ? SCRIPT_DONE : SCRIPT_ERROR;
    out->code = loads ? 0 : ERR_SCRIPT_FAILED;
    buf_put_bytes_raw(&out->message, name);
}

static void begin_with_recipe(void)
{
    begin();
    g.scripts.check = check_source;
    rig_create(&g, id(a, 1), "/tidelock/recipes/r", TX_PARENTS);
    rig_settle(&g);
    OK(rig_exists(&g, "/tidelock/recipes/r")); /* null data is no source */
}

/* In a turn of its own. */
static uint64_t set_source(uint64_t seq, const char *path, const char *source)
{
    resolver_turn(g.resolver);
    return rig_set(&g, id(a, seq), path, source);
}

static void a_recipe_that_does_not_load_is_not_stored(void)
{
    uint64_t bad, good, above, below, elsewhere;

    begin_with_recipe();
    bad = set_source(2, "/tidelock/recipes/r", "!");
    good = set_source(3, "/tidelock/recipes/r", "good");
    above = set_source(4, "/tidelock/recipes", "!");
    rig_create(&g, id(a, 5), "/tidelock/recipes/r/x", 0);
    below = set_source(6, "/tidelock/recipes/r/x", "!");
    rig_create(&g, id(a, 7), "/recipes", 0);
    elsewhere = set_source(8, "/recipes", "!");
    rig_settle(&g);
    IS(code(bad), ERR_SCRIPT_FAILED);
    STR(message(bad), "script_failed: r");
    IS(code(good), 0);
    IS(first_part(good).stat.version, 1);
    IS(code(above), 0);
    IS(code(below), 0);
    IS(code(elsewhere), 0);
    end();
}

static void the_recipes_of_one_request_share_a_budget(void)
{
    struct want set = { .kind = WANT_SET,
                        .path = BYTES_LIT("/tidelock/recipes/r"),
                        .data = BYTES_LIT("good"),
                        .version = -1 };
    struct buf wants = { 0 };
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 3 };
    uint64_t two, three;

    begin_with_recipe();
    for (int i = 0; i < 3; i++) want_encode(&wants, &set);
    q.wants = buf_bytes(&wants);
    three = rig_submit(&g, &q);
    resolver_turn(g.resolver);
    q.wants_count = 2;
    q.wants.len = q.wants.len / 3 * 2;
    two = rig_submit(&g, &q);
    rig_settle(&g);
    IS(code(three), ERR_OVER_BUDGET);
    IS(rig_answer(&g, three)->index, 2);
    IS(code(two), 0);
    buf_fini(&wants);
    end();
}

static void bytes_that_are_no_request_are_refused_at_once(void)
{
    struct resolver_request bad = { 1, 1, BYTES_LIT("\x01\x01"), 0 };

    begin();
    IS(resolver_submit(g.resolver, &bad, g.now), ERR_BAD_MESSAGE);
    OK(!resolver_has_batch(g.resolver));
    end();
}

static void a_request_not_taken_can_be_refused_through_the_batch(void)
{
    struct resolver_request busy = { 1, 0, BYTES_LIT(""), 0 };
    struct session s;

    begin();
    busy.tag = ++g.tag;
    resolver_refuse(g.resolver, &busy, g.now, ERR_BUSY);
    rig_settle(&g);
    IS(code(busy.tag), ERR_BUSY);
    OK(session_read(&g.store.view, a, &s));
    IS(s.last, 0);
    end();
}

/* -- Exactly once -----------------------------------------------------------------------
 */

static void a_repeat_in_flight_gets_the_first_result(void)
{
    uint64_t first, again;

    begin();
    first = rig_create(&g, id(a, 1), "/q-", TX_SEQUENTIAL);
    rig_take(&g);
    again = rig_create(&g, id(a, 1), "/q-", TX_SEQUENTIAL);
    rig_settle(&g);
    IS(code(first), 0);
    OK(told_same(first, again));
    OK(rig_exists(&g, "/q-0000000000"));
    OK(!rig_exists(&g, "/q-0000000001"));
    end();
}

static void a_repeat_after_apply_and_after_a_new_reign_gets_the_first_result(void)
{
    uint64_t first, again;

    begin();
    first = rig_create(&g, id(a, 1), "/q-", TX_SEQUENTIAL);
    rig_settle(&g);
    again = rig_create(&g, id(a, 1), "/q-", TX_SEQUENTIAL);
    rig_settle(&g);
    OK(told_same(first, again));
    rig_new_reign(&g, 0);
    again = rig_create(&g, id(a, 1), "/q-", TX_SEQUENTIAL);
    rig_settle(&g);
    OK(told_same(first, again));
    OK(!rig_exists(&g, "/q-0000000001"));
    end();
}

static void an_acknowledged_seq_is_refused_and_nothing_is_stored(void)
{
    struct request q = { .kind = REQUEST_WRITE, .session = a, .seq = 2, .ack = 1 };
    uint64_t again;

    begin();
    q.session = a;
    rig_create(&g, id(a, 1), "/x", 0);
    rig_submit(&g, &q);
    again = rig_create(&g, id(a, 1), "/x", 0);
    rig_settle(&g);
    IS(code(again), ERR_SEQ_ACKNOWLEDGED);
    end();
}

static void a_gap_waits_and_the_rest_follows_in_seq_order(void)
{
    uint64_t third, second, first;

    begin();
    third = rig_delete(&g, id(a, 3), "/x");
    second = rig_set(&g, id(a, 2), "/x", "v");
    IS(resolver_stats(g.resolver).held, 2);
    OK(!resolver_has_batch(g.resolver));
    first = rig_create(&g, id(a, 1), "/x", 0);
    IS(resolver_stats(g.resolver).held, 0);
    rig_settle(&g);
    IS(code(first), 0);
    IS(code(second), 0);
    IS(code(third), 0);
    OK(g.answers[first].zxid < g.answers[second].zxid);
    OK(g.answers[second].zxid < g.answers[third].zxid);
    end();
}

static void every_arrival_of_a_held_request_is_answered(void)
{
    uint64_t older, newer;

    begin();
    older = rig_create(&g, id(a, 2), "/y", 0);
    newer = rig_create(&g, id(a, 2), "/y", 0);
    IS(resolver_stats(g.resolver).held, 2);
    rig_create(&g, id(a, 1), "/x", 0);
    rig_settle(&g);
    IS(code(newer), 0);
    IS(g.answers[older].count, 1);
    end();
}

static void a_seq_too_far_ahead_is_busy_and_told_what_is_missing(void)
{
    uint64_t far;

    begin();
    rig_create(&g, id(a, 4096), "/x", 0);
    far = rig_create(&g, id(a, 4097), "/x", 0);
    rig_settle(&g);
    IS(code(far), ERR_BUSY);
    OK(strstr(message(far), "seq 1 is missing") != NULL);
    IS(resolver_stats(g.resolver).held, 1);
    end();
}

static void a_request_behind_a_rejected_one_times_out_and_its_session_can_expire(void)
{
    begin();
    for (uint64_t seq = 1; seq < SESSION_RESULTS_MAX; seq++) {
        rig_create(&g, id(a, seq), "/x", 0);
        if (seq % 500 == 0) rig_settle(&g);
    }
    const uint64_t rejected = rig_create(&g, id(a, SESSION_RESULTS_MAX + 1), "/y", 0);
    const uint64_t behind = rig_create(&g, id(a, SESSION_RESULTS_MAX + 2), "/y", 0);

    rig_create(&g, id(a, SESSION_RESULTS_MAX), "/x", 0);
    for (int i = 0; i < 12; i++) {
        if (resolver_has_batch(g.resolver)) rig_settle(&g);
        rig_pass(&g, 1000);
    }
    IS(code(rejected), ERR_BUSY);
    IS(code(behind), ERR_BUSY);
    IS(resolver_stats(g.resolver).held, 0);
    OK(!resolver_renew(g.resolver, a, g.now.now_ms));
    end();
}

static void a_gap_that_is_not_filled_is_told_and_may_be_filled_later(void)
{
    uint64_t second;

    begin();
    second = rig_create(&g, id(a, 2), "/y", 0);
    rig_pass(&g, 2999);
    rig_settle(&g);
    IS(code(second), 1);
    rig_pass(&g, 1);
    rig_settle(&g);
    IS(code(second), ERR_BUSY);
    IS(resolver_stats(g.resolver).held, 0);
    rig_create(&g, id(a, 1), "/x", 0);
    second = rig_create(&g, id(a, 2), "/y", 0);
    rig_settle(&g);
    IS(code(second), 0);
    end();
}

static uint64_t pass(struct rig_id of)
{
    struct request q;

    buf_clear(&passed);
    rejected_request_encode(&passed, PRINCIPAL_UNCHECKED, of.session, of.seq, 0);
    CHECK(request_decode(buf_bytes(&passed), &q) == 0);
    return rig_submit(&g, &q);
}

static void a_passed_seq_lets_the_next_go_on_and_is_still_free(void)
{
    uint64_t second, first, again;

    begin();
    second = rig_create(&g, id(a, 2), "/y", 0);
    IS(resolver_stats(g.resolver).held, 1);
    pass(id(a, 1));
    rig_settle(&g);
    IS(code(second), 0);
    rig_new_reign(&g, 0);
    pass(id(a, 1));
    first = rig_create(&g, id(a, 1), "/x", 0);
    pass(id(a, 1));
    again = rig_create(&g, id(a, 1), "/x", 0);
    rig_settle(&g);
    IS(code(first), 0);
    OK(bytes_equal(buf_bytes(&g.answers[first].bytes), buf_bytes(&g.answers[again].bytes)));
    end();
}

/* -- Sessions ---------------------------------------------------------------------------
 */

static void expiry_takes_all_ephemerals_in_one_transaction(void)
{
    uint64_t zxid;

    begin();
    rig_create(&g, id(a, 1), "/e1", TX_EPHEMERAL);
    rig_create(&g, id(a, 2), "/e2", TX_EPHEMERAL);
    rig_create(&g, id(b, 1), "/kept", TX_EPHEMERAL);
    rig_settle(&g);
    rig_pass(&g, 4000);
    OK(resolver_renew(g.resolver, b, g.now.now_ms));
    zxid = g.machine.zxid;
    rig_pass(&g, 1001);
    IS(resolver_stats(g.resolver).expiries, 1);
    OK(!resolver_renew(g.resolver, a, g.now.now_ms)); /* resolved, if not yet applied */
    rig_settle(&g);
    OK(!rig_exists(&g, "/e1"));
    OK(!rig_exists(&g, "/e2"));
    OK(rig_exists(&g, "/kept"));
    IS(g.machine.zxid, zxid + 1);
    end();
}

/* Whoever asks for something meanwhile gets it between two of the turns. */
static void a_crowd_that_expires_leaves_room_in_every_turn(void)
{
    enum { CROWD = 2000 };
    uint64_t ended = 0, turns = 0;

    begin();
    for (int i = 0; i < CROWD; i++) rig_open(&g);
    rig_pass(&g, 5001);
    for (; resolver_has_batch(g.resolver); turns++) {
        uint64_t now = resolver_stats(g.resolver).expiries;

        OK(now - ended <= CROWD / 4);
        ended = now;
        rig_take(&g);
        rig_pass(&g, 0);
    }
    OK(turns >= 4);
    IS(ended, CROWD + 2);
    end();
}

/* Among it a node that expires, and a call that has waited for long enough. */
static void a_giant_that_ends_holds_up_nothing_that_is_due(void)
{
    enum { GIANT = 4000, TICKS_MAX = 8 };
    const struct want lock = { .kind = WANT_CREATE_AS, .path = BYTES_LIT("/lock"),
                               .version = -1, .ttl_ms = 5001 };
    const struct request call = { .kind = REQUEST_CALL, .session = b, .seq = 1,
                                  .recipe = BYTES_LIT("any"), .function = BYTES_LIT("read"),
                                  .args = BYTES_LIT("/never"), .timeout_ms = 5001 };
    char path[16];
    uint64_t waiter;

    begin();
    for (uint64_t i = 1; i <= GIANT; i++) {
        snprintf(path, sizeof path, "/%06u", (unsigned) i);
        rig_create(&g, id(a, i), path, TX_EPHEMERAL);
        if (i % 500 == 0) rig_settle(&g);
    }
    rig_want(&g, id(0, 0), &lock);
    waiter = rig_submit(&g, &call);
    rig_settle(&g);
    rig_pass(&g, 4000);
    OK(resolver_renew(g.resolver, b, g.now.now_ms));
    rig_pass(&g, 1001);
    for (int i = 0; i < TICKS_MAX; i++) {
        rig_take(&g);
        rig_pass(&g, 1);
    }
    while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
    OK(rig_exists(&g, "/004000")); /* it has not ended */
    OK(!rig_exists(&g, "/lock"));
    IS(rig_answer(&g, waiter)->code, ERR_TIMEOUT);
    end();
}

static void giants_that_end_take_turns(void)
{
    enum { GIANT = 2500 };
    char path[16];

    begin();
    for (uint64_t i = 1; i <= GIANT; i++) {
        snprintf(path, sizeof path, "/a%06u", (unsigned) i);
        rig_create(&g, id(a, i), path, TX_EPHEMERAL);
        path[1] = 'b';
        rig_create(&g, id(b, i), path, TX_EPHEMERAL);
        if (i % 500 == 0) rig_settle(&g);
    }
    rig_pass(&g, 5001);
    while (rig_exists(&g, "/a001500") && rig_exists(&g, "/b001500")) {
        rig_take(&g);
        while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
        rig_pass(&g, 1);
    }
    OK(!rig_exists(&g, "/a001100"));
    OK(!rig_exists(&g, "/b001100"));
    end();
}

static void after_an_end_is_resolved_nothing_of_the_session_is(void)
{
    uint64_t closed, late;

    begin();
    closed = rig_close(&g, a);
    late = rig_create(&g, id(a, 1), "/x", TX_EPHEMERAL);
    rig_settle(&g);
    IS(code(closed), 0);
    IS(code(late), ERR_SESSION_EXPIRED);
    OK(!rig_exists(&g, "/x"));
    IS(code(rig_close(&g, a)), 1);
    rig_settle(&g);
    IS(code(g.tag), ERR_SESSION_EXPIRED);
    end();
}

static void the_end_answers_what_the_session_still_has_here(void)
{
    uint64_t waiting, held;

    begin();
    waiting = rig_call(&g, id(a, 1), "any.read", "/none");
    held = rig_create(&g, id(a, 3), "/x", 0);
    rig_close(&g, a);
    IS(resolver_stats(g.resolver).waiting, 0);
    IS(resolver_stats(g.resolver).held, 0);
    rig_settle(&g);
    IS(code(waiting), ERR_SESSION_EXPIRED);
    IS(code(held), ERR_SESSION_EXPIRED);
    end();
}

static void requests_renew_their_session(void)
{
    begin();
    rig_pass(&g, 4000);
    rig_create(&g, id(a, 1), "/x", 0);
    rig_pass(&g, 4000);
    OK(resolver_renew(g.resolver, a, g.now.now_ms));
    OK(!resolver_renew(g.resolver, b, g.now.now_ms));
    end();
}

static void a_session_too_large_for_one_batch_ends_in_parts(void)
{
    char path[1100];

    begin();
    rig_create(&g, id(0, 0), "/e", 0);
    memset(path, 'x', sizeof path);
    for (uint64_t seq = 1; seq <= 3000; seq++) {
        int len = snprintf(path, sizeof path, "/e/%06u", (unsigned)seq);

        path[len] = 'x';
        path[1020] = '\0';
        rig_create(&g, id(a, seq), path, TX_EPHEMERAL);
        IS(g.code, 0);
        if (seq % 100 == 0) rig_settle(&g);
    }
    rig_settle(&g);
    rig_pass(&g, 5001);
    rig_settle(&g);
    OK(!resolver_renew(g.resolver, a, g.now.now_ms));
    while (resolver_stats(g.resolver).behind) {
        rig_pass(&g, 10);
        rig_settle(&g);
    }
    rig_delete(&g, id(0, 0), "/e");
    rig_settle(&g);
    IS(code(g.tag), 0);
    end();
}

static bool (*seek)(struct kv_view *v, struct bytes prefix, struct bytes from,
                    enum kv_direction direction, struct buf *key);
static bool looked_at_first;

/* Whoever asks from a session's first node on passes all that are gone. The search for grants has no
 * session in its prefix, and can pause. */
static bool seek_watched(struct kv_view *v, struct bytes prefix, struct bytes from,
                         enum kv_direction direction, struct buf *key)
{
    if (prefix.ptr[0] == 'e' && prefix.len > 1 && from.len <= prefix.len) looked_at_first = true;
    return seek(v, prefix, from, direction, key);
}

static void a_next_leader_goes_on_where_the_end_of_a_giant_stands(void)
{
    enum { GIANT = 3000 };
    char path[16];

    begin();
    for (uint64_t i = 1; i <= GIANT; i++) {
        snprintf(path, sizeof path, "/%06u", (unsigned) i);
        rig_create(&g, id(a, i), path, TX_EPHEMERAL);
        if (i % 500 == 0) rig_settle(&g);
    }
    rig_pass(&g, 5001);
    for (int i = 0; i < 4; i++) {
        rig_take(&g);
        rig_apply(&g);
        rig_pass(&g, 0);
    }
    OK(!rig_exists(&g, "/000001"));
    OK(rig_exists(&g, "/003000"));
    seek = g.machine.applied->view.seek;
    g.machine.applied->view.seek = seek_watched;
    rig_new_reign(&g, 0);
    for (int i = 0; i < 8; i++) rig_pass(&g, 100);
    OK(!looked_at_first);
    g.machine.applied->view.seek = seek;
    for (int i = 0; i < GIANT / 100; i++) {
        rig_settle(&g);
        rig_pass(&g, 100);
    }
    rig_settle(&g);
    OK(!rig_exists(&g, "/003000"));
    session_check(&g.machine.applied->view);
    end();
}

/* Its locks would linger if it had expired. */
static void a_close_stands_under_the_next_leader(void)
{
    enum { GIANT = 3000 };
    char path[16];

    begin();
    for (uint64_t i = 1; i <= GIANT; i++) {
        snprintf(path, sizeof path, "/%06u", (unsigned) i);
        rig_want(&g, id(a, i),
                 &(struct want){ .kind = WANT_CREATE_AS,
                                 .path = bytes_str(path),
                                 .flags = TX_EPHEMERAL,
                                 .linger_ms = 60000 });
        if (i % 500 == 0) rig_settle(&g);
    }
    (void) rig_close(&g, a);
    rig_take(&g);
    rig_apply(&g);
    OK(!rig_exists(&g, "/000001"));
    OK(rig_exists(&g, "/003000"));
    rig_new_reign(&g, 0);
    rig_pass(&g, 10); /* its server asks again when it has heard of the new leader */
    const uint64_t again = rig_close(&g, a);
    for (int i = 0; i < GIANT / 100; i++) {
        rig_settle(&g);
        rig_pass(&g, 0);
    }
    rig_settle(&g);
    IS(code(again), 0);
    unsigned left = 0;
    for (uint64_t i = 1; i <= GIANT; i++) {
        snprintf(path, sizeof path, "/%06u", (unsigned) i);
        left += rig_exists(&g, path);
    }
    IS(left, 0);
    end();
}

int main(void)
{
    TEST(nothing_is_answered_before_it_is_applied);
    TEST(a_request_sees_what_is_not_chosen_yet);
    TEST(a_refusal_stands_in_the_batch_and_is_stored);
    TEST(a_multi_is_all_or_nothing);
    TEST(large_writes_go_on_in_the_next_batch);
    TEST(a_create_without_parent_names_the_parent);
    TEST(a_recipe_that_does_not_load_is_not_stored);
    TEST(the_recipes_of_one_request_share_a_budget);
    TEST(bytes_that_are_no_request_are_refused_at_once);
    TEST(a_request_not_taken_can_be_refused_through_the_batch);
    TEST(a_repeat_in_flight_gets_the_first_result);
    TEST(a_repeat_after_apply_and_after_a_new_reign_gets_the_first_result);
    TEST(an_acknowledged_seq_is_refused_and_nothing_is_stored);
    TEST(a_gap_waits_and_the_rest_follows_in_seq_order);
    TEST(every_arrival_of_a_held_request_is_answered);
    TEST(a_seq_too_far_ahead_is_busy_and_told_what_is_missing);
    TEST(a_request_behind_a_rejected_one_times_out_and_its_session_can_expire);
    TEST(a_gap_that_is_not_filled_is_told_and_may_be_filled_later);
    TEST(a_passed_seq_lets_the_next_go_on_and_is_still_free);
    TEST(expiry_takes_all_ephemerals_in_one_transaction);
    TEST(a_crowd_that_expires_leaves_room_in_every_turn);
    TEST(a_giant_that_ends_holds_up_nothing_that_is_due);
    TEST(giants_that_end_take_turns);
    TEST(after_an_end_is_resolved_nothing_of_the_session_is);
    TEST(the_end_answers_what_the_session_still_has_here);
    TEST(requests_renew_their_session);
    TEST(a_session_too_large_for_one_batch_ends_in_parts);
    TEST(a_next_leader_goes_on_where_the_end_of_a_giant_stands);
    TEST(a_close_stands_under_the_next_leader);
    return tap_done();
}
