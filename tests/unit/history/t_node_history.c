/* t_node_history.c -- the limits, gaps, erasures and parsers of core/history.
 *
 * Method: operations are applied to a tree in memory, and recorded in a history in memory. */
#include <stdlib.h>

#include "core/base/rng.h"
#include "core/tree/tree.h"
#include "tests/lib/storage/memory_history.h"
#include "tests/lib/tap.h"

enum { LIMIT_BYTES = 256 << 10, AGE_MS = 1000000 };

static struct kv_overlay state;
static struct memory_history history;
static struct priors priors;
static uint64_t zxid; /* also the time */
static bool is_recording;

static void begin(void)
{
    kv_overlay_init(&state, NULL, 1);
    tree_found(&state);
    memory_history_init(&history, (struct history_limits){ LIMIT_BYTES, AGE_MS });
    zxid = 0;
    is_recording = true;
}

static void end(void)
{
    memory_history_fini(&history);
    priors_fini(&priors);
    kv_overlay_fini(&state);
}

static void apply(const struct op *ops, size_t count)
{
    zxid++;
    const struct tree_context c = { .zxid = zxid,
                                    .time_ms = (int64_t) zxid,
                                    .priors = &priors };

    priors_clear(&priors);
    priors.view = &state.view;
    priors.time_ms = c.time_ms;
    for (size_t i = 0; i < count; i++) tree_apply(&state, &c, &ops[i]);
    if (is_recording)
        (void) recorder_add(&history.recorder,
                            &(struct txn){ .origin = 1, .priors = &priors }, zxid);
}

static void change(enum op_kind kind, const char *path, const char *data)
{
    apply(&(struct op){ .kind = kind, .path = bytes_str(path), .data = bytes_str(data) },
          1);
}

/* 0.5.0 has only the first two operations. */
static void erase_with(const char *request, size_t count)
{
    const struct op ops[] = {
        { .kind = OP_CREATE, .path = BYTES_LIT(ERASURE_PATH), .data = bytes_str(request) },
        { .kind = OP_DELETE, .path = BYTES_LIT(ERASURE_PATH) },
        { .kind = OP_SET, .path = BYTES_LIT(ERASURES_PATH) },
    };
    struct node n;

    if (!node_find(&state.view, BYTES_LIT(ERASURES_PATH), &n)) {
        change(OP_CREATE, "/tidelock", "");
        change(OP_CREATE, ERASURES_PATH, "");
    }
    apply(ops, count);
}

static void erase(const char *request)
{
    erase_with(request, 3);
}

static void settle(uint64_t now_ms)
{
    memory_history_store(&history, true);
    while (memory_history_maintain(&history, now_ms)) continue;
}

/* One letter for each entry of the whole history, the newest first. A capital one has an ACL. */
static const char *kinds(const char *path, bool recursive)
{
    static char letters[4096];
    struct search q = { .path = bytes_str(path),
                        .zxid = zxid,
                        .before = UINT64_MAX,
                        .limit = 7,
                        .recursive = recursive };
    struct buf found = { 0 };
    struct history_record r;
    size_t count = 0;

    recorder_reach(&history.recorder, &state.view, zxid, zxid);
    for (bool more = true; more && count < sizeof letters - 8;) {
        more = memory_history_search(&history, &q, &found);
        for (struct reader all = reader_of(buf_bytes(&found)); record_peek(&all, &r);) {
            letters[count++] = (r.acl.len > 0 ? " CSDAFEEAG" : " csdafeeag")[r.kind];
            (void) record_decode_rest(&r);
            q.before = search_cursor_after(&r);
            q.before_index = r.index;
        }
    }
    letters[count] = '\0';
    buf_fini(&found);
    return letters;
}

