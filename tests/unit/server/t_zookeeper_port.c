/* How the ZooKeeper port handles connections and replies in states that a real server reaches only
 * by a race or after a long time. */
#include "tests/lib/server/fake_zookeeper_port.h"

/* --- connecting --- */

/* `flag` is the byte that asks for read-only mode, or -1 for none. */
static bool connect_with(int64_t seen, uint64_t session, const char *password, int flag)
{
    buf_clear(&out);
    jute_put_int(&out, 0);
    jute_put_long(&out, seen);
    jute_put_int(&out, 5000);
    jute_put_long(&out, (int64_t) session);
    jute_put_bytes(&out, bytes_str(password));
    if (flag >= 0) jute_put_bool(&out, flag);
    return zk_connect_request(c, buf_bytes(&out));
}

static bool provoke(int cause)
{
    fake.must_encrypt = cause == 0;
    script.is_anonymous = cause == 2;
    if (cause <= 2) IS(connect_with(cause == 1, 0, "", -1), cause == 2);
    if (cause == 3) (void) zk_sasl_step(&out, &job, BYTES_LIT(""));
    if (cause == 4) zk_sasl_reload(&service, &all.sasl);
    if (cause == 5) zk_log_limit(c, "why", 1);
    return logged()[0] != '\0';
}

static void each_recurring_problem_is_logged_at_once_and_then_at_intervals(void)
{
    for (int cause = 0; cause <= 5; cause++) {
        const uint64_t interval_ms = cause == 5 ? 1000 : 10000;

        begin();
        if (cause == 4) strcpy(config.zookeeper_sasl_users, "/");
        for (int round = 0; round < 2; round++) {
            OK(provoke(cause));
            fake.now_ms += interval_ms - (cause == 4 ? 1000 : 1);
            OK(!provoke(cause));
            fake.now_ms += cause == 4 ? 1000 : 1;
        }
        end();
    }
}

static enum frame_result cut_after_length(int32_t length)
{
    size_t len;

    buf_clear(&out);
    jute_put_int(&out, length);
    return port->cut(c, buf_bytes(&out), &len);
}

static void only_the_connect_request_is_limited_to_4_kib(void)
{
    begin();
    IS(cut_after_length(4096), FRAME_INCOMPLETE);
    IS(cut_after_length(4097), FRAME_INVALID);
    c->greeted = true;
    IS(cut_after_length(ZK_MESSAGE_BYTES_MAX), FRAME_INCOMPLETE);
    end();
}

static void a_connect_request_needs_a_login_and_a_job(void)
{
    begin();
    script.hello_code = ERR_BUSY;
    OK(!connect_with(0, 0, "", -1));
    script.hello_code = 0;
    script.has_no_job = true;
    OK(!connect_with(0, 0, "", -1));
    script.has_no_job = false;
    STR(calls(), "");
    OK(connect_with(-1, 0, "", -1) && c->one_by_one && dispatched.kind == JOB_OPENS);
    OK(connect_with(0, SESSION, "short", -1));
    STR(calls(), "dispatch ok;dispatch bad_secret;");
    STR(logged(), "");
    end();
}

static void a_read_only_session_needs_data_a_second_without_a_leader_and_its_secret(void)
{
    begin();
    fake.leaderless_ms = 1001;
    OK(!zk_serves_read_only(&service));
    fake.status.zxid = 1;
    OK(connect_with(0, SESSION, "x123456789abcdef", 1) &&
       connect_with(0, SESSION + 1, SECRET, 1));
    script.is_foreign = true;
    OK(connect_with(0, SESSION, SECRET, 1));
    script.is_foreign = false;
    OK(connect_with(0, 0x7eull << 56, "short", 1) && !own->read_only);
    STR(calls(), repeated("dispatch no_quorum;", 4));
    OK(connect_with(0, SESSION, SECRET, 1) && own->read_only && own->session == SESSION);
    OK(dispatched.class == JOB_LOCAL && memcmp(dispatched.secret, SECRET, 16) == 0);
    OK(zk_read_only_connect(&dispatched, 0, BYTES_LIT("")) && dispatched.secret[0] == 0);
    STR(calls(), "dispatch ok;");
    fake.now_ms = own->timeout_ms + 1;
    c->heard_ms = 1;
    zk_look_after(c);
    STR(calls(), "");
    c->heard_ms = 0;
    zk_look_after(c);
    c->heard_ms = 1;
    fake.leaderless_ms = 1000;
    zk_look_after(c);
    STR(calls(), "end;end;");
    end();
}

