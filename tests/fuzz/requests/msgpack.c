/* msgpack.c -- generates requests of the native protocol from the method table. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/jute/jute.h"
#include "core/jute/stored_acl.h"
#include "core/machine/script.h"
#include "core/rpc/spec.h"
#include "core/server/clients/msgpack/protocol.h"
#include "core/session/session.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/client.h"
#include "tests/fuzz/requests/recipes.h"
#include "tests/fuzz/requests/values.h"

/* The low bits of a message id identify the operation: a method, or METHOD_COUNT plus the
 * number of a recipe function. */
enum { OPERATIONS_MAX = 512, TRACED_BYTES = 400 };

static bool succeeded[OPERATIONS_MAX];

static bool is(struct bytes name, const char *text)
{
    return bytes_equal(name, bytes_str(text));
}

static void trace_message(const char *direction, struct bytes message)
{
    msgpack_unpacked m;
    char text[TRACED_BYTES] = "";

    if (!trace_messages) return;
    msgpack_unpacked_init(&m);
    if (msgpack_unpack_next(&m, (const char *) message.ptr, message.len, NULL) > 0)
        (void) msgpack_object_print_buffer(text, sizeof text - 1, m.data);
    msgpack_unpacked_destroy(&m);
    fprintf(stderr, "%10.3f ms %s %zu bytes: %s\n", (double) cluster_now_us() / 1000,
            direction, message.len, text);
}

static void send_request(struct client *c, enum method method, uint32_t operation,
                         struct buf *params)
{
    struct buf message = { 0 };

    rpc_request_begin(&message, c->sent * OPERATIONS_MAX + operation, method);
    buf_put_bytes_raw(&message, buf_bytes(params));
    trace_message("->", buf_bytes(&message));
    c->last_request = rpc_method_name(method);
    client_send(c, buf_bytes(&message));
    buf_fini(&message);
    buf_fini(params);
}

void msgpack_send(struct client *c, enum method method, struct buf *params)
{
    send_request(c, method, method, params);
}

/* --- lists --- */

static void pack_some_options(struct buf *out, const char *const names[], size_t count)
{
    const uint32_t given = choose(3);

    pack_map(out, given);
    for (uint32_t i = 0; i < given; i++) {
        const char *name = names[choose(count)];

        pack_cstr(out, name);
        if (strstr(name, "_ms") != NULL) pack_uint(out, value_number());
        else pack_bool(out, !one_in(4));
    }
}

static void pack_token(struct buf *out)
{
    if (!value_pack_remembered(out, BYTES_LIT("token"))) pack_uint(out, value_number());
}

static void pack_path(struct buf *out)
{
    if (one_in(2) && value_pack_remembered(out, BYTES_LIT("path"))) return;
    pack_str(out, value_path());
}

static void pack_multi_op(struct buf *out, const struct client *c)
{
    static const char *const options[] = { "ephemeral", "sequential", "parents",
                                           "container", "ttl_ms",     "linger_ms" };
    static const char *const ops[][2] = {
        { "create", "pdo" }, { "set", "pdv" },  { "delete", "pv" },     { "check", "pv" },
        { "absent", "p" },   { "guard", "pt" }, { "alive", "s" },       { "get", "p" },
        { "stat", "p" },     { "touch", "p" },  { "delete_tree", "p" }, { "copy", "pp" },
        { "put", "pd" },
    };
    const char *const *op = CHOOSE_IN(ops);

    pack_array(out, 1 + (uint32_t) strlen(op[1]));
    pack_cstr(out, op[0]);
    for (const char *part = op[1]; *part != '\0'; part++) {
        if (*part == 'p') pack_path(out);
        if (*part == 'd') pack_bin(out, value_data());
        if (*part == 'o') pack_some_options(out, options, COUNT_OF(options));
        if (*part == 'v') pack_int(out, one_in(4) ? value_integer() : -1);
        if (*part == 't') pack_token(out);
        if (*part == 's') pack_uint(out, one_in(4) ? value_number() : c->session);
    }
}

