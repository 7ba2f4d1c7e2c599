/* When a server writes which slots to its archive, and what it reports about it.
 *
 * Method: this file replaces the driver and libuv's clock, timer and thread pool. The archive
 * directory is real. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/backup/last_backup.h"
#include "core/base/blob.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/server/archive.h"
#include "core/server/loop/stats.h"
#include "core/server/net/counters.h"
#include "tests/lib/process/captured.h"
#include "tests/lib/scratch.h"
#include "tests/lib/machine/tx_rig.h"

enum { FOUNDING = 9, START_MS = 1000000 };

static struct archive archive;
static struct config config;
static char folder[200];
static struct fake {
    uint64_t now_ms, due_ms, applied, log_first, founding;
    uint32_t leader;
    size_t batch_bytes;
    unsigned reads, runs;
    bool holds_work, closed;
    uv_timer_cb on_timer;
    uv_work_cb work;
    uv_after_work_cb after_work;
} fake;

struct replica_status driver_status(const struct driver *d)
{
    (void) d;
    return (struct replica_status){ .applied = fake.applied, .leader = fake.leader };
}

struct driver_stats driver_stats(struct driver *d)
{
    (void) d;
    return (struct driver_stats){ .log_slot_first = fake.log_first };
}

bool driver_disk_full(struct driver *d)
{
    (void) d;
    return false;
}

uint64_t driver_founding(const struct driver *d)
{
    (void) d;
    return fake.founding;
}

struct kv_view *driver_view(struct driver *d)
{
    (void) d;
    return &state.view;
}

int driver_read_log(struct driver *d, uint64_t slot, struct proposal *p)
{
    static const uint8_t batch[4 << 20];

    (void) d;
    if (fake.log_first == 0 || slot < fake.log_first || slot > fake.applied)
        return ERR_NO_NODE;
    fake.reads++;
    *p = (struct proposal){ .reign = { slot, 1 },
                            .batch = blob_new(bytes_of(batch, fake.batch_bytes)) };
    return 0;
}

uint64_t uv_now(const uv_loop_t *loop)
{
    (void) loop;
    return fake.now_ms;
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
    timer->loop = loop;
    return 0;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    OK(timer == &archive.timer && repeat == 0);
    fake.on_timer = cb;
    fake.due_ms = fake.now_ms + timeout;
    return 0;
}

void uv_close(uv_handle_t *handle, uv_close_cb cb)
{
    fake.closed = handle == (uv_handle_t *) &archive.timer && cb == NULL;
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *request, uv_work_cb work,
                  uv_after_work_cb after)
{
    OK(loop == NULL && request == &archive.work && fake.work == NULL);
    fake.work = work;
    fake.after_work = after;
    fake.runs++;
    return 0;
}

int uv_fs_stat(uv_loop_t *loop, uv_fs_t *request, const char *path, uv_fs_cb done)
{
    OK(loop == NULL && strstr(path, ARCHIVED_UPLOAD_MARK) != NULL);
    request->result = UV_ENOENT;
    done(request);
    return 0;
}

static void run_work(void)
{
    const uv_work_cb work = fake.work;

    if (work == NULL) return;
    fake.work = NULL;
    work(&archive.work);
    fake.after_work(&archive.work, 0);
}

/* Returns what was logged meanwhile. */
static const char *pass(uint64_t ms)
{
    const uint64_t until_ms = fake.now_ms + ms;

    capture_begin();
    while (fake.due_ms <= until_ms) {
        fake.now_ms = fake.due_ms;
        fake.due_ms = UINT64_MAX;
        fake.on_timer(&archive.timer);
        if (!fake.holds_work) run_work();
    }
    fake.now_ms = until_ms;
    return capture_end();
}

static void start(uint64_t log_first, uint64_t applied)
{
    scratch_wipe(folder);
    config = (struct config){ .id = 1, .cluster = "prod" };
    snprintf(config.archive, sizeof config.archive, "%s", folder);
    fake = (struct fake){ .now_ms = START_MS,
                          .due_ms = UINT64_MAX,
                          .log_first = log_first,
                          .applied = applied,
                          .founding = FOUNDING,
                          .leader = 1,
                          .batch_bytes = 1 };
    counters.archive_error = 0;
    counters.archive_gap = false;
    counters.archive_since_ms = 0;
    begin();
    archive_start(&archive, NULL, &config, (struct driver *) &fake);
}

