#include <stdarg.h>
#include <stdio.h>

#include "core/rpc/rpc.h"
#include "core/rpc/spec.h"

static int refuse(struct rpc_values *values, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int refuse(struct rpc_values *values, int code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(values->why, sizeof values->why, format, args);
    va_end(args);
    return code;
}

/* A name that a client sent, fit for a message: short, and printable ASCII only. */
struct shown {
    char text[41];
};

static struct shown shown_name(struct bytes name)
{
    struct shown s = { 0 };

    for (size_t i = 0; i < name.len && i < sizeof s.text - 1; i++) {
        s.text[i] = name.ptr[i] > 0x20 && name.ptr[i] < 0x7f ? (char) name.ptr[i] : '?';
    }
    return s;
}

static bool guards_fit(const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY) return false;
    for (uint32_t i = 0; i < o->via.array.size; i++) {
        const msgpack_object *guard = &o->via.array.ptr[i];

        if (guard->type != MSGPACK_OBJECT_ARRAY) return false;
        const uint32_t size = guard->via.array.size;

        if (size != 2 && (size != 3 || !is_text(&guard->via.array.ptr[2]))) return false;
        if (!is_text(&guard->via.array.ptr[0])) return false;
        if (guard->via.array.ptr[1].type != MSGPACK_OBJECT_POSITIVE_INTEGER) return false;
    }
    return true;
}

static bool ops_fit(const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY) return false;
    for (uint32_t i = 0; i < o->via.array.size; i++) {
        const msgpack_object *op = &o->via.array.ptr[i];

        if (op->type != MSGPACK_OBJECT_ARRAY || op->via.array.size == 0) return false;
        if (!is_text(&op->via.array.ptr[0])) return false;
    }
    return true;
}

static bool watches_fit(const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY) return false;
    for (uint32_t i = 0; i < o->via.array.size; i++) {
        const msgpack_object_array *watch = &o->via.array.ptr[i].via.array;

        if (o->via.array.ptr[i].type != MSGPACK_OBJECT_ARRAY) return false;
        if (watch->size < 2 || watch->size > 3) return false;
        if (watch->ptr[0].type != MSGPACK_OBJECT_POSITIVE_INTEGER) return false;
        if (!is_text(&watch->ptr[1])) return false;
        if (watch->size == 3 && watch->ptr[2].type != MSGPACK_OBJECT_MAP) return false;
    }
    return true;
}

static bool numbers_fit(const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY) return false;
    for (uint32_t i = 0; i < o->via.array.size; i++) {
        if (o->via.array.ptr[i].type != MSGPACK_OBJECT_POSITIVE_INTEGER) return false;
    }
    return true;
}

static bool integer_take(const msgpack_object *o, struct rpc_value *v)
{
    if (o->type != MSGPACK_OBJECT_NEGATIVE_INTEGER &&
        (o->type != MSGPACK_OBJECT_POSITIVE_INTEGER || o->via.u64 > INT64_MAX)) {
        return false;
    }
    v->integer = rpc_int(o, 0);
    return true;
}

/* Takes a value of the wanted type; false: it is of another type. */
static bool value_take(char type, const msgpack_object *o, struct rpc_value *v)
{
    v->given = true;
    v->bytes = text_of(o);
    v->any = o;
    switch (type) {
    case 'p':
    case 's':
    case 'x':
        return is_text(o);
    case 'd':
        return is_text(o) || o->type == MSGPACK_OBJECT_NIL;
    case 'u':
        if (o->type != MSGPACK_OBJECT_POSITIVE_INTEGER) return false;
        v->number = o->via.u64;
        return true;
    case 'i':
        return integer_take(o, v);
    case 'b':
        v->number = o->type == MSGPACK_OBJECT_BOOLEAN && o->via.boolean;
        return o->type == MSGPACK_OBJECT_BOOLEAN;
    case 'o':
        return ops_fit(o);
    case 'w':
        return watches_fit(o);
    case 'n':
        return numbers_fit(o);
    case 'g':
        return guards_fit(o);
    }
    return true; /* v */
}

/* JavaScript's msgpack-lite has no larger integers. */
static const double THIRTY_TWO_BITS = 4294967296.0, EXACT_MAX = 9007199254740992.0;

