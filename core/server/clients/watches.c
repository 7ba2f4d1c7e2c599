#include "core/server/clients/watches.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/history/recorder.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/event_acls.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/replies.h"
#include "core/server/clients/slow_watchers.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/visible_events.h"
#include "core/state/state.h"

static uint64_t owner_of(const struct conn *c)
{
    return (uint64_t) (uintptr_t) c;
}

static struct conn *conn_of(uint64_t owner)
{
    return (struct conn *) (uintptr_t) owner;
}

/* --- changes of permissions --- */

struct recheck {
    const struct conn *conn;
    uint64_t since;
    bool same_rules; /* they have already allowed every watch */
};

/* Nodes of a tree may have become visible or hidden without an event. A client that resumed the
 * watch with a zxid after the change would never learn that. */
static bool may_keep(void *ctx, const struct watch_spec *w)
{
    const struct recheck *r = ctx;

    if (resumes_watches(r->conn) && w->what == WATCH_TREE && w->since < r->since)
        return false;
    return r->same_rules || permission_check(conn_authorize(r->conn), PERMISSION_READ, w->path);
}

/* True if may_keep() would keep every watch. This compiles the user's rules if necessary. */
static bool is_unaffected(const struct conn *c)
{
    if (conn_authorize(c) == NULL || watches_count(c) == 0) return true;
    return c->watch_rules != 0 && conn_rules_compilation(c) == c->watch_rules &&
           (!resumes_watches(c) || conn_permissions_since(c) <= c->reviewed_zxid);
}

/* The zxid of `lagged` is below the change, so that arm() rejects an attempt to resume. */
static void recheck(struct conn *c, uint64_t changed)
{
    if (is_unaffected(c)) return;
    const uint64_t rules = conn_rules_compilation(c);
    struct recheck r = { .conn = c,
                         .since = conn_permissions_since(c),
                         .same_rules = rules != 0 && rules == c->watch_rules };

    c->watch_rules = rules;
    feed_review(&c->service->feed, owner_of(c), (r.since != 0 ? r.since : changed) - 1,
                may_keep, &r);
}

static bool needs_review(const struct conn *c)
{
    return c->who.key > PRINCIPAL_ADMIN &&
           driver_tally(c->service->driver)->access_zxid > c->reviewed_zxid;
}

/* A connection without watches needs no compiled rules. */
static void review(struct conn *c)
{
    const uint64_t changed = driver_tally(c->service->driver)->access_zxid;

    if (watches_count(c) > 0) recheck(c, changed);
    c->reviewed_zxid = changed;
}

void watches_note_rules(struct conn *c)
{
    const uint64_t rules = conn_rules_compilation(c);
    const bool is_first = watches_count(c) == 0;

    c->watch_rules = is_first || rules == c->watch_rules ? rules : 0;
    if (is_first) c->reviewed_zxid = driver_zxid(c->service->driver);
}

void watches_review(struct conn *c)
{
    if (needs_review(c) && resumes_watches(c) && conn_hears(c) && !c->is_behind) review(c);
}

/* One change of a role can affect thousands of users, whose rules must then be compiled. */
void watches_postpone_review(struct conn *c)
{
    if (needs_review(c) && resumes_watches(c) && watches_count(c) > 0)
        feed_defer(&c->service->feed, owner_of(c));
}

/* --- notifications --- */

/* A connection that is ending still gets the events that precede its held responses. */
static bool gets_events(const struct conn *c)
{
    if (c->ending && held_output_bytes(&c->held) == 0) return false;
    return !c->closing && !c->doomed && c->parting_ms == 0;
}

void watches_schedule(struct conn *c)
{
    if (!c->closing) scheduler_wake(c->service->scheduler, &c->feed);
}

static void on_wake(void *ctx, uint64_t owner)
{
    (void) ctx;
    watches_schedule(conn_of(owner));
}

static void on_fell_behind(void *ctx, uint64_t owner)
{
    conn_of(owner)->is_behind = true;
    on_wake(ctx, owner);
}

