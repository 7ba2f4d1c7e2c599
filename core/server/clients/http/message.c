#include "core/server/clients/http/message.h"

#include <stdio.h>
#include <strings.h>

#include "core/tls/base64.h"

static const struct {
    int status;
    const char *text;
} statuses[] = {
    { 200, "OK" },
    { 304, "Not Modified" },
    { 400, "Bad Request" },
    { 401, "Unauthorized" },
    { 403, "Forbidden" },
    { 404, "Not Found" },
    { 405, "Method Not Allowed" },
    { 408, "Request Timeout" },
    { 409, "Conflict" },
    { 410, "Gone" },
    { 412, "Precondition Failed" },
    { 413, "Content Too Large" },
    { 414, "URI Too Long" },
    { 421, "Misdirected Request" },
    { 422, "Unprocessable Content" },
    { 429, "Too Many Requests" },
    { 431, "Request Header Fields Too Large" },
    { 500, "Internal Server Error" },
    { 503, "Service Unavailable" },
    { 504, "Gateway Timeout" },
    { 505, "HTTP Version Not Supported" },
    { 507, "Insufficient Storage" },
};

const char *http_status_text(int status)
{
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        if (statuses[i].status == status) return statuses[i].text;
    }
    return "Unknown";
}

static int refuse(const char **why, int status, const char *text)
{
    *why = text;
    return status;
}

/* --- tokens and lists --- */

/* True for an HTTP token, the syntax of methods and header names. */
static bool is_token(struct bytes s)
{
    for (size_t i = 0; i < s.len; i++) {
        const uint8_t c = s.ptr[i];
        const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!letter && !(c >= '0' && c <= '9') &&
            (c == '\0' || strchr("!#$%&'*+-.^_`|~", c) == NULL))
            return false;
    }
    return s.len > 0;
}

static bool is_visible(struct bytes s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (s.ptr[i] <= ' ' || s.ptr[i] == 0x7f) return false;
    }
    return s.len > 0;
}

bool http_is_word(struct bytes s, const char *word)
{
    return s.len == strlen(word) && strncasecmp((const char *) s.ptr, word, s.len) == 0;
}

struct bytes http_trim(struct bytes s)
{
    while (s.len > 0 && (s.ptr[0] == ' ' || s.ptr[0] == '\t'))
        s = bytes_of(s.ptr + 1, s.len - 1);
    while (s.len > 0 && (s.ptr[s.len - 1] == ' ' || s.ptr[s.len - 1] == '\t')) s.len--;
    return s;
}

/* True if the comma-separated list contains `word`. */
static bool lists(struct bytes list, const char *word)
{
    while (list.len > 0) {
        if (http_is_word(http_trim(bytes_cut(&list, ',')), word)) return true;
    }
    return false;
}

/* --- a request --- */

static struct bytes host_of(struct bytes authority)
{
    if (authority.len > 0 && authority.ptr[0] == '[') {
        authority = bytes_of(authority.ptr + 1, authority.len - 1);
        return bytes_cut(&authority, ']');
    }
    return bytes_cut(&authority, ':');
}

/* Parses "/path?query", or the absolute URL that clients send to proxies. */
static bool take_target(struct bytes target, struct http_request *r)
{
    static const char scheme[] = "http://";
    const size_t scheme_len = sizeof scheme - 1;

    if (target.len > scheme_len &&
        strncasecmp((const char *) target.ptr, scheme, scheme_len) == 0) {
        struct bytes rest = bytes_of(target.ptr + scheme_len, target.len - scheme_len);
        const uint8_t *slash = memchr(rest.ptr, '/', rest.len);
        const size_t len = slash == NULL ? rest.len : (size_t) (slash - rest.ptr);
        r->host = host_of(bytes_of(rest.ptr, len));
        target = slash == NULL ? BYTES_LIT("/") : bytes_of(slash, rest.len - len);
    }
    if (target.len == 0 || target.ptr[0] != '/') return false;
    r->path = bytes_cut(&target, '?');
    r->query = target;
    return true;
}

