#include "core/resolver/mirrors/mirrors.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/tree/path.h"

static nodes_set holders_of(const struct subtree_leases *s, uint64_t now_ms)
{
    nodes_set holders = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (s->until_ms[id - 1] > now_ms) holders |= node_bit(id);
    }
    return holders;
}

/* --- the table --- */

struct mirror_recalls *recalls_new(void)
{
    return mem_zalloc(sizeof(struct mirror_recalls));
}

void recalls_free(struct mirror_recalls *m)
{
    free(m);
}

static void load(struct resolver *r)
{
    struct mirror_recalls *m = r->mirrors;

    mirror_subtrees_load(&m->subtrees, &r->pending.view);
    for (uint32_t i = 0; i < m->subtrees.count; i++) {
        m->of[i] = (struct subtree_leases){ .written_zxid = r->zxid };
    }
    m->recalling = m->wanted = m->writers_count = 0;
}

void recalls_start(struct resolver *r)
{
    load(r);
}

void recalls_stop(struct resolver *r)
{
    mirror_subtrees_clear(&r->mirrors->subtrees);
    r->mirrors->recalling = r->mirrors->wanted = r->mirrors->writers_count = 0;
    buf_fini(&r->mirrors->last_timeout.subtree);
    r->mirrors->last_timeout = (struct recall_timeout){ 0 };
}

void recalls_inherit(struct resolver *r, nodes_set members, uint64_t now_ms)
{
    struct mirror_recalls *m = r->mirrors;

    for (uint32_t i = 0; i < m->subtrees.count; i++) {
        for (uint32_t id = 1; id <= NODES_MAX; id++) {
            if ((members & node_bit(id)) == 0) continue;
            m->of[i].until_ms[id - 1] = now_ms + m->subtrees.at[i].lease_ms;
        }
    }
}

/* --- writers that wait for their turn --- */

static struct waiting_writer *writer_find(struct mirror_recalls *m, struct writer_id id)
{
    for (struct waiting_writer *w = m->writers; w < m->writers + m->writers_count; w++) {
        if (w->id.number == id.number && w->id.origin == id.origin &&
            w->id.session == id.session) {
            return w;
        }
    }
    return NULL;
}

void recalls_note_turn(struct resolver *r)
{
    if (r->mirrors->writers_count > 0 && r->zxid == r->machine->zxid)
        r->mirrors->idle_turns++;
}

void recalls_note_busy(struct resolver *r)
{
    r->mirrors->idle_turns = 0;
    r->mirrors->busy_ms = r->now_ms;
}

void recalls_note_backlog(struct resolver *r)
{
    recalls_note_busy(r);
    for (uint32_t i = 0; i < r->mirrors->subtrees.count; i++) {
        struct subtree_leases *s = &r->mirrors->of[i];

        if (r->now_ms < s->unwritten_until_ms)
            s->quiet_until_ms = r->now_ms + MIRROR_QUIET_MS;
    }
}

void recalls_after_turn(struct resolver *r, struct writer_id id, bool is_put_off,
                        bool awaits_recall)
{
    struct mirror_recalls *m = r->mirrors;
    struct waiting_writer *w = writer_find(m, id);

    if (w != NULL && !is_put_off) *w = m->writers[--m->writers_count];
    if (!is_put_off || !awaits_recall) return;
    if (w == NULL && m->writers_count < MIRROR_WRITERS_MAX) {
        w = &m->writers[m->writers_count++];
        *w = (struct waiting_writer){ .id = id };
    }
    if (w == NULL) return;
    w->subtrees |= m->wanted_last;
    w->until_ms = r->now_ms + MIRROR_WRITER_MS_MAX;
}

