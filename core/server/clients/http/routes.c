#include "core/server/clients/http/routes.h"

#include <stdio.h>
#include <strings.h>

#include "core/base/utf8.h"
#include "core/server/clients/http/handlers.h"
#include "core/server/clients/http/writes.h"

const struct http_param HTTP_PARAM_TABLE[PARAM_COUNT] = {
#define P(id, name, type, summary) { name, type, summary },
    HTTP_PARAMS(P)
#undef P
};

#define P(id) (1u << PARAM_##id)
/* clang-format off */
const struct http_route HTTP_ROUTES[] = {
    { "GET", "/v1/nodes/{path}", "getNode",
      P(STAT) | P(CHILDREN) | P(RECURSIVE) | P(CONSISTENCY) | P(IF_NONE_MATCH), HTTP_BODY_NONE,
      route_get_node, "Returns a node's raw value, or a listing of one moment." },
    { "PUT", "/v1/nodes/{path}", "putNode",
      P(TTL) | P(IF_MATCH) | P(IF_NONE_MATCH) | P(LEASE) | P(KEY), HTTP_BODY_RAW,
      route_put_node, "Creates a node with its missing ancestors, or replaces its value." },
    { "DELETE", "/v1/nodes/{path}", "deleteNode",
      P(RECURSIVE) | P(IF_MATCH) | P(LEASE) | P(KEY), HTTP_BODY_NONE,
      route_delete_node, "Deletes a node or a subtree." },
    { "POST", "/v1/transaction", "transact", P(LEASE) | P(KEY), HTTP_BODY_JSON,
      route_transact, "Applies a list of operations atomically." },
    { "POST", "/v1/call/{function}", "call",
      P(TTL) | P(WAIT) | P(POLL) | P(LEASE) | P(KEY), HTTP_BODY_JSON,
      route_call, "Calls a recipe function. A grant is returned as a lease." },
    { "POST", "/v1/query/{function}", "query", P(CONSISTENCY), HTTP_BODY_JSON,
      route_query, "Runs a recipe function that only reads." },
    { "POST", "/v1/locks/{path}", "acquireLock",
      P(TTL) | P(WAIT) | P(POLL) | P(DELAY) | P(LABEL) | P(KEY), HTTP_BODY_NONE,
      route_acquire_lock, "Acquires a lock, and returns a lease and a fencing token." },
    { "GET", "/v1/locks/{path}", "getLock", 0, HTTP_BODY_NONE,
      route_get_lock, "Returns the state of a lock." },
    { "POST", "/v1/leases/{lease}/renew", "renewLease", 0, HTTP_BODY_NONE,
      route_renew_lease, "Restarts a lease's time to live." },
    { "DELETE", "/v1/leases/{lease}", "releaseLease", 0, HTTP_BODY_NONE,
      route_release_lease, "Releases a lease and its grants." },
    { "GET", "/v1/watch", "watch",
      P(PATH) | P(RECURSIVE) | P(CHILDREN) | P(CURSOR) | P(WAIT) | P(LAST_EVENT), HTTP_BODY_NONE,
      route_watch, "Returns the changes after a cursor, by long poll or as server-sent events." },
    { "GET", "/v1/history/{path}", "history", P(RECURSIVE) | P(LIMIT) | P(CURSOR), HTTP_BODY_NONE,
      route_history, "Lists the recorded changes of a node, the newest first." },
    { "GET", "/v1/openapi.json", "openapi", 0, HTTP_BODY_NONE,
      route_openapi, "Describes these routes, and the recipe functions that the caller may call." },
};
/* clang-format on */
#undef P
const size_t HTTP_ROUTES_COUNT = sizeof HTTP_ROUTES / sizeof HTTP_ROUTES[0];

/* --- the route --- */

static bool matches(const struct http_route *route, struct bytes path,
                    struct bytes *variable)
{
    struct bytes suffix = bytes_str(route->path);
    const struct bytes prefix = bytes_cut(&suffix, '{');

    *variable = BYTES_LIT("");
    if (suffix.len == 0) return bytes_equal(path, prefix);
    (void) bytes_cut(&suffix, '}');
    if (path.len < prefix.len + suffix.len || !bytes_begin_with(path, prefix)) return false;
    *variable = bytes_of(path.ptr + prefix.len, path.len - prefix.len - suffix.len);
    return bytes_equal(bytes_of(variable->ptr + variable->len, suffix.len), suffix);
}

static const struct http_route *find_route(struct exchange *x, const struct http_request *r,
                                           struct bytes *variable)
{
    const struct bytes method = r->head ? BYTES_LIT("GET") : r->method;
    char allowed[64] = "";

    for (const struct http_route *at = HTTP_ROUTES; at < HTTP_ROUTES + HTTP_ROUTES_COUNT;
         at++) {
        const size_t len = strlen(allowed);

        if (!matches(at, r->path, variable)) continue;
        if (bytes_equal(method, bytes_str(at->method))) return at;
        snprintf(allowed + len, sizeof allowed - len, "%s%s", len > 0 ? ", " : "",
                 at->method);
    }
    if (allowed[0] != '\0') exchange_add_header(x, "Allow: %s", allowed);
    problem_send(x, allowed[0] != '\0' ? 405 : 404, ERR_UNKNOWN_METHOD,
                 "no route has this method and path: see /v1/openapi.json");
    return NULL;
}

/* --- parameters --- */

bool routes_read_number(struct bytes text, uint64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9' ||
            __builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, text.ptr[i] - '0', number))
            return false;
    }
    return text.len > 0;
}

