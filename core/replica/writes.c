/* writes.c -- requests that go through the log: kept until answered, sent to the leader of
 * each reign once and in order. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/txn/rejected_request.h"
#include "core/machine/request.h"
#include "core/replica/internal.h"

/* --- pending requests --- */

enum {
    SLOT_BITS = 16,
    CHANNEL_BITS = 24, /* numberings of one start of a server; the start stands above */
    FORWARD_BYTES_ACKED = 16 << 10, /* a frame of this size is acknowledged on arrival */
    /* What one origin may have in the leader's queue: all that it can have pending, and as much from
     * before its restart. Forwards arrive in order, so users who filled the queue would delay all others
     * of that origin. */
    INBOX_COUNT_MAX = LIMIT(2 * PENDING_COUNT_MAX, PENDING_COUNT_MAX / NODES_MAX),
    INBOX_BYTES_MAX = LIMIT(2 * PENDING_BYTES_MAX, PENDING_BYTES_MAX * 3 / 4),
    /* Replaces FORWARDS_MAX on a paced link, which limits the bytes in flight by itself. A
     * leader that does not pace has a smaller queue, and would drop most of these. */
    FORWARDS_PACED_MAX = LIMIT(PENDING_COUNT_MAX * 3 / 8, FORWARDS_MAX),
};

static_assert(PENDING_COUNT_MAX <= 1u << SLOT_BITS, "a wire tag has room for the slot");

static enum step_result resolve_first(struct work_source *source);

static struct pending *pending_of(struct list *link)
{
    return CONTAINER_OF(link, struct pending, link);
}

static struct pending *sent_of(struct list *link)
{
    return CONTAINER_OF(link, struct pending, by_sent);
}

/* A wire tag is unique over restarts, since a batch of an earlier life may still be applied:
 * boot in the top 16 bits, a generation in the middle, the slot below. */
void writes_init(struct replica *r, uint64_t boot)
{
    struct writes *w = &r->writes;

    list_init(&w->all);
    list_init(&w->sent);
    list_init(&w->spares);
    flows_init(&w->queue, r->scheduler, resolve_first);
    w->unsent = &w->sent;
    w->number_next = 1;
    w->acked = 1;
    w->channel = boot << CHANNEL_BITS;
    w->generation = boot << 32;
    w->slots = mem_zalloc(PENDING_COUNT_MAX * sizeof w->slots[0]);
    w->slots_free = mem_alloc(PENDING_COUNT_MAX * sizeof w->slots_free[0]);
    for (uint32_t i = 0; i < PENDING_COUNT_MAX; i++) {
        w->slots_free[i] = PENDING_COUNT_MAX - 1 - i;
    }
    w->slots_free_count = PENDING_COUNT_MAX;
}

/* It is in the queue no more. */
static void inbound_free(struct writes *w, struct inbound *in)
{
    struct channel *c = &w->channels[in->origin - 1];

    c->count--;
    c->bytes -= in->len;
    free(in);
}

static void queue_remove(struct writes *w, struct flow_item *item)
{
    if (!flow_item_is_queued(item)) return;
    if (item->flow == w->member && item == flow_first(item->flow)) {
        flows_wake(&w->queue, w->member);
        w->member = NULL;
    }
    flows_remove(&w->queue, item);
}

/* Only a leader's flows are sources of the scheduler. */
static void queue_push(struct replica *r, uint32_t origin, uint64_t flow, struct flow_item *item)
{
    flows_push(&r->writes.queue, origin, flow, item, r->reign.round != 0);
}

/* Those of others only: they have no place of their own but the queue. */
static void inbox_clear(struct replica *r)
{
    struct writes *w = &r->writes;

    LIST_EACH(at, &w->all) queue_remove(w, &pending_of(at)->turn);
    while (w->queue.count > 0) {
        struct inbound *in = CONTAINER_OF(flows_next(&w->queue), struct inbound, turn);

        queue_remove(w, &in->turn);
        inbound_free(w, in);
    }
    LIST_EACH(at, &w->all)
    {
        struct pending *p = pending_of(at);
        if (p->number == 0) queue_push(r, r->self, p->flow, &p->turn);
    }
}

