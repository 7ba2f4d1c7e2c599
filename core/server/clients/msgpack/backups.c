#include "core/server/clients/msgpack/backups.h"

#include "core/backup/backup.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/msgpack/conn_state.h"
#include "core/server/setup/version.h"
#include "core/server/loop/backup_snapshot.h"

static void end(struct service *s, struct backups *b)
{
    if (b->open) backup_snapshot_close(s->driver);
    b->reader = NULL;
    b->open = b->asked = false;
}

static void refuse(struct service *s, struct backups *b, int code, const char *why)
{
    rpc_error(conn_out(b->reader), b->msgid, code, why);
    end(s, b);
}

/* --- the first response --- */

static bool get_cell(void *ctx, struct bytes key, struct buf *value)
{
    return backup_snapshot_get(ctx, key, value);
}

static void copy_name(char to[BACKUP_NAME_MAX + 1], const char *from)
{
    const size_t len = strnlen(from, BACKUP_NAME_MAX);

    memcpy(to, from, len);
    to[len] = '\0';
}

static int describe(struct service *s, struct backup_head *h)
{
    *h = (struct backup_head){ .founding = driver_founding(s->driver),
                               .node = s->config->id };
    copy_name(h->cluster, s->config->cluster);
    copy_name(h->build, TIDELOCK_VERSION);
    return backup_describe(h, get_cell, s->driver);
}

static void put_head(struct backups *b, const struct backup_head *h)
{
    struct buf *out = conn_out(b->reader), head = { 0 };

    backup_head_encode(&head, h);
    rpc_response_begin(out, b->msgid);
    pack_map(out, 3);
    pack_cstr(out, "slot");
    pack_uint(out, b->slot);
    pack_cstr(out, "nodes");
    pack_uint(out, h->tally.nodes);
    pack_cstr(out, "head");
    pack_bin(out, buf_bytes(&head));
    buf_fini(&head);
}

/* Opens the snapshot and sends the backup's head. Does nothing until all changes that were
 * applied before the request are on disk. */
static void begin(struct service *s, struct backups *b)
{
    struct backup_head head;
    int code = backup_snapshot_open(s->driver, b->slot);

    if (code == ERR_PENDING) return;
    if (code != 0) {
        refuse(s, b, code,
               "this server is sending a snapshot to a lagging server: retry later");
        return;
    }
    b->open = true;
    buf_clear(&b->sent);
    code = describe(s, &head);
    if (code != 0) {
        refuse(s, b, code, "this server has no data to back up");
        return;
    }
    b->slot = head.slot;
    b->asked = false;
    put_head(b, &head);
}

/* --- later responses --- */

static void note_sent(struct backups *b, struct bytes cells)
{
    struct reader r = reader_of(cells);
    struct bytes key, value, last = { 0 };

    while (backup_cell_next(&r, &key, &value)) last = key;
    buf_clear(&b->sent);
    buf_put_bytes_raw(&b->sent, last);
}

static void put_cells(struct service *s, struct backups *b)
{
    const struct bytes after = buf_bytes(&b->after);
    struct buf *out, cells = { 0 };
    bool last;

    if (out_queued(&b->reader->out) >= BACKUP_CHUNK_BYTES) return;
    if (!backup_snapshot_read(s->driver, after, BACKUP_CHUNK_BYTES, &cells, &last)) return;
    const bool is_unsure = bytes_cmp(after, buf_bytes(&b->sent)) > 0 ||
                           driver_tally(s->driver)->private_zxid != b->private_zxid;

    if (conn_acl_denies_backup(b->reader, buf_bytes(&cells), is_unsure)) {
        refuse(s, b, ERR_NOT_PERMITTED,
               "ZooKeeper ACLs protect some nodes: save the backup as an administrator, "
               "such as "
               "with `--servers unix:DATA/admin.sock`");
        buf_fini(&cells);
        return;
    }
    note_sent(b, buf_bytes(&cells));
    out = conn_out(b->reader);
    rpc_response_begin(out, b->msgid);
    pack_map(out, 2);
    pack_cstr(out, "cells");
    pack_bin(out, cells.len > 0 ? buf_bytes(&cells) : BYTES_LIT(""));
    pack_cstr(out, "more");
    pack_bool(out, !last);
    buf_fini(&cells);
    b->asked = false;
    if (last) end(s, b);
}

void backups_turn(struct service *s, struct backups *b)
{
    if (b->reader == NULL) return;
    if (!conn_hears(b->reader)) {
        end(s, b);
    } else if (uv_now(s->loop) - b->heard_ms >= BACKUP_HOLD_MS) {
        if (b->asked)
            refuse(s, b, ERR_TIMEOUT,
                   "the server timed out while reading its data for the backup: retry the "
                   "backup");
        end(s, b);
    } else if (b->asked && !b->open) {
        begin(s, b);
    } else if (b->asked && !backup_snapshot_is_open(s->driver)) {
        refuse(s, b, ERR_STALE,
               "the backup was interrupted because this server had to send a snapshot to a "
               "lagging server: start the backup again");
    } else if (b->asked) {
        put_cells(s, b);
    }
}

/* --- requests --- */

/* Returns NULL if the backup may start or continue, and otherwise the reason. */
static const char *judge(const struct service *s, const struct backups *b,
                         const struct conn *c, uint64_t slot, int *code)
{
    *code = ERR_STOPPING;
    if (s->stopping || s->installing)
        return "the server is stopping or installing a snapshot: retry the backup later, "
               "or use another server";
    *code = ERR_DAMAGED;
    if (driver_differs(s->driver)) {
        return "this server's on-disk state is corrupt: back up from another server";
    }
    *code = ERR_BUSY;
    if (b->reader != NULL && (b->reader != c || b->asked)) {
        return "another backup is being taken from this server";
    }
    *code = ERR_STALE;
    if (slot != 0 && (b->reader != c || slot != b->slot)) {
        return "the backup's snapshot is no longer available: to start a new backup, "
               "repeat the request without the `slot` parameter";
    }
    return NULL;
}

void backups_ask(struct conn *c, uint32_t msgid, const struct rpc_values *values)
{
    struct service *s = c->service;
    struct backups *b = &((struct msgpack_all *) c->all)->backups;
    const uint64_t slot = values->BACKUP_READ.slot.number;
    const struct bytes after = values->BACKUP_READ.after.bytes;
    int code;
    const char *why = judge(s, b, c, slot, &code);

    if (why != NULL) {
        rpc_error(conn_out(c), msgid, code, why);
        return;
    }
    if (slot == 0) {
        end(s, b);
        b->slot = backup_snapshot_prepare(s->driver);
        b->private_zxid = driver_tally(s->driver)->private_zxid;
    }
    b->reader = c;
    b->asked = true;
    b->msgid = msgid;
    b->heard_ms = uv_now(s->loop);
    buf_clear(&b->after);
    buf_put_bytes_raw(&b->after, after);
}

void backups_leave(struct conn *c)
{
    struct backups *b = &((struct msgpack_all *) c->all)->backups;

    if (b->reader == c) end(c->service, b);
}

void backups_fini(struct backups *b)
{
    buf_fini(&b->after);
    buf_fini(&b->sent);
}
