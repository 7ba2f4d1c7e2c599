/* t_user_load.c -- which requests a server takes from a user who is at a limit.
 *
 * Method: connections without sockets, whose requests are counted but never answered. */
#include "core/server/clients/user_load.h"
#include "tests/lib/tap.h"

enum { CONNECTIONS = 300 };

static const struct config config = { .user_max = { [SHARE_REQUEST_BYTES] =
                                                        USER_REQUEST_BYTES_MAX } };
static struct service service = { .config = &config };
static struct conn greedy[CONNECTIONS], modest;

static void connect_as(struct conn *c, const char *user)
{
    *c = (struct conn){ .service = &service };
    load_assign(c, user_load_of(&service, bytes_str(user)));
}

static void begin(void)
{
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

int main(void)
{
    TEST(small_requests_that_expand_leave_room_for_other_users);
    return tap_done();
}
