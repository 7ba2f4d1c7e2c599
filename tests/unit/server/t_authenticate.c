/* How a server identifies a connection or a request for the admin page, and what it then logs.
 *
 * Method: fake_service.h. This file also replaces the admission of clients and the audit log. */
#include "core/server/admin/http_conn.h"
#include "core/server/admin/login.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/authenticate.h"
#include "core/tls/digest.h"
#include "tests/lib/server/fake_service.h"

static struct client_protocol protocol;
static struct conn *c;
static struct buf key;
static const char *why;
static int admission_code;
static size_t wiped_bytes;

void explicit_bzero(void *memory, size_t len)
{
    memset(memory, 0, len);
    wiped_bytes += len;
}
int admission_decide(struct conn *conn, const char **reason)
{
    *reason = "full";
    return admission_code;
}
void audit_log_login(const struct conn *conn, const char *outcome)
{
    buf_printf(&trace, "audit %s;", outcome);
}
void audit_log_page_login(struct service *s, uint64_t number, const uv_stream_t *stream)
{
    buf_printf(&trace, "audit %d;", (int) number);
}
void conn_send_close_reason(struct conn *conn, const char *reason)
{
    buf_printf(&trace, "close %s;", conn->who.name);
}

/* The user ann has key 3, which is the lowest number of a key. */
static void begin(void)
{
    const struct access_key secret = { .name = BYTES_LIT("ann"),
                                       .number = PRINCIPAL_KEYS_FIRST };
    struct key_record record = { .user = secret.name, .hashes_count = 1 };
    struct buf path = { 0 }, text = { 0 };

    service_begin();
    config.access = ACCESS_CLOSED;
    admission_code = 0;
    wiped_bytes = 0;
    protocol.send_close_reason = NULL;
    c = service_connect(0, NULL);
    c->wire = &protocol;
    tls_digest(bytes_of(secret.secret, sizeof secret.secret), record.hashes[0]);
    key_record_put(&text, &record);
    principal_key_path(&path, secret.number);
    create_node("/tidelock", BYTES_LIT(""));
    create_node(ACCESS_TOP, BYTES_LIT(""));
    create_node(ACCESS_KEYS, BYTES_LIT(""));
    create_node(as_text(buf_bytes(&path)), buf_bytes(&text));
    key_put(&key, &secret);
    buf_fini(&path);
    buf_fini(&text);
}

static void end(void)
{
    buf_fini(&key);
    service_end();
}

static int hello(struct bytes line)
{
    why = "stale";
    return auth_hello(c, line, &why);
}

static void a_connection_is_counted_once_and_its_secret_is_wiped(void)
{
    begin();
    c->closing = true;
    IS(hello(buf_bytes(&key)), 0);
    OK(wiped_bytes >= KEY_SECRET_BYTES && c->protocol_listener->clients == 0);
    c->closing = c->greeted = false;
    for (int i = 0; i < 2; i++) IS(hello(buf_bytes(&key)), 0);
    IS(c->protocol_listener->clients, 1);
    STR(calls(), repeated("audit ok;", 2));
    fake.must_encrypt = true;
    OK(hello(buf_bytes(&key)) == ERR_TLS_REQUIRED && why == NULL);
    end();
}

static void an_unknown_key_is_checked_again_after_a_second_and_then_rejected(void)
{
    begin();
    auth_sweep(c, 5000);
    IS(hello(BYTES_LIT("unknown")), ERR_PENDING);
    auth_sweep(c, fake.now_ms + AUTH_RECHECK_MS - 1);
    STR(calls(), "");
    for (int i = 0; i < 2; i++) auth_sweep(c, fake.now_ms + AUTH_RECHECK_MS);
    STR(calls(), "wake;");
    IS(hello(BYTES_LIT("unknown")), ERR_BAD_KEY);
    STR(calls(), "audit bad_key;end;");
    HAS(logged(), "connection=");
    HAS(why, "tidelock user add");
    end();
}

static void a_client_that_is_not_admitted_is_told_why_if_its_protocol_can(void)
{
    begin();
    admission_code = ERR_BUSY;
    IS(hello(buf_bytes(&key)), ERR_BUSY);
    admission_code = ERR_STOPPING;
    protocol.send_close_reason = conn_send_close_reason;
    IS(hello(buf_bytes(&key)), ERR_PENDING);
    STR(calls(), "end;close ann;end;");
    OK(!c->greeted);
    end();
}

