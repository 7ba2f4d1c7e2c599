/* message.h -- the subset of HTTP/1.1 that the admin port needs. Pure.
 *
 * It is implemented here because the only parser in Debian 12 is unmaintained. Only requests
 * for the API, below /v1/, may have a body or a method other than GET, HEAD and OPTIONS. After
 * a malformed request the connection closes, because the start of the next one is unknown. */
#ifndef CORE_SERVER_CLIENTS_HTTP_MESSAGE_H
#define CORE_SERVER_CLIENTS_HTTP_MESSAGE_H

#include "core/base/bytes.h"

enum { HTTP_HEAD_BYTES_MAX = 8192, HTTP_SECRET_BYTES_MAX = 384 };
#define HTTP_ALLOW "Allow: GET, HEAD, OPTIONS\r\n"

struct http_request {
    /* The two parts of the target, split at "?" and not decoded. */
    struct bytes path, query;
    /* The host without its port. An IPv6 address has no brackets. */
    struct bytes host;
    struct bytes method, fields; /* the latter for http_field_next() */
    uint64_t body_len;           /* the Content-Length, at most UINT32_MAX */
    bool has_length, is_chunked;
    bool is_api, is_version_1_0;
    struct bytes authorization; /* the Authorization header, or null */
    bool options; /* true for OPTIONS, which gets a status and an empty body */
    bool head;    /* true for HEAD, which gets only the headers */
    bool last;    /* close the connection after this request */
};

/* Parses the request at the start of `in`. Returns 0 if it is incomplete, or 200 if it
 * is complete and *len bytes long. Any other result is the status to send, with `why`,
 * before closing the connection. */
int http_read(struct bytes in, struct http_request *r, size_t *len, const char **why);

bool http_field_next(struct bytes *fields, struct bytes *name, struct bytes *value);
bool http_is_word(struct bytes text, const char *word); /* ignores case */
struct bytes http_trim(struct bytes text);

/* Reads the chunks of `body` from the offset *at on, and advances *at over the complete ones.
 * Their data is appended to `data`, unless that is NULL. Returns 0 if the body is incomplete, 200
 * if it ends at *at, and 400 if it is malformed. */
int http_read_chunks(struct bytes body, size_t *at, struct buf *data);

/* Appends the percent-decoded text. False: a percent sign begins no escape, and was kept. */
bool http_decode(struct bytes raw, bool plus_is_space, struct buf *out);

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
    bool is_stream; /* the length is unknown: `headers` or the connection's end frame it */
};
/* `last` closes the connection after the response, and `head` omits the body. */
void http_answer(struct buf *out, const struct http_reply *reply, bool last, bool head);
const char *http_status_text(int status);

#endif
