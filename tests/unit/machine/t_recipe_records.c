/* The stored forms of format levels, timers, stamps and migration states. */
#include "core/base/errors.h"
#include "core/machine/format_version.h"
#include "core/machine/later.h"
#include "core/machine/migration_state.h"
#include "core/machine/recipe_stamp.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/machine/script.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/tx_rig.h"

static struct buf out;

static uint64_t put(const char *path, struct bytes data)
{
    OK(bookkeeping_put(&t, bytes_str(path), data));
    keep_tx();
    return t.zxid - 1;
}

static void a_level_is_decoded_exactly_or_rejected(void)
{
#define ID "\1\0\0\0\0\0\0\0"
    const struct {
        struct bytes bytes;
        int code;
        uint32_t number;
    } cases[] = { { BYTES_LIT("\1" ID "\0"), 0, 1 },
                  { BYTES_LIT("\2" ID "\xff\xff\xff\xff\x0f"), 0, 2 },
                  { BYTES_LIT("\3" ID "\7"), 0, 3 },
                  { BYTES_LIT("\3" ID "\7\1"), 0, 3 },
                  { BYTES_LIT(""), ERR_BAD_MESSAGE, 0 },
                  { BYTES_LIT("\0" ID "\0"), ERR_BAD_MESSAGE, 0 },
                  { BYTES_LIT("\2" ID "\0\1"), ERR_BAD_MESSAGE, 2 },
                  { BYTES_LIT("\3" ID "\0\2"), ERR_BAD_MESSAGE, 3 },
                  { BYTES_LIT("\2" ID "\x80\x80\x80\x80\x10"), ERR_BAD_MESSAGE, 2 },
                  { BYTES_LIT("\xff\xff\xff\xff\x0f"), ERR_OTHER_VERSION, UINT32_MAX },
                  { BYTES_LIT("\x81\x80\x80\x80\x10"), ERR_BAD_MESSAGE, 0 } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct format_version level = { .number = 9 };

        IS(format_version_decode(cases[i].bytes, &level), cases[i].code);
        IS(level.number, cases[i].number);
        IS(format_version_peek(BYTES_LIT("mlevel"), cases[i].bytes), cases[i].number);
        IS(format_version_peek(BYTES_LIT("mother"), cases[i].bytes), 0);
        buf_clear(&out);
        format_version_encode(&out, &level);
        OK(cases[i].code != 0 || bytes_equal(buf_bytes(&out), cases[i].bytes));
    }
}

static void level_1_has_no_entry_in_the_state(void)
{
    struct format_version level;
    struct bytes cell;

    begin();
    for (uint32_t number = 3; number >= 1; number--) {
        format_version_put(&t, &(struct format_version){ .number = number });
        IS(format_version_read(&t.over.view, &level), 0);
        IS(level.number, number);
        IS(kv_get(&t.over.view, BYTES_LIT("mlevel"), &cell), number > 1);
    }
    IS(t.ops_count, 3);
    kv_put(&t.over, BYTES_LIT("mlevel"), BYTES_LIT("\2"), t.zxid);
    IS(format_version_read(&t.over.view, &level), ERR_DAMAGED);
    end();
}

static void only_a_well_formed_node_is_a_timer(void)
{
    static const char *const others[] = { "0000000000000019", "000000000000001/-",
                                          "000000000000001:-" };
    const struct bytes name = BYTES_LIT("9000000000000019-");
    struct later l;
    int64_t time_ms = 5;

    buf_put_text(&out, "stale");
    later_encode(
        &out, &(struct later){ BYTES_LIT("f"), BYTES_LIT("a"), 1, 2, 3, -4, { 0 }, { 0 } });
    const struct node n = { .data = buf_bytes(&out) };

    OK(later_decode(name, &n, &l, &time_ms));
    OK(time_ms == 9000000000000019 && l.due_ms == 1 && l.recipe_czxid == 2 &&
       l.failures == 3 && l.code == -4);
    for (size_t i = 0; i < COUNT_OF(others); i++)
        OK(!later_decode(bytes_str(others[i]), &n, &l, &time_ms));
    OK(!later_decode(name, &(struct node){ .data = n.data, .children = 1 }, &l, &time_ms));
    OK(!later_decode(name, &(struct node){ .data = bytes_of(out.ptr, out.len - 1) }, &l,
                     &time_ms));
    out.ptr[0]++;
    OK(!later_decode(name, &n, &l, &time_ms));
    later_encode(&out, &(struct later){ .function = BYTES_LIT("") });
    OK(!later_decode(name, &(struct node){ .data = buf_bytes(&out) }, &l, &time_ms));
}

