/* The limits and the messages of timers, and of triggers at the end of a session. */
#include "tests/lib/recipes/trial_messages.h"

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

int main(void)
{
    TEST(the_triggers_of_one_expired_node_have_limits);
    TEST(a_chain_of_triggers_after_an_expiry_is_at_most_64_deep);
    TEST(a_failed_timer_is_retried_after_twice_the_time_up_to_five_minutes);
    TEST(each_failing_function_is_listed_once_as_far_as_there_is_room);
    TEST(a_timer_whose_record_cannot_be_stored_does_not_take_effect);
    TEST(a_damaged_record_of_a_schedule_is_replaced);
    return tap_done();
}