/* Held responses count toward the limits on output, and only events can release them. */
static bool on_has_room(void *ctx, uint64_t owner, size_t bytes)
{
    struct conn *c = conn_of(owner);
    const size_t queued = conn_unsent_bytes(c);

    if (!gets_events(c)) return true;
    if (needs_review(c)) {
        on_wake(ctx, owner);
        return false;
    }
    if (queued == 0 && held_output_bytes(&c->held) > 0) return true;
    if (queued < CONN_EVENT_BYTES_AIM && load_may_output(c, bytes)) return true;
    c->feed_waits = true;
    return false;
}

/* The steps before a transaction's first reading of the clock count with their estimate. */
static bool on_has_time(void *ctx, uint64_t steps)
{
    struct service *s = ctx;
    struct event_time *t = &s->event_time;

    if (t->is_live && (steps > SLICE_WATCH_STEPS || t->spent_us >= STAGE_US)) return false;
    t->unclocked_steps += steps;
    if (t->unclocked_steps < CLOCK_EVERY_BYTES / WATCH_STEP_BYTES) return true;
    const uint64_t estimate_us = t->unclocked_steps / METER_STEPS_OF_A_US;

    t->unclocked_steps = 0;
    if (!t->is_live) return !scheduler_should_yield(s->scheduler);
    const uint64_t now_us = scheduler_now_us(s->scheduler);

    t->spent_us += t->clocked_us == 0 ? estimate_us : now_us - t->clocked_us;
    t->clocked_us = now_us;
    return true;
}

void watches_txn(struct service *s, const struct txn *t, uint64_t zxid)
{
    s->event_time.is_live = true;
    s->event_time.clocked_us = 0;
    feed_txn(&s->feed, t, zxid);
    s->event_time.is_live = false;
    if (t->ops.len > 0 && feed_listens(&s->feed)) event_acls_keep(s, zxid);
}

static void encode(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *f, size_t count)
{
    const bool has_responses = out_is_dirty(&c->out);

    c->is_notifying = true;
    c->wire->events(c, zxid, changes, f, count);
    c->is_notifying = false;
    c->progress_ms = uv_now(c->service->loop); /* the events carry their zxid */
    if (conn_unsent_bytes(c) > c->out_counted + LOAD_SMALL_OUTPUT_BYTES) conn_count_output(c);
    if (!has_responses) out_defer(&c->out, &c->service->deferred);
}

static void release_held(struct conn *c, uint64_t zxid)
{
    if (held_output_is_due(&c->held, zxid)) held_output_release(&c->held, zxid, conn_messages(c));
}

static bool on_events(void *ctx, uint64_t owner, uint64_t zxid,
                      const struct changes *changes, const struct watch_firing *f,
                      size_t count)
{
    struct conn *c = conn_of(owner);
    struct service *s = ctx;

    if (!gets_events(c)) return true;
    if (c->is_behind) release_held(c, zxid - 1);
    s->meter.steps = 0;
    const bool may_continue = !event_acls_are_lost(s, zxid) &&
                              visible_events_choose(c, zxid, changes, &f, &count);

    if (may_continue && count > 0) encode(c, zxid, changes, f, count);
    watch_space_clear(&s->chosen);
    s->event_time.unclocked_steps += s->meter.steps;
    return may_continue;
}

static bool on_hides(uint64_t owner, struct bytes path)
{
    return visible_events_skip(conn_of(owner), path);
}

/* A protocol without this notification ends the connection. Its client restores its watches from the
 * last zxid that it has seen, so it must not see the held responses. A slow client would lose its
 * session before it has read up to an orderly end. */
static void on_lagged(void *ctx, uint64_t owner, uint64_t zxid, const uint64_t *ids,
                      size_t count)
{
    struct conn *c = conn_of(owner);

    (void) ctx;
    if (!gets_events(c)) return;
    c->is_notifying = true;
    c->wire->lagged(c, zxid, ids, count);
    c->is_notifying = false;
    if (c->ending) held_output_clear(&c->held);
    if (c->ending && c->slow.sweeps > 0) conn_reset(c);
}

