#include "core/server/clients/msgpack/event_values.h"

#include "core/rpc/rpc.h"
#include "core/server/net/counters.h"

static struct blob **blob_at(const struct event_values *v, size_t event)
{
    return (struct blob **) (void *) v->blobs.ptr + event;
}

static size_t blobs_count(const struct event_values *v)
{
    return v->blobs.len / sizeof(struct blob *);
}

void event_values_clear(struct event_values *v)
{
    for (size_t i = 0; i < blobs_count(v); i++) out_shared_release(*blob_at(v, i));
    buf_fini(&v->blobs);
    *v = (struct event_values){ 0 };
}

void event_values_begin(struct event_values *v, uint64_t zxid)
{
    if (v->zxid != zxid) event_values_clear(v);
    v->zxid = zxid;
    v->receivers++;
}

static struct blob *encode(struct bytes data)
{
    struct buf packed = { 0 };

    pack_bin(&packed, data);
    struct blob *blob = out_shared_new(buf_bytes(&packed));

    buf_fini(&packed);
    return blob;
}

void event_values_put(struct event_values *v, struct out *out, uint32_t event,
                      struct bytes data)
{
    const struct blob *none = NULL;

    if (data.len < EVENT_VALUE_SHARED_BYTES_MIN || v->receivers <= EVENT_VALUE_COPIES ||
        counters.shared_bytes > EVENT_VALUES_BYTES_MAX) {
        pack_bin(out_buf(out), data);
        return;
    }
    while (blobs_count(v) <= event) buf_put(&v->blobs, &none, sizeof(struct blob *));
    if (*blob_at(v, event) == NULL) *blob_at(v, event) = encode(data);
    out_put_shared(out, *blob_at(v, event));
}
