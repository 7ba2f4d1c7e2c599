#include "core/backup/slots.h"

#include "core/base/blob.h"
#include "core/base/errors.h"

enum { SLOTS_HEAD = 1, SLOTS_SLOT };

static const char WHAT[] = "archive";

void slots_begin(struct records_out *w, struct buf *out, const struct slots_head *h)
{
    struct buf head = { 0 };

    records_begin(w, out, WHAT, SLOTS_VERSION);
    buf_put_bytes(&head, bytes_str(h->cluster));
    buf_put_u64(&head, h->founding);
    buf_put_uint(&head, h->first);
    records_put(w, out, SLOTS_HEAD, buf_bytes(&head));
    buf_fini(&head);
}

void slots_put(struct records_out *w, struct buf *out, const struct proposal *p)
{
    const struct bytes batch = blob_bytes(p->batch);
    struct buf body = { 0 };

    buf_put_uint(&body, p->reign.round);
    buf_put_uint(&body, p->reign.node);
    buf_put_uint(&body, p->reign_first);
    buf_put_uint(&body, p->members.number);
    buf_put_uint(&body, p->members.voters);
    buf_put_uint(&body, p->members.learners);
    buf_put_bytes(&body, batch);
    records_put(w, out, SLOTS_SLOT, buf_bytes(&body));
    buf_fini(&body);
}

static bool head_read(struct slots_head *h, struct bytes body)
{
    struct reader r = reader_of(body);
    const struct bytes cluster = read_bytes(&r, SLOTS_CLUSTER_MAX);

    *h = (struct slots_head){ .founding = read_u64(&r), .first = read_uint(&r) };
    if (cluster.len > 0) memcpy(h->cluster, cluster.ptr, cluster.len);
    return reader_done(&r) && h->first > 0;
}

int slots_open(struct slots_in *r, records_read_fn read, void *ctx)
{
    struct bytes body;
    uint8_t kind;

    *r = (struct slots_in){ 0 };
    int code = records_open(&r->records, read, ctx, WHAT, SLOTS_VERSION);
    if (code == 0) code = records_next(&r->records, &kind, &body);
    if (code != 0) return code;
    if (kind != SLOTS_HEAD || !head_read(&r->head, body)) {
        return records_refuse(&r->records, "the archive header is missing or invalid");
    }
    r->slot = r->head.first - 1;
    return 0;
}

void slots_close(struct slots_in *r)
{
    records_close(&r->records);
}

int slots_next(struct slots_in *in, uint64_t *slot, struct proposal *p)
{
    struct bytes body;
    uint8_t kind;
    const int code = records_next(&in->records, &kind, &body);

    *slot = 0;
    *p = (struct proposal){ 0 };
    if (code != 0 || kind == RECORD_END) return code;
    struct reader r = reader_of(body);
    p->reign.round = read_uint(&r);
    p->reign.node = (uint32_t) read_uint(&r);
    p->reign_first = read_uint(&r);
    p->members.number = (uint32_t) read_uint(&r);
    p->members.voters = (nodes_set) read_uint(&r);
    p->members.learners = (nodes_set) read_uint(&r);
    const struct bytes batch = read_bytes(&r, SIZE_MAX);
    if (!reader_done(&r) || kind != SLOTS_SLOT ||
        (batch.ptr != NULL) != (p->reign.round > 0)) {
        return records_refuse(&in->records,
                              "the archive is damaged: a log entry is malformed");
    }
    if (batch.ptr != NULL) p->batch = blob_new(batch);
    *slot = ++in->slot;
    return 0;
}
