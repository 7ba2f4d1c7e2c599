/* t_client_options.c -- per-call options, error details and interrupted calls.
 *
 * Method: a server in a thread responds according to the path, and records each request's last
 * parameter. The server wakes any waiting call, so nothing depends on timing. */
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/client/tidelock.h"
#include "tests/lib/client/fake_server.h"
#include "tests/lib/tap.h"

static char address[64];
static struct buf asked; /* the last parameter of the latest request, ignoring renewals */
static uint32_t waits_msgid;        /* the unanswered call */
static sem_t waits_heard, released; /* the call has arrived; its lock was released */

static atomic_bool closes_are_silent;

static bool is_path(const msgpack_object *o, const char *path)
{
    const msgpack_object *member = rpc_member(o, "path");

    return bytes_equal(rpc_bytes(member == NULL ? o : member), bytes_str(path));
}

static void put_grant(struct buf *b, uint32_t msgid)
{
    rpc_response_begin(b, msgid);
    pack_map(b, 1);
    pack_cstr(b, "value");
    pack_map(b, 2);
    pack_cstr(b, "path");
    pack_cstr(b, "/waits/holder");
    pack_cstr(b, "token");
    pack_uint(b, 5);
}

/* Encodes an error code that this library does not know. */
static void put_new_error(struct buf *b, uint32_t msgid)
{
    pack_array(b, 4);
    pack_uint(b, 1);
    pack_uint(b, msgid);
    pack_map(b, 4);
    pack_cstr(b, "code");
    pack_int(b, -3000);
    pack_cstr(b, "name");
    pack_cstr(b, "too_hot");
    pack_cstr(b, "message");
    pack_cstr(b, "too_hot: wait until it is cool");
    pack_cstr(b, "colour");
    pack_cstr(b, "red");
    pack_nil(b);
}

static void put_members(struct buf *b)
{
    pack_map(b, 2);
    pack_cstr(b, "zxid");
    pack_uint(b, 9);
    pack_cstr(b, "members");
    pack_array(b, 20); /* more than a short array has */
    for (uint64_t id = 1; id <= 20; id++) {
        pack_map(b, 2);
        pack_cstr(b, "id");
        pack_uint(b, id);
        pack_cstr(b, "client");
        pack_cstr(b, id == 2 ? "b:7400" : "a:7400");
    }
}

static void answer_call(const struct rpc_message *m, struct buf *b)
{
    const msgpack_object *at = m->params->via.array.ptr;

    if (bytes_equal(rpc_bytes(&at[0]), BYTES_LIT("lock.release"))) {
        sem_post(&released);
    } else if (is_path(&at[1], "/waits")) {
        waits_msgid = m->msgid;
        sem_post(&waits_heard);
        return;
    }
    put_grant(b, m->msgid);
}

static bool answer(const struct rpc_message *m, struct buf *b)
{
    const msgpack_object_array *params = &m->params->via.array;
    const msgpack_object *first = params->size == 0 ? NULL : &params->ptr[0];

    if (first != NULL && m->method != METHOD_SESSION_RENEW) {
        buf_clear(&asked);
        pack_object(&asked, &params->ptr[m->method == METHOD_CALL ? 1 : params->size - 1]);
    }
    if (m->method == METHOD_CALL) {
        answer_call(m, b);
        return true;
    }
    if (m->method == METHOD_SESSION_CLOSE && closes_are_silent) {
        sem_post(&waits_heard);
        return true;
    }
    /* The grant wins the race. */
    if (m->method == METHOD_CALL_CANCEL) put_grant(b, waits_msgid);
    if (first != NULL && is_path(first, "/new")) {
        put_new_error(b, m->msgid);
        return true;
    }
    if (first != NULL && is_path(first, "/drop")) return false;
    if (first != NULL && is_path(first, "/silent")) {
        sem_post(&waits_heard);
        return true;
    }
    rpc_response_begin(b, m->msgid);
    if (m->method == METHOD_HELLO) fake_put_hello(b);
    else if (m->method == METHOD_SESSION_OPEN) fake_put_session(b, 600000);
    else if (m->method == METHOD_MEMBER_LIST) put_members(b);
    else if (m->method == METHOD_GET) fake_put_node(b, m, "data");
    else pack_map(b, 0);
    return true;
}

static tl_client *open_client(uint32_t session_ms)
{
    const tl_options o = { .servers = address, .session_timeout_ms = session_ms };
    tl_client *c = NULL;

    IS(tl_connect(&o, &c), TL_OK);
    return c;
}

static int64_t asked_number(const char *name)
{
    int64_t number = -1;

    (void) tl_value_number(asked.ptr, asked.len, name, &number);
    return number;
}