static void a_socket_whose_peer_is_unknown_is_not_trusted(void)
{
    begin();
    c->stream.type = UV_NAMED_PIPE;
    auth_init(c);
    IS(c->who.key, PRINCIPAL_ANYBODY);
    IS(hello((struct bytes){ 0 }), 0);
    OK(c->who.key == PRINCIPAL_ANYBODY && auth_is_unauthenticated(c));
    end();
}

static void only_the_connections_of_a_limited_user_share_an_account(void)
{
    static struct user_load limited;

    begin();
    limited.account_id = account_of_user(BYTES_LIT("app"));
    c->number = 77;
    IS(auth_flow(c), 77);
    c->load.user = &limited;
    IS(account_of_flow(1, auth_flow(c)), limited.account_id);
    c->load.user = NULL;
    end();
}

static void connections_are_checked_once_for_each_change_of_the_keys(void)
{
    struct buf path = { 0 };

    begin();
    IS(hello(buf_bytes(&key)), 0);
    service_connect(0, NULL)->who = (struct access_principal){ .key = PRINCIPAL_ANYBODY };
    struct conn *ending = service_connect(0, NULL);

    ending->who = c->who;
    ending->ending = true;
    auth_turn(&service);
    STR(calls(), "audit ok;");
    principal_key_path(&path, PRINCIPAL_KEYS_FIRST);
    apply((struct op){ .kind = OP_DELETE, .path = buf_bytes(&path) });
    for (int i = 0; i < 2; i++) auth_turn(&service);
    STR(calls(), "close ann;");
    HAS(logged(), "user=ann");
    buf_fini(&path);
    end();
}

/* --- the admin page --- */

static struct admin admin = { .config = &config };
static struct http_conn page;

static int log_in(const char *authorization)
{
    struct http_request request = { 0 };

    if (authorization != NULL) request.authorization = bytes_str(authorization);
    const struct login l = login_check(&page, &request);

    login_audit(&page, &request, &l);
    return l.status;
}

static void another_machine_needs_the_setting_and_tls_to_log_in(void)
{
    for (int i = 0; i < 8; i++) {
        const bool near = i & 1, allowed = i & 2, encrypted = i & 4;

        begin();
        page = (struct http_conn){ .admin = &admin, .near = near };
        page.stream.type = UV_TCP;
        page.tls.state = encrypted ? TLS_ACCEPT_HANDSHAKING : TLS_ACCEPT_PLAIN;
        config.admin_inside_all = allowed;
        const bool passes = near || (allowed && encrypted);

        for (int k = 0; k < 2; k++)
            IS(log_in(formatted("Bearer %s", as_text(buf_bytes(&key)))),
               passes ? 200 : 403);
        STR(calls(), passes ? "audit 3;" : "");
        IS(wiped_bytes >= 2 * (HTTP_SECRET_BYTES_MAX + KEY_SECRET_BYTES), passes);
        end();
    }
}

static void a_wrong_key_is_audited_at_most_once_a_second(void)
{
    begin();
    page = (struct http_conn){ .admin = &admin, .near = true };
    page.stream.type = UV_TCP;
    fake.now_ms = 5000;
    IS(log_in(NULL), 401);
    STR(calls(), "");
    for (fake.now_ms = 5000; fake.now_ms <= 6000; fake.now_ms++)
        IS(log_in("Bearer x"), 401);
    STR(calls(), "audit 2;audit 2;");
    end();
}

int main(void)
{
    TEST(a_connection_is_counted_once_and_its_secret_is_wiped);
    TEST(an_unknown_key_is_checked_again_after_a_second_and_then_rejected);
    TEST(a_client_that_is_not_admitted_is_told_why_if_its_protocol_can);
    TEST(a_socket_whose_peer_is_unknown_is_not_trusted);
    TEST(only_the_connections_of_a_limited_user_share_an_account);
    TEST(connections_are_checked_once_for_each_change_of_the_keys);
    TEST(another_machine_needs_the_setting_and_tls_to_log_in);
    TEST(a_wrong_key_is_audited_at_most_once_a_second);
    return tap_done();
}
