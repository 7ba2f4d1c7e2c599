/* t_client_lineage.c -- a client uses only its own cluster, and only its latest restore or
 * recovery.
 *
 * Method: tests/lib/client/client_rig.h: this file plays the servers. */
#include "tests/lib/client/client_rig.h"
#include "tests/lib/tap.h"

static int greet(uint64_t founding, uint64_t recoveries)
{
    struct buf b = { 0 };

    client_core_disconnected(core, now);
    client_core_connected(core, now);
    heard_count = 0;
    hear();
    rpc_response_begin(&b, newest(METHOD_HELLO)->msgid);
    pack_map(&b, 4);
    pack_cstr(&b, "proto");
    pack_uint(&b, CLIENT_PROTO);
    pack_cstr(&b, "cluster");
    pack_cstr(&b, "main");
    pack_cstr(&b, "founding");
    pack_uint(&b, founding);
    pack_cstr(&b, "recoveries");
    pack_uint(&b, recoveries);
    const int code = client_core_input(core, now, buf_bytes(&b));

    buf_fini(&b);
    return code;
}

static void expect_rejected(uint64_t founding, uint64_t recoveries, const char *why)
{
    IS(greet(founding, recoveries), ERR_WRONG_CLUSTER);
    hear();
    IS(heard_count, 1); /* nothing follows the hello */
    OK(strstr(client_core_parted(core), why) != NULL);
    OK(client_core_ready(core) >= 0);
}

static void a_state_from_before_a_recovery_is_left(void)
{
    open_core(TIMEOUT_MS);
    IS(greet(5, 1), 0);
    expect_rejected(5, 0, "outdated data");
    IS(greet(5, 2), 0);
    expect_rejected(5, 1, "outdated data");
    close_core();
}

static void another_cluster_is_left_until_the_own_one_returns(void)
{
    open_core(TIMEOUT_MS);
    IS(greet(5, 3), 0);
    expect_rejected(6, 4, "restart the application");
    expect_rejected(0, 0, "no data");
    IS(greet(5, 3), 0);
    close_core();
}

int main(void)
{
    TEST(a_state_from_before_a_recovery_is_left);
    TEST(another_cluster_is_left_until_the_own_one_returns);
    return tap_done();
}