static const char *stop(void)
{
    capture_begin();
    archive_close(&archive);
    run_work();
    const char *log = capture_end();

    OK(fake.closed && archive.driver == NULL);
    archive_fini(&archive);
    end();
    return log;
}

/* As if another server had written it. */
static void add_file(uint64_t first, uint64_t last)
{
    char name[ARCHIVED_NAME_MAX];

    archived_name(name, FOUNDING, first, last);
    IS(archived_write(folder, name, BYTES_LIT("")), 0);
}

static long read_file(void *ctx, uint8_t *to, size_t len)
{
    return os_read(*(int *) ctx, to, len);
}

static void check_file(int fd, uint64_t first, uint64_t last)
{
    struct slots_in in;
    struct proposal p;
    uint64_t slot;

    IS(slots_open(&in, read_file, &fd), 0);
    STR(in.head.cluster, "prod");
    for (uint64_t next = first; next <= last + 1; next++) {
        IS(slots_next(&in, &slot, &p), 0);
        OK(slot == (next <= last ? next : 0) && p.reign.round == slot);
        blob_unref(p.batch);
    }
    slots_close(&in);
}

/* Lists the slots of all files, with those of add_file() in parentheses. */
static const char *files(void)
{
    struct dirent **entries;
    const int count = scandir(folder, &entries, NULL, alphasort);
    const char *text = "";

    for (int i = 0; i < count; free(entries[i++])) {
        struct archived_file f = { 0 };

        if (entries[i]->d_name[0] == '.') continue;
        OK(archived_parse(entries[i]->d_name, &f) && f.founding == FOUNDING);
        const int fd = open(formatted("%s/%s", folder, entries[i]->d_name), O_RDONLY);
        const bool is_own = lseek(fd, 0, SEEK_END) > 0 && lseek(fd, 0, SEEK_SET) == 0;

        if (is_own) check_file(fd, f.first, f.last);
        close(fd);
        text = formatted(is_own ? "%s%d-%d " : "%s(%d-%d) ", text, (int) f.first,
                         (int) f.last);
    }
    if (count >= 0) free(entries);
    return text;
}

static void the_leader_writes_after_55_seconds_and_the_others_after_70(void)
{
    for (uint32_t leader = 1; leader <= 2; leader++) {
        start(1, 3);
        fake.leader = leader;
        (void) pass(1000);
        IS(counters.archive_since_ms, START_MS + 1000);
        fake.applied = 5;
        (void) pass(leader == 1 ? 54999 : 69999);
        STR(files(), "");
        IS(counters.archive_since_ms, START_MS + 1000);
        STR(pass(1), "");
        STR(files(), "1-5 ");
        (void) pass(2000);
        IS(counters.archive_since_ms, 0);
        fake.applied = 6;
        (void) pass(71000);
        STR(stop(), "");
        STR(files(), "1-5 6-6 ");
    }
}

static void slots_that_another_server_has_written_are_skipped(void)
{
    static const struct {
        uint64_t other_last, log_first;
        const char *files;
    } cases[] = { { 3, 1, "(1-3) 4-8 " },     { 4, 5, "(1-4) 5-8 " },
                  { 5, 1, "(1-5) 6-8 " },     { 7, 1, "(1-7) 8-8 " },
                  { 4, 6, "(1-4) 1-5 6-8 " }, { 5, 7, "(1-5) 7-8 " } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        start(1, 5);
        (void) pass(55000);
        add_file(1, cases[i].other_last);
        fake.log_first = cases[i].log_first;
        (void) pass(1000);
        fake.applied = 8;
        (void) pass(57000);
        STR(files(), cases[i].files);
        (void) stop();
    }
}

static void one_look_reads_512_slots_or_256_kib_and_the_next_follows_soon(void)
{
    for (int large = 0; large <= 1; large++) {
        const unsigned step = large ? 3 : 512;

        start(1, 2 * step + 1);
        fake.batch_bytes = large ? 100000 : 1;
        (void) pass(1000);
        IS(fake.reads, step);
        (void) pass(2);
        IS(fake.reads, 2 * step);
        (void) pass(2);
        IS(fake.reads, 2 * step + 1);
        IS(fake.due_ms, fake.now_ms + 1000);
        (void) stop();
    }
}

static void a_full_file_is_written_at_once_and_a_stop_does_not_wait_for_it(void)
{
    start(1, 5);
    fake.batch_bytes = 4 << 20;
    (void) pass(0);
    fake.holds_work = true;
    (void) pass(1006);
    OK(fake.work != NULL && fake.due_ms == fake.now_ms + 1000);
    (void) pass(100000);
    IS(fake.reads, 4);
    fake.batch_bytes = 1;
    (void) stop();
    STR(files(), "1-4 5-5 ");
}

