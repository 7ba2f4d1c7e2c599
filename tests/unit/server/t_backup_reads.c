/* How a server lends its snapshot to the reader of a backup.
 *
 * Method: this file replaces the on-disk state, the log, the replica and the connection. */
#include "core/backup/backup.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/loop/backup_snapshot.h"
#include "core/server/loop/driver_inside.h"
#include "tests/lib/process/captured.h"

static struct kv_overlay cells;
static struct machine machine;
static struct config config = { .id = 2, .cluster = "prod" };
static struct datadir datadir;
static struct driver driver;
static struct service service;
static struct msgpack_all all;
static struct conn *reader, *other;
static struct buf responses, calls;
static struct fake {
    uint64_t now_ms, flushed;
    bool peer_has_copy, borrowed, not_ready, is_empty, differs;
} fake;

#pragma GCC diagnostic ignored "-Wunused-parameter"

uint64_t uv_now(const uv_loop_t *loop)
{
    return fake.now_ms;
}
struct buf *conn_out(struct conn *c)
{
    return &responses;
}
bool driver_differs(const struct driver *d)
{
    return fake.differs;
}
bool conn_acl_denies_backup(const struct conn *c, struct bytes entries, bool is_unsure)
{
    return false;
}
const struct tree_tally *driver_tally(const struct driver *d)
{
    return &machine.tally;
}
uint64_t driver_founding(const struct driver *d)
{
    return 9;
}
struct machine *replica_machine(struct replica *r)
{
    return &machine;
}
uint64_t state_flushed(const struct state *s)
{
    return fake.flushed;
}
void state_flush(struct state *s, uint64_t slot)
{
    buf_printf(&calls, "flush %d;", (int) slot);
}
bool state_copy_lend(struct state *s)
{
    return fake.borrowed = !fake.peer_has_copy;
}
bool state_copy_is_borrowed(const struct state *s)
{
    return fake.borrowed;
}
bool state_copy_ready(struct state *s, struct bytes after, size_t bytes_aim)
{
    return !fake.not_ready;
}

struct replica_status replica_status(const struct replica *r)
{
    return (struct replica_status){ .chosen = 8, .level.number = 1 };
}

void state_copy_close(struct state *s)
{
    OK(fake.borrowed);
    fake.borrowed = false;
}

bool state_copy_get(struct state *s, struct bytes key, struct buf *value)
{
    struct bytes found;

    buf_clear(value);
    if (fake.is_empty || !kv_get(&cells.view, key, &found)) return false;
    buf_put_bytes_raw(value, found);
    return true;
}

/* The chunk after "z" is empty and the last one. Every other chunk repeats `after`. */
bool state_copy_read(struct state *s, struct bytes after, size_t bytes_aim, struct buf *out)
{
    const bool last = bytes_equal(after, BYTES_LIT("z"));

    if (!last) buf_put_bytes_raw(out, after);
    return last;
}

static void begin(void)
{
    fake = (struct fake){ .now_ms = 50000, .flushed = 1 };
    driver.replica = (struct replica *) &fake;
    driver.config.datadir = &datadir;
    service.driver = &driver;
    service.config = &config;
    backups_fini(&all.backups);
    all.backups = (struct backups){ 0 };
    for (struct conn *c = reader; c != NULL; c = c == reader ? other : NULL) {
        c->service = &service;
        c->all = &all;
        c->closing = false;
    }
    buf_clear(&calls);
}

static const char *describe_head(const msgpack_object *result)
{
    struct backup_head h;

    IS(backup_head_decode(rpc_bytes(rpc_member(result, "head")), &h), 0);
    OK(h.founding == 9 && h.node == 2 && h.build[0] != '\0');
    return formatted("%s at %d, %d nodes", h.cluster,
                     (int) rpc_uint(rpc_member(result, "slot"), 0),
                     (int) rpc_uint(rpc_member(result, "nodes"), 0));
}

/* Runs one turn of the loop, and describes the response since the last call. */
static const char *turn(void)
{
    struct rpc_message m;
    msgpack_zone zone;

    if (responses.len == 0) backups_turn(&service, &all.backups);
    if (responses.len == 0) return "";
    OK(msgpack_zone_init(&zone, 1024));
    IS(rpc_decode(buf_bytes(&responses), &zone, &m), 0);
    IS(m.msgid, 7);
    const struct bytes chunk = rpc_bytes(rpc_member(m.result, "cells"));
    const char *text =
        rpc_member(m.error, "name") != NULL
            ? as_text(rpc_bytes(rpc_member(m.error, "name")))
        : chunk.ptr == NULL
            ? describe_head(m.result)
            : formatted("%s %s", as_text(chunk),
                        rpc_is_true(rpc_member(m.result, "more")) ? "more" : "end");

    msgpack_zone_destroy(&zone);
    buf_clear(&responses);
    return text;
}

