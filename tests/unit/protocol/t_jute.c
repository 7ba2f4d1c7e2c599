/* t_jute.c -- the encoding of ZooKeeper's protocol.
 *
 * Method: round trips, then random bytes, whole and truncated at every offset. Inputs are
 * allocated at their exact size, so that a sanitizer detects an overrun. */
#include <stdlib.h>

#include "core/base/hash.h"
#include "core/jute/stored_acl.h"
#include "core/jute/ops.h"
#include "core/tls/digest.h"
#include "tests/lib/tap.h"

static const int32_t types[] = {
#define X(name, type, fields) type,
    JUTE_OPS(X)
#undef X
};
enum { TYPES = sizeof types / sizeof types[0], ROUNDS = 20000, BYTES_MAX = 64 };

static void numbers_are_big_endian(void)
{
    struct buf b = { 0 };

    jute_put_int(&b, 1);
    jute_put_long(&b, -2);
    jute_put_bool(&b, true);
    OK(bytes_equal(buf_bytes(&b), BYTES_LIT("\0\0\0\1\xff\xff\xff\xff\xff\xff\xff\xfe\1")));
    struct reader r = reader_of(buf_bytes(&b));
    IS(jute_int(&r), 1);
    IS(jute_long(&r), -2);
    OK(jute_bool(&r));
    OK(reader_done(&r));
    buf_fini(&b);
}

static void null_is_not_empty(void)
{
    struct buf b = { 0 };

    jute_put_bytes(&b, (struct bytes){ 0 });
    jute_put_bytes(&b, BYTES_LIT(""));
    struct reader r = reader_of(buf_bytes(&b));
    OK(jute_bytes(&r).ptr == NULL);
    OK(jute_bytes(&r).ptr != NULL);
    OK(reader_done(&r));
    buf_fini(&b);
}

static void put_create(struct buf *b)
{
    jute_put_bytes(b, BYTES_LIT("/a"));
    jute_put_bytes(b, BYTES_LIT("data"));
    jute_put_int(b, 1);
    jute_put_int(b, 31);
    jute_put_bytes(b, BYTES_LIT("world"));
    jute_put_bytes(b, BYTES_LIT("anyone"));
    jute_put_int(b, JUTE_SEQUENTIAL);
}

static void a_request_is_read_by_the_table(void)
{
    struct buf b = { 0 };
    struct jute_ask ask;
    struct jute_acl acl;

    put_create(&b);
    struct reader r = reader_of(buf_bytes(&b));
    OK(jute_ask_read(&r, JUTE_CREATE, &ask));
    OK(bytes_equal(ask.path, BYTES_LIT("/a")));
    OK(bytes_equal(ask.data, BYTES_LIT("data")));
    IS(ask.number, JUTE_SEQUENTIAL);
    OK(jute_acl_next(&ask.acl, &acl));
    OK(bytes_equal(acl.id, BYTES_LIT("anyone")));
    OK(!jute_acl_next(&ask.acl, &acl));
    buf_fini(&b);
}

static void a_request_that_is_cut_is_none(void)
{
    struct buf b = { 0 };
    struct jute_ask ask;

    put_create(&b);
    for (size_t len = 0; len < b.len; len++) {
        struct reader r = reader_of(bytes_of(b.ptr, len));
        OK(!jute_ask_read(&r, JUTE_CREATE, &ask));
    }
    buf_fini(&b);
}

static void a_null_path_is_no_path(void)
{
    static const uint8_t null[] = { 0xff, 0xff, 0xff, 0xff, 0 };
    struct reader r = reader_of(bytes_of(null, sizeof null));
    struct jute_ask ask;

    OK(!jute_ask_read(&r, JUTE_GET_DATA, &ask));
}

