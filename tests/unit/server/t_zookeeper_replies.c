/* How the ZooKeeper port spreads large replies and slow reads over loop iterations. */
#include "tests/lib/server/fake_zookeeper_port.h"

static void create_long_names(const char *parent, int count)
{
    char path[LONG_PATH_BYTES_MAX];

    create_node(parent, BYTES_LIT(""));
    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof path, "%s/%04000d", parent, i);
        apply((struct op){ .kind = OP_CREATE, .path = bytes_str(path), .owner = SESSION });
    }
}

/* The size of the reply to `job`, or 0 if it is deferred. */
static size_t reply_bytes(void)
{
    buf_clear(&out);
    job.unfinished = false;
    service.meter.steps = 0;
    IS(zk_read(&out, &job), 0);
    OK(!job.ends && job.unfinished == job.is_large);
    return out.len;
}

static void ask_for(int32_t type, const char *path, int repeats)
{
    struct buf body = { 0 };

    for (int i = 0; i < repeats; i++) {
        if (repeats > 1) jute_put_head(&body, type, false, -1);
        jute_put_bytes(&body, bytes_str(path));
        jute_put_bool(&body, false);
    }
    if (repeats > 1) jute_put_head(&body, -1, true, -1);
    buf_clear(&job.body);
    zk_read_ask(&job, repeats > 1 ? JUTE_MULTI_READ : type, buf_bytes(&body));
    buf_fini(&body);
}

static struct kv_view cached;
static int uncached_reads;

static bool read_slowly(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value)
{
    if (uncached_reads > 0) {
        uncached_reads--;
        v->far->waited_us += 1000;
    }
    return cached.get(v, key, hash, value);
}

static void a_multi_read_starts_again_after_long_disk_waits(void)
{
    enum { READS = 500 };
    struct kv_far disk = { 0 };

    begin();
    create_node("/a", BYTES_LIT("data"));
    ask_for(JUTE_GET_DATA, "/a", READS);
    const size_t whole_bytes = reply_bytes();

    cached = tree.view;
    tree.view.get = read_slowly;
    tree.view.far = &disk;
    uncached_reads = READS;
    job.tries = 0;
    do {
        buf_clear(&out);
        job.unfinished = false;
        disk.waited_us = service.meter.steps = 0;
        IS(zk_read(&out, &job), 0);
        OK(disk.waited_us <= 50000);
        IS(out.len, job.unfinished ? 0 : whole_bytes);
    } while (job.unfinished && ++job.tries < READS);
    OK(job.tries > 0 && !job.unfinished);
    job.tries = 0;
    tree.view = cached;
    end();
}

static void only_large_replies_wait_for_an_iteration_with_room(void)
{
    static const uint8_t data[1000000];
    static const struct {
        int32_t type;
        const char *path;
        int repeats;
        bool is_large;
    } cases[] = {
        { JUTE_GET_CHILDREN, "/cached", 1, true },
        { JUTE_GET_CHILDREN2, "/long", 1, true },
        { JUTE_GET_CHILDREN, "/cached", 2, true },
        { JUTE_GET_EPHEMERALS, "/long", 1, true },
        { JUTE_GET_DATA, "/data", 5, true },
        { JUTE_GET_DATA, "/data", 1, false },
        { JUTE_GET_CHILDREN, "/short", 1, false },
        { JUTE_GET_CHILDREN, "/short", 2, false },
    };
    static struct user_load user;

    begin();
    c->load.user = &user;
    own->session = SESSION;
    create_long_names("/cached", MANY);
    create_long_names("/long", 700);
    create_children("/short", MANY);
    create_node("/data", bytes_of(data, sizeof data));
    OK(!waits(c, "/cached") && !waits(c, "/short"));
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        ask_for(cases[i].type, cases[i].path, cases[i].repeats);
        service.shares.large_bytes = SHARE_LARGE_TURN_BYTES;
        IS(reply_bytes() == 0, cases[i].is_large);
        shares_next_turn(&service.shares);
        IS(reply_bytes() > SHARE_LARGE_BYTES, cases[i].is_large);
        IS(service.shares.large_bytes > SHARE_LARGE_BYTES, cases[i].is_large);
        OK(out.len > 0 && c->load.large_ticket == 0);
    }
    end();
}

static void a_reply_that_did_not_take_a_turn_is_not_counted(void)
{
    static const uint8_t data[1000000];
    static struct user_load user;

    begin();
    c->load.user = &user;
    c->load.large_ticket = 1;
    create_node("/data", bytes_of(data, sizeof data));
    ask_for(JUTE_GET_DATA, "/data", 3);
    OK(reply_bytes() > SHARE_LARGE_BYTES);
    OK(service.shares.large_bytes == 0 && c->load.large_ticket == 1);
    end();
}

static void a_reply_that_an_error_shrinks_counts_with_its_largest_size(void)
{
    static struct user_load user;

    begin();
    c->load.user = &user;
    create_long_names("/p", ZK_NAMES_BYTES_MAX / 4000 + 1);
    ask_for(JUTE_GET_CHILDREN, "/p", 2);
    const size_t bytes = reply_bytes();

    OK(bytes > 0 && bytes < SHARE_SMALL_BYTES);
    OK(service.shares.large_bytes > SHARE_LARGE_TURN_BYTES);
    end();
}

static void a_connection_cannot_use_the_turn_of_another_one_of_its_user(void)
{
    static struct user_load user;

    begin();
    c->load.user = other->load.user = &user;
    create_long_names("/p", MANY);
    service.shares.large_bytes = SHARE_LARGE_TURN_BYTES;
    OK(waits(c, "/p"));
    shares_next_turn(&service.shares);
    OK(waits(other, "/p") && !waits(c, "/p"));
    end();
}

static void a_large_listing_waits_in_the_input_and_stays_cached(void)
{
    static struct user_load user;

    begin();
    c->load.user = &user;
    create_long_names("/p", MANY);
    create_children("/short", MANY);
    service.shares.large_bytes = SHARE_LARGE_TURN_BYTES;
    OK(!waits(c, "/short") && !waits(other, "/p"));
    IS(listed("/p"), MANY);
    OK(waits(c, "/p"));
    STR(calls(), "wake;");
    fake.now_ms += 10000;
    port->turn(&service, &all);
    shares_next_turn(&service.shares);
    script.budget_bytes = 0;
    OK(is_kept("/p") && waits(c, "/p"));
    script.budget_bytes = 1 << 30;
    OK(!waits(c, "/p"));
    end();
}

int main(void)
{
    TEST(a_multi_read_starts_again_after_long_disk_waits);
    TEST(only_large_replies_wait_for_an_iteration_with_room);
    TEST(a_reply_that_did_not_take_a_turn_is_not_counted);
    TEST(a_reply_that_an_error_shrinks_counts_with_its_largest_size);
    TEST(a_connection_cannot_use_the_turn_of_another_one_of_its_user);
    TEST(a_large_listing_waits_in_the_input_and_stays_cached);
    return tap_done();
}
