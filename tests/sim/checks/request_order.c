#include "tests/sim/checks/request_order.h"

#include <msgpack.h>
#include <string.h>

#include "core/rpc/rpc.h"

void request_order_begin(struct request_order *t)
{
    t->count = 0;
    buf_clear(&t->in);
}

void request_order_fini(struct request_order *t)
{
    buf_fini(&t->in);
}

static bool is_one_of(const msgpack_object *method, const char *const names[])
{
    if (method->type != MSGPACK_OBJECT_STR) return false;
    for (size_t i = 0; names[i] != NULL; i++) {
        if (method->via.str.size == strlen(names[i]) &&
            memcmp(method->via.str.ptr, names[i], method->via.str.size) == 0) {
            return true;
        }
    }
    return false;
}

/* Such a request changes nothing. It can only return the result of an earlier copy, so the
 * server lets it pass other requests. */
static bool abandons(const msgpack_object *m)
{
    const msgpack_object_array *params = &m->via.array.ptr[3].via.array;

    return params->size > 0 &&
           rpc_is_true(rpc_member(&params->ptr[params->size - 1], "abandon"));
}

static void request_sent(struct request_order *t, const msgpack_object *m)
{
    static const char *const reads[] = { "get", "stat", "children", NULL };
    static const char *const writes[] = { "set", "create", "delete", "multi", NULL };
    const msgpack_object *method = &m->via.array.ptr[2];
    const bool is_read = is_one_of(method, reads);

    if (!is_read && (!is_one_of(method, writes) || abandons(m))) return;
    if (t->count == REQUEST_ORDER_MAX) return;
    t->asked[t->count++] = (struct turn){ (uint32_t) m->via.array.ptr[1].via.u64, is_read };
}

static void answer_came(struct request_order *t, struct world *w, uint32_t guest,
                        const msgpack_object *m)
{
    const uint32_t msgid = (uint32_t) m->via.array.ptr[1].via.u64;
    const bool good = m->via.array.ptr[2].type == MSGPACK_OBJECT_NIL;
    uint32_t at = 0;

    while (at < t->count && t->asked[at].msgid != msgid) at++;
    if (at == t->count) return;
    for (uint32_t i = 0; good && i < at; i++) {
        if (t->asked[i].reads == t->asked[at].reads) continue;
        broken(w, "guest %u: %s is answered before %s, which was asked earlier", guest,
               t->asked[at].reads ? "a read" : "a write",
               t->asked[i].reads ? "a read" : "a write");
    }
    t->count--;
    memmove(&t->asked[at], &t->asked[at + 1], (t->count - at) * sizeof t->asked[0]);
}

/* Parses the next message at *at. Returns false if it is incomplete. */
static bool next(struct bytes bytes, size_t *at, msgpack_unpacked *m)
{
    return msgpack_unpack_next(m, (const char *) bytes.ptr, bytes.len, at) ==
               MSGPACK_UNPACK_SUCCESS &&
           m->data.type == MSGPACK_OBJECT_ARRAY && m->data.via.array.size >= 3;
}

void request_order_sent(struct request_order *t, struct bytes messages)
{
    msgpack_unpacked m;

    msgpack_unpacked_init(&m);
    for (size_t at = 0; at < messages.len && next(messages, &at, &m);) {
        if (m.data.via.array.ptr[0].via.u64 == 0) request_sent(t, &m.data);
    }
    msgpack_unpacked_destroy(&m);
}

void request_order_received(struct request_order *t, struct world *w, uint32_t guest,
                            struct bytes bytes)
{
    msgpack_unpacked m;
    size_t at = 0, used = 0;

    buf_put_bytes_raw(&t->in, bytes);
    msgpack_unpacked_init(&m);
    while (used < t->in.len && next(buf_bytes(&t->in), &at, &m)) {
        used = at;
        if (m.data.via.array.ptr[0].via.u64 == 1) answer_came(t, w, guest, &m.data);
    }
    msgpack_unpacked_destroy(&m);
    buf_drop(&t->in, used);
}