static void a_backlog_of_several_files_is_written_without_a_pause(void)
{
    start(1, 9);
    fake.batch_bytes = 4 << 20;
    (void) pass(1020);
    STR(files(), "1-4 5-8 ");
    fake.batch_bytes = 1;
    (void) stop();
}

static void slots_that_the_log_has_lost_leave_a_gap_that_is_logged_once(void)
{
    static const struct {
        uint64_t log_first;
        const char *files;
    } cases[] = {
        { 7, "1-3 7-10 " }, { 9, "1-3 9-10 " }, { 0, "1-3 10-10 " }, { 10, "1-3 10-10 " }
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        start(1, 3);
        (void) pass(1000);
        fake.log_first = cases[i].log_first;
        fake.applied = 9;
        (void) pass(1000);
        STR(files(), "1-3 ");
        if (fake.log_first == 0) fake.log_first = 10;
        fake.applied = 10;
        HAS(pass(57000),
            formatted("the archive has a gap: take a new backup\" in=%s slot_last=%d",
                      folder, (int) fake.log_first - 1));
        STR(pass(5000), "");
        OK(counters.archive_gap);
        STR(files(), cases[i].files);
        (void) stop();
    }
}

static void a_gap_counts_only_after_the_last_scheduled_backup(void)
{
    static const struct {
        const char *note;
        uint64_t older_last; /* of a file from slot 1; the other file begins at slot 91 */
        bool is_gap;
    } cases[] = { { NULL, 0, false },
                  { "", 0, false },
                  { "{}", 0, false },
                  { "{\"slot\":89}", 0, true },
                  { "{\"slot\":90,\"a\":1}", 0, false },
                  { "{\"slot\":9", 0, true },
                  { "{\"slot\":9 9}", 0, true },
                  { "{\"slot\":89,\"cluster_id\":\"0000000000000009\"}", 0, true },
                  { "{\"slot\":89,\"cluster_id\":\"0000000000000008\"}", 0, false },
                  { NULL, 89, true },
                  { NULL, 90, false },
                  { "{\"slot\":89}", 5, true },
                  { "{\"slot\":90}", 5, false } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        start(91, 95);
        t.reserved_allowed = true;
        if (cases[i].note != NULL)
            IS(tx_create(&t, BYTES_LIT(BACKUP_LAST), bytes_str(cases[i].note), TX_PARENTS,
                         &created),
               0);
        keep_tx();
        if (cases[i].older_last != 0) add_file(1, cases[i].older_last);
        add_file(91, 95);
        IS(pass(1000)[0] != '\0', cases[i].is_gap);
        IS(counters.archive_gap, cases[i].is_gap);
        (void) stop();
    }
}

static void an_unwritable_directory_is_logged_once_and_retried_every_five_seconds(void)
{
    start(1, 3);
    (void) pass(1000);
    snprintf(config.archive, sizeof config.archive, "%s/missing/archive", folder);
    HAS(pass(55000), "the archive cannot be written");
    OK(counters.archive_error == ENOENT && counters.archive_since_ms == START_MS + 1000);
    fake.runs = 0;
    STR(pass(9999), "");
    IS(fake.runs, 1);
    snprintf(config.archive, sizeof config.archive, "%s", folder);
    HAS(pass(1), "can be written again");
    IS(counters.archive_error, 0);
    STR(files(), "1-3 ");
    fake.runs = 0;
    snprintf(config.archive, sizeof config.archive, "%s/missing/archive", folder);
    (void) pass(59999);
    IS(fake.runs, 0);
    HAS(pass(1), "cannot be written");
    IS(counters.archive_since_ms, fake.now_ms);
    fake.applied = 4;
    HAS(stop(), "before its newest writes were archived");
}

static void a_server_without_state_archives_nothing_until_it_has_one(void)
{
    for (int has_joined = 0; has_joined <= 1; has_joined++) {
        start(1, has_joined ? 0 : 2);
        fake.founding = has_joined ? FOUNDING : 0;
        (void) pass(5000);
        OK(fake.runs == 1 && archive.next == 0);
        STR(stop(), "");
        STR(files(), "");
    }
    start(0, 0);
    (void) pass(5000);
    fake.applied = 7; /* from a snapshot */
    (void) pass(1000);
    IS(archive.next, 8);
    (void) stop();
    config.archive[0] = '\0';
    fake.closed = false;
    archive_start(&archive, NULL, &config, (struct driver *) &fake);
    archive_close(&archive);
    OK(!fake.closed);
}

