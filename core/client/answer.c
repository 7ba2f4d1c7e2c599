/* Results, from what the protocol says to what the program gets. A result that lacks what
 * the protocol promises reads as zeros. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/escape.h"
#include "core/client/call.h"

/* A number of either sign, as the bits of 64. */
static uint64_t number(const msgpack_object *o)
{
    const int64_t negative = rpc_int(o, 0);

    return rpc_uint(o, (uint64_t) negative);
}

/* With a zero byte behind it; NULL for null bytes. */
static const char *text_of(struct buf *room, struct bytes s)
{
    if (s.ptr == NULL) return NULL;
    buf_put_bytes_raw(room, s);
    buf_put_u8(room, 0);
    return (const char *) room->ptr;
}

static bool stat_of(tl_stat *stat, const msgpack_object *map)
{
    if (map == NULL || map->type != MSGPACK_OBJECT_MAP) return false;
#define F(member, name)                                                                    \
    stat->member = (__typeof__(stat->member)) number(rpc_member(map, name));
    STAT_FIELDS(F)
#undef F
    return true;
}

static void stat_read(struct answer *a, const msgpack_object *map)
{
    if (stat_of(&a->stat, map)) a->result.stat = &a->stat;
}

/* The texts grow while they are read, so a node has places in them until all are there. */
struct node_places {
    size_t path, data; /* beyond the place, 0 = null */
};

static size_t text_keep(struct buf *texts, struct bytes text)
{
    const size_t at = texts->len;

    if (text.ptr == NULL) return 0;
    buf_put_bytes_raw(texts, text);
    buf_put_u8(texts, 0);
    return at + 1;
}

static struct node_places node_read_one(struct answer *a, const tl_client *c, tl_node *n,
                                        const msgpack_object *o)
{
    const struct bytes path = rpc_bytes(rpc_member(o, "path"));
    const struct bytes data = rpc_bytes(rpc_member(o, "data"));
    const uint64_t deleted = rpc_uint(rpc_member(o, "deleted"), 0);

    n->exists = stat_of(&n->stat, rpc_member(o, "stat"));
    n->len = data.len;
    n->count = rpc_uint(rpc_member(o, "copied"), deleted);
    return (struct node_places){
        path.ptr == NULL ? 0 : text_keep(&a->texts, prefix_strip(c, path)),
        text_keep(&a->texts, data)
    };
}

static void nodes_add(struct answer *a, const tl_client *c, const msgpack_object *list)
{
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    buf_reserve(&a->nodes, sizeof(tl_node));
    for (uint32_t i = 0; i < list->via.array.size; i++, a->result.count++) {
        tl_node node = { 0 };
        const struct node_places places = node_read_one(a, c, &node, &list->via.array.ptr[i]);

        buf_put(&a->nodes, &node, sizeof node);
        buf_put(&a->places, &places, sizeof places);
    }
}

static void nodes_end(struct answer *a)
{
    const struct node_places *places = (const void *) a->places.ptr;
    const char *const texts = (const char *) a->texts.ptr;
    tl_node *nodes = (void *) a->nodes.ptr;

    for (size_t i = 0; i < a->places.len / sizeof *places; i++) {
        if (places[i].path > 0) nodes[i].path = texts + places[i].path - 1;
        if (places[i].data > 0) nodes[i].data = texts + places[i].data - 1;
    }
    a->result.nodes = nodes;
}

static void names_add(struct answer *a, const msgpack_object *children)
{
    if (children == NULL || children->type != MSGPACK_OBJECT_ARRAY) return;
    buf_reserve(&a->names, 1);
    for (uint32_t i = 0; i < children->via.array.size; i++) {
        buf_put_bytes_raw(&a->names, rpc_bytes(&children->via.array.ptr[i]));
        buf_put_u8(&a->names, 0);
    }
    a->result.names = (const char *) a->names.ptr;
    a->result.count += children->via.array.size;
}

void answer_add_page(struct answer *a, const tl_client *c, const msgpack_object *page)
{
    names_add(a, rpc_member(page, "children"));
    nodes_add(a, c, rpc_member(page, "nodes"));
}

void answer_end_pages(struct answer *a, const msgpack_object *last)
{
    a->result.zxid = rpc_uint(rpc_member(last, "zxid"), 0);
    stat_read(a, rpc_member(last, "stat"));
    nodes_end(a);
}