void writes_fini(struct replica *r)
{
    struct writes *w = &r->writes;

    inbox_clear(r);
    LIST_EACH_SAFE(at, after, &w->all)
    {
        queue_remove(w, &pending_of(at)->turn);
        free(pending_of(at));
    }
    LIST_EACH_SAFE(at, after, &w->spares) free(pending_of(at));
    flows_fini(&w->queue);
    free(w->slots);
    free(w->slots_free);
}

/* A batch frees hundreds of requests at once, which is the slow case of malloc. So small writes
 * get blocks of one size, which are reused. Calls may wait in great numbers, and get no more than
 * they need. */
enum {
    SPARE_REQUEST_BYTES = 256,
#ifdef __SANITIZE_ADDRESS__
    SPARES_MAX = 1, /* reuse hides a use after free */
#else
    SPARES_MAX = 2048,
#endif
};

static bool fits_spare(struct bytes request)
{
    return request.len <= SPARE_REQUEST_BYTES && !request_is_call(request);
}

static struct pending *pending_alloc(struct writes *w, struct bytes request)
{
    if (!fits_spare(request)) return mem_alloc(sizeof(struct pending) + request.len);
    if (w->spares_count == 0) return mem_alloc(sizeof(struct pending) + SPARE_REQUEST_BYTES);
    struct pending *p = pending_of(w->spares.prev);

    list_remove(&p->link);
    w->spares_count--;
    return p;
}

/* Only a call changes after pending_alloc(), and it remains a call. */
static void pending_free(struct writes *w, struct pending *p)
{
    if (w->spares_count == SPARES_MAX || !fits_spare(bytes_of(p->request, p->len))) {
        free(p);
        return;
    }
    list_push(&w->spares, &p->link);
    w->spares_count++;
}

static void pending_add(struct replica *r, uint64_t tag, uint64_t flow, struct bytes request)
{
    struct writes *w = &r->writes;
    struct pending *p = pending_alloc(w, request);
    uint32_t slot = w->slots_free[--w->slots_free_count];

    *p = (struct pending){
        .tag = tag, .flow = flow, .since_ms = r->time.now_ms, .len = request.len
    };
    memcpy(p->request, request.ptr, request.len);
    p->wire_tag = ++w->generation << SLOT_BITS | slot;
    CHECK(w->slots[slot] == NULL);
    w->slots[slot] = p;
    w->count++;
    w->bytes += p->len;
    list_init(&p->by_sent);
    list_push(&w->all, &p->link);
    queue_push(r, r->self, flow, &p->turn);
}

static void pending_drop(struct writes *w, struct pending *p)
{
    uint32_t slot = (uint32_t) (p->wire_tag & ((1u << SLOT_BITS) - 1));

    if (w->unsent == &p->by_sent) w->unsent = p->by_sent.next;
    queue_remove(w, &p->turn);
    list_remove(&p->by_sent);
    list_remove(&p->link);
    w->slots[slot] = NULL;
    w->slots_free[w->slots_free_count++] = slot;
    w->count--;
    w->bytes -= p->len;
    pending_free(w, p);
}

static void pending_answer(struct replica *r, struct pending *p, int code, struct bytes result)
{
    struct writes *w = &r->writes;
    const bool is_probe = p == w->probe;
    const uint64_t tag = p->tag;

    if (is_probe && code == 0) w->probed_tag = p->wire_tag;
    if (is_probe) w->probe = NULL;
    pending_drop(w, p);
    if (!is_probe) r->io.answer(r->io.ctx, tag, code, result);
}

static struct pending *pending_find(const struct writes *w, uint64_t wire_tag)
{
    uint32_t slot = (uint32_t) (wire_tag & ((1u << SLOT_BITS) - 1));
    struct pending *p = slot < PENDING_COUNT_MAX ? w->slots[slot] : NULL;

    return p != NULL && p->wire_tag == wire_tag ? p : NULL;
}

int replica_submit(struct replica *r, struct replica_time time, uint64_t tag, uint64_t flow,
                   struct bytes request)
{
    struct writes *w = &r->writes;

    CHECK(time.now_ms >= r->time.now_ms);
    r->time = time;
    if (r->stopped || replica_hopeless(r)) return ERR_NO_QUORUM;
    if (full_refuses(r, request)) return ERR_DISK_FULL;
    if (w->slots_free_count == 0 || w->bytes + request.len > PENDING_BYTES_MAX) {
        return ERR_BUSY;
    }
    pending_add(r, tag, flow, request);
    return 0;
}

