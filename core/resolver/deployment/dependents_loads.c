/* dependents_loads.c -- loads recipes within the time of an attempt, and keeps the results for the
 * next attempt. */
#include "core/resolver/deployment/dependents_inside.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/calls/calls.h"
#include "core/resolver/deployment/kept_results.h"
#include "core/resolver/deployment/slow_checks.h"
#include "core/resolver/txn/shares.h"

enum {
    SCAN_FUEL = 200, /* for each source that is searched for `require` */
    SCAN_BYTES_PER_FUEL = 16,
    LOAD_FUEL = 10000,       /* for the Lua state in which a source is loaded */
    ATTEMPT_WORK_MAX = 2000, /* in the units of tx->work: 40 ms of compiling */
    ATTEMPT_CPU_MS_MAX = 40,
};

static struct kept_results *kept_of_sender(struct resolver *r)
{
    const struct user_usage *user = principal_usage(r, &(struct asker){ .by = r->tx.by });

    return kept_of(&dependents_of(r)->kept, usage_name(user), r->seed, r->now_ms);
}

bool dependents_attempt_begin(struct resolver *r)
{
    struct dependents *d = dependents_of(r);
    struct kept_results *kept = kept_of_sender(r);

    d->by = r->tx.by;
    d->results = &kept->loads;
    /* A few at a time, or results_drop() would sort them all. */
    kv_overlay_order(d->results);
    d->hash = r->seed;
    d->fuel_first = r->fuel - kept->spent.fuel;
    d->work_first = r->work - kept->spent.work;
    d->cpu_first_ms = quarantine_cpu_ms(r->quarantine) - kept->spent.cpu_ms;
    const bool hides_require = kept->spent.hides_require;

    kept->spent = (struct slow_checks){ 0 };
    return hides_require;
}

bool dependents_are_overdue(const struct resolver *r)
{
    return quarantine_is_past(r->quarantine, DEADLINE_OF_REQUEST);
}

bool dependents_out_of_time(struct resolver *r)
{
    const struct dependents *d = r->deployments->dependents;
    const uint64_t fuel =
        r->fuel - d->fuel_first; /* 0: the attempt has made no progress yet */
    const bool spent = fuel >= SCRIPT_FUEL_MAX ||
                       (fuel > 0 && (r->work - d->work_first >= ATTEMPT_WORK_MAX ||
                                     quarantine_cpu_ms(r->quarantine) - d->cpu_first_ms >=
                                         ATTEMPT_CPU_MS_MAX));

    if (dependents_are_overdue(r)) return true;
    if (r->tx.io_budget == NULL) return false;
    if (spent) r->tx.io_budget->gave_way = true;
    return tx_gives_way(&r->tx);
}

/* Loads the source that `t` has. The result is in r->out. */
static bool load(struct resolver *r, struct tx *t, struct bytes name)
{
    script_result_clear(&r->out);
    r->scripts->check(r->scripts, t, name,
                      script_node_data(&t->over.view, SCRIPT_DIRECTORY, name), &r->out);
    r->fuel += r->out.fuel + LOAD_FUEL;
    return r->out.outcome != SCRIPT_ERROR;
}

/* The same without the changes of the current transaction. */
static bool load_before(struct resolver *r, struct bytes name)
{
    struct tx before;

    tx_init(&before, &r->pending.view, r->pending.view.seed);
    before.work = &r->work;
    before.permissions = &r->permissions; /* O3 */
    before.tally = r->tally;
    const bool loads = load(r, &before, name);

    tx_fini(&before);
    return loads;
}

bool dependents_required_before(struct resolver *r, struct bytes name)
{
    const struct bytes source = script_node_data(&r->pending.view, SCRIPT_DIRECTORY, name);

    r->fuel += SCAN_FUEL + source.len / SCAN_BYTES_PER_FUEL;
    if (!source_mentions_require(source)) return false;
    MAYBE(load_before(r, name));
    return true;
}

/* --- results --- */

void loaded_key(struct buf *key, const struct dependents *d, struct bytes name)
{
    uint8_t room[KV_ID_KEY_BYTES];

    buf_clear(key);
    buf_put_bytes_raw(key, kv_id_key(room, 'r', d->by));
    buf_put_u64(key, d->hash);
    buf_put_bytes_raw(key, name);
}

/* The node's mzxid would do as well, but reading it loads the whole source. */
static uint64_t fingerprint_add(struct resolver *r, struct bytes name, uint64_t hash)
{
    struct bytes zxid;

    return hash_keyed(kv_get(&r->deployments->dependents->written.view, name, &zxid)
                          ? zxid
                          : BYTES_LIT(""),
                      hash);
}

/* Changes when another request replaces the recipe or one of its libraries. */
static uint64_t fingerprint_of(struct resolver *r, struct bytes name,
                               struct bytes libraries)
{
    uint64_t hash = fingerprint_add(r, name, r->seed);

    for (struct reader l = reader_of(libraries); reader_left(&l) > 0;) {
        hash = fingerprint_add(r, read_bytes(&l, SIZE_MAX), hash);
    }
    return hash;
}

bool loaded_read(struct update *u, struct bytes key, struct loaded *l)
{
    struct bytes value;

    if (!kv_get(&u->d->results->view, key, &value)) return false;
    struct reader reader = reader_of(value);

    l->fingerprint = read_u64(&reader);
    l->fails = read_u8(&reader) != 0;
    l->value = read_bytes(&reader, SIZE_MAX);
    l->libraries = read_bytes(&reader, SIZE_MAX);
    l->earlier = (enum earlier_load) read_u8(&reader);
    return true;
}

