/* declared_arguments.h -- enumerates the public functions of a built-in recipe and their declared
 * arguments, for tests that call every function. */
#ifndef TESTS_LIB_DECLARED_ARGUMENTS_H
#define TESTS_LIB_DECLARED_ARGUMENTS_H

#include <stdio.h>

#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "lua/host/host.h"
#include "lua/host/shipped.h"

enum { DECLARED_ARGUMENTS_MAX = 12, DECLARED_NAME_BYTES = 48 };

struct declared_argument {
    char name[DECLARED_NAME_BYTES];
    char kind[DECLARED_NAME_BYTES]; /* such as "natural?"; empty for a record */
    int64_t min;                    /* 0 if there is none */
};

struct declared_function {
    char label[2 * DECLARED_NAME_BYTES]; /* "recipe.function" */
    struct declared_argument arguments[DECLARED_ARGUMENTS_MAX];
    uint32_t count;
};

/* A type is its name, or a table whose first element is the name. */
static inline struct bytes declared_kind(const msgpack_object *type)
{
    if (type->type == MSGPACK_OBJECT_ARRAY) return rpc_bytes(type->via.array.ptr);
    if (type->type != MSGPACK_OBJECT_MAP) return rpc_bytes(type);
    for (uint32_t i = 0; i < type->via.map.size; i++) {
        const msgpack_object_kv *entry = &type->via.map.ptr[i];

        if (rpc_uint(&entry->key, 0) == 1 ||
            bytes_equal(rpc_bytes(&entry->key), BYTES_LIT("1"))) {
            return rpc_bytes(&entry->val);
        }
    }
    return BYTES_LIT("");
}

static inline void declared_read(struct declared_function *f, const msgpack_object *args)
{
    CHECK(args != NULL && args->type == MSGPACK_OBJECT_MAP);
    for (uint32_t i = 0; i < args->via.map.size; i++) {
        const msgpack_object_kv *entry = &args->via.map.ptr[i];
        const struct bytes name = rpc_bytes(&entry->key), kind = declared_kind(&entry->val);

        if (bytes_equal(name, BYTES_LIT("..."))) continue;
        CHECK(f->count < DECLARED_ARGUMENTS_MAX);
        struct declared_argument *a = &f->arguments[f->count++];

        snprintf(a->name, sizeof a->name, "%.*s", (int) name.len, (const char *) name.ptr);
        snprintf(a->kind, sizeof a->kind, "%.*s", (int) kind.len, (const char *) kind.ptr);
        a->min = rpc_int(rpc_member(&entry->val, "min"), 0);
    }
}

/* Stores the functions in `out`, which has room for `max`, and returns their number. */
static inline uint32_t declared_functions(const struct recipe_shipped *recipe,
                                          struct declared_function *out, uint32_t max)
{
    struct buf about = { 0 };
    msgpack_unpacked all;
    uint32_t count = 0;

    CHECK(host_about(bytes_str(recipe->name), bytes_of(recipe->source, recipe->len),
                     (struct host_beside){ 0 }, &about, NULL));
    msgpack_unpacked_init(&all);
    CHECK(msgpack_unpack_next(&all, (const char *) about.ptr, about.len, NULL) ==
          MSGPACK_UNPACK_SUCCESS);
    for (uint32_t i = 0; i < all.data.via.map.size; i++) {
        const msgpack_object_kv *entry = &all.data.via.map.ptr[i];
        const struct bytes name = rpc_bytes(&entry->key);

        if (name.ptr[0] == '_' || entry->val.type != MSGPACK_OBJECT_MAP) continue;
        CHECK(count < max);
        struct declared_function *f = &out[count++];

        *f = (struct declared_function){ .count = 0 };
        snprintf(f->label, sizeof f->label, "%s.%.*s", recipe->name, (int) name.len,
                 (const char *) name.ptr);
        declared_read(f, rpc_member(&entry->val, "args"));
    }
    msgpack_unpacked_destroy(&all);
    buf_fini(&about);
    return count;
}

#endif