struct list_kind {
    const struct client *client;
    char type;
};

static void pack_element(struct buf *out, const void *kind)
{
    static const char *const options[] = { "data", "children", "recursive", "once",
                                           "value" };
    const struct client *c = ((const struct list_kind *) kind)->client;
    const char type = ((const struct list_kind *) kind)->type;

    if (type == 'n') {
        pack_uint(out, one_in(4) ? value_number() : c->seq - choose(4));
    } else if (type == 'o') {
        pack_multi_op(out, c);
    } else if (type == 'g') {
        pack_array(out, 2);
        pack_path(out);
        pack_token(out);
    } else {
        pack_array(out, 3);
        pack_uint(out, value_number());
        pack_path(out);
        pack_some_options(out, options, COUNT_OF(options));
    }
}

static void pack_list(struct buf *out, const struct client *c, char type)
{
    uint32_t count;
    const struct bytes list =
        value_list(type == 'w' ? WATCH_MANY_MAX : MULTI_OPS_MAX, pack_element,
                   &(struct list_kind){ c, type }, &count);

    /* The leader takes these two guards for a ZooKeeper write of an older release. */
    const bool imitates = type == 'o' && one_in(8);

    pack_array(out, count + (imitates ? 2 : 0));
    if (imitates) {
        pack_array(out, 2);
        pack_cstr(out, "alive");
        pack_uint(out, c->session);
        pack_array(out, 2);
        pack_cstr(out, "absent");
        pack_cstr(out, STORED_ACL_ROOT);
    }
    buf_put_bytes_raw(out, list);
}

/* --- values --- */

static bool pack_session_value(struct buf *out, const struct client *c,
                               const struct spec *spec, struct bytes name)
{
    const bool is_about_session = bytes_begin_with(spec->name, BYTES_LIT("session."));

    if (is(name, "session") || is(name, "alive") || (is(name, "id") && is_about_session))
        pack_uint(out, c->session);
    else if (is(name, "seq") || is(name, "through")) pack_uint(out, c->seq - choose(2));
    else if (is(name, "secret")) pack_bin(out, bytes_of(c->secret, sizeof c->secret));
    else return false;
    return true;
}

static void put_recipe_file(struct buf *out, const void *unused)
{
    (void) unused;
    pack_array(out, 2);
    pack_str(out, one_in(8) ? value_data() : recipes_word());
    pack_bin(out, one_in(4) ? value_data() : recipes_source());
}

static void pack_recipe_files(struct buf *out)
{
    uint32_t count;
    const struct bytes files = value_list(MULTI_OPS_MAX, put_recipe_file, NULL, &count);

    pack_array(out, count);
    buf_put_bytes_raw(out, files);
}

static void pack_value(struct buf *out, const struct client *c, const struct spec *spec,
                       const struct spec_value *v)
{
    const uint32_t source = choose(64);

    if (source < 48 && pack_session_value(out, c, spec, v->name)) return;
    if (source < 48 && (is(v->name, "since") || is(v->name, "at_least")) &&
        value_pack_remembered(out, BYTES_LIT("zxid")))
        return;
    if (source < 56 && v->type != 'p' && value_pack_remembered(out, v->name)) return;
    switch (source == 63 ? 'v' : v->type) {
    case 'p':
        pack_path(out);
        break;
    case 'd':
    case 'x':
        if (one_in(16)) pack_nil(out);
        else pack_bin(out, value_data());
        break;
    case 'u':
        pack_uint(out, value_number());
        break;
    case 'i':
        pack_int(out, value_integer());
        break;
    case 's':
        pack_str(out, value_text(v->name));
        break;
    case 'b':
        pack_bool(out, !one_in(4));
        break;
    case 'n':
    case 'o':
    case 'g':
    case 'w':
        pack_list(out, c, v->type);
        break;
    default:
        if (source < 60 && is(v->name, "files")) pack_recipe_files(out);
        else value_pack_any(out);
    }
}

