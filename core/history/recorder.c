#include "core/history/recorder.h"

#include "core/tree/acl_access.h"
#include "core/tree/path.h"
#include "core/tree/priors.h"

enum { SMALL_VALUES_BYTES = 512 };

void recorder_fini(struct recorder *r)
{
    buf_fini(&r->blocks);
}

void erasure_encode(struct buf *out, struct bytes path, bool recursive)
{
    buf_put_u8(out, recursive ? 'r' : 'n');
    buf_put_bytes_raw(out, path);
}

/* The directory's other children, the old versions of recipes, stay. An erasure also sets the directory,
 * except in 0.5.0. After one of those, only the last change of the children is known. */
uint64_t erasure_last(struct kv_view *view, uint64_t ignored)
{
    struct node n;

    if (!node_read_head(view, BYTES_LIT(ERASURES_PATH), &n)) return 0;
    const uint64_t erasures = n.created - n.children;

    if (erasures <= ignored) return 0;
    return erasures == (uint64_t) n.version ? n.mzxid : n.pzxid;
}

static void end_block(struct recorder *r)
{
    if (r->is_open) block_end(&r->blocks, r->block_offset, &r->block);
    r->is_open = false;
}

static void begin_block(struct recorder *r, uint64_t from, uint64_t time_ms)
{
    r->block = (struct history_block){ .covers = { from, from - 1, time_ms, time_ms },
                                       .erased_zxid = r->erased_zxid };
    r->block_offset = block_begin(&r->blocks);
    r->is_open = true;
}

/* Only the state tells whether the missed transactions erased something. If the next one is an
 * erasure itself, a count of one shows that it is the first. */
static void resume(struct recorder *r, struct kv_view *view, uint64_t from,
                   uint64_t time_ms)
{
    const uint64_t last = erasure_last(view, 0);

    /* An empty block is replaced, so that a recorder without room does not grow. */
    if (r->is_open && r->block.covers.from > r->block.covers.through)
        r->blocks.len = r->block_offset;
    else end_block(r);
    r->erased_zxid = last == from ? erasure_last(view, 1) : last;
    r->has_news = true;
    begin_block(r, from, time_ms);
}

void recorder_reach(struct recorder *r, struct kv_view *view, uint64_t zxid,
                    uint64_t time_ms)
{
    if (time_ms == 0)
        return; /* the first transaction must date the beginning of the history */
    if (zxid != r->zxid) resume(r, view, zxid + 1, time_ms);
    r->zxid = zxid;
}

static struct bytes user_name(struct recorder *r, struct kv_view *view, uint64_t by)
{
    struct access_principal *user = &r->users[by % RECORDER_USERS];

    if (by == PRINCIPAL_UNCHECKED) return BYTES_LIT("");
    if (user->key != by && !principal_find(view, by, user)) user->key = 0;
    return bytes_str(user->name);
}

static void describe(struct history_record *record, const struct prior *p)
{
    const struct node *n = &p->node;

    record->kind = p->kind == OP_SET      ? RECORD_SET
                   : p->kind == OP_CREATE ? RECORD_CREATE
                   : p->kind == OP_DELETE ? RECORD_DELETE
                                          : RECORD_ACL;
    record->path = p->path;
    record->acl = n->acl;
    record->old = n->data;
    record->new = p->kind == OP_SET || p->kind == OP_CREATE ? p->data : (struct bytes){ 0 };
    record_trim(record);
    record->czxid = n->czxid;
    record->ctime_ms = (uint64_t) n->ctime;
    record->life = (uint8_t) n->life;
    record->life_ms = n->life_ms;
    record->sequence = n->created;
    record->version =
        (uint32_t) (p->kind == OP_SET ? node_version_after(n->version) : n->version);
}

/* An administrator can create the node by hand, with any data. */
static void add_erasure(struct recorder *r, const struct history_record *base,
                        struct bytes request)
{
    struct history_record record = { .kind = request.ptr[0] == 'r' ? RECORD_ERASED_TREE
                                                                   : RECORD_ERASED,
                                     .origin = base->origin,
                                     .zxid = base->zxid,
                                     .index = base->index,
                                     .time_ms = base->time_ms,
                                     .session = base->session,
                                     .user = base->user,
                                     .path = bytes_of(request.ptr + 1, request.len - 1) };

    r->erased_zxid = record.zxid;
    if (path_check_long(record.path) == 0) record_encode(&r->blocks, &record);
}

/* It is a record of its own, because it must outlast the node's changes (H5 in search.h). */
static void add_tree_acl(struct recorder *r, const struct history_record *deletion)
{
    if (deletion->acl.len == 0 || deletion->sequence == 0 || !acl_is_private(deletion->acl))
        return;
    record_encode(&r->blocks, &(struct history_record){ .kind = RECORD_TREE_ACL,
                                                        .zxid = deletion->zxid,
                                                        .index = deletion->index,
                                                        .time_ms = deletion->time_ms,
                                                        .path = deletion->path,
                                                        .acl = deletion->acl });
}

static void add_records(struct recorder *r, const struct txn *t, uint64_t zxid)
{
    const struct priors *priors = t->priors;
    struct history_record record = { .origin = t->origin,
                                     .zxid = zxid,
                                     .time_ms = (uint64_t) priors->time_ms,
                                     .session = t->session,
                                     .user = user_name(r, priors->view, t->by) };
    const bool has_room = r->blocks.len <= RECORDER_VALUES_BYTES_MAX;
    struct prior prior;

    for (struct reader all = reader_of(buf_bytes(&priors->all));
         priors_next(&all, &prior);) {
        if (prior.kind == OP_TOUCH && prior.node.acl.len == 0) continue;
        describe(&record, &prior);
        if (prior.lacks_data ||
            (!has_room && record.old.len + record.new.len > SMALL_VALUES_BYTES))
            record_encode_marker(&r->blocks, &record);
        else record_encode(&r->blocks, &record);
        if (prior.kind == OP_DELETE) add_tree_acl(r, &record);
        record.index++;
    }
    if (priors->erasure.len > 0) add_erasure(r, &record, priors->erasure);
    r->has_news = true;
}

bool recorder_add(struct recorder *r, const struct txn *t, uint64_t zxid)
{
    const struct priors *priors = t->priors;
    const uint64_t time_ms = (uint64_t) priors->time_ms;
    const bool has_records = priors->all.len > 0 || priors->erasure.len > 0;

    if (r->blocks.len > RECORDER_BYTES_MAX) return false;
    if (zxid != r->zxid + 1) resume(r, priors->view, zxid, time_ms);
    if (r->is_open && block_is_full(&r->blocks, r->block_offset)) end_block(r);
    if (!r->is_open) begin_block(r, zxid, time_ms);
    r->zxid = r->block.covers.through = zxid;
    r->block.covers.through_ms = time_ms;
    if (has_records) add_records(r, t, zxid);
    return has_records;
}

void recorder_take(struct recorder *r, struct buf *out)
{
    end_block(r);
    r->has_news = false;
    if (out->len == 0) {
        const struct buf empty = *out;

        *out = r->blocks;
        r->blocks = empty;
        buf_reserve(&r->blocks, out->len); /* or the event loop would copy it as it grows */
    } else {
        buf_put_bytes_raw(out, buf_bytes(&r->blocks));
        buf_clear(&r->blocks);
    }
}