static void a_busy_node_does_not_push_out_a_quiet_one(void)
{
    begin();
    change(OP_CREATE, "/quiet", "1");
    change(OP_SET, "/quiet", "2");
    change(OP_DELETE, "/quiet", "");
    change(OP_CREATE, "/busy", "");
    for (unsigned i = 0; i < 30000; i++) {
        change(OP_SET, "/busy", "a value");
        if (i % 50 == 0) settle(0);
        if (i % 5000 == 0) memory_history_restart(&history);
        if (history.journal.bytes > LIMIT_BYTES) break;
    }
    OK(history.journal.bytes <= LIMIT_BYTES);
    OK(history.journal.count < 64);
    STR(kinds("/quiet", false), "dsc");
    const char *busy = kinds("/busy", false);

    OK(strlen(busy) > 1000);
    STR(busy + strspn(busy, "s"), "f");
    end();
}

static void what_a_limit_removes_is_reported_as_a_gap(void)
{
    char path[32];

    begin();
    change(OP_CREATE, "/first", "");
    for (unsigned i = 0; i < 5000; i++) {
        snprintf(path, sizeof path, "/n%u", i);
        change(OP_CREATE, path, "");
        change(OP_SET, path, "no account has more than its share");
        if (i % 50 == 49) settle(0);
    }
    OK(history.journal.bytes <= LIMIT_BYTES);
    STR(kinds("/first", false), "fg");
    STR(kinds(path, false), "scfg");
    settle(zxid + AGE_MS + 1);
    IS(history.journal.bytes, 0);
    STR(kinds(path, false), "g");
    end();
}

/* The letter, as in kinds(), of the entry that decides the node's value after a transaction. */
static char first_after(const char *path, uint64_t after)
{
    const struct search q = {
        .path = bytes_str(path), .zxid = zxid, .kind = SEARCH_AFTER_ZXID, .after = after
    };
    struct buf found = { 0 };
    struct history_record r = { 0 };

    (void) memory_history_search(&history, &q, &found);
    struct reader all = reader_of(buf_bytes(&found));

    (void) record_peek(&all, &r);
    buf_fini(&found);
    return " csdafeeag"[r.kind];
}

static void nodes_with_unique_names_do_not_push_out_a_quiet_one(void)
{
    char directory[32], path[48];

    begin();
    change(OP_CREATE, "/jobs", "");
    change(OP_CREATE, "/jobs/setting", "good");
    const uint64_t good = zxid;

    for (unsigned i = 0; i < 6000; i++) {
        snprintf(directory, sizeof directory, "/jobs/id-%x", i);
        snprintf(path, sizeof path, "%s/state", directory);
        change(OP_CREATE, directory, "");
        change(OP_CREATE, path, "new");
        change(OP_SET, path, "done");
        change(OP_DELETE, path, "");
        change(OP_DELETE, directory, "");
        if (i == 100) change(OP_DELETE, "/jobs/setting", "");
        if (i % 10 == 0) settle(0);
    }
    OK(history.journal.bytes <= LIMIT_BYTES);
    IS(first_after("/jobs/setting", good), 'd');
    IS(first_after("/jobs/id-0/state", good + 2), 'f'); /* not "it did not exist" */
    IS(first_after(path, zxid - 3), 's');
    end();
}

static void a_file_that_is_deleted_while_it_is_written_gives_no_other_value(void)
{
    begin();
    change(OP_CREATE, "/a", "0");
    settle(0);
    history.journal.is_appending = false;
    change(OP_SET, "/a", "1");
    settle(0);
    const struct journal *j = &history.journal;

    j->files.remove(j->files.ctx, j->segments[j->count - 1].number);
    j->segments[j->count - 1].extents[0].bytes +=
        1 << 20; /* the next block begins an extent */
    change(OP_SET, "/a", "2");
    memory_history_store(&history, true);
    j->segments[j->count - 1].extents[0].bytes =
        j->segments[j->count - 1].extents[1].offset;
    IS(first_after("/a", 1), 'g');
    end();
}