bool loaded_find(struct update *u, struct bytes key, struct bytes name, struct loaded *l)
{
    return loaded_read(u, key, l) &&
           l->fingerprint == fingerprint_of(u->r, name, l->libraries);
}

static uint8_t load_earlier(struct resolver *r, struct bytes name)
{
    return load_before(r, name) ? EARLIER_LOADED : EARLIER_FAILED;
}

void loaded_compute(struct update *u, struct bytes key, struct bytes name)
{
    struct resolver *r = u->r;
    const uint64_t work_first = r->work;
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);
    const bool fails = !load(r, &r->tx, name);
    const bool is_slow = load_was_slow(r, work_first, began_cpu_ms);
    struct buf value = { 0 };

    buf_put_u64(&value, fingerprint_of(r, name, buf_bytes(&r->out.paths)));
    buf_put_u8(&value, fails);
    buf_put_bytes(&value, buf_bytes(fails ? &r->out.message : &r->out.value));
    buf_put_bytes(&value, buf_bytes(&r->out.paths));
    if (!fails || update_changes(u, name)) buf_put_u8(&value, EARLIER_LOADED);
    else buf_put_u8(&value, is_slow ? EARLIER_UNKNOWN : load_earlier(r, name));
    kv_put(u->d->results, key, buf_bytes(&value), 0);
    buf_fini(&value);
}

bool loaded_complete(struct update *u, struct bytes key, struct bytes name,
                     struct loaded *l)
{
    struct buf value = { 0 };
    struct bytes stored;

    if (l->earlier != EARLIER_UNKNOWN) return true;
    if (dependents_out_of_time(u->r)) return false;
    CHECK(kv_get(&u->d->results->view, key, &stored));
    buf_put(&value, stored.ptr, stored.len - 1);
    buf_put_u8(&value, load_earlier(u->r, name));
    kv_put(u->d->results, key, buf_bytes(&value), 0);
    buf_fini(&value);
    return loaded_read(u, key, l);
}

static void results_drop(struct dependents *d)
{
    struct buf prefix = { 0 }, key = { 0 };

    loaded_key(&prefix, d, BYTES_LIT(""));
    while (kv_next(&d->results->view, buf_bytes(&prefix), &key))
        kv_delete(d->results, buf_bytes(&key), 0);
    buf_fini(&key);
    buf_fini(&prefix);
}

static int reject_attempt(struct resolver *r, struct buf *why, const char *text)
{
    if (r->tx.io_budget != NULL) r->tx.io_budget->gave_way = false;
    buf_clear(why);
    buf_put_text(why, text);
    return ERR_TOO_LARGE;
}

/* If clearing the results failed no request, it could keep all of them from ending. */
int dependents_end(struct resolver *r, int code, struct buf *why)
{
    struct dependents *d = r->deployments->dependents;
    const bool is_overdue = dependents_are_overdue(r);

    if (code != ERR_PENDING || is_overdue) results_drop(d);
    if (is_overdue) return reject_attempt(r, why, DEADLINE_WHY);
    if (code != ERR_PENDING || !kept_is_full(d->results)) return code;
    kv_overlay_clear(d->results);
    return reject_attempt(
        r, why,
        "the deployments in progress need too much memory: deploy one change at a time, "
        "or change fewer recipes at once");
}

void dependents_check(struct resolver *r, struct bytes name, struct bytes source)
{
    struct kept_results *kept = kept_of_sender(r);

    if (kept_is_full(&kept->checks)) kv_overlay_clear(&kept->checks);
    slow_checks_load(r, &kept->checks, &kept->spent, name, source);
}

/* --- the libraries of replaced sources --- */

static bool libraries_find(struct resolver *r, struct bytes key, struct bytes name,
                           struct bytes *libraries)
{
    struct bytes value;

    if (!kv_get(&r->deployments->dependents->results->view, key, &value)) return false;
    struct reader reader = reader_of(value);
    const uint64_t fingerprint = read_u64(&reader);

    *libraries = read_bytes(&reader, SIZE_MAX);
    return fingerprint == fingerprint_of(r, name, *libraries);
}

static void libraries_compute(struct resolver *r, struct bytes key, struct bytes name)
{
    const struct bytes libraries =
        dependents_required_before(r, name) ? buf_bytes(&r->out.paths) : BYTES_LIT("");
    struct buf value = { 0 };

    buf_put_u64(&value, fingerprint_of(r, name, libraries));
    buf_put_bytes(&value, libraries);
    kv_put(r->deployments->dependents->results, key, buf_bytes(&value), 0);
    buf_fini(&value);
}

bool dependents_add_libraries(struct resolver *r, struct bytes name,
                              struct kv_overlay *libraries)
{
    struct bytes required = { 0 };
    struct buf key = { 0 };

    loaded_key(&key, r->deployments->dependents, name);
    buf_put_u8(&key, '/'); /* no name has a slash */
    bool found = libraries_find(r, buf_bytes(&key), name, &required);

    if (!found && !dependents_out_of_time(r)) {
        libraries_compute(r, buf_bytes(&key), name);
        found = libraries_find(r, buf_bytes(&key), name, &required);
    }
    buf_fini(&key);
    for (struct reader l = reader_of(required); found && reader_left(&l) > 0;) {
        const struct bytes library = read_bytes(&l, SIZE_MAX);
        struct bytes unused;

        if (!kv_get(&libraries->view, library, &unused) &&
            dependents_could_require(r, name, library))
            kv_put(libraries, library, BYTES_LIT(""), 0);
    }
    return found;
}
