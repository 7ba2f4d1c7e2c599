/* t_cold_users.c -- requests that read all users or keys take several attempts on a cold disk. */
#include "core/access/principal.h"
#include "core/base/errors.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/users.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_one.h"

enum { USERS = 1000, READ_US = 200, WAIT_US_MAX = 70000, TRIES_MAX = 100 };

struct kv_view *__wrap_driver_view(struct driver *d);
struct kv_view *__wrap_driver_view(struct driver *d)
{
    (void) d;
    return &g.disk.view;
}

uint64_t __wrap_driver_zxid(const struct driver *d);
uint64_t __wrap_driver_zxid(const struct driver *d)
{
    (void) d;
    return 1;
}

static uint64_t ask(enum user_action action, const char *name)
{
    static const uint8_t hash[KEY_HASH_BYTES] = { 1 };
    struct request q = { .kind = REQUEST_USER,
                         .user = { .action = action, .name = bytes_str(name) } };

    if (action == USER_ADD) q.user.hash = bytes_of(hash, sizeof hash);
    const uint64_t tag = rig_submit(&g, &q);

    rig_settle(&g);
    return tag;
}

static void begin_with_users(void)
{
    begin();
    for (int i = 0; i < USERS; i++) IS(code(ask(USER_ADD, formatted("u%d", i))), 0);
    rig_chill(&g, READ_US);
}

static void a_user_is_removed_in_several_attempts(void)
{
    uint64_t tag;

    begin_with_users();
    g.patient = true;
    do {
        const uint64_t before_us = g.disk.far.waited_us;

        tag = ask(USER_REMOVE, "u999");
        OK(g.disk.far.waited_us - before_us <= WAIT_US_MAX);
    } while (g.code == ERR_PENDING && ++g.tries < TRIES_MAX);
    IS(code(tag), 0);
    OK(!rig_exists(&g, ACCESS_USERS "/u999"));
    struct node keys;

    OK(node_read(&g.store.view, BYTES_LIT(ACCESS_KEYS), &keys) &&
       keys.children == USERS - 1);
    end();
}

static void all_users_are_listed_in_several_attempts(void)
{
    static struct service service;
    static struct conn conn = { .service = &service };
    struct job j = { .conn = &conn };
    struct buf first = { 0 }, again = { 0 };

    begin_with_users();
    do {
        const uint64_t before_us = g.disk.far.waited_us;

        IS(first.len, 0);
        IS(users_list(&first, &j), 0);
        OK(g.disk.far.waited_us - before_us <= WAIT_US_MAX);
    } while (j.unfinished && ++j.tries < TRIES_MAX);
    IS(users_list(&again, &j), 0);
    OK(first.len > 40 * USERS && bytes_equal(buf_bytes(&first), buf_bytes(&again)));
    buf_fini(&first);
    buf_fini(&again);
    end();
}

int main(void)
{
    TEST(a_user_is_removed_in_several_attempts);
    TEST(all_users_are_listed_in_several_attempts);
    return tap_done();
}
