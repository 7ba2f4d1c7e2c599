#include "cli/import_export/json_tree.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/nodes_walk.h"
#include "cli/common/report.h"
#include "cli/import_export/json_acl.h"
#include "core/base/check.h"
#include "core/rpc/rpc.h"
#include "core/tree/path.h"

static const char *wrong(const char *format, ...) __attribute__((format(printf, 1, 2)));

static const char *wrong(const char *format, ...)
{
    static char room[400];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(room, sizeof room, format, arguments);
    va_end(arguments);
    return room;
}

static uint8_t *room_for(struct json_tree *t, size_t size)
{
    /* The extra byte gives empty data a non-NULL pointer, which distinguishes it from null
     * data. */
    uint8_t *room = msgpack_zone_malloc(t->made, size + 1);

    CHECK(room != NULL);
    return room;
}

static bool decode(struct json_tree *t, struct bytes text, struct bytes *data)
{
    uint8_t *to = room_for(t, text.len / 4 * 3);

    data->ptr = to;
    return base64_read(text, to, &data->len);
}

/* --- one node --- */

static const char *read_data(struct json_tree *t, struct json_node *n,
                             const msgpack_object *value, bool base64)
{
    if (n->data.ptr != NULL)
        return "a node cannot have both \"data\" and "
               "\"data_base64\"";
    if (value->type == MSGPACK_OBJECT_NIL && !base64) return NULL;
    if (value->type != MSGPACK_OBJECT_STR) {
        return base64 ? "data_base64 must be a string"
                      : "\"data\" must be a string or null; to store an object or array, "
                        "encode it as a JSON string";
    }
    n->data = rpc_bytes(value);
    if (base64 && !decode(t, n->data, &n->data)) return "data_base64 is not valid base64";
    return NULL;
}

static const char *read_acl(struct json_tree *t, struct json_node *n,
                            const msgpack_object *value)
{
    struct buf acl = { 0 };
    const bool is_valid = json_acl_read(value, &acl);

    n->acl = bytes_of(memcpy(room_for(t, acl.len), acl.ptr, acl.len), acl.len);
    buf_fini(&acl);
    return is_valid ? NULL
                    : "acl must be a list such as [{\"scheme\": \"sasl\", \"id\": \"app\", "
                      "\"permissions\": 31}], of at most 16 KiB";
}

static const char *read_member(struct json_tree *t, struct json_node *n, struct bytes key,
                               const msgpack_object *value)
{
    if (bytes_equal(key, BYTES_LIT("path"))) {
        n->path = rpc_bytes(value);
        return NULL;
    }
    if (bytes_equal(key, BYTES_LIT("data"))) return read_data(t, n, value, false);
    if (bytes_equal(key, BYTES_LIT("data_base64"))) return read_data(t, n, value, true);
    if (bytes_equal(key, BYTES_LIT("acl"))) return read_acl(t, n, value);
    if (bytes_equal(key, BYTES_LIT("ttl_ms"))) {
        const int64_t ms = json_integer(value, 0);

        n->ttl_ms = ms > 0 ? (uint64_t) ms : 0;
        return n->ttl_ms == 0 ? "ttl_ms must be a positive number of milliseconds" : NULL;
    }
    if (bytes_equal(key, BYTES_LIT("container"))) {
        n->container = rpc_is_true(value);
        return value->type == MSGPACK_OBJECT_BOOLEAN ? NULL
                                                     : "container must be true or false";
    }
    return wrong("unknown member '%.*s'; valid members are path, data, data_base64, "
                 "container, ttl_ms and acl",
                 (int) (key.len < 60 ? key.len : 60), (const char *) key.ptr);
}

static const char *read_node(struct json_tree *t, struct json_node *n,
                             const msgpack_object *value)
{
    const char *why = NULL;

    if (value->type != MSGPACK_OBJECT_MAP) return "a node must be a JSON object";
    for (uint32_t i = 0; i < value->via.map.size && why == NULL; i++) {
        const msgpack_object_kv *kv = &value->via.map.ptr[i];

        why = read_member(t, n, rpc_bytes(&kv->key), &kv->val);
    }
    if (why != NULL) return why;
    if (n->path.len == 0 || n->path.ptr[0] != '/')
        return "a node must have a path that begins with /";
    return NULL;
}

/* --- moving to another root --- */