/* --- options --- */

/* A rejected request may or may not use up its number. A real client infers which from the
 * error; this one reads the state, unless requests are still in flight. */
static uint64_t next_seq(struct client *c)
{
    struct session s;

    if (cluster_now_us() >= c->written_us + RESPONSE_US &&
        session_read(cluster_view(), c->session, &s))
        c->seq = s.last;
    c->written_us = cluster_now_us();
    return ++c->seq;
}

static uint32_t pack_session_options(struct buf *out, struct client *c)
{
    if (c->session == 0 || one_in(8)) return 0;
    const uint64_t seq = next_seq(c);
    const bool acknowledges = one_in(2);

    pack_cstr(out, "session");
    pack_uint(out, one_in(64) ? value_number() : c->session);
    pack_cstr(out, "seq");
    pack_uint(out, one_in(64) ? seq + (uint64_t) value_integer() : seq);
    if (!acknowledges) return 2;
    pack_cstr(out, "ack");
    pack_uint(out, one_in(16) ? value_number() : seq - 1 - (seq > 2 ? choose(3) : 0));
    return 3;
}

static uint32_t pack_consistency(struct buf *out)
{
    const bool is_bounded = one_in(2);

    pack_cstr(out, "consistency");
    pack_cstr(out, is_bounded ? "bounded" : "session");
    pack_cstr(out, is_bounded ? "max_lag_ms" : "at_least");
    pack_uint(out, value_number());
    return 2;
}

static bool is_wanted(const struct spec *spec, const struct spec_value *v)
{
    if (is(v->name, "parents")) return !one_in(3);
    if (is(v->name, "abandon") && value_amplifier != NULL) return false;
    /* Each of these is valid with one consistency level only. */
    if (is(v->name, "at_least") || is(v->name, "max_lag_ms")) return one_in(16);
    if (is(v->name, "guard") || is(v->name, "alive")) return one_in(16);
    return one_in(spec->count - spec->arguments_count > 3 ? 6 : 3);
}

static void pack_options(struct buf *out, struct client *c, const struct spec *spec)
{
    struct buf members = { 0 };
    uint32_t count = 0;

    for (unsigned i = spec->arguments_count; i < spec->count; i++) {
        const struct spec_value *v = &spec->at[i];

        if (is(v->name, "seq")) count += pack_session_options(&members, c);
        if (is(v->name, "session") || is(v->name, "seq") || is(v->name, "ack")) continue;
        if (!is_wanted(spec, v)) continue;
        if (is(v->name, "consistency") && one_in(2)) {
            count += pack_consistency(&members);
            continue;
        }
        pack_str(&members, v->name);
        pack_value(&members, c, spec, v);
        count++;
    }
    pack_map(out, count);
    buf_put_bytes_raw(out, value_keep(&members));
}

/* --- requests --- */

/* A long array header keeps the message from the decoder's fast path. */
static void send_with_unknown_name(struct client *c, uint32_t operation, struct buf *params)
{
    static const uint32_t lengths[] = { 0, 0, 1, 32, 300 };
    struct buf message = { 0 }, name = { 0 };

    for (uint32_t left = CHOOSE_IN(lengths); left > 0; left--) buf_put_u8(&name, 'x');
    pack_array(&message, 4);
    pack_uint(&message, 0);
    pack_uint(&message, one_in(2) ? METHOD_PING : c->sent * OPERATIONS_MAX + operation);
    pack_str(&message, buf_bytes(&name));
    buf_put_bytes_raw(&message, one_in(2) ? BYTES_LIT("\xdc\0\0") : buf_bytes(params));
    trace_message("->", buf_bytes(&message));
    client_send(c, buf_bytes(&message));
    buf_fini(&message);
    buf_fini(&name);
    buf_fini(params);
}

