/* t_zookeeper_any.c -- any ZooKeeper request is answered in order or closes its own connection,
 * and affects no other connection.
 *
 * Method: requests and multis are generated from the table of operations (core/jute/ops.h).
 * Fields have few distinct values, so that requests often conflict. Some requests are
 * truncated. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/rng.h"
#include "core/server/clients/service.h"
#include "tests/lib/tap.h"
#include "tests/lib/server/zk_sim_client.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum { SEEDS = 6, REQUESTS = 1500, TOGETHER = 8, MULTI_OPS = 5 };

static const struct {
    int32_t type;
    const char *fields;
} ops[] = {
#define X(name, type, fields) { type, fields },
    JUTE_OPS(X)
#undef X
};
enum { OPS = sizeof ops / sizeof ops[0] };

static struct world *world;
static struct zk_sim_client one, other;
static struct rng rng;

static uint32_t pick(uint32_t below)
{
    return (uint32_t) rng_below(&rng, below);
}

static struct bytes pick_text(void)
{
    static const char *const texts[] = {
        "/",
        "/a",
        "/a/b",
        "/a/n-",
        "/a/n-0000000001",
        "/c/",
        "",
        "a",
        "//",
        "/a/",
        "/a/../b",
        "/zookeeper",
        "world",
        "anyone",
        "digest",
        "u:p",
        "ip",
        "127.0.0.1",
        "/tidelock",
        "auth",
        "10.0.0.0/33",
        "/zookeeper/.acl",
        "/zookeeper/quota/x",
    };
    const uint32_t i = pick(sizeof texts / sizeof texts[0] + 1);

    if (i == sizeof texts / sizeof texts[0]) return (struct bytes){ 0 };
    return bytes_str(texts[pick(3) == 0 ? i : pick(5)]);
}

static int32_t pick_number(void)
{
    static const int32_t numbers[] = {
        -1, 0, 1, 2, 3, 4, 5, 6, 7, 31, INT32_MIN, INT32_MAX
    };

    return numbers[pick(sizeof numbers / sizeof numbers[0])];
}

static void put_list(struct buf *b, bool acls)
{
    const int32_t count = (int32_t) pick(4) - 1;

    jute_put_int(b, count);
    for (int32_t i = 0; i < count; i++) {
        if (acls) jute_put_int(b, pick(2) == 0 ? 31 : pick_number());
        jute_put_bytes(b, acls && pick(2) == 0 ? BYTES_LIT("world") : pick_text());
        if (acls) jute_put_bytes(b, pick(2) == 0 ? BYTES_LIT("anyone") : pick_text());
    }
}

static void put_body(struct buf *b, const char *fields)
{
    for (; *fields != '\0'; fields++) {
        if (strchr("pqsd", *fields) != NULL) {
            jute_put_bytes(b, pick_text());
        } else if (*fields == 'a' || *fields == 'v') {
            put_list(b, *fields == 'a');
        } else if (*fields == 'i') {
            jute_put_int(b, pick_number());
        } else if (*fields == 'l') {
            jute_put_long(b, pick_number());
        } else {
            jute_put_bool(b, pick(2) == 0);
        }
    }
}

static void put_multi(struct buf *b)
{
    for (uint32_t i = pick(MULTI_OPS); i > 0; i--) {
        const uint32_t op = pick(pick(4) == 0 ? OPS : 5);
        jute_put_head(b, ops[op].type, false, -1);
        put_body(b, ops[op].fields);
    }
    jute_put_head(b, -1, true, -1);
}

static void ask_any(void)
{
    const uint32_t op = pick(OPS);
    struct buf b = { 0 };

    if (ops[op].type == JUTE_CLOSE_SESSION) tenure_condemn(world, one.session);
    jute_put_int(&b, 1);
    jute_put_int(&b, ops[op].type);
    if (ops[op].type == JUTE_MULTI || ops[op].type == JUTE_MULTI_READ) {
        put_multi(&b);
    } else {
        put_body(&b, ops[op].fields);
    }
    if (pick(20) == 0 && b.len > 8) b.len -= pick((uint32_t) b.len - 8);
    zk_send(&one, buf_bytes(&b));
    buf_fini(&b);
}

static void join(struct zk_sim_client *g, uint32_t server)
{
    zk_dial(g, world, server);
    zk_connect(g, 40000, 0);
    STR(zk_receive(g, 1), "session");
}

static void any_request_is_answered_or_ends_its_connection(void)
{
    const uint64_t first = tap_seed(1);
    uint32_t answered = 0, ended = 0;
    struct zk_message heard;

    for (uint64_t seed = first; seed < first + SEEDS; seed++) {
        rng_init(&rng, seed);
        world = zk_world_new(seed, 0);
        join(&one, 1);
        join(&other, 2);
        for (uint32_t i = 0; i < REQUESTS; i++) {
            if (one.ended) {
                ended++;
                zk_forget(&one);
                join(&one, 1 + pick(3));
            }
            ask_any();
            if (pick(TOGETHER) == 0) scene_run(world, 20);
            while (zk_poll(&one, &heard)) answered += heard.kind == ZK_REPLY;
        }
        zk_ask(&other, JUTE_SYNC, "s", "/");
        STR(zk_receive(&other, 1), "1:0");
        zk_forget(&one);
        zk_forget(&other);
        zk_world_free(world);
    }
    printf("# %u answered, %u connections ended\n", answered, ended);
    OK(answered > SEEDS * REQUESTS / 4);
    OK(ended > 0);
}

int main(void)
{
    TEST(any_request_is_answered_or_ends_its_connection);
    return tap_done();
}