/* Moving "/app" to "/new" turns "/app/x" into "/new/x". The path "/" counts as an empty prefix. */
static const char *move(struct json_tree *t, struct json_node *n, struct bytes from,
                        struct bytes to)
{
    const size_t skip = from.len == 1 ? 0 : from.len, front = to.len == 1 ? 0 : to.len;
    const size_t rest = n->path.len == 1 ? 0 : n->path.len - skip;

    if (!nodes_walk_is_below(n->path, from)) {
        return wrong("the node is outside the subtree %.*s; all nodes must be at or "
                     "below the file's top-level \"path\"",
                     PRINTED(from));
    }
    uint8_t *path = room_for(t, front + rest);

    memcpy(path, to.ptr, front);
    memcpy(path + front, n->path.ptr + skip, rest);
    path[front + rest] = '/'; /* If the new path is empty, it becomes "/". */
    n->path = bytes_of(path, front + rest == 0 ? 1 : front + rest);
    return NULL;
}

/* --- all nodes --- */

static int compare(const void *a, const void *b)
{
    return nodes_walk_cmp(((const struct json_node *) a)->path,
                          ((const struct json_node *) b)->path);
}

static const char *sort(struct json_tree *t)
{
    if (t->count > 0) qsort(t->at, t->count, sizeof *t->at, compare);
    for (size_t i = 1; i < t->count; i++) {
        if (compare(&t->at[i - 1], &t->at[i]) != 0) continue;
        return wrong("the node %.*s appears twice", PRINTED(t->at[i].path));
    }
    return NULL;
}

static const char *read_nodes(struct json_tree *t, const msgpack_object *nodes,
                              struct bytes from, const char *to)
{
    t->at = mem_zalloc((nodes->via.array.size + 1) * sizeof *t->at);
    for (uint32_t i = 0; i < nodes->via.array.size; i++) {
        struct json_node *n = &t->at[i];
        const char *why = read_node(t, n, &nodes->via.array.ptr[i]);
        const struct bytes path = n->path;

        if (why == NULL) why = move(t, n, from, to == NULL ? from : bytes_str(to));
        if (why != NULL) {
            char copy[300];

            snprintf(copy, sizeof copy, "%s", why);
            return wrong("node %u (%.*s): %s", i + 1, (int) (path.len < 80 ? path.len : 80),
                         path.len == 0 ? "" : (const char *) path.ptr, copy);
        }
        t->count++;
    }
    return sort(t);
}

/* --- sequence counters --- */

/* Files from release 0.2.0 have no sequence counters, so counters are inferred from the
 * numbers that end the node names. A number above this limit is ignored, because it is
 * probably a date. */
#define INFERRED_MAX UINT64_C(999999999)

