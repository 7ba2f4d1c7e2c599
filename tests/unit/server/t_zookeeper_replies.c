/* How the ZooKeeper port spreads slow reads over loop iterations. */
#include "tests/lib/server/fake_zookeeper_port.h"

/* The size of the reply to `job`. */
static size_t reply_bytes(void)
{
    buf_clear(&out);
    job.unfinished = false;
    service.meter.steps = 0;
    IS(zk_read(&out, &job), 0);
    OK(!job.ends && !job.unfinished);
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

int main(void)
{
    TEST(a_multi_read_starts_again_after_long_disk_waits);
    return tap_done();
}
