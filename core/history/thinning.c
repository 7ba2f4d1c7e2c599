#include "core/history/thinning.h"

#include <stdlib.h>

#include "core/base/hash.h"

enum {
    DIRECTORY_SLOTS =
        1 << 16, /* a collision only gives a quiet directory accounts of its own */
    DIRECTORY_DEPTH_MAX = 16,
    BUSY_PART = 32,    /* of the limit */
    LIFETIME_BITS = 4, /* lifetimes within a factor of 16 share an account */
};

enum account_kind { ACCOUNT_MARKER = 1, ACCOUNT_CREATIONS, ACCOUNT_DELETIONS };

struct usage {
    uint64_t hash; /* of the account; 0: free */
    uint32_t bytes;
    uint8_t changes; /* that were kept, up to SHARE_CHANGES_MIN */
    bool is_cut;
};

struct cut {
    struct thinning *thinning;
    uint64_t seed;
};

void thinning_fini(struct thinning *t)
{
    free(t->nodes);
    free(t->directories);
    buf_fini(&t->room);
    *t = (struct thinning){ 0 };
}

static struct usage *slot_of(const struct thinning *t, uint64_t hash)
{
    size_t at = (hash >> 1) & (t->size - 1);

    while (t->nodes[at].hash != 0 && t->nodes[at].hash != hash)
        at = (at + 1) & (t->size - 1);
    return &t->nodes[at];
}

static void grow(struct thinning *t)
{
    struct usage *old = t->nodes;
    const size_t old_size = t->size;

    t->size = old_size == 0 ? 256 : 2 * old_size;
    t->nodes = mem_zalloc(t->size * sizeof t->nodes[0]);
    for (size_t i = 0; i < old_size; i++) {
        if (old[i].hash != 0) *slot_of(t, old[i].hash) = old[i];
    }
    free(old);
}

static void add_bytes(struct usage *u, size_t bytes)
{
    if (__builtin_add_overflow(u->bytes, bytes, &u->bytes)) u->bytes = UINT32_MAX;
}

static uint64_t hash_of(struct thinning *t, const struct history_record *r, uint64_t seed)
{
    return hash_keyed(series_of(r->path, &t->room), seed) | 1;
}

/* Directories may exceed the table's limit, because few are busy. NULL: there is no room. */
static struct usage *account_of(struct thinning *t, uint64_t hash, bool is_of_directory)
{
    if (2 * t->count >= t->size &&
        (t->count < THINNING_NODES_MAX || 4 * t->count >= 3 * t->size))
        grow(t);
    struct usage *u = slot_of(t, hash);

    if (u->hash == 0 && t->count >= THINNING_NODES_MAX && !is_of_directory) return NULL;
    t->count += u->hash == 0;
    u->hash = hash;
    return u;
}

/* --- directories --- */

/* A record with an ACL protects the earlier ones of its node, so it must go after them. */
static bool counts_for_directory(struct thinning *t, const struct history_record *r)
{
    return (r->kind == RECORD_CREATE || r->kind == RECORD_DELETE) && r->acl.len == 0 &&
           series_of(r->path, &t->room).ptr == r->path.ptr;
}

/* The directory above `path` that follows `above`, beginning with the root. Empty at the end. */
static struct bytes descend(struct bytes path, struct bytes above)
{
    if (above.len == 0) return bytes_of(path.ptr, 1);
    const uint8_t *slash = memchr(path.ptr + above.len, '/', path.len - above.len);

    if (slash == path.ptr + above.len)
        slash = memchr(slash + 1, '/', path.len - above.len - 1);
    return bytes_of(path.ptr, slash == NULL ? 0 : (size_t) (slash - path.ptr));
}

/* Adds `bytes` to the directories above `path`, and returns the deepest busy one, or the root. */
static struct bytes charge_directories(struct thinning *t, struct bytes path, size_t bytes,
                                       uint64_t seed)
{
    struct bytes at = { 0 }, busy = bytes_of(path.ptr, 1);

    for (int depth = 0; depth < DIRECTORY_DEPTH_MAX && (at = descend(path, at)).len > 0;
         depth++) {
        uint64_t *total = &t->directories[hash_keyed(at, seed) % DIRECTORY_SLOTS];

        if ((*total += bytes) > t->busy_bytes) busy = at;
    }
    return busy;
}

static struct usage *directory_account(struct thinning *t,
                                       const struct history_record *peeked,
                                       struct bytes directory, uint64_t seed)
{
    struct history_record r = *peeked;
    uint64_t kind = ACCOUNT_CREATIONS;

    if (!record_decode_rest(&r)) r.user.len = r.ctime_ms = 0;
    if (r.kind == RECORD_DELETE) {
        kind = ACCOUNT_DELETIONS;
        for (uint64_t ms = r.time_ms - r.ctime_ms; (ms >>= LIFETIME_BITS) > 0;) kind++;
    }
    return account_of(t, hash_keyed(directory, hash_keyed(r.user, seed) + kind) | 1, true);
}

/* --- counting --- */

static void count_record(struct thinning *t, const struct history_record *r, uint64_t seed)
{
    const bool is_of_directory = counts_for_directory(t, r);

    if (t->phase == THINNING_SURVEYS) {
        if (is_of_directory) (void) charge_directories(t, r->path, r->raw.len, seed);
        return;
    }
    struct usage *u =
        is_of_directory
            ? directory_account(t, r, charge_directories(t, r->path, 0, seed), seed)
            : account_of(t, hash_of(t, r, seed), false);

    if (u != NULL) add_bytes(u, r->raw.len);
}