static bool asked_for(const char *name, const char *word)
{
    const char *text;
    size_t len;

    return tl_value_text(asked.ptr, asked.len, name, &text, &len) &&
           bytes_equal(bytes_of(text, len), bytes_str(word));
}

/* --- options --- */

static int get(tl_client *c, const tl_call_options *options)
{
    return tl_get_stat_as(c, "/a", options, NULL);
}

static void a_read_is_as_new_as_its_own_options_say(void)
{
    const tl_options o = { .servers = address, .reads = TL_READS_ANY };
    const tl_call_options bounded = { .size = sizeof bounded,
                                      .consistency = "bounded",
                                      .max_lag_ms = 70 };
    const tl_call_options strong = { .size = sizeof strong, .consistency = "strong" };
    tl_client *c = NULL;

    IS(tl_connect(&o, &c), TL_OK);
    IS(get(c, NULL), TL_OK);
    OK(asked_for("consistency", "any"));
    IS(get(c, &bounded), TL_OK);
    OK(asked_for("consistency", "bounded"));
    IS(asked_number("max_lag_ms"), 70);
    IS(get(c, &strong), TL_OK);
    OK(!asked_for("consistency", "any"));
    tl_close(c);
}

static void a_call_has_a_time_limit_of_its_own(void)
{
    const tl_options o = { .servers = address, .timeout_ms = TL_FOREVER };
    const tl_call_options quick = { .size = sizeof quick, .timeout_ms = 20 };
    const tl_call_options slow = { .size = sizeof slow, .timeout_ms = 60000 };
    const tl_op op = { .kind = TL_OP_DELETE, .path = "/a", .version = -1 };
    const tl_op flagged = { .kind = TL_OP_CREATE, .path = "/a", .flags = 1u << 30 };
    tl_client *c = NULL;

    IS(tl_connect(&o, &c), TL_OK);
    IS(tl_get_as(c, "/silent", &quick, NULL, NULL, NULL), TL_UNREACHABLE);
    sem_wait(&waits_heard);
    IS(tl_multi_as(c, &op, 1, &slow, NULL, NULL, NULL), TL_OK);
    IS(tl_multi_as(c, &flagged, 1, NULL, NULL, NULL, NULL), TL_BAD_OPTION);
    IS(tl_multi(c, &flagged, 1, NULL, NULL, NULL), TL_BAD_OPTION);
    tl_close(c);
}

static void a_tree_is_read_as_deep_as_its_options_say(void)
{
    const tl_call_options flat = { .size = sizeof flat, .depth = 1 };
    tl_client *c = open_client(0);

    IS(tl_tree_as(c, "/a", NULL, 0, false, &flat, NULL, NULL), TL_OK);
    IS(asked_number("depth"), 1);
    tl_close(c);
}

static void a_lock_has_its_delay_and_is_taken_again(void)
{
    const tl_call_options own = { .size = sizeof own, .delay_ms = 300, .reentrant = true };
    const tl_call_options none = { .size = sizeof none, .delay_ms = TL_NO_DELAY };
    tl_client *c = open_client(5000);
    tl_lock lock;

    IS(tl_lock_acquire_as(c, "/lock", TL_FOREVER, &own, &lock), TL_OK);
    IS(lock.token, 5);
    IS(asked_number("delay"), 300);
    IS(tl_lock_try_as(c, "/lock", &none, &lock), TL_OK);
    IS(asked_number("delay"), 0);
    IS(tl_lock_acquire(c, "/lock", 0, &lock), TL_OK);
    IS(asked_number("delay"), -1);
    const tl_call_options older = { .size = offsetof(tl_call_options, release),
                                    .delay_ms = 400 };

    IS(tl_lock_try_as(c, "/lock", &older, &lock), TL_OK);
    IS(asked_number("delay"), 400);
    tl_close(c);
}

static void an_option_that_would_do_nothing_is_refused(void)
{
    struct {
        tl_call_options known;
        uint64_t newer;
    } o = { .known = { .size = sizeof o }, .newer = 0 };
    const tl_call_options wrong[] = { { .size = 0 },
                                      { .size = sizeof wrong[0],
                                        .consistency = "strongest" },
                                      { .size = sizeof wrong[0], .consistency = "bounded" },
                                      { .size = sizeof wrong[0], .max_lag_ms = 5 },
                                      { .size = sizeof wrong[0], .reentrant = true },
                                      { .size = sizeof wrong[0], .delay_ms = 5 },
                                      { .size = sizeof wrong[0], .depth = 5 },
                                      { .size = sizeof wrong[0], .reserved = { true } } };
    tl_client *c = open_client(0);

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        IS(get(c, &wrong[i]), TL_BAD_OPTION);
    }
    IS(get(c, &o.known), TL_OK); /* options from a newer application */
    o.newer = 1;
    IS(get(c, &o.known), TL_BAD_OPTION);
    o.newer = 0;
    o.known.release = &(tl_lock){ .path = "/a" };
    IS(get(c, &o.known), TL_BAD_OPTION);
    o.known.size = offsetof(tl_call_options, release); /* an older application */
    IS(get(c, &o.known), TL_OK);
    tl_close(c);
}

