/* t_call_copies.c -- the copies of resent waiting calls leave their server room for a release. */
#include "core/resolver/txn/rejected_request.h"
#include "tests/lib/machine/two_users_rig.h"

static void the_copies_of_waiting_calls_leave_request_slots_free_too(void)
{
    enum { MANY = 20, TAKEN = PENDING_COUNT_MAX * ORIGIN_WAITING_PERCENT / 100 - 2 };

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g);
    struct origin_calls *moved = &g.resolver->calls->by_origin[2];

    for (uint64_t seq = 1; seq <= MANY; seq++) wait_for(session, seq, "/soon");
    moved->count = TAKEN;
    g.origin = 2;
    const uint64_t first = wait_for(session, 1, "/soon"),
                   replaced = wait_for(session, 2, "/soon");

    OK(is_rejected(wait_for(session, 3, "/soon"), "busy: too many calls are waiting"));
    OK(is_rejected(wait_for(session, 2, "/a/much/longer/request"), "busy: too many calls"));
    const uint64_t second = wait_for(session, 2, "/soon");

    IS(code_of(replaced), ERR_BUSY);
    put("/soon", "");
    OK(code_of(first) == 0 && code_of(second) == 0);
    OK(moved->count == TAKEN && moved->request_bytes == 0);
    end();
}

static void a_shorter_copy_frees_the_charge_of_the_copy_that_it_replaces(void)
{
    const char *const longer = "/a/much/longer/request";

    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g);
    const struct origin_calls *origin = &g.resolver->calls->by_origin[g.origin];

    for (uint64_t seq = 1; seq <= PENDING_COUNT_MAX / 64; seq++) {
        wait_for(session, seq, seq == 1 ? longer : "/a");
        rig_settle(&g);
    }
    wait_for(session, 2, longer);
    const size_t before = origin->request_bytes;

    for (uint64_t seq = 1; seq <= 2; seq++) wait_for(session, seq, "/a");
    IS(before - origin->request_bytes, 2 * (strlen(longer) - strlen("/a")));
    end();
}

static void among_many_calls_a_resent_one_replaces_only_the_copy_of_its_server(void)
{
    begin();
    shares.max[SHARE_WAITING_CALLS] = 0;
    const uint64_t session = rig_open(&g), first = wait_for(session, 1, "/soon");

    for (uint64_t seq = 2; seq <= PENDING_COUNT_MAX / 64; seq++) {
        wait_for(session, seq, "/never");
        rig_settle(&g);
    }
    const uint64_t second = wait_for(session, 1, "/soon");

    IS(code_of(first), ERR_BUSY);
    g.origin = 2; /* this server's copies may be older than `second` */
    const uint64_t third = wait_for(session, 1, "/soon"),
                   fourth = wait_for(session, 1, "/soon");

    IS(code_of(third), ERR_BUSY);
    put("/soon", "");
    OK(code_of(second) == 0 && code_of(fourth) == 0);
    end();
}

/* The server of the copies admits a release only if they leave room in the user's requests. */
static void the_copies_of_a_few_calls_stay_within_a_part_of_the_users_requests(void)
{
    enum { FEW = 20, REQUESTS = 120, REQUEST_BYTES = 4000 };

    for (int by_size = 0; by_size <= 1; by_size++) {
        begin();
        shares.max[SHARE_WAITING_CALLS] = 0;
        shares.max[SHARE_REQUESTS] = by_size ? 0 : REQUESTS;
        shares.max[SHARE_REQUEST_BYTES] = by_size ? REQUEST_BYTES : 0;
        const uint64_t session = rig_open(&g);
        const struct origin_calls *origin = &g.resolver->calls->by_origin[g.origin];

        for (uint64_t i = 0; i < FEW * CALL_ASKERS_MAX; i++) {
            wait_for(session, 1 + i % FEW, "/never");
            rig_settle(&g);
        }
        IS(g.resolver->calls->count, FEW);
        OK(by_size ? origin->request_bytes < REQUEST_BYTES / 2
                   : origin->count < REQUESTS / 2);
        end();
    }
}

