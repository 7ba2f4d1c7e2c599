/* t_zookeeper_replies.c -- the zxids in the replies of one ZooKeeper connection never decrease.
 *
 * Method: replies are encoded in the order in which their requests finish, and checked in the order
 * in which they are sent. */
#include <stdlib.h>

#include "core/server/clients/zookeeper/conn_state.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "tests/lib/tap.h"

static struct zk_all all;
static struct conn *conn;

static void begin(void)
{
    conn = mem_zalloc(sizeof *conn + sizeof(struct zk_conn));
    conn->wire = &ZOOKEEPER_PROTOCOL;
    conn->all = &all;
}

/* The zxid in the reply to the connection's request with this number. */
static uint64_t reply(uint64_t number, uint32_t method, uint64_t zxid, int error)
{
    enum { ZXID_AT = 8 };
    const struct job j = { .conn = conn, .number = number, .method = method };
    struct buf out = { 0 };
    uint64_t sent = 0;

    zk_reply(&out, &j, zxid, error);
    for (size_t i = 0; i < sizeof sent; i++) sent = sent << 8 | out.ptr[ZXID_AT + i];
    buf_fini(&out);
    return sent;
}

static void a_rejection_that_waits_behind_a_write_has_no_zxid(void)
{
    begin();
    IS(reply(1, JUTE_CREATE, 10, JUTE_OK), 10);
    conn->answered_count = 1;
    IS(reply(3, JUTE_CREATE, 0, JUTE_QUOTA_EXCEEDED), 0);
    IS(reply(2, JUTE_CREATE, 20, JUTE_OK), 20);
    free(conn);
}

static void a_reply_that_is_due_repeats_the_highest_zxid(void)
{
    begin();
    IS(reply(1, JUTE_CREATE, 10, JUTE_OK), 10);
    conn->answered_count = 1;
    IS(reply(2, JUTE_CREATE, 0, JUTE_QUOTA_EXCEEDED), 10);
    conn->answered_count = 2;
    IS(reply(3, JUTE_PING, 7, JUTE_OK), 10);
    free(conn);
}

int main(void)
{
    TEST(a_rejection_that_waits_behind_a_write_has_no_zxid);
    TEST(a_reply_that_is_due_repeats_the_highest_zxid);
    return tap_done();
}
