/* The work of the leader for one request that stores or deletes the rules of many users.
 *
 * Method: tests/lib/machine/resolver_rig.h. The test counts the texts that are parsed. */
#include "core/access/principal.h"
#include "core/access/rule.h"
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

enum { USERS = 200 };

static size_t texts_parsed, recipes_loaded;

void __real_rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user);
void __wrap_rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user);
void __wrap_rule_reader_init(struct rule_reader *r, struct bytes text, struct bytes user)
{
    texts_parsed++;
    __real_rule_reader_init(r, text, user);
}

/* Sends one multi for the users PREFIX0, PREFIX1 and so on. */
static uint64_t write_users(enum want_kind kind, const char *prefix, uint32_t count,
                            const char *text)
{
    static char paths[USERS][64];
    struct want wants[USERS];

    for (uint32_t i = 0; i < count; i++) {
        snprintf(paths[i], sizeof paths[i], ACCESS_USERS "/%s%u", prefix, i);
        wants[i] = (struct want){ .kind = kind,
                                  .path = bytes_str(paths[i]),
                                  .data = bytes_str(text),
                                  .flags = kind == WANT_CREATE ? TX_PARENTS : 0,
                                  .version = -1 };
    }
    texts_parsed = recipes_loaded = 0;
    const uint64_t tag = rig_multi(&g, id(0, 0), wants, count);

    rig_settle(&g);
    return tag;
}

static void a_request_inherits_a_limited_amount_of_text(void)
{
    begin();
    IS(code(write_users(WANT_CREATE, "role", 10, repeated(" ", RULES_BYTES_MAX))), 0);
    const char *likes = repeated("like role#\n", 10);
    const uint64_t tag = write_users(WANT_CREATE, "u", USERS, likes);

    IS(code(tag), ERR_TOO_LARGE);
    HAS(message(tag), "permission rules");
    OK(texts_parsed < USERS);
    IS(code(write_users(WANT_CREATE, "u", 10, likes)), 0);
    end();
}

/* Every recipe whose name begins with `r` exists. It has one function, `f`, and is not cached. */
static bool has(struct scripts *s, struct tx *tx, uint32_t level, struct bytes name)
{
    const uint8_t *dot = memchr(name.ptr, '.', name.len);

    (void) s;
    (void) level;
    if (name.ptr[0] != 'r' || dot == NULL) return name.ptr[0] == 'r';
    recipes_loaded++;
    *tx->work += 500;
    return dot[1] == 'f';
}

static void a_request_loads_few_recipes_to_check_function_names(void)
{
    begin();
    g.scripts.has = has;
    const char *names = repeated("r#.f ", 50);

    IS(code(write_users(WANT_CREATE, "u", USERS, formatted("allow %s /", names))), 0);
    OK(recipes_loaded <= 4);
    IS(code(write_users(WANT_SET, "u", 1, "allow r0.f r0.g /")), ERR_BAD_PARAMS);
    IS(code(write_users(WANT_SET, "u", 1, formatted("allow %s x.f /", names))),
       ERR_BAD_PARAMS);
    end();
}

static void a_request_looks_for_heirs_once_however_many_users_it_deletes(void)
{
    begin();
    IS(code(write_users(WANT_CREATE, "u", USERS, "allow read /")), 0);
    IS(code(write_users(WANT_CREATE, "z", 1, "like u150\nlike u170")), 0);
    const uint64_t tag = write_users(WANT_DELETE, "u", USERS, "");

    IS(code(tag), ERR_IN_USE);
    IS(rig_answer(&g, tag)->index, 150);
    HAS(message(tag), "tidelock user like z0 u150 --remove");
    IS(code(write_users(WANT_DELETE, "u", 150, "")), 0);
    OK(texts_parsed <= USERS);
    end();
}

static void add_many_rules(void)
{
    const char *large = repeated(" ", RULES_BYTES_MAX);
    char prefix[8];

    IS(code(write_users(WANT_CREATE, "role", 2, "")), 0);
    for (int i = 0; i < 20; i++) {
        snprintf(prefix, sizeof prefix, "u%d_", i);
        IS(code(write_users(WANT_CREATE, prefix, 10, large)), 0);
    }
    g.patient = true;
}

