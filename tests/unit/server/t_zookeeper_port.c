/* What the ZooKeeper port does in states that a real server reaches only by a race, on a cold disk
 * or after a long time.
 *
 * Method: fake_service.h. This file also replaces the dispatcher, the watches and the disk. */
#include "core/jute/ops.h"
#include "core/machine/quarantine.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/watches.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/server/clients/zookeeper/conn_state.h"
#include "core/server/clients/zookeeper/connect.h"
#include "core/server/clients/zookeeper/descendant_count.h"
#include "core/server/clients/zookeeper/ensemble.h"
#include "core/server/clients/zookeeper/large_listing.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "core/server/clients/zookeeper/read_only.h"
#include "core/server/clients/zookeeper/reads.h"
#include "core/server/clients/zookeeper/reply_context.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/sasl_login.h"
#include "core/server/clients/zookeeper/sorted_names.h"
#include "core/server/clients/zookeeper/watches.h"
#include "core/server/clients/zookeeper/writes.h"
#include "core/session/session.h"
#include "core/state/state.h"
#include "tests/lib/fake_service.h"

enum { SESSION = 9, MANY = ZK_NAMES_AT_ONCE + 1 };

static const struct client_protocol *const port = &ZOOKEEPER_PROTOCOL;
static const char SECRET[] = "0123456789abcdef";
static struct zk_all all;
static struct conn *c, *other;
static struct zk_conn *own;
static struct job job, dispatched;
static struct buf out;
static struct port_script {
    bool has_no_job, is_quarantined, is_anonymous, is_foreign, is_closing, is_cold,
        is_cached;
    bool has_no_watch;
    int hello_code, read_code;
    size_t budget_bytes, queued_bytes;
    struct state_ahead *ahead;
    struct roster roster;
    uint64_t chosen[NODES_MAX + 1];
} script;

struct job *dispatch_job(struct conn *conn)
{
    buf_fini(&dispatched.body);
    dispatched = (struct job){ .conn = conn };
    return script.has_no_job ? NULL : &dispatched;
}
void dispatch_request(struct job *j, int code, const char *why)
{
    buf_printf(&trace, "dispatch %s;", code == 0 ? "ok" : error_name(code));
}
void dispatch_about(struct job *j, struct bytes about)
{
}
struct quarantine *driver_quarantine(struct driver *d)
{
    return NULL;
}
bool quarantine_enter(struct quarantine *q, struct guarded_work *w)
{
    return !script.is_quarantined;
}
void quarantine_leave(struct quarantine *q, const struct guarded_work *w)
{
    buf_put_text(&trace, "leave;");
}
int auth_hello(struct conn *conn, struct bytes key, const char **why)
{
    return script.hello_code;
}
bool auth_is_unauthenticated(const struct conn *conn)
{
    return script.is_anonymous;
}
bool auth_owns(const struct conn *conn, uint64_t session)
{
    return !script.is_foreign;
}
struct permission_request *conn_authorize(const struct conn *conn)
{
    return NULL;
}
bool session_read(struct kv_view *v, uint64_t id, struct session *s)
{
    *s = (struct session){ .timeout_ms = 4000, .last = 6 };
    memcpy(s->secret, SECRET, sizeof s->secret);
    return id == SESSION;
}
bool attached_is_closing(const struct conn *conn, uint64_t session)
{
    return script.is_closing;
}
struct conn *attached_conn(const struct service *s, uint64_t session)
{
    return session == SESSION ? c : NULL;
}
int driver_read(struct driver *d, uint64_t tag, uint64_t session)
{
    buf_put_text(&trace, "renew;");
    return script.read_code;
}
bool conn_is_tired(struct conn *conn, bool last)
{
    return script.budget_bytes == 0;
}
void conn_spend(struct conn *conn, size_t bytes)
{
    script.budget_bytes -= bytes;
}
bool driver_is_cold(struct driver *d)
{
    return script.is_cold;
}
bool driver_read_ahead(struct driver *d, const struct will_read *w,
                       struct state_ahead *ahead)
{
    buf_printf(&trace, "disk %s%s%s;", as_text(w->path), w->children ? " after " : "",
               as_text(w->after));
    OK(ahead->first);
    script.ahead = ahead;
    return !script.is_cached;
}
void driver_ahead(struct driver *d, struct state_ahead *ahead)
{
    ahead->done(ahead);
}
bool zk_watch_listing(struct conn *conn, struct bytes path)
{
    return !script.has_no_watch;
}
void watches_unarm(struct conn *conn, uint64_t id)
{
    buf_put_text(&trace, "unarm;");
}
size_t out_queued(const struct out *o)
{
    return script.queued_bytes;
}
void feed_read(struct feed *f, uint64_t owner)
{
    buf_put_text(&trace, "acknowledge;");
}
const struct roster *driver_roster(const struct driver *d)
{
    return &script.roster;
}
uint64_t driver_member_chosen(const struct driver *d, uint32_t id)
{
    return script.chosen[id];
}
struct resolver *driver_resolver(struct driver *d)
{
    return NULL;
}
nodes_set resolver_reachable(const struct resolver *r)
{
    return 7;
}