static uint64_t subtrees_of_writers(struct mirror_recalls *m, uint64_t now_ms)
{
    /* One turn may be a tick, after the process has not run for a while. */
    const bool is_idle = m->idle_turns >= 2 && now_ms >= m->busy_ms + MIRROR_QUIET_MS;
    uint64_t subtrees = 0;

    if (is_idle && m->recalling == 0) m->writers_count = 0;
    for (uint32_t i = m->writers_count; i > 0; i--) {
        struct waiting_writer *w = &m->writers[i - 1];

        if (now_ms < w->until_ms) subtrees |= w->subtrees;
        else *w = m->writers[--m->writers_count];
    }
    return subtrees;
}

/* --- granting --- */

uint64_t recalls_grant(struct resolver *r, uint32_t server, uint64_t fingerprint,
                       uint64_t mask, uint64_t now_ms)
{
    struct mirror_recalls *m = r->mirrors;
    uint64_t granted = 0;

    if (fingerprint != m->subtrees.fingerprint) return 0;
    mask &= mirror_subtrees_all(&m->subtrees);
    mask &= ~(m->recalling | m->wanted); /* L4 */
    mask &= ~subtrees_of_writers(m, now_ms);
    while (mask != 0) {
        const uint32_t i = subtree_take(&mask);
        struct subtree_leases *s = &m->of[i];

        if (s->written_zxid > r->machine->zxid) continue; /* L2 */
        if (now_ms < s->quiet_until_ms) continue;
        s->until_ms[server - 1] = now_ms + m->subtrees.at[i].lease_ms;
        granted |= subtree_bit(i);
    }
    return granted;
}

/* --- transactions --- */

struct op_effects {
    uint64_t subtrees;
    bool changes_table;
};

/* A mirror holds only the names, the data and the mzxid of nodes, which no other op changes. */
static struct op_effects effects_of(const struct mirror_subtrees *t, struct bytes ops)
{
    struct reader reader = reader_of(ops);
    struct op_effects e = { 0 };
    struct op op;

    while (reader_left(&reader) > 0) {
        CHECK(op_decode_valid(&reader, &op) == 0);
        if (op.kind != OP_CREATE && op.kind != OP_SET && op.kind != OP_DELETE) continue;
        e.changes_table |= path_is_within(op.path, BYTES_LIT(MIRROR_DIRECTORY));
        if (path_is_within(op.path, BYTES_LIT(TREE_ACCESS)))
            e.subtrees = mirror_subtrees_all(t);
        e.subtrees |= mirror_subtrees_containing(t, op.path);
    }
    if (e.changes_table) e.subtrees = mirror_subtrees_all(t);
    return e;
}

static uint64_t leased_among(const struct resolver *r, uint64_t mask)
{
    uint64_t leased = 0;

    while (mask != 0) {
        const uint32_t i = subtree_take(&mask);

        if (holders_of(&r->mirrors->of[i], r->now_ms) != 0) leased |= subtree_bit(i);
    }
    return leased;
}

/* tx_finish() need not have run: it deletes only ancestors of deleted nodes, and a subtree that
 * contains the ancestor contains that node too. */
bool txn_awaits_recall(struct resolver *r)
{
    struct mirror_recalls *m = r->mirrors;

    if (m->subtrees.count == 0) return false;
    const uint64_t changed = effects_of(&m->subtrees, buf_bytes(&r->tx.ops)).subtrees;
    const uint64_t leased = leased_among(r, changed);

    if (leased == 0) return false;
    for (uint64_t mask = leased & ~m->recalling; mask != 0;) {
        struct subtree_leases *s = &m->of[subtree_take(&mask)];

        s->recall = ++m->counts.recalls;
        s->recalled_ms = r->now_ms;
        s->resend_ms = 0;
        s->timed_out = 0;
    }
    m->recalling |= leased;
    m->wanted |= changed;
    m->wanted_last = changed;
    return true;
}

bool txn_put_off_for_recall(struct resolver *r)
{
    r->attempt.awaits_recall = txn_awaits_recall(r);
    return r->attempt.awaits_recall;
}

