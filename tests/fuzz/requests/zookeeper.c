/* zookeeper.c -- generates requests of ZooKeeper's protocol from its operation table. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/jute/ops.h"
#include "core/server/clients/zookeeper/conn_state.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/client.h"
#include "tests/fuzz/requests/values.h"

static const struct operation {
    const char *name;
    int32_t type;
    const char *fields;
} OPERATIONS[] = {
#define X(name, type, fields) { #name, type, fields },
    JUTE_OPS(X)
#undef X
};

static const char *const SCHEMES[][2] = {
    { "world", "anyone" },
    { "auth", "" },
    { "digest", "ann:7RJfAeIvrl4zdj6sS2fXrQHDvHM=" }, /* the password is "secret" */
    { "ip", "127.0.0.1/8" },
    { "x509", CERT_ANN },
    { "sasl", "ann" },
};

static const struct operation *operation_of(int32_t type)
{
    const struct operation *op = OPERATIONS;

    while (op->type != type) op++;
    return op;
}

static void put_list(struct buf *out, uint32_t limit,
                     void (*put)(struct buf *, const void *))
{
    uint32_t count;
    const struct bytes list = value_list(limit, put, NULL, &count);

    jute_put_int(out, (int32_t) count);
    buf_put_bytes_raw(out, list);
}

static void put_acl_entry(struct buf *out, const void *unused)
{
    const char *const *scheme = CHOOSE_IN(SCHEMES);

    (void) unused;
    jute_put_int(out, 31 - (int32_t) choose(34));
    jute_put_bytes(out, bytes_str(scheme[0]));
    jute_put_bytes(out, one_in(8) ? value_data() : bytes_str(scheme[1]));
}

/* Only the size of a message limits an ACL and the lists of other operations. */
static uint32_t list_limit(uint32_t usual)
{
    return value_amplifier != NULL ? REQUEST_BYTES_MAX / 16 : usual;
}

static void put_acl(struct buf *out)
{
    if (one_in(value_amplifier != NULL ? 2 : 3)) {
        put_list(out, list_limit(100), put_acl_entry);
        return;
    }
    jute_put_int(out, 1);
    jute_put_int(out, 31);
    jute_put_bytes(out, bytes_str(SCHEMES[0][0]));
    jute_put_bytes(out, bytes_str(SCHEMES[0][1]));
}

static void put_path(struct buf *out, const void *unused)
{
    (void) unused;
    jute_put_bytes(out, value_path());
}

static void put_fields(struct buf *out, const struct operation *op)
{
    const bool has_version = op->type == JUTE_DELETE || op->fields[0] == 'q';

    for (const char *field = op->fields; *field != '\0'; field++) {
        const bool may_be_null = strchr("qsd", *field) != NULL;

        if (may_be_null && one_in(32)) jute_put_bytes(out, (struct bytes){ 0 });
        else if (strchr("pqs", *field) != NULL) jute_put_bytes(out, value_path());
        else if (*field == 'd') jute_put_bytes(out, value_data());
        else if (*field == 'a') put_acl(out);
        else if (*field == 'v') put_list(out, list_limit(WATCH_MANY_MAX), put_path);
        else if (*field == 'w') jute_put_bool(out, one_in(2));
        else if (*field == 'l') jute_put_long(out, value_integer());
        else if (one_in(6)) jute_put_int(out, (int32_t) value_integer());
        else jute_put_int(out, has_version ? -1 : (int32_t) choose(10) % 7);
    }
}

static void put_multi_op(struct buf *out, const void *reads)
{
    static const int32_t write_types[] = { JUTE_CREATE,     JUTE_CREATE2,
                                           JUTE_DELETE,     JUTE_CREATE_CONTAINER,
                                           JUTE_CREATE_TTL, JUTE_CHECK,
                                           JUTE_SET_DATA };
    static const int32_t read_types[] = { JUTE_GET_DATA, JUTE_GET_CHILDREN };
    int32_t type = *(const bool *) reads ? CHOOSE_IN(read_types) : CHOOSE_IN(write_types);

    if (one_in(32)) type = CHOOSE_IN(OPERATIONS).type;
    jute_put_head(out, type, false, -1);
    put_fields(out, operation_of(type));
}

