/* t_tls_storm.c -- arbitrary input can break only its own connection.
 *
 * Method: a handshake and some messages, with bytes changed, omitted or inserted at random, and
 * delivered in random pieces. A side may receive only what was sent, in order. The sanitizers
 * check the rest. Reproduce with SEED=N. */
#include "core/base/check.h"
#include "core/base/rng.h"
#include "tests/lib/server/tls_rig.h"
#include "tests/lib/tap.h"

enum { ROUNDS = 250, TURNS = 12 };

static const char said[] = "one two three four five ";
static struct rng rng;
static struct tls_keys *keys;

static void begin(void)
{
    struct tls_rig_ca ca;

    rng_init(&rng, tap_seed(20240611));
    tls_rig_ca_make(&ca, "prod");
    tls_rig_server(&ca, "prod.pem", &(struct tls_cert_request){ .cluster = "prod" });
    keys = tls_rig_keys("prod.pem", false);
    tls_rig_ca_free(&ca);
}

static void put_noise(struct buf *out, size_t most)
{
    for (size_t left = rng_below(&rng, most) + 1; left > 0; left--) {
        buf_put_u8(out, (uint8_t) rng_below(&rng, 256));
    }
}

/* Corrupts `wire` as another program or a network might. */
static void bend(struct buf *wire)
{
    struct buf bent = { 0 };
    const size_t at = rng_below(&rng, wire->len + 1), left = wire->len - at;
    const size_t gone = left == 0 ? 0 : rng_below(&rng, left < 50 ? left : 50);

    buf_put(&bent, wire->ptr, at);
    switch (rng_below(&rng, 3)) {
    case 0:
        put_noise(&bent, 300);
        buf_put(&bent, wire->ptr + at, left);
        break;
    case 1:
        buf_put(&bent, wire->ptr + at + gone, left - gone);
        break;
    default:
        buf_put(&bent, wire->ptr + at, left);
        if (left > 0) bent.ptr[at] ^= (uint8_t) (1u << rng_below(&rng, 8));
    }
    buf_fini(wire);
    *wire = bent;
}

static void pass(struct tls_rig_side *from, struct tls_rig_side *to, bool bends)
{
    struct buf wire = from->wire;

    from->wire = (struct buf){ 0 };
    if (bends) bend(&wire);
    for (size_t at = 0, len; at < wire.len; at += len) {
        len = 1 + rng_below(&rng, wire.len - at);
        tls_rig_give(to, bytes_of(wire.ptr + at, len));
    }
    buf_fini(&wire);
}

static bool is_start_of_what_was_said(const struct buf *heard)
{
    return heard->len <= strlen(said) &&
           bytes_equal(buf_bytes(heard), bytes_of(said, heard->len));
}

/* Sends the next message, if the handshake is complete. */
static void say(struct tls_rig_side *s, const char **at)
{
    const size_t len = strcspn(*at, " ");

    if (!tls_is_ready(s->tls_conn) || len == 0) return;
    if (tls_put(s->tls_conn, bytes_of(*at, len + 1), &s->wire)) *at += len + 1;
}

static void bytes_that_were_bent_are_never_taken_for_others(void)
{
    unsigned whole = 0, broken = 0;

    for (int round = 0; round < ROUNDS; round++) {
        const uint64_t bent = rng_below(&rng, TURNS);
        const char *dials = said, *accepts = said;
        struct tls_rig_pair p;

        tls_rig_pair_make(&p, keys, keys, TLS_PEER_DIALS, NULL);
        for (uint64_t turn = 0; turn < TURNS; turn++) {
            pass(&p.dials, &p.accepts, turn == bent);
            pass(&p.accepts, &p.dials, turn == bent + 1);
            say(&p.dials, &dials);
            say(&p.accepts, &accepts);
        }
        OK(is_start_of_what_was_said(&p.accepts.heard));
        OK(is_start_of_what_was_said(&p.dials.heard));
        OK(IMPLIES(p.accepts.failed, tls_error(p.accepts.tls_conn)[0] != '\0'));
        whole += p.accepts.heard.len == strlen(said) && p.dials.heard.len == strlen(said);
        broken += p.accepts.failed || p.dials.failed;
        tls_rig_pair_free(&p);
    }
    OK(whole > 0 && broken > ROUNDS / 3);
}

static void any_bytes_before_a_handshake_end_it_or_wait_for_more(void)
{
    for (int round = 0; round < ROUNDS; round++) {
        struct tls_rig_pair p;
        struct buf noise = { 0 };

        tls_rig_pair_make(&p, keys, keys, TLS_PEER_DIALS, NULL);
        if (round % 2 == 0) buf_put(&noise, "\x16\x03\x01", 3);
        put_noise(&noise, 3000);
        tls_rig_give(&p.accepts, buf_bytes(&noise));
        OK(!tls_is_ready(p.accepts.tls_conn) && p.accepts.heard.len == 0);
        OK(p.accepts.wire.len < 100);
        tls_rig_pair_free(&p);
        buf_fini(&noise);
    }
}

static void a_handshake_that_is_cut_at_any_byte_waits_for_the_rest(void)
{
    struct tls_rig_pair p;

    tls_rig_pair_make(&p, keys, keys, TLS_PEER_DIALS, NULL);
    for (size_t at = 0; at < p.dials.wire.len; at++) {
        OK(!p.accepts.failed && p.accepts.wire.len == 0);
        tls_rig_give(&p.accepts, bytes_of(p.dials.wire.ptr + at, 1));
    }
    OK(!p.accepts.failed && p.accepts.wire.len > 0);
    tls_rig_pair_free(&p);
}

int main(void)
{
    begin();
    TEST(bytes_that_were_bent_are_never_taken_for_others);
    TEST(any_bytes_before_a_handshake_end_it_or_wait_for_more);
    TEST(a_handshake_that_is_cut_at_any_byte_waits_for_the_rest);
    tls_keys_drop(keys);
    tls_rig_wipe();
    return tap_done();
}