static void paths_read(struct answer *a, const tl_client *c, const msgpack_object *results)
{
    if (results == NULL || results->type != MSGPACK_OBJECT_ARRAY) return;
    buf_reserve(&a->names, 1);
    for (uint32_t i = 0; i < results->via.array.size; i++) {
        const msgpack_object *part = &results->via.array.ptr[i];
        const bool created = bytes_equal(rpc_bytes(rpc_member(part, "kind")),
                                         BYTES_LIT("create"));
        const struct bytes path = rpc_bytes(rpc_member(part, "path"));

        if (created) buf_put_bytes_raw(&a->names, prefix_strip(c, path));
        buf_put_u8(&a->names, 0);
    }
    a->result.names = (const char *) a->names.ptr;
    a->result.count = results->via.array.size;
}

static void counts_read(struct answer *a, const msgpack_object *object)
{
    const msgpack_object *deleted = rpc_member(object, "deleted");
    const msgpack_object *copied = rpc_member(object, "copied");

    if (deleted != NULL) a->result.count = (size_t) rpc_uint(deleted, 0);
    if (copied != NULL) a->result.count = (size_t) rpc_uint(copied, 0);
}

static void value_read(struct answer *a, const msgpack_object *value)
{
    if (value == NULL || (a->result.code != 0 && value->type == MSGPACK_OBJECT_NIL)) return;
    pack_object(&a->value, value);
    a->result.value = a->value.ptr;
    a->result.value_len = a->value.len;
}

/* A server begins its message with the code's name, which our user has from the code: the
 * code's text says more. */
static const char *in_words(struct answer *a, int code, const char *message)
{
    const size_t len = strlen(error_name(code));

    if (code == 0) return "";
    if (message == NULL) return client_error_text(code);
    if (strncmp(message, error_name(code), len) != 0) return message;
    if (message[len] != ':' && message[len] != '\0') return message;
    snprintf(a->message, sizeof a->message, "%s%s", error_text(code), message + len);
    return a->message;
}

/* A code that is newer than this library has its name from the server. */
static const char *name_of(struct answer *a, int code, struct bytes told)
{
    const size_t len = told.len < sizeof a->name ? told.len : sizeof a->name - 1;

    if (told.ptr == NULL || error_code(error_name(code)) == code) return error_name(code);
    memcpy(a->name, told.ptr, len);
    return a->name;
}

void answer_init(struct answer *a, int code, const char *message,
                 const struct client_end *end)
{
    *a = (struct answer){ .result = { .code = code, .failed = -1 } };
    a->result.message = in_words(a, code, message);
    a->result.name = name_of(a, code, end == NULL ? (struct bytes){ 0 } : end->name);
    a->result.maybe_done = code != 0 && end != NULL && end->maybe_done;
}

void answer_fill(struct answer *a, const tl_client *c, const msgpack_object *object)
{
    const struct bytes path = rpc_bytes(rpc_member(object, "path"));
    const struct bytes data = rpc_bytes(rpc_member(object, "data"));
    tl_result *r = &a->result;

    if (r->code != 0) {
        r->failed = (int) rpc_int(rpc_member(object, "index"), -1);
        value_read(a, rpc_member(object, "value"));
        return;
    }
    if (path.ptr != NULL) r->path = text_of(&a->path, prefix_strip(c, path));
    r->data = text_of(&a->data, data);
    r->len = data.len;
    answer_add_page(a, c, object);
    nodes_add(a, c, rpc_member(object, "results"));
    answer_end_pages(a, object);
    paths_read(a, c, rpc_member(object, "results"));
    counts_read(a, object);
    r->more = rpc_is_true(rpc_member(object, "more"));
    value_read(a, rpc_member(object, "value"));
}

void answer_read_whole(struct answer *a, const msgpack_object *object)
{
    if (a->result.code == 0) value_read(a, object);
}

void answer_fail(struct answer *a, int code, const char *message)
{
    a->result.lock = NULL;
    a->result.value = NULL;
    a->result.value_len = 0;
    a->result.code = code;
    a->result.message = message;
    a->result.name = error_name(code);
}

static bool mentions(const char *message, struct bytes part)
{
    return part.len == 0 || memmem(message, strlen(message), part.ptr, part.len) != NULL;
}

