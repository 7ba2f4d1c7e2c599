/* How far an archive is replayed, and what is reported when it cannot be.
 *
 * Method: a resolver produces batches, which are written to archive files. This file replaces
 * the on-disk state by an overlay in memory. */
#include <fcntl.h>
#include <unistd.h>

#include "core/backup/slots.h"
#include "core/base/blob.h"
#include "core/base/errors.h"
#include "core/archive/directory.h"
#include "core/offline/replay.h"
#include "tests/lib/expect.h"
#include "tests/lib/machine/resolver_rig.h"
#include "tests/lib/scratch.h"

enum { FOUNDING = 9, SLOTS = 4, PER_SLOT = 3 };

static struct rig g;
static struct proposal chosen[SLOTS + 2]; /* the last one is from a reign that has ended */
static int64_t times_ms[SLOTS + 1];
static struct backup_head head;
static struct kv_overlay saved, applied;
static uint64_t turned, flush_wanted, flushed;
static struct replayed done;
static char folder[200], why[CONFIG_WHY_MAX];

struct kv_overlay *state_applied(struct state *s)
{
    (void) s;
    return &applied;
}

void state_turn(struct state *s, uint64_t slot)
{
    (void) s;
    turned++;
    if (flush_wanted != 0) flushed = slot;
}

void state_turn_blocking(struct state *s, uint64_t slot)
{
    state_turn(s, slot);
}

void state_flush(struct state *s, uint64_t slot)
{
    (void) s;
    flush_wanted = slot;
}

uint64_t state_flushed(const struct state *s)
{
    (void) s;
    return flushed;
}

static void copy_cell(void *to, struct bytes key, struct bytes value, uint64_t stamp)
{
    (void) stamp;
    kv_put(to, key, value, 0);
}

/* Slot 1 opens the reign, so batch N is in slot N + 1. The backup has batch 1, with zxids 1 to 3. */
static void choose_slots(void)
{
    rig_init(&g, 1);
    kv_overlay_init(&saved, NULL, 1);
    for (int slot = 1; slot <= SLOTS; slot++) {
        rig_pass(&g, 5000);
        for (int i = 0; i < PER_SLOT; i++)
            (void) rig_create(&g, (struct rig_id){ 0, 0 }, formatted("/%d-%d", slot, i), 0);
        (void) rig_take(&g);
        chosen[slot] = g.slots[g.taken];
        (void) blob_ref(chosen[slot].batch);
        rig_apply(&g);
        resolver_turn(g.resolver);
        if (slot == 1) kv_overlay_each(&g.store, copy_cell, &saved);
        times_ms[slot] = g.machine.time_ms;
    }
    head = (struct backup_head){
        .founding = FOUNDING, .slot = 2, .zxid = PER_SLOT, .time_ms = times_ms[1]
    };
    rig_fini(&g);
}

/* Each digit of `slots` is an index of `chosen`, where 0 is an empty slot. */
static const char *add_file(uint64_t first, const char *slots, uint64_t founding)
{
    char name[ARCHIVED_NAME_MAX];
    struct records_out out;
    struct buf bytes = { 0 };

    slots_begin(&out, &bytes, &(struct slots_head){ .founding = founding, .first = first });
    for (const char *c = slots; *c != '\0'; c++) slots_put(&out, &bytes, &chosen[*c - '0']);
    records_end(&out, &bytes);
    archived_name(name, FOUNDING, first, first + strlen(slots) - 1);
    IS(archived_write(folder, name, buf_bytes(&bytes)), 0);
    buf_fini(&bytes);
    return formatted("%s/%s", folder, name);
}

static int replay(const char *archive, uint64_t to_zxid, int64_t to_time_ms)
{
    const int unused = dup(1);

    close(unused);
    kv_overlay_init(&applied, NULL, 1);
    kv_overlay_each(&saved, copy_cell, &applied);
    turned = flush_wanted = flushed = 0;
    why[0] = '\0';
    const int code =
        replay_run(NULL, &head, &(struct replay_ask){ archive, to_zxid, to_time_ms, false },
                   &done, why);

    kv_overlay_fini(&applied);
    IS(why[0] != '\0', code != 0);
    IS(fcntl(unused, F_GETFD), -1);
    return code;
}

static void every_zxid_is_a_target_and_its_state_is_flushed(void)
{
    (void) add_file(2, "12", FOUNDING);
    (void) add_file(3, "234", FOUNDING);
    for (uint64_t zxid = PER_SLOT; zxid <= SLOTS * PER_SLOT; zxid++) {
        const uint64_t slot = (zxid + PER_SLOT - 1) / PER_SLOT;

        IS(replay(folder, zxid, 0), 0);
        OK(done.zxid == zxid && done.nodes == zxid + 1 && done.level == LEVEL_NEWEST);
        IS(done.time_ms, times_ms[slot]);
        /* Later creates raise the root's counter, which takes one more slot. */
        IS(flushed, slot + 1 + (zxid < SLOTS * PER_SLOT));
        OK(turned >= SLOTS);
    }
    IS(replay(folder, SLOTS * PER_SLOT + 1, 0), ERR_BAD_OPTION);
    HAS(why, "the archive ends at zxid 12 (");
    HAS(why, "omit --to-zxid");
    IS(replay(folder, PER_SLOT - 1, 0), ERR_BAD_OPTION);
    HAS(why, "the backup is at zxid 3, which is after the requested zxid 2");
    scratch_wipe(folder);
}

