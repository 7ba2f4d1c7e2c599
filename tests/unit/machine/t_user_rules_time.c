/* t_user_rules_time.c -- users take turns at loading and compiling their rules. */
#include "tests/lib/expect.h"
#include "tests/lib/machine/paced_rig.h"

enum { HEIRS = 20, FIRST_HEIR = 100 };

static void change_role(void)
{
    const struct want want = { .kind = WANT_SET,
                               .path = BYTES_LIT(ACCESS_USERS "/role"),
                               .data = bytes_str(
                                   repeated("allow read create write delete /\n", 900)),
                               .version = -1 };

    g.by = PRINCIPAL_ADMIN;
    IS(code_of(rig_want(&g, (struct rig_id){ 0 }, &want)), 0);
    rig_pass(&g, 1);
}

static void begin_with_heirs(void)
{
    begin_paced();
    shares.max[SHARE_WORK] = 0;
    g.by = PRINCIPAL_ADMIN;
    put(ACCESS_USERS "/role", "allow read create write delete /");
    for (int by = FIRST_HEIR; by < FIRST_HEIR + HEIRS; by++) {
        put(formatted(ACCESS_USERS "/u%d", by), "like role");
        put(formatted(ACCESS_KEYS "/%d", by), formatted("user u%d", by));
    }
}

static void requests_pass_those_whose_large_rules_must_be_compiled(void)
{
    int served = 0, turns = 0;

    begin_with_heirs();
    change_role();
    for (; served < HEIRS && turns < HEIRS; turns++) {
        shares.pausing = false;
        while (served < HEIRS && !is_paused(FIRST_HEIR + (uint64_t) served)) served++;
        IS(shares.pausing, served < HEIRS);
        /* The rules of the first are compiled by now, and those of the second are small. */
        OK(!is_paused(FIRST_HEIR) && !is_paused(OTHER));
        rig_pass(&g, 1);
    }
    IS(served, HEIRS);
    OK(turns >= HEIRS / 4);
    end();
}

static void hundreds_of_users_with_small_rules_take_turns_too(void)
{
    enum { USERS = 400, FIRST = FIRST_HEIR + HEIRS };
    int served = 0, turns = 0;

    begin_with_heirs();
    put(ACCESS_USERS "/small", repeated("allow read create write delete /\n", 50));
    for (int by = FIRST; by < FIRST + USERS; by++) {
        put(formatted(ACCESS_USERS "/u%d", by), "like small");
        put(formatted(ACCESS_KEYS "/%d", by), formatted("user u%d", by));
    }
    for (; served < USERS && turns < USERS; turns++) {
        rig_pass(&g, 1);
        while (served < USERS && !is_paused(FIRST + (uint64_t) served)) served++;
        OK(!is_paused(FIRST));
    }
    OK(turns >= 4 && turns <= 8);
    end();
}

static void woken_calls_pass_those_whose_large_rules_must_be_compiled(void)
{
    uint64_t tag = 0;

    begin_with_heirs();
    for (uint64_t i = 0; i <= HEIRS; i++) {
        g.by = i < HEIRS ? FIRST_HEIR + i : OTHER;
        tag = wait_for(rig_open(&g), 1, "/x");
    }
    change_role();
    const uint64_t compilations = g.resolver->permissions.compilations;

    rig_want(&g, (struct rig_id){ 0 },
             &(struct want){ .kind = WANT_CREATE, .path = BYTES_LIT("/x") });
    rig_take(&g);
    while (machine_slot(&g.machine) < g.taken) rig_apply(&g);
    IS(rig_answer(&g, tag)->code, 0);
    OK(g.resolver->permissions.compilations - compilations < HEIRS / 2);
    for (int turn = 0; turn < HEIRS; turn++) rig_pass(&g, 1);
    IS(resolver_stats(g.resolver).waiting, 0);
    end();
}

static void reading_the_rules_of_many_users_from_a_cold_disk_uses_up_the_turn(void)
{
    enum { READ_US = 2000, WAIT_US_MAX = 30000 };
    int served = 0;

    begin_with_heirs();
    rig_new_reign(&g, 0);
    rig_settle(&g);
    rig_chill(&g, READ_US);
    for (; served < HEIRS && resolver_room(g.resolver); served++)
        (void) is_paused(FIRST_HEIR + (uint64_t) served);
    OK(served > 0 && served < HEIRS);
    OK(g.disk.far.waited_us <= WAIT_US_MAX);
    end();
}

static bool key_waits(struct permissions *p, uint64_t turn, int by)
{
    return permissions_must_wait(p, turn, 1, (uint64_t) by);
}

static bool name_waits(struct permissions *p, uint64_t turn, int by)
{
    return permissions_user_must_wait(p, turn, 1, formatted("u%d", by));
}

static void read_cold_rules_in_turns(bool (*waits)(struct permissions *, uint64_t, int))
{
    enum { READ_US = 2000, WAIT_US_MAX = 30000 };
    struct permissions p;
    int served = 0;

    begin_with_heirs();
    change_role();
    rig_chill(&g, READ_US);
    permissions_init(&p, &g.disk.view, ACCESS_CLOSED);
    for (uint64_t turn = 1; turn <= HEIRS; turn++) {
        const uint64_t before_us = g.disk.far.waited_us;

        served = 0;
        for (int by = FIRST_HEIR; by < FIRST_HEIR + HEIRS; by++)
            served +=
                !waits(&p, turn, by) && permissions_compilation(&p, 1, (uint64_t) by) != 0;
        OK(g.disk.far.waited_us - before_us <= WAIT_US_MAX);
        OK(!waits(&p, turn, FIRST_HEIR) && !key_waits(&p, turn, PRINCIPAL_ADMIN));
    }
    IS(served, HEIRS);
    permissions_fini(&p);
    end();
}

static void users_who_wait_for_their_rules_are_not_all_read_from_the_disk_at_once(void)
{
    read_cold_rules_in_turns(key_waits);
    read_cold_rules_in_turns(name_waits);
}

int main(void)
{
    TEST(users_who_wait_for_their_rules_are_not_all_read_from_the_disk_at_once);
    TEST(requests_pass_those_whose_large_rules_must_be_compiled);
    TEST(hundreds_of_users_with_small_rules_take_turns_too);
    TEST(woken_calls_pass_those_whose_large_rules_must_be_compiled);
    TEST(reading_the_rules_of_many_users_from_a_cold_disk_uses_up_the_turn);
    return tap_done();
}