void writes_probe(struct replica *r)
{
    struct writes *w = &r->writes;
    struct buf request = { 0 };

    if (w->probe != NULL || w->slots_free_count == 0 || r->stopped) return;
    rejected_request_encode(&request, PRINCIPAL_UNCHECKED, 0, 0, 0);
    pending_add(r, 0, 0, buf_bytes(&request));
    w->probe = pending_of(w->all.prev);
    buf_fini(&request);
}

bool writes_unconfirmed(const struct replica *r)
{
    const struct writes *w = &r->writes;

    return w->count > 0 && pending_of(w->all.prev)->wire_tag > w->probed_tag;
}

uint64_t writes_of_clients(const struct replica *r)
{
    return r->writes.count - (r->writes.probe != NULL);
}

static void acknowledge(struct writes *w, uint64_t next)
{
    w->acked = next;
    w->probing = false;
}

/* C1: the slot is free from here on, so a second answer finds nobody. */
void writes_applied(struct replica *r, const struct txn *t, struct bytes result)
{
    struct pending *p = pending_find(&r->writes, t->tag);

    if (p == NULL) return; /* answered before, or asked in an earlier life of this server */
    /* What was never sent is in no batch: another server had this id, and used this tag. */
    if (!p->exposed) return;

    /* The leader takes numbers in order, so an answer acknowledges all before it. */
    if (p->number >= r->writes.acked) acknowledge(&r->writes, p->number + 1);
    pending_answer(r, p, 0, result);
}

/* The leader waits for the numbers that were given and may be lost: what comes from now on is
 * numbered afresh, in a channel of its own. */
void writes_abandon(struct replica *r)
{
    r->writes.channel++;
    r->writes.number_next = 1;
    acknowledge(&r->writes, 1);
    LIST_EACH_SAFE(at, after, &r->writes.all)
    {
        pending_answer(r, pending_of(at), ERR_CLOSED, (struct bytes){ 0 });
    }
}

/* Only what was never sent is in no batch for certain. */
void writes_refuse(struct replica *r)
{
    LIST_EACH_SAFE(at, after, &r->writes.all)
    {
        struct pending *p = pending_of(at);

        if (!p->exposed) pending_answer(r, p, ERR_NO_QUORUM, (struct bytes){ 0 });
    }
}

/* --- sending --- */

/* A new leader gives a call the time limit that it names: so it names what is left. */
static void shorten_limit(struct replica *r, struct pending *p)
{
    const uint64_t passed_ms = r->time.now_ms - p->since_ms;
    struct buf bytes = { 0 };
    struct request q;

    if (request_decode(bytes_of(p->request, p->len), &q) != 0) return;
    if (q.kind != REQUEST_CALL || q.timeout_ms == 0) return;
    q.timeout_ms = passed_ms < q.timeout_ms ? q.timeout_ms - passed_ms : 1;
    request_encode(&bytes, &q);
    CHECK(bytes.len <= p->len);
    memcpy(p->request, bytes.ptr, bytes.len);
    r->writes.bytes -= p->len - bytes.len;
    p->len = bytes.len;
    p->since_ms = r->time.now_ms;
    buf_fini(&bytes);
}

/* The first slot of this reign is applied here, so a batch of an older reign that was not
 * met by now will never count (run rule): all that is unanswered may be sent afresh, in the
 * order in which it was submitted, and nothing can happen twice. */
static void reign_enter(struct replica *r)
{
    struct writes *w = &r->writes;

    w->reign = paxos_ballot(r->paxos);
    w->number_next = 1;
    acknowledge(w, 1);
    LIST_EACH(at, &w->all)
    {
        struct pending *p = pending_of(at);

        queue_remove(w, &p->turn);
        list_remove(&p->by_sent);
        p->number = 0;
        shorten_limit(r, p);
        queue_push(r, r->self, p->flow, &p->turn);
    }
    w->unsent = &w->sent;
}

static struct frame forward_frame(const struct replica *r, enum frame_kind kind,
                                  uint64_t number)
{
    return (struct frame){ .kind = kind,
                           .reign = paxos_ballot(r->paxos),
                           .boot = r->writes.channel,
                           .number = number };
}

