/* The leases that one server grants to its clients. */
#include "core/base/errors.h"
#include "core/machine/mirror_holders.h"
#include "tests/lib/machine/resolver_one.h"

#define PATH BYTES_LIT("/m/x")

enum { LEASE_MS = 1000, SHORTENED_MS = 978 };

static struct mirror_holders h;
static struct lease_client client;
static uint64_t now_ms;

static void enable(const char *node, const char *lease)
{
    rig_want(&g, id(0, 0),
             &(struct want){ .kind = WANT_CREATE,
                             .path = bytes_str(node),
                             .data = bytes_str(lease),
                             .flags = TX_PARENTS });
    rig_settle(&g);
}

static void start(uint32_t level)
{
    rig_init_at_level(&g, 7, NULL, level);
    enable(MIRROR_DIRECTORY "/%2Fm", "1000");
    now_ms = 1;
    holders_init(&h, &g.machine, &now_ms);
    lease_client_init(&client);
}

static void finish(void)
{
    holders_fini(&h);
    end();
}

static struct lease_ticket granted_ticket(void)
{
    const struct lease_ticket ticket = holders_take_ticket(&h, PATH);
    const struct lease_request request = holders_take_request(&h);

    holders_granted(&h, &request, request.subtrees);
    return ticket;
}

/* The lease in milliseconds, or an error. */
static int redeem(uint64_t watch, struct lease_ticket ticket)
{
    uint32_t lease_ms = 0;
    const int error = holders_grant(&h, &client, watch, PATH, ticket, &lease_ms);

    return error != 0 ? error : (int) lease_ms;
}

static uint64_t recall(void)
{
    struct lease_recall one = { 0 }, other;

    holders_recall(&h, 0);
    OK(holders_next_recall(&h, &one));
    OK(!holders_next_recall(&h, &other));
    return one.number;
}

static void a_ticket_needs_the_leaders_grant(void)
{
    start(LEVEL_NEWEST);
    IS(redeem(1, holders_take_ticket(&h, PATH)), 0);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    finish();
}

static void a_server_with_many_holders_grants_few_leases_to_each_client(void)
{
    start(LEVEL_NEWEST);
    h.count += RECORDS_MANY;
    for (uint64_t watch = 1; watch <= CONN_RECORDS_MIN; watch++)
        IS(redeem(watch, granted_ticket()), SHORTENED_MS);
    IS(redeem(CONN_RECORDS_MIN + 1, granted_ticket()), 0);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    h.count -= RECORDS_MANY;
    IS(redeem(CONN_RECORDS_MIN + 1, granted_ticket()), SHORTENED_MS);
    finish();
}

static void a_recall_or_a_new_table_voids_a_ticket(void)
{
    start(LEVEL_NEWEST);
    struct lease_ticket ticket = granted_ticket();

    holders_recall(&h, 0);
    IS(redeem(1, ticket), 0);
    ticket = granted_ticket();
    enable(MIRROR_DIRECTORY "/%2Fm", "10000");
    IS(redeem(1, ticket), 0);
    finish();
}

static void a_silent_holder_delays_one_recall_only(void)
{
    start(LEVEL_NEWEST);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    const uint64_t number = recall();

    now_ms += LEASE_MS - 1;
    OK(!holders_are_gone(&h, 0, now_ms));
    now_ms++;
    IS(redeem(1, granted_ticket()), 0);
    OK(holders_are_gone(&h, 0, now_ms));
    holders_acknowledge(&h, &client, 1, number);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    finish();
}

static void a_late_acknowledgement_releases_no_later_lease(void)
{
    start(LEVEL_NEWEST);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    const uint64_t first = recall();

    holders_release(&h, &client, 1);
    OK(holders_are_gone(&h, 0, now_ms));
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    holders_acknowledge(&h, &client, 1, 0);
    const uint64_t second = recall();

    holders_acknowledge(&h, &client, 1, first);
    OK(!holders_are_gone(&h, 0, now_ms));
    holders_acknowledge(&h, &client, 1, second);
    OK(holders_are_gone(&h, 0, now_ms));
    finish();
}

static void a_lease_outlives_its_connection(void)
{
    start(LEVEL_NEWEST);
    IS(redeem(1, granted_ticket()), SHORTENED_MS);
    holders_disconnect(&h, &client);
    OK(!holders_are_gone(&h, 0, now_ms));
    now_ms += LEASE_MS;
    OK(holders_are_gone(&h, 0, now_ms));
    finish();
}

static void the_leases_of_a_connection_are_limited(void)
{
    start(LEVEL_NEWEST);
    const struct lease_ticket ticket = granted_ticket();

    for (uint64_t watch = 1; watch <= CLIENT_LEASES_MAX; watch++)
        OK(redeem(watch, ticket) > 0);
    IS(redeem(CLIENT_LEASES_MAX + 1, ticket), ERR_TOO_LARGE);
    IS(redeem(1, ticket), SHORTENED_MS);
    finish();
}

static void an_unacknowledged_recall_is_reported_once(void)
{
    uint32_t subtree = 1;

    start(LEVEL_NEWEST);
    OK(redeem(1, granted_ticket()) > 0);
    holders_acknowledge(&h, &client, 1, recall());
    now_ms += LEASE_MS;
    OK(holders_next_overdue(&h, &subtree) == NULL);
    OK(redeem(1, granted_ticket()) > 0);
    (void) recall();
    now_ms += LEASE_MS - 1;
    OK(holders_next_overdue(&h, &subtree) == NULL);
    now_ms += 1;
    OK(holders_next_overdue(&h, &subtree) == &client);
    IS(subtree, 0);
    OK(holders_next_overdue(&h, &subtree) == NULL);
    finish();
}

int main(void)
{
    TEST(a_ticket_needs_the_leaders_grant);
    TEST(a_server_with_many_holders_grants_few_leases_to_each_client);
    TEST(a_recall_or_a_new_table_voids_a_ticket);
    TEST(a_silent_holder_delays_one_recall_only);
    TEST(a_late_acknowledgement_releases_no_later_lease);
    TEST(a_lease_outlives_its_connection);
    TEST(the_leases_of_a_connection_are_limited);
    TEST(an_unacknowledged_recall_is_reported_once);
    return tap_done();
}
