/* spec.h -- the method table in the form that requests are checked with: of each method the
 * names and types of its values. */
#ifndef CORE_RPC_SPEC_H
#define CORE_RPC_SPEC_H

#include "core/rpc/rpc.h"

struct spec_value {
    struct bytes name;
    char type; /* a letter of methods.h */
};

struct spec {
    struct bytes name;
    enum method_needs needs;
    unsigned arguments_count; /* these come first in `at` */
    unsigned count;           /* arguments and options */
    struct spec_value at[RPC_VALUES_MAX];
};

/* rpc_is_text() and rpc_bytes(), for the loops of this module. */
static inline bool is_text(const msgpack_object *o)
{
    return o->type == MSGPACK_OBJECT_STR || o->type == MSGPACK_OBJECT_BIN;
}

/* msgpack-c gives an empty string the pointer of an earlier value, or NULL. */
static inline struct bytes text_of(const msgpack_object *o)
{
    if (!is_text(o)) return (struct bytes){ 0 };
    const struct bytes text = o->type == MSGPACK_OBJECT_STR
                                  ? bytes_of(o->via.str.ptr, o->via.str.size)
                                  : bytes_of(o->via.bin.ptr, o->via.bin.size);

    return text.ptr != NULL ? text : BYTES_LIT("");
}

const struct spec *spec_of(enum method method); /* not METHOD_NONE */
enum method spec_find(struct bytes name);       /* METHOD_NONE: there is none */
const char *spec_type_text(char type);          /* "a path (str)" */

#endif