static void give_number(struct writes *w, struct pending *p)
{
    queue_remove(w, &p->turn);
    p->number = w->number_next++;
    p->exposed = true;
    list_push(&w->sent, &p->by_sent);
}

/* What is new comes behind what is to be sent again, while the leader keeps up. */
static void take_turns(struct writes *w, uint64_t count_max)
{
    size_t bytes = 0;

    while (w->queue.count > 0 && bytes < FORWARD_BYTES_AIM &&
           w->number_next - w->acked < count_max) {
        struct pending *p = CONTAINER_OF(flows_next(&w->queue), struct pending, turn);

        give_number(w, p);
        bytes += p->len;
        if (w->unsent == &w->sent) w->unsent = &p->by_sent;
    }
}

/* One frame of requests from w->unsent on. */
static void forward_some(struct replica *r, uint32_t leader)
{
    struct writes *w = &r->writes;
    struct list *end = w->unsent;
    size_t bytes = 0;
    struct frame f = forward_frame(r, FRAME_FORWARD, sent_of(w->unsent)->number);

    for (; end != &w->sent && bytes < FORWARD_BYTES_AIM; end = end->next) {
        bytes += sent_of(end)->len;
        f.count++;
    }
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    for (uint64_t number = f.number; w->unsent != end; w->unsent = w->unsent->next) {
        const struct pending *p = sent_of(w->unsent);

        CHECK(p->number == number); /* the leader counts on consecutive numbers */
        number++;
        frame_put_request(&r->frame, p->wire_tag, p->flow, bytes_of(p->request, p->len));
    }
    w->sent_ms = r->time.now_ms;
    replica_send(r, node_bit(leader), 0);
}

/* Go back to the first request that the leader has not acknowledged. */
static void resend_from(struct writes *w, uint64_t number)
{
    w->unsent = w->sent.next;
    while (w->unsent != &w->sent && sent_of(w->unsent)->number < number) {
        w->unsent = w->unsent->next;
    }
}

/* What was to be sent again may have been acknowledged or answered since then, and behind
 * an answered one the numbers would not be consecutive any more. */
static void skip_acknowledged(struct writes *w)
{
    while (w->unsent != &w->sent && sent_of(w->unsent)->number < w->acked) {
        w->unsent = w->unsent->next;
    }
}

/* Whatever was sent before may have been sent to nobody. */
void writes_peer_up(struct replica *r)
{
    struct writes *w = &r->writes;

    if (ballot_cmp(w->reign, paxos_ballot(r->paxos)) != 0) return;
    w->probing = false;
    resend_from(w, w->acked);
}

/* A frame that is still on its way to the leader is not sent again. */
static bool is_silent(const struct replica *r, uint32_t leader)
{
    const struct writes *w = &r->writes;
    const uint64_t age_ms = r->time.now_ms - w->sent_ms;

    if (w->number_next == w->acked || age_ms < RESEND_MS) return false;
    const struct link_delay delay = links_delay(r, leader);

    return delay.backlog_ms == 0 && age_ms >= RESEND_MS + 2 * (uint64_t) delay.rtt_ms;
}

static uint64_t forwards_max(const struct replica *r, uint32_t leader)
{
    const struct writes *w = &r->writes;

    if (w->number_next - w->acked + w->queue.count <= FORWARDS_MAX) return FORWARDS_MAX;
    return links_delay(r, leader).is_paced ? FORWARDS_PACED_MAX : FORWARDS_MAX;
}

/* A leader that is silent may have no room, or has heard nothing: one frame finds out. */
static void forward(struct replica *r, uint32_t leader)
{
    struct writes *w = &r->writes;

    if (is_silent(r, leader)) {
        resend_from(w, w->acked);
        w->probing = true;
    } else if (w->probing) {
        return;
    }
    do {
        skip_acknowledged(w);
        /* While the link is congested, requests wait where their flows take turns. */
        if (!w->probing && (links_congested(r) & node_bit(leader)) == 0) {
            take_turns(w, forwards_max(r, leader));
        }
        if (w->unsent == &w->sent) return;
        forward_some(r, leader);
    } while (!w->probing);
}

/* What was sent before is not held up by what is new. */
static bool holds_new(const struct replica *r)
{
    const struct writes *w = &r->writes;

    return w->queue.count > 0 && w->unsent == &w->sent && replica_expects_more(r, w->queue.count);
}