static int read_first_line(struct bytes line, struct http_request *r, const char **why)
{
    const struct bytes method = bytes_cut(&line, ' '), target = bytes_cut(&line, ' ');

    if (!is_token(method) || !is_visible(target) || line.len != 8 ||
        memcmp(line.ptr, "HTTP/", 5) != 0)
        return refuse(why, 400, "malformed HTTP request");
    if (memcmp(line.ptr + 5, "1.", 2) != 0)
        return refuse(why, 505, "this port supports only HTTP/1.1");
    r->head = bytes_equal(method, BYTES_LIT("HEAD"));
    r->options = bytes_equal(method, BYTES_LIT("OPTIONS"));
    r->last = r->is_version_1_0 = line.ptr[7] == '0';
    r->method = method;
    if (r->options && bytes_equal(target, BYTES_LIT("*"))) {
        r->path = target;
        return 200;
    }
    if (!take_target(target, r)) return refuse(why, 400, "the path must begin with /");
    r->is_api = bytes_begin_with(r->path, BYTES_LIT("/v1/"));
    if (!r->is_api && !r->head && !r->options && !bytes_equal(method, BYTES_LIT("GET")))
        return refuse(why, 405, "this path is read-only: use GET or HEAD");
    return 200;
}

/* A proxy might resolve an ambiguous length differently, and see another request in the body. */
static int read_framing(struct bytes name, struct bytes value, struct http_request *r,
                        const char **why)
{
    if (r->has_length || r->is_chunked)
        return refuse(why, 400, "the request states its length more than once");
    if (http_is_word(name, "transfer-encoding")) {
        r->is_chunked = true;
        if (r->is_version_1_0 || !http_is_word(value, "chunked"))
            return refuse(why, 400, "the only Transfer-Encoding is chunked, in HTTP/1.1");
        return 200;
    }
    r->has_length = value.len > 0;
    for (size_t i = 0; i < value.len && r->has_length; i++) {
        r->has_length = value.ptr[i] >= '0' && value.ptr[i] <= '9';
        r->body_len = 10 * r->body_len + (value.ptr[i] & 15u);
        if (r->body_len > UINT32_MAX) r->body_len = UINT32_MAX;
    }
    return r->has_length ? 200 : refuse(why, 400, "the Content-Length is not a number");
}

static int read_field(struct bytes line, struct http_request *r, bool *has_host,
                      const char **why)
{
    struct bytes rest = line;
    const struct bytes name = bytes_cut(&rest, ':'), value = http_trim(rest);

    if (name.len == line.len || !is_token(name) || memchr(line.ptr, '\r', line.len) != NULL)
        return refuse(why, 400, "a header line is not of the form \"Name: value\"");
    if (http_is_word(name, "host")) {
        if (*has_host) return refuse(why, 400, "the request has more than one Host header");
        *has_host = true;
        if (r->host.len == 0) r->host = host_of(value);
    } else if (http_is_word(name, "authorization")) {
        r->authorization = value.len > 0 ? value : BYTES_LIT("");
    } else if (http_is_word(name, "connection")) {
        r->last = r->last || lists(value, "close");
    } else if (http_is_word(name, "transfer-encoding") ||
               http_is_word(name, "content-length")) {
        return read_framing(name, value, r, why);
    }
    return 200;
}

/* Returns the offset after the empty line, or 0 if it has not arrived. Lines may end with LF
 * alone. */
static size_t head_length(struct bytes in)
{
    for (size_t at = 0; at < in.len;) {
        const uint8_t *end = memchr(in.ptr + at, '\n', in.len - at);
        if (end == NULL) return 0;
        const size_t next = (size_t) (end - in.ptr) + 1, len = next - at;
        if (at > 0 && (len == 1 || (len == 2 && in.ptr[at] == '\r'))) return next;
        at = next;
    }
    return 0;
}

static struct bytes line_of(struct bytes *rest)
{
    struct bytes line = bytes_cut(rest, '\n');

    if (line.len > 0 && line.ptr[line.len - 1] == '\r') line.len--;
    return line;
}

int http_read(struct bytes in, struct http_request *r, size_t *len, const char **why)
{
    bool has_host = false;

    *r = (struct http_request){ .last = true };
    *len = head_length(in.len > HTTP_HEAD_BYTES_MAX ? bytes_of(in.ptr, HTTP_HEAD_BYTES_MAX)
                                                    : in);
    if (*len == 0) {
        return in.len < HTTP_HEAD_BYTES_MAX
                   ? 0
                   : refuse(why, 431, "the request exceeds the limit of 8 KiB");
    }
    struct bytes rest = bytes_of(in.ptr, *len);
    int status = read_first_line(line_of(&rest), r, why);

    r->fields = rest;
    while (status == 200 && rest.len > 0) {
        const struct bytes line = line_of(&rest);
        if (line.len > 0) status = read_field(line, r, &has_host, why);
    }
    if (status == 200 && !has_host && !r->last)
        return refuse(why, 400, "the Host header is missing");
    if (status == 200 && !r->is_api && (r->is_chunked || r->body_len > 0))
        return refuse(why, 413, "the request must not have a body");
    return status;
}