static int attach(uint64_t session, const char *secret)
{
    job = (struct job){ .conn = c, .renew = session };
    memcpy(job.secret, secret, sizeof job.secret);
    buf_clear(&out);
    return zk_connect_attached(&out, &job);
}

static void a_session_that_changes_while_it_is_attached_is_reported_as_expired(void)
{
    begin();
    IS(attach(SESSION + 1, SECRET), ERR_SESSION_EXPIRED);
    OK(job.ends && out.len == 40);
    IS(attach(SESSION, "x123456789abcdef"), ERR_BAD_SECRET);
    OK(job.ends && out.len == 40 && out.ptr[39] == 0);
    script.has_no_job = true;
    OK(attach(SESSION, SECRET) == 0 && job.ends && out.len == 0);
    STR(calls(), "");
    script.has_no_job = false;
    OK(attach(SESSION, SECRET) == 0 && !job.ends && out.len == 0);
    OK(dispatched.express && dispatched.is_heartbeat && dispatched.session == SESSION);
    for (int code = 0; code >= -1; code--) { /* a result without a part, and an error */
        job.ends = false;
        zk_connect_opened(&out, &job, &(struct result){ .code = code });
        OK(job.ends && out.len == 0);
    }
    end();
}

static void a_session_is_renewed_once_after_its_client_spoke(void)
{
    begin();
    zk_look_after(c);
    own->session = SESSION;
    own->spoke = true;
    for (int i = 0; i < 3; i++) {
        script.read_code = i == 0 ? ERR_BUSY : 0;
        zk_look_after(c);
    }
    own->session++;
    script.is_closing = true;
    zk_look_after(c);
    STR(calls(), "renew;renew;");
    script.is_closing = false;
    zk_look_after(c);
    STR(calls(), "end;");
    end();
}

static void put_ping(struct buf *in)
{
    jute_put_int(in, ZK_HEAD_BYTES);
    jute_put_int(in, -2);
    jute_put_int(in, JUTE_PING);
}

static void pings_overtake_a_held_request_and_only_new_input_renews_the_session(void)
{
    enum { REPLY_BYTES = 20 };

    begin();
    own->session = SESSION;
    c->is_held = true;
    jute_put_bytes(&c->in, message_of(JUTE_COUNT_CHILDREN, "/"));
    buf_put_bytes_raw(&out, buf_bytes(&c->in));
    put_ping(&c->in);
    zk_look_after(c);
    IS(c->out.pending.len, 0);
    jute_put_bytes(&c->in, message_of(JUTE_EXISTS, "/a"));
    jute_put_bytes(&out, message_of(JUTE_EXISTS, "/a"));
    put_ping(&c->in);
    jute_put_int(&c->in, ZK_HEAD_BYTES); /* the start of a third ping */
    jute_put_int(&out, ZK_HEAD_BYTES);
    zk_look_after(c);
    STR(calls(), "renew;renew;");
    OK(bytes_equal(buf_bytes(&c->in), buf_bytes(&out)));
    IS(c->out.pending.len, 2 * REPLY_BYTES);
    struct reader reply = reader_of(buf_bytes(&c->out.pending));
    IS(jute_int(&reply), REPLY_BYTES - 4);
    IS(jute_int(&reply), -2);
    zk_look_after(c);
    STR(calls(), "");
    IS(c->out.pending.len, 2 * REPLY_BYTES);
    c->in.len -= 4;
    while (c->in.len <= CONN_HELD_BYTES_MAX) put_ping(&c->in);
    zk_look_after(c);
    IS(c->out.pending.len, 2 * REPLY_BYTES);
    buf_fini(&c->in);
    buf_fini(&c->out.pending);
    end();
}

static void a_watcher_whose_pings_stay_unread_renews_its_session_by_reading(void)
{
    begin();
    own->session = SESSION;
    c->is_behind = true;
    c->moved_ms = fake.now_ms;
    zk_look_after(c);
    STR(calls(), "renew;");
    fake.now_ms += 1000; /* it has read nothing since */
    zk_look_after(c);
    STR(calls(), "");
    c->moved_ms = fake.now_ms;
    c->reading = true; /* it could have sent a ping */
    zk_look_after(c);
    STR(calls(), "");
    end();
}

/* --- requests and replies --- */

static bool take(int32_t type)
{
    buf_clear(&out);
    jute_put_bytes(&out, message_of(type, "/"));
    c->greeted = true;
    return port->take(c, buf_bytes(&out));
}

