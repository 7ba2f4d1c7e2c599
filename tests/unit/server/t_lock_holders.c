/* A page of the admin port's lock holders loads a bounded number of bytes. */
#include "core/base/level.h"
#include "core/server/admin/lock_holders.h"
#include "core/tree/tx_acl.h"
#include "tests/lib/machine/tx_rig.h"

static void count_hold(void *ctx, const struct lock_hold *h)
{
    (void) h;
    ++*(int *) ctx;
}

static void acls_count_toward_the_size_of_a_page(void)
{
    enum { LOCKS = 600, ACL_BYTES = 16000 };
    static const uint8_t list[ACL_BYTES];
    const struct node_acl acl = { .list = bytes_of(list, sizeof list) };
    struct buf path = { 0 }, after = { 0 };
    int holds = 0;

    begin();
    for (int i = 0; i < 2 * LOCKS; i++) {
        const unsigned flags = TX_PARENTS | (i % 2 == 0 ? TX_EPHEMERAL : 0);

        t.level = LEVEL_0_3;
        buf_clear(&path);
        buf_printf(&path, "/%d/%s", i / 2, i % 2 == 0 ? "holder" : "queue");
        IS(tx_create(&t, buf_bytes(&path), BYTES_LIT(""), flags, &created), 0);
        tx_append_acl(&t, buf_bytes(&path), acl);
        keep_tx_unchecked();
    }
    OK(lock_holders_each(&state.view, &after, count_hold, &holds));
    OK(holds > 0 && holds < LOCKS);
    OK(!lock_holders_each(&state.view, &after, count_hold, &holds));
    IS(holds, LOCKS);
    buf_fini(&path);
    buf_fini(&after);
    end();
}

int main(void)
{
    TEST(acls_count_toward_the_size_of_a_page);
    return tap_done();
}
