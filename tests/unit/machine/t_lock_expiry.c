/* t_lock_expiry.c -- the deadlines of locks pass a backlog of other expiries (expiring.h).
 *
 * Method: the test takes the steps itself, so that no scheduler decides the order. */
#include "core/resolver/expiring.h"
#include "core/resolver/txn/state.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/tap.h"

enum { BACKLOG = 50, DUE_MS = 1000 };

static struct rig g;
static uint64_t session, seq;

static void create(const char *path, struct want w)
{
    w.kind = WANT_CREATE_AS;
    w.path = bytes_str(path);
    const uint64_t tag = rig_want(&g, (struct rig_id){ session, ++seq }, &w);

    rig_settle(&g);
    IS(rig_answer(&g, tag)->code, 0);
}

/* The function `lease` creates a leased node with a lock delay. */
static void run_script(struct scripts *s, const struct script_call *call, struct tx *tx,
                       struct script_result *out)
{
    const struct tx_creation how = { .flags = TX_EPHEMERAL,
                                     .lease_ms = DUE_MS,
                                     .linger_ms = 500 };
    struct buf created = { 0 };

    if (!bytes_equal(call->function, BYTES_LIT("lease"))) {
        rig_run_script(s, call, tx, out);
        return;
    }
    IS(tx_create_as(tx, call->args, BYTES_LIT(""), &how, &created), 0);
    out->outcome = SCRIPT_DONE;
    buf_fini(&created);
}

static uint64_t call(const char *function, const char *path)
{
    const uint64_t tag = rig_call(&g, (struct rig_id){ session, ++seq }, function, path);

    rig_settle(&g);
    return tag;
}

static void begin(void)
{
    char path[16];

    rig_fini(&g);
    rig_init(&g, 7);
    g.scripts.run = run_script;
    session = rig_open(&g);
    seq = 0;
    for (int i = 0; i < BACKLOG; i++) {
        snprintf(path, sizeof path, "/a%d", i);
        create(path, (struct want){ .ttl_ms = DUE_MS - 1 });
    }
}

static void step_locks_after(uint64_t ms)
{
    g.now.now_ms += ms;
    resolver_turn(g.resolver);
    resolver_poll(g.resolver, g.now);
    work_remove(&g.resolver->expiring->work[EXPIRY_ALL]);
    resolver_run(g.resolver, g.now, false);
    while (rig_take(&g)) rig_apply(&g);
    OK(rig_exists(&g, "/a0"));
}

static bool is_held(const char *path)
{
    struct node n;

    return node_read(&g.store.view, bytes_str(path), &n) && n.owner != 0;
}

static void a_lease_and_its_lock_delay_end_on_time_behind_a_backlog(void)
{
    begin();
    call("any.lease", "/h");
    step_locks_after(DUE_MS - 1);
    OK(is_held("/h"));
    step_locks_after(1);
    OK(!is_held("/h") && rig_exists(&g, "/h"));
    step_locks_after(500);
    OK(!rig_exists(&g, "/h"));
}

static void a_renewed_lease_ends_at_its_new_deadline(void)
{
    begin();
    call("any.lease", "/h");
    rig_pass(&g, 300);
    rig_want(&g, (struct rig_id){ session, ++seq },
             &(struct want){ .kind = WANT_TOUCH, .path = BYTES_LIT("/h") });
    rig_settle(&g);
    step_locks_after(DUE_MS - 1);
    OK(is_held("/h"));
    step_locks_after(1);
    OK(!is_held("/h"));
}

static void a_node_that_a_call_waits_for_expires_behind_a_backlog(void)
{
    begin();
    create("/l", (struct want){ 0 });
    create("/l/holder", (struct want){ .ttl_ms = DUE_MS });
    IS(g.answers[call("lock.acquire", "/l")].count, 0);
    OK(!is_held("/l/holder") && rig_exists(&g, "/l/holder"));
    step_locks_after(DUE_MS);
    OK(is_held("/l/holder") || !rig_exists(&g, "/l/holder"));
}

static void released_leases_do_not_pile_up_in_memory(void)
{
    char path[16];

    begin();
    for (int i = 0; i < 100; i++) {
        snprintf(path, sizeof path, "/h%d", i);
        call("any.lease", path);
        OK(is_held(path));
        rig_delete(&g, (struct rig_id){ session, ++seq }, path);
        rig_settle(&g);
    }
    OK(g.resolver->expiring->locks.count <= 2);
}

int main(void)
{
    rig_init(&g, 7);
    TEST(a_lease_and_its_lock_delay_end_on_time_behind_a_backlog);
    TEST(a_renewed_lease_ends_at_its_new_deadline);
    TEST(a_node_that_a_call_waits_for_expires_behind_a_backlog);
    TEST(released_leases_do_not_pile_up_in_memory);
    rig_fini(&g);
    return tap_done();
}
