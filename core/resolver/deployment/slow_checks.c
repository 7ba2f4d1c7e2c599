#include "core/resolver/deployment/slow_checks.h"

#include "core/machine/recipe_owner.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/deployment/deployments.h"

enum {
    SLOW_CHECK_WORK = 100,    /* a faster check counts as quick */
    EVICTIONS_MAX = 8,        /* of one kept check */
    ATTEMPT_CHECKS_MAX = 128, /* each opens a Lua state, which takes about 0.1 ms */
    TRIES_TO_LAST_CHECK = 1 + MULTI_OPS_MAX / ATTEMPT_CHECKS_MAX,
    TRIES_MAX = 32, /* later attempts do all checks, in case results are lost */
};

bool source_mentions_require(struct bytes source)
{
    const struct bytes word = BYTES_LIT("require");

    for (size_t i = 0; i + word.len <= source.len; i++) {
        if (source.ptr[i] == 'r' && memcmp(source.ptr + i, word.ptr, word.len) == 0)
            return true;
    }
    return false;
}

bool load_was_slow(const struct resolver *r, uint64_t work_first, uint32_t began_cpu_ms)
{
    return r->work - work_first >= SLOW_CHECK_WORK ||
           quarantine_cpu_ms(r->quarantine) != began_cpu_ms;
}

/* Of the sources as the transaction has them, which may have changed them too. Adds the price of
 * reading them to `fuel`, which starts at 0. It stops at more than a load can have paid. */
static uint64_t libraries_hash(struct resolver *r, struct bytes name,
                               struct bytes libraries, uint64_t *fuel)
{
    uint64_t hash = r->seed;

    for (struct reader l = reader_of(libraries);
         reader_left(&l) > 0 && *fuel <= SCRIPT_FUEL_MAX;) {
        const struct bytes library = read_bytes(&l, SIZE_MAX);

        if (!owner_may_require(&r->tx, name, library)) {
            hash = hash_u64(0, hash);
            continue;
        }
        const struct bytes source =
            script_node_data(&r->tx.over.view, SCRIPT_DIRECTORY, library);

        *fuel += source.len / SCRIPT_SOURCE_BYTES_PER_FUEL;
        hash = hash_keyed(source, hash + (source.ptr == NULL));
    }
    return hash;
}

static bool check_find(struct resolver *r, struct kv_overlay *kept,
                       struct slow_checks *spent, struct bytes key, struct bytes name,
                       struct bytes source)
{
    struct bytes value;

    if (!kv_get(&kept->view, key, &value)) return false;
    struct reader reader = reader_of(value);
    const struct bytes libraries = read_bytes(&reader, SIZE_MAX);
    uint64_t fuel = 0;
    const bool holds = read_u64(&reader) == libraries_hash(r, name, libraries, &fuel);

    r->fuel += fuel;
    if (!holds) return false;
    spent->hides_require |= libraries.len > 0 && !source_mentions_require(source);
    r->out.outcome = SCRIPT_DONE;
    buf_put_bytes_raw(&r->out.value, read_bytes(&reader, SIZE_MAX));
    return true;
}

static void check_keep(struct resolver *r, struct kv_overlay *kept, struct bytes key,
                       struct bytes name, uint8_t evictions)
{
    struct buf value = { 0 };
    uint64_t fuel = 0; /* the load has paid it */

    buf_put_bytes(&value, buf_bytes(&r->out.paths));
    buf_put_u64(&value, libraries_hash(r, name, buf_bytes(&r->out.paths), &fuel));
    buf_put_bytes(&value, buf_bytes(&r->out.value));
    buf_put_u8(&value, evictions);
    kv_put(kept, key, buf_bytes(&value), 0);
    buf_fini(&value);
}

static uint8_t evictions_kept(struct kv_overlay *kept, struct bytes key)
{
    struct bytes value;

    return kv_get(&kept->view, key, &value) ? value.ptr[value.len - 1] : 0;
}

/* Checks with different libraries replace each other's result, so they could be put off for ever.
 * Returns how often retries have done so in a row, including this one. An early attempt may replace
 * the result of a finished request. */
static uint8_t evictions_of(struct resolver *r, struct kv_overlay *kept, struct bytes key)
{
    struct bytes unused;

    if (r->tx.io_budget == NULL || r->tx.io_budget->tries <= TRIES_TO_LAST_CHECK ||
        !kv_get(&kept->view, key, &unused))
        return 0;
    return (uint8_t) (evictions_kept(kept, key) + 1);
}

/* Many quick checks add up too. Only a retry keeps them, so an ordinary put keeps nothing. */
static void count_quick_check(struct resolver *r, struct kv_overlay *kept, struct bytes key,
                              struct bytes name)
{
    struct io_budget *budget = r->tx.io_budget;

    if (budget == NULL || budget->tries >= TRIES_MAX) return;
    if (budget->tries > 0) check_keep(r, kept, key, name, evictions_kept(kept, key));
    if (++*txn_counter(r, &r->deployments->quick_checks) >= ATTEMPT_CHECKS_MAX)
        budget->gave_way = true;
}

/* A source with libraries is also loaded as a candidate: see candidates_find() in dependents.c. */
void slow_checks_load(struct resolver *r, struct kv_overlay *kept,
                      struct slow_checks *spent, struct bytes name, struct bytes source)
{
    const uint64_t work_first = r->work;
    uint8_t room[KV_ID_KEY_BYTES];
    const struct bytes key =
        kv_id_key(room, 'c', hash_keyed(source, hash_keyed(name, r->seed)));

    if (check_find(r, kept, spent, key, name, source)) return;
    const uint32_t began_cpu_ms = quarantine_cpu_ms(r->quarantine);

    r->scripts->check(r->scripts, &r->tx, name, source, &r->out);
    r->fuel += r->out.fuel;
    if (r->out.outcome == SCRIPT_ERROR) return;
    if (!load_was_slow(r, work_first, began_cpu_ms)) {
        count_quick_check(r, kept, key, name);
        return;
    }
    const uint8_t evictions = evictions_of(r, kept, key);

    if (evictions > EVICTIONS_MAX) {
        script_result_clear(&r->out);
        r->out.outcome = SCRIPT_ERROR;
        r->out.code = ERR_OVER_BUDGET;
        buf_put_text(
            &r->out.message,
            "this recipe is slow to load, and its libraries keep changing: store "
            "each recipe once, and do not run several deployments of it at the same time");
        return;
    }
    check_keep(r, kept, key, name, evictions);
    spent->fuel += r->out.fuel + 1; /* even without fuel, it is progress */
    spent->work += r->work - work_first;
    spent->cpu_ms += quarantine_cpu_ms(r->quarantine) - began_cpu_ms;
}