static void adding_a_timer_leaves_the_transactions_settings_and_reads_alone(void)
{
    begin();
    t.level = LEVEL_0_3;
    t.track_reads = true;
    buf_put_text(&t.why, "stale");
    const struct later_request timer = { BYTES_LIT("r"), BYTES_LIT("f"), BYTES_LIT("a"),
                                         { 0 },          { 0 },          1 };

    IS(later_add(&t, &timer, &created), 0);
    OK(t.track_reads && !t.reserved_allowed && t.reads.len == 0 && t.why.len == 0);
    end();
}

static void a_stamp_maps_the_zxids_of_restored_nodes(void)
{
    const char *const texts[][2] = { { "1 2 3 4 5", "1 2 3 4 5" },
                                     { "1 2 3 4 5 6 7", "1 2 3 4 5 6 7" },
                                     { "1 2 3 4", "0 0 0 0 0" },
                                     { formatted("%-159s", "1 2 3 4 5"), "1 2 3 4 5" },
                                     { formatted("%-160s", "1 2 3 4 5"), "0 0 0 0 0" } };
    const struct bytes r = BYTES_LIT("r");

    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        const struct recipe_stamp stamp = recipe_stamp_decode(bytes_str(texts[i][0]));

        buf_clear(&out);
        recipe_stamp_encode(&out, &stamp);
        BYTES(buf_bytes(&out), texts[i][1]);
    }
    begin();
    (void) put(SCRIPT_HISTORY "/r", bytes_str(formatted("1 2 3 %d 5", ZXID + 1)));
    OK(recipe_source_zxid(&state.view, r, 1) == 2 &&
       recipe_source_zxid(&state.view, r, 7) == 7);
    IS(recipe_migrated_zxid(&state.view, r), 5);
    (void) put(SCRIPT_VERSIONS "/r", r);
    IS(recipe_migrated_zxid(&state.view, r), 5);
    IS(put(SCRIPT_VERSIONS "/r", r), ZXID + 2);
    IS(recipe_migrated_zxid(&state.view, r), ZXID + 2);
    (void) put(SCRIPT_HISTORY "/r", BYTES_LIT("1 2 3 4 999"));
    IS(recipe_migrated_zxid(&state.view, r), 999);
    end();
}

static const char *fields_of(const struct migration_state *s)
{
    const uint64_t numbers[] = { s->phase,
                                 s->failed,
                                 s->legacy,
                                 s->from,
                                 s->version,
                                 s->steps,
                                 s->writes,
                                 s->repeats,
                                 s->slices,
                                 s->undo_left,
                                 s->adopted_zxid,
                                 s->before.source_zxid,
                                 s->before.source_ms,
                                 s->before.migrated_zxid,
                                 s->before.has_version,
                                 s->before.czxid };
    char *text = next_text(), *end = text + sprintf(text, "%s %s %s", as_text(s->lead),
                                                    as_text(s->recipe), as_text(s->at));

    for (size_t i = 0; i < COUNT_OF(numbers); i++)
        end += sprintf(end, " %d", (int) numbers[i]);
    return text;
}

static struct bytes encoded(struct migration_state s)
{
    buf_clear(&out);
    migration_state_encode(&out, &s);
    return buf_bytes(&out);
}