/* --- snapshots --- */

static void on_node(void *ctx, uint64_t owner, struct bytes path, uint64_t mzxid,
                    bool value, struct bytes data)
{
    struct service *s = ctx;
    struct hidden hidden = { .who = conn_authorize(conn_of(owner)) };

    if (hidden_is(&hidden, path, false)) return;
    buf_put_bytes(&s->page, path);
    buf_put_u64(&s->page, mzxid);
    buf_put_u8(&s->page, value);
    buf_put_bytes(&s->page, value ? data : (struct bytes){ 0 });
    s->page_nodes++;
}

static bool on_denies(uint64_t owner, struct bytes path, const struct node *n)
{
    return conn_acl_hides(conn_of(owner), path, n);
}

struct page_node page_node_next(struct reader *nodes)
{
    struct page_node n = { .path = read_bytes(nodes, SIZE_MAX) };

    n.mzxid = read_u64(nodes);
    n.value = read_u8(nodes) != 0;
    n.data = read_bytes(nodes, SIZE_MAX);
    return n;
}

/* Not for other output: the kernel's buffer absorbs bursts of events. */
static void set_sends_pages(struct conn *c, bool sends)
{
    if (c->sends_pages != sends) out_limit_unsent(&c->out, sends ? CONN_BULK_BYTES_AIM : 0);
    c->sends_pages = sends;
}

static void on_page(void *ctx, uint64_t owner, uint64_t id, uint64_t zxid, bool more)
{
    struct service *s = ctx;
    struct conn *c = conn_of(owner);

    set_sends_pages(c, more);
    if (conn_hears(c)) c->wire->page(c, id, zxid, buf_bytes(&s->page), s->page_nodes, more);
    conn_count_output(c);
    buf_clear(&s->page);
    s->page_nodes = 0;
}

/* A prefetch outlives its watch, so no user's limit counts it. Further pages are read directly. */
enum { PAGE_PREFETCHES_MAX = 64 };

/* One page on a slow disk, read by a thread before the loop reads it. */
struct page_ahead {
    struct state_ahead ahead;
    struct service *service;
    uint64_t snapshot;
    struct walk walk;
    int nodes;
};

static void page_read(struct state_ahead *ahead, struct kv_view *disk)
{
    struct page_ahead *p = CONTAINER_OF(ahead, struct page_ahead, ahead);
    struct node n;

    for (size_t bytes = 0; p->nodes-- > 0 && bytes < 16 * FEED_PAGE_BYTES; bytes += n.data.len) {
        if (walk_next(&p->walk, disk, &n) != WALK_NODE) return;
        (void) node_load_data(disk, buf_bytes(&p->walk.passed), &n);
    }
}

static void page_is_read(struct state_ahead *ahead)
{
    struct page_ahead *p = CONTAINER_OF(ahead, struct page_ahead, ahead);

    p->service->page_prefetches--;
    feed_page_is_read(&p->service->feed, p->snapshot);
    walk_fini(&p->walk);
    free(p);
}

static bool on_ahead(void *ctx, uint64_t snapshot, const struct walk *walk, int nodes)
{
    struct service *s = ctx;

    if (!driver_is_cold(s->driver) || s->page_prefetches == PAGE_PREFETCHES_MAX) return false;
    s->page_prefetches++;
    struct page_ahead *p = mem_alloc(sizeof *p);
    *p = (struct page_ahead){ .ahead = { .read = page_read, .done = page_is_read },
                              .service = s,
                              .snapshot = snapshot,
                              .nodes = nodes };
    walk_init(&p->walk, buf_bytes(&walk->top), walk->deep);
    buf_put_bytes_raw(&p->walk.passed, buf_bytes(&walk->passed));
    p->walk.has_left = walk->has_left;
    p->walk.omits_data = true; /* the disk can change between two reads */
    driver_ahead(s->driver, &p->ahead);
    return true;
}

/* --- steps --- */