void writes_turn(struct replica *r)
{
    uint32_t leader = replica_serving(r);

    if (leader == 0) return;
    if (ballot_cmp(r->writes.reign, paxos_ballot(r->paxos)) != 0) reign_enter(r);
    if (leader == r->self) return; /* the scheduler takes them */
    if (!holds_new(r) && !r->machine.needs_migration) forward(r, leader);
}

void writes_next_came(struct replica *r, uint32_t from, const struct frame *f)
{
    struct writes *w = &r->writes;

    if (from != f->reign.node) return; /* only the leader itself knows what it has */
    if (f->boot != w->channel || ballot_cmp(f->reign, w->reign) != 0) return;
    if (f->number < w->acked || f->number > w->number_next) return; /* late or nonsense */
    acknowledge(w, f->number);
    w->sent_ms = r->time.now_ms;
    if (f->again) resend_from(w, f->number);
}

/* --- the leader's side --- */

static void tell_next(struct replica *r, uint32_t to, bool again)
{
    struct channel *c = &r->writes.channels[to - 1];
    struct frame f = forward_frame(r, FRAME_FORWARD_NEXT, c->next);

    f.boot = c->id;
    f.again = again;
    c->told = c->next;
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, node_bit(to), 0);
}

static void inbox_add(struct replica *r, uint32_t origin, uint64_t tag, uint64_t flow,
                      struct bytes request)
{
    struct writes *w = &r->writes;
    struct inbound *in = mem_alloc(sizeof *in + request.len);
    struct channel *c = &w->channels[origin - 1];

    *in = (struct inbound){ .origin = origin, .tag = tag, .len = request.len };
    memcpy(in->request, request.ptr, request.len);
    queue_push(r, origin, flow, &in->turn);
    c->count++;
    c->bytes += request.len;
}

/* One origin cannot take the room of the others; one request it has in any case. */
static bool inbox_room(const struct channel *c, size_t len)
{
    if (c->count == 0) return true;
    return c->count < INBOX_COUNT_MAX && c->bytes + len <= INBOX_BYTES_MAX;
}

/* An origin that numbers anew. What it asked before may still be resolved. */
static void channel_begin(struct channel *c, uint64_t id)
{
    c->id = id;
    c->next = c->told = 1;
    c->starved = false;
}

/* C3: each number of a channel is taken once, in order. What finds no room is not taken, and
 * the origin sends it again, some of it at a time. */
void writes_forward_came(struct replica *r, uint32_t from, const struct frame *f)
{
    struct channel *c = &r->writes.channels[from - 1];
    struct reader items = reader_of(f->items);
    uint64_t number = f->number;
    bool doubled = false;

    if (replica_serving(r) != r->self || ballot_cmp(f->reign, r->reign) != 0) return;
    if (f->boot < c->id) return;
    if (f->boot > c->id) channel_begin(c, f->boot);
    for (uint32_t i = 0; i < f->count; i++, number++) {
        uint64_t tag, flow;
        struct bytes request;

        frame_next_request(&items, &tag, &flow, &request);
        if (number < c->next) doubled = true;
        if (number != c->next) continue;
        c->starved = !inbox_room(c, request.len);
        if (c->starved) break;
        inbox_add(r, from, tag, flow, request);
        c->next++;
    }
    /* A repeated frame means that the origin does not know how far this side is; a gap, that
     * something was lost. Calls that wait acknowledge nothing, so now and then it is told. */
    bool gap = f->number > c->next && !c->starved;
    /* A large request may wait long for its slot, and would be expensive to send again. */
    bool large = f->items.len >= FORWARD_BYTES_ACKED && c->next != c->told;
    if (doubled || gap || large || c->next - c->told >= FORWARDS_MAX / 4) tell_next(r, from, gap);
}

static void feed_starved(struct replica *r)
{
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        struct channel *c = &r->writes.channels[id - 1];

        if (!c->starved || c->count > INBOX_COUNT_MAX / 2) continue;
        if (c->bytes > INBOX_BYTES_MAX / 2) continue;
        c->starved = false;
        tell_next(r, id, true);
    }
}

static struct pending *own_first(const struct replica *r, const struct flow *flow)
{
    return flow->origin == r->self ? CONTAINER_OF(flow_first(flow), struct pending, turn) : NULL;
}