static void a_message_renews_its_session_if_the_sweep_is_late(void)
{
    begin();
    own->session = SESSION;
    zk_look_after(c);
    for (int i = 0; i < 3; i++) {
        fake.now_ms += 1000;
        OK(take(JUTE_PING));
        STR(calls(), i == 1 ? "renew;leave;dispatch ok;" : "leave;dispatch ok;");
    }
    zk_look_after(c);
    STR(calls(), "renew;");
    fake.now_ms += 1000;
    OK(take(JUTE_PING));
    own->read_only = true;
    fake.now_ms += 1000;
    OK(take(JUTE_PING));
    STR(calls(), repeated("leave;dispatch ok;", 2));
    end();
}

static void a_request_needs_a_job_and_must_not_be_quarantined(void)
{
    begin();
    OK(take(JUTE_PING) && dispatched.is_heartbeat && own->spoke);
    OK(take(JUTE_EXISTS) && !dispatched.is_heartbeat && !c->one_by_one);
    OK(take(JUTE_SASL) && c->one_by_one);
    STR(calls(), repeated("leave;dispatch ok;", 3));
    script.is_quarantined = true;
    OK(take(JUTE_EXISTS) && dispatched.method == ZK_REFUSED);
    STR(calls(), "dispatch ok;");
    script.has_no_job = true;
    OK(!take(JUTE_EXISTS));
    end();
}

enum { CLOSED = 1 };

/* The error of the reply in `out`, or CLOSED. */
static int outcome(void)
{
    struct reader r = reader_of(buf_bytes(&out));
    const bool ends = job.ends;

    IS(ends, out.len == 0);
    (void) jute_long(&r);
    (void) jute_long(&r);
    buf_clear(&out);
    job.ends = false;
    return ends ? CLOSED : jute_int(&r);
}

static int outcome_of(struct result r)
{
    port->result(&out, &job, &r);
    return outcome();
}

static void expect_reply_to(int32_t type, const char *path)
{
    struct buf items = { 0 };

    zk_reply_context_put_item(&items, type, bytes_str(path));
    zk_reply_context_put(c, &(struct zk_reply_context){ .number = job.number, .count = 1 },
                         buf_bytes(&items));
    buf_fini(&items);
}

static void an_error_that_zookeeper_cannot_express_closes_the_connection(void)
{
    begin();
    job.guards = 1;
    IS(outcome_of(
           (struct result){ .code = ERR_BUSY, .message = BYTES_LIT("busy: limit x") }),
       JUTE_QUOTA_EXCEEDED);
    IS(outcome_of((struct result){ .code = ERR_BUSY, .message = BYTES_LIT("busy") }),
       CLOSED);
    IS(outcome_of(
           (struct result){ .code = ERR_NO_NODE, .message = BYTES_LIT("busy: limit x") }),
       JUTE_NO_NODE);
    IS(outcome_of((struct result){ .code = ERR_BAD_MESSAGE }), JUTE_BAD_ARGUMENTS);
    IS(outcome_of((struct result){ .code = ERR_NODE_EXISTS, .index = 1 }),
       JUTE_NODE_EXISTS);
    expect_reply_to(JUTE_CREATE, "/a");
    port->refuse(&out, &job, ERR_NO_QUORUM, NULL);
    IS(outcome(), CLOSED);
    IS(own->notes.len, 0);
    end();
}

static void the_result_of_another_request_closes_the_connection(void)
{
    static const struct {
        int32_t type;
        unsigned kind;
        const char *path;
        int outcome;
    } cases[] = {
        { JUTE_CREATE, WANT_CREATE, "/ab", JUTE_OK },
        { JUTE_CREATE, WANT_CREATE, "/ab1", JUTE_OK },
        { JUTE_CREATE, WANT_CREATE, "/a", CLOSED },
        { JUTE_CREATE, WANT_CREATE, "/ac", CLOSED },
        { JUTE_CREATE, WANT_DELETE, "/ab", CLOSED },
        { JUTE_CHECK, WANT_DELETE, "/ab", CLOSED },
    };

    begin();
    for (size_t i = 0; i < 2 * COUNT_OF(cases); i++) {
        struct buf parts = { 0 };

        job.method = i % 2 == 0 ? JUTE_CREATE : JUTE_MULTI;
        result_part_encode(&parts,
                           &(struct result_part){ .kind = cases[i / 2].kind,
                                                  .path = bytes_str(cases[i / 2].path) });
        expect_reply_to(cases[i / 2].type, "/ab");
        IS(outcome_of((struct result){ .parts_count = 1, .parts = buf_bytes(&parts) }),
           cases[i / 2].outcome);
        buf_fini(&parts);
    }
    expect_reply_to(JUTE_CREATE, "/ab");
    IS(outcome_of((struct result){ .parts_count = 0 }), CLOSED);
    expect_reply_to(JUTE_CREATE, "/ab");
    port->result(&out, &job, &(struct result){ .code = ERR_NO_NODE, .index = 1 });
    IS((int8_t) out.ptr[20 + 9 + 3], JUTE_NO_NODE); /* of the only operation */
    end();
}