static void catch_up(struct conn *c)
{
    struct feed *feed = &c->service->feed;

    feed_catch_up(feed, owner_of(c));
    const uint64_t position = feed_position(feed, owner_of(c));

    release_held(c, position);
    c->is_behind = position != UINT64_MAX;
    if (feed_backlog(feed, owner_of(c)) == 0) c->slow.sweeps = 0;
}

enum step_result watches_step(struct conn *c)
{
    struct service *s = c->service;

    c->feed_waits = false;
    if (!gets_events(c)) return STEP_DONE;
    if (needs_review(c)) review(c);
    if (c->is_behind) catch_up(c);
    if (c->is_behind) return c->feed_waits ? STEP_DONE : STEP_MORE;
    feed_resume_replays(&s->feed, owner_of(c));
    if (!feed_has_page(&s->feed, owner_of(c))) return STEP_DONE;
    c->feed_waits = c->out.busy || !load_may_output(c, FEED_PAGE_BYTES);
    if (c->feed_waits) return STEP_DONE;
    feed_send_page(&s->feed, owner_of(c), driver_view(s->driver), driver_zxid(s->driver));
    return STEP_MORE;
}

static enum step_result replay_step(struct work_source *source)
{
    struct replay_work *w = CONTAINER_OF(source, struct replay_work, source);

    feed_replay(&w->service->feed, &w->group);
    return list_empty(&w->group.replays) ? STEP_DONE : STEP_MORE;
}

static struct replay_group *on_wake_replays(void *ctx, uint64_t owner)
{
    struct service *s = ctx;
    struct user_load *user = conn_of(owner)->load.user;
    struct replay_work *w = user == NULL ? &s->loads.replays : &user->replays;

    if (w->service == NULL) {
        *w = (struct replay_work){ .service = s,
                                   .source = { .step = replay_step,
                                               .stage = STAGE_CLIENTS,
                                               .account_id = load_delivery_account(user),
                                               .user = user } };
        list_init(&w->group.replays);
    }
    scheduler_wake(s->scheduler, &w->source);
    return &w->group;
}

static struct blob *on_batch(void *ctx, uint64_t slot)
{
    struct service *s = ctx;
    struct proposal p;

    return driver_read_log(s->driver, slot, &p) == 0 ? p.batch : NULL;
}

/* Which limit was met, and the way out; none: the code says it all. */
static struct bytes limit_text(const struct job *j, int code, char *room, size_t size)
{
    const struct feed *f = &j->conn->service->feed;
    const size_t count = feed_count_of(f, owner_of(j->conn));

    room[0] = '\0';
    if (code == ERR_TOO_LARGE && count >= CONN_WATCHES_MAX) {
        snprintf(room, size,
                 "too_large: this connection has reached its limit of %zu watches: "
                 "remove some watches, use one recursive watch, or use another connection",
                 count);
    } else if (code == ERR_BUSY) {
        snprintf(
            room, size,
            "busy: this server has reached its limit of %zu watches or %zu MB of watched paths: "
            "use another server",
            f->watches_max, f->watches_max * FEED_PATH_BYTES / 1000000);
    }
    return bytes_str(room);
}

static struct bytes denial_text(const struct job *j, struct buf *text)
{
    struct watch_list list = watch_list_of(j);
    struct watch_args args;

    if (j->kind != JOB_WATCHES || !watch_list_next(&list, &args)) return BYTES_LIT("");
    if (permission_holds(conn_authorize(j->conn), PERMISSION_READ, args.path))
        acl_read_denial_text(text, args.path);
    else read_denial_text(text, args.path);
    return bytes_str((const char *) text->ptr);
}

