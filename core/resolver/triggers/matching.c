/* matching.c -- finds the triggers that a written path fires, in the table of bindings.c. */
#include "core/base/hash.h"
#include "core/machine/recipe_owner.h"
#include "core/resolver/triggers/triggers.h"

/* A step takes about 3 ns. */
enum { PART_STEPS = 6, BYTES_OF_A_STEP = 32, RULES_STEPS = 64 };
enum { REPORT_MS = 1000 };

/* --- patterns --- */

/* The part that begins at `at`, and moves on behind its slash. */
static struct bytes part_next(struct bytes text, size_t *at)
{
    const uint8_t *start = text.ptr + *at;
    const uint8_t *slash = memchr(start, '/', text.len - *at);
    const size_t len = slash == NULL ? text.len - *at : (size_t) (slash - start);

    *at += len + (slash == NULL ? 0 : 1);
    return bytes_of(start, len);
}

/* The bookkeeping of recipes, which nobody means by a star. */
static bool is_hidden(struct bytes part)
{
    return part.len > 0 && part.ptr[0] == '.';
}

static bool any_is_hidden(struct bytes path, size_t at, uint64_t *steps)
{
    while (at < path.len) {
        *steps += PART_STEPS;
        if (is_hidden(part_next(path, &at))) return true;
    }
    return false;
}

/* Counts only the bytes that it compares: another team's long pattern differs early. */
static bool starts_alike(struct bytes a, struct bytes b, size_t len, uint64_t *steps)
{
    size_t at = 0;

    for (; len - at > BYTES_OF_A_STEP; at += BYTES_OF_A_STEP, *steps += 1) {
        if (memcmp(a.ptr + at, b.ptr + at, BYTES_OF_A_STEP) != 0) return false;
    }
    return memcmp(a.ptr + at, b.ptr + at, len - at) == 0;
}

/* Up to the first wildcard, so that a write outside a team's paths pays one step for its pattern. */
size_t pattern_literal_len(struct bytes pattern)
{
    size_t len = 0;

    for (size_t i = 0; i < pattern.len; i++) {
        if (pattern.ptr[i] == '*') return len;
        if (pattern.ptr[i] == '/') len = i + 1;
    }
    return pattern.len;
}

static bool pattern_begins(const struct binding *b, struct bytes path, uint64_t *steps)
{
    return path.len >= b->literal_len &&
           starts_alike(path, b->b.pattern, b->literal_len, steps);
}

/* Requires pattern_begins().
 * "*" is any one part, "**" at the end all that is below; neither is a name that begins with a
 * dot, as in a shell. */
static bool pattern_fits(const struct binding *b, struct bytes path, uint64_t *steps)
{
    const struct bytes pattern = b->b.pattern;
    size_t i = b->literal_len, k = i;

    if (i == pattern.len) return path.len == i && i > 1;
    *steps += path.len / BYTES_OF_A_STEP;
    while (i < pattern.len && k < path.len) {
        const struct bytes want = part_next(pattern, &i);

        *steps += PART_STEPS;
        if (bytes_equal(want, BYTES_LIT("**"))) return !any_is_hidden(path, k, steps);
        const struct bytes part = part_next(path, &k);
        const bool fits =
            bytes_equal(want, BYTES_LIT("*")) ? !is_hidden(part) : bytes_equal(want, part);

        if (!fits) return false;
    }
    return i >= pattern.len && k >= path.len && path.len > 1;
}

/* Patterns whose first part may be anything share a bucket. */
static struct binding **bucket_of(struct resolver *r, struct bytes first)
{
    const bool any = first.len > 0 && first.ptr[0] == '*';

    if (any) return &r->triggers->bindings[EVENT_BUCKETS];
    return &r->triggers->bindings[hash_keyed(first, r->seed) % EVENT_BUCKETS];
}

struct binding **bindings_bucket(struct resolver *r, struct bytes path)
{
    size_t at = 1;

    return bucket_of(r, path.len > 1 ? part_next(path, &at) : BYTES_LIT(""));
}

/* --- owners --- */

/* A follower that explains a call has only the tally of that transaction. */
static uint64_t rules_changed(const struct resolver *r)
{
    return (r->started ? r->tally : r->tx.tally).access_zxid;
}