void msgpack_send_generated(struct client *c, enum method method)
{
    const struct spec *spec = spec_of(method);
    const bool has_options = spec->count > spec->arguments_count;
    const bool is_call = spec->arguments_count == 2 && is(spec->at[0].name, "function");
    uint32_t operation = method;
    struct buf params = { 0 };

    pack_array(&params, spec->arguments_count + has_options);
    if (is_call && !one_in(32)) {
        const uint32_t function = recipes_choose();

        if (method == METHOD_CALL) operation = METHOD_COUNT + function;
        recipes_pack_call(&params, function);
    } else {
        for (unsigned i = 0; i < spec->arguments_count; i++)
            pack_value(&params, c, spec, &spec->at[i]);
    }
    if (has_options) pack_options(&params, c, spec);
    if (one_in(64)) send_with_unknown_name(c, operation, &params);
    else send_request(c, method, operation, &params);
}

static void send_node(struct client *c, enum method method, struct bytes path,
                      struct bytes data)
{
    struct buf params = { 0 };

    pack_array(&params, method == METHOD_CREATE ? 3 : 2);
    pack_str(&params, path);
    pack_bin(&params, data);
    if (method == METHOD_CREATE) {
        pack_map(&params, 1);
        pack_cstr(&params, "parents");
        pack_bool(&params, true);
    }
    msgpack_send(c, method, &params);
}

static void send_recipe(struct client *c, enum method method, struct bytes name,
                        struct bytes source)
{
    struct buf path = { 0 };

    buf_put_text(&path, SCRIPT_DIRECTORY "/");
    buf_put_bytes_raw(&path, name);
    send_node(c, method, value_keep(&path), source);
}

/* No deployment checks a node further down, so only `tx:call` can keep it from running. */
static void send_nested_recipe(struct client *c)
{
    struct buf name = { 0 }, params = { 0 };

    buf_put_text(&name, "x/");
    for (uint64_t i = value_near_limit(PATH_BYTES_MAX / 2); i > 0; i--)
        buf_put_u8(&name, 'x');
    send_recipe(c, METHOD_CREATE, buf_bytes(&name), recipes_source());
    buf_put_text(&name, ".run");
    pack_array(&params, 2);
    pack_cstr(&params, "probe.run");
    pack_map(&params, 2);
    pack_cstr(&params, "times");
    pack_uint(&params, 1);
    pack_cstr(&params, "instructions");
    pack_array(&params, 1);
    pack_array(&params, 2);
    pack_cstr(&params, "call");
    pack_str(&params, value_keep(&name));
    msgpack_send(c, METHOD_CALL, &params);
}

static void send_any_recipe(struct client *c)
{
    static const char *const names[] = { "triggers", "triggers", "probe", "lock" };
    const struct bytes name = one_in(4) ? value_data() : bytes_str(CHOOSE_IN(names));
    const struct bytes source = recipes_source();

    send_recipe(c, one_in(2) ? METHOD_CREATE : METHOD_SET, name, source);
    if (one_in(4)) send_nested_recipe(c);
}

/* A lease needs a recursive watch in an enabled subtree, which random arguments rarely set up. */
static void send_lease(struct client *c)
{
    const struct bytes path = one_in(2) ? BYTES_LIT("/a") : value_path();
    const uint64_t watch = value_number();
    struct buf params = { 0 };

    if (one_in(2)) {
        pack_array(&params, 1);
        pack_str(&params, path);
        msgpack_send(c, METHOD_MIRROR_ENABLE, &params);
    }
    pack_array(&params, 3);
    pack_str(&params, path);
    pack_uint(&params, watch);
    pack_map(&params, 1);
    pack_cstr(&params, "recursive");
    pack_bool(&params, true);
    msgpack_send(c, METHOD_WATCH, &params);
    cluster_run(RESPONSE_US);
    pack_array(&params, 1);
    pack_uint(&params, watch);
    msgpack_send(c, METHOD_MIRROR_LEASE, &params);
}

