#include "cli/diagnose/lock_rows.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "core/base/escape.h"

/* --- fetching --- */

static void keep(void *ctx, const msgpack_object *result)
{
    struct buf packed = { 0 };
    msgpack_unpacked *kept = ctx;
    msgpack_zone *zone = msgpack_zone_new(MSGPACK_ZONE_CHUNK_SIZE);

    pack_object(&packed, result);
    const char *copy =
        memcpy(msgpack_zone_malloc(zone, packed.len), packed.ptr, packed.len);

    msgpack_unpacked_destroy(kept);
    kept->zone = zone;
    (void) msgpack_unpack(copy, packed.len, NULL, zone, &kept->data);
    buf_fini(&packed);
}

static int ask_page(const struct options *o, struct remote *remote,
                    const struct lock_request *request, uint64_t after,
                    msgpack_unpacked *page)
{
    struct ask a;

    ask_init(&a, o, METHOD_LOCK_LIST, false);
    if (request->path != NULL) ask_option_text(&a, "path", bytes_str(request->path));
    if (request->recursive) ask_option_true(&a, "recursive");
    if (request->session != 0) ask_option_uint(&a, "of_session", request->session);
    if (request->limit != 0) ask_option_uint(&a, "limit", request->limit);
    if (after != 0) ask_option_uint(&a, "after", after);
    return ask_send_once(&a, remote, keep, page);
}

struct merger {
    const struct options *o;
    struct remote *remote;
    const struct session_owners *owners;
    struct buf out;
};

static uint32_t pack_parties(const struct merger *m, struct buf *out,
                             const msgpack_object *lock, const char *name)
{
    for (struct items each = field_items(lock, name); items_next(&each);) {
        if (each.item->type != MSGPACK_OBJECT_MAP) {
            pack_nil(out);
            continue;
        }
        const msgpack_object_map *map = &each.item->via.map;

        pack_map(out, map->size + 2);
        for (uint32_t i = 0; i < map->size; i++) {
            pack_object(out, &map->ptr[i].key);
            pack_object(out, &map->ptr[i].val);
        }
        session_owners_pack(m->owners, field_uint(each.item, "session"), out);
    }
    return array_length(rpc_member(lock, name));
}

/* A long list takes several requests, and may change between them. */
static void pack_all_parties(struct merger *m, const msgpack_object *lock, const char *name,
                             const char *counter)
{
    char path[PATH_BYTES_MAX + 1];
    struct buf items = { 0 };
    msgpack_unpacked page;
    uint32_t count = pack_parties(m, &items, lock, name), more = 1;

    field_copy(path, sizeof path, lock, "path");
    msgpack_unpacked_init(&page);
    while (more > 0 && count < field_uint(lock, counter) && path[0] == '/' &&
           ask_page(m->o, m->remote, &(struct lock_request){ .path = path }, count,
                    &page) == 0) {
        more =
            pack_parties(m, &items, array_item(rpc_member(&page.data, "locks"), 0), name);
        count += more;
    }
    msgpack_unpacked_destroy(&page);
    pack_array(&m->out, count);
    buf_put_bytes_raw(&m->out, buf_bytes(&items));
    buf_fini(&items);
}

static void pack_merged(struct merger *m, const msgpack_object *map)
{
    const uint32_t size = map->type == MSGPACK_OBJECT_MAP ? map->via.map.size : 0;

    pack_map(&m->out, size);
    for (uint32_t i = 0; i < size; i++) {
        const msgpack_object_kv *field = &map->via.map.ptr[i];
        const struct bytes name = rpc_bytes(&field->key);

        pack_object(&m->out, &field->key);
        if (bytes_equal(name, BYTES_LIT("holders"))) {
            pack_all_parties(m, map, "holders", "holder_count");
        } else if (bytes_equal(name, BYTES_LIT("waiters"))) {
            pack_all_parties(m, map, "waiters", "waiter_count");
        } else if (bytes_equal(name, BYTES_LIT("locks"))) {
            pack_array(&m->out, array_length(&field->val));
            for (struct items each = field_items(map, "locks"); items_next(&each);)
                pack_merged(m, each.item);
        } else {
            pack_object(&m->out, &field->val);
        }
    }
}

int lock_rows_fetch(const struct options *o, struct remote *remote,
                    const struct lock_request *request, const struct session_owners *owners,
                    msgpack_unpacked *result)
{
    struct merger m = { .o = o, .remote = remote, .owners = owners };
    msgpack_unpacked merged;
    const int code = ask_page(o, remote, request, 0, result);

    if (code != 0) return code;
    pack_merged(&m, &result->data);
    msgpack_unpacked_init(&merged);
    (void) msgpack_unpack_next(&merged, (const char *) m.out.ptr, m.out.len, NULL);
    keep(result, &merged.data);
    msgpack_unpacked_destroy(&merged);
    buf_fini(&m.out);
    return 0;
}

/* --- printing --- */

struct span_text span_of(uint64_t ms)
{
    const uint64_t s = ms / 1000;
    struct span_text t;

