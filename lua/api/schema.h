/* schema.h -- the declarations in a recipe's `about` table, compiled for checking values.
 *
 * docs/recipes/declarations.md describes the format. A schema is stored outside the Lua state,
 * whose memory is copied after every run, and it contains no documentation.
 *
 * Functions that take a Lua state are called inside sandbox_call() only. A Lua error may leave
 * them at any point, so the caller owns the schema and frees it in any case. */
#ifndef LUA_API_SCHEMA_H
#define LUA_API_SCHEMA_H

#include <lua.h>
#include <stdbool.h>

#include "core/base/bytes.h"

#define SCHEMA_MARKER                                                                      \
    "_declarations" /* the key which says that all entries are declarations */

enum {
    SCHEMA_FORMAT = 1,
    SCHEMA_NAME_BYTES_MAX = 64, /* of a field or an error code */
};

enum schema_kind {
    SCHEMA_ANY,
    SCHEMA_NIL,
    SCHEMA_BOOLEAN,
    SCHEMA_INTEGER,
    SCHEMA_NATURAL,
    SCHEMA_NUMBER,
    SCHEMA_STRING,
    SCHEMA_BYTES,
    SCHEMA_PATH,
    SCHEMA_NAME,
    SCHEMA_TABLE,
    SCHEMA_LIST,
    SCHEMA_MAP,
    SCHEMA_RECORD,
    SCHEMA_KINDS,
};

struct schema_range {
    uint32_t first, count;
};

/* The parts of a list or map are its element type, those of a record are its fields in the order
 * of their names, and those of a string are the values of `one_of`, as names. */
struct schema_type {
    enum schema_kind kind;
    bool optional;
    bool unchecked; /* `check = false` */
    bool open;      /* a record that may have other fields */
    bool has_min, has_max, has_unit;
    int64_t min, max;
    uint32_t name, unit; /* offsets in `names` */
    struct schema_range parts;
};

/* The arguments that the server can supply for a grant, besides `try`. */
enum { GRANT_DELAY = 1, GRANT_MAX_HOLD = 2, GRANT_MIN_HOLD = 4 };

struct schema_grant {
    bool is_declared;
    bool has_release; /* a function of the recipe; otherwise the server supplies one */
    bool lists_try;   /* among its arguments */
    bool own_try;     /* the function may wait despite `try` */
    bool has_rule;    /* for tx:take_turn: lua/host/turns.lua */
    uint8_t listed;   /* GRANT_DELAY and the others, if they are among its arguments */
    uint32_t release; /* the offset in `names` of the whole name that a client calls */
};

struct schema_function {
    uint32_t name;
    struct schema_grant grant;
    bool waits, has_args;
    uint32_t args, result;      /* indexes in `types` */
    struct schema_range errors; /* open records, named by their codes */
};

/* A zeroed schema is empty. */
struct schema {
    struct buf functions; /* struct schema_function */
    struct buf types;     /* struct schema_type */
    struct buf names;     /* zero-terminated */
};

void schema_clear(struct schema *s);
void schema_fini(struct schema *s);

struct schema_module {
    int index; /* absolute, on the stack */
    const char *recipe;
    bool is_new; /* it is about to be stored */
};

enum schema_found { SCHEMA_NONE, SCHEMA_SOME, SCHEMA_MARKED };

/* Adds the declarations of the module, and sets *added to their range in `functions`. Raises
 * ERR_SCRIPT_FAILED if a declaration is invalid.
 *
 * Without SCHEMA_MARKER, `about` may also hold free-form entries, and every stored recipe must load.
 * Each valid entry is then a declaration. An invalid one is an error only in a new source, and only
 * if it has a table `args` or the key `grant`. */
enum schema_found schema_add(lua_State *L, struct schema *s, struct schema_module module,
                             struct schema_range *added);

/* Returns NULL if the function is not declared. */
const struct schema_function *schema_find(const struct schema *s, struct schema_range among,
                                          struct bytes name);

/* Checks the arguments at the absolute index `index`, and raises the same errors as tx:check().
 * Replaces nil by an empty table, and whole floats by integers where integers are declared. */
void schema_check_args(lua_State *L, const struct schema *s,
                       const struct schema_function *f, const char *recipe, int index);

/* These check the decoded value on top of the stack, and raise ERR_SCRIPT_FAILED. */
void schema_check_result(lua_State *L, const struct schema *s,
                         const struct schema_function *f);
void schema_check_error(lua_State *L, const struct schema *s,
                        const struct schema_function *f);

static inline struct schema_type *schema_type_at(const struct schema *s, uint32_t index)
{
    return (struct schema_type *) (void *) s->types.ptr + index;
}

static inline const struct schema_function *schema_function_at(const struct schema *s,
                                                               uint32_t index)
{
    return (const struct schema_function *) (const void *) s->functions.ptr + index;
}

static inline const char *schema_name(const struct schema *s, uint32_t offset)
{
    return (const char *) s->names.ptr + offset;
}

#endif