static void put_multi(struct buf *out, bool reads)
{
    const uint32_t limit = value_amplifier != NULL ? 16 * MULTI_OPS_MAX - 1 : MULTI_OPS_MAX;
    uint32_t count;

    buf_put_bytes_raw(out, value_list(limit, put_multi_op, &reads, &count));
    jute_put_head(out, -1, true, -1);
}

static void put_auth(struct buf *out)
{
    jute_put_int(out, 0);
    jute_put_bytes(out, bytes_str(one_in(4) ? CHOOSE_IN(SCHEMES)[0] : "digest"));
    jute_put_bytes(out, value_amplifier != NULL || one_in(4) ? value_data()
                                                             : BYTES_LIT("ann:secret"));
}

static void send_message(struct client *c, const char *name, struct buf *body)
{
    struct buf message = { 0 };

    if (trace_messages) {
        fprintf(stderr, "%10.3f ms -> %zu bytes: ZooKeeper %s\n",
                (double) cluster_now_us() / 1000, body->len, name);
    }
    c->last_request = name;
    jute_put_bytes(&message, buf_bytes(body));
    client_send(c, buf_bytes(&message));
    buf_fini(&message);
    buf_fini(body);
}

void zookeeper_send_generated(struct client *c, int32_t type)
{
    const struct operation *op = operation_of(type);
    struct buf body = { 0 };

    jute_put_int(&body, (int32_t) c->sent);
    jute_put_int(&body, op->type);
    if (op->type == JUTE_MULTI || op->type == JUTE_MULTI_READ)
        put_multi(&body, op->type == JUTE_MULTI_READ);
    else if (op->type == JUTE_AUTH) put_auth(&body);
    else put_fields(&body, op);
    send_message(c, op->name, &body);
}

static void send_any(struct client *c)
{
    static const int32_t frequent[] = { JUTE_CREATE, JUTE_CREATE, JUTE_MULTI,
                                        JUTE_SET_ACL };

    zookeeper_send_generated(c,
                             one_in(3) ? CHOOSE_IN(frequent) : CHOOSE_IN(OPERATIONS).type);
}

static void greet(struct client *c, bool plainly)
{
    static const char *const commands[] = {
        "ruok", "srvr", "stat", "mntr", "conf", "cons",
        "envi", "isro", "wchs", "dump", "dirs", "srst"
    };
    struct buf body = { 0 };

    if (!plainly && one_in(3)) {
        client_send(c, bytes_str(CHOOSE_IN(commands)));
        return;
    }
    jute_put_int(&body, 0);
    jute_put_long(&body, plainly ? 0 : value_integer());
    jute_put_int(&body, plainly ? 10000 : (int32_t) value_integer());
    jute_put_long(&body, (int64_t) c->session);
    jute_put_bytes(&body, !plainly && one_in(4) ? value_data()
                                                : bytes_of(c->secret, sizeof c->secret));
    if (plainly || one_in(2)) jute_put_bool(&body, false);
    send_message(c, "connect", &body);
    cluster_run(2 * RESPONSE_US);
}

static void use_greeting(struct client *c, struct reader *r)
{
    (void) jute_long(r); /* protocol version and timeout */
    const uint64_t session = (uint64_t) jute_long(r);
    const struct bytes secret = jute_bytes(r);

    CHECK(!r->bad && secret.len == sizeof c->secret);
    memcpy(c->secret, secret.ptr, secret.len);
    c->session = session;
    c->seq = 0;
    c->greeted = true;
}

static size_t receive(struct client *c, struct bytes in)
{
    enum { REPLY_HEAD_BYTES = 16 };
    struct reader all = reader_of(in);
    const struct bytes message = jute_bytes(&all);
    struct reader r = reader_of(message);

    if (all.bad) return 0; /* also for the text that a four-letter command returns */
    CHECK(message.len >= REPLY_HEAD_BYTES);
    if (!c->greeted) use_greeting(c, &r);
    return 4 + message.len;
}

static void pad(struct buf *message, size_t len)
{
    damage_fill(message, len);
    put_u32(message->ptr, __builtin_bswap32((uint32_t) len - 4));
}

const struct protocol ZOOKEEPER_GENERATOR = { &ZOOKEEPER_PROTOCOL,
                                              greet,
                                              send_any,
                                              receive,
                                              { 4 + 4096, 4 + ZK_MESSAGE_BYTES_MAX },
                                              11,
                                              pad };
