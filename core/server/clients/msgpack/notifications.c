#include "core/server/clients/msgpack/notifications.h"

#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/clients/watches.h"

static struct buf *begin(struct conn *c, const char *name, uint32_t params)
{
    struct buf *out = conn_out(c);

    rpc_notification_begin(out, name);
    pack_array(out, params);
    return out;
}

/* A run of consecutive watch firings for the same event. The event is sent at most twice: with
 * data for the watches that asked for it, and without data for the rest. */
struct same_event {
    const struct watch_firing *firings;
    uint32_t count, values; /* the number of firings, and how many of them want the data */
};

static struct same_event same_event_at(const struct watch_firing *f, size_t count)
{
    struct same_event same = { .firings = f };

    for (; same.count < count && f[same.count].event == f->event; same.count++)
        same.values += f[same.count].value;
    return same;
}

static bool has_both_forms(const struct same_event *same)
{
    return same->values > 0 && same->values < same->count;
}

/* Encodes [watch, kind, path, data]. `watch` is an array if the event fires several watches. */
static void put_event(struct conn *c, const struct changes *changes,
                      const struct same_event *same, bool value)
{
    struct buf *out = conn_messages(c);
    const struct watch_firing *f = same->firings;
    const struct event *e = changes_at(changes, f->event);
    const bool data = value && (e->kind == EVENT_CREATED || e->kind == EVENT_CHANGED);
    const uint32_t watches = value ? same->values : same->count - same->values;

    pack_array(out, 3u + data);
    if (watches > 1) pack_array(out, watches);
    for (uint32_t i = 0; i < same->count; i++) {
        if (f[i].value == value) pack_uint(out, f[i].id);
    }
    pack_cstr(out, event_name(e->kind));
    pack_str(out, e->path);
    if (data) pack_bin(out, e->data);
}

void notify_events(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count)
{
    struct buf *out = conn_out(c);
    struct same_event same;
    uint32_t events = 0;

    /* What begin(c, "events", 2) writes. A loop iteration can send 250,000 of these. */
    buf_put_bytes_raw(out, BYTES_LIT("\x93\x02\xa6"
                                     "events\x92"));
    for (size_t i = 0; i < count; i += same.count) {
        same = same_event_at(firings + i, count - i);
        events += 1u + has_both_forms(&same);
    }
    pack_uint(out, zxid);
    pack_array(out, events);
    for (size_t i = 0; i < count; i += same.count) {
        same = same_event_at(firings + i, count - i);
        put_event(c, changes, &same, firings[i].value);
        if (has_both_forms(&same)) put_event(c, changes, &same, !firings[i].value);
    }
}

void notify_lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count)
{
    struct buf *out = begin(c, "lagged", 2);

    pack_uint(out, zxid);
    pack_array(out, (uint32_t) count);
    for (size_t i = 0; i < count; i++) pack_uint(out, ids[i]);
}

void notify_page(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more)
{
    struct reader r = reader_of(nodes);
    struct buf *out = begin(c, "nodes", 4);

    pack_uint(out, zxid);
    pack_uint(out, id);
    pack_array(out, count);
    while (count-- > 0) {
        const struct page_node n = page_node_next(&r);
        pack_array(out, 2u + n.value);
        pack_str(out, n.path);
        pack_uint(out, n.mzxid);
        if (n.value) pack_bin(out, n.data);
    }
    pack_bool(out, more);
}

void notify_progress(struct conn *c, uint64_t zxid)
{
    pack_uint(begin(c, "progress", 1), zxid);
}

void notify_moved(struct conn *c, uint64_t session)
{
    pack_uint(begin(c, "moved", 1), session);
}

void notify_session_ended(struct conn *c, uint64_t session)
{
    pack_uint(begin(c, "session_ended", 1), session);
}

void notify_closing(struct conn *c, const char *why)
{
    pack_cstr(begin(c, "closing", 1), why);
}