static void a_transaction_or_a_burst_that_is_too_large_costs_only_its_own_history(void)
{
    enum { VALUE_BYTES = 1 << 20, COUNT = PRIORS_BYTES_MAX / VALUE_BYTES + 2 };
    uint8_t *value = mem_zalloc(VALUE_BYTES);
    struct op ops[COUNT + 1];

    begin();
    for (size_t i = 0; i <= COUNT; i++)
        ops[i] = (struct op){ .kind = OP_SET,
                              .path = i < COUNT ? BYTES_LIT("/large") : BYTES_LIT("/last"),
                              .data = bytes_of(value, VALUE_BYTES) };
    change(OP_CREATE, "/quiet", "1");
    change(OP_CREATE, "/large", "");
    change(OP_CREATE, "/last", "");
    apply(ops, COUNT + 1);
    apply(ops, 1);
    change(OP_SET, "/quiet", "2");
    IS(first_after("/last", 3), 'f');
    IS(first_after("/large", 4), 'f');
    STR(kinds("/quiet", false), "sc");
    free(value);
    end();
}

static void a_state_without_a_transaction_does_not_date_the_history(void)
{
    begin();
    zxid = 100;
    recorder_reach(&history.recorder, &state.view, zxid, 0);
    change(OP_CREATE, "/a", "");
    settle(0);
    IS(journal_first_ms(&history.journal, BYTES_LIT(""), 100), 101);
    end();
}

static void missed_transactions_and_failed_writes_leave_gaps(void)
{
    begin();
    change(OP_CREATE, "/a", "");
    is_recording = false;
    change(OP_SET, "/a", "");
    STR(kinds("/a", false), "gc");
    is_recording = true;
    change(OP_SET, "/a", "");
    settle(0);
    memory_history_restart(&history);
    history.is_full = true;
    change(OP_SET, "/a", "");
    settle(0);
    history.is_full = false;
    change(OP_DELETE, "/a", "");
    STR(kinds("/a", false), "dgsgc");
    end();
}

static void an_erasure_removes_only_its_nodes_and_a_missed_one_removes_all(void)
{
    begin();
    change(OP_CREATE, "/a", "");
    change(OP_CREATE, "/a/b", "");
    change(OP_CREATE, "/ab", "");
    change(OP_CREATE, "/a/.state", "");
    erase("n/a");
    STR(kinds("/a", true), "ec");
    STR(kinds("/a/.state", false), "e");
    erase("r/a");
    STR(kinds("/a/b", false), "e");
    STR(kinds("/ab", false), "c");
    is_recording = false;
    erase("n/ab");
    STR(kinds("/ab", false), "g");
    end();
}

static void a_missed_replacement_of_a_recipe_is_no_erasure(void)
{
    begin();
    change(OP_CREATE, "/a", "");
    change(OP_CREATE, "/tidelock", "");
    change(OP_CREATE, ERASURES_PATH, "");
    is_recording = false;
    change(OP_CREATE, ERASURES_PATH "/first", "");
    STR(kinds("/a", false), "gc");
    is_recording = true;
    erase("n/other");
    is_recording = false;
    change(OP_CREATE, ERASURES_PATH "/second", "");
    STR(kinds("/a", false), "ggc");
    erase_with("n/a", 2);
    STR(kinds("/a", false), "g");
    end();
}

static const struct op protect = { .kind = OP_TOUCH,
                                   .path = BYTES_LIT("/a"),
                                   .sets_acl = true,
                                   .acl.list = BYTES_LIT("an ACL that admits nobody") };

static void a_later_acl_protects_earlier_values_after_the_deletion(void)
{
    begin();
    change(OP_CREATE, "/a", "secret");
    settle(0);
    apply(&protect, 1);
    change(OP_DELETE, "/a", "");
    change(OP_CREATE, "/a", "public");
    STR(kinds("/a", false), "cDC");
    end();
}

static void a_deleted_directory_protects_its_children_also_without_its_own_history(void)
{
    begin();
    change(OP_CREATE, "/a", "");
    apply(&protect, 1);
    change(OP_CREATE, "/a/b", "");
    change(OP_CREATE, "/ab", "");
    change(OP_DELETE, "/a/b", "");
    change(OP_DELETE, "/a", "");
    STR(kinds("/", true), "DDcCC");
    STR(kinds("/a/b", false), "dc");
    change(OP_CREATE, "/a", "");
    for (unsigned i = 0; i < 5000; i++) {
        change(OP_SET, "/a", "a value");
        if (i % 50 == 0) settle(0);
    }
    const char *thinned = kinds("/a", true);

    STR(thinned + strspn(thinned, "s"), "fDC");
    erase("n/a");
    change(OP_CREATE, "/a/b", "");
    STR(kinds("/a", true), "ceDC");
    end();
}

