/* reads.c -- strong reads by read index: all reads at hand share one round.
 *
 * A group of reads asks the leader; the leader begins one Paxos read round for all groups at
 * hand, its own and the others'; when a quorum has answered it names its read index from the
 * start of the round; each replica releases its group once it has applied that slot. A
 * renewal of a session rides on a read: the leader moves the deadline before the round
 * begins, so the round confirms that it was a leader when it did.
 *
 * A request for a mirror lease rides on a read in the same way (mirror_leases.h).
 *
 * A follower that forms a quorum with the leader sends its promise along, and the leader
 * responds without a round (P14).
 *
 * A leader that holds a lease sends no round: it was the only leader when the clock was read
 * for this turn, and that was after every read at hand had come. What was chosen by then is
 * what they must see, however late they are answered. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/replica/internal.h"
#include "core/session/session.h"

static struct read_group *group_of(struct list *link)
{
    return CONTAINER_OF(link, struct read_group, link);
}

static struct read_group *group_new(struct reads *s)
{
    struct read_group *g;

    if (list_empty(&s->spare)) {
        g = mem_zalloc(sizeof *g);
        list_init(&g->link);
        return g;
    }
    g = group_of(s->spare.next);
    list_remove(&g->link);
    return g;
}

static void group_retire(struct reads *s, struct read_group *g)
{
    struct read *reads = g->reads;
    uint32_t cap = g->cap;

    s->count -= g->count;
    s->groups_count--;
    list_remove(&g->link);
    *g = (struct read_group){ .reads = reads, .cap = cap };
    list_push(&s->spare, &g->link);
}

static void group_free(struct read_group *g)
{
    free(g->reads);
    free(g);
}

void reads_init(struct reads *s)
{
    list_init(&s->groups);
    list_init(&s->spare);
    s->open = group_new(s);
    s->id_next = 1;
    s->asks = mem_alloc(ASKS_MAX * sizeof s->asks[0]);
}

void reads_fini(struct reads *s)
{
    list_splice(&s->spare, &s->groups);
    LIST_EACH_SAFE(at, after, &s->spare)
    {
        list_remove(at);
        group_free(group_of(at));
    }
    group_free(s->open);
    free(s->asks);
}

static void group_add(struct reads *s, struct read_group *g, struct read read)
{
    if (g->count == g->cap) {
        g->cap = g->cap == 0 ? 64 : 2 * g->cap;
        g->reads = mem_grow(g->reads, g->cap * sizeof g->reads[0]);
    }
    g->reads[g->count++] = read;
    s->count++;
}

int replica_read(struct replica *r, struct replica_time time, uint64_t tag,
                 uint64_t session)
{
    CHECK(time.now_ms >= r->time.now_ms);
    r->time = time;
    if (r->stopped || replica_hopeless(r)) return ERR_NO_QUORUM;
    if (r->reads.count >= PENDING_COUNT_MAX) return r->reads.unheard ? ERR_NO_QUORUM : ERR_BUSY;
    group_add(&r->reads, r->reads.open, (struct read){ .tag = tag, .session = session, .came_ms = time.now_ms });
    return 0;
}

/* --- asking --- */

/* False: the round must wait for all that is resolved, and so must all its other reads. */
static bool renew(struct replica *r, uint64_t session)
{
    return resolver_renew(r->resolver, session, r->time.now_ms) ||
           resolver_session_is_gone(r->resolver, session);
}

static void renew_own(struct replica *r, const struct read_group *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        uint64_t session = g->reads[i].session;

        if (session != 0 && !renew(r, session)) r->reads.renewal_waits = true;
    }
}

static void ask(struct replica *r, struct read_group *g, uint32_t leader)
{
    struct frame f = { .kind = FRAME_READ_ASK, .boot = r->config.boot };

    /* An answer of an earlier reign may name a slot that nothing fills for long. */
    if (ballot_cmp(g->asked, paxos_ballot(r->paxos)) != 0) {
        g->id = r->reads.id_next++;
        g->begun_ms = r->time.now_ms;
    }
    f.id = g->id;
    g->asked = paxos_ballot(r->paxos);
    g->asked_ms = r->time.now_ms;
    g->confirmed = false;
    g->round = 0;
    g->is_early = replica_serving(r) == 0;
    if (leader == r->self) {
        renew_own(r, g);
        g->leases_granted = recalls_grant(r->resolver, r->self, g->leases.fingerprint,
                                          g->leases.subtrees, r->time.now_ms);
        return; /* begin_round() takes it up */
    }
    for (uint32_t i = 0; i < g->count; i++) f.count += g->reads[i].session != 0;
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    for (uint32_t i = 0; i < g->count; i++) {
        if (g->reads[i].session != 0) frame_put_session(&r->frame, g->reads[i].session);
    }
    frame_put_promise(&r->frame, paxos_promised(r->paxos));
    if (g->leases.subtrees != 0 && !g->is_early) {
        frame_put_lease_request(&r->frame, g->leases.subtrees, g->leases.fingerprint);
    }
    replica_send(r, node_bit(leader), 0);
}

