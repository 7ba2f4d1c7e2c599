/* t_pins.c -- a pin shows its subtree as it was, within the limits of core/tree/pins.h.
 *
 * Method: operations are applied to a tree in memory. A subtree is printed when it is pinned, and
 * the pin must later print the same text. */
#include "core/base/level.h"
#include "core/base/rng.h"
#include "core/kv/pause.h"
#include "core/tree/path.h"
#include "core/tree/pins.h"
#include "core/tree/tree.h"
#include "tests/lib/tap.h"

static struct kv_overlay state;
static struct kv_far far;
static struct pins pins;
static uint64_t zxid;

static void begin(void)
{
    kv_overlay_init(&state, NULL, 1);
    far = (struct kv_far){ 0 };
    state.view.far = &far;
    tree_found(&state);
    zxid = 0;
}

static void end(void)
{
    pins_fini(&pins);
    kv_overlay_fini(&state);
}

static void apply(enum op_kind kind, const char *path, struct bytes data)
{
    const struct op op = { .kind = kind, .path = bytes_str(path), .data = data };

    pins_before_op(&pins, &op, zxid);
    tree_apply(&state, &(struct tree_context){ .zxid = zxid, .level = LEVEL_NEWEST }, &op);
}

static void change(enum op_kind kind, const char *path)
{
    zxid++;
    apply(kind, path, BYTES_LIT("x"));
}

static const char *numbered(const char *prefix, unsigned number)
{
    static char path[64];

    snprintf(path, sizeof path, "%s%05u", prefix, number);
    return path;
}

static struct pin_spec spec_of(const char *path, bool names_only)
{
    return (struct pin_spec){ 1, bytes_str(path), names_only };
}

static struct pin *add(struct pin_spec spec, uint64_t now_ms)
{
    return pins_add(&pins, &spec, &state.view, zxid, now_ms);
}

static struct pin *find(struct pin_spec spec, uint64_t at)
{
    return pins_find(&pins, &spec, at);
}

static void print(struct buf *out, struct kv_view *v, struct bytes path, bool names_only)
{
    struct buf name = { 0 }, child = { 0 };
    struct node n;

    if (!node_find(v, path, &n)) return;
    buf_printf(out, "(%d %d %d %d", (int) n.czxid, (int) n.mzxid, (int) n.pzxid, n.version);
    buf_put_bytes_raw(out, n.data);
    while (node_child_next(v, path, buf_bytes(&name), KV_BACKWARD, &name))
        buf_put_bytes_raw(out, buf_bytes(&name));
    buf_clear(&name);
    while (node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &name)) {
        buf_put_bytes_raw(out, buf_bytes(&name));
        path_join(&child, path, buf_bytes(&name));
        if (!names_only) print(out, v, buf_bytes(&child), false);
    }
    buf_put_u8(out, ')');
    buf_fini(&name);
    buf_fini(&child);
}

static const char *const paths[] = { "/",    "/a",    "/a/a",   "/a/b", "/a/b/c",
                                     "/a/c", "/a/bb", "/a/b/d", "/ab",  "/ab/a" };
enum { PATHS = sizeof paths / sizeof *paths };

static void apply_at_random(struct rng *rng)
{
    const char *path = paths[1 + rng_below(rng, PATHS - 1)];
    static uint8_t data[NODE_INLINE_BYTES_MAX + 1];
    const size_t len = rng_below(rng, 8) == 0 ? sizeof data : 1;
    struct node n;

    data[0] = (uint8_t) ('a' + rng_below(rng, 26));
    if (node_find(&state.view, bytes_str(path), &n)) {
        const bool deletes = n.children == 0 && rng_below(rng, 3) > 0;

        apply(deletes ? OP_DELETE : OP_SET, path, bytes_of(data, len));
    } else if (node_find(&state.view, path_parent(bytes_str(path)), &n)) {
        apply(OP_CREATE, path, bytes_of(data, len));
    }
}

struct reader_of_pin {
    struct pin_spec spec;
    struct pin *pin;
    struct buf expected;
};

static bool sees_the_same(struct reader_of_pin *r)
{
    struct buf got = { 0 };

    print(&got, &r->pin->state.view, r->spec.path, r->spec.names_only);
    const bool is_same = bytes_equal(buf_bytes(&got), buf_bytes(&r->expected));

    buf_fini(&got);
    return is_same;
}

static void overlapping_pins_show_their_own_moments_under_random_changes(void)
{
    enum { READERS = 8 };
    struct reader_of_pin readers[READERS] = { 0 };
    struct rng rng;
    int wrong = 0;

    rng_init(&rng, tap_seed(1));
    begin();
    for (int step = 0; step < 30000; step++) {
        struct reader_of_pin *r = &readers[rng_below(&rng, READERS)];

        zxid++;
        for (uint64_t ops = rng_below(&rng, 5); ops > 0; ops--) apply_at_random(&rng);
        if (r->pin == NULL) {
            r->spec = spec_of(paths[rng_below(&rng, 2)], rng_below(&rng, 2) == 0);
            r->pin = add(r->spec, 0);
            buf_clear(&r->expected);
            print(&r->expected, &state.view, r->spec.path, r->spec.names_only);
            continue;
        }
        wrong += !sees_the_same(r);
        if (rng_below(&rng, 2) == 0) continue;
        pins_remove(&pins, r->pin);
        r->pin = NULL;
    }
    IS(wrong, 0);
    pins_remove_owner(&pins, 1);
    IS(pins.count + pins.bytes, 0);
    for (int i = 0; i < READERS; i++) buf_fini(&readers[i].expected);
    end();
}

