#include "core/server/admin/page.h"

#include <stdio.h>
#include <sys/random.h>

#include "core/base/check.h"
#include "lua/host/shipped.h"

extern const struct recipe_shipped ADMIN_PAGE[];

enum { NONCE_BYTES = 16 };

/* Appends the page, with `nonce` in place of @NONCE@. */
static void put_page(struct buf *out, const char *nonce)
{
    static const char mark[] = "@NONCE@";
    struct bytes rest = bytes_of(ADMIN_PAGE[0].source, ADMIN_PAGE[0].len);

    for (const uint8_t *at;
         (at = memmem(rest.ptr, rest.len, mark, sizeof mark - 1)) != NULL;) {
        const size_t len = (size_t) (at - rest.ptr), used = len + sizeof mark - 1;
        buf_put(out, rest.ptr, len);
        buf_put_bytes_raw(out, bytes_str(nonce));
        rest = bytes_of(rest.ptr + used, rest.len - used);
    }
    buf_put_bytes_raw(out, rest);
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
