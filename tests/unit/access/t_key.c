/* t_key.c -- the text form of keys, and the lookup of their owners.
 *
 * Method: round trips, then almost valid keys and random bytes. Inputs are allocated at their
 * exact size, so that a sanitizer detects an overrun. */
#include <stdlib.h>

#include "core/access/principal.h"
#include "core/base/rng.h"
#include "core/tree/tree.h"
#include "tests/lib/tap.h"

static struct bytes text_of(const struct buf *b)
{
    return buf_bytes(b);
}

static void a_key_is_read_as_it_was_written(void)
{
    struct rng rng;
    struct access_key k = { .name = BYTES_LIT("web-1_A") }, got;
    struct buf line = { 0 };
    bool same = true;

    rng_init(&rng, tap_seed(1));
    for (int i = 0; i < 2000; i++) {
        k.number = rng_next(&rng) >> (i % 64);
        if (k.number == 0) k.number = UINT64_MAX;
        for (size_t at = 0; at < sizeof k.secret; at++)
            k.secret[at] = (uint8_t) rng_next(&rng);
        buf_clear(&line);
        key_put(&line, &k);
        same &= key_read(text_of(&line), &got) && got.number == k.number &&
                bytes_equal(got.name, k.name) &&
                memcmp(got.secret, k.secret, sizeof k.secret) == 0;
        same &= line.len <= KEY_LINE_MAX;
    }
    OK(same);
    buf_fini(&line);
}

#define SECRET42 "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" /* one letter is missing */

static void what_is_nearly_a_key_is_none(void)
{
    static const char *const lines[] = {
        "",
        "web",
        "web.42",
        "web.42.",
        "web.42." SECRET42,
        "web.42." SECRET42 "AA",
        "web.42." SECRET42 "B", /* nonzero spare bits: not the canonical encoding */
        "web.42." SECRET42 "=",
        "web.42." SECRET42 "A\n",
        "web.42." SECRET42 "A.",
        "web.042." SECRET42 "A",
        "web.0." SECRET42 "A",
        "web.+1." SECRET42 "A",
        "web.18446744073709551616." SECRET42 "A",
        ".42." SECRET42 "A",
        "we b.42." SECRET42 "A",
        "a/b.42." SECRET42 "A",
    };
    struct access_key k;

    OK(key_read(BYTES_LIT("web.42." SECRET42 "A"), &k));
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        if (key_read(bytes_str(lines[i]), &k)) STR(lines[i], "no key");
    }
}

static void any_bytes_are_read_to_their_end_and_no_further(void)
{
    struct rng rng;
    static const char likely[] = "user hash cert note until\n .0123456789abcdefAZ-_/%";
    struct key_record r;
    struct access_key k;
    int read = 0;

    rng_init(&rng, tap_seed(2));
    for (int i = 0; i < 50000; i++) {
        const size_t len = rng_next(&rng) % 90;
        uint8_t *room = malloc(len + (len == 0));

        for (size_t at = 0; at < len; at++) {
            room[at] = (uint8_t) likely[rng_next(&rng) % (sizeof likely - 1)];
        }
        if (i % 2 == 0 && len > 6) memcpy(room, "user a\n", 7);
        read += key_record_read(bytes_of(room, len), &r);
        read += key_read(bytes_of(room, len), &k);
        free(room);
    }
    OK(read > 0);
}

static void a_record_keeps_all_its_lines(void)
{
    struct key_record r = { .user = BYTES_LIT("web"),
                            .note = BYTES_LIT("a laptop, of Ann"),
                            .hashes_count = 2,
                            .until_ms = 1798761600000 };
    struct key_record got;
    struct buf text = { 0 };

    memset(r.hashes[0], 0x1f, KEY_HASH_BYTES);
    memset(r.hashes[1], 0xa0, KEY_HASH_BYTES);
    key_record_put(&text, &r);
    OK(key_record_read(text_of(&text), &got));
    OK(bytes_equal(got.user, r.user) && bytes_equal(got.note, r.note));
    OK(got.cert.ptr == NULL);
    IS(got.until_ms, r.until_ms);
    OK(key_record_fits(&got, bytes_of(r.hashes[0], KEY_HASH_BYTES)));
    OK(key_record_fits(&got, bytes_of(r.hashes[1], KEY_HASH_BYTES)));
    memset(r.hashes[1], 0xa1, KEY_HASH_BYTES);
    OK(!key_record_fits(&got, bytes_of(r.hashes[1], KEY_HASH_BYTES)));
    buf_fini(&text);
}

static void a_record_without_a_secret_fits_nothing(void)
{
    const uint8_t none[KEY_HASH_BYTES] = { 0 };
    struct key_record r;

    OK(key_record_read(BYTES_LIT("user web\ncert spiffe://prod/web\n"), &r));
    OK(!key_record_fits(&r, bytes_of(none, sizeof none)));
    OK(!key_record_fits(&r, (struct bytes){ 0 }));
    OK(!key_record_read(BYTES_LIT("note nobody's\n"), &r));
    OK(!key_record_read(BYTES_LIT("user web\nhash 12\n"), &r));
}

static void node_put(struct kv_overlay *o, struct bytes path, struct bytes data)
{
    struct buf key = { 0 }, cell = { 0 };

    node_key(&key, path);
    node_encode(&cell, &(struct node){ .czxid = 1, .data = data });
    kv_put(o, buf_bytes(&key), buf_bytes(&cell), 1);
    buf_fini(&key);
    buf_fini(&cell);
}

static void a_number_is_whoever_the_state_says(void)
{
    struct kv_overlay o;
    struct access_principal who;
    struct buf path = { 0 };

    kv_overlay_init(&o, NULL, 1);
    principal_key_path(&path, 42);
    node_put(&o, text_of(&path), BYTES_LIT("user web\n"));
    OK(principal_cert_path(&path, BYTES_LIT("spiffe://prod/web%2F")));
    node_put(&o, text_of(&path), BYTES_LIT("42"));

    OK(principal_find(&o.view, 42, &who));
    STR(who.name, "web");
    OK(!who.admin);
    OK(!principal_find(&o.view, 43, &who)); /* deleted, or never there */
    STR(who.name, "");
    OK(!who.admin);
    OK(principal_find(&o.view, PRINCIPAL_ADMIN, &who) && who.admin);
    OK(principal_find(&o.view, PRINCIPAL_ANYBODY, &who) && !who.admin);
    STR(who.name, "anybody");
    OK(principal_find(&o.view, PRINCIPAL_UNCHECKED, &who) && who.admin);
    STR(who.name, "");
    IS(principal_cert_find(&o.view, BYTES_LIT("spiffe://prod/web%2F")), 42);
    IS(principal_cert_find(&o.view, BYTES_LIT("spiffe://prod/web/")), 0);
    IS(principal_cert_find(&o.view, BYTES_LIT("")), 0);
    IS(principal_cert_find(&o.view, BYTES_LIT("..")), 0);
    buf_fini(&path);
    kv_overlay_fini(&o);
}

int main(void)
{
    TEST(a_key_is_read_as_it_was_written);
    TEST(what_is_nearly_a_key_is_none);
    TEST(any_bytes_are_read_to_their_end_and_no_further);
    TEST(a_record_keeps_all_its_lines);
    TEST(a_record_without_a_secret_fits_nothing);
    TEST(a_number_is_whoever_the_state_says);
    return tap_done();
}
