/* t_deletions.c -- an event finds the next deletion of its path in the transaction. */
#include "core/tree/deletions.h"
#include "tests/lib/tap.h"

static const char OPS[] = "/b/a/b/a/c/b/b";

static struct bytes path_of_op(size_t op)
{
    return bytes_of(OPS + 2 * op, 2);
}

static uint64_t next_deletion(struct deletions *d, size_t op)
{
    struct node n;

    return deletions_find(d, path_of_op(op), &n) ? n.czxid : 0;
}

static void the_first_deletion_by_this_op_or_a_later_one_is_found(void)
{
    static const uint64_t expected[] = { 2, 1, 2, 0, 0, 5, 0 };
    static const size_t deletes[] = { 1, 2, 5 };
    struct deletions d = { 0 };

    IS(next_deletion(&d, 0), 0);
    for (size_t i = 0; i < 3; i++)
        deletions_add(&d, path_of_op(deletes[i]), &(struct node){ .czxid = deletes[i] });
    for (size_t op = 0; op < 7; op++) IS(next_deletion(&d, op), expected[op]);
    deletions_clear(&d);
    deletions_add(&d, path_of_op(0), &(struct node){ .czxid = 10 });
    deletions_add(&d, path_of_op(3), &(struct node){ .czxid = 13 });
    IS(next_deletion(&d, 0), 10);
    IS(next_deletion(&d, 1), 13);
    deletions_fini(&d);
}

int main(void)
{
    TEST(the_first_deletion_by_this_op_or_a_later_one_is_found);
    return tap_done();
}
