/* t_user_turns.c -- a backlog in one of the leader's queues delays no other user, and no other
 * kind of work.
 *
 * Method: the resolver's rig with the users `anybody` and `other`. A mirror lease on /m collects
 * a backlog: work that writes there waits until the lease ends. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_rig.h"

enum { OTHER = 7, HOLDER = 2, LEASE_MS = 1000, RIG_SESSION_MS = 5000, UNANSWERED = 1 };

static const struct rig_id none = { 0 };
static struct rig g;
static struct user_shares unlimited;

static int code_of(uint64_t tag)
{
    rig_settle(&g);
    return rig_answer(&g, tag)->code;
}

static void put(const char *path, const char *data)
{
    const struct want want = { .kind = WANT_CREATE,
                               .path = bytes_str(path),
                               .data = bytes_str(data),
                               .flags = TX_PARENTS };

    IS(code_of(rig_want(&g, none, &want)), 0);
}

static uint64_t children_at(const char *path)
{
    struct node n;

    return node_read(&g.store.view, bytes_str(path), &n) ? n.children : 0;
}

static void write_below_m(struct tx *tx)
{
    struct buf created = { 0 };

    IS(tx_create(tx, BYTES_LIT("/m/call-"), BYTES_LIT(""), TX_SEQUENTIAL, &created), 0);
    buf_fini(&created);
}

/* Every function waits for the node `args`. Then `write` writes below /m, `slow` uses up the turn,
 * and `fail` fails. A `cancel` writes below /m and uses up the turn. */
static void run_script(struct scripts *s, const struct script_call *call, struct tx *tx,
                       struct script_result *out)
{
    struct node n;

    (void) s;
    out->outcome = SCRIPT_DONE;
    if (call->cancel) {
        write_below_m(tx);
        out->fuel = TURN_FUEL_MAX;
    } else if (!tx_read(tx, call->args, &n)) {
        out->outcome = SCRIPT_WAIT;
    } else if (bytes_equal(call->function, BYTES_LIT("write"))) {
        write_below_m(tx);
    } else if (bytes_equal(call->function, BYTES_LIT("slow"))) {
        out->fuel = TURN_FUEL_MAX;
    } else if (bytes_equal(call->function, BYTES_LIT("fail"))) {
        out->outcome = SCRIPT_ERROR;
        out->code = ERR_REFUSED;
    }
}

static void begin(void)
{
    struct buf mirrored = { 0 };

    rig_init(&g, 1);
    g.scripts.run = run_script;
    put(ACCESS_USERS "/anybody", "allow read create write delete /");
    put(ACCESS_USERS "/other", "allow read create write delete /");
    put(ACCESS_KEYS "/7", "user other");
    put("/m", "");
    mirror_subtree_node(&mirrored, BYTES_LIT("/m"));
    put(as_text(buf_bytes(&mirrored)), formatted("%d", LEASE_MS));
    buf_fini(&mirrored);
    g.resolver->shares = &unlimited;
    g.resolver->permissions.mode = ACCESS_CLOSED;
    g.by = PRINCIPAL_ANYBODY;
    g.patient = true;
}

static void end(void)
{
    rig_fini(&g);
}

/* Exactly one tick, with everything applied. */
static void tick(uint64_t ms)
{
    rig_pass(&g, ms);
    rig_take(&g);
    while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
}

static void grant_lease(void)
{
    const struct mirror_subtrees *all = &g.resolver->mirrors->subtrees;

    tick(MIRROR_QUIET_MS);
    OK(recalls_grant(g.resolver, HOLDER, all->fingerprint,
                     mirror_subtrees_containing(all, BYTES_LIT("/m")), g.now.now_ms) != 0);
}

static void end_lease(void)
{
    g.now.now_ms += 2 * LEASE_MS;
    recalls_finish(g.resolver, g.now.now_ms);
}

/* What a replica does before it resolves requests. */
static void begin_turn(void)
{
    resolver_turn(g.resolver);
    (void) resolver_prefetch_subtree(g.resolver);
}

/* The calls wait for /x. Returns the first tag; the others follow it. */
static uint64_t start_calls(const char *function, uint64_t count)
{
    const uint64_t session = rig_open(&g), first = g.tag + 1;

    for (uint64_t seq = 1; seq <= count; seq++)
        rig_call(&g, (struct rig_id){ session, seq }, function, "/x");
    rig_settle(&g);
    return first;
}

/* --- the `cancel` functions of failed calls --- */

enum { CLEANUPS = 5 };

static void begin_with_cleanups_that_await_a_recall(void)
{
    begin();
    const uint64_t first = start_calls("any.fail", CLEANUPS);

    grant_lease();
    put("/x", "");
    for (int i = 0; i < 4 * CLEANUPS; i++) tick(1);
    for (uint64_t i = 0; i < CLEANUPS; i++) IS(code_of(first + i), ERR_REFUSED);
    IS(children_at("/m"), 0);
}

/* The write and the cleanups number their nodes in one sequence. Returns the write's number. */
static int cleanups_before_a_write_of(uint64_t by)
{
    bool is_written = false;

    begin_with_cleanups_that_await_a_recall();
    end_lease();
    g.by = by;
    for (int i = 0; i < 4 * CLEANUPS; i++) {
        begin_turn();
        if (!is_written && resolver_room(g.resolver)) {
            rig_create(&g, none, "/m/write-", TX_SEQUENTIAL);
            is_written = g.code == 0;
        }
        tick(1);
    }
    IS(children_at("/m"), CLEANUPS + 1);
    int before = CLEANUPS;

    while (before >= 0 && !rig_exists(&g, formatted("/m/write-%010d", before))) before--;
    end();
    return before;
}