static void a_queue_is_recorded_and_does_not_push_out_a_quiet_node(void)
{
    char path[32];

    begin();
    change(OP_CREATE, "/quiet", "");
    change(OP_CREATE, "/q", "");
    for (unsigned i = 0; i < 5000; i++) {
        snprintf(path, sizeof path, "/q/500-%010u", i);
        change(OP_CREATE, path, "an item");
        change(OP_DELETE, path, "");
        if (i % 25 == 0) settle(0);
    }
    STR(kinds("/quiet", false), "c");
    STR(kinds(path, false), "dcf");
    STR(kinds("/q/500-0000000000", false), "f");
    STR(kinds("/q/500-0000000000", true), "f");
    end();
}

/* Several segments of the default size. */
static void begin_large(void)
{
    begin();
    history.limits.bytes = 1 << 30;
    memory_history_restart(&history);
}

static void create_others(unsigned count)
{
    char path[32];

    for (unsigned i = 0; i < count; i++) {
        snprintf(path, sizeof path, "/other/n%u", (unsigned) zxid);
        change(OP_CREATE, path, "a value");
    }
}

static uint64_t newest_below(const char *path, uint64_t before)
{
    const struct search q = { .path = bytes_str(path),
                              .zxid = zxid,
                              .before = before,
                              .limit = 1,
                              .recursive = true };
    struct buf found = { 0 };
    struct history_record r = { 0 };

    (void) memory_history_search(&history, &q, &found);
    struct reader all = reader_of(buf_bytes(&found));

    OK(record_peek(&all, &r));
    buf_fini(&found);
    return r.zxid;
}

static void a_search_reads_only_the_blocks_near_its_results(void)
{
    begin_large();
    change(OP_CREATE, "/other", "");
    create_others(10000);
    change(OP_CREATE, "/a", "");
    change(OP_CREATE, "/a/b", "");
    create_others(10000);
    apply(&protect, 1);
    create_others(10000);
    erase("n/other/n2");
    for (int round = 0; round < 2; round++) {
        settle(0);
        history.read_bytes = 0;
        STR(kinds("/a", true), "cC");
        OK(history.journal.bytes > 2 << 20 && history.read_bytes < 12 * STRIPE_BYTES);
        STR(kinds("/other/n2", false), "e");
        STR(kinds("/other/n25000", false), "c");
        IS(newest_below("/other", 25000), 24999);
        memory_history_restart(&history);
    }
    create_others(3000);
    erase("r/a");
    STR(kinds("/a/b", false), "e");
    end();
}

static void damage_hides_only_its_blocks_and_the_values_that_their_acls_may_protect(void)
{
    begin_large();
    change(OP_CREATE, "/other", "");
    change(OP_CREATE, "/a", "secret");
    create_others(3000);
    apply(&protect, 1);
    settle(0);
    struct buf *file = &history.files[JOURNAL_FILE_FIRST];

    file->ptr[file->len - 1] ^= 1;
    STR(kinds("/a", false), "GC");
    end();
}

static void a_burst_above_the_limit_stores_only_its_newest_changes(void)
{
    begin();
    change(OP_CREATE, "/other", "");
    create_others(20000);
    change(OP_CREATE, "/a", "");
    memory_history_store(&history, true);
    OK(history.journal.bytes <= LIMIT_BYTES);
    STR(kinds("/a", false), "cg");
    end();
}

/* Replaces a random part of the text with up to 20 letters. */
static void edit(struct rng *rng, struct buf *text, struct bytes old)
{
    const size_t head = rng_below(rng, old.len + 1);
    const size_t rest = head + rng_below(rng, (old.len - head) / 4 + 1);

    buf_clear(text);
    buf_put(text, old.ptr, head);
    for (uint64_t i = rng_below(rng, 21); i > 0; i--)
        buf_put_u8(text, (uint8_t) ('a' + rng_below(rng, 2)));
    buf_put(text, old.ptr + rest, old.len - rest);
}