static void memory_grows_neither_with_readers_nor_with_nodes_that_come_and_go(void)
{
    begin();
    change(OP_CREATE, "/a");
    (void) add(spec_of("/a", false), 0);
    change(OP_SET, "/a");
    const size_t bytes = pins.bytes;

    for (unsigned i = 0; i < 20; i++) {
        change(OP_CREATE, numbered("/a/", i));
        change(OP_SET, numbered("/a/", i));
        change(OP_DELETE, numbered("/a/", i));
    }
    IS(pins.bytes, bytes);
    for (int i = 0; i < 20; i++) (void) add(spec_of("/a", false), 0);
    change(OP_SET, "/a");
    OK(pins.bytes < 3 * bytes);
    end();
}

static void the_memory_limit_ends_only_the_pin_of_the_busy_subtree(void)
{
    enum { NODES = 130 };
    static uint8_t large[PINS_BYTES_MAX / 128];

    begin();
    change(OP_CREATE, "/quiet");
    change(OP_CREATE, "/busy");
    for (unsigned i = 0; i < NODES; i++)
        apply(OP_CREATE, numbered("/busy/", i), bytes_of(large, sizeof large));
    const uint64_t at = zxid;

    (void) add(spec_of("/quiet", false), 0);
    (void) add(spec_of("/busy", true), 0);
    (void) add(spec_of("/busy", false), 1);
    for (unsigned i = 0; i < NODES; i++) {
        change(OP_SET, numbered("/busy/", i));
        OK(pins.bytes <= PINS_BYTES_MAX);
    }
    OK(find(spec_of("/busy", false), at) == NULL);
    OK(find(spec_of("/busy", true), at) != NULL);
    OK(find(spec_of("/quiet", false), at) != NULL);
    end();
}

static void too_many_pins_end_the_least_recently_used(void)
{
    begin();
    (void) add(spec_of("/used", true), 9);
    for (unsigned i = 0; i < PINS_SUBTREES_MAX; i++)
        (void) add(spec_of(numbered("/", i), true), 1);
    IS(pins.count, PINS_SUBTREES_MAX);
    for (unsigned i = PINS_SUBTREES_MAX; i < PINS_MAX + 5; i++)
        (void) add(spec_of("/used", true), 5);
    IS(pins.count, PINS_MAX);
    IS(find(spec_of("/used", true), 0)->used_ms, 9);
    end();
}

static void a_pin_belongs_to_its_owner_and_expires_when_unused(void)
{
    const struct pin_spec spec = spec_of("/", true);

    begin();
    pin_renew(add(spec, 0), 5000);
    OK(find((struct pin_spec){ 2, spec.path, true }, 0) == NULL);
    pins_remove_owner(&pins, 2);
    pins_expire(&pins, PIN_IDLE_MS);
    OK(find(spec, 0) != NULL);
    pins_expire(&pins, PIN_IDLE_MS + 5000);
    OK(find(spec, 0) == NULL);
    end();
}

static void a_seek_pauses_among_newer_nodes_and_continues_there(void)
{
    struct buf name = { 0 };
    struct kv_pausable pausable;
    int tries = 0;

    begin();
    change(OP_CREATE, "/z");
    struct pin *pin = add(spec_of("/", true), 0);

    for (unsigned i = 0; i < 50; i++) change(OP_CREATE, numbered("/", i));
    far.slice_us = 10;
    for (bool is_paused = true; is_paused && tries < 100; tries++) {
        is_paused = false;
        (void) node_child_next(kv_pausable_init(&pausable, &pin->state.view, 0, &is_paused),
                               BYTES_LIT("/"), BYTES_LIT(""), KV_FORWARD, &name);
    }
    IS(tries, 11);
    OK(bytes_equal(buf_bytes(&name), BYTES_LIT("z")));
    buf_fini(&name);
    end();
}

static void a_cursor_with_a_zero_byte_keeps_its_order(void)
{
    struct buf name = { 0 };

    begin();
    change(OP_CREATE, "/a");
    change(OP_CREATE, "/b");
    struct kv_view *view = &add(spec_of("/", true), 0)->state.view;

    change(OP_DELETE, "/a");
    change(OP_DELETE, "/b");
    OK(node_child_next(view, BYTES_LIT("/"), BYTES_LIT("a\0\0"), KV_FORWARD, &name));
    OK(bytes_equal(buf_bytes(&name), BYTES_LIT("b")));
    buf_fini(&name);
    end();
}

int main(void)
{
    TEST(overlapping_pins_show_their_own_moments_under_random_changes);
    TEST(memory_grows_neither_with_readers_nor_with_nodes_that_come_and_go);
    TEST(the_memory_limit_ends_only_the_pin_of_the_busy_subtree);
    TEST(too_many_pins_end_the_least_recently_used);
    TEST(a_pin_belongs_to_its_owner_and_expires_when_unused);
    TEST(a_seek_pauses_among_newer_nodes_and_continues_there);
    TEST(a_cursor_with_a_zero_byte_keeps_its_order);
    return tap_done();
}