/* Everything that waited is built again, and marks its subtrees again if it still has to wait. */
static void resume(struct resolver *r, uint64_t now_ms)
{
    struct mirror_recalls *m = r->mirrors;

    while (m->wanted != 0) {
        struct subtree_leases *s = &m->of[subtree_take(&m->wanted)];

        s->quiet_until_ms = now_ms + MIRROR_QUIET_MS;
        s->unwritten_until_ms = now_ms + MIRROR_PAUSE_MS_MAX;
    }
    m->idle_turns = 0;
    m->busy_ms = now_ms;
    r->attempt.retry_is_due = true; /* for requests: resolver_prefetch_subtree() */
    work_resume(r, &r->stage.recalling);
    r->hooks->recalled(r);
}

void recalls_committed(struct resolver *r, struct bytes ops)
{
    struct mirror_recalls *m = r->mirrors;

    if (m->subtrees.count == 0 && r->tally.internal_zxid != r->zxid) return;
    struct op_effects e = effects_of(&m->subtrees, ops);

    CHECK(leased_among(r, e.subtrees) == 0); /* L1 */
    if (e.changes_table) {
        if (m->recalling != 0) resume(r, r->now_ms);
        load(r);
        return;
    }
    while (e.subtrees != 0) {
        struct subtree_leases *s = &m->of[subtree_take(&e.subtrees)];

        s->written_zxid = r->zxid;
        s->unwritten_until_ms = 0;
        s->quiet_until_ms = r->now_ms + MIRROR_QUIET_MS;
    }
}

/* --- recalling --- */

bool recalls_next_message(struct resolver *r, uint64_t now_ms, uint64_t resend_after_ms,
                          struct recall_message *out)
{
    struct mirror_recalls *m = r->mirrors;

    for (uint64_t mask = m->recalling; mask != 0;) {
        const uint32_t i = subtree_take(&mask);
        struct subtree_leases *s = &m->of[i];

        if (now_ms < s->resend_ms) continue;
        s->resend_ms = now_ms + resend_after_ms;
        *out = (struct recall_message){ .subtree = i,
                                        .lease_ms = m->subtrees.at[i].lease_ms,
                                        .number = s->recall,
                                        .to = holders_of(s, now_ms) };
        return true;
    }
    return false;
}

void recalls_acknowledged(struct resolver *r, uint32_t server, uint32_t subtree,
                          uint64_t number, bool timed_out)
{
    struct mirror_recalls *m = r->mirrors;

    if ((m->recalling & subtree_bit(subtree)) == 0 || m->of[subtree].recall != number)
        return;
    m->of[subtree].until_ms[server - 1] = 0;
    if (timed_out) m->of[subtree].timed_out |= node_bit(server);
}

static void note_if_timed_out(struct mirror_recalls *m, uint32_t subtree, uint64_t now_ms)
{
    const struct subtree_leases *s = &m->of[subtree];
    const nodes_set servers = s->timed_out | holders_of(s, s->recalled_ms);
    struct recall_timeout *last = &m->last_timeout;

    if (servers == 0) return;
    m->counts.timeouts++;
    last->servers = servers;
    last->waited_ms = now_ms - s->recalled_ms;
    buf_clear(&last->subtree);
    buf_put_bytes_raw(&last->subtree, buf_bytes(&m->subtrees.at[subtree].path));
}

void recalls_finish(struct resolver *r, uint64_t now_ms)
{
    struct mirror_recalls *m = r->mirrors;
    const uint64_t before = m->recalling;

    for (uint64_t mask = before; mask != 0;) {
        const uint32_t i = subtree_take(&mask);
        struct subtree_leases *s = &m->of[i];

        if (holders_of(s, now_ms) != 0) continue;
        note_if_timed_out(m, i, now_ms);
        memset(s->until_ms, 0, sizeof s->until_ms);
        m->recalling &= ~subtree_bit(i);
    }
    if (m->recalling != before) resume(r, now_ms);
}

struct mirror_recall_counts recalls_counts(const struct resolver *r)
{
    return r->mirrors->counts;
}

const struct recall_timeout *recalls_last_timeout(const struct resolver *r)
{
    return r->mirrors->last_timeout.servers == 0 ? NULL : &r->mirrors->last_timeout;
}
