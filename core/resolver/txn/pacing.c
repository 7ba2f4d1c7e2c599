#include "core/resolver/txn/pacing.h"
#include "core/resolver/txn/shares.h"

#include "core/access/user_pace.h"
#include "core/base/check.h"

enum {
    BYTES_OF_A_US = 128, /* to copy, encrypt, send, log and apply them */
    SLOW_RETRY_US = 2000,
    UNFLUSHED_FREE_BYTES = 1 << 20,
    UNFLUSHED_FREE_CELLS = 1 << 16,
    BYTES_OF_A_CELL = 96,         /* the memory that even a deletion takes */
    LARGE_CHANGE_BYTES = 4 << 20, /* more than a transaction can write */
    LARGE_CHANGE_MS =
        10000, /* for which it marks its queue, and the longest pause by time */
    LARGE_FLUSH_MS_MAX = 30000,
    FLUSHED_BYTES_OF_A_MS = 16 << 10, /* about the rate of large writes */
    /* Of `unflushed_bytes_max`, so that the reserve can take a flush. What remains must still
     * make the state begin one. */
    FULL_DISK_DIVISOR = 6,
    CHANGED_BYTES_PER_FUEL = 4, /* so that a pause for the flush counts as a turn or more */
    ALLOWANCE_WINDOW_MS = 250,  /* for each turn's fuel */
    RECORD_BYTES_OF_A_MS = 512, /* about a tenth of the rate at which records expire */
    RECORD_BYTES_AT_ONCE = 4 << 20,
};

static struct large_changes *large_changes_of(struct resolver *r, struct user_usage *u,
                                              const struct user_pace *pace)
{
    if (u != NULL) return &u->large_changes;
    return pace == &r->retries_pace ? &r->large_timers : NULL;
}

static struct large_changes *large_changes_of_nobody(struct resolver *r,
                                                     enum unpaced_kind kind)
{
    if (kind == UNPACED_EXPIRIES || kind == UNPACED_BYPASSING) return &r->large_expiries;
    if (kind == UNPACED_TIMERS || kind == UNPACED_RETRIES || kind == UNPACED_MIGRATIONS)
        return &r->large_timers;
    return NULL;
}

static struct paced_work begin(struct resolver *r, struct user_usage *u,
                               struct user_pace *pace)
{
    r->prefetches.user = (uintptr_t) u;
    r->payer = u;
    return (struct paced_work){ .user = u,
                                .pace = pace,
                                .unflushed = &pace->unflushed,
                                .large = large_changes_of(r, u, pace),
                                .fuel = resolver_fuel(r),
                                .began_cpu_ms = quarantine_cpu_ms(r->quarantine),
                                .batch_bytes = r->txns.len,
                                .pending_bytes = r->pending.bytes,
                                .changed_cells = r->changed_cells };
}

/* A request or a woken call must not overtake the `cancel` of its user's failed call. */
static struct paced_work begin_after_cleanups(struct resolver *r, struct user_usage *u,
                                              struct user_pace *pace)
{
    struct paced_work w = begin(r, u, pace);

    w.awaits_cleanup = u->cleanups.queued != NULL;
    return w;
}

static bool has_foreign_cleanups(const struct resolver *r, const struct user_usage *u)
{
    if (list_empty(&r->foreign_usage.all)) return false;
    const struct user_usage *foreign = user_ledger_find(&r->foreign_usage, usage_name(u));

    return foreign != NULL && foreign->cleanups.queued != NULL;
}

static struct paced_work begin_request(struct resolver *r, struct user_usage *u,
                                       const struct request *q)
{
    struct paced_work w = begin_after_cleanups(r, u, &u->pace);

    w.awaits_other_team = q->kind == REQUEST_CALL && has_foreign_cleanups(r, u) &&
                          call_account(r, u, q->recipe) != u;
    w.awaits_cleanup |= w.awaits_other_team;
    return w;
}

static struct paced_work begin_step(struct resolver *r, struct user_usage *u,
                                    struct user_pace *pace)
{
    struct paced_work w = begin(r, u, pace);

    w.is_step = true;
    return w;
}

struct paced_work pacing_of_nobody(struct resolver *r, enum unpaced_kind kind)
{
    r->prefetches.user = 0;
    r->payer = NULL;
    return (struct paced_work){ .unflushed = &r->unflushed_of[kind],
                                .large = large_changes_of_nobody(r, kind),
                                .pending_bytes = r->pending.bytes,
                                .changed_cells = r->changed_cells };
}

static bool is_forced_end(const struct request *q)
{
    return q->kind == REQUEST_SESSION_CLOSE && q->seq == 0 &&
           q->ack == REQUEST_CLOSE_FORCED;
}

