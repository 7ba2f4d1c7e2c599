#include "tests/fuzz/requests/values.h"

#include <math.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/jute/stored_acl.h"
#include "core/tree/node.h"
#include "core/tree/path.h"
#include "limit_values.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/cluster.h"
#include "tests/fuzz/requests/identity.h"
#include "tests/fuzz/requests/recipes.h"

enum {
    EXTRA_LIMITS_MAX = 256,
    SUFFIX_BYTES_MAX = 48,
    RESULTS_KEPT = 8,
    RESULT_BYTES_KEPT = 8192,
    SHORT_BYTES = 4096,         /* longer values are rare, because they are slow */
    STEP_BYTES_MADE = 3u << 20, /* after this much, a step generates short values only */
};

static const uint64_t SERVER_LIMITS[] = { LIMIT_VALUES };
static const uint64_t TYPE_LIMITS[] = { UINT8_MAX,  UINT16_MAX, INT32_MAX,     UINT32_MAX,
                                        1ull << 53, INT64_MAX,  UINT64_MAX - 1 };

static uint64_t limits[COUNT_OF(SERVER_LIMITS) + COUNT_OF(TYPE_LIMITS) + EXTRA_LIMITS_MAX];
static size_t limits_count; /* sorted, without duplicates */
static struct buf kept;     /* of struct buf */
static size_t kept_bytes;
static struct buf results[RESULTS_KEPT];
static size_t results_count;
static msgpack_unpacked picked;

const struct value_amplifier *value_amplifier;

/* --- memory --- */

struct bytes value_keep(struct buf *taken)
{
    buf_reserve(taken, 1); /* an empty value is not null */
    buf_put(&kept, taken, sizeof *taken);
    kept_bytes += taken->len;
    return buf_bytes(taken);
}

void values_end_step(void)
{
    for (size_t i = 0; i < kept.len / sizeof(struct buf); i++)
        buf_fini(&((struct buf *) kept.ptr)[i]);
    buf_clear(&kept);
    kept_bytes = 0;
    msgpack_unpacked_destroy(&picked);
    msgpack_unpacked_init(&picked);
}

void values_end_input(void)
{
    values_end_step();
    buf_fini(&kept);
    for (size_t i = 0; i < RESULTS_KEPT; i++) buf_fini(&results[i]);
    results_count = 0;
}

/* --- numbers --- */

static void insert_limit(uint64_t limit)
{
    size_t at = 0;

    while (at < limits_count && limits[at] < limit) at++;
    if (limit == 0 || (at < limits_count && limits[at] == limit)) return;
    CHECK(limits_count < COUNT_OF(limits));
    memmove(&limits[at + 1], &limits[at], (limits_count++ - at) * sizeof limits[0]);
    limits[at] = limit;
}

void values_add_limit(uint64_t limit)
{
    if (limits_count == 0) {
        for (size_t i = 0; i < COUNT_OF(SERVER_LIMITS); i++) insert_limit(SERVER_LIMITS[i]);
        for (size_t i = 0; i < COUNT_OF(TYPE_LIMITS); i++) insert_limit(TYPE_LIMITS[i]);
    }
    insert_limit(limit);
}

static uint64_t around(uint64_t limit)
{
    return limit - 1 + choose(3);
}

uint64_t value_near_limit(uint64_t most)
{
    size_t count = 1;

    while (count < limits_count && limits[count] <= most) count++;
    return around(limits[choose(count)]);
}

uint64_t value_number(void)
{
    if (value_amplifier != NULL && one_in(2)) return value_amplifier->number();
    switch (choose(8)) {
    case 5:
        return choose(256);
    case 6:
    case 7:
        return value_near_limit(UINT64_MAX);
    default:
        return (1 + choose(5)) % 5;
    }
}

int64_t value_integer(void)
{
    const uint64_t number = value_number();

    return (int64_t) (one_in(4) ? 0 - number : number);
}