static bool has_renewals(const struct read_group *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (g->reads[i].session != 0) return true;
    }
    return false;
}

/* A renewal's slot may hold a proposal that clears the session's idle marker. If another term
 * has filled that slot, the marker stays, and the session would expire before its client expects it. */
static bool may_release(const struct replica *r, const struct read_group *g)
{
    const struct run *run = &r->machine.run;

    if (!g->confirmed || g->index > run->slot || r->machine.needs_migration) return false;
    return (run->valid && ballot_cmp(run->reign, g->asked) == 0) || !has_renewals(g);
}

/* A new leader is asked again, also for what was confirmed but is not applied here: its slot
 * may never be filled. */
static bool ask_is_stale(const struct replica *r, const struct read_group *g,
                         uint32_t leader)
{
    const uint64_t age_ms = r->time.now_ms - g->asked_ms;

    /* While this server catches up with the new term, it may yet reach the confirmed slot. */
    if (g->confirmed && (replica_serving(r) == 0 || may_release(r, g))) return false;
    if (ballot_cmp(g->asked, paxos_ballot(r->paxos)) != 0) return true;
    if (g->confirmed || g->round != 0) return false;
    if (g->is_early && replica_serving(r) != 0) return true; /* the leader may have ignored it */
    /* The response takes a round trip to the leader, and the leader's round takes another. */
    if (age_ms < RESEND_MS + 2 * links_rtt_ms_max(r)) return false;
    /* A link's backlog may consist of values that the ask has overtaken. */
    return age_ms >= SLOW_LINK_RESEND_MS || leader == r->self ||
           !links_in_flight(r, leader, g->asked_ms);
}

/* Confirmed groups wait for as long as this server lags. At their limit, the newest two become one,
 * which waits for the later slot. The second group's mirror leases count as not granted. */
static void merge_confirmed(struct reads *s)
{
    struct read_group *second = NULL;

    for (struct list *at = s->groups.prev; at != &s->groups; at = at->prev) {
        struct read_group *g = group_of(at);

        if (!g->confirmed) continue;
        if (second == NULL || ballot_cmp(g->asked, second->asked) != 0) {
            second = g;
            continue;
        }
        for (uint32_t i = 0; i < second->count; i++) group_add(s, g, second->reads[i]);
        if (second->index > g->index) g->index = second->index;
        if (second->begun_ms > g->begun_ms) g->begun_ms = second->begun_ms;
        group_retire(s, second);
        return;
    }
}

static void close_open_group(struct replica *r)
{
    struct reads *s = &r->reads;

    if (s->open->count == 0) return;
    if (s->groups_count >= READ_GROUPS_MAX) {
        uint32_t confirmed = 0;

        LIST_EACH(at, &s->groups)
        {
            confirmed += group_of(at)->confirmed;
        }
        if (s->groups_count - confirmed >= READ_GROUPS_MAX) return;
        if (confirmed >= READ_GROUPS_MAX) merge_confirmed(s);
    }
    s->open->leases = holders_take_request(&r->mirrors.holders);
    list_push(&s->groups, &s->open->link);
    s->groups_count++;
    s->open = group_new(s);
}

/* --- the leader's side --- */

static void answer_ask(struct replica *r, const struct read_asked *a)
{
    struct frame f = { .kind = FRAME_READ_OK,
                       .boot = a->boot,
                       .id = a->id,
                       .index = a->index,
                       .subtrees = a->leases_granted };

    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, node_bit(a->from), 0);
}

/* The follower and this leader are a quorum, and both still followed this ballot after the
 * reads had arrived (P14). */
static void answer_without_round(struct replica *r, struct read_asked *a)
{
    a->index = paxos_read_index(r->paxos);
    r->reads.peer_confirmed++;
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_PEER_READS, .node = a->from });
    answer_ask(r, a);
}

void reads_ask_came(struct replica *r, uint32_t from, const struct frame *f)
{
    struct reads *s = &r->reads;
    struct reader items = reader_of(f->items);
    struct read_asked asked = { .from = from, .boot = f->boot, .id = f->id };
    bool renewal_waits = false;

    if (replica_serving(r) != r->self || s->asks_count == ASKS_MAX) return; /* asks again */
    for (uint32_t i = 0; i < f->count; i++) {
        uint64_t session = frame_next_session(&items);

        if (!renew(r, session)) renewal_waits = true;
    }
    asked.leases_granted =
        recalls_grant(r->resolver, from, f->fingerprint, f->subtrees, r->time.now_ms);
    if (!renewal_waits && paxos_peer_confirms(r->paxos, from, f->reign)) {
        answer_without_round(r, &asked);
        return;
    }
    s->renewal_waits |= renewal_waits;
    s->asks[s->asks_count++] = asked;
}

