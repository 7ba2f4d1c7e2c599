/* t_client_lineage.c -- a client that has seen a recovered cluster disconnects from servers
 * that predate the recovery.
 *
 * Method: tests/lib/client/client_rig.h: this file plays the servers. */
#include "tests/lib/client/client_rig.h"
#include "tests/lib/tap.h"

static void greet(uint64_t founding, uint64_t recoveries)
{
    struct buf b = { 0 };

    client_core_disconnected(core, now);
    client_core_connected(core, now);
    heard_count = 0;
    hear();
    rpc_response_begin(&b, newest(METHOD_HELLO)->msgid);
    pack_map(&b, 4);
    pack_cstr(&b, "proto");
    pack_uint(&b, RPC_PROTO);
    pack_cstr(&b, "cluster");
    pack_cstr(&b, "main");
    pack_cstr(&b, "founding");
    pack_uint(&b, founding);
    pack_cstr(&b, "recoveries");
    pack_uint(&b, recoveries);
    say(&b);
}

static void a_state_from_before_a_recovery_is_left(void)
{
    open_core(TIMEOUT_MS);
    greet(5, 1);
    OK(!client_core_wants_other(core));
    greet(5, 0);
    OK(client_core_wants_other(core));
    IS(count_of(METHOD_SESSION_ATTACH), 0);
    greet(5, 2);
    OK(!client_core_wants_other(core));
    close_core();
}

static void another_founding_is_another_cluster_that_took_its_place(void)
{
    open_core(TIMEOUT_MS);
    greet(5, 3);
    greet(6, 0);
    OK(!client_core_wants_other(core));
    close_core();
}

int main(void)
{
    TEST(a_state_from_before_a_recovery_is_left);
    TEST(another_founding_is_another_cluster_that_took_its_place);
    return tap_done();
}