    if (s < 2) snprintf(t.text, sizeof t.text, "%" PRIu64 " ms", ms);
    else if (s < 120) snprintf(t.text, sizeof t.text, "%" PRIu64 " s", s);
    else if (s < 7200) snprintf(t.text, sizeof t.text, "%" PRIu64 " min", s / 60);
    else if (s < 172800) snprintf(t.text, sizeof t.text, "%" PRIu64 " h", s / 3600);
    else snprintf(t.text, sizeof t.text, "%" PRIu64 " days", s / 86400);
    return t;
}

uint64_t ms_since(uint64_t now_ms, uint64_t since_ms)
{
    return now_ms > since_ms ? now_ms - since_ms : 0;
}

static struct span_text age_of(const msgpack_object *result, const msgpack_object *party)
{
    return span_of(ms_since(field_uint(result, "now_ms"), field_uint(party, "since_ms")));
}

void lock_put_kind(struct buf *out, const msgpack_object *lock)
{
    static const char *const kinds[][2] = {
        { "lock", "a lock" },
        { "election", "an election" },
        { "rwlock", "a read-write lock" },
        { "semaphore", "a semaphore" },
        { "queue", "a queue" },
        { "registry", "a group" },
        { "id", "a pool of IDs" },
        { "", "a grant" },
    };
    const struct bytes recipe = field_bytes(lock, "recipe"),
                       function = field_bytes(lock, "function");

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (bytes_equal(recipe, bytes_str(kinds[i][0])))
            return buf_put_text(out, kinds[i][1]);
    }
    buf_printf(out, "a grant of %s%s%s", escape_text(recipe).text,
               function.len > 0 ? "." : "", escape_text(function).text);
}

static void put_session(struct buf *out, const msgpack_object *party,
                        const struct session_owners *owners)
{
    buf_printf(out, "session %" PRIu64, field_uint(party, "session"));
    session_owners_put(owners, field_uint(party, "session"), out);
    if (field_bytes(party, "label").len == 0) return;
    buf_put_text(out, ", label ");
    escape_put(out, field_bytes(party, "label"));
}

static void put_holders(struct buf *out, const char *indent, const msgpack_object *result,
                        const msgpack_object *lock, const struct session_owners *owners)
{
    for (struct items each = field_items(lock, "holders"); items_next(&each);) {
        buf_printf(out, "%sheld for %s by ", indent, age_of(result, each.item).text);
        put_session(out, each.item, owners);
        if (field_uint(each.item, "token") != 0)
            buf_printf(out, ", token %" PRIu64, field_uint(each.item, "token"));
        if (field_bytes(each.item, "node").len > 0) buf_put_text(out, ", node ");
        escape_put(out, field_bytes(each.item, "node"));
        buf_put_u8(out, '\n');
    }
    if (field_is_true(lock, "in_delay"))
        buf_printf(out,
                   "%sa holder has lost its grant, which stays unavailable until the lock "
                   "delay ends\n",
                   indent);
    else if (field_uint(lock, "holder_count") == 0) buf_printf(out, "%snot held\n", indent);
}

static void put_unlisted(struct buf *out, const char *indent, const msgpack_object *lock,
                         const char *name, const char *counter)
{
    const uint64_t listed = array_length(rpc_member(lock, name)),
                   count = field_uint(lock, counter);

    if (count > listed)
        buf_printf(out, "%s... and %" PRIu64 " more %s\n", indent, count - listed, name);
}

void lock_put_parties(struct buf *out, const char *indent, const msgpack_object *result,
                      const msgpack_object *lock, const struct session_owners *owners)
{
    const uint64_t absent = field_uint(lock, "absent_waiters"),
                   waiting = field_uint(lock, "waiter_count") + absent;

    put_holders(out, indent, result, lock, owners);
    put_unlisted(out, indent, lock, "holders", "holder_count");
    if (waiting > 0) buf_printf(out, "%s%" PRIu64 " waiting\n", indent, waiting);
    for (struct items each = field_items(lock, "waiters"); items_next(&each);) {
        buf_printf(out, "%s  for %s%s in %s: ", indent,
                   field_is_true(each.item, "older") ? "over " : "",
                   age_of(result, each.item).text,
                   escape_text(field_bytes(each.item, "function")).text);
        put_session(out, each.item, owners);
        buf_put_u8(out, '\n');
    }
    put_unlisted(out, indent, lock, "waiters", "waiter_count");
    if (absent > 0)
        buf_printf(out, "%s  %" PRIu64 " whose calls have not reached this server\n",
                   indent, absent);
}

void locks_put_deadlocks(struct buf *out, const msgpack_object *result)
{
    for (struct items each = field_items(result, "deadlocks"); items_next(&each);) {
        buf_printf(out, "deadlock %s ago, ended by failing the first call: ",
                   age_of(result, each.item).text);
        escape_put(out, field_bytes(each.item, "text"));
        buf_put_u8(out, '\n');
    }
}

void locks_put_caveats(struct buf *out, const msgpack_object *result)
{
    if (!field_is_true(result, "leader"))
        buf_put_text(out, "this server is not the leader, so it knows only the holders of "
                          "built-in locks\n");
    else if (!field_is_true(result, "complete"))
        buf_put_text(out, "holders may be missing: the leader is still loading them, or "
                          "has too many to list\n");
}