static void a_call_resent_too_often_answers_its_oldest_copy(void)
{
    begin();
    const uint64_t session = rig_open(&g);

    wait_for(session, 1, "/x");
    const uint64_t oldest = wait_for(session, 1, "/x");

    for (int i = 0; i < CALL_ASKERS_MAX; i++) IS(code_of(wait_for(session, 1, "/x")), 1);
    IS(code_of(oldest), ERR_BUSY);
    end();
}

static void a_copy_with_another_key_of_the_same_user_replaces_the_older_one(void)
{
    begin();
    g.by = PRINCIPAL_ADMIN;
    put(ACCESS_KEYS "/8", "user other");
    shares.max[SHARE_REQUESTS] = 1;
    g.by = OTHER;
    const uint64_t session = rig_open(&g), first = wait_for(session, 1, "/soon");

    g.by = 8;
    const uint64_t second = wait_for(session, 1, "/soon");

    IS(code_of(first), ERR_BUSY);
    g.by = PRINCIPAL_ANYBODY;
    wait_for(session, 1, "/soon");
    put("/soon", "");
    IS(code_of(second), 0);
    end();
}

static void rotate_key_while_a_call_waits(const char *key_record)
{
    const struct want removal = { .kind = WANT_DELETE,
                                  .path = BYTES_LIT(ACCESS_KEYS "/8"),
                                  .version = -1 };

    begin();
    g.by = PRINCIPAL_ADMIN;
    put(ACCESS_USERS "/operator", "allow admin /");
    put(ACCESS_KEYS "/8", key_record);
    put(ACCESS_KEYS "/9", key_record);
    g.by = 8;
    const uint64_t session = rig_open(&g);

    wait_for(session, 1, "/soon");
    g.by = 9;
    const uint64_t resent = wait_for(session, 1, "/soon");

    g.by = PRINCIPAL_ADMIN;
    IS(code_of(rig_want(&g, (struct rig_id){ 0 }, &removal)), 0);
    g.by = 8;
    wait_for(session, 1, "/soon"); /* a late copy from the old connection */
    g.by = PRINCIPAL_ADMIN;
    put("/soon", "");
    IS(code_of(resent), 0);
    end();
}

static void a_call_that_is_resent_with_a_new_key_outlives_the_old_key(void)
{
    rotate_key_while_a_call_waits("user other");
    rotate_key_while_a_call_waits("user operator");
}

static void a_placeholder_does_not_wait_with_the_call_that_has_its_seq(void)
{
    struct buf encoded = { 0 };
    struct request placeholder;

    begin();
    const uint64_t session = rig_open(&g), call = wait_for(session, 1, "/soon");

    rejected_request_encode(&encoded, g.by, session, 1, 0);
    IS(request_decode(buf_bytes(&encoded), &placeholder), 0);
    IS(code_of(rig_submit(&g, &placeholder)), ERR_BUSY);
    put("/soon", "");
    IS(code_of(call), 0);
    buf_fini(&encoded);
    end();
}

int main(void)
{
    TEST(the_copies_of_waiting_calls_leave_request_slots_free_too);
    TEST(a_shorter_copy_frees_the_charge_of_the_copy_that_it_replaces);
    TEST(among_many_calls_a_resent_one_replaces_only_the_copy_of_its_server);
    TEST(the_copies_of_a_few_calls_stay_within_a_part_of_the_users_requests);
    TEST(a_call_resent_too_often_answers_its_oldest_copy);
    TEST(a_copy_with_another_key_of_the_same_user_replaces_the_older_one);
    TEST(a_call_that_is_resent_with_a_new_key_outlives_the_old_key);
    TEST(a_placeholder_does_not_wait_with_the_call_that_has_its_seq);
    return tap_done();
}