static void deferred_cancels_do_not_delay_another_users_write(void)
{
    IS(cleanups_before_a_write_of(OTHER), 0);
}

static void a_request_does_not_overtake_its_users_deferred_cancels(void)
{
    IS(cleanups_before_a_write_of(PRINCIPAL_ANYBODY), CLEANUPS);
}

static void deferred_cancels_count_toward_their_users_share_of_the_time(void)
{
    static struct user_shares limited = { .max = { [SHARE_WORK] = USER_WORK_PERCENT } };

    begin_with_cleanups_that_await_a_recall();
    end_lease();
    g.resolver->shares = &limited;
    g.by = OTHER;
    for (int i = 0; i < CLEANUPS; i++) {
        begin_turn();
        put(formatted("/%d", i), "");
    }
    IS(children_at("/m"), 1);
    for (int i = 0; i < 2 * CLEANUPS; i++) tick(200);
    IS(children_at("/m"), CLEANUPS);
    end();
}

static void a_change_of_leader_frees_deferred_cancels(void)
{
    for (int lease_has_ended = 0; lease_has_ended <= 1; lease_has_ended++) {
        begin_with_cleanups_that_await_a_recall();
        if (lease_has_ended) end_lease();
        OK(g.resolver->calls->kept_bytes > 0);
        rig_new_reign(&g, 0);
        IS(g.resolver->calls->kept_bytes, 0);
        end();
    }
}

/* --- woken calls --- */

static void calls_that_were_put_off_do_not_delay_another_users_woken_call(void)
{
    enum { MANY = 5 * USER_READY_CALLS_MAX };
    uint64_t ahead = 0;

    begin();
    const uint64_t first = start_calls("any.write", MANY);

    g.by = OTHER;
    const uint64_t other =
        rig_call(&g, (struct rig_id){ rig_open(&g), 1 }, "any.read", "/y");

    grant_lease();
    put("/x", "");
    IS(code_of(first), UNANSWERED);
    end_lease();
    begin_turn();
    put("/y", "");
    IS(code_of(other), 0);
    IS(children_at("/m"), MANY);
    for (uint64_t i = 0; i < MANY; i++)
        ahead += g.answers[first + i].zxid < g.answers[other].zxid;
    IS(ahead, USER_READY_CALLS_MAX);
    end();
}

/* --- the kinds of a tick's work --- */

enum { ENDS_IN_A_TICK = TURN_FUEL_MAX / ENDING_FUEL };

static void the_kind_of_work_that_ends_a_tick_goes_last_in_the_next(void)
{
    enum { TICKS = 8 };
    const struct want brief = { .kind = WANT_CREATE_AS,
                                .path = BYTES_LIT("/m/brief-"),
                                .flags = TX_SEQUENTIAL,
                                .ttl_ms = 1 };
    char kinds[TICKS + 1] = "";

    begin();
    for (int i = 0; i < TICKS * ENDS_IN_A_TICK; i++) rig_want(&g, none, &brief);
    start_calls("any.slow", 2 * TICKS);
    rig_create(&g, none, "/x", 0);
    for (int i = 0; i < TICKS; i++) {
        const uint64_t nodes = children_at("/m");

        tick(1);
        kinds[i] = children_at("/m") < nodes ? 'n' : 'c';
    }
    HAS(kinds, "ncncncn"); /* n: nodes expire; c: a woken call runs */
    end();
}

/* A large session has just begun to end, and `sessions` empty ones are due in the next tick. */
static void begin_with_large_end(int sessions)
{
    const struct request open = { .kind = REQUEST_SESSION_OPEN,
                                  .timeout_ms = RIG_SESSION_MS + 1,
                                  .secret = BYTES_LIT("0123456789abcdef") };

    begin();
    const uint64_t large = rig_open(&g);

    for (uint64_t seq = 1; seq <= CLOSE_NODES_MAX + ENDS_IN_A_TICK; seq++)
        rig_create(&g, (struct rig_id){ large, seq }, "/m/n-",
                   TX_EPHEMERAL | TX_SEQUENTIAL);
    for (int i = 0; i < sessions; i++) rig_submit(&g, &open);
    rig_settle(&g);
    tick(RIG_SESSION_MS);
    IS(children_at("/m"), ENDS_IN_A_TICK);
}

static void a_session_that_is_due_goes_before_the_next_step_of_a_large_end(void)
{
    begin_with_large_end(1);
    IS(resolver_stats(g.resolver).leased, 1);
    tick(1);
    IS(resolver_stats(g.resolver).leased, 0);
    end();
}

static void sessions_that_are_due_do_not_starve_a_large_end(void)
{
    enum { TICKS = 8 };

    begin_with_large_end(2 * TICKS * ENDS_IN_A_TICK);
    for (int i = 0; i < TICKS; i++) tick(1);
    IS(children_at("/m"), 0);
    OK(resolver_stats(g.resolver).leased > 0);
    end();
}

int main(void)
{
    TEST(deferred_cancels_do_not_delay_another_users_write);
    TEST(a_request_does_not_overtake_its_users_deferred_cancels);
    TEST(deferred_cancels_count_toward_their_users_share_of_the_time);
    TEST(a_change_of_leader_frees_deferred_cancels);
    TEST(calls_that_were_put_off_do_not_delay_another_users_woken_call);
    TEST(the_kind_of_work_that_ends_a_tick_goes_last_in_the_next);
    TEST(a_session_that_is_due_goes_before_the_next_step_of_a_large_end);
    TEST(sessions_that_are_due_do_not_starve_a_large_end);
    return tap_done();
}