static bool read_duration(struct bytes text, uint64_t *ms)
{
    static const struct {
        const char *name;
        uint32_t ms;
    } units[] = {
        { "ms", 1 }, { "s", 1000 }, { "m", 60000 }, { "h", 3600000 }, { "d", 86400000 }
    };

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        const size_t len = strlen(units[i].name);

        if (text.len > len && memcmp(text.ptr + text.len - len, units[i].name, len) == 0)
            return routes_read_number(bytes_of(text.ptr, text.len - len), ms) &&
                   !__builtin_mul_overflow(*ms, units[i].ms, ms);
    }
    return routes_read_number(text, ms) && *ms == 0;
}

/* Returns what is wrong with the value, or NULL. */
static const char *store(struct exchange *x, enum http_param_id id, struct bytes value)
{
    x->params[id] = value;
    switch (HTTP_PARAM_TABLE[id].type) {
    case HTTP_FLAG:
        if (http_is_word(value, "false")) x->params[id] = (struct bytes){ 0 };
        else if (value.len > 0 && !http_is_word(value, "true"))
            return "must be true or false";
        return NULL;
    case HTTP_NUMBER:
        return routes_read_number(value, &x->numbers[id]) ? NULL : "must be a whole number";
    case HTTP_DURATION:
        return read_duration(value, &x->numbers[id])
                   ? NULL
                   : "must be a whole number with a unit, such as 500ms, 30s, 5m, 2h or 1d";
    case HTTP_TEXTS:
        buf_put_bytes(&x->watch.paths, value);
        break;
    case HTTP_TEXT:
    case HTTP_HEADER:
        break;
    }
    return value.len > 0 ? NULL : "is empty";
}

static enum http_param_id find_param(struct bytes name, bool is_header)
{
    enum http_param_id id = 0;

    while (id < PARAM_COUNT && ((HTTP_PARAM_TABLE[id].type == HTTP_HEADER) != is_header ||
                                !http_is_word(name, HTTP_PARAM_TABLE[id].name)))
        id++;
    return id;
}

/* `text` has room for the whole head, so earlier values do not move. Null: a bad escape. */
static struct bytes decode(struct exchange *x, struct bytes raw, bool is_query)
{
    const size_t start = x->text.len;

    if (!http_decode(raw, is_query, &x->text)) return (struct bytes){ 0 };
    return bytes_of(x->text.ptr + start, x->text.len - start);
}

static struct bytes copy(struct exchange *x, struct bytes raw)
{
    buf_put_bytes_raw(&x->text, raw);
    return bytes_of(x->text.ptr + x->text.len - raw.len, raw.len);
}

static bool take_param(struct exchange *x, struct bytes name, struct bytes value,
                       bool is_header, uint32_t *seen)
{
    const enum http_param_id id = find_param(name, is_header);
    const char *wrong;
    char why[200];

    if ((x->route->params >> id & 1) == 0) wrong = "does not apply to this route";
    else if ((*seen >> id & 1) != 0 && HTTP_PARAM_TABLE[id].type != HTTP_TEXTS)
        wrong = "is given twice";
    else wrong = value.ptr == NULL ? "has a bad percent escape" : store(x, id, value);
    *seen |= 1u << id;
    if (wrong == NULL) return true;
    name = utf8_head(name, 60);
    snprintf(why, sizeof why, "the %s `%.*s` %s", is_header ? "header" : "parameter",
             (int) name.len, (const char *) name.ptr, wrong);
    problem_send(x, 400, ERR_BAD_OPTION, why);
    return false;
}

/* Ignoring one of these headers would drop a condition, or store an encoded value. */
static bool must_apply(struct bytes name)
{
    return (name.len > 9 && strncasecmp((const char *) name.ptr, "tidelock-", 9) == 0) ||
           http_is_word(name, "if-unmodified-since") ||
           http_is_word(name, "content-encoding") || http_is_word(name, "content-range") ||
           find_param(name, true) != PARAM_COUNT;
}

static bool take_params(struct exchange *x, const struct http_request *r)
{
    struct bytes query = r->query, fields = r->fields, name, value;
    uint32_t seen = 0;

    while (query.len > 0) {
        value = bytes_cut(&query, '&');
        if (value.len == 0) continue;
        name = bytes_cut(&value, '=');
        if (!take_param(x, name, decode(x, value, true), false, &seen)) return false;
    }
    while (http_field_next(&fields, &name, &value)) {
        if (http_is_word(name, "accept") && x->route->start == route_watch)
            x->watch.wants_stream =
                memmem(value.ptr, value.len, "text/event-stream", 17) != NULL;
        if (must_apply(name) && !take_param(x, name, copy(x, value), true, &seen))
            return false;
    }
    return true;
}

void routes_start(struct exchange *x, const struct http_request *r)
{
    struct bytes variable;

    x->route = find_route(x, r, &variable);
    if (x->route == NULL) return;
    buf_reserve(&x->text, x->head_len);
    buf_put_u8(&x->text, '/');
    const bool is_decoded = decode(x, variable, false).ptr != NULL;

    x->variable = buf_bytes(&x->text);
    if (!is_decoded) {
        problem_send(x, 400, ERR_BAD_PATH, "the path has a bad percent escape");
    } else if (x->body.len > 0 && x->route->body == HTTP_BODY_NONE) {
        problem_bad_request(x, "this route takes no body: put its parameters in the URL");
    } else if (take_params(x, r) && write_take_key(x)) {
        x->route->start(x);
    }
}