static void send_any(struct client *c)
{
    static const enum method frequent[] = {
        METHOD_CALL,        METHOD_CALL,        METHOD_CALL,        METHOD_CALL,
        METHOD_CALL,        METHOD_CALL,        METHOD_CALL,        METHOD_CALL,
        METHOD_QUERY,       METHOD_CREATE,      METHOD_CREATE,      METHOD_SET,
        METHOD_SET,         METHOD_MULTI,       METHOD_WATCH,       METHOD_DELETE_TREE,
        METHOD_CALL_CANCEL, METHOD_GRANT_WATCH, METHOD_SESSION_ACK, METHOD_MIRROR_LEASE
    };
    const enum method method =
        one_in(3) ? (enum method)(1 + choose(METHOD_COUNT - 1)) : CHOOSE_IN(frequent);

    values_pick_result();
    if (method == METHOD_SET && one_in(4)) send_any_recipe(c);
    else if (method == METHOD_MIRROR_LEASE && !one_in(4)) send_lease(c);
    else msgpack_send_generated(c, method);
}

static void send_and_wait(struct client *c, enum method method, struct buf *params)
{
    msgpack_send(c, method, params);
    cluster_run(RESPONSE_US);
}

static void greet(struct client *c, bool plainly)
{
    struct buf params = { 0 };

    if (plainly) {
        pack_array(&params, 1);
        pack_uint(&params, RPC_PROTO_MAX);
        msgpack_send(c, METHOD_HELLO, &params);
    } else {
        values_pick_result();
        msgpack_send_generated(c, METHOD_HELLO);
    }
    pack_array(&params, c->session == 0 ? 0 : 2);
    if (c->session != 0) {
        pack_uint(&params, c->session);
        pack_bin(&params, bytes_of(c->secret, sizeof c->secret));
    }
    send_and_wait(c, c->session == 0 ? METHOD_SESSION_OPEN : METHOD_SESSION_ATTACH,
                  &params);
}

/* --- responses --- */

static void use_result(struct client *c, uint32_t operation, const msgpack_object *result)
{
    const msgpack_object *value = rpc_member(result, "value");
    const struct bytes secret = rpc_bytes(rpc_member(result, "secret"));

    succeeded[operation] = true;
    if (operation >= METHOD_COUNT) succeeded[METHOD_CALL] = true;
    if (operation != METHOD_HELLO) values_remember(value != NULL ? value : result);
    if (operation != METHOD_SESSION_OPEN) return;
    CHECK(secret.len == sizeof c->secret);
    memcpy(c->secret, secret.ptr, secret.len);
    c->session = rpc_uint(rpc_member(result, "id"), 0);
    c->seq = 0;
}

/* After these errors, nearly every further request would fail in the same way. */
static void use_error(struct client *c, const msgpack_object *error)
{
    const int64_t code = rpc_int(rpc_member(error, "code"), 0);

    if (code == ERR_NO_HELLO || code == ERR_NOT_ATTACHED) c->needs_reset = true;
}

/* Whatever the request was, the server must send valid messages. */
/* Many MessagePack libraries reject a whole message if one str is not UTF-8. */
static void check_text(const msgpack_object *o)
{
    if (o->type == MSGPACK_OBJECT_STR)
        CHECK(utf8_is_text(bytes_of(o->via.str.ptr, o->via.str.size)));
    for (uint32_t i = 0; o->type == MSGPACK_OBJECT_ARRAY && i < o->via.array.size; i++)
        check_text(&o->via.array.ptr[i]);
    for (uint32_t i = 0; o->type == MSGPACK_OBJECT_MAP && i < o->via.map.size; i++) {
        check_text(&o->via.map.ptr[i].key);
        check_text(&o->via.map.ptr[i].val);
    }
}