void answer_describe(struct answer *a, const tl_client *c, enum method method, struct bytes params)
{
    const char *message = a->result.message;
    struct call_params p;

    call_params_read(&p, method, params);
    const struct bytes path = prefix_strip(c, p.path);
    /* A server names the operation of a transaction that failed, which need not be the first. */
    const bool has_path = (method == METHOD_MULTI && a->result.failed >= 0) || mentions(message, path);

    if (!mentions(message, p.operation) || !has_path) {
        buf_printf(&a->described, "%s (%s", message, escape_text(p.operation).text);
        if (!has_path) {
            buf_put_u8(&a->described, ' ');
            buf_put_bytes_raw(&a->described, path_is_well_formed(path) && path.len <= PATH_BYTES_MAX
                                                 ? path
                                                 : bytes_str(escape_text(path).text));
        }
        buf_put(&a->described, ")", sizeof ")");
        a->result.message = (const char *) a->described.ptr;
    }
    call_params_fini(&p);
}

bool answer_read_grant(struct answer *a, const tl_client *c, const msgpack_object *grant)
{
    const struct bytes path = prefix_strip(c, rpc_bytes(rpc_member(grant, "path")));
    const struct bytes item = rpc_bytes(rpc_member(grant, "value"));

    a->lock.token = rpc_uint(rpc_member(grant, "token"), 0);
    if (path.len == 0 || path.len >= sizeof a->lock.path || a->lock.token == 0) return false;
    memcpy(a->lock.path, path.ptr, path.len);
    a->result.lock = &a->lock;
    a->result.data = text_of(&a->data, item);
    a->result.len = item.len;
    return true;
}

void answer_fini(struct answer *a)
{
    buf_fini(&a->path);
    buf_fini(&a->data);
    buf_fini(&a->names);
    buf_fini(&a->value);
    buf_fini(&a->texts);
    buf_fini(&a->described);
    buf_fini(&a->places);
    buf_fini(&a->nodes);
}

/* --- copies for who waited --- */

static void *copy_of(const void *ptr, size_t len)
{
    if (ptr == NULL) return NULL;

    void *copy = mem_alloc(len == 0 ? 1 : len);

    memcpy(copy, ptr, len);
    return copy;
}

static size_t names_len(const tl_result *r)
{
    size_t len = 0;

    for (size_t i = 0; i < r->count; i++) len += strlen(r->names + len) + 1;
    return len;
}

/* One piece of memory: the nodes, and behind them their texts. */
static tl_nodes *nodes_copy(const tl_result *r)
{
    size_t texts_len = 0;
    tl_nodes *copy;
    char *texts;

    for (size_t i = 0; i < r->count; i++) {
        const tl_node *n = &r->nodes[i];

        if (n->path != NULL) texts_len += strlen(n->path) + 1;
        if (n->data != NULL) texts_len += n->len + 1;
    }
    copy = mem_alloc(sizeof *copy + r->count * sizeof copy->at[0] + texts_len);
    copy->count = r->count;
    texts = (char *) &copy->at[r->count];
    for (size_t i = 0; i < r->count; i++) {
        tl_node *n = &copy->at[i];

        *n = r->nodes[i];
        if (n->path != NULL) {
            n->path = strcpy(texts, n->path);
            texts += strlen(texts) + 1;
        }
        if (n->data != NULL) {
            n->data = memcpy(texts, n->data, n->len + 1);
            texts += n->len + 1;
        }
    }
    return copy;
}

const tl_node *tl_nodes_at(const tl_nodes *nodes, size_t i)
{
    return nodes != NULL && i < nodes->count ? &nodes->at[i] : NULL;
}

void tl_nodes_free(tl_nodes *nodes)
{
    free(nodes);
}

void out_copy(const struct call_out *out, const tl_result *r)
{
    if (out->path != NULL) {
        *out->path = r->path == NULL ? NULL : copy_of(r->path, strlen(r->path) + 1);
    }
    if (out->data != NULL) *out->data = copy_of(r->data, r->len + 1);
    if (out->len != NULL) *out->len = r->len;
    if (out->names != NULL) *out->names = copy_of(r->names, names_len(r));
    if (out->count != NULL) *out->count = r->count;
    if (out->nodes != NULL) *out->nodes = r->nodes == NULL ? NULL : nodes_copy(r);
    if (out->nodes_count != NULL) *out->nodes_count = r->count;
    if (out->more != NULL) *out->more = r->more;
    if (out->value != NULL) *out->value = copy_of(r->value, r->value_len);
    if (out->value_len != NULL) *out->value_len = r->value_len;
    if (out->zxid != NULL && r->code == 0) *out->zxid = r->zxid;
    if (out->failed != NULL) *out->failed = r->failed;
    if (out->stat != NULL && r->code == 0) {
        *out->stat = r->stat == NULL ? (tl_stat){ 0 } : *r->stat;
    }
    if (out->lock != NULL) *out->lock = r->lock == NULL ? (tl_lock){ 0 } : *r->lock;
}
