/* t_fence.c -- the fence of the C library, where the conformance suite does not reach. Two blocking
 * clients use one embedded server. */
#include <semaphore.h>
#include <string.h>

#include "core/client/tidelock.h"
#include "tests/lib/tap.h"

static tl_client *c, *other;

static void begin(void)
{
    const tl_options options = {
        .servers = "local:", .prefix = "/app", .session_timeout_ms = 600000
    };

    IS(tl_connect(&options, &other), TL_OK);
    IS(tl_connect(&options, &c), TL_OK);
    IS(tl_create(c, "/data", NULL, 0, TL_PARENTS, NULL, NULL, NULL), TL_OK);
}

static void end(void)
{
    tl_close(c);
    tl_close(other);
}

static int write_with(const tl_guard *guard)
{
    return tl_set(c, "/data", "", 0, -1, guard, NULL);
}

static void any_node_of_a_grant_fences_until_all_are_released(void)
{
    const tl_op op = { .kind = TL_OP_SET, .path = "/data", .version = -1 };
    const tl_call_options unguarded = { .size = sizeof unguarded, .guard = TL_UNGUARDED };
    tl_lock locks[2];

    begin();
    IS(tl_lock_acquire_all(c, (const char *[]){ "/a", "/b" }, 2, NULL, locks, NULL), TL_OK);
    IS(tl_delete(other, locks[1].path, -1, NULL), TL_OK);
    IS(tl_lock_release(c, &locks[0]), TL_OK);
    IS(write_with(NULL), TL_GUARD_FAILED);
    OK(strstr(tl_message(), locks[1].path) != NULL);
    IS(tl_multi_as(c, &op, 1, &unguarded, NULL, NULL, NULL), TL_OK);
    IS(tl_lock_release(c, &locks[1]), TL_NO_NODE);
    IS(write_with(NULL), TL_OK);
    end();
}

static void a_grant_that_the_program_ends_in_another_way_stops_fencing(void)
{
    tl_lock lock, claim;
    char *item;
    size_t len;

    begin();
    IS(tl_lock_acquire(c, "/a", 0, &lock), TL_OK);
    IS(tl_delete(c, lock.path, -1, NULL), TL_OK);
    IS(write_with(NULL), TL_OK);
    IS(tl_queue_add(c, "/jobs", "job", 3, -1, NULL), TL_OK);
    IS(tl_queue_claim(c, "/jobs", 0, 0, &claim, &item, &len), TL_OK);
    IS(tl_delete(other, claim.path, -1, NULL), TL_OK);
    IS(write_with(NULL), TL_GUARD_FAILED);
    IS(tl_queue_retry(c, &claim, 0, NULL, NULL), TL_NO_NODE);
    IS(write_with(NULL), TL_OK);
    tl_free(item);
    end();
}

static bool delete_own_term(void *ctx, const tl_lock *term, tl_lock_watcher *watcher)
{
    (void) ctx;
    (void) watcher;
    IS(tl_delete(c, term->path, -1, NULL), TL_OK);
    IS(write_with(NULL), TL_GUARD_FAILED);
    return false;
}

static void a_leaders_task_is_fenced_until_it_returns(void)
{
    begin();
    IS(tl_while_leading(c, "/leader", NULL, delete_own_term, NULL), TL_OK);
    IS(write_with(NULL), TL_OK);
    end();
}

static void on_term(void *reported, const tl_term *term)
{
    (void) term;
    sem_post(reported);
}

static void a_lost_term_fences_until_its_candidate_resigns(void)
{
    tl_election *election;
    sem_t reported;

    begin();
    sem_init(&reported, 0, 0);
    IS(tl_election_open(c, "/term", NULL, on_term, &reported, &election), TL_OK);
    sem_wait(&reported);
    IS(tl_delete(other, "/term/leader", -1, NULL), TL_OK);
    sem_wait(&reported);
    IS(write_with(NULL), TL_GUARD_FAILED);
    tl_election_resign(election);
    IS(write_with(NULL), TL_OK);
    end();
    sem_destroy(&reported);
}

static int acquire_again(const tl_lock *held)
{
    const tl_acquire_options options = { .size = sizeof options,
                                         .held = &(tl_guard){ held->path, held->token } };
    size_t len;
    void *args = tl_map(&(tl_pair){ "path", "/app/a", 0 }, 1, &len);
    const int code =
        tl_acquire(c, "lock.acquire", args, len, &options, &(tl_lock){ 0 }, NULL, NULL);

    tl_free(args);
    return code;
}

static void a_wait_for_a_held_grant_is_a_deadlock_unless_its_scope_has_a_deadline(void)
{
    tl_scope scope;
    tl_lock lock;

    begin();
    IS(tl_lock_acquire(c, "/a", 0, &lock), TL_OK);
    tl_scope_init(&scope, 0);
    tl_scope_use(&scope);
    IS(acquire_again(&lock), TL_DEADLOCK);
    tl_scope_init(&scope, 2500);
    IS(acquire_again(&lock), TL_TIMEOUT);
    tl_scope_use(NULL);
    end();
}

int main(void)
{
    TEST(any_node_of_a_grant_fences_until_all_are_released);
    TEST(a_grant_that_the_program_ends_in_another_way_stops_fencing);
    TEST(a_leaders_task_is_fenced_until_it_returns);
    TEST(a_lost_term_fences_until_its_candidate_resigns);
    TEST(a_wait_for_a_held_grant_is_a_deadlock_unless_its_scope_has_a_deadline);
    return tap_done();
}