static void an_edited_value_is_returned_whole(void)
{
    struct buf old = { 0 }, new = { 0 }, found = { 0 };
    struct search q = { .path = BYTES_LIT("/a"), .kind = SEARCH_AFTER_ZXID };
    struct history_record r;
    size_t wrong = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    begin_large();
    change(OP_CREATE, "/a", "x");
    buf_put_u8(&old, 'x');
    for (unsigned i = 0; i < 1000; i++) {
        edit(&rng, &new, buf_bytes(&old));
        apply(&(struct op){ .kind = OP_SET, .path = q.path, .data = buf_bytes(&new) }, 1);
        memory_history_store(&history, true);
        q.after = zxid - 1;
        q.zxid = zxid;
        (void) memory_history_search(&history, &q, &found);
        struct reader all = reader_of(buf_bytes(&found));

        wrong += !record_peek(&all, &r) || !record_decode_rest(&r) ||
                 !bytes_equal(r.old, buf_bytes(&old)) ||
                 !bytes_equal(r.new, buf_bytes(&new));
        buf_clear(&old);
        buf_put_bytes_raw(&old, buf_bytes(&new));
    }
    IS(wrong, 0);
    buf_fini(&old);
    buf_fini(&new);
    buf_fini(&found);
    end();
}

static void mutate(struct rng *rng, struct buf *bytes)
{
    if (bytes->len == 0) return;
    if (rng_below(rng, 4) == 0) bytes->len = rng_below(rng, bytes->len);
    else bytes->ptr[rng_below(rng, bytes->len)] ^= (uint8_t) (1 + rng_below(rng, 255));
}

/* Every second round has valid checksums, so that the damage reaches the parser of records. */
static void damaged_files_and_notes_are_survived_and_reported(void)
{
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (unsigned round = 0; round < 2000; round++) {
        struct buf note = { 0 };

        begin();
        (void) span_encode(&note, 1, BYTES_LIT("client"), BYTES_LIT("recipe"));
        mutate(&rng, &note);
        authors_add(&history.authors, 1, buf_bytes(&note));
        change(OP_CREATE, "/a", "1");
        memory_history_store(&history, true);
        change(OP_SET, "/a", "2");
        memory_history_store(&history, true);
        mutate(&rng, &history.files[JOURNAL_FILE_FIRST]);
        if (round % 2 == 0)
            blocks_sign(&history.files[JOURNAL_FILE_FIRST], history.journal.seed);
        if (rng_below(&rng, 2) == 0) memory_history_restart(&history);
        const char *found = kinds("/a", true);

        if (round % 2 == 1) OK(strcmp(found, "g") == 0 || strcmp(found, "gc") == 0);
        buf_fini(&note);
        end();
    }
}

int main(void)
{
    TEST(a_busy_node_does_not_push_out_a_quiet_one);
    TEST(what_a_limit_removes_is_reported_as_a_gap);
    TEST(nodes_with_unique_names_do_not_push_out_a_quiet_one);
    TEST(a_file_that_is_deleted_while_it_is_written_gives_no_other_value);
    TEST(a_transaction_or_a_burst_that_is_too_large_costs_only_its_own_history);
    TEST(a_state_without_a_transaction_does_not_date_the_history);
    TEST(missed_transactions_and_failed_writes_leave_gaps);
    TEST(an_erasure_removes_only_its_nodes_and_a_missed_one_removes_all);
    TEST(a_missed_replacement_of_a_recipe_is_no_erasure);
    TEST(a_later_acl_protects_earlier_values_after_the_deletion);
    TEST(a_deleted_directory_protects_its_children_also_without_its_own_history);
    TEST(a_queue_is_recorded_and_does_not_push_out_a_quiet_node);
    TEST(a_search_reads_only_the_blocks_near_its_results);
    TEST(damage_hides_only_its_blocks_and_the_values_that_their_acls_may_protect);
    TEST(a_burst_above_the_limit_stores_only_its_newest_changes);
    TEST(an_edited_value_is_returned_whole);
    TEST(damaged_files_and_notes_are_survived_and_reported);
    return tap_done();
}