static void a_password_has_the_hash_that_others_make(void)
{
    static const char *const cases[][2] = {
        { "ann:secret", "ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM=" },
        { "abc", "abc:qZk+NkcGgWq6PiVxeFDCbJzQ2J0=" }, /* the example of FIPS 180 */
        { "", ":2jmj7l5rSw0yVb/vlWAYkK/YBwk=" },
    };
    struct buf digest = { 0 };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        buf_clear(&digest);
        tls_zookeeper_digest(&digest, bytes_str(cases[i][0]));
        OK(bytes_equal(buf_bytes(&digest), bytes_str(cases[i][1])));
    }
    buf_fini(&digest);
}

static void a_list_is_kept_whole_or_not_read(void)
{
    const struct jute_stored_acl list = { .later = true,
                                          .czxid = 300,
                                          .aversion = 2,
                                          .path = BYTES_LIT("/a"),
                                          .acl = BYTES_LIT("list") };
    struct jute_stored_acl again;
    struct buf b = { 0 };

    jute_stored_acl_encode(&b, &list);
    OK(jute_stored_acl_read(buf_bytes(&b), &again));
    OK(again.later && again.czxid == 300 && again.aversion == 2 && !again.sequential);
    OK(bytes_equal(again.path, list.path) && bytes_equal(again.acl, list.acl));
    for (size_t len = 0; len < b.len; len++) {
        OK(!jute_stored_acl_read(bytes_of(b.ptr, len), &again));
    }
    buf_fini(&b);
}

static void a_list_is_of_one_path_or_of_numbered_ones(void)
{
    const struct jute_stored_acl one = { .path = BYTES_LIT("/a") };
    const struct jute_stored_acl numbered = { .path = BYTES_LIT("/n-"),
                                              .sequential = true };

    OK(jute_stored_acl_is_of(&one, BYTES_LIT("/a")));
    OK(!jute_stored_acl_is_of(&one, BYTES_LIT("/a0000000001")));
    OK(jute_stored_acl_is_of(&numbered, BYTES_LIT("/n-0000000001")));
    OK(!jute_stored_acl_is_of(&numbered, BYTES_LIT("/n-")));
    OK(!jute_stored_acl_is_of(&numbered, BYTES_LIT("/n-000000000x")));
}

/* Generates bytes that are biased toward small and invalid lengths. */
static void draw(uint8_t *bytes, size_t len, uint64_t seed)
{
    for (size_t i = 0; i < len; i++) {
        const uint64_t dice = hash_u64(i, seed);
        bytes[i] = dice % 4 == 0 ? (uint8_t) (dice >> 8) : (uint8_t) (dice >> 8 & 3);
        if (dice % 31 == 0) bytes[i] = 0xff;
    }
}

static void any_bytes_are_read_or_refused(void)
{
    const uint64_t seed = tap_seed(1);
    uint32_t read = 0, refused = 0;
    struct jute_ask ask;
    struct bytes s;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        const size_t len = hash_u64(i, seed) % BYTES_MAX;
        uint8_t *bytes = mem_alloc(len + !len);
        draw(bytes, len, seed + i);
        struct reader r = reader_of(bytes_of(bytes, len));
        if (jute_ask_read(&r, types[i % TYPES], &ask)) {
            for (int list = 0; list < JUTE_LISTS_MAX; list++) {
                while (jute_string_next(&ask.lists[list], &s)) read += s.len > 0;
            }
            read++;
        } else {
            refused++;
        }
        free(bytes);
    }
    OK(read > 0);
    OK(refused > 0);
}

int main(void)
{
    TEST(numbers_are_big_endian);
    TEST(null_is_not_empty);
    TEST(a_request_is_read_by_the_table);
    TEST(a_request_that_is_cut_is_none);
    TEST(a_null_path_is_no_path);
    TEST(a_password_has_the_hash_that_others_make);
    TEST(a_list_is_kept_whole_or_not_read);
    TEST(a_list_is_of_one_path_or_of_numbered_ones);
    TEST(any_bytes_are_read_or_refused);
    return tap_done();
}