static void each_field_of_a_migrations_state_survives(void)
{
    const struct bytes name = BYTES_LIT("n"), lead = BYTES_LIT("l");
    struct migration_state s = { .lead = lead,
                                 .recipe = BYTES_LIT("r"),
                                 .at = BYTES_LIT("at"),
                                 .from = 4,
                                 .version = 9,
                                 .steps = 6,
                                 .writes = 7,
                                 .repeats = 8,
                                 .slices = 10,
                                 .undo_left = 11,
                                 .adopted_zxid = 12,
                                 .before = { 13, 14, 15, false, 16 } },
                           read;

    for (int phase = 0; phase <= 4; phase++) {
        s.phase = (enum migration_phase) phase;
        s.failed = phase == 3;
        s.legacy = phase == 1;
        s.before.has_version = phase == 2;
        IS(migration_state_decode(name, encoded(s), &read), phase >= 1 && phase <= 3);
        STR(fields_of(&read), fields_of(&s));
        IS(out.ptr[0], phase == MIGRATION_UNDOING);
        OK(!migration_state_decode(name, bytes_of(out.ptr, out.len - 1), &read));
    }
    OK(!migration_state_decode(
        name, encoded((struct migration_state){ .phase = 1, .lead = lead }), &read));
    OK(!migration_state_decode(
        name, encoded((struct migration_state){ .phase = 1, .recipe = lead }), &read));
    OK(migration_state_decode(name, BYTES_LIT("\0\4\6\2x"), &read));
    STR(fields_of(&read), "n n x 1 0 1 4 5 6 0 0 6 0 0 0 0 0 0 0");
    begin();
    (void) put(SCRIPT_MIGRATIONS "/n", BYTES_LIT("\1\4\6\0"));
    OK(migration_state_read(&state.view, name, &read));
    STR(fields_of(&read), "n n  2 1 1 4 5 6 0 0 6 0 100 0 0 0 0 0");
    end();
}

static void a_member_whose_lead_is_another_migration_leads_itself(void)
{
    const struct bytes member = BYTES_LIT("m"), lead = BYTES_LIT("l");
    const struct migration_state s = { .phase = MIGRATION_RUNNING,
                                       .lead = lead,
                                       .recipe = lead };
    enum { INTACT, MISSING, NEWER, LEGACY, FOLLOWS_ANOTHER, VARIANTS };
    struct migration_state read;

    for (int variant = 0; variant < VARIANTS; variant++) {
        struct migration_state of_lead = s;

        begin();
        OK(bookkeeping_put(&t, BYTES_LIT(SCRIPT_MIGRATIONS "/m"), encoded(s)));
        if (variant == NEWER) keep_tx();
        of_lead.legacy = variant == LEGACY;
        if (variant == FOLLOWS_ANOTHER) of_lead.lead = member;
        (void) put(variant == MISSING ? SCRIPT_MIGRATIONS "/l.failed"
                                      : SCRIPT_MIGRATIONS "/l",
                   encoded(of_lead));
        OK(migration_state_read(&state.view, member, &read));
        BYTES(read.lead, variant == INTACT ? "l" : "m");
        IS(read.legacy, variant != INTACT);
        IS(read.began, ZXID);
        OK(!migration_is_on(&state.view, BYTES_LIT("l.failed")) &&
           !migration_is_on(&state.view, BYTES_LIT("")));
        end();
    }
    begin();
    for (size_t len = SCRIPT_NAME_BYTES_MAX; len <= SCRIPT_NAME_BYTES_MAX + 1; len++) {
        (void) put(formatted(SCRIPT_MIGRATIONS "/%s", repeated("n", len)), encoded(s));
        IS(migration_is_on(&state.view, bytes_str(repeated("n", len))),
           len == SCRIPT_NAME_BYTES_MAX);
    }
    end();
}

static void no_record_is_stored_below_an_ephemeral_node(void)
{
    begin();
    IS(create("/e", TX_EPHEMERAL), 0);
    OK(!bookkeeping_put(&t, BYTES_LIT("/e/a/b"), BYTES_LIT("")) && !exists("/e/a"));
    BYTES(script_name_of("/d", BYTES_LIT("/d/n/x")), "n");
    BYTES(script_name_of("/d", BYTES_LIT("/d/n")), "n");
    OK(script_name_of("/d", BYTES_LIT("/d/")).ptr == NULL &&
       script_name_of("/d", BYTES_LIT("/dd/n")).ptr == NULL);
    end();
}

int main(void)
{
    TEST(a_level_is_decoded_exactly_or_rejected);
    TEST(level_1_has_no_entry_in_the_state);
    TEST(only_a_well_formed_node_is_a_timer);
    TEST(adding_a_timer_leaves_the_transactions_settings_and_reads_alone);
    TEST(a_stamp_maps_the_zxids_of_restored_nodes);
    TEST(each_field_of_a_migrations_state_survives);
    TEST(a_member_whose_lead_is_another_migration_leads_itself);
    TEST(no_record_is_stored_below_an_ephemeral_node);
    buf_fini(&out);
    buf_fini(&created);
    return tap_done();
}