uint32_t value_count(uint32_t limit)
{
    if (kept_bytes < SHORT_BYTES && one_in(64)) return (uint32_t) around(limit);
    return (1 + choose(5)) % 5;
}

/* --- lists --- */

/* The same few decisions are made again and again, with the amplifier's next values. */
static uint32_t put_amplified_list(struct buf *out, uint32_t limit,
                                   void (*put)(struct buf *, const void *), const void *ctx)
{
    const uint32_t wanted = value_amplifier->count(limit), period = 1 + choose(3);
    const struct choices mark = choices_mark();

    for (uint32_t i = 0; i < wanted; i++) {
        const size_t before = out->len;

        if (i % period == 0) choices_rewind(mark);
        put(out, ctx);
        if (i == 0 || out->len < REQUEST_BYTES_MAX - SHORT_BYTES) continue;
        out->len = before;
        return i;
    }
    return wanted;
}

/* A long list repeats one element: among a thousand different ones, one would be invalid. */
static uint32_t put_list(struct buf *out, uint32_t limit,
                         void (*put)(struct buf *, const void *), const void *ctx)
{
    const uint32_t count = value_count(limit);
    struct buf element = { 0 };

    for (uint32_t i = 0; i < count; i++) {
        if (i == 0 || count < 8 || element.len > 2 * PATH_BYTES_MAX) {
            buf_clear(&element);
            put(&element, ctx);
        }
        buf_put_bytes_raw(out, buf_bytes(&element));
    }
    buf_fini(&element);
    return count;
}

struct bytes value_list(uint32_t limit, void (*put)(struct buf *out, const void *ctx),
                        const void *ctx, uint32_t *count)
{
    static bool is_inside; /* a long list of long lists would not fit in a request */
    const bool is_amplified = value_amplifier != NULL && !is_inside;
    struct buf list = { 0 };

    if (is_amplified) is_inside = true;
    *count = (is_amplified ? put_amplified_list : put_list)(&list, limit, put, ctx);
    if (is_amplified) is_inside = false;
    return value_keep(&list);
}

/* --- paths --- */

static void put_repeated(struct buf *out, const char *unit, size_t len)
{
    const size_t start = out->len;

    if (len <= start) return;
    buf_reserve(out, len - start + strlen(unit));
    buf_put_text(out, unit);
    while (out->len < len) {
        const size_t have = out->len - start, missing = len - out->len;

        buf_put(out, out->ptr + start, have < missing ? have : missing);
    }
    out->len = len;
}

/* A walk down the tree finds the nodes that recipes and the server create themselves. */
static void put_existing_path(struct buf *out)
{
    struct buf name = { 0 }, next = { 0 };

    buf_put_text(out, "/");
    for (uint32_t depth = 1 + choose(4); depth > 0; depth--) {
        buf_clear(&name);
        for (uint32_t skip = 1 + choose(4); skip > 0; skip--) {
            if (!node_child_next(cluster_view(), buf_bytes(out), buf_bytes(&name),
                                 KV_FORWARD, &next))
                break;
            buf_clear(&name);
            buf_put_bytes_raw(&name, buf_bytes(&next));
        }
        if (name.len == 0) break;
        if (out->len > 1) buf_put_text(out, "/");
        buf_put_bytes_raw(out, buf_bytes(&name));
    }
    buf_fini(&name);
    buf_fini(&next);
}

static void put_base_path(struct buf *out)
{
    static const char *const common[] = { "/a", "/a", "/a", "/b", "/a/b", "/a/c", "/b/a" };
    static const char *const special[] = {
        "/",
        "/tidelock",
        SCRIPT_DIRECTORY,
        SCRIPT_DIRECTORY "/probe",
        SCRIPT_TIMES,
        ACCESS_USERS,
        ACCESS_KEYS,
        SCRIPT_DIRECTORY "/lock",
        "/zookeeper",
        STORED_ACL_ROOT,
        "/a/.b",
        "/\xc3\xa4",
        "",
        "a",
        "/a/",
        "/a/..",
        "//",
        "/\xff",
        "/a/*",
        ACCESS_USERS "/ann",
    };
    const uint32_t kind = choose(16);

    if (kind < 11) buf_put_text(out, CHOOSE_IN(common));
    else if (kind < 15) put_existing_path(out);
    else buf_put_text(out, CHOOSE_IN(special));
}