static void count_segment(struct thinning *t, const struct journal *j, size_t index)
{
    struct loaded_records l = { 0 };
    struct history_record r;
    const size_t count = journal_load(j, index, 1, &l) ? loaded_count(&l) : 0;

    for (size_t i = 0; i < count; i++) {
        loaded_peek(&l, i, &r);
        count_record(t, &r, j->seed);
    }
    loaded_fini(&l);
}

static uint64_t bytes_above(const struct thinning *t, uint64_t share)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < t->size; i++) {
        if (t->nodes[i].bytes > share) sum += t->nodes[i].bytes - share;
    }
    return sum;
}

static void choose_share(struct thinning *t, const struct journal *j)
{
    const uint64_t aim = j->limits.bytes / 2;

    t->share = aim < UINT32_MAX / 2 ? aim : UINT32_MAX / 2;
    while (t->share > SHARE_BYTES_MIN && j->bytes > aim + bytes_above(t, t->share))
        t->share -= t->share / 4;
    if (t->share < SHARE_BYTES_MIN) t->share = SHARE_BYTES_MIN;
    for (size_t i = 0; i < t->size; i++) t->nodes[i].bytes = 0;
}

/* --- cutting --- */

static struct record_verdict verdict_of(int kind)
{
    return (struct record_verdict){ .kind = kind };
}

/* Returns true once the account has used up its share. */
static bool spend(const struct thinning *t, struct usage *u, const struct history_record *r)
{
    add_bytes(u, r->raw.len);
    if (u->changes >= SHARE_CHANGES_MIN) return u->bytes > t->share;
    if (r->kind != RECORD_ACL) u->changes++;
    return false;
}

/* A directory needs only its newest marker. */
static bool is_first_marker(struct thinning *t, struct bytes directory, uint64_t seed)
{
    struct usage *u = account_of(t, hash_keyed(directory, seed + ACCOUNT_MARKER) | 1, true);
    const bool is_first = !u->is_cut;

    u->is_cut = true;
    return is_first;
}

static struct record_verdict
judge_for_directory(struct thinning *t, const struct history_record *r, uint64_t seed)
{
    const struct bytes directory = charge_directories(t, r->path, 0, seed);

    if (!spend(t, directory_account(t, r, directory, seed), r))
        return verdict_of(VERDICT_KEEP);
    struct usage *node = slot_of(t, hash_of(t, r, seed));

    if (r->kind == RECORD_DELETE && node->hash != 0)
        node->is_cut = true; /* its changes go too */
    if (!is_first_marker(t, directory, seed)) return verdict_of(VERDICT_DROP);
    return (struct record_verdict){ VERDICT_THIN, (uint32_t) directory.len };
}

static struct record_verdict judge(void *ctx, const struct history_record *r)
{
    const struct cut *cut = ctx;
    struct thinning *t = cut->thinning;

    if (record_is_thinning(r))
        return verdict_of(is_first_marker(t, r->path, cut->seed) ? VERDICT_KEEP
                                                                 : VERDICT_DROP);
    if (r->kind == RECORD_TREE_ACL) return verdict_of(VERDICT_KEEP);
    struct usage *u = slot_of(t, hash_of(t, r, cut->seed));

    if (u->is_cut) return verdict_of(VERDICT_DROP);
    if (counts_for_directory(t, r)) return judge_for_directory(t, r, cut->seed);
    if (u->hash == 0) return verdict_of(VERDICT_KEEP);
    u->is_cut = r->kind == RECORD_FORGOTTEN || spend(t, u, r);
    return verdict_of(u->is_cut && r->kind != RECORD_FORGOTTEN ? VERDICT_FORGET
                                                               : VERDICT_KEEP);
}

static void begin(struct thinning *t, struct journal *j)
{
    j->is_appending = false;
    t->phase = THINNING_SURVEYS;
    t->next = t->newest = j->segments[j->count - 1].number;
    t->directories = mem_zalloc(DIRECTORY_SLOTS * sizeof t->directories[0]);
    t->busy_bytes = j->limits.bytes / BUSY_PART;
    grow(t);
}

static void end_phase(struct thinning *t, struct journal *j)
{
    if (t->phase != THINNING_CUTS) {
        if (t->phase == THINNING_COUNTS) choose_share(t, j);
        t->phase++;
        t->next = t->newest;
        return;
    }
    uint64_t bytes =
        0; /* without what was appended meanwhile, which the next round thins */

    for (size_t i = 0; i < j->count && j->segments[i].number <= t->newest; i++)
        bytes += j->segments[i].bytes;
    while (bytes > j->limits.bytes / 8 * 5) {
        bytes -= j->segments[0].bytes;
        journal_remove(j, 0);
    }
    thinning_fini(t);
}

bool thinning_step(struct thinning *t, struct journal *j)
{
    if (t->phase == THINNING_IDLE) {
        if (j->bytes <= j->limits.bytes / 4 * 3) return false;
        begin(t, j);
    }
    size_t end = j->count;

    while (end > 0 && j->segments[end - 1].number > t->next) end--;
    if (end == 0) {
        end_phase(t, j);
        return true;
    }
    t->next = j->segments[end - 1].number - 1;
    if (t->phase != THINNING_CUTS) count_segment(t, j, end - 1);
    else journal_rewrite(j, end - 1, judge, &(struct cut){ t, j->seed });
    return true;
}