static void a_time_includes_its_batch_and_needs_a_later_one(void)
{
    (void) add_file(2, "123", FOUNDING);
    (void) add_file(5, "40", FOUNDING);
    for (int slot = 1; slot < SLOTS; slot++) {
        IS(replay(folder, 0, times_ms[slot]), 0);
        IS(done.zxid, slot * PER_SLOT);
        IS(replay(folder, 0, times_ms[slot + 1] - 1), 0);
        IS(done.zxid, slot * PER_SLOT);
    }
    IS(replay(folder, 0, times_ms[SLOTS]), ERR_BAD_OPTION);
    HAS(why, "omit --to-time");
    IS(replay(folder, 0, times_ms[1] - 1001), ERR_BAD_OPTION);
    HAS(why, "the backup is 2 s newer than the requested time");
    scratch_wipe(folder);
}

static void a_batch_that_was_never_applied_ends_no_replay(void)
{
    chosen[5] = chosen[4];
    chosen[5].reign.node++;
    chosen[5].reign_first = 1; /* its leader's first slot has another reign */
    (void) add_file(3, "25", FOUNDING);
    IS(replay(folder, 0, times_ms[3]), ERR_BAD_OPTION);
    HAS(why, "the archive ends at zxid 6");
    scratch_wipe(folder);
}

static void without_an_archive_only_the_backups_own_zxid_is_reached(void)
{
    char time[REPLAY_TIME_MAX];

    IS(replay(NULL, 0, 0), 0);
    IS(replay(NULL, PER_SLOT, 0), 0);
    IS(replay(folder, PER_SLOT, 0), 0);
    IS(replay(NULL, PER_SLOT + 1, 0), ERR_BAD_OPTION);
    replay_format_time(times_ms[1], time);
    HAS(why,
        formatted("the backup ends at zxid 3 (%s), before the --to-zxid target", time));
    replay_format_time(86401999, time);
    STR(time, "1970-01-02T00:00:01Z");
    IS(replay(folder, 0, 0), ERR_IO);
    HAS(why, "cannot read the archive");
    IS(archived_probe(folder), 0);
    IS(replay(folder, 0, 0), ERR_BAD_OPTION);
    HAS(why, "contains no files from this backup's cluster (0000000000000009-*.archive)");
}

static void a_gap_matters_only_before_the_target(void)
{
    (void) add_file(3, "2", FOUNDING);
    (void) add_file(6, "4", FOUNDING);
    IS(replay(folder, 2 * PER_SLOT, 0), 0);
    IS(replay(folder, 0, times_ms[1]), 0);
    IS(replay(folder, 0, 0), ERR_DAMAGED);
    HAS(why, "log entries 4 to 5 are missing");
    IS(flushed, 0);
    scratch_wipe(folder);
}

static void a_file_that_is_foreign_or_damaged_is_named(void)
{
    char path[400];

    strcpy(path, add_file(3, "2", FOUNDING + 1));
    IS(replay(folder, 0, 0), ERR_WRONG_CLUSTER);
    STR(why, formatted("the archive file %s belongs to another cluster. To restore without "
                       "the later writes, pass --accept-loss",
                       path));
    (void) add_file(3, "2", FOUNDING);
    for (off_t size = 70; size > 0; size -= 45) {
        IS(truncate(path, size), 0);
        IS(replay(folder, 0, 0), ERR_DAMAGED);
        HAS(why, formatted("%s: at byte ", path));
    }
    OK(unlink(path) == 0 && symlink("missing", path) == 0);
    IS(replay(folder, 0, 0), ERR_IO);
    HAS(why, "cannot open the archive file");
    scratch_wipe(folder);
    (void) add_file(3, "32", FOUNDING);
    IS(replay(folder, 0, 0), ERR_DAMAGED);
    HAS(why, "the archive does not match the backup: the replay stopped at log position 3");
    scratch_wipe(folder);
}

int main(void)
{
    if (!scratch_make(folder, sizeof folder, "replay")) return 1;
    choose_slots();
    TEST(every_zxid_is_a_target_and_its_state_is_flushed);
    TEST(a_time_includes_its_batch_and_needs_a_later_one);
    TEST(a_batch_that_was_never_applied_ends_no_replay);
    TEST(without_an_archive_only_the_backups_own_zxid_is_reached);
    TEST(a_gap_matters_only_before_the_target);
    TEST(a_file_that_is_foreign_or_damaged_is_named);
    for (int slot = 1; slot <= SLOTS; slot++) blob_unref(chosen[slot].batch);
    kv_overlay_fini(&saved);
    return tap_done();
}
