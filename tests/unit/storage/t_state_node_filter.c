/* t_state_node_filter.c -- looking up a new name needs no disk read, and existing nodes are
 * always found.
 *
 * Method: a state with a tiny cache, whose nodes take several chunks to scan. */
#include "core/state/node_filter.h"
#include "tests/lib/storage/state_rig.h"

enum { VALUE_BYTES = 2000, NODES = 3 * NODE_FILTER_CHUNK_BYTES / VALUE_BYTES };

static unsigned names_asked;

static const char *key_of(const char *kind, unsigned i)
{
    static char key[32];

    snprintf(key, sizeof key, "n/%s-%u", kind, i);
    return key;
}

static void write_nodes(const char *kind, unsigned first, unsigned count)
{
    char value[VALUE_BYTES] = { 0 };

    memset(value, 'x', sizeof value - 1);
    slot++;
    for (unsigned i = first; i < first + count; i++) put(key_of(kind, i), value);
    flush();
}

static unsigned count_found(const char *kind, unsigned count)
{
    unsigned found = 0;

    /* The second flush starts only when the first layer has left memory. */
    write_nodes("other", 0, 1);
    for (unsigned i = 0; i < count; i++) found += has(key_of(kind, i));
    return found;
}

/* Looks up new names, and returns whether nearly all were answered from memory. */
static bool is_filtering(void)
{
    const uint64_t before = view()->far->reads;

    for (unsigned i = 0; i < NODE_FILTER_MISSES; i++) {
        if (has(key_of("absent", names_asked++))) OK(false);
    }
    return view()->far->reads - before <= 2;
}

static void wait_for_filter(void)
{
    while (!is_filtering()) usleep(2000);
}

static void nodes_from_before_the_scan_are_found(void)
{
    fresh();
    write_nodes("old", 0, NODES);
    state_close(s);
    reopen();
    OK(!is_filtering());
    wait_for_filter();
    IS(count_found("old", NODES), NODES);
    state_close(s);
}

/* Their names sort before the position of the scan. */
static void nodes_from_during_and_after_the_scan_are_found(void)
{
    unsigned count = 0;

    fresh();
    write_nodes("old", 0, NODES);
    while (!is_filtering()) write_nodes("new", count++, 1);
    write_nodes("new", count, 10);
    IS(count_found("new", count + 10), count + 10);
    state_close(s);
}

static void nodes_of_an_installed_snapshot_are_found(void)
{
    struct buf cells = { 0 };
    uint64_t done = 0;

    fresh();
    wait_for_filter();
    buf_put_bytes(&cells, BYTES_LIT("n/from-a-peer"));
    buf_put_bytes(&cells, BYTES_LIT("here"));
    state_stage_begin(s);
    state_stage_put(s, buf_bytes(&cells));
    state_stage_seal(s);
    while (state_staged(s, &done, why, sizeof why) == 0 && done < 2) usleep(500);
    IS(state_install(s, why, sizeof why), 0);
    OK(holds("n/from-a-peer", "here"));
    buf_fini(&cells);
    state_close(s);
}

static bool may_have(const struct node_filter *f, const char *key)
{
    return node_filter_may_have(f, bytes_str(key), kv_hash(bytes_str(key), f->seed));
}

static void miss_and_scan(struct node_filter *f, struct rocks *rocks)
{
    for (unsigned i = 0; i < NODE_FILTER_MISSES; i++) node_filter_miss(f, BYTES_LIT("n/a"));
    node_filter_scan(f, rocks);
}

static void a_filter_full_of_deleted_names_is_filled_again(void)
{
    struct kv_change gone = { .key = BYTES_LIT("n/gone"), .value = BYTES_LIT("") };
    struct node_filter f = { .seed = 5 };
    struct rocks rocks;

    fresh();
    write_nodes("old", 0, 1);
    state_close(s);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
    miss_and_scan(&f, &rocks);
    gone.hash = kv_hash(gone.key, f.seed);
    node_filter_add(&f, &gone);
    miss_and_scan(&f, &rocks);
    OK(may_have(&f, "n/gone"));
    for (uint64_t i = 0; i < 2 * NODE_FILTER_STALE_MIN; i++) {
        gone.hash = hash_u64(i, 0);
        node_filter_add(&f, &gone);
    }
    miss_and_scan(&f, &rocks);
    OK(!may_have(&f, "n/gone"));
    OK(may_have(&f, key_of("old", 0)));
    node_filter_fini(&f);
    rocks_close(&rocks);
}

int main(void)
{
    if (!rig_begin("node-filter")) return tap_done();
    TEST(nodes_from_before_the_scan_are_found);
    TEST(nodes_from_during_and_after_the_scan_are_found);
    TEST(nodes_of_an_installed_snapshot_are_found);
    TEST(a_filter_full_of_deleted_names_is_filled_again);
    rig_end();
    return tap_done();
}