static const char *ask(struct conn *c, uint64_t slot, const char *after)
{
    static struct rpc_values values;

    values.BACKUP_READ.slot.number = slot;
    values.BACKUP_READ.after.bytes = bytes_str(after);
    backups_ask(c, 7, &values);
    return turn();
}

#define HEAD "prod at 1, 1 nodes"

static void a_backup_waits_for_the_flush_the_disk_and_its_reader(void)
{
    begin();
    fake.flushed = 0;
    STR(ask(reader, 0, ""), "");
    BYTES(buf_bytes(&calls), "flush 1;");
    STR(ask(reader, 0, ""), "busy");
    fake.flushed = 1;
    STR(turn(), HEAD);
    STR(turn(), "");
    fake.not_ready = true;
    STR(ask(reader, 1, "a"), "");
    fake.not_ready = false;
    reader->out.pending.len = BACKUP_CHUNK_BYTES;
    STR(turn(), "");
    reader->out.pending.len = 0;
    STR(turn(), "a more");
    STR(turn(), "");
    STR(ask(reader, 1, "bc"), "bc more");
    STR(ask(reader, 1, "z"), " end");
    OK(!fake.borrowed);
    STR(ask(reader, 1, ""), "stale");
    STR(ask(other, 0, ""), HEAD);
    STR(ask(other, 0, ""), HEAD);
}

static void a_server_that_cannot_serve_a_backup_says_why(void)
{
    const struct {
        bool *flag;
        const char *error;
    } cases[] = { { &service.stopping, "stopping" },
                  { &service.installing, "stopping" },
                  { &fake.differs, "damaged" },
                  { &fake.peer_has_copy, "busy" },
                  { &fake.is_empty, "no_node" } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        *cases[i].flag = true;
        STR(ask(reader, 0, ""), cases[i].error);
        OK(!fake.borrowed);
        *cases[i].flag = false;
        STR(ask(other, 0, ""), HEAD);
    }
    begin();
    driver.replica = NULL;
    STR(ask(reader, 0, ""), "stopping");
    BYTES(buf_bytes(&calls), "");
    OK(!backup_snapshot_is_open(NULL));
}

static void a_peer_takes_the_snapshot_away_from_a_backup(void)
{
    begin();
    STR(ask(reader, 0, ""), HEAD);
    fake.borrowed = false;
    STR(turn(), "");
    STR(ask(reader, 1, "a"), "stale");
    STR(ask(other, 0, ""), HEAD);
}

static void a_reader_that_leaves_or_is_silent_loses_the_snapshot(void)
{
    for (int how = 0; how < 4; how++) {
        begin();
        STR(ask(reader, 0, ""), HEAD);
        fake.not_ready = true;
        if (how == 3) STR(ask(reader, 1, "a"), "");
        fake.now_ms += BACKUP_HOLD_MS - 1;
        backups_leave(other);
        STR(turn(), "");
        STR(ask(other, 0, ""), "busy");
        if (how == 0) backups_leave(reader);
        else if (how == 1) reader->closing = true;
        else fake.now_ms++;
        STR(turn(), how == 3 ? "timeout" : "");
        OK(!fake.borrowed);
        STR(ask(other, 0, ""), HEAD);
    }
}

int main(void)
{
    bool counted;

    kv_overlay_init(&cells, NULL, 1);
    if (machine_init(&machine, &cells) != 0 ||
        machine_apply(&machine, &(struct proposal){ 0 }, NULL, NULL, &counted) != 0)
        return 1;
    reader = mem_zalloc(sizeof *reader);
    other = mem_zalloc(sizeof *other);
    TEST(a_backup_waits_for_the_flush_the_disk_and_its_reader);
    TEST(a_server_that_cannot_serve_a_backup_says_why);
    TEST(a_peer_takes_the_snapshot_away_from_a_backup);
    TEST(a_reader_that_leaves_or_is_silent_loses_the_snapshot);
    free(reader);
    free(other);
    backups_fini(&all.backups);
    buf_fini(&responses);
    buf_fini(&calls);
    machine_fini(&machine);
    kv_overlay_fini(&cells);
    return tap_done();
}