static void extend_path(struct buf *out, size_t len)
{
    if (out->len >= len) return;
    if (out->len != 1) buf_put_text(out, "/");
    put_repeated(out, one_in(32) ? "x/" : "x", len);
    out->ptr[len - 1] = 'x';
}

struct bytes value_path(void)
{
    struct buf path = { 0 };

    if (value_amplifier != NULL && !one_in(8)) {
        value_amplifier->put_path(&path);
        return value_keep(&path);
    }
    put_base_path(&path);
    switch (choose(16)) {
    case 12:
        buf_put_text(&path, "/");
        buf_put_bytes_raw(&path, recipes_word());
        break;
    case 13:
        extend_path(&path, path.len + 1 + value_near_limit(PATH_BYTES_MAX));
        break;
    case 14: /* the server appends names of its own, which reach the limit earlier */
        extend_path(&path, PATH_BYTES_MAX - choose(SUFFIX_BYTES_MAX));
        break;
    case 15:
        extend_path(&path, around(choose(2) == 0 ? PATH_BYTES_MAX : LONG_PATH_BYTES_MAX));
        break;
    default:
        break;
    }
    return value_keep(&path);
}

/* --- data and text --- */

static struct bytes filler(void)
{
    static const char *const units[] = {
        "x", "x", "1", "a\n", "\xc3\xa4", "\xff", "[", "\""
    };
    const bool is_long = kept_bytes < STEP_BYTES_MADE && one_in(16);
    struct buf text = { 0 };

    put_repeated(&text, CHOOSE_IN(units),
                 value_near_limit(is_long ? RPC_BYTES_MAX : SHORT_BYTES));
    return value_keep(&text);
}

struct bytes value_data(void)
{
    static const char *const plain[] = { "x",      "",    "1", "{\"a\":[1,2]}",
                                         "a\nb\n", "1.5", "-1" };
    struct buf data = { 0 };

    if (value_amplifier != NULL && !one_in(4)) {
        value_amplifier->put_data(&data);
        return value_keep(&data);
    }
    switch (choose(12)) {
    case 5:
        buf_printf(&data, "%" PRId64, value_integer());
        break;
    case 6:
        return value_path();
    case 7:
        return recipes_word();
    case 8:
        recipes_pack_program(&data);
        break;
    case 9:
        return recipes_source();
    case 10:
    case 11:
        return filler();
    default:
        return bytes_str(CHOOSE_IN(plain));
    }
    return value_keep(&data);
}

static const char *const PERMISSIONS[] = { "read", "create", "write", "delete",    "admin",
                                           "lock", "probe",  "queue", "read,write" };

static struct bytes rule(void)
{
    static const char *const endings[] = { "", "", "", " only", "/*", "/${user}" };
    struct buf text = { 0 };

    buf_printf(&text, "%s ", CHOOSE_IN(PERMISSIONS));
    buf_put_bytes_raw(&text, value_path());
    buf_put_text(&text, CHOOSE_IN(endings));
    return value_keep(&text);
}

struct bytes value_text(struct bytes name)
{
    static const struct {
        const char *name, *values[4];
    } known[] = {
        { "consistency", { "strong", "any", "any", "bounded" } },
        { "cluster", { "sim", "sim", "sim", "other" } },
        { "name", { "ann", "bob", PRINCIPAL_ANYBODY_NAME, PRINCIPAL_ADMIN_NAME } },
        { "user", { "ann", "bob", PRINCIPAL_ANYBODY_NAME, PRINCIPAL_ADMIN_NAME } },
        { "cert", { CERT_ANN, CERT_BOB, "urn:eve", "eve.example" } },
        { "peer", { "node4:1", "node2:1", "[::1]:65535", "10.0.0.5:1" } },
        { "client", { "node4:2", "node2:2", "[::1]:65535", "node5:0" } },
    };