/* Administrators are not limited, but the cost of ending a session depends on its owner. They
 * do not pay from the owner's share, because the owner could then delay its own removal. */
struct paced_work pacing_of_request(struct resolver *r, const struct asker *a,
                                    const struct request *q, bool may_wait)
{
    /* Even to find the user's share, its rules must be compiled. */
    if (may_wait && r->shares != NULL &&
        permissions_must_wait(&r->permissions, r->turn, r->tally.access_zxid, a->by))
        return (struct paced_work){ .awaits_rules = true };
    struct user_usage *u = principal_usage(r, a);

    if (u != NULL) return begin_request(r, u, q);
    if (r->shares != NULL && is_forced_end(q)) return begin(r, NULL, &r->forced_ends_pace);
    return pacing_of_nobody(r, UNPACED_REQUESTS);
}

struct paced_work pacing_of_held(struct resolver *r, struct user_usage *u,
                                 struct bytes request)
{
    struct request q = { 0 };

    if (u == NULL) return pacing_of_nobody(r, UNPACED_REQUESTS);
    if (has_foreign_cleanups(r, u)) CHECK(request_decode(request, &q) == 0);
    return begin_request(r, u, &q);
}

struct paced_work pacing_of_woken(struct resolver *r, struct user_usage *u)
{
    return u == NULL ? pacing_of_nobody(r, UNPACED_WOKEN)
                     : begin_after_cleanups(r, u, &u->woken_pace);
}

struct paced_work pacing_of_cleanup(struct resolver *r, struct user_usage *u)
{
    return begin(r, u, &u->woken_pace);
}

struct paced_work pacing_of_timer(struct resolver *r, struct bytes recipe, bool is_retry)
{
    struct user_usage *u = owner_usage(r, recipe);

    if (u != NULL) return begin(r, u, &u->timer_pace);
    if (is_retry && r->shares != NULL) return begin_step(r, NULL, &r->retries_pace);
    return pacing_of_nobody(r, is_retry ? UNPACED_RETRIES : UNPACED_TIMERS);
}

struct paced_work pacing_of_migration(struct resolver *r, struct bytes recipe)
{
    struct user_usage *u = owner_usage(r, recipe);

    return u == NULL ? pacing_of_nobody(r, UNPACED_MIGRATIONS)
                     : begin_step(r, u, &u->migration_pace);
}

struct paced_work pacing_of_ending(struct resolver *r, struct user_usage *u,
                                   enum ending_stage stage)
{
    return u == NULL || r->shares == NULL ? pacing_of_nobody(r, UNPACED_SESSION_ENDS)
                                          : begin_step(r, u, &u->ending_paces[stage]);
}

static bool must_wait(struct resolver *r, const struct user_usage *u,
                      const struct user_pace *pace)
{
    const bool waits = r->shares != NULL && pace_must_wait(r->shares, u, pace, r->now_ms);

    r->was_paced |= waits;
    return waits;
}

/* A standby sends only renewals, but its hand-over needs several turns. Long work in each of them
 * would delay it by seconds, so such work also yields to a user who only has a session. */
static void charge_timed(struct resolver *r, const struct user_usage *u,
                         struct user_pace *pace, uint64_t work_us, uint32_t cpu_ms)
{
    if (cpu_ms >= PACE_LONG_MS) {
        pace->blamed = r->slow_triggers.cpu_ms > 0 ? r->slow_triggers.owner : 0;
        LIST_EACH(at, &r->usage.all)
        {
            const struct user_usage *other = CONTAINER_OF(at, struct user_usage, member);

            if (other->used[SHARE_SESSIONS] == 0 ||
                (u != NULL && other->link.hash == u->link.hash))
                continue;
            pace_note_active(r->shares, other, r->now_ms + cpu_ms);
            break;
        }
    }
    pace_charge_timed(r->shares, u, pace, work_us, cpu_ms, r->now_ms);
}

void pacing_note_trigger(struct resolver *r, struct bytes recipe, uint32_t cpu_ms)
{
    if (cpu_ms == 0 || r->shares == NULL || r->quarantine->background == NULL) return;
    if (r->quarantine->background->session != 0) return; /* its user pays */
    const struct user_usage *u = owner_usage(r, recipe);

    if (u == NULL) return;
    if (r->slow_triggers.owner != u->link.hash) r->slow_triggers.cpu_ms = 0;
    r->slow_triggers.owner = u->link.hash;
    r->slow_triggers.cpu_ms += cpu_ms;
    if (r->slow_triggers.cpu_ms >= PACE_VERY_LONG_MS)
        pace_charge_timed(r->shares, u, &(struct user_pace){ 0 }, 0,
                          r->slow_triggers.cpu_ms, r->now_ms);
}

