/* t_tree_limits.c -- the size limit of the whole tree applies to every writer and every kind of
 * write.
 *
 * Method: the rig of tests/lib/machine/resolver_rig.h with a small bound. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/machine/resolver_one.h"

static int code_of(uint64_t tag)
{
    rig_settle(&g);
    return code(tag);
}

static void the_whole_tree_has_its_bound_with_and_without_a_session(void)
{
    const struct rig_id nobody = { 0 };

    begin();
    g.resolver->limits = (struct tx_limits){ .nodes = 4 };
    IS(code_of(rig_create(&g, nobody, "/1", 0)), 0);
    IS(code_of(rig_create(&g, id(a, 1), "/2", 0)), 0);
    IS(code_of(rig_create(&g, nobody, "/3/4", TX_PARENTS)), ERR_OVER_QUOTA);
    IS(code_of(rig_create(&g, nobody, "/3", 0)), 0);
    IS(code_of(rig_create(&g, nobody, "/4", 0)), ERR_OVER_QUOTA);
    IS(code_of(rig_create(&g, id(a, 2), "/4", 0)), ERR_OVER_QUOTA);
    IS(code_of(rig_call(&g, id(a, 3), "lock.acquire", "/l")), ERR_OVER_QUOTA);
    IS(code_of(rig_delete(&g, nobody, "/1")), 0);
    IS(code_of(rig_create(&g, nobody, "/4", 0)), 0);
    end();
}

/* The client library retries such a request with the same seq. */
static void what_a_full_disk_refused_is_done_once_there_is_room(void)
{
    begin();
    resolver_full(g.resolver, true);
    IS(code_of(rig_create(&g, id(a, 1), "/1", 0)), ERR_DISK_FULL);
    IS(code_of(rig_call(&g, id(a, 2), "lock.acquire", "/l")), ERR_DISK_FULL);
    resolver_full(g.resolver, false);
    IS(code_of(rig_create(&g, id(a, 1), "/1", 0)), 0);
    IS(code_of(rig_call(&g, id(a, 2), "lock.acquire", "/l")), 0);
    OK(rig_exists(&g, "/1"));
    end();
}

/* The call was sent to two servers, as happens after a lost connection. */
static void a_call_that_waited_until_the_disk_was_full_tells_all_who_ask(void)
{
    begin();
    IS(code_of(rig_call(&g, id(a, 1), "lock.acquire", "/l")), 0);
    const uint64_t first = rig_call(&g, id(b, 1), "lock.acquire", "/l");
    const uint64_t second = rig_call(&g, id(b, 1), "lock.acquire", "/l");
    resolver_full(g.resolver, true);
    IS(code_of(rig_call(&g, id(a, 2), "lock.release", "/l")), 0);
    IS(code_of(first), ERR_DISK_FULL);
    IS(code_of(second), ERR_DISK_FULL);
    resolver_full(g.resolver, false);
    IS(code_of(rig_call(&g, id(b, 1), "lock.acquire", "/l")), 0);
    end();
}

int main(void)
{
    TEST(a_call_that_waited_until_the_disk_was_full_tells_all_who_ask);
    TEST(what_a_full_disk_refused_is_done_once_there_is_room);
    TEST(the_whole_tree_has_its_bound_with_and_without_a_session);
    return tap_done();
}
