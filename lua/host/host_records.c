#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/base/utf8.h"
#include "lua/host/host_inside.h"

/* Of one function and one user, so that no user can throttle a function for other users. */
struct throttle {
    struct throttle *next;
    uint32_t strikes;        /* over-budget runs in this stretch of time */
    /* By the service's clock, which no wall clock moves. */
    int64_t strike_first_ms, rests_until_ms;
    int64_t rest_ms; /* of the next rest */
    uint64_t source; /* the hash of the source that went over: another one may be better */
    struct bytes user; /* the bytes that follow this struct */
};

/* Of one function, since this server started; in the order of their first calls. */
struct host_record {
    struct host_stats stats;
    char name[2 * HOST_NAME_BYTES_MAX + 2];
    size_t name_len, recipe_len;
    struct throttle *throttles; /* one for each user who has exceeded the budget */
    char error[HOST_ERROR_BYTES_MAX], error_owner[ACCESS_NAME_MAX + 1];
    uint64_t error_source; /* the hash of the source that failed so; 0: it was not its fault */
    bool is_callers_error; /* a call was rejected */
};

static bool is_of(const struct host_record *r, const struct script_call *call)
{
    return r->recipe_len == call->recipe.len &&
           r->name_len == call->recipe.len + 1 + call->function.len &&
           memcmp(r->name, call->recipe.ptr, call->recipe.len) == 0 &&
           memcmp(r->name + r->recipe_len + 1, call->function.ptr, call->function.len) == 0;
}

/* Where the function has its place in `h->records_at`, or would get it. */
static uint16_t *record_place(struct lua_host *h, const struct script_call *call)
{
    uint64_t hash = hash_bytes(call->function, hash_bytes(call->recipe, 0));

    for (size_t i = hash % HOST_PLACES;; i = (i + 1) % HOST_PLACES) {
        uint16_t at = h->records_at[i];

        if (at == 0 || is_of(&h->records[at - 1], call)) return &h->records_at[i];
    }
}

struct host_record *record_find(struct lua_host *h, const struct script_call *call)
{
    uint16_t at = *record_place(h, call);

    return at == 0 ? NULL : &h->records[at - 1];
}

static struct host_record *record_add(struct lua_host *h, const struct script_call *call,
                                      size_t index)
{
    struct host_record *r = &h->records[index];
    int len = snprintf(r->name, sizeof r->name, "%.*s.%.*s", (int)call->recipe.len,
                       (const char *)call->recipe.ptr, (int)call->function.len,
                       (const char *)call->function.ptr);

    *record_place(h, call) = (uint16_t)(index + 1);
    r->name_len = (size_t)len;
    r->recipe_len = call->recipe.len;
    r->stats.name = bytes_of(r->name, r->name_len);
    r->stats.error_owner = r->error_owner;
    return r;
}

static void throttles_free(struct host_record *r)
{
    for (struct throttle *t = r->throttles, *next; t != NULL; t = next) {
        next = t->next;
        free(t);
    }
}

/* Frees the newest record that never exceeded its budget, or else the oldest. Returns its index. */
static size_t record_evict(struct lua_host *h)
{
    size_t index = HOST_RECORDS_MAX - 1;

    while (index > 0 && h->records[index].throttles != NULL) index--;
    throttles_free(&h->records[index]);
    memset(&h->records[index], 0, sizeof h->records[index]);
    memset(h->records_at, 0, sizeof h->records_at);
    for (size_t i = 0; i < HOST_RECORDS_MAX; i++) {
        const struct host_record *r = &h->records[i];

        if (i == index) continue;
        const struct script_call call = {
            .recipe = bytes_of(r->name, r->recipe_len),
            .function = bytes_of(r->name + r->recipe_len + 1, r->name_len - r->recipe_len - 1)
        };

        *record_place(h, &call) = (uint16_t)(i + 1);
    }
    return index;
}

/* What has no such function gets no record: callers choose names. */
static struct host_record *record_make(struct lua_host *h, const struct script_call *call,
                                       const struct script_result *out)
{
    struct host_record *r = record_find(h, call);
    bool none = call->event == NULL && out->outcome == SCRIPT_ERROR && out->code == ERR_NO_FUNCTION;

    if (r != NULL || none) return r;
    if (call->recipe.len > HOST_NAME_BYTES_MAX || call->function.len > HOST_NAME_BYTES_MAX) return NULL;
    if (h->records_count == HOST_RECORDS_MAX) {
        /* Without a record, the function would never be throttled. */
        return out->code == ERR_OVER_BUDGET ? record_add(h, call, record_evict(h)) : NULL;
    }
    if (h->records == NULL) {
        h->records = mem_zalloc(HOST_RECORDS_MAX * sizeof *h->records);
    }
    return record_add(h, call, h->records_count++);
}