static struct inbound *inbound_first(const struct flow *flow)
{
    return CONTAINER_OF(flow_first(flow), struct inbound, turn);
}

static struct resolver_request request_first(const struct replica *r, const struct flow *flow)
{
    const struct pending *p = own_first(r, flow);

    if (p != NULL)
        return (struct resolver_request){ r->self, p->wire_tag, bytes_of(p->request, p->len), p->tries };
    const struct inbound *in = inbound_first(flow);

    return (struct resolver_request){ in->origin, in->tag, bytes_of(in->request, in->len), in->tries };
}

/* The flow ends with its last request. */
static void request_taken(struct replica *r, struct flow *flow)
{
    struct writes *w = &r->writes;
    struct pending *p = own_first(r, flow);

    w->has_resolved = true;
    if (p != NULL) {
        give_number(w, p);
        return;
    }
    struct inbound *in = inbound_first(flow);

    queue_remove(w, &in->turn);
    inbound_free(w, in);
}

/* It comes again, before all others of its flow. */
static void request_put_off(struct replica *r, struct flow *flow)
{
    if (own_first(r, flow) != NULL) own_first(r, flow)->tries++;
    else inbound_first(flow)->tries++;
    flows_put_off(&r->writes.queue, flow);
}

/* The step of a flow. A change of the members stops all other work until membership_turn() takes it. */
static enum step_result resolve_first(struct work_source *source)
{
    struct flow *flow = CONTAINER_OF(source, struct flow, source);
    struct replica *r = CONTAINER_OF(flow->all, struct replica, writes.queue);
    const struct resolver_request q = request_first(r, flow);
    const struct resolver_time now = { r->time.now_ms, r->time.wall_ms };

    if (request_is_member(q.request)) {
        r->writes.member = flow;
        resolver_interrupt(r->resolver);
        return STEP_DONE;
    }
    const int code = resolver_try(r->resolver, &q, now);

    source->user = resolver_step_user(r->resolver);
    if (code == ERR_PENDING) {
        request_put_off(r, flow);
        return STEP_DONE;
    }
    if (code != 0) resolver_refuse(r->resolver, &q, now, code);
    request_taken(r, flow);
    return STEP_MORE;
}

void writes_turn_end(struct replica *r)
{
    if (r->writes.has_resolved) feed_starved(r);
    r->writes.has_resolved = false;
}

void writes_prefetch_subtrees(struct replica *r)
{
    if (resolver_prefetch_subtree(r->resolver)) flows_resume(&r->writes.queue);
}

bool writes_member_next(const struct replica *r, struct resolver_request *q)
{
    if (r->writes.member == NULL) return false;
    *q = request_first(r, r->writes.member);
    return true;
}

void writes_member_taken(struct replica *r)
{
    request_taken(r, r->writes.member);
}

void writes_member_put_off(struct replica *r)
{
    flows_put_off(&r->writes.queue, r->writes.member);
    r->writes.member = NULL;
}

void writes_leader_lost(struct replica *r)
{
    inbox_clear(r);
    memset(r->writes.channels, 0, sizeof r->writes.channels);
}

static void check_queue(const struct replica *r)
{
    const struct writes *w = &r->writes;
    uint64_t inbound = 0, own = 0;

    for (uint32_t i = 0; i < NODES_MAX; i++) inbound += w->channels[i].count;
    LIST_EACH(at, &w->all) own += flow_item_is_queued(&pending_of(at)->turn);
    CHECK(w->queue.count == own + inbound);
}

void writes_check(const struct replica *r)
{
    const struct writes *w = &r->writes;
    uint64_t count = 0, bytes = 0, number = 0;

    LIST_EACH(at, &w->all)
    {
        const struct pending *p = pending_of(at);

        CHECK(pending_find(w, p->wire_tag) == p);
        CHECK((p->number == 0) == flow_item_is_queued(&p->turn));
        count++;
        bytes += p->len;
    }
    LIST_EACH(at, &w->sent)
    {
        CHECK(sent_of(at)->number > number); /* C3 */
        number = sent_of(at)->number;
    }
    CHECK(count == w->count && bytes == w->bytes);
    CHECK(w->count + w->slots_free_count == PENDING_COUNT_MAX);
    check_queue(r);
}
