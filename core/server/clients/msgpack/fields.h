/* fields.h -- encodes one field of a map: its name and its value. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_FIELDS_H
#define CORE_SERVER_CLIENTS_MSGPACK_FIELDS_H

#include "core/rpc/rpc.h"

static inline void put_uint(struct buf *out, const char *name, uint64_t value)
{
    pack_cstr(out, name);
    pack_uint(out, value);
}

static inline void put_int(struct buf *out, const char *name, int64_t value)
{
    pack_cstr(out, name);
    pack_int(out, value);
}

static inline void put_bool(struct buf *out, const char *name, bool value)
{
    pack_cstr(out, name);
    pack_bool(out, value);
}

static inline void put_str(struct buf *out, const char *name, const char *value)
{
    pack_cstr(out, name);
    pack_message(out, bytes_str(value));
}

struct list_out { /* a list whose length is not known in advance */
    struct buf items;
    uint32_t count;
};

static inline void put_list(struct buf *out, const char *name, struct list_out *list)
{
    pack_cstr(out, name);
    pack_array(out, list->count);
    buf_put_bytes_raw(out, buf_bytes(&list->items));
    buf_fini(&list->items);
}

#endif