static bool want_round(const struct replica *r)
{
    const struct reads *s = &r->reads;

    for (uint32_t i = 0; i < s->asks_count; i++) {
        if (!s->asks[i].begun) return true;
    }
    LIST_EACH(at, &s->groups)
    {
        if (!group_of(at)->confirmed && group_of(at)->round == 0) return true;
    }
    return false;
}

/* Which slot shows what these reads must see. A session whose end is
 * resolved must be seen gone, and a mark lifted: then everything proposed so far counts. */
static uint64_t round_index(const struct replica *r)
{
    uint64_t proposed = paxos_slot_next(r->paxos) - 1;

    return r->reads.renewal_waits ? proposed : paxos_read_index(r->paxos);
}

/* All that waits goes with this round. */
static void take_up(struct replica *r, uint64_t round)
{
    struct reads *s = &r->reads;
    uint64_t index = round_index(r);

    s->renewal_waits = false;
    LIST_EACH(at, &s->groups)
    {
        struct read_group *g = group_of(at);

        if (g->confirmed || g->round != 0) continue;
        g->round = round;
        g->index = index;
    }
    for (uint32_t i = 0; i < s->asks_count; i++) {
        if (s->asks[i].begun) continue;
        s->asks[i].begun = true;
        s->asks[i].round = round;
        s->asks[i].index = index;
    }
}

static void begin_round(struct replica *r)
{
    uint64_t round = paxos_round_next(r->paxos);

    take_up(r, round);
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_READ });
    CHECK(r->out.round == round); /* a lone server confirmed it within the step */
}

static bool has_lease(const struct replica *r)
{
    return r->time.now_ms < paxos_lease_until_ms(r->paxos);
}

static bool has_reads_besides_renewals(const struct reads *s)
{
    LIST_EACH(at, &s->groups)
    {
        const struct read_group *g = group_of(at);

        for (uint32_t i = 0; i < g->count && !g->confirmed; i++) {
            if (g->reads[i].session == 0) return true;
        }
    }
    return false;
}

/* Who is the only leader now also was when the rounds that are on their way began: they are
 * confirmed as well. */
static void confirm_by_lease(struct replica *r)
{
    uint64_t round = paxos_round_next(r->paxos);

    take_up(r, round);
    r->reads.leased++;
    if (has_reads_besides_renewals(&r->reads)) r->reads.leased_ms = r->time.now_ms;
    reads_confirmed(r, round);
}

void reads_confirmed(struct replica *r, uint64_t round)
{
    struct reads *s = &r->reads;
    uint32_t kept = 0;

    LIST_EACH(at, &s->groups)
    {
        struct read_group *g = group_of(at);

        if (g->round != 0 && g->round <= round) g->confirmed = true;
    }
    for (uint32_t i = 0; i < s->asks_count; i++) {
        if (s->asks[i].begun && s->asks[i].round <= round) {
            answer_ask(r, &s->asks[i]);
        } else {
            s->asks[kept++] = s->asks[i];
        }
    }
    s->asks_count = kept;
}

/* An ask of before may have gone to nobody. */
void reads_peer_up(struct replica *r)
{
    LIST_EACH(at, &r->reads.groups)
    {
        struct read_group *g = group_of(at);

        if (!g->confirmed) g->asked = (struct ballot){ 0 };
    }
}

void reads_leader_lost(struct replica *r)
{
    r->reads.asks_count = 0;
    r->reads.renewal_waits = false;
    LIST_EACH(at, &r->reads.groups)
    {
        struct read_group *g = group_of(at);

        if (g->confirmed) continue;
        g->round = 0;
        g->asked = (struct ballot){ 0 };
    }
}

/* --- the end of a read --- */

/* Nobody waits for a read without a tag. On a lagging server, these renewals would pile up. */
static void drop_untagged(struct reads *s, struct read_group *g)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < g->count; i++) {
        if (g->reads[i].tag != 0) g->reads[kept++] = g->reads[i];
    }
    s->count -= g->count - kept;
    g->count = kept;
}

void reads_ok_came(struct replica *r, const struct frame *f)
{
    if (f->boot != r->config.boot) return;
    LIST_EACH(at, &r->reads.groups)
    {
        struct read_group *g = group_of(at);

        if (g->id != f->id || g->confirmed) continue;
        r->reads.answered_ms = r->time.now_ms;
        g->confirmed = true;
        g->index = f->index;
        g->leases_granted = f->subtrees;
        drop_untagged(&r->reads, g);
        return;
    }
}

