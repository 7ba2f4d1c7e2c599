#include "core/server/history_feed.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "core/base/os_file.h"
#include "core/history/authors.h"
#include "core/server/admin/note_kinds.h"
#include "core/server/clients/history_reads.h"
#include "core/server/peers/notes.h"

enum {
    NOTE_EVERY_MS = 20, /* a note for each write would cost a system call for each peer */
    NOTE_BYTES_AIM = 16 << 10,
    HOUR_MS = 3600 * 1000,
};

static void wake_loop(void *ctx)
{
    waker_wake(&((struct history_feed *) ctx)->waker);
}

void history_feed_open(struct history_feed *f, struct service *s,
                       const struct datadir *datadir)
{
    char path[CONFIG_PATH_MAX + 16];
    const struct history_config config = {
        .path = path,
        .seed = datadir->identity.incarnation,
        .limits = { s->config->history_bytes_max,
                    (uint64_t) s->config->history_hours * HOUR_MS },
        .on_found = wake_loop,
        .ctx = f,
    };

    snprintf(path, sizeof path, "%s/history", datadir->path);
    if (config.limits.bytes == 0) {
        os_remove_tree(path);
        return;
    }
    f->service = s;
    waker_init(&f->waker, s->loop);
    CHECK(uv_timer_init(s->loop, &f->timer) == 0);
    f->timer.data = f;
    s->history = history_open(&config);
}

void history_feed_close(struct history_feed *f)
{
    if (f->service == NULL) return;
    history_reads_cancel(f->service);
    history_close(f->service->history);
    f->service->history = NULL;
    waker_close(&f->waker);
    uv_close((uv_handle_t *) &f->timer, NULL);
    buf_fini(&f->spans);
    buf_fini(&f->note);
    f->service = NULL;
}

/* --- notes --- */

static void send_note(struct history_feed *f)
{
    struct driver *d = f->service->driver;
    const struct members members = roster_sets(driver_roster(d));
    const nodes_set others =
        (members.voters | members.learners) & ~node_bit(f->service->config->id);

    if (others != 0) peer_notes_send(driver_peers(d), others, buf_bytes(&f->note));
    buf_clear(&f->note);
}

static void on_note_due(uv_timer_t *timer)
{
    struct history_feed *f = timer->data;

    if (f->note.len > 0) send_note(f);
    else uv_timer_stop(timer);
}

static void publish_spans(struct history_feed *f)
{
    history_add_authors(f->service->history, f->service->config->id, buf_bytes(&f->spans));
    if (f->note.len == 0) buf_put_u8(&f->note, NOTE_AUTHORS);
    buf_put_bytes_raw(&f->note, buf_bytes(&f->spans));
    buf_clear(&f->spans);
    f->last.conn_number = 0;
    if (!uv_is_active((uv_handle_t *) &f->timer)) {
        uv_timer_start(&f->timer, on_note_due, NOTE_EVERY_MS, NOTE_EVERY_MS);
        send_note(f);
    } else if (f->note.len >= NOTE_BYTES_AIM) {
        send_note(f);
    }
}

/* --- transactions --- */

void history_feed_txn(struct history_feed *f, const struct txn *t, uint64_t zxid)
{
    f->awaits_answer = false;
    if (f->service == NULL || !history_add_txn(f->service->history, t, zxid)) return;
    f->previous = f->recorded;
    f->recorded = zxid;
    f->awaits_answer = t->origin == f->service->config->id && (t->flags & TXN_FINAL) != 0;
}

/* ZooKeeper clients have no name. */
static struct bytes client_of(const struct conn *c, char room[INET6_ADDRSTRLEN])
{
    struct in6_addr address;

    if (c->name[0] != '\0') return bytes_str(c->name);
    memcpy(&address, c->address, sizeof address);
    if (IN6_IS_ADDR_UNSPECIFIED(&address)) return BYTES_LIT("localhost");
    if (IN6_IS_ADDR_V4MAPPED(&address))
        inet_ntop(AF_INET, c->address + 12, room, INET6_ADDRSTRLEN);
    else inet_ntop(AF_INET6, &address, room, INET6_ADDRSTRLEN);
    return bytes_str(room);
}

static void add_span(struct history_feed *f, const struct job *j)
{
    const bool is_call = j->class == JOB_CALL;
    char room[INET6_ADDRSTRLEN];

    static_assert((int) JOB_ABOUT_BYTES <= (int) AUTHOR_NAME_BYTES_MAX,
                  "a span holds the function");
    if (!is_call && f->last.conn_number == j->conn->number && f->last.zxid == f->previous) {
        span_extend(&f->spans, f->last.offset, f->recorded);
    } else {
        f->last.offset = span_encode(&f->spans, f->recorded, client_of(j->conn, room),
                                     bytes_of(j->about, is_call ? j->about_len : 0));
        f->last.conn_number = is_call ? 0 : j->conn->number;
    }
    f->last.zxid = f->recorded;
    if (f->spans.len >= NOTE_BYTES_AIM) publish_spans(f);
}

void history_feed_answer(struct history_feed *f, uint64_t tag)
{
    const struct job *j = f->awaits_answer ? job_find(&f->service->jobs, tag) : NULL;

    f->awaits_answer = false;
    if (j != NULL) add_span(f, j);
}

void history_feed_applied(struct history_feed *f)
{
    f->awaits_answer = false;
    if (f->spans.len > 0) publish_spans(f);
}