/* --- rest --- */

static struct throttle *throttle_find(const struct host_record *r, struct bytes user)
{
    struct throttle *t = r->throttles;

    while (t != NULL && !bytes_equal(t->user, user)) t = t->next;
    return t;
}

static struct throttle *throttle_make(struct host_record *r, struct bytes user)
{
    struct throttle *t = throttle_find(r, user);

    if (t != NULL) return t;
    t = mem_zalloc(sizeof *t + user.len);
    if (user.len > 0) memcpy(t + 1, user.ptr, user.len);
    t->user = bytes_of(t + 1, user.len);
    t->rest_ms = HOST_REST_MIN_MS;
    t->next = r->throttles;
    r->throttles = t;
    return t;
}

/* Who waits already has its turn: a rest must not take a place in a queue from it. */
bool record_rests(struct host_record *r, const struct script_call *call,
                  const struct run_facts *facts, struct script_result *out)
{
    int64_t left;
    char text[200];

    if (r == NULL || !facts->may_rest || call->began != 0 || call->cancel) return false;
    const struct throttle *t = throttle_find(r, call->user);

    if (t == NULL) return false;
    left = t->rests_until_ms - facts->clock_ms;
    if (left <= 0 || t->source != hash_bytes(facts->source, 0)) return false;
    /* A trigger of an expiry has no caller who would see the error. */
    if (call->event != NULL && call->steps == NULL) r->stats.errors++;
    out->fuel = facts->source.len / HOST_SOURCE_BYTES_OF_FUEL;
    snprintf(text, sizeof text,
             "%.*s exceeded its resource budget %d times and is throttled: "
             "retry in %" PRId64 " ms",
             (int) r->name_len, r->name, HOST_STRIKES_MAX, left);
    end_with(out, ERR_RESTING, bytes_str(text));
    buf_put(&out->value, "\x81\xaeretry_after_ms\xcf", 17); /* {retry_after_ms = u64} */
    for (int shift = 56; shift >= 0; shift -= 8) {
        buf_put_u8(&out->value, (uint8_t)((uint64_t)left >> shift));
    }
    return true;
}

/* It did well for long, or it is another one. */
static bool is_forgiven(const struct throttle *t, uint64_t source, int64_t clock_ms)
{
    return t->source != source || clock_ms > t->rests_until_ms + t->rest_ms;
}

static void strike(struct host_record *r, struct bytes user, const struct run_facts *facts)
{
    struct throttle *t = throttle_make(r, user);
    const uint64_t source = hash_bytes(facts->source, 0);
    const int64_t clock_ms = facts->clock_ms;

    if (is_forgiven(t, source, clock_ms)) t->rest_ms = HOST_REST_MIN_MS;
    if (t->source != source || clock_ms - t->strike_first_ms > HOST_STRIKES_MS) {
        t->strikes = 0;
        t->strike_first_ms = clock_ms;
        t->source = source;
    }
    if (++t->strikes < HOST_STRIKES_MAX) return;
    t->strikes = 0;
    r->stats.rests++;
    t->rests_until_ms = clock_ms + t->rest_ms;
    if (r->stats.rests_until_ms < facts->time_ms + t->rest_ms) {
        r->stats.rests_until_ms = facts->time_ms + t->rest_ms;
    }
    if (t->rest_ms < HOST_REST_MAX_MS) t->rest_ms *= 2;
}

/* --- counts --- */

/* Cut between characters. */
static void keep_error(struct host_record *r, const struct tx *tx, struct bytes message,
                       uint64_t source)
{
    const size_t len = utf8_head(message, sizeof r->error).len;

    if (len > 0) memcpy(r->error, message.ptr, len);
    r->stats.last_error = bytes_of(r->error, len);
    r->error_source = source;
    r->stats.error_ms = tx->time_ms;
    r->stats.is_rejection = r->is_callers_error = false;
    host_owner_of(tx, bytes_of(r->name, r->recipe_len), r->error_owner);
}

/* It is told until another source did well, which is the mend. */
static void forget_error(struct host_record *r, struct bytes source)
{
    if (r->stats.last_error.len == 0 || r->is_callers_error) return;
    if (r->error_source != hash_bytes(source, 0)) r->stats.last_error.len = 0;
}