/* Each attempt must be put off until the last one. */
static int delete_role_in_steps(const char *path)
{
    for (int attempt = 0; attempt < 10; attempt++) {
        const uint64_t tag = rig_delete(&g, id(0, 0), path);

        rig_settle(&g);
        if (g.code != ERR_PENDING) return attempt > 0 ? code(tag) : ERR_BAD_MESSAGE;
    }
    return ERR_PENDING;
}

static void the_search_for_heirs_among_many_rules_takes_several_steps(void)
{
    begin();
    IS(code(write_users(WANT_CREATE, "z", 1, "")), 0);
    add_many_rules();
    IS(code(write_users(WANT_SET, "z", 1, "like role0")), 0);
    IS(delete_role_in_steps(ACCESS_USERS "/role0"), ERR_IN_USE);
    IS(delete_role_in_steps(ACCESS_USERS "/role1"), 0);
    end();
}

static void retries_behind_another_search_do_not_enlarge_the_steps(void)
{
    begin();
    add_many_rules();
    g.tries = 4000;
    IS(delete_role_in_steps(ACCESS_USERS "/role1"), 0);
    end();
}

static void a_paused_search_finds_an_heir_that_is_added_behind_it(void)
{
    begin();
    add_many_rules();
    write_users(WANT_DELETE, "role", 1, "");
    IS(g.code, ERR_PENDING);
    IS(code(write_users(WANT_CREATE, "a", 1, "like role0")), 0);
    IS(code(write_users(WANT_DELETE, "role", 1, "")), ERR_IN_USE);
    end();
}

static void a_search_does_not_continue_from_the_position_of_another(void)
{
    begin();
    add_many_rules();
    IS(code(write_users(WANT_CREATE, "a", 1, "like role1")), 0);
    rig_delete(&g, id(0, 0), ACCESS_USERS "/role0");
    rig_settle(&g);
    rig_delete(&g, id(0, 0), ACCESS_USERS "/role1");
    IS(g.code, ERR_PENDING);
    rig_pass(&g, 1000);
    const uint64_t tag = rig_delete(&g, id(0, 0), ACCESS_USERS "/role1");

    rig_settle(&g);
    IS(code(tag), ERR_IN_USE);
    end();
}

static void deleting_a_user_parses_only_the_rules_that_may_inherit_from_it(void)
{
    begin();
    IS(code(write_users(WANT_CREATE, "role", 2, "")), 0);
    IS(code(write_users(WANT_CREATE, "u", USERS, "allow read /role0\nlike role1")), 0);
    IS(code(write_users(WANT_CREATE, "y", 1, "# like role0")), 0);
    IS(code(write_users(WANT_CREATE, "z", 1, "# alike\r like,\trole0\rallow read /")), 0);
    IS(code(write_users(WANT_DELETE, "role", 1, "")), ERR_IN_USE);
    IS(texts_parsed, 2);
    IS(code(write_users(WANT_DELETE, "z", 1, "")), 0);
    IS(code(write_users(WANT_DELETE, "role", 1, "")), 0);
    end();
}

static struct work_clock slow_clock;

static bool has_slowly(struct scripts *s, struct tx *tx, uint32_t level, struct bytes name)
{
    if (memchr(name.ptr, '.', name.len) != NULL) slow_clock.cpu_ms += WORK_SLOW_MS;
    return has(s, tx, level, name);
}

static void one_slow_load_ends_the_checks_of_function_names(void)
{
    static struct quarantine quarantine = { .clock = &slow_clock };

    begin();
    recipes_loaded = 0;
    g.resolver->quarantine = &quarantine;
    g.scripts.has = has_slowly;
    IS(code(write_users(WANT_CREATE, "u", 1, "allow r0.f r1.f r2.f /")), 0);
    IS(recipes_loaded, 1);
    end();
}

int main(void)
{
    TEST(a_request_inherits_a_limited_amount_of_text);
    TEST(a_request_loads_few_recipes_to_check_function_names);
    TEST(a_request_looks_for_heirs_once_however_many_users_it_deletes);
    TEST(the_search_for_heirs_among_many_rules_takes_several_steps);
    TEST(retries_behind_another_search_do_not_enlarge_the_steps);
    TEST(a_paused_search_finds_an_heir_that_is_added_behind_it);
    TEST(a_search_does_not_continue_from_the_position_of_another);
    TEST(deleting_a_user_parses_only_the_rules_that_may_inherit_from_it);
    TEST(one_slow_load_ends_the_checks_of_function_names);
    return tap_done();
}