static size_t receive(struct client *c, struct bytes in)
{
    struct rpc_scan scan;
    struct rpc_message m;
    msgpack_zone zone;
    size_t len = 0;

    rpc_scan_init(&scan);
    const enum rpc_scan_verdict verdict = rpc_scan(&scan, in, SIZE_MAX, &len);

    if (verdict == RPC_SCAN_MORE) return 0;
    trace_message("<-", in);
    CHECK(verdict == RPC_SCAN_WHOLE);
    CHECK(msgpack_zone_init(&zone, 1024));
    CHECK(rpc_decode(bytes_of(in.ptr, len), &zone, &m) == 0);
    if (m.type == 1) check_text(m.error->type != MSGPACK_OBJECT_NIL ? m.error : m.result);
    if (m.type == 1 && !c->is_garbled) {
        if (m.error->type != MSGPACK_OBJECT_NIL) use_error(c, m.error);
        else use_result(c, m.msgid % OPERATIONS_MAX, m.result);
    }
    msgpack_zone_destroy(&zone);
    return len;
}

/* Replaces the last value with a long str, bin or array. */
static void pad(struct buf *message, size_t len)
{
    static const uint8_t formats[] = { 0xdb, 0xc6, 0xdd, 0xdd };
    struct rpc_scan scan;
    size_t whole_len;

    rpc_scan_init(&scan);
    (void) rpc_scan(&scan, bytes_of(message->ptr, message->len - 1), SIZE_MAX, &whole_len);
    message->len = scan.at < message->len ? scan.at : scan.last;
    buf_put_u8(message, CHOOSE_IN(formats));
    jute_put_int(message, (int32_t) (len - message->len - 4));
    damage_fill(message, len);
}

const struct protocol MSGPACK_GENERATOR = { &MSGPACK_PROTOCOL,
                                            greet,
                                            send_any,
                                            receive,
                                            { RPC_HELLO_BYTES_MAX, RPC_BYTES_MAX },
                                            1,
                                            pad };

void msgpack_print_gaps(void)
{
    fprintf(stderr, "never succeeded:");
    for (uint32_t i = 1; i < METHOD_COUNT + recipes_count(); i++) {
        if (succeeded[i]) continue;
        fprintf(stderr, " %s",
                i < METHOD_COUNT ? rpc_method_name((enum method) i)
                                 : recipes_label(i - METHOD_COUNT));
    }
    fprintf(stderr, "\n");
}

/* --- preparation --- */

static void send_texts(struct client *c, enum method method, const char *first,
                       const char *second, const char *option, const char *value)
{
    struct buf params = { 0 };

    pack_array(&params, 2);
    pack_cstr(&params, first);
    if (option == NULL) {
        pack_cstr(&params, second);
    } else {
        pack_map(&params, 1);
        pack_cstr(&params, option);
        pack_cstr(&params, value);
    }
    send_and_wait(c, method, &params);
}

static void put_recipe(struct client *c, const struct recipe_shipped *recipe)
{
    send_recipe(c, METHOD_CREATE, bytes_str(recipe->name),
                bytes_of(recipe->source, recipe->len));
    cluster_run(RESPONSE_US);
}

void msgpack_prepare(struct client *admin, bool users)
{
    client_connect(admin, true);
    put_recipe(admin, &PROBE_RECIPES[PROBE_PROBE]);
    if (one_in(2)) send_node(admin, METHOD_CREATE, BYTES_LIT("/a/b"), BYTES_LIT("1"));
    if (one_in(4)) put_recipe(admin, &PROBE_RECIPES[PROBE_TRIGGERS]);
    if (!users) return;
    send_texts(admin, METHOD_USER_ADD, "ann", NULL, "cert", CERT_ANN);
    send_texts(admin, METHOD_USER_ADD, "bob", NULL, "cert", CERT_BOB);
    send_texts(admin, METHOD_USER_ALLOW, "ann", "read,create,write,delete /", NULL, NULL);
    send_texts(admin, METHOD_USER_ALLOW, "bob", "lock,election,queue,probe /a", NULL, NULL);
    send_texts(admin, METHOD_USER_ALLOW, "bob", "read /b", NULL, NULL);
}