bool http_field_next(struct bytes *fields, struct bytes *name, struct bytes *value)
{
    struct bytes line = line_of(fields);

    *name = bytes_cut(&line, ':');
    *value = line.len > 0 ? http_trim(line) : BYTES_LIT("");
    return name->len > 0;
}

/* Extensions and trailers are rejected: no client needs them, and proxies disagree on them. */
int http_read_chunks(struct bytes body, size_t *at, struct buf *data)
{
    enum { DIGITS_MAX = 8 };

    for (;;) {
        size_t end = *at;
        uint64_t size = 0;

        for (; end < body.len && end < *at + DIGITS_MAX && hex_digit(body.ptr[end]) >= 0;
             end++)
            size = 16 * size + (uint64_t) hex_digit(body.ptr[end]);
        if (body.len - end < 2) return 0;
        if (end == *at || memcmp(body.ptr + end, "\r\n", 2) != 0) return 400;
        end += 2;
        if (body.len - end < size + 2) return 0;
        if (memcmp(body.ptr + end + size, "\r\n", 2) != 0) return 400;
        if (data != NULL) buf_put(data, body.ptr + end, (size_t) size);
        *at = end + (size_t) size + 2;
        if (size == 0) return 200;
    }
}

bool http_asks(const struct http_request *r, const char *word)
{
    struct bytes query = r->query;

    while (query.len > 0) {
        struct bytes part = bytes_cut(&query, '&');
        const struct bytes whole = part, name = bytes_cut(&part, '=');
        if (http_is_word(whole, word) || http_is_word(name, word)) return true;
    }
    return false;
}

struct bytes http_raw_value(const struct http_request *r, const char *name)
{
    struct bytes query = r->query;

    while (query.len > 0) {
        struct bytes part = bytes_cut(&query, '&');
        if (http_is_word(bytes_cut(&part, '='), name)) return part;
    }
    return (struct bytes){ 0 };
}

bool http_decode(struct bytes raw, bool plus_is_space, struct buf *out)
{
    bool is_valid = true;

    for (size_t i = 0; i < raw.len; i++) {
        const bool escape = raw.ptr[i] == '%' && i + 2 < raw.len &&
                            hex_digit(raw.ptr[i + 1]) >= 0 &&
                            hex_digit(raw.ptr[i + 2]) >= 0;
        if (escape) {
            buf_put_u8(out, (uint8_t) (hex_digit(raw.ptr[i + 1]) * 16 +
                                       hex_digit(raw.ptr[i + 2])));
            i += 2;
        } else {
            is_valid &= raw.ptr[i] != '%';
            buf_put_u8(out, plus_is_space && raw.ptr[i] == '+' ? ' ' : raw.ptr[i]);
        }
    }
    return is_valid;
}

void http_value(const struct http_request *r, const char *name, struct buf *out)
{
    (void) http_decode(http_raw_value(r, name), true, out);
}

struct bytes http_secret(const struct http_request *r,
                         uint8_t decoded[HTTP_SECRET_BYTES_MAX])
{
    struct bytes rest = r->authorization;
    size_t len;

    if (rest.ptr == NULL) return rest;
    const struct bytes scheme = bytes_cut(&rest, ' '), token = http_trim(rest);

    if (token.len > 0 && http_is_word(scheme, "bearer")) return token;
    if (!http_is_word(scheme, "basic") || token.len / 4 * 3 > HTTP_SECRET_BYTES_MAX ||
        !base64_read(token, decoded, &len))
        return BYTES_LIT("");
    struct bytes password = bytes_of(decoded, len);

    /* The user name is dropped, because the access key already contains it. */
    (void) bytes_cut(&password, ':');
    return password.len > 0 ? password : BYTES_LIT("");
}

/* --- a response --- */

void http_answer(struct buf *out, const struct http_reply *reply, bool last, bool head)
{
    buf_printf(out, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n", reply->status,
               http_status_text(reply->status), reply->type);
    if (!reply->is_stream) buf_printf(out, "Content-Length: %zu\r\n", reply->body.len);
    buf_put_text(out, "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n");
    if (last) buf_put_text(out, "Connection: close\r\n");
    if (reply->status == 401)
        buf_put_text(out, "WWW-Authenticate: Bearer realm=\"Tidelock\"\r\n");
    buf_put_bytes_raw(out, bytes_str(reply->headers));
    buf_put_bytes_raw(out, BYTES_LIT("\r\n"));
    if (!head) buf_put_bytes_raw(out, buf_bytes(&reply->body));
}
