/* event_values.h -- appends the data of watch events to connections' output.
 *
 * Events are encoded when their transaction is applied, without a time budget. Copying a large
 * value for thousands of watchers there would stall the loop and take gigabytes. Such a value is
 * therefore encoded once, and the connections share it until they are flushed (net/out.h). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_EVENT_VALUES_H
#define CORE_SERVER_CLIENTS_MSGPACK_EVENT_VALUES_H

#include "core/server/net/out.h"

enum {
    EVENT_VALUE_SHARED_BYTES_MIN =
        128, /* a reference would save little on a smaller value */
    EVENT_VALUE_COPIES =
        4, /* connections that get their own copy, which is cheaper for a few */
    /* Of one account. Further values are copied, and copies count toward the limits on output. */
    EVENT_VALUES_BYTES_MAX = 32 << 20,
};

struct event_values { /* of one transaction; initially zero */
    uint64_t zxid;
    size_t receivers;
    struct buf
        values; /* a struct out_value pointer for each event index; NULL: not encoded yet */
};

/* Call for each connection, before its events of the transaction `zxid`. */
void event_values_begin(struct event_values *v, uint64_t zxid);
/* Appends `data`, which belongs to the event with this index, as a MessagePack bin.
 * `account` belongs to the connection's user, and counts the values that are encoded for it. */
void event_values_put(struct event_values *v, struct out *out, uint32_t event,
                      struct bytes data, size_t *account);
/* Frees all memory. The connections keep their references. */
void event_values_clear(struct event_values *v);

#endif