void pacing_charge_expiries(struct resolver *r, size_t logged_bytes, uint32_t cpu_ms)
{
    if (r->shares == NULL) return;
    charge_timed(r, NULL, &r->expiries_pace, logged_bytes / BYTES_OF_A_US, cpu_ms);
}

bool pacing_pauses_expiries(struct resolver *r)
{
    return must_wait(r, NULL, &r->expiries_pace);
}

bool pacing_leaves_gap(struct resolver *r)
{
    enum { GAP_MS = 30 };

    if (r->shares != NULL) {
        r->had_long_turn |= r->shares->had_very_long_work; /* such as a query */
        r->shares->had_very_long_work = false;
    }
    if (r->had_long_turn && r->gap_until_ms == 0 && r->shares != NULL &&
        pace_is_limited(r->shares, NULL, r->now_ms))
        r->gap_until_ms = r->now_ms + GAP_MS;
    if (r->now_ms < r->gap_until_ms) return true;
    if (!resolver_room(r)) return false; /* this tick does not count */
    r->had_long_turn = false;
    r->gap_until_ms = 0;
    return false;
}

uint64_t pacing_turn_used(const struct resolver *r)
{
    return resolver_fuel(r) + r->txns.len + r->pending.bytes / CHANGED_BYTES_PER_FUEL;
}

bool pacing_has_allowance(const struct resolver *r, const struct user_allowance *a)
{
    return r->now_ms >= a->until_ms || a->fuel < TURN_FUEL_MAX;
}

void pacing_spend_allowance(const struct resolver *r, struct user_allowance *a,
                            uint64_t used_before)
{
    const uint64_t used = pacing_turn_used(r),
                   fuel = used > used_before ? used - used_before : 0;

    if (r->now_ms >= a->until_ms)
        *a = (struct user_allowance){ r->now_ms + ALLOWANCE_WINDOW_MS, 0 };
    if (a->fuel < TURN_FUEL_MAX) a->until_ms += fuel / TURN_FUEL_MAX * ALLOWANCE_WINDOW_MS;
    a->fuel += fuel;
}

static size_t unflushed_bytes(const struct resolver *r)
{
    return r->machine->applied->bytes + r->pending.bytes;
}

bool pacing_flush_is_behind(const struct resolver *r)
{
    const size_t bytes_max =
        r->full ? r->unflushed_bytes_max / FULL_DISK_DIVISOR : r->unflushed_bytes_max;

    return unflushed_bytes(r) >= bytes_max;
}

static bool awaits_flush(struct resolver *r, const struct unflushed *added)
{
    const size_t cells = r->machine->applied->count + r->pending.count;
    const bool has_many_cells = cells * BYTES_OF_A_CELL >= r->unflushed_bytes_max;

    if (!has_many_cells && !pacing_flush_is_behind(r)) {
        r->unflushed_round++;
        return false;
    }
    return added->round == r->unflushed_round &&
           (added->bytes >= UNFLUSHED_FREE_BYTES || added->cells >= UNFLUSHED_FREE_CELLS);
}

/* A queue without large changes of its own waits only while the flush is far behind. Of the others,
 * the one whose change is oldest goes first, or the order of the tick would starve some. */
static bool awaits_large_change(const struct resolver *r, struct large_changes *large,
                                const struct unflushed *added)
{
    enum { PLACES = 6, PLACE_MS = 20 };

    if (large == NULL || r->now_ms >= large->recent_until_ms) return false;
    if (unflushed_bytes(r) / 2 >= r->unflushed_bytes_max) {
        if (large->until_ms < r->now_ms) large->until_ms = r->now_ms;
        return true;
    }
    if (r->now_ms >= added->large_until_ms || large->until_ms == 0) return false;
    const uint64_t age = large->count - added->large_number;

    return r->now_ms < large->until_ms + (age < PLACES ? PLACES - age : 0) * PLACE_MS;
}

/* The pause by time protects slower followers, and the syncs of a log that shares the disk. */
static void note_large_change(const struct resolver *r, const struct paced_work *w,
                              size_t bytes)
{
    struct large_changes *large = w->large;

    w->unflushed->large_number = ++large->count;
    w->unflushed->large_until_ms = r->now_ms + LARGE_CHANGE_MS;
    large->recent_until_ms = r->now_ms + LARGE_FLUSH_MS_MAX;
    if (r->shares == NULL || !pace_is_limited(r->shares, w->user, r->now_ms)) return;
    if (large->until_ms < r->now_ms) large->until_ms = r->now_ms;
    large->until_ms += bytes / FLUSHED_BYTES_OF_A_MS;
    if (large->until_ms > r->now_ms + LARGE_CHANGE_MS)
        large->until_ms = r->now_ms + LARGE_CHANGE_MS;
}

