#include "core/log/inside.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"

void log_queue_push(struct log_queue *q, struct log_item *item)
{
    item->next = NULL;
    if (q->last == NULL) {
        q->first = item;
    } else {
        q->last->next = item;
    }
    q->last = item;
}

void log_queue_splice(struct log_queue *to, struct log_queue *from)
{
    if (from->first == NULL) return;
    if (to->last == NULL) {
        to->first = from->first;
    } else {
        to->last->next = from->first;
    }
    to->last = from->last;
    *from = (struct log_queue){ 0 };
}

void log_queue_free(struct log_queue *q)
{
    for (struct log_item *item = q->first, *next; item != NULL; item = next) {
        next = item->next;
        blob_unref(item->record.vote.proposal.batch);
        free(item);
    }
    *q = (struct log_queue){ 0 };
}

struct log_item *log_item_new(const struct log_record *r, uint64_t seq)
{
    struct log_item *item = mem_alloc(sizeof *item);

    *item = (struct log_item){ .seq = seq, .record = *r };
    blob_ref(r->vote.proposal.batch);
    return item;
}

size_t log_item_bytes_max(const struct log_item *item)
{
    return LOG_RECORD_OVERHEAD + blob_bytes(item->record.vote.proposal.batch).len;
}

uint64_t log_generation_after(uint64_t generation)
{
    uint32_t low;

    if (getrandom(&low, sizeof low, GRND_NONBLOCK) != sizeof low) low = (uint32_t)getpid();
    return ((generation >> 32) + 1) << 32 | low;
}

void log_segments_add(struct log *l, struct log_segment *s)
{
    l->segments = mem_grow(l->segments, (l->segments_count + 1) * sizeof *l->segments);
    l->segments[l->segments_count++] = s;
}

int log_tail_switch(struct log *l)
{
    struct log_tail *t = &l->tail;

    /* No group will overwrite this mark, so the next segment must continue after it. */
    int err = t->mark_is_provisional ? log_tail_mark(l) : 0;
    if (err != 0) return err;

    uint64_t generation = t->segment == NULL ? 0 : t->segment->generation;
    struct log_segment_header h = { .generation = log_generation_after(generation),
                                    .cluster = l->config.cluster,
                                    .node = l->config.node,
                                    .size_kib = (uint32_t)(l->spare.bytes >> 10),
                                    .group_first = t->number + 1,
                                    .sum_before = t->sum,
                                    .base = t->base };
    struct log_segment *s = mem_alloc(sizeof *s);

    err = log_spare_take(&l->spare, &l->files, &h, s);
    if (err != 0) {
        free(s);
        return err;
    }
    pthread_mutex_lock(&l->lock);
    log_segments_add(l, s);
    t->serial = l->serial_first + (uint32_t)l->segments_count - 1;
    pthread_mutex_unlock(&l->lock);
    t->segment = s;
    t->at = LOG_SEGMENT_HEADER;
    atomic_store(&l->left, s->bytes - t->at);
    return log_blocks_begin(&t->blocks, &l->files, s, t->at);
}

/* A spare of at least `bytes`, ready to use; all in one go, since a group waits for it. */
static int make_spare(struct log *l, uint64_t bytes)
{
    struct log_spare *s = &l->spare;
    int err = 0;

    if (s->fd >= 0 && s->bytes < bytes) {
        l->bytes -= s->bytes;
        log_spare_drop(s, &l->files);
    }
    if (s->fd < 0) {
        err = log_spare_begin(s, &l->files, bytes);
        if (err == 0) l->bytes += bytes;
    }
    if (err == 0 && !s->ready) err = log_spare_fill(s, &l->files, s->bytes);
    return err;
}

bool log_tail_has_room(const struct log_tail *t, uint64_t bytes)
{
    return t->segment != NULL && t->segment->bytes - t->at >= bytes;
}

int log_tail_make_room(struct log *l, uint64_t bytes)
{
    uint64_t needed = log_whole_blocks(LOG_SEGMENT_HEADER + bytes);

    if (log_tail_has_room(&l->tail, bytes)) return 0;
    if (needed < l->config.segment_bytes) needed = l->config.segment_bytes;
    int err = make_spare(l, needed);
    return err != 0 ? err : log_tail_switch(l);
}

int log_tail_begin_segment(struct log *l)
{
    int err = make_spare(l, l->config.segment_bytes);

    return err != 0 ? err : log_tail_switch(l);
}

static void base_advance(struct log_base *base, const struct log_record *r)
{
    if (ballot_cmp(r->promised, base->promised) > 0) base->promised = r->promised;
    if (r->chosen > base->chosen) base->chosen = r->chosen;
    if (r->kind == LOG_START) base->boot = r->boot;
}

static void put_item(struct log_tail *t, struct log_group *g, struct log_item *item)
{
    size_t start = t->group.len;

    log_group_put(g, &item->record);

    size_t len = t->group.len - start;
    item->place =
        log_place_of(bytes_of(t->group.ptr + start, len), t->serial, (size_t)t->at + start);
}

static void group_begin(struct log_tail *t, struct log_group *g, size_t records_bytes)
{
    *g = (struct log_group){ .generation = t->segment->generation,
                             .number = t->number + 1,
                             .sum_before = t->sum };
    t->group = log_blocks_room(&t->blocks, LOG_GROUP_HEADER + records_bytes + LOG_ALIGN);
    log_group_begin(g, &t->group);
}

int log_tail_write(struct log *l, struct log_queue *q)
{
    struct log_tail *t = &l->tail;
    uint64_t slot_max = 0;
    size_t bytes = 0;
    struct log_group g;

    for (const struct log_item *item = q->first; item != NULL; item = item->next)
        bytes += log_item_bytes_max(item);
    group_begin(t, &g, bytes);
    for (struct log_item *item = q->first; item != NULL; item = item->next) {
        put_item(t, &g, item);
        base_advance(&t->base, &item->record);
        if (item->record.vote.slot > slot_max) slot_max = item->record.vote.slot;
    }
    uint64_t sum = log_group_end(&g);

    CHECK(t->group.len <= t->segment->bytes - t->at);
    int err = log_blocks_write(&t->blocks, t->segment, buf_bytes(&t->group), t->at);
    if (err != 0) return err;
    t->at += t->group.len;
    atomic_store(&l->left, t->segment->bytes - t->at);
    t->number = g.number;
    t->sum = sum;
    t->mark_is_provisional = false;
    t->marked =
        q->first != NULL && q->first == q->last && q->first->record.kind == LOG_MARK;
    if (slot_max > t->segment->slot_max) t->segment->slot_max = slot_max;
    return 0;
}

int log_tail_mark(struct log *l)
{
    struct log_queue q = { 0 };
    struct log_item mark = { .record = { .kind = LOG_MARK } };

    log_queue_push(&q, &mark);
    return log_tail_write(l, &q);
}

/* The tail does not advance. A group that followed the mark could reach the disk without it,
 * and recovery would take the gap for damage (L1). No group is smaller than a mark. */
int log_tail_mark_provisionally(struct log *l)
{
    struct log_tail *t = &l->tail;
    struct log_group g;

    group_begin(t, &g, LOG_RECORD_OVERHEAD);
    log_group_put(&g, &(struct log_record){ .kind = LOG_MARK });
    (void)log_group_end(&g);
    CHECK(log_tail_has_room(t, t->group.len));
    t->mark_is_provisional = true; /* even a failed write may have reached the file */
    return log_blocks_write_unsynced(&t->blocks, t->segment, buf_bytes(&t->group), t->at);
}
