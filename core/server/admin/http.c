#include "core/server/admin/http.h"

#include <stdio.h>
#include <strings.h>

#include "core/tls/base64.h"

static const struct {
    int status;
    const char *text;
} statuses[] = {
    { 200, "OK" },
    { 400, "Bad Request" },
    { 401, "Unauthorized" },
    { 403, "Forbidden" },
    { 404, "Not Found" },
    { 405, "Method Not Allowed" },
    { 408, "Request Timeout" },
    { 413, "Content Too Large" },
    { 414, "URI Too Long" },
    { 421, "Misdirected Request" },
    { 431, "Request Header Fields Too Large" },
    { 503, "Service Unavailable" },
    { 505, "HTTP Version Not Supported" },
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

static bool is_word(struct bytes s, const char *word)
{
    return s.len == strlen(word) && strncasecmp((const char *) s.ptr, word, s.len) == 0;
}

static struct bytes trim(struct bytes s)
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
        if (is_word(trim(bytes_cut(&list, ',')), word)) return true;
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
    r->last = line.ptr[7] == '0';
    if (!r->head && !r->options && !bytes_equal(method, BYTES_LIT("GET")))
        return refuse(why, 405, "this port is read-only: use GET or HEAD");
    if (r->options && bytes_equal(target, BYTES_LIT("*"))) {
        r->path = target;
        return 200;
    }
    return take_target(target, r) ? 200 : refuse(why, 400, "the path must begin with /");
}

static int read_field(struct bytes line, struct http_request *r, bool *has_host,
                      const char **why)
{
    struct bytes rest = line;
    const struct bytes name = bytes_cut(&rest, ':'), value = trim(rest);

    if (name.len == line.len || !is_token(name))
        return refuse(why, 400, "a header line is not of the form \"Name: value\"");
    if (is_word(name, "host")) {
        if (*has_host) return refuse(why, 400, "the request has more than one Host header");
        *has_host = true;
        if (r->host.len == 0) r->host = host_of(value);
    } else if (is_word(name, "authorization")) {
        r->authorization = value.len > 0 ? value : BYTES_LIT("");
    } else if (is_word(name, "connection")) {
        r->last = r->last || lists(value, "close");
    } else if (is_word(name, "transfer-encoding") ||
               (is_word(name, "content-length") && !is_word(value, "0"))) {
        return refuse(why, 413, "the request must not have a body");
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
    while (status == 200 && rest.len > 0) {
        const struct bytes line = line_of(&rest);
        if (line.len > 0) status = read_field(line, r, &has_host, why);
    }
    if (status == 200 && !has_host && !r->last)
        return refuse(why, 400, "the Host header is missing");
    return status;
}

bool http_asks(const struct http_request *r, const char *word)
{
    struct bytes query = r->query;

    while (query.len > 0) {
        struct bytes part = bytes_cut(&query, '&');
        const struct bytes whole = part, name = bytes_cut(&part, '=');
        if (is_word(whole, word) || is_word(name, word)) return true;
    }
    return false;
}

struct bytes http_raw_value(const struct http_request *r, const char *name)
{
    struct bytes query = r->query;

    while (query.len > 0) {
        struct bytes part = bytes_cut(&query, '&');
        if (is_word(bytes_cut(&part, '='), name)) return part;
    }
    return (struct bytes){ 0 };
}

/* A percent sign that does not begin an escape is literal. */
void http_value(const struct http_request *r, const char *name, struct buf *out)
{
    const struct bytes raw = http_raw_value(r, name);

    for (size_t i = 0; i < raw.len; i++) {
        const bool escape = raw.ptr[i] == '%' && i + 2 < raw.len &&
                            hex_digit(raw.ptr[i + 1]) >= 0 &&
                            hex_digit(raw.ptr[i + 2]) >= 0;
        if (escape) {
            buf_put_u8(out, (uint8_t) (hex_digit(raw.ptr[i + 1]) * 16 +
                                       hex_digit(raw.ptr[i + 2])));
            i += 2;
        } else {
            buf_put_u8(out, raw.ptr[i] == '+' ? ' ' : raw.ptr[i]);
        }
    }
}

struct bytes http_secret(const struct http_request *r,
                         uint8_t decoded[HTTP_SECRET_BYTES_MAX])
{
    struct bytes rest = r->authorization;
    size_t len;

    if (rest.ptr == NULL) return rest;
    const struct bytes scheme = bytes_cut(&rest, ' '), token = trim(rest);

    if (token.len > 0 && is_word(scheme, "bearer")) return token;
    if (!is_word(scheme, "basic") || token.len / 4 * 3 > HTTP_SECRET_BYTES_MAX ||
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
    char text[512];

    const int len = snprintf(text, sizeof text,
                             "HTTP/1.1 %d %s\r\n"
                             "Content-Type: %s\r\n"
                             "Content-Length: %zu\r\n"
                             "Cache-Control: no-store\r\n"
                             "X-Content-Type-Options: nosniff\r\n"
                             "%s",
                             reply->status, http_status_text(reply->status), reply->type,
                             reply->body.len, last ? "Connection: close\r\n" : "");
    buf_put(out, text, (size_t) len);
    if (reply->status == 401)
        buf_put_text(out, "WWW-Authenticate: Bearer realm=\"Tidelock\"\r\n");
    buf_put_bytes_raw(out, bytes_str(reply->headers));
    buf_put_bytes_raw(out, BYTES_LIT("\r\n"));
    if (!head) buf_put_bytes_raw(out, buf_bytes(&reply->body));
}