static void an_unknown_flag_is_rejected(void)
{
    tl_client *c = open_client(0);
    uint64_t watch;

    IS(tl_create(c, "/a", "", 0, 1u << 29 | TL_PARENTS, NULL, NULL, NULL), TL_BAD_OPTION);
    IS(tl_watch(c, "/a", 1u << 29, NULL, NULL, &watch), TL_BAD_OPTION);
    tl_close(c);
}

/* --- error details --- */

static void an_error_that_only_the_server_knows_keeps_its_name(void)
{
    tl_client *c = open_client(0);

    IS(tl_delete(c, "/new", -1, NULL), -3000);
    STR(tl_last_name(), "too_hot");
    STR(tl_message(), "too_hot: wait until it is cool (delete /new)");
    OK(!tl_maybe_done());
    IS(tl_delete(c, "", -1, NULL), TL_BAD_PATH);
    STR(tl_last_name(), "bad_path");
    tl_close(c);
}

static void a_write_that_was_sent_may_be_done_and_one_that_was_not_is_not(void)
{
    const tl_options nowhere = { .servers = "127.0.0.1:1", .timeout_ms = 20 };
    const tl_options quick = { .servers = address,
                               .timeout_ms = 2000,
                               .session_timeout_ms = 600000 };
    tl_client *c = NULL;

    IS(tl_connect(&quick, &c), TL_OK);
    IS(tl_delete(c, "/drop", -1, NULL), TL_PENDING);
    OK(tl_maybe_done());
    tl_abandon(c);
    IS(tl_open(&nowhere, &c), TL_OK);
    tl_close(c);
    IS(tl_connect(&nowhere, &c), TL_UNREACHABLE);
    OK(!tl_maybe_done());
}

struct told {
    tl_result result;
    char name[32];
};

static void note_result(void *ctx, const tl_result *r)
{
    struct told *told = ctx;

    told->result = *r;
    snprintf(told->name, sizeof told->name, "%s", r->name);
}

static void a_result_tells_the_same(void)
{
    struct told unsent = { .result = { .code = 1 } }, sent = unsent;
    tl_client *c = open_client(5000);

    (void) tl_delete_async(c, "/silent", -1, NULL, note_result, &sent);
    sem_wait(&waits_heard);
    (void) tl_delete_async(c, "no path", -1, NULL, note_result, &unsent);
    tl_abandon(c);
    IS(sent.result.code, TL_CLOSED);
    OK(sent.result.maybe_done);
    STR(sent.name, "closed");
    IS(unsent.result.code, TL_BAD_PATH);
    OK(!unsent.result.maybe_done);
}

/* --- the service --- */

static void what_the_service_tells_is_handed_on_whole(void)
{
    tl_client *c = open_client(0);
    const void *item = NULL;
    const char *text = NULL;
    size_t len = 0, item_len = 0;
    int64_t id = 0;
    void *value = NULL;

    IS(tl_members(c, &value, &len), TL_OK);
    OK(tl_value_item(value, len, "members", 1, &item, &item_len));
    OK(tl_value_number(item, item_len, "id", &id));
    IS(id, 2);
    OK(tl_value_text(item, item_len, "client", &text, &item_len));
    OK(bytes_equal(bytes_of(text, item_len), BYTES_LIT("b:7400")));
    OK(!tl_value_item(value, len, "members", 20, &item, &item_len));
    OK(!tl_value_item(value, len, "zxid", 0, &item, &item_len));
    OK(!tl_value_item(value, len, "none", 0, &item, &item_len));
    OK(!tl_value_item(value, len - 1, "members", 0, &item, &item_len));
    tl_free(value);
    IS(tl_status(c, &value, &len), TL_OK);
    tl_free(value);
    IS(tl_quotas(c, &value, &len), TL_OK);
    tl_free(value);
    tl_close(c);
}

/* --- interruptions --- */

static tl_client *client;
static pthread_t caller;

static void on_signal(int number)
{
    (void) number;
    tl_interrupt(client);
}