static void begin(void)
{
    service_begin();
    script = (struct port_script){ .budget_bytes = 1 << 30 };
    config.zookeeper_timeout_min_ms = 2000;
    config.zookeeper_timeout_max_ms = 8000;
    config.zookeeper_read_only = true;
    memset(&all, 0, sizeof all);
    port->open(&service, &all);
    c = service_connect(sizeof *own, &all);
    other = service_connect(sizeof *own, &all);
    c->wire = other->wire = port;
    own = zk_conn_of(c);
    job = (struct job){ .conn = c, .number = 1, .method = JUTE_CREATE };
}

static void end(void)
{
    port->conn_close(c);
    port->conn_close(other);
    OK(all.listings_count == 0 && list_empty(&all.listings) && list_empty(&all.counts));
    port->close(&all);
    buf_fini(&dispatched.body);
    buf_fini(&job.body);
    buf_fini(&out);
    service_end();
}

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
    machine.level.number = LEVEL_0_2;
    if (cause <= 2) IS(connect_with(cause == 1, 0, "", -1), cause == 2);
    if (cause == 3)
        OK(zk_write_has_no_reply(&job, &(struct result){ .code = ERR_BAD_MESSAGE }));
    if (cause == 4) (void) zk_sasl_step(&out, &job, BYTES_LIT(""));
    if (cause == 5) zk_sasl_reload(&service, &all.sasl);
    if (cause == 6) zk_log_limit(c, "why", 1);
    return logged()[0] != '\0';
}

