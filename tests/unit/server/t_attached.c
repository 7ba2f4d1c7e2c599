/* How many ended sessions a server remembers, and when it closes a session's silent connection.
 * Method: fake_service.h, whose tree has no session. */
#include "core/server/clients/attached.h"
#include "tests/lib/server/fake_service.h"

static const struct client_protocol protocol;
static uint64_t last_session;

static struct conn *connect_with_ended_sessions(uint32_t count)
{
    struct conn *c = service_connect(0, NULL);

    c->wire = &protocol;
    list_init(&c->sessions);
    list_init(&c->auxiliaries);
    for (uint32_t i = 0; i < count; i++) {
        OK(attached_add(c, ++last_session, 1));
        attached_txn(&service, &(struct txn){ .session = last_session }, 1);
    }
    return c;
}

static void end(void)
{
    LIST_EACH(at, &service.conns) attached_forget(CONTAINER_OF(at, struct conn, member));
    table_fini(&service.attached.sessions);
    service_end();
}

static void a_server_with_many_records_keeps_few_ended_sessions_for_each_connection(void)
{
    service_begin();
    while (service.attached.sessions.count + CONN_SESSIONS_MAX <= RECORDS_MANY)
        IS(connect_with_ended_sessions(CONN_SESSIONS_MAX)->sessions_count,
           CONN_SESSIONS_MAX);
    (void) connect_with_ended_sessions(CONN_SESSIONS_MAX);
    IS(connect_with_ended_sessions(CONN_SESSIONS_MAX)->sessions_count, CONN_RECORDS_MIN);
    end();
}

static struct conn *main_conn, *auxiliary;

/* The main connection has just renewed, behind this much output. */
static void begin_renewed(uint64_t output_bytes)
{
    service_begin();
    main_conn = connect_with_ended_sessions(0);
    auxiliary = connect_with_ended_sessions(0);
    OK(attached_add(main_conn, ++last_session, 1));
    main_conn->reading = true;
    main_conn->heard_ms = fake.now_ms;
    main_conn->out.written = output_bytes;
    attached_end_silent_main(main_conn, last_session, 0);
}

static const char *after_auxiliary_renewal(uint64_t later_ms)
{
    fake.now_ms += later_ms;
    attached_end_silent_main(auxiliary, last_session, 0);
    return calls();
}

static void a_download_extends_the_allowed_silence_by_at_most_17_minutes(void)
{
    begin_renewed(1ull << 40);
    STR(after_auxiliary_renewal(CONN_SILENT_MS + 17 * 60000), "");
    STR(after_auxiliary_renewal(30000), "end;");
    end();
}

static void a_delay_by_the_server_is_no_silence(void)
{
    for (int cause = 0; cause < 3; cause++) {
        begin_renewed(0);
        main_conn->reading = cause != 0;
        main_conn->renewals = cause == 1;
        main_conn->unread = cause == 2 ? 1 << 20 : 0;
        STR(after_auxiliary_renewal(10 * CONN_SILENT_MS), "");
        main_conn->reading = true;
        main_conn->renewals = 0;
        main_conn->unread = 0;
        STR(after_auxiliary_renewal(CONN_SILENT_MS), "");
        STR(after_auxiliary_renewal(1), "end;");
        end();
    }
}

int main(void)
{
    TEST(a_server_with_many_records_keeps_few_ended_sessions_for_each_connection);
    TEST(a_download_extends_the_allowed_silence_by_at_most_17_minutes);
    TEST(a_delay_by_the_server_is_no_silence);
    return tap_done();
}