static void *interrupter(void *arg)
{
    (void) arg;
    sem_wait(&waits_heard);
    pthread_kill(caller, SIGUSR1);
    return NULL;
}

static void a_signal_handler_ends_a_call_that_waits(void)
{
    const struct sigaction action = { .sa_handler = on_signal };
    pthread_t thread;
    tl_lock lock = { .token = 1 };

    sigaction(SIGUSR1, &action, NULL);
    client = open_client(5000);
    caller = pthread_self();
    pthread_create(&thread, NULL, interrupter, NULL);
    IS(tl_lock_acquire(client, "/waits", TL_FOREVER, &lock), TL_CANCELLED);
    IS(lock.token, 0);
    OK(tl_maybe_done());
    STR(tl_last_name(), "cancelled");
    pthread_join(thread, NULL);
    sem_wait(&released); /* the late grant is released */
    IS(tl_get_stat(client, "/a", NULL), TL_OK);
    tl_interrupt(client); /* no call is waiting */
    IS(tl_get_stat(client, "/a", NULL), TL_OK);
    tl_close(client);
}

static void a_signal_handler_ends_the_wait_of_a_close(void)
{
    const tl_options o = { .servers = address,
                           .session_timeout_ms = 5000,
                           .timeout_ms = TL_FOREVER };
    pthread_t thread;

    IS(tl_connect(&o, &client), TL_OK);
    caller = pthread_self();
    closes_are_silent = true;
    pthread_create(&thread, NULL, interrupter, NULL);
    tl_close(client); /* it would otherwise wait forever */
    pthread_join(thread, NULL);
    closes_are_silent = false;
}

/* --- the session --- */

static tl_session_event over;
static char over_message[128];

static void note_session(void *ctx, const tl_session_event *e)
{
    IS(ctx == &over, 1);
    over = *e;
    snprintf(over_message, sizeof over_message, "%s", e->message);
}

static void the_end_of_a_session_is_told_with_its_reason(void)
{
    const tl_options o = { .servers = address,
                           .session_timeout_ms = 5000,
                           .on_session_event = note_session,
                           .session_ctx = &over };
    tl_client *c = NULL;

    IS(tl_connect(&o, &c), TL_OK);
    IS(over.state, TL_SESSION_OK);
    IS(over.session, 77);
    OK(over.left_ms > 0);
    tl_close(c);
    IS(over.state, TL_SESSION_OVER);
    IS(over.code, 0);
    STR(over_message, "");
}

/* A program compiled with this header must run with every later library. The structs have
 * reserved space for new fields; only tl_call_options grows at its end. */
static void structs_of_programs_keep_their_size(void)
{
    if (sizeof(void *) == 8) {
        IS(sizeof(tl_options), 192);
        IS(sizeof(tl_op), 112);
        IS(sizeof(tl_creation), 56);
        IS(sizeof(tl_stat), 128);
        IS(sizeof(tl_node), 200);
        IS(sizeof(tl_guard), 16);
        IS(sizeof(tl_lock), 1112);
        IS(sizeof(tl_pair), 24);
    }
    OK(sizeof(tl_call_options) >= 40);
}

static void the_library_tells_its_version(void)
{
    unsigned major = 0, minor = 0, patch = 0;

    IS(sscanf(tl_library_version(), "%u.%u.%u", &major, &minor, &patch), 3);
    IS(major * 10000 + minor * 100 + patch, TL_VERSION);
    IS(tl_library_version_number(), TL_VERSION);
}

int main(void)
{
    sem_init(&waits_heard, 0, 0);
    sem_init(&released, 0, 0);
    fake_server_start(address, sizeof address, answer);
    TEST(a_read_is_as_new_as_its_own_options_say);
    TEST(a_call_has_a_time_limit_of_its_own);
    TEST(a_tree_is_read_as_deep_as_its_options_say);
    TEST(a_lock_has_its_delay_and_is_taken_again);
    TEST(an_option_that_would_do_nothing_is_refused);
    TEST(an_unknown_flag_is_rejected);
    TEST(an_error_that_only_the_server_knows_keeps_its_name);
    TEST(a_write_that_was_sent_may_be_done_and_one_that_was_not_is_not);
    TEST(a_result_tells_the_same);
    TEST(what_the_service_tells_is_handed_on_whole);
    TEST(a_signal_handler_ends_a_call_that_waits);
    TEST(a_signal_handler_ends_the_wait_of_a_close);
    TEST(the_end_of_a_session_is_told_with_its_reason);
    TEST(structs_of_programs_keep_their_size);
    TEST(the_library_tells_its_version);
    fake_server_stop();
    buf_fini(&asked);
    return tap_done();
}