static int read_outcome(struct replica *r, const struct read *read)
{
    struct session session;

    if (read->session == 0) return 0;
    if (session_read(&r->machine.applied->view, read->session, &session)) return 0;
    return ERR_SESSION_EXPIRED;
}

void reads_release(struct replica *r)
{
    LIST_EACH_SAFE(at, after, &r->reads.groups)
    {
        struct read_group *g = group_of(at);

        if (!may_release(r, g)) continue;
        if (g->begun_ms > r->reads.fresh_ms) r->reads.fresh_ms = g->begun_ms;
        holders_granted(&r->mirrors.holders, &g->leases, g->leases_granted);
        for (uint32_t i = 0; i < g->count; i++) {
            r->io.ready(r->io.ctx, g->reads[i].tag, read_outcome(r, &g->reads[i]));
        }
        group_retire(&r->reads, g);
    }
}

/* A client renews after a third of the timeout, so it then has a third left to change servers.
 * If an election has taken that time, this server still gets some to catch up. */
static bool renewal_is_late(const struct replica *r, const struct read_group *g, struct read *read)
{
    struct session s;

    if (read->session == 0 || read->tag == 0) return false;
    if (read->timeout_ms == 0) {
        const bool is_known = session_read(&r->machine.applied->view, read->session, &s);

        read->timeout_ms = is_known ? s.timeout_ms : SESSION_TIMEOUT_DEFAULT_MS;
    }
    return r->time.now_ms - read->came_ms >= read->timeout_ms / 3 &&
           r->time.now_ms - (g->confirmed ? g->asked_ms : g->begun_ms) >= read->timeout_ms / 6;
}

static void reject_late_renewals(struct replica *r, struct read_group *g)
{
    for (uint32_t i = 0; i < g->count; i++) {
        if (!renewal_is_late(r, g, &g->reads[i])) continue;
        r->io.ready(r->io.ctx, g->reads[i].tag, ERR_CLOSED);
        g->reads[i].tag = 0;
    }
    if (g->confirmed) drop_untagged(&r->reads, g); /* else the leader has yet to get them */
}

/* True if the leader's heartbeats arrive, but it has answered neither this group nor another. */
static bool is_unheard(const struct replica *r, const struct read_group *g)
{
    enum { UNHEARD_MS_MIN = 1000 };

    return !g->confirmed && paxos_leader(r->paxos) != 0 && r->reads.answered_ms < g->begun_ms &&
           ballot_cmp(g->asked, paxos_ballot(r->paxos)) == 0 &&
           r->time.now_ms - g->begun_ms >= UNHEARD_MS_MIN;
}

/* A follower that lags, or cannot reach the leader, still answers pings and sends events, so its
 * clients would stay until they lose their locks. It cannot confirm their renewals early, because
 * it may not know of a lost lock. */
void reads_tick(struct replica *r)
{
    enum { LAG_MS_MIN = 100 };

    r->reads.unheard = false;
    if (paxos_leader(r->paxos) == r->self) return;
    LIST_EACH(at, &r->reads.groups)
    {
        struct read_group *g = group_of(at);
        const bool lags =
            g->confirmed && r->time.now_ms - g->asked_ms >= LAG_MS_MIN && !may_release(r, g);

        r->reads.unheard |= is_unheard(r, g);
        if (lags || is_unheard(r, g)) reject_late_renewals(r, g);
    }
    if (r->reads.unheard) reject_late_renewals(r, r->reads.open);
}

static void refuse_all(struct replica *r, int code)
{
    close_open_group(r);
    LIST_EACH_SAFE(at, after, &r->reads.groups)
    {
        struct read_group *g = group_of(at);

        for (uint32_t i = 0; i < g->count; i++) {
            r->io.ready(r->io.ctx, g->reads[i].tag, code);
        }
        group_retire(&r->reads, g);
    }
}

void reads_refuse(struct replica *r)
{
    refuse_all(r, ERR_NO_QUORUM);
}

void reads_abandon(struct replica *r)
{
    refuse_all(r, ERR_CLOSED);
}

void reads_turn(struct replica *r)
{
    const uint32_t leader = paxos_leader(r->paxos);

    close_open_group(r);
    /* A follower that has not applied the start of the term yet must still send its renewals. */
    if (leader == 0 || (leader == r->self && replica_serving(r) == 0)) return;
    LIST_EACH(at, &r->reads.groups)
    {
        if (ask_is_stale(r, group_of(at), leader)) ask(r, group_of(at), leader);
    }
    if (leader != r->self || !want_round(r)) return;
    /* What stands in the open batch has no slot yet, so no read could wait for it: the round
     * begins in the turn in which that batch is proposed. */
    if (r->reads.renewal_waits &&
        (resolver_has_batch(r->resolver) || resolver_lifts_marks(r->resolver))) {
        return;
    }
    if (has_lease(r)) {
        confirm_by_lease(r);
    } else {
        begin_round(r);
    }
}