/* Returns the index of the first node that is not before `path`. */
static size_t find_node(const struct json_tree *t, struct bytes path)
{
    size_t low = 0, high = t->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (nodes_walk_cmp(t->at[middle].path, path) < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

static int compare_sequences(const void *a, const void *b)
{
    const struct json_sequence *x = a, *y = b;
    const int order = nodes_walk_cmp(x->path, y->path);

    return order != 0 ? order : (x->next < y->next) - (x->next > y->next);
}

/* Adds one entry of "sequences" to `all`. Ignores the entry if its subtree is not in the file,
 * which can happen after manual editing. */
static const char *read_sequence(struct json_tree *t, const msgpack_object *value,
                                 struct bytes from, struct bytes to, struct buf *all)
{
    struct json_node n = { .path = field_bytes(value, "path") };
    const uint64_t next = field_uint(value, "next");

    if (n.path.len == 0 || n.path.ptr[0] != '/' || next == 0)
        return "each entry of \"sequences\" must have the fields \"path\" (starting with "
               "/) and \"next\" (a positive number)";
    if (move(t, &n, from, to) != NULL) return NULL;
    const size_t at = find_node(t, n.path);
    if (at < t->count && nodes_walk_is_below(t->at[at].path, n.path))
        buf_put(all, &(struct json_sequence){ n.path, next, 0, 0 }, sizeof *t->sequences);
    return NULL;
}

static void infer_sequences(const struct json_tree *t, struct buf *all)
{
    uint64_t number;

    for (size_t i = 0; i < t->count; i++) {
        const struct json_sequence s = { .path = t->at[i].path };

        if (bytes_equal(s.path, t->top) || !path_sequence_number(s.path, &number)) continue;
        if (number > INFERRED_MAX) continue;
        buf_put(all, &(struct json_sequence){ path_parent(s.path), number + 1, 0, 0 },
                sizeof s);
    }
}

static void count_children(const struct json_tree *t, struct json_sequence *s)
{
    for (size_t i = find_node(t, s->path);
         i < t->count && nodes_walk_is_below(t->at[i].path, s->path); i++) {
        const struct bytes path = t->at[i].path;
        uint64_t number;

        if (path.len == s->path.len || path_parent(path).len != s->path.len) continue;
        s->children++;
        if (path_sequence_number(path, &number) && number < s->next && number >= s->needed)
            s->needed = number + 1;
    }
}

/* Reduces the counters to the highest one for each path. Also drops counters that the import
 * will reach anyway by creating the children. */
static void reduce_sequences(struct json_tree *t, size_t count)
{
    struct bytes previous = { 0 };

    if (count > 0) qsort(t->sequences, count, sizeof *t->sequences, compare_sequences);
    for (size_t i = 0; i < count; i++) {
        struct json_sequence s = t->sequences[i];

        if (i > 0 && bytes_equal(s.path, previous)) continue;
        previous = s.path;
        count_children(t, &s);
        if (s.next > s.children) t->sequences[t->sequences_count++] = s;
    }
}

static const char *read_sequences(struct json_tree *t, struct bytes from, const char *to)
{
    const msgpack_object *list = rpc_member(&t->value.data, "sequences");
    const char *why = NULL;
    struct buf all = { 0 };

    if (list != NULL && list->type != MSGPACK_OBJECT_ARRAY)
        return "\"sequences\" must be an array";
    for (uint32_t i = 0; list != NULL && i < list->via.array.size && why == NULL; i++) {
        why = read_sequence(t, &list->via.array.ptr[i], from,
                            to == NULL ? from : bytes_str(to), &all);
    }
    infer_sequences(t, &all);
    t->sequences = mem_alloc(all.len + 1);
    if (all.len > 0) memcpy(t->sequences, all.ptr, all.len);
    reduce_sequences(t, all.len / sizeof *t->sequences);
    buf_fini(&all);
    return why;
}

/* --- the file --- */

static void tree_init(struct json_tree *t)
{
    *t = (struct json_tree){ 0 };
    msgpack_unpacked_init(&t->value);
    t->made = msgpack_zone_new(MSGPACK_ZONE_CHUNK_SIZE);
    CHECK(t->made != NULL);
}

static const char *read_packed(struct json_tree *t, const char *to)
{
    if (msgpack_unpack_next(&t->value, (const char *) t->packed.ptr, t->packed.len, NULL) !=
        MSGPACK_UNPACK_SUCCESS) {
        return "the file cannot be parsed";
    }
    const msgpack_object *nodes = rpc_member(&t->value.data, "nodes");
    const struct bytes from = field_bytes(&t->value.data, "path");

    if (nodes == NULL || nodes->type != MSGPACK_OBJECT_ARRAY) {
        return "the file has no \"nodes\" array; the expected format is {\"path\": "
               "\"/a\", \"nodes\": [{\"path\": \"/a\", \"data\": \"x\"}]}";
    }
    t->is_export = rpc_member(&t->value.data, "zxid") != NULL;
    t->is_moved =
        to != NULL && !bytes_equal(bytes_str(to), from.len == 0 ? BYTES_LIT("/") : from);
    if (from.len > 0) t->top = to == NULL ? from : bytes_str(to);
    const struct bytes top = from.len == 0 ? BYTES_LIT("/") : from;
    const char *why = read_nodes(t, nodes, top, to);

    return why != NULL ? why : read_sequences(t, top, to);
}

const char *json_tree_read(struct json_tree *t, struct bytes text, const char *to)
{
    const char *why;

    tree_init(t);
    return json_to_msgpack(text, &t->packed, &why) ? read_packed(t, to) : why;
}

const char *json_tree_read_stream(struct json_tree *t, struct os_input *stream,
                                  const char *to)
{
    const char *why;

    tree_init(t);
    return json_stream_to_msgpack(stream, &t->packed, &why) ? read_packed(t, to) : why;
}

void json_tree_fini(struct json_tree *t)
{
    free(t->at);
    free(t->sequences);
    msgpack_unpacked_destroy(&t->value);
    buf_fini(&t->packed);
    msgpack_zone_free(t->made);
}