void pacing_count_unflushed(const struct resolver *r, const struct paced_work *w)
{
    struct unflushed *added = w->unflushed;
    const size_t bytes =
        r->pending.bytes > w->pending_bytes ? r->pending.bytes - w->pending_bytes : 0;

    if (added->round != r->unflushed_round) added->bytes = added->cells = 0;
    added->bytes += bytes;
    added->cells += r->changed_cells - w->changed_cells;
    added->round = r->unflushed_round;
    if (bytes >= LARGE_CHANGE_BYTES && w->large != NULL) note_large_change(r, w, bytes);
}

/* `records_until` is the time at which the user's rate has covered its records, in bytes. */
void pacing_count_records(const struct resolver *r, struct user_usage *u, uint64_t bytes)
{
    const uint64_t now = r->now_ms * RECORD_BYTES_OF_A_MS;

    if (u != NULL)
        u->records_until = (u->records_until > now ? u->records_until : now) + bytes;
}

static bool has_more_records(const struct resolver *r, const struct user_usage *u,
                             uint64_t bytes)
{
    return u != NULL && u->records_until > r->now_ms * RECORD_BYTES_OF_A_MS + bytes;
}

bool pacing_awaits_records(const struct resolver *r, const struct user_usage *u)
{
    return has_more_records(r, u, RECORD_BYTES_AT_ONCE);
}

/* The margin keeps the owner's paused requests from making its triggers fail. */
bool pacing_admits_records(struct resolver *r, struct bytes recipe, struct tx *t)
{
    struct user_usage *owner = t->record_bytes == 0 ? NULL : owner_usage(r, recipe);

    if (owner == NULL) return true;
    if (has_more_records(r, owner, RECORD_BYTES_AT_ONCE * 3 / 2)) return false;
    pacing_count_records(r, owner, t->record_bytes);
    t->record_bytes = 0;
    return true;
}

bool pacing_pauses_ending(struct resolver *r, struct user_usage *u, enum ending_stage stage)
{
    const struct user_pace *pace =
        u == NULL || r->shares == NULL ? NULL : &u->ending_paces[stage];

    if (pace == NULL) {
        if (!awaits_flush(r, &r->unflushed_of[UNPACED_SESSION_ENDS])) return false;
    } else if (!awaits_flush(r, &pace->unflushed) &&
               !awaits_large_change(r, &u->large_changes, &pace->unflushed)) {
        return must_wait(r, u, pace);
    }
    if (r->shares != NULL) r->shares->pausing = true;
    return true;
}

static bool awaits_rules(struct resolver *r, const struct paced_work *w)
{
    return w->awaits_rules || (w->user != NULL && permissions_user_must_wait(
                                                      &r->permissions, r->turn,
                                                      r->tally.access_zxid, w->user->name));
}

static bool must_pause(struct resolver *r, const struct paced_work *w)
{
    if (awaits_rules(r, w) || awaits_flush(r, w->unflushed) ||
        awaits_large_change(r, w->large, w->unflushed) || w->awaits_cleanup ||
        pacing_awaits_records(r, w->user)) {
        if (r->shares != NULL) r->shares->pausing = true;
        return true;
    }
    if (w->pace == NULL) return false;
    const bool pauses = must_wait(r, w->user, w->pace);

    if (pauses && !w->pace->paused && w->user != NULL)
        share_hit(r->shares, w->user, SHARE_WORK, NULL);
    if (pauses) r->shares->pausing = true;
    w->pace->paused = pauses;
    return pauses;
}

bool pacing_pauses(struct resolver *r, const struct paced_work *w)
{
    const bool pauses = must_pause(r, w);

    if (pauses) r->payer = NULL;
    return pauses;
}

void pacing_charge(struct resolver *r, const struct paced_work *w, size_t request_bytes)
{
    pacing_count_unflushed(r, w);
    r->payer = NULL;
    if (w->pace == NULL) return;
    const size_t logged_bytes = r->txns.len - w->batch_bytes;
    const size_t bytes = logged_bytes > request_bytes ? logged_bytes : request_bytes;
    const uint64_t fuel = resolver_fuel(r) - w->fuel;
    const uint64_t counted_us = PACE_WRITE_US + fuel / FUEL_OF_A_US + bytes / BYTES_OF_A_US;
    const uint32_t cpu_ms = quarantine_cpu_ms(r->quarantine) - w->began_cpu_ms;

    /* A burst of registry timeouts also reaches the retry queue, and must drain quickly. */
    if (w->pace == &r->retries_pace && counted_us < SLOW_RETRY_US && cpu_ms < PACE_LONG_MS)
        return;
    if (w->is_step && cpu_ms < PACE_LONG_MS)
        pace_charge_price(r->shares, w->user, w->pace, counted_us,
                          r->now_ms + counted_us / 1000);
    else charge_timed(r, w->user, w->pace, counted_us, cpu_ms);
}