/* False: what it asked to read besides was refused. */
static bool answer_end(struct job *j, int code)
{
    struct driver *d = j->conn->service->driver;
    char text[256];
    struct buf denial = { 0 };
    struct result refusal = { .code = code,
                                    .zxid = driver_zxid(d),
                                    .message = limit_text(j, code, text, sizeof text),
                                    .index = -1 };
    struct buf *out = reply_begin(j);

    j->code = code;
    if (code == ERR_NOT_PERMITTED) refusal.message = denial_text(j, &denial);
    if (code != 0) {
        j->conn->wire->result(out, j, &refusal);
        buf_fini(&denial);
        return true;
    }
    j->code = j->conn->wire->read(out, j);
    return j->code == 0;
}

static void on_ended(void *ctx, uint64_t tag, int code)
{
    struct service *s = ctx;
    struct job *j = job_find(&s->jobs, tag);

    if (j == NULL) return;
    (void) answer_end(j, code);
    s->event_time.unclocked_steps += CLOCK_EVERY_BYTES; /* it may have read a large node */
    job_finish(j);
}

void watches_init(struct service *s)
{
    const struct feed_io io = { .ctx = s,
                                .events = on_events,
                                .lagged = on_lagged,
                                .has_room = on_has_room,
                                .has_time = on_has_time,
                                .fell_behind = on_fell_behind,
                                .wake = on_wake,
                                .wake_replays = on_wake_replays,
                                .hides = on_hides,
                                .batch = on_batch,
                                .ended = on_ended,
                                .node = on_node,
                                .denies = on_denies,
                                .page = on_page,
                                .ahead = on_ahead };

    /* One ZooKeeper connection must not be able to take all watches. */
    const size_t needed = 2 * (size_t) s->config->zookeeper_watches_max;

    feed_init(&s->feed, &io, os_random());
    s->before_reply = watches_review;
    if (needed > s->feed.watches_max) s->feed.watches_max = needed;
}

/* --- what clients ask --- */

static unsigned what_of(const struct watch_args *a)
{
    if (a->recursive) return WATCH_TREE;
    return (a->data ? WATCH_DATA : 0u) | (a->children ? WATCH_CHILDREN : 0u);
}

/* The log still has the values that `forget` has erased from the history. */
static bool replays_erased_values(const struct service *s, const struct watch_args *a)
{
    return a->value && a->since < erasure_last(driver_view(s->driver), 0);
}

static int arm(struct job *j, const struct watch_args *a)
{
    struct service *s = j->conn->service;
    const struct feed_wish wish = { .spec = { .owner = owner_of(j->conn),
                                              .id = a->id,
                                              .path = a->path,
                                              .what = what_of(a),
                                              .once = a->once,
                                              .filtered = a->once && a->recursive,
                                              .value = a->value,
                                              .since = a->since,
                                              .account = watches_account(j->conn) },
                                    .resumes = a->resumes,
                                    .snapshot = a->snapshot,
                                    .tag = j->tag };
    struct node n;

    meter_add(j->conn, METER_NODE_STEPS);
    if (!permission_check(conn_authorize(j->conn), PERMISSION_READ, a->path))
        return ERR_NOT_PERMITTED;
    if (node_read(driver_view(s->driver), a->path, &n) && conn_acl_hides(j->conn, a->path, &n))
        return ERR_NOT_PERMITTED;
    if (a->resumes && conn_acl_changed_since(j->conn, a->since)) return ERR_LAGGED;
    /* The log tells nobody what stood there before they were let in. */
    if (a->resumes && a->since < conn_permissions_since(j->conn)) return ERR_LAGGED;
    if (a->resumes && replays_erased_values(s, a)) return ERR_LAGGED;
    if (a->resumes && !slow_watcher_may_resume(j->conn, a->since)) return ERR_LAGGED;
    watches_note_rules(j->conn);
    return feed_arm(&s->feed, &wish, driver_zxid(s->driver));
}

static bool arm_one(struct job *j)
{
    struct watch_list list = watch_list_of(j);
    struct watch_args args;

    CHECK(watch_list_next(&list, &args));
    int code = arm(j, &args);
    if (code == FEED_LATER) return false;
    if (!answer_end(j, code)) watches_unarm(j->conn, args.id);
    return true;
}