static void replies_find_their_context_in_any_order(void)
{
    static const uint64_t order[] = { 2, 4, 1, 3 };
    struct zk_reply_context note;
    struct reader items;

    begin();
    for (job.number = 1; job.number <= 4; job.number++)
        expect_reply_to(JUTE_CREATE, repeated("/#", 9 * job.number));
    for (size_t i = 0; i < COUNT_OF(order); i++) {
        OK(zk_reply_context_take(c, order[i], &note, &items));
        BYTES(zk_reply_context_item_next(&items).path, repeated("/#", 9 * order[i]));
        OK(!zk_reply_context_take(c, order[i], &note, &items));
    }
    end();
}

static void one_request_at_a_time_is_timed_until_its_own_reply(void)
{
    static const uint64_t latencies_ms[] = { 20, 10, 40, 30 };

    begin();
    for (uint64_t i = 0; i < COUNT_OF(latencies_ms); i++) {
        struct job jobs[3];

        for (uint64_t k = 0; k < 3; k++)
            jobs[k] = (struct job){ .conn = c, .number = 3 * i + k + 1 };
        zk_received(&jobs[1], JUTE_EXISTS);
        fake.now_ms++;
        zk_received(&jobs[2], JUTE_EXISTS);
        zk_reply(&out, &jobs[0], 1, 0);
        fake.now_ms += latencies_ms[i] - 1;
        zk_reply(&out, &jobs[1], 1, 0);
        zk_reply(&out, &jobs[2], 1, 0);
    }
    for (int i = 0; i < 2; i++) {
        const struct zk_times *t = i == 0 ? &own->times : &all.times;

        OK(t->count == 4 && t->sum_ms == 100 && t->min_ms == 10 && t->max_ms == 40 &&
           t->last_ms == 30);
    }
    end();
}

static void a_follower_is_synced_until_it_lags_10000_slots(void)
{
    begin();
    script.roster = (struct roster){ .number = 1, .count = 3 };
    for (uint32_t id = 1; id <= 3; id++)
        script.roster.at[id - 1] = (struct member){ .id = id, .kind = MEMBER_VOTER };
    zk_ensemble_put_metrics(&out, &service);
    BYTES(buf_bytes(&out), "zk_quorum_size\t3\n");
    fake.status = (struct replica_status){ .leader = 1, .chosen = 10005 };
    script.chosen[2] = 5;
    script.chosen[3] = 6;
    zk_ensemble_put_metrics(&out, &service);
    HAS(as_text(buf_bytes(&out)), "zk_synced_followers\t1\n");
    strcpy(script.roster.at[1].peer, "h:2");
    zk_config_node_refresh(&service, &all);
    BYTES(buf_bytes(&all.config_node.data), "server.2=h:2:0:participant\nversion=1");
    end();
}

int main(void)
{
    TEST(each_recurring_problem_is_logged_at_once_and_then_at_intervals);
    TEST(a_connect_request_needs_a_login_and_a_job);
    TEST(only_the_connect_request_is_limited_to_4_kib);
    TEST(a_read_only_session_needs_data_a_second_without_a_leader_and_its_secret);
    TEST(a_session_that_changes_while_it_is_attached_is_reported_as_expired);
    TEST(a_session_is_renewed_once_after_its_client_spoke);
    TEST(a_watcher_whose_pings_stay_unread_renews_its_session_by_reading);
    TEST(pings_overtake_a_held_request_and_only_new_input_renews_the_session);
    TEST(a_message_renews_its_session_if_the_sweep_is_late);
    TEST(a_request_needs_a_job_and_must_not_be_quarantined);
    TEST(an_error_that_zookeeper_cannot_express_closes_the_connection);
    TEST(the_result_of_another_request_closes_the_connection);
    TEST(replies_find_their_context_in_any_order);
    TEST(one_request_at_a_time_is_timed_until_its_own_reply);
    TEST(a_follower_is_synced_until_it_lags_10000_slots);
    return tap_done();
}
