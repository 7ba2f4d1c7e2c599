/* t_http.c -- requests to the admin port that are accepted, rejected or incomplete. */
#include <stdlib.h>

#include "core/base/rng.h"
#include "core/server/clients/http/message.h"
#include "tests/lib/tap.h"

static struct http_request r;
static size_t len;
static const char *why;

static int read_text(const char *text)
{
    return http_read(bytes_str(text), &r, &len, &why);
}

static void is(struct bytes got, const char *want)
{
    OK(bytes_equal(got, bytes_str(want)));
}

static void a_request_is_read_to_its_empty_line(void)
{
    const char *text =
        "GET /readyz?reads=any&verbose HTTP/1.1\r\nHost: a.example:7402\r\n\r\nGET";

    IS(read_text(text), 200);
    is(r.path, "/readyz");
    is(r.host, "a.example");
    IS(len, strlen(text) - 3);
    OK(http_asks(&r, "reads=any"));
    OK(http_asks(&r, "reads"));
    OK(http_asks(&r, "verbose"));
    OK(!http_asks(&r, "verb"));
    OK(!r.head && !r.last);
    IS(read_text("HEAD /livez HTTP/1.0\nconnection: x, Close\n\n"), 200);
    OK(r.head && r.last);
    IS(read_text("GET http://[::1]:7402/metrics HTTP/1.1\r\nHost: other\r\n\r\n"), 200);
    is(r.path, "/metrics");
    is(r.host, "::1");
}

static void options_is_accepted_for_a_path_and_for_the_server(void)
{
    IS(read_text("OPTIONS /readyz HTTP/1.0\r\n\r\n"), 200);
    OK(r.options && !r.head);
    IS(read_text("OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"), 200);
    IS(read_text("GET * HTTP/1.1\r\nHost: a\r\n\r\n"), 400);
}

static struct bytes secret_of(struct bytes authorization)
{
    static uint8_t decoded[HTTP_SECRET_BYTES_MAX];

    r.authorization = authorization;
    return http_secret(&r, decoded);
}

static void a_secret_is_a_bearer_token_or_a_basic_password(void)
{
    static const char *const malformed[] = { "", "Bearer", "Digest a", "Basic !",
                                             "Basic YQ==" };
    char huge[2 * HTTP_SECRET_BYTES_MAX + 7] = "Basic ";

    IS(read_text("GET / HTTP/1.0\r\n\r\n"), 200);
    OK(secret_of(r.authorization).ptr == NULL);
    IS(read_text("GET / HTTP/1.0\r\nauthorization: bearer  a.3.b \r\n\r\n"), 200);
    is(secret_of(r.authorization), "a.3.b");
    is(secret_of(BYTES_LIT("Basic YW5uOmEuMy5i")), "a.3.b"); /* ann:a.3.b */
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++) {
        const struct bytes secret = secret_of(bytes_str(malformed[i]));

        OK(secret.ptr != NULL && secret.len == 0);
    }
    memset(huge + 6, 'O', sizeof huge - 7);
    IS(secret_of(bytes_str(huge)).len, 0);
}

static void any_authorization_is_read_within_its_bounds(void)
{
    static const char alphabet[] = "OjoA=+/ :";
    struct buf text = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 3000; round++) {
        buf_fini(&text);
        buf_put_text(&text, "Basic ");
        for (uint64_t n = rng_below(&rng, 600); n > 0; n--)
            buf_put_u8(&text, (uint8_t) alphabet[rng_below(&rng, round % 2 ? 4 : 9)]);
        if (secret_of(buf_bytes(&text)).len >= HTTP_SECRET_BYTES_MAX) IS(round, -1);
    }
    buf_fini(&text);
    OK(true);
}

static void a_value_is_decoded(void)
{
    struct buf value = { 0 };

    IS(read_text("GET /?a=1&path=%2Fx%20y+z%zz%&b HTTP/1.1\r\nHost: a\r\n\r\n"), 200);
    http_value(&r, "path", &value);
    is(buf_bytes(&value), "/x y z%zz%");
    buf_clear(&value);
    http_value(&r, "none", &value);
    IS(value.len, 0);
    buf_fini(&value);
}

static void what_is_not_whole_is_waited_for(void)
{
    const char *text = "GET / HTTP/1.1\r\nHost: [::1]:1\r\n\r\n";

    for (size_t i = 0; i < strlen(text); i++) {
        IS(http_read(bytes_of(text, i), &r, &len, &why), 0);
    }
    IS(read_text(text), 200);
    is(r.host, "::1");
}