    if (one_in(6)) return value_data();
    if (bytes_equal(name, BYTES_LIT("rule"))) return rule();
    if (bytes_equal(name, BYTES_LIT("right"))) return bytes_str(CHOOSE_IN(PERMISSIONS));
    for (size_t i = 0; i < COUNT_OF(known); i++) {
        if (bytes_equal(name, bytes_str(known[i].name)))
            return bytes_str(CHOOSE_IN(known[i].values));
    }
    return one_in(2) ? value_data() : BYTES_LIT("x");
}

/* --- values of any type --- */

static void pack_float(struct buf *out)
{
    static const double floats[] = { 1.0, 0.5, -0.0, 1e19, -1e19, 1e308, INFINITY, NAN };

    pack_object(out, &(msgpack_object){ .type = MSGPACK_OBJECT_FLOAT64,
                                        .via.f64 = CHOOSE_IN(floats) });
}

static void pack_any(struct buf *out, uint32_t depth)
{
    const uint32_t kind = choose(depth < 3 ? 10 : 7);
    const uint32_t count = kind == 7 || kind == 8 ? choose(4) : 0;

    if (kind == 0) pack_nil(out);
    if (kind == 1) pack_bool(out, one_in(2));
    if (kind == 2) pack_uint(out, value_number());
    if (kind == 3) pack_int(out, value_integer());
    if (kind == 4) pack_float(out);
    if (kind == 5) pack_str(out, value_path());
    if (kind == 6) pack_bin(out, value_data());
    if (kind == 7) pack_array(out, count);
    if (kind == 8) pack_map(out, count);
    for (uint32_t i = 0; i < (kind == 8 ? 2 * count : count); i++) pack_any(out, depth + 1);
    if (kind != 9) return;
    for (uint64_t i = value_near_limit(RPC_DEPTH_MAX); i > 0; i--) pack_array(out, 1);
    pack_nil(out);
}

void value_pack_any(struct buf *out)
{
    pack_any(out, 0);
}

/* --- earlier results --- */

void values_remember(const msgpack_object *result)
{
    struct buf packed = { 0 };

    if (result->type != MSGPACK_OBJECT_MAP || result->via.map.size < 2) return;
    pack_object(&packed, result);
    if (packed.len <= RESULT_BYTES_KEPT) {
        struct buf *slot = &results[results_count++ % RESULTS_KEPT];

        buf_clear(slot);
        buf_put_bytes_raw(slot, buf_bytes(&packed));
    }
    buf_fini(&packed);
}

void values_pick_result(void)
{
    const size_t age = choose(2 * RESULTS_KEPT);
    struct buf copy = { 0 };

    msgpack_unpacked_destroy(&picked);
    msgpack_unpacked_init(&picked);
    if (age >= RESULTS_KEPT || age >= results_count) return;
    buf_put_bytes_raw(&copy, buf_bytes(&results[(results_count - 1 - age) % RESULTS_KEPT]));
    const struct bytes packed = value_keep(&copy);

    (void) msgpack_unpack_next(&picked, (const char *) packed.ptr, packed.len, NULL);
}

bool value_pack_remembered(struct buf *out, struct bytes name)
{
    if (picked.data.type != MSGPACK_OBJECT_MAP) return false;
    for (uint32_t i = 0; i < picked.data.via.map.size; i++) {
        const msgpack_object_kv *member = &picked.data.via.map.ptr[i];

        if (!bytes_equal(rpc_bytes(&member->key), name)) continue;
        pack_object(out, &member->val);
        return true;
    }
    return false;
}