static bool arm_many(struct job *j)
{
    struct watch_list list = watch_list_of(j);
    struct buf refused = { 0 };
    struct watch_args args;
    bool later = false;

    while (watch_list_next(&list, &args)) {
        const struct watch_refusal r = { args.id, arm(j, &args) };
        later |= r.code == FEED_LATER;
        if (r.code < 0) buf_put(&refused, &r, sizeof r);
    }
    buf_clear(&j->body);
    buf_put_bytes_raw(&j->body, buf_bytes(&refused));
    buf_fini(&refused);
    if (!later) (void) answer_end(j, 0);
    return !later;
}

/* All watches of a connection count against one user, also after a second `hello`. */
static struct user_load *charged_user(struct conn *c)
{
    if (c->watch_user != c->load.user && watches_count(c) == 0) c->watch_user = c->load.user;
    return c->watch_user;
}

uint64_t *watches_account(struct conn *c)
{
    return charged_user(c) == NULL ? NULL : &c->watch_user->usage.used[SHARE_WATCHES];
}

bool watches_admit(struct conn *c, uint64_t weight, char why[SHARE_WHY_MAX])
{
    return charged_user(c) == NULL ||
           share_admit(&c->service->user_shares, &c->watch_user->usage, SHARE_WATCHES, weight, why);
}

bool watches_may_move_in(struct conn *c, uint64_t weight)
{
    return charged_user(c) == NULL || c->watch_user->usage.used[SHARE_WATCHES] + weight <=
                                          2 * c->service->user_shares.max[SHARE_WATCHES];
}

/* A request is rejected as a whole, because only then does its answer have a message. */
static bool reject_for_share(struct job *j)
{
    struct watch_list list = watch_list_of(j);
    struct watch_args args;
    struct buf message = { 0 };
    char why[SHARE_WHY_MAX];
    uint64_t weight = 0;

    /* A mirror confirms its copy by sending its watch again. */
    while (watch_list_next(&list, &args)) {
        if (!feed_armed(&j->conn->service->feed, owner_of(j->conn), args.id))
            weight += watch_weight(args.path.len);
    }
    if (weight == 0 || watches_admit(j->conn, weight, why)) return false;
    result_put_message(&message, ERR_BUSY, bytes_str(why));
    j->code = ERR_BUSY;
    j->conn->wire->result(reply_begin(j), j,
                          &(struct result){ .code = ERR_BUSY,
                                            .zxid = driver_zxid(j->conn->service->driver),
                                            .message = buf_bytes(&message),
                                            .index = -1 });
    buf_fini(&message);
    return true;
}

bool watches_arm(struct job *j)
{
    if (charged_user(j->conn) != NULL && reject_for_share(j)) return true;
    return j->kind == JOB_WATCHES ? arm_one(j) : arm_many(j);
}

void watches_unarm(struct conn *c, uint64_t id)
{
    feed_unarm(&c->service->feed, owner_of(c), id);
}

size_t watches_count(const struct conn *c)
{
    return feed_count_of(&c->service->feed, owner_of(c));
}

void watches_forget(struct conn *c)
{
    feed_forget(&c->service->feed, owner_of(c));
}

/* Whoever has not read what it was told will hear of it anyway. */
void watches_sweep(struct conn *c, uint64_t now_ms)
{
    struct service *s = c->service;

    if (out_queued(&c->out) == 0) set_sends_pages(c, false); /* it may have been cancelled */
    if (slow_watcher_sweep(c) || (needs_review(c) && watches_count(c) > 0)) watches_schedule(c);
    if (now_ms - c->progress_ms < WATCH_PROGRESS_MS || c->is_behind || needs_review(c)) return;
    if (c->wire->progress == NULL || !conn_hears(c) ||
        feed_count_of(&s->feed, owner_of(c)) == 0)
        return;
    c->progress_ms = now_ms;
    uint64_t zxid = driver_zxid(s->driver);
    if (zxid == c->progress_zxid || out_queued(&c->out) > 0) return;
    c->progress_zxid = zxid;
    c->wire->progress(c, zxid);
}