static void settle(msgpack_object *o, double from)
{
    const double number = o->type == MSGPACK_OBJECT_FLOAT64 || o->type == MSGPACK_OBJECT_FLOAT32
                              ? o->via.f64
                              : 0.5;
    const double size = number < 0 ? -number : number;

    if (size >= from && size <= EXACT_MAX && (double) (int64_t) number == number) {
        o->type = number < 0 ? MSGPACK_OBJECT_NEGATIVE_INTEGER : MSGPACK_OBJECT_POSITIVE_INTEGER;
        o->via.i64 = (int64_t) number;
    } else if (o->type == MSGPACK_OBJECT_ARRAY) {
        for (uint32_t i = 0; i < o->via.array.size; i++) settle(&o->via.array.ptr[i], from);
    } else if (o->type == MSGPACK_OBJECT_MAP) {
        for (uint32_t i = 0; i < o->via.map.size; i++) settle(&o->via.map.ptr[i].val, from);
    }
}

void rpc_settle_integers(struct rpc_message *m)
{
    const msgpack_object_array *params = &m->params->via.array; /* its elements are the zone's */
    const struct spec *spec = m->method == METHOD_NONE ? NULL : spec_of(m->method);

    for (uint32_t i = 0; spec != NULL && i < params->size; i++) {
        const bool own = i < spec->arguments_count && spec->at[i].type == 'v';

        settle(&params->ptr[i], own ? THIRTY_TWO_BITS : 0);
    }
}

static int option_check(const struct spec *spec, const msgpack_object_kv *option,
                        struct rpc_values *values)
{
    const struct bytes name = text_of(&option->key);
    unsigned i = spec->arguments_count;

    while (i < spec->count && !bytes_equal(spec->at[i].name, name)) i++;
    /* The greeting may come from a later version, which then hears what we can do. */
    if (i == spec->count && spec == spec_of(METHOD_HELLO)) return 0;
    if (i == spec->count) {
        return refuse(values, ERR_BAD_OPTION, "%s has no option '%s'", spec->name.ptr,
                      shown_name(name).text);
    }
    if (values->at[i].given) {
        return refuse(values, ERR_BAD_OPTION, "option '%.*s' is given twice",
                      (int) name.len, name.ptr);
    }
    if (!value_take(spec->at[i].type, &option->val, &values->at[i])) {
        return refuse(values, ERR_BAD_OPTION, "option '%.*s' must be %s", (int) name.len,
                      name.ptr, spec_type_text(spec->at[i].type));
    }
    return 0;
}

static int options_check(const struct spec *spec, const msgpack_object *map,
                         struct rpc_values *values)
{
    if (map->type != MSGPACK_OBJECT_MAP) {
        return refuse(values, ERR_BAD_PARAMS,
                      "too many arguments: %s takes %u, optionally followed by a map of "
                      "options",
                      spec->name.ptr, spec->arguments_count);
    }
    for (uint32_t i = 0; i < map->via.map.size; i++) {
        int rc = option_check(spec, &map->via.map.ptr[i], values);

        if (rc != 0) return rc;
    }
    return 0;
}

/* hello alone can do without its argument: RPC_PROTO_UNSAID is meant. */
static bool is_bare_hello(const struct rpc_message *m)
{
    const msgpack_object_array *params = &m->params->via.array;

    return m->method == METHOD_HELLO &&
           (params->size == 0 ||
            (params->size == 1 && params->ptr[0].type == MSGPACK_OBJECT_MAP));
}

int rpc_check(const struct rpc_message *m, struct rpc_values *values)
{
    const msgpack_object_array *params = &m->params->via.array;

    values->why[0] = '\0';
    if (m->method == METHOD_NONE) {
        return refuse(values, ERR_UNKNOWN_METHOD, "there is no method '%s'",
                      shown_name(m->method_name).text);
    }

    const struct spec *spec = spec_of(m->method);

    memset(values->at, 0, spec->count * sizeof values->at[0]);
    if (is_bare_hello(m)) {
        return params->size == 0 ? 0 : options_check(spec, &params->ptr[0], values);
    }
    for (unsigned i = 0; i < spec->arguments_count; i++) {
        const struct spec_value *want = &spec->at[i];

        if (i >= params->size) {
            return refuse(values, ERR_BAD_PARAMS,
                          "parameter '%.*s' is missing: expected %s",
                          (int) want->name.len, want->name.ptr, spec_type_text(want->type));
        }
        if (!value_take(want->type, &params->ptr[i], &values->at[i])) {
            return refuse(values, ERR_BAD_PARAMS, "parameter '%.*s' must be %s",
                          (int) want->name.len, want->name.ptr, spec_type_text(want->type));
        }
    }
    if (params->size == spec->arguments_count) return 0;
    if (params->size > spec->arguments_count + 1) {
        return refuse(values, ERR_BAD_PARAMS, "%s takes %u arguments and a map of options",
                      spec->name.ptr, spec->arguments_count);
    }
    return options_check(spec, &params->ptr[spec->arguments_count], values);
}
