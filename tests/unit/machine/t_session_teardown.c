/* t_session_teardown.c -- how a replica tracks the teardown of large sessions.
 *
 * Method: the test builds the steps as a leader would. */
#include "core/machine/session_teardown.h"
#include "core/tree/op.h"
#include "tests/lib/tap.h"

static struct session_teardown ends;
static struct buf ops;

static void step(uint64_t session, const char *first, const char *second)
{
    buf_clear(&ops);
    op_encode(&ops, &(struct op){ .kind = OP_DELETE, .path = bytes_str(first) });
    op_encode(&ops, &(struct op){ .kind = OP_DELETE, .path = bytes_str(second) });
    session_teardown_step(&ends, session, buf_bytes(&ops));
}

static bool stands_at(uint64_t session, const char *path)
{
    return bytes_equal(session_teardown_path(&ends, session), bytes_str(path));
}

/* A trigger may have deleted the second node, which sorts far after the remaining nodes. */
static void an_end_stands_where_its_last_step_began(void)
{
    step(1, "/a", "/z");
    OK(stands_at(1, "/a"));
    step(1, "/c", "/y");
    OK(stands_at(1, "/c"));
    session_teardown_step(&ends, 1, BYTES_LIT(""));
    OK(stands_at(1, "/c"));
    IS(session_teardown_path(&ends, 2).len, 0);
    session_teardown_fini(&ends);
}

static void the_first_step_counts_up_to_the_op_that_ends_the_session(void)
{
    buf_clear(&ops);
    op_encode(&ops, &(struct op){ .kind = OP_DELETE, .path = BYTES_LIT("/a") });
    op_encode(&ops, &(struct op){ .kind = OP_DELETE, .path = BYTES_LIT("/b") });
    op_encode(&ops, &(struct op){ .kind = OP_SESSION_END, .owner = 1 });
    op_encode(&ops, &(struct op){ .kind = OP_DELETE, .path = BYTES_LIT("/z") });
    session_teardown_step(&ends, 1, buf_bytes(&ops));
    OK(stands_at(1, "/b"));
    session_teardown_fini(&ends);
}

static void what_is_over_leaves_its_place_to_others(void)
{
    for (uint64_t session = 1; session <= 3 * SESSION_TEARDOWN_MAX; session++) {
        step(session, "/a", "/b");
        OK(stands_at(session, "/a"));
        session_teardown_over(&ends, session);
        IS(session_teardown_path(&ends, session).len, 0);
    }
    for (uint64_t session = 1; session <= SESSION_TEARDOWN_MAX + 1; session++)
        step(session, "/a", "/b");
    OK(stands_at(SESSION_TEARDOWN_MAX + 1, "/a"));
    IS(session_teardown_path(&ends, 1).len, 0);
    OK(stands_at(2, "/a"));
    session_teardown_fini(&ends);
    buf_fini(&ops);
}

int main(void)
{
    TEST(an_end_stands_where_its_last_step_began);
    TEST(the_first_step_counts_up_to_the_op_that_ends_the_session);
    TEST(what_is_over_leaves_its_place_to_others);
    return tap_done();
}
