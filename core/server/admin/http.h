/* http.h -- the subset of HTTP/1.1 that probes, scrapers and browsers need: GET, HEAD
 * and OPTIONS, one request at a time, without request bodies. Pure.
 *
 * It is implemented here because the only parser in Debian 12 is unmaintained. An
 * unsupported request gets an error status and one line of explanation. The connection
 * then closes, because the start of the next request is unknown. */
#ifndef CORE_SERVER_ADMIN_HTTP_H
#define CORE_SERVER_ADMIN_HTTP_H

#include "core/base/bytes.h"

enum { HTTP_HEAD_BYTES_MAX = 8192, HTTP_SECRET_BYTES_MAX = 384 };
#define HTTP_ALLOW "Allow: GET, HEAD, OPTIONS\r\n"

struct http_request {
    /* The two parts of the target, split at "?" and not decoded. */
    struct bytes path, query;
    /* The host without its port. An IPv6 address has no brackets. */
    struct bytes host;
    struct bytes authorization; /* the Authorization header, or null */
    bool options; /* true for OPTIONS, which gets a status and an empty body */
    bool head;    /* true for HEAD, which gets only the headers */
    bool last;    /* close the connection after this request */
};

/* Parses the request at the start of `in`. Returns 0 if it is incomplete, or 200 if it
 * is complete and *len bytes long. Any other result is the status to send, with `why`,
 * before closing the connection. */
int http_read(struct bytes in, struct http_request *r, size_t *len, const char **why);

/* True if the query string has the parameter `word`, with or without a value. */
bool http_asks(const struct http_request *r, const char *word);

/* Get the value of the query parameter `name`, or an empty value if it is absent.
 * http_raw_value() returns it undecoded. http_value() decodes it into `out`. */
struct bytes http_raw_value(const struct http_request *r, const char *name);
void http_value(const struct http_request *r, const char *name, struct buf *out);

/* Returns the Bearer token or the Basic password, which may point into `decoded`. It is null
 * without an Authorization header, and empty if the header is malformed. */
struct bytes http_secret(const struct http_request *r,
                         uint8_t decoded[HTTP_SECRET_BYTES_MAX]);

struct http_reply {
    int status;
    const char *type;
    char headers[512]; /* extra header lines, each ending in \r\n */
    struct buf body;   /* the caller frees it */
};
/* `last` closes the connection after the response, and `head` omits the body. */
void http_answer(struct buf *out, const struct http_reply *reply, bool last, bool head);
const char *http_status_text(int status);

#endif