static void each_recurring_problem_is_logged_at_once_and_then_at_intervals(void)
{
    for (int cause = 0; cause <= 6; cause++) {
        const uint64_t interval_ms = cause == 6 ? 1000 : 10000;

        begin();
        if (cause == 5) strcpy(config.zookeeper_sasl_users, "/");
        for (int round = 0; round < 2; round++) {
            OK(provoke(cause));
            fake.now_ms += interval_ms - (cause == 5 ? 1000 : 1);
            OK(!provoke(cause));
            fake.now_ms += cause == 5 ? 1000 : 1;
        }
        end();
    }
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

static void below_level_3_ephemeral_creates_continue_the_sequence_of_the_session(void)
{
    struct request r = { 0 };

    begin();
    machine.level.number = LEVEL_0_2;
    c->one_by_one = true;
    OK(attach(SESSION, SECRET) == 0 && !c->one_by_one && own->since_ms > 0);
    zk_fence_request(c, &r, false);
    IS(r.session, 0);
    zk_fence_request(c, &r, true);
    OK(r.session == SESSION && r.seq == 7 && r.ack == 6);
    end();
}

static void a_repeated_transaction_ends_only_a_live_connection_of_this_port(void)
{
    begin();
    port->txn(&service, &all, &(struct txn){ .session = SESSION });
    port->txn(&service, &all,
              &(struct txn){ .flags = TXN_REPEATED, .session = SESSION + 1 });
    zk_fence_repeated(&service, NULL,
                      &(struct txn){ .flags = TXN_REPEATED, .session = SESSION });
    for (int ending = 1; ending >= 0; ending--) {
        STR(calls(), "");
        c->ending = ending;
        port->txn(&service, &all,
                  &(struct txn){ .flags = TXN_REPEATED, .session = SESSION });
    }
    STR(calls(), "end;");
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

/* --- requests and replies --- */

static struct bytes message_of(int32_t type, const char *path)
{
    static uint8_t room[100];
    struct buf message = { .ptr = room, .cap = sizeof room };

    jute_put_int(&message, 1);
    jute_put_int(&message, type);
    jute_put_bytes(&message, bytes_str(path));
    jute_put_bool(&message, false);
    return buf_bytes(&message);
}

static bool take(int32_t type)
{
    buf_clear(&out);
    jute_put_bytes(&out, message_of(type, "/"));
    c->greeted = true;
    return port->take(c, buf_bytes(&out));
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
    for (int index = -1; index <= 1; index++) /* 0 is a guard */
        IS(outcome_of((struct result){ .code = ERR_NODE_EXISTS, .index = index }),
           index == 0 ? CLOSED : JUTE_NODE_EXISTS);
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

/* --- large listings --- */

static void create_children(const char *parent, int count)
{
    create_node(parent, BYTES_LIT(""));
    for (int i = 0; i < count; i++)
        create_node(formatted("%s/%04d", parent, i), BYTES_LIT(""));
}

static bool waits(struct conn *conn, const char *path)
{
    return zk_listing_waits(conn, message_of(JUTE_GET_CHILDREN, path));
}

static int32_t listed(const char *path)
{
    return zk_listing_put(&out, c, bytes_str(path));
}

static bool is_kept(const char *path)
{
    return zk_listing_is_whole(c, bytes_str(path));
}

static uint64_t id_of(const char *path)
{
    return zk_watch_id(c, bytes_str(path), ZK_WATCH_LISTING);
}

static bool notify(struct conn *conn, uint64_t zxid, enum event_kind kind, const char *path)
{
    struct changes changes;

    changes_init(&changes, 1);
    changes_add(&changes, &(struct event){ .kind = kind, .path = bytes_str(path) });
    const bool is_listing = zk_listing_on_event(conn, id_of("/p"), zxid, &changes);

    changes_fini(&changes);
    return is_listing;
}

static void only_a_node_with_many_children_is_listed_in_steps_after_earlier_requests(void)
{
    begin();
    create_children("/p", MANY - 1);
    OK(!waits(c, "/p") && !waits(c, "/missing") && all.listings_count == 0);
    create_node("/p/last", BYTES_LIT(""));
    c->jobs = 1;
    OK(waits(c, "/p") && c->one_by_one && all.listings_count == 0);
    c->jobs = 0;
    script.budget_bytes = 64 * 10;
    OK(waits(c, "/p") && !is_kept("/p") && listed("/p") == ZK_NOT_GATHERED);
    script.budget_bytes = 1 << 30;
    script.is_cold = true;
    OK(waits(other, "/p")); /* only the owner reads */
    STR(calls(), "wake;wake;");
    script.is_cold = false;
    OK(notify(c, 1, EVENT_CREATED, "/p/0008a") && notify(c, 2, EVENT_CREATED, "/p/0009a"));
    OK(notify(c, 3, EVENT_DELETED, "/p/0009") && notify(c, 4, EVENT_CREATED, "/p/0009"));
    OK(!waits(c, "/p") && is_kept("/p"));
    IS(listed("/p"), MANY + 1);
    STR(calls(), "");
    end();
}

static void a_kept_listing_follows_each_transaction_once_and_only_its_own_children(void)
{
    begin();
    create_children("/p", MANY);
    OK(!waits(c, "/p") && !notify(other, 1, EVENT_CREATED, "/p/a"));
    OK(notify(c, 1, EVENT_CREATED, "/p/a") && notify(c, 1, EVENT_CREATED, "/p/b"));
    OK(notify(c, 2, EVENT_CHANGED, "/p/c") && notify(c, 3, EVENT_CREATED, "/q/d"));
    OK(notify(c, 4, EVENT_DELETED, "/"));
    IS(listed("/p"), MANY + 1);
    for (int turn = 0; turn < 3; turn++) {
        script.queued_bytes = turn == 0;
        port->turn(&service, &all);
        STR(calls(), turn == 1 ? "acknowledge;" : "");
    }
    end();
}

static void a_listing_is_kept_three_seconds_after_its_use_or_a_minute_until_then(void)
{
    begin();
    create_children("/p", MANY);
    for (int used = 0; used <= 1; used++) {
        OK(!waits(c, "/p"));
        fake.now_ms += (uint64_t) used * 100;
        if (used) IS(listed("/p"), MANY);
        fake.now_ms += used ? 3000 : 60000;
        port->turn(&service, &all);
        OK(is_kept("/p"));
        fake.now_ms++;
        port->turn(&service, &all);
        STR(calls(), "unarm;");
    }
    end();
}

static void a_listing_is_dropped_if_it_misses_events_or_its_owner_leaves(void)
{
    begin();
    create_children("/p", MANY);
    const uint64_t ids[] = { id_of("/p"), id_of("/q") };

    for (size_t count = 1; count <= 2; count++) {
        OK(!waits(c, "/p"));
        port->lagged(c, 0, ids, count);
        STR(calls(), count == 1 ? "" : "end;");
        if (count == 1) port->turn(&service, &all);
        else OK(!is_kept("/p"));
        STR(calls(), "unarm;");
    }
    OK(!waits(other, "/p"));
    zk_listings_forget(c);
    OK(is_kept("/p"));
    other->closing = true;
    OK(!is_kept("/p"));
    STR(calls(), "");
    script.has_no_watch = true;
    OK(!waits(c, "/p") && all.listings_count == 0);
    STR(calls(), "unarm;");
    end();
}

static void a_fifth_listing_replaces_the_one_that_has_been_idle_longest(void)
{
    static const char *const paths[] = { "/a", "/b", "/c", "/d", "/e" };

    begin();
    for (size_t i = 0; i < COUNT_OF(paths); i++) create_children(paths[i], MANY);
    for (size_t i = 0; i < COUNT_OF(paths); i++) IS(waits(c, paths[i]), i == 4);
    IS(listed("/c"), MANY);
    OK(waits(c, "/e") && !waits(c, "/a"));
    STR(calls(), "wake;wake;");
    for (size_t i = 1; i <= 3; i += 2) {
        fake.now_ms++;
        IS(listed(paths[i]), MANY);
    }
    fake.now_ms++;
    OK(!waits(c, "/e"));
    for (size_t i = 0; i < COUNT_OF(paths); i++) IS(is_kept(paths[i]), i != 2);
    end();
}

static void on_a_cold_disk_each_step_of_a_listing_waits_for_one_read(void)
{
    begin();
    create_children("/p", MANY);
    script.is_cold = true;
    OK(!waits(c, "invalid"));
    OK(waits(c, "/p") && waits(c, "/p"));
    script.ahead->done(script.ahead);
    OK(waits(c, "/p"));
    script.ahead->done(script.ahead);
    STR(calls(), "disk /p;wake;disk /p after ;wake;");
    script.budget_bytes = 64 * 2;
    OK(waits(c, "/p"));
    script.budget_bytes = 1 << 30;
    script.is_cached = true;
    OK(!waits(c, "/p") && !waits(c, "/p"));
    STR(calls(), "wake;disk /p after 0001;");
    script.is_cached = false;
    OK(waits(other, "/q"));
    zk_listings_forget(other);
    script.ahead->done(script.ahead);
    zk_conn_of(other)->ahead = NULL;
    STR(calls(), "disk /q;");
    end();
}

static void a_read_prefetches_children_only_if_it_lists_them_from_the_tree(void)
{
    static const struct {
        uint32_t method;
        const char *path, *read;
        bool children;
    } cases[] = {
        { JUTE_EXISTS, "/q", "/q", false },       { JUTE_GET_DATA, "/q", "/q", false },
        { JUTE_GET_CHILDREN, "/q", "/q", true },  { JUTE_GET_CHILDREN2, "/q", "/q", true },
        { JUTE_GET_CHILDREN, "/p", "/p", false }, { JUTE_GET_CHILDREN, "q", "", false },
        { JUTE_SYNC, "/q", "", false },
    };

    begin();
    create_children("/p", MANY);
    OK(!waits(c, "/p"));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        buf_clear(&job.body);
        jute_put_bytes(&job.body, bytes_str(cases[i].path));
        job.method = cases[i].method;
        BYTES(zk_will_read(&job).path, cases[i].read);
        IS(zk_will_read(&job).children, cases[i].children);
    }
    end();
}

/* --- counting descendants --- */

static bool count_waits(const char *path)
{
    return zk_count_waits(c, message_of(JUTE_COUNT_CHILDREN, path));
}

/* The walk pauses after each possible number of nodes, and one node appears meanwhile. */
static void a_count_includes_a_node_that_appears_at_any_position_exactly_once(void)
{
    static const char *const nodes[] = { "/t", "/t/b", "/t/b/b", "/t/b.", "/t/bb", "/t/d" };
    static const char *const added[] = { "/t/a",  "/t/b/a", "/t/b/b/b", "/t/b-", "/t/b./x",
                                         "/t/ba", "/t/bbb", "/t/e",     "/tt" };

    for (size_t steps = 0; steps <= COUNT_OF(nodes) + 1; steps++) {
        for (size_t i = 0; i < COUNT_OF(added); i++) {
            const struct op op = { .kind = OP_CREATE, .path = bytes_str(added[i]) };

            begin();
            for (size_t k = 0; k < COUNT_OF(nodes); k++)
                create_node(nodes[k], BYTES_LIT(""));
            script.budget_bytes = 128 * steps;
            const bool paused = count_waits("/t");

            STR(calls(), paused ? "wake;" : "");
            OK(paused || steps >= COUNT_OF(nodes));
            apply(op);
            op_encode(&out, &op);
            port->txn(&service, &all, &(struct txn){ .ops = buf_bytes(&out) });
            script.budget_bytes = 1 << 30;
            OK(!count_waits("/t"));
            IS(zk_count_take(c), COUNT_OF(nodes) - (i == COUNT_OF(added) - 1));
            end();
        }
    }
}

static void an_unfinished_count_has_no_result_and_serves_no_later_request(void)
{
    begin();
    create_children("/t", 3);
    IS(zk_count_take(c), -1);
    script.budget_bytes = 128;
    OK(count_waits("/t"));
    IS(zk_count_take(c), -1);
    OK(count_waits("/t") && !count_waits("invalid") && own->count == NULL);
    OK(count_waits("/t"));
    c->asked_count++;
    script.budget_bytes = 1 << 30;
    OK(!count_waits("/t/0000"));
    IS(zk_count_take(c), 0);
    OK(!count_waits("/t"));
    end();
}

static void exactly_the_internal_children_are_hidden(void)
{
    static const char *const names[] = { ".acl", ".mark", ".super", ".other", "acl", "" };

    for (size_t i = 0; i < COUNT_OF(names); i++) {
        IS(zk_child_is_hidden(BYTES_LIT("/zookeeper"), bytes_str(names[i])), i < 3);
        OK(!zk_child_is_hidden(BYTES_LIT("/other"), bytes_str(names[i])));
    }
}

static void removing_a_name_from_an_empty_listing_changes_nothing(void)
{
    struct zk_names names = { 0 };

    zk_names_take_out(&names, BYTES_LIT("a"));
    OK(names.count == 0 && names.blocks_count == 0);
}

int main(void)
{
    TEST(each_recurring_problem_is_logged_at_once_and_then_at_intervals);
    TEST(a_connect_request_needs_a_login_and_a_job);
    TEST(a_read_only_session_needs_data_a_second_without_a_leader_and_its_secret);
    TEST(a_session_that_changes_while_it_is_attached_is_reported_as_expired);
    TEST(below_level_3_ephemeral_creates_continue_the_sequence_of_the_session);
    TEST(a_repeated_transaction_ends_only_a_live_connection_of_this_port);
    TEST(a_session_is_renewed_once_after_its_client_spoke);
    TEST(a_request_needs_a_job_and_must_not_be_quarantined);
    TEST(an_error_that_zookeeper_cannot_express_closes_the_connection);
    TEST(the_result_of_another_request_closes_the_connection);
    TEST(replies_find_their_context_in_any_order);
    TEST(one_request_at_a_time_is_timed_until_its_own_reply);
    TEST(a_follower_is_synced_until_it_lags_10000_slots);
    TEST(only_a_node_with_many_children_is_listed_in_steps_after_earlier_requests);
    TEST(a_kept_listing_follows_each_transaction_once_and_only_its_own_children);
    TEST(a_listing_is_kept_three_seconds_after_its_use_or_a_minute_until_then);
    TEST(a_listing_is_dropped_if_it_misses_events_or_its_owner_leaves);
    TEST(a_fifth_listing_replaces_the_one_that_has_been_idle_longest);
    TEST(on_a_cold_disk_each_step_of_a_listing_waits_for_one_read);
    TEST(a_read_prefetches_children_only_if_it_lists_them_from_the_tree);
    TEST(a_count_includes_a_node_that_appears_at_any_position_exactly_once);
    TEST(an_unfinished_count_has_no_result_and_serves_no_later_request);
    TEST(exactly_the_internal_children_are_hidden);
    TEST(removing_a_name_from_an_empty_listing_changes_nothing);
    return tap_done();
}