/* Calls are rejected routinely, so neither they nor the runs after them hash the source. */
static void note_failure(struct host_record *r, const struct tx *tx, const struct script_call *call,
                         const struct script_result *out, struct bytes source)
{
    const bool is_rejection = call->event != NULL
                                  ? out->code == ERR_REFUSED
                                  : out->code != ERR_SCRIPT_FAILED && out->code != ERR_OVER_BUDGET;
    const bool is_routine = is_rejection && call->event == NULL;

    r->stats.rejections += is_rejection;
    if (is_rejection && r->stats.last_error.len > 0 && !r->stats.is_rejection) return;
    keep_error(r, tx, buf_bytes(&out->message), is_routine ? 0 : hash_bytes(source, 0));
    r->stats.is_rejection = is_rejection;
    r->is_callers_error = is_routine;
}

static void count_run(struct host_stats *s, const struct script_call *call,
                      const struct script_result *out, uint64_t took_ns)
{
    s->runs++;
    if (call->began == 0 && !call->cancel) s->calls++;
    if (out->outcome == SCRIPT_WAIT) s->waits++;
    if (out->outcome == SCRIPT_ERROR) s->errors++;
    s->fuel += out->fuel;
    if (out->fuel > s->fuel_max) s->fuel_max = out->fuel;
    s->time_ns += took_ns;
}

void record_run(struct lua_host *h, struct host_record *r, const struct script_call *call,
                const struct script_result *out, const struct run_facts *facts)
{
    if (call->steps != NULL) return;
    if (r == NULL) r = record_make(h, call, out);
    if (r == NULL) return;
    count_run(&r->stats, call, out, facts->took_ns);
    forget_error(r, facts->source);
    if (out->outcome == SCRIPT_ERROR) note_failure(r, h->frames[0].run.tx, call, out, facts->source);
    if (out->outcome != SCRIPT_ERROR || out->code != ERR_OVER_BUDGET) return;
    r->stats.over_budget++;
    /* The triggers of a write share one budget, so another author's code may have spent it. */
    const bool had_little = call->fuel_max != 0 && call->fuel_max < SCRIPT_FUEL_MAX / 2;

    if (facts->may_rest && !had_little) strike(r, call->user, facts);
}

void host_undone(struct scripts *scripts, const struct script_call *call,
                 const struct tx *tx, struct bytes why)
{
    struct lua_host *h = CONTAINER_OF(scripts, struct lua_host, scripts);
    struct host_record *r = record_make(h, call, &(struct script_result){ 0 });
    struct buf message = { 0 };

    buf_put_bytes_raw(&message, BYTES_LIT("the function's writes were rolled back: "));
    buf_put_bytes_raw(&message, why);
    host_note_undone(h, call, tx, buf_bytes(&message));
    if (r != NULL && call->steps == NULL) {
        r->stats.errors++;
        keep_error(r, tx, buf_bytes(&message), 0);
    }
    buf_fini(&message);
}

/* The log would contain the path, which the owner may not read. */
void host_skipped(struct scripts *scripts, const struct script_call *call, const struct tx *tx)
{
    struct lua_host *h = CONTAINER_OF(scripts, struct lua_host, scripts);
    struct host_record *r = call->steps == NULL ? record_make(h, call, &(struct script_result){ 0 }) : NULL;
    char owner[ACCESS_NAME_MAX + 1], text[240];

    if (r == NULL) return;
    host_owner_of(tx, call->recipe, owner);
    if (owner[0] == '\0') {
        snprintf(text, sizeof text,
                 "the trigger was skipped, because a ZooKeeper ACL hides the changed node");
    } else {
        snprintf(
            text, sizeof text,
            "the trigger was skipped, because user %s, who owns its recipe, needs "
            "both read and write permission on the changed node, also in its ZooKeeper ACL",
            owner);
    }
    r->stats.errors++;
    keep_error(r, tx, bytes_str(text), 0);
}

bool host_stats(const struct lua_host *h, size_t index, struct host_stats *out)
{
    if (index >= h->records_count) return false;
    *out = h->records[index].stats;
    return true;
}

void records_free(struct lua_host *h)
{
    for (size_t i = 0; i < h->records_count; i++) throttles_free(&h->records[i]);
    free(h->records);
    h->records = NULL;
    h->records_count = 0;
}