static void what_is_not_understood_is_refused_with_a_reason(void)
{
    static const struct {
        const char *text;
        int status;
    } bad[] = {
        { "hello\r\n\r\n", 400 },
        { "GET  / HTTP/1.1\r\n\r\n", 400 },
        { "GET index HTTP/1.1\r\nHost: a\r\n\r\n", 400 },
        { "GET / HTTP/1.1\r\n\r\n", 400 },
        { "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400 },
        { "GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400 },
        { "GET / HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n", 400 },
        { "POST /livez HTTP/1.1\r\nHost: a\r\n\r\n", 405 },
        { "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc", 413 },
        { "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n", 413 },
        { "PUT /v1/a HTTP/1.0\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n", 400 },
        { "PUT /v1/a HTTP/1.0\r\nContent-Length: +1\r\n\r\n", 400 },
        { "PUT /v1/a HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400 },
        { "PUT /v1/a HTTP/1.0\r\nA: b\rContent-Length: 1\r\n\r\n", 400 },
        { "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 505 },
    };

    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        why = NULL;
        IS(read_text(bad[i].text), bad[i].status);
        OK(why != NULL);
    }
}

static void a_head_without_end_is_refused(void)
{
    char *text = malloc(HTTP_HEAD_BYTES_MAX);

    memset(text, 'a', HTTP_HEAD_BYTES_MAX);
    IS(http_read(bytes_of(text, HTTP_HEAD_BYTES_MAX - 1), &r, &len, &why), 0);
    IS(http_read(bytes_of(text, HTTP_HEAD_BYTES_MAX), &r, &len, &why), 431);
    free(text);
}

static void any_bytes_are_read_within_their_bounds(void)
{
    static const char *const parts[] = {
        "GET ",    "/",     " HTTP/1.1", "\r\n", "\n", "Host:", "a",          "?",     "&",
        "http://", "HEAD ", " ",         ":",    "[",  "]",     "Connection", ",close"
    };
    struct rng rng;
    struct buf text = { 0 };

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 20000; round++) {
        buf_fini(&text); /* so that a sanitizer sees its end */
        for (uint64_t n = rng_below(&rng, 12); n > 0; n--) {
            const uint64_t i = rng_below(&rng, sizeof parts / sizeof parts[0] + 2);
            if (i >= sizeof parts / sizeof parts[0])
                buf_put_u8(&text, (uint8_t) rng_next(&rng));
            else buf_put_bytes_raw(&text, bytes_str(parts[i]));
        }
        const int status = http_read(buf_bytes(&text), &r, &len, &why);
        if (status != 200) continue;
        if (len > text.len || r.path.len == 0 || r.path.ptr[0] != '/') IS(round, -1);
        (void) http_asks(&r, "verbose");
    }
    buf_fini(&text);
    OK(true);
}

/* Reads an exact copy, so that a sanitizer sees its end. Returns the status of the whole request. */
static int read_request(struct bytes text, size_t *at, struct buf *data)
{
    uint8_t *copy = memcpy(mem_alloc(text.len + 1), text.ptr, text.len);
    int status = http_read(bytes_of(copy, text.len), &r, &len, &why);
    struct bytes name, value;

    while (status == 200 && http_field_next(&r.fields, &name, &value)) {
        if (memchr(value.ptr, '\r', value.len) != NULL) status = -1;
    }
    if (status == 200 && r.is_chunked)
        status = http_read_chunks(bytes_of(copy + len, text.len - len), at, data);
    free(copy);
    return status;
}

static void a_damaged_request_reads_the_same_in_pieces(void)
{
    static const char request[] = "PUT /v1/nodes/a%20?b HTTP/1.1\r\nHost: a\r\n"
                                  "Transfer-Encoding: chunked\r\n\r\n"
                                  "2\r\nab\r\nA\r\n0123456789\r\n0\r\n\r\n";
    static const char alphabet[] = "\r\n 0fF:;%\377";
    struct buf whole = { 0 }, pieces = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 5000; round++) {
        uint8_t text[sizeof request - 1];
        size_t at = 0, pieces_at = 0;
        int got = 0;

        memcpy(text, request, sizeof text);
        for (int n = round % 4; n > 0; n--)
            text[rng_below(&rng, sizeof text)] =
                (uint8_t) alphabet[rng_below(&rng, sizeof alphabet)];
        buf_clear(&whole);
        buf_clear(&pieces);
        const int want = read_request(bytes_of(text, sizeof text), &at, &whole);

        for (size_t end = 0; got == 0 && end < sizeof text;) {
            end += 1 + rng_below(&rng, sizeof text - end);
            got = read_request(bytes_of(text, end), &pieces_at, &pieces);
        }
        if (round == 0) is(buf_bytes(&whole), "ab0123456789");
        if (got != want || want == -1 || at != pieces_at ||
            !bytes_equal(buf_bytes(&whole), buf_bytes(&pieces)))
            IS(round, -1);
    }
    buf_fini(&whole);
    buf_fini(&pieces);
}

int main(void)
{
    TEST(a_request_is_read_to_its_empty_line);
    TEST(options_is_accepted_for_a_path_and_for_the_server);
    TEST(a_secret_is_a_bearer_token_or_a_basic_password);
    TEST(any_authorization_is_read_within_its_bounds);
    TEST(a_value_is_decoded);
    TEST(what_is_not_whole_is_waited_for);
    TEST(what_is_not_understood_is_refused_with_a_reason);
    TEST(a_head_without_end_is_refused);
    TEST(any_bytes_are_read_within_their_bounds);
    TEST(a_damaged_request_reads_the_same_in_pieces);
    return tap_done();
}
