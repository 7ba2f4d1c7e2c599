#include "core/server/clients/msgpack/event_values.h"

#include "core/rpc/rpc.h"

static struct out_value **value_at(const struct event_values *v, size_t event)
{
    return (struct out_value **) (void *) v->values.ptr + event;
}

static size_t values_count(const struct event_values *v)
{
    return v->values.len / sizeof(struct out_value *);
}

void event_values_clear(struct event_values *v)
{
    for (size_t i = 0; i < values_count(v); i++) out_value_release(*value_at(v, i));
    buf_fini(&v->values);
    *v = (struct event_values){ 0 };
}

void event_values_begin(struct event_values *v, uint64_t zxid)
{
    if (v->zxid != zxid) event_values_clear(v);
    v->zxid = zxid;
    v->receivers++;
}

static struct out_value *encode(struct bytes data, size_t *account)
{
    struct buf packed = { 0 };

    pack_bin(&packed, data);
    struct out_value *value = out_value_new(buf_bytes(&packed), account);

    buf_fini(&packed);
    return value;
}

/* NULL: the connection gets its own copy. */
static struct out_value *shared_value(struct event_values *v, uint32_t event,
                                      struct bytes data, size_t *account)
{
    const struct out_value *none = NULL;

    if (data.len < EVENT_VALUE_SHARED_BYTES_MIN || v->receivers <= EVENT_VALUE_COPIES)
        return NULL;
    while (values_count(v) <= event) buf_put(&v->values, &none, sizeof(struct out_value *));
    if (*value_at(v, event) == NULL && *account <= EVENT_VALUES_BYTES_MAX)
        *value_at(v, event) = encode(data, account);
    return *value_at(v, event);
}

void event_values_put(struct event_values *v, struct out *out, uint32_t event,
                      struct bytes data, size_t *account)
{
    struct out_value *value = shared_value(v, event, data, account);

    if (value == NULL) pack_bin(out_buf(out), data);
    else out_put_shared(out, value);
}