static void a_stopping_server_writes_every_slot_that_the_directory_lacks(void)
{
    static const struct {
        uint64_t run_ms, other_first, other_last;
        const char *files;
    } cases[] = { { 0, 3, 4, "(3-4) 5-8 " },        { 1000, 1, 4, "(1-4) 1-5 6-8 " },
                  { 1000, 1, 5, "(1-5) 6-8 " },     { 1000, 1, 7, "(1-7) 8-8 " },
                  { 1000, 7, 7, "1-5 6-8 (7-7) " }, { 1000, 1, 8, "(1-8) " } };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        start(1, 5);
        if (cases[i].run_ms > 0) (void) pass(cases[i].run_ms);
        add_file(cases[i].other_first, cases[i].other_last);
        fake.applied = 8;
        STR(stop(), "");
        STR(files(), cases[i].files);
    }
}

static void a_survey_finds_the_highest_gap_among_unsorted_and_nested_files(void)
{
    static const uint64_t ranges[][2] = { { 21, 30 }, { 3, 10 },  { 13, 20 },
                                          { 4, 5 },   { 31, 31 }, { 11, 11 } };
    struct archived_survey s;
    const int unused = dup(1);

    close(unused);
    scratch_wipe(folder);
    for (size_t i = 0; i < COUNT_OF(ranges); i++) add_file(ranges[i][0], ranges[i][1]);
    IS(archived_survey(folder, FOUNDING, 1, &s), 0);
    OK(s.first == 3 && s.last == 31 && s.gap_last == 12 && s.missing == 1 &&
       s.resume == 12);
    IS(archived_probe(folder), 0);
    IS(fcntl(unused, F_GETFD), -1);
}

static void only_the_start_of_a_backup_record_is_searched(void)
{
    struct buf json = { 0 };

    buf_printf(&json, "{\"slot\":7,%*s\"bytes\":9}", 1 << 20, "");
    IS(last_backup_number(buf_bytes(&json), "slot"), 7);
    IS(last_backup_number(buf_bytes(&json), "bytes"), 0);
    buf_clear(&json);
    buf_printf(&json, "{\"slot\":%*d}", 1 << 20, 7);
    IS(last_backup_number(buf_bytes(&json), "slot"), 0);
    buf_fini(&json);
}

static void a_backup_record_is_read_as_json(void)
{
    const struct bytes json =
        BYTES_LIT("{ \"file\": \"a\\\"slot\\\":1\",\n \"slot\" : 7, \"bytes\": -1,\n"
                  "  \"cluster_id\": \"00000000000000ab\" }");

    IS(last_backup_number(json, "slot"), 7);
    IS(last_backup_number(json, "bytes"), 0);
    IS(last_backup_number(json, "file"), 0);
    OK(!last_backup_is_foreign(json, 0xab) && last_backup_is_foreign(json, 0xac));
    OK(!last_backup_is_foreign(BYTES_LIT("{}"), 0xab));
    IS(last_backup_number(BYTES_LIT("\"slot\":7"), "slot"), 0);
}

int main(void)
{
    if (!scratch_make(folder, sizeof folder, "archive")) return 1;
    TEST(the_leader_writes_after_55_seconds_and_the_others_after_70);
    TEST(slots_that_another_server_has_written_are_skipped);
    TEST(one_look_reads_512_slots_or_256_kib_and_the_next_follows_soon);
    TEST(a_full_file_is_written_at_once_and_a_stop_does_not_wait_for_it);
    TEST(a_backlog_of_several_files_is_written_without_a_pause);
    TEST(slots_that_the_log_has_lost_leave_a_gap_that_is_logged_once);
    TEST(a_gap_counts_only_after_the_last_scheduled_backup);
    TEST(an_unwritable_directory_is_logged_once_and_retried_every_five_seconds);
    TEST(a_server_without_state_archives_nothing_until_it_has_one);
    TEST(a_stopping_server_writes_every_slot_that_the_directory_lacks);
    TEST(a_survey_finds_the_highest_gap_among_unsorted_and_nested_files);
    TEST(only_the_start_of_a_backup_record_is_searched);
    TEST(a_backup_record_is_read_as_json);
    scratch_wipe(folder);
    buf_fini(&created);
    return tap_done();
}
