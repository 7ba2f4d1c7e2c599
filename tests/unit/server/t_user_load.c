/* t_user_load.c -- which requests a server takes from a user who is at a limit.
 *
 * Method: connections without sockets, whose requests are counted but never answered. */
#include "core/base/errors.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/user_load.h"
#include "tests/lib/tap.h"

enum { CONNECTIONS = 300 };

static const struct config config = { .user_max = { [SHARE_REQUEST_BYTES] =
                                                        USER_REQUEST_BYTES_MAX } };
static struct service service = { .config = &config };
static struct conn greedy[CONNECTIONS], modest;

/* Every login is that of the user `greedy`. */
struct bytes __wrap_conn_limited_user(const struct conn *c);
struct bytes __wrap_conn_limited_user(const struct conn *c)
{
    (void) c;
    return BYTES_LIT("greedy");
}

static void connect_as(struct conn *c, const char *user)
{
    *c = (struct conn){ .service = &service, .admission.admitted = true };
    list_init(&c->wake);
    load_assign(c, user_load_of(&service, bytes_str(user)));
}

static void begin(void)
{
    service = (struct service){ .config = &config };
    list_init(&service.wakes);
    user_loads_init(&service);
    for (int i = 0; i < CONNECTIONS; i++) connect_as(&greedy[i], "greedy");
    connect_as(&modest, "modest");
}

static void end(void)
{
    for (int i = 0; i < CONNECTIONS; i++) load_assign(&greedy[i], NULL);
    load_assign(&modest, NULL);
    user_loads_fini(&service);
}

/* Counts a request as dispatch.c does. */
static void hold_request(struct conn *c, size_t held_bytes)
{
    c->jobs++;
    c->job_bytes += held_bytes;
    service.jobs.count++;
    service.jobs.bytes += held_bytes;
    load_update(c);
}

/* A ZooKeeper `multi` of 1 KB grows to this size if its ACLs use the scheme `auth`. */
static void small_requests_that_expand_leave_room_for_other_users(void)
{
    enum { EXPANDED_BYTES = 330000 };

    begin();
    for (struct conn *c = greedy; c < greedy + CONNECTIONS; c++) {
        while (load_may_take(c, LOAD_SMALL_BYTES) && load_has_slot(c))
            hold_request(c, EXPANDED_BYTES);
    }
    OK(service.jobs.bytes > USER_REQUEST_BYTES_MAX);
    OK(load_may_take(&modest, LOAD_SMALL_BYTES) && load_has_slot(&modest));
    end();
}

static void a_second_hello_cannot_move_requests_to_a_user_without_room(void)
{
    const char *why;

    begin();
    hold_request(&greedy[0], USER_REQUEST_BYTES_MAX);
    hold_request(&modest, REQUEST_BYTES_MAX);
    IS(admission_decide(&modest, &why), ERR_BUSY);
    OK(modest.load.user != greedy[0].load.user);
    load_assign(&greedy[0], NULL);
    IS(admission_decide(&modest, &why), 0);
    end();
}

static void a_user_at_its_limit_can_still_log_in(void)
{
    const char *why;

    begin();
    hold_request(&greedy[0], USER_REQUEST_BYTES_MAX);
    hold_request(&modest, LOAD_SMALL_BYTES);
    IS(admission_decide(&modest, &why), 0);
    end();
}

static void without_a_user_reads_wait_while_much_output_awaits_its_flush(void)
{
    const struct job read = { .conn = &modest, .class = JOB_READ },
                     write = { .conn = &modest, .class = JOB_WRITE };

    begin();
    load_assign(&modest, NULL);
    service.is_flush_behind = true;
    service.out_bytes = SERVICE_OUT_MAX / 2;
    OK(load_may_answer(&read));
    service.out_bytes++;
    OK(!load_may_answer(&read) && !list_empty(&modest.wake));
    OK(load_may_answer(&write));
    service.is_flush_behind = false;
    OK(load_may_answer(&read));
    end();
}

int main(void)
{
    TEST(small_requests_that_expand_leave_room_for_other_users);
    TEST(a_second_hello_cannot_move_requests_to_a_user_without_room);
    TEST(a_user_at_its_limit_can_still_log_in);
    TEST(without_a_user_reads_wait_while_much_output_awaits_its_flush);
    return tap_done();
}