/* Invariant O2 of recipe_owner.h. The script host checks it too, but by then the trigger has cost
 * the writer its source, its share of the limits and its throttling. That also happens if this
 * iteration has no time left to read or compile the owner's rules. */
static bool is_hidden_from_owner(struct resolver *r, const struct binding *b,
                                 struct bytes path, uint64_t *steps)
{
    struct permissions *p = &r->permissions;
    const uint64_t changed = rules_changed(r);

    if (p->mode != ACCESS_CLOSED || b->owner.name[0] == '\0' ||
        permissions_user_must_wait(p, r->turn, changed, b->owner.name))
        return false;
    *steps += RULES_STEPS;
    return !owner_may_observe(permissions_of_user(p, changed, bytes_str(b->owner.name)),
                              BYTES_LIT(""), path);
}

/* For a trigger whose owner may not see the path. A deny rule for a part of the pattern only limits
 * the trigger's scope, or a team could block the writes that the rule hides from it. */
static bool rejects_unseen(struct resolver *r, struct binding *b, struct bytes path,
                           uint64_t *steps)
{
    const uint64_t changed = rules_changed(r);

    if (!b->b.validates) return false;
    if (b->covered_at != changed + 1) {
        const struct rules *rules =
            permissions_of_user(&r->permissions, changed, bytes_str(b->owner.name));

        *steps += RULES_STEPS;
        b->covered_at = changed + 1;
        b->is_covered = owner_covers_pattern(rules, b->recipe, b->b.pattern);
    }
    return !b->is_covered && pattern_fits(b, path, steps);
}

/* A report costs more than the search, so each trigger gets one per second. */
static void report_skipped(struct resolver *r, struct binding *b, struct bytes path,
                           uint64_t *steps)
{
    const struct script_call call = { .recipe = b->recipe,
                                      .function = b->b.function,
                                      .steps = r->steps };

    if (r->now_ms < b->next_report_ms || r->match_steps + *steps > MATCH_STEPS_MAX / 16 ||
        r->scripts->skipped == NULL || !pattern_fits(b, path, steps))
        return;
    b->next_report_ms = r->now_ms + REPORT_MS;
    r->scripts->skipped(r->scripts, &call, &r->tx);
}

/* --- the search --- */

/* The rules of an owner are checked when one of its patterns fits, or when its patterns have
 * cost as much as that check. If the path is hidden, each further one costs a single step.
 * `owner` is already known to see the path. */
static struct binding *first_that_fits(struct resolver *r, struct binding *b,
                                       struct bytes path, const char *owner,
                                       enum event_hearing hears)
{
    enum { UNCHECKED, VISIBLE, HIDDEN } state = VISIBLE;
    uint64_t steps = 0, owner_steps = 0;

    if (r->match_steps > MATCH_STEPS_MAX) return NULL;
    for (; b != NULL; b = b->next) {
        steps++;
        if (hears == (b->b.validates ? HEARS_FOLLOWERS : HEARS_JUDGES)) continue;
        if (!pattern_begins(b, path, &steps)) continue;
        if (strcmp(owner, b->owner.name) != 0) {
            owner = b->owner.name;
            owner_steps = steps;
            state = UNCHECKED;
        }
        const bool fits = state != HIDDEN && pattern_fits(b, path, &steps);

        if (state == UNCHECKED && (fits || steps - owner_steps >= RULES_STEPS))
            state = is_hidden_from_owner(r, b, path, &steps) ? HIDDEN : VISIBLE;
        if (state == HIDDEN && rejects_unseen(r, b, path, &steps)) break;
        if (state == HIDDEN) report_skipped(r, b, path, &steps);
        else if (fits) break;
    }
    r->match_steps += steps;
    r->fuel += steps / MATCH_STEPS_OF_A_FUEL;
    return b;
}

const struct binding *binding_next(struct resolver *r, const struct binding *b,
                                   struct bytes path, enum event_hearing hears)
{
    const bool in_last = b != NULL && b->b.pattern.ptr[1] == '*';
    const char *owner = b == NULL ? "" : b->owner.name;

    b = first_that_fits(r, b == NULL ? *bindings_bucket(r, path) : b->next, path, owner,
                        hears);
    if (b != NULL || in_last) return b;
    return first_that_fits(r, r->triggers->bindings[EVENT_BUCKETS], path, owner, hears);
}
