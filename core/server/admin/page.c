#include "core/server/admin/page.h"

#include <stdio.h>
#include <sys/random.h>

#include "core/base/check.h"
#include "lua/host/shipped.h"

extern const struct recipe_shipped ADMIN_HTML[], ADMIN_CSS[], ADMIN_JS[];

enum { NONCE_BYTES = 16 };

static void put_parts(struct buf *out, const struct recipe_shipped *parts)
{
    for (; parts->name != NULL; parts++) buf_put(out, parts->source, parts->len);
}

/* Appends page/frame.html, with @NONCE@, @CSS@ and @JS@ replaced. It has no other @. */
static void put_page(struct buf *out, const char *nonce)
{
    struct bytes rest = bytes_of(ADMIN_HTML[0].source, ADMIN_HTML[0].len);

    while (rest.len > 0) {
        buf_put_bytes_raw(out, bytes_cut(&rest, '@'));
        const struct bytes mark = bytes_cut(&rest, '@');

        if (bytes_equal(mark, BYTES_LIT("NONCE"))) buf_put_text(out, nonce);
        if (bytes_equal(mark, BYTES_LIT("CSS"))) put_parts(out, ADMIN_CSS);
        if (bytes_equal(mark, BYTES_LIT("JS"))) put_parts(out, ADMIN_JS);
    }
}

void page_answer(struct http_reply *reply)
{
    uint8_t drawn[NONCE_BYTES];
    char nonce[2 * NONCE_BYTES + 1];

    /* getrandom() cannot fail for so few bytes. */
    CHECK(getrandom(drawn, sizeof drawn, 0) == sizeof drawn);
    for (size_t i = 0; i < sizeof drawn; i++) sprintf(nonce + 2 * i, "%02x", drawn[i]);
    reply->type = "text/html; charset=utf-8";
    snprintf(
        reply->headers, sizeof reply->headers,
        "Content-Security-Policy: default-src 'none'; script-src 'nonce-%s'; "
        "style-src 'nonce-%s'; connect-src 'self'; img-src data:; frame-ancestors 'none'; "
        "base-uri 'none'; form-action 'none'\r\n"
        "Referrer-Policy: no-referrer\r\n",
        nonce, nonce);
    put_page(&reply->body, nonce);
}
