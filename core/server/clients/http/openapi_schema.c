#include "core/server/clients/http/openapi_schema.h"

#include "core/base/utf8.h"
#include "core/json/json.h"

/* clang-format off */
static const struct declared_kind {
    const char *name, *members;
    const char *min, *max; /* the keywords for these options */
} KINDS[] = {
    { "any", JSON("nullable":true), NULL, NULL },
    { "boolean", JSON("type":"boolean"), NULL, NULL },
    { "integer", JSON("type":"integer","format":"int64"), "minimum", "maximum" },
    { "natural", JSON("type":"integer","format":"int64"), "minimum", "maximum" },
    { "number", JSON("type":"number"), "minimum", "maximum" },
    /* A schema counts characters, so a minimum of bytes would exclude valid texts. */
    { "string", JSON("type":"string"), NULL, "maxLength" },
    { "bytes", JSON("type":"string"), NULL, "maxLength" },
    { "path", JSON("type":"string","pattern":"^/."), NULL, NULL },
    { "name", JSON("type":"string","pattern":"^[^/]+$"), NULL, NULL },
    { "list", JSON("type":"array"), "minItems", "maxItems" },
    { "map", JSON("type":"object"), NULL, NULL },
    { "record", JSON("type":"object"), NULL, NULL },
};
/* clang-format on */

struct declared_type {
    const struct declared_kind *kind;
    bool is_optional;
    const msgpack_object *options, *fields; /* each may be NULL */
};

void openapi_put_comma(struct buf *out)
{
    if (out->len == 0 || (out->ptr[out->len - 1] != '{' && out->ptr[out->len - 1] != '['))
        buf_put_u8(out, ',');
}

static void put_key(struct buf *out, struct bytes name)
{
    openapi_put_comma(out);
    json_put_string(out, name);
    buf_put_u8(out, ':');
}

void openapi_put_text(struct buf *out, const char *name, struct bytes text)
{
    if (text.ptr == NULL || !utf8_is_text(text)) return;
    put_key(out, bytes_str(name));
    json_put_string(out, text);
}

/* { "kind", option = ... } has the key "1". A record with a field of that name has other keys. */
static bool has_options(const msgpack_object *map)
{
    static const char *const keys[] = { "1",    "doc", "check",  "min",   "max",
                                        "unit", "of",  "fields", "one_of" };
    uint32_t known = 0;

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        known += rpc_member(map, keys[i]) != NULL;
    return rpc_bytes(rpc_member(map, "1")).ptr != NULL && known > 1 &&
           known == map->via.map.size;
}

static struct declared_type type_of(const msgpack_object *declared)
{
    struct declared_type t = { .kind = &KINDS[0] };
    struct bytes name = declared == NULL ? BYTES_LIT("any") : rpc_bytes(declared);

    if (name.ptr == NULL && declared->type == MSGPACK_OBJECT_ARRAY &&
        declared->via.array.size > 0) {
        name = rpc_bytes(declared->via.array.ptr);
    } else if (name.ptr == NULL && has_options(declared)) {
        name = rpc_bytes(rpc_member(declared, "1"));
        t.options = declared;
        t.fields = rpc_member(declared, "fields");
    } else if (name.ptr == NULL) {
        name = BYTES_LIT("record");
        t.fields = declared;
    }
    t.is_optional = name.len > 0 && name.ptr[name.len - 1] == '?';
    name.len -= t.is_optional;
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        if (bytes_equal(name, bytes_str(KINDS[i].name))) t.kind = &KINDS[i];
    }
    return t;
}

static bool is(struct declared_type t, const char *name)
{
    return strcmp(t.kind->name, name) == 0;
}

static void put_option(struct buf *out, const char *keyword, const msgpack_object *value)
{
    if (keyword == NULL || value == NULL) return;
    put_key(out, bytes_str(keyword));
    json_from_msgpack(out, value);
}

static bool is_field(struct bytes name)
{
    return name.ptr != NULL && utf8_is_text(name) && !bytes_equal(name, BYTES_LIT("..."));
}

static void put_required(struct buf *out, const msgpack_object_map *fields)
{
    bool has_begun = false;

    for (uint32_t i = 0; i < fields->size; i++) {
        const struct declared_type t = type_of(&fields->ptr[i].val);

        if (t.is_optional || is(t, "any") || !is_field(rpc_bytes(&fields->ptr[i].key)))
            continue;
        buf_put_text(out, has_begun ? "," : ",\"required\":[");
        json_put_string(out, rpc_bytes(&fields->ptr[i].key));
        has_begun = true;
    }
    if (has_begun) buf_put_u8(out, ']');
}

static void put_type(struct buf *out, const msgpack_object *declared, bool is_result);

static void put_fields(struct buf *out, const msgpack_object *declared, bool is_result)
{
    if (declared == NULL || declared->type != MSGPACK_OBJECT_MAP) return;
    const msgpack_object_map *fields = &declared->via.map;

    buf_put_text(out, ",\"properties\":{");
    for (uint32_t i = 0; i < fields->size; i++) {
        if (!is_field(rpc_bytes(&fields->ptr[i].key))) continue;
        put_key(out, rpc_bytes(&fields->ptr[i].key));
        put_type(out, &fields->ptr[i].val, is_result);
    }
    buf_put_u8(out, '}');
    put_required(out, fields);
    if (rpc_member(declared, "...") != NULL)
        buf_put_text(out, ",\"additionalProperties\":true");
}

static void put_type(struct buf *out, const msgpack_object *declared, bool is_result)
{
    struct declared_type t = type_of(declared);
    const msgpack_object *min = rpc_member(t.options, "min");

    /* A string or {"base64": ...}. Generated clients lose the string of such a `oneOf`. */
    if (is_result && is(t, "bytes")) t.kind = &KINDS[0];
    buf_printf(out, "{%s", t.kind->members);
    if (t.is_optional && !is(t, "any")) buf_put_text(out, ",\"nullable\":true");
    openapi_put_text(out, "description", rpc_bytes(rpc_member(t.options, "doc")));
    if (min == NULL && is(t, "natural")) buf_put_text(out, ",\"minimum\":0");
    put_option(out, t.kind->min, min);
    put_option(out, t.kind->max, rpc_member(t.options, "max"));
    put_option(out, "enum", rpc_member(t.options, "one_of"));
    put_fields(out, t.fields, is_result);
    if (is(t, "list") || is(t, "map")) {
        buf_put_text(out, is(t, "list") ? ",\"items\":" : ",\"additionalProperties\":");
        put_type(out, rpc_member(t.options, "of"), is_result);
    }
    buf_put_u8(out, '}');
}

void openapi_put_arguments(struct buf *out, const msgpack_object *function)
{
    put_type(out, rpc_member(function, "args"), false);
}

void openapi_put_result(struct buf *out, const msgpack_object *function)
{
    put_type(out, rpc_member(function, "result"), true);
}
