/* What `tidelock backup` requests and how long it waits, and what it finds in crafted files.
 *
 * Method: fake_remote.h, with a state that the test changes entry by entry. */
#include <poll.h>
#include <sys/stat.h>

#include "cli/backup/file_name.h"
#include "cli/commands.h"
#include "core/backup/backup.h"
#include "core/backup/writer.h"
#include "core/base/os_file.h"
#include "core/tree/quota.h"
#include "tests/lib/process/fake_remote.h"
#include "tests/lib/scratch.h"

static struct kv_overlay state;
static struct machine machine;
static struct backup_head head;
static uint64_t mzxids[FAKE_CODES], chunk_ms;
static unsigned stats;
static char directory[200];

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    TRACE("pause %d;", timeout_ms);
    return 0;
}

time_t time(time_t *unused)
{
    return 86400;
}

static bool get_cell(void *ctx, struct bytes key, struct buf *value)
{
    struct bytes found;

    buf_clear(value);
    if (!kv_get(&state.view, key, &found)) return false;
    buf_put_bytes_raw(value, found);
    return true;
}

static void put_cell(void *cells, struct bytes key, struct bytes value, uint64_t stamp)
{
    buf_put_bytes(cells, key);
    buf_put_bytes(cells, value);
}

/* The whole state fits into one chunk. */
static void respond(const struct client_request *request, struct buf *result)
{
    struct buf bytes = { 0 };

    pack_map(result, 2);
    if (request->method == METHOD_STAT) {
        pack_cstr(result, "stat");
        pack_map(result, 1);
        pack_cstr(result, "mzxid");
        pack_uint(result, mzxids[stats++]);
    } else if (request->options_count == 0) {
        backup_head_encode(&bytes, &head);
        pack_cstr(result, "head");
        pack_bin(result, buf_bytes(&bytes));
    } else {
        kv_overlay_each(&state, put_cell, &bytes);
        pack_cstr(result, "cells");
        pack_bin(result, buf_bytes(&bytes));
        if (request->method == METHOD_BACKUP_READ) fake.now_us += chunk_ms * 1000;
    }
    pack_cstr(result, "slot");
    pack_uint(result, head.slot);
    buf_fini(&bytes);
}

/* The node /a has a quota, and data that takes 3 ms to read. */
static void begin(void)
{
    const struct tree_context context = { .time_ms = 1000, .tally = &machine.tally };
    const struct bytes path = BYTES_LIT("/a"), data = bytes_str(repeated("x", 96000));
    bool counted;

    fake_begin();
    fake.respond = respond;
    memset(mzxids, 0, sizeof mzxids);
    chunk_ms = stats = 0;
    kv_overlay_init(&state, NULL, 7);
    IS(machine_init(&machine, &state), 0);
    tree_apply(&state, &context,
               &(struct op){ .kind = OP_CREATE, .path = path, .data = data });
    tree_apply(&state, &context,
               &(struct op){ .kind = OP_QUOTA,
                             .path = path,
                             .nodes_max = 9,
                             .nodes = 1,
                             .bytes = data.len });
    IS(machine_apply(&machine, &(struct proposal){ 0 }, NULL, NULL, &counted), 0);
    head = (struct backup_head){ .cluster = "c", .founding = 7 };
    IS(backup_describe(&head, get_cell, NULL), 0);
    OK(scratch_make(directory, sizeof directory, "backup") && chdir(directory) == 0);
}

static void end(void)
{
    machine_fini(&machine);
    kv_overlay_fini(&state);
    IS(chdir("/"), 0);
    scratch_wipe(directory);
}

static int run(int (*command)(const struct options *o), const char *first,
               const char *second)
{
    options.words[0] = first;
    options.words[1] = second;
    options.words_count = (size_t) (first != NULL) + (second != NULL);
    return run_command(command);
}

static void save(const char *name)
{
    IS(run(command_backup_save, name, NULL), CLI_OK);
}

/* --- saving --- */

static void a_request_may_take_ten_seconds_unless_a_timeout_is_given(void)
{
    for (int given = 0; given <= 1; given++) {
        const int limit_ms = given ? 1000 : 10000;

        begin();
        if (given) give_flag(FLAG_TIMEOUT, "1000");
        else options.timeout_ms = 2001;
        save("f");
        STR(fake.trace, formatted("probe %d;open b:2;member.list %d;backup.read "
                                  "%d;backup.read %d;pause 3;close;",
                                  given ? 1000 : 2000, limit_ms, limit_ms, limit_ms));
        OK(fake.alone && fake.fail_fast == !given);
        end();
    }
}

static void
the_time_of_a_request_counts_toward_the_pause_and_a_slow_backup_shows_progress(void)
{
    static const uint64_t times_ms[] = { 2, 3, 2000 };

    for (size_t i = 0; i < COUNT_OF(times_ms); i++) {
        begin();
        chunk_ms = times_ms[i];
        save("f");
        HAS(fake.trace, i == 0 ? "10000;pause 1;close;" : "10000;close;");
        STR(fake.err, i == 2 ? "tidelock: test: saved 0 MB\n" : "");
        end();
    }
}

static void each_temporary_error_moves_the_backup_to_the_next_server_that_responds(void)
{
    static const int codes[] = { ERR_STALE,   ERR_UNREACHABLE, ERR_STOPPING, ERR_CLOSED,
                                 ERR_DAMAGED, ERR_BUSY,        ERR_TIMEOUT };

    begin();
    options.servers = "d:4,a:1,b:2";
    options.json = true;
    fake.servers[4].applied = 99;
    for (size_t i = 0; i < COUNT_OF(codes); i++) {
        fake.asks = 0;
        fake.trace_len = 0;
        fake.ask_codes[2] = codes[i];
        save("f");
        HAS(fake.trace, "close;probe 1000;open a:1;");
        HAS(fake.out, "\"cluster\":\"c\"");
        IS(run(command_backup_verify, "f", NULL), CLI_OK);
    }
    end();
}

static void a_backup_ends_if_it_cannot_open_a_client_or_finds_no_server(void)
{
    begin();
    fake.open_codes[0] = ERR_CONFIG;
    IS(run(command_backup_save, "f", NULL), CLI_USAGE);
    memset(fake.servers, 0, sizeof fake.servers);
    IS(run(command_backup_save, "f", NULL), EXIT_NO_ANSWER);
    options.servers = "a:port";
    IS(run(command_backup_save, "f", NULL), CLI_USAGE);
    STR(fake.trace, "probe 1000;open b:2;probe 1000;");
    end();
}

/* --- scheduled backups --- */

#define LOCK "open a:1,b:2,c:3 session;stat 1000;create write 1000;"
#define SAVING                                                                             \
    "hold;probe 1000;open b:2;member.list 10000;backup.read 10000;backup.read "            \
    "10000;pause 3;close;"
#define CLAIMING "open a:1,b:2,c:3 session;set write 1000;children 1000;close;"
#define NEW      "c-19700102T000000Z.backup"

static int save_scheduled(const char *keep)
{
    give_flag(FLAG_BACKUP_DIR, ".");
    if (keep != NULL) give_flag(FLAG_BACKUP_KEEP, keep);
    return run(command_backup_save, NULL, NULL);
}

static void the_lock_is_polled_four_times_a_second_and_taken_if_no_backup_was_recorded(void)
{
    for (uint64_t recorded = 0; recorded <= 1; recorded++) {
        begin();
        fake.ask_codes[1] = ERR_NODE_EXISTS;
        memcpy(mzxids, (uint64_t[]){ 5, 9, 0, 5 + recorded }, 4 * sizeof *mzxids);
        IS(save_scheduled(NULL), CLI_OK);
        STR(fake.trace,
            formatted(LOCK "stat 1000;stat 1000;stat 1000;%s",
                      recorded ? "close;"
                               : "create write 1000;" SAVING
                                 "get 1000;get 1000;set write 1000;close;" CLAIMING));
        IS(elapsed_ms(), 500);
        end();
    }
}

static void a_record_that_fails_is_reported_if_no_new_session_opens(void)
{
    begin();
    fake.open_codes[0] = fake.open_codes[3] = ERR_CONFIG;
    IS(save_scheduled(NULL), CLI_USAGE);
    fake.ask_codes[7] = ERR_BUSY;
    IS(save_scheduled(NULL), CLI_OK);
    STR(fake.trace,
        "open a:1,b:2,c:3 session;" LOCK SAVING
        "get 1000;get 1000;set write 1000;close;open a:1,b:2,c:3 session;" CLAIMING);
    HAS(fake.err, "busy");
    end();
}

static void a_cluster_with_full_disks_is_saved_without_the_lock(void)
{
    begin();
    fake.ask_codes[1] = ERR_DISK_FULL;
    IS(save_scheduled(NULL), CLI_OK);
    HAS(fake.err, "disks are full");
    IS(run(command_backup_verify, NEW, NULL), CLI_OK);
    end();
}

static void a_directory_needs_room_in_its_path_for_the_name_of_a_backup(void)
{
    enum { LONGEST = 4096 - BACKUP_FILE_NAME_MAX - sizeof "/saving" };

    for (size_t more = 0; more <= 1; more++) {
        static char path[4096];

        begin();
        snprintf(path, sizeof path, ".%.4000s", repeated("/", LONGEST - 1 + more));
        give_flag(FLAG_BACKUP_DIR, path);
        IS(run(command_backup_save, NULL, NULL), more ? CLI_USAGE : CLI_OK);
        end();
    }
}

static void a_backup_of_the_same_second_is_replaced_and_other_files_are_ignored(void)
{
    static const char *const others[] = { "c-19700101T010000Z.backup",
                                          "c-19700101T020000Z.backup" };

    begin();
    OK(mkfifo(others[0], 0600) == 0 && symlink("missing", others[1]) == 0);
    save("c-19700101T030000Z.backup");
    for (int i = 0; i < 2; i++) {
        IS(save_scheduled("1h"), CLI_OK);
        STR(fake.out, "./" NEW "\n");
    }
    IS(access("c-19700101T030000Z.backup", F_OK), -1);
    OK(unlink(others[0]) == 0 && unlink(others[1]) == 0);
    end();
}

/* --- reading --- */

static void put_node(const char *path, struct node n)
{
    struct buf key = { 0 }, value = { 0 };

    node_key(&key, bytes_str(path));
    node_encode(&value, &n);
    if (n.czxid == 0) value.len = 1; /* unreadable */
    kv_put(&state, buf_bytes(&key), buf_bytes(&value), 0);
    buf_fini(&key);
    buf_fini(&value);
}

static void verify_compares_each_total_and_each_count_of_a_quota(void)
{
    uint64_t *const totals[] = { &head.tally.nodes, &head.tally.bytes, &head.tally.quotas };

    begin();
    for (size_t i = 0; i < COUNT_OF(totals); i++) {
        ++*totals[i];
        save("f");
        --*totals[i];
        IS(run(command_backup_verify, "f", NULL), CLI_FAILED);
        HAS(fake.err, "does not match its header");
        STR(fake.out, "");
    }
    quotas_account(&state, 0, BYTES_LIT("/a"), 0, 1);
    for (int i = 0; i < 2; i++) {
        save("f");
        IS(run(command_backup_verify, "f", NULL), CLI_FAILED);
        HAS(fake.err, "quota on /a");
        quotas_account(&state, 0, BYTES_LIT("/a"), 1, -1);
    }
    end();
}

static void an_unreadable_node_fails_every_command_that_reaches_it(void)
{
    begin();
    save("good");
    put_node("/b", (struct node){ 0 });
    save("bad");
    for (int i = 0; i < 4; i++) {
        IS(i == 0   ? run(command_backup_verify, "bad", NULL)
           : i == 1 ? run(command_backup_get, "bad", "/c")
           : i == 2 ? run(command_backup_diff, "bad", "good")
                    : run(command_backup_diff, "good", "bad"),
           CLI_FAILED);
        HAS(fake.err, "a node that cannot be read");
        STR(strchr(fake.err, '\n'), "\n");
    }
    IS(run(command_backup_show, "bad", NULL), CLI_OK);
    IS(run(command_backup_get, "bad", "/a"), CLI_OK);
    OK(run(command_backup_show, ".", NULL) != CLI_OK);
    end();
}

static void a_node_has_changed_if_it_has_another_owner_or_acl(void)
{
    const struct node nodes[] = {
        { .czxid = 1, .mzxid = 2, .pzxid = 1 },
        { .czxid = 1, .mzxid = 1, .pzxid = 1, .owner = 5 },
        { .czxid = 1, .mzxid = 1, .pzxid = 1, .acl = BYTES_LIT("acl") }
    };

    begin();
    put_node("/b", (struct node){ .czxid = 1, .mzxid = 1, .pzxid = 1 });
    save("before");
    for (size_t i = 0; i < COUNT_OF(nodes); i++) {
        put_node("/b", nodes[i]);
        save("after");
        IS(run(command_backup_diff, "before", "after"), CLI_OK);
        STR(fake.out, i == 0 ? "" : "~ /b\n");
    }
    end();
}

int main(void)
{
    TEST(a_request_may_take_ten_seconds_unless_a_timeout_is_given);
    TEST(the_time_of_a_request_counts_toward_the_pause_and_a_slow_backup_shows_progress);
    TEST(each_temporary_error_moves_the_backup_to_the_next_server_that_responds);
    TEST(a_backup_ends_if_it_cannot_open_a_client_or_finds_no_server);
    TEST(the_lock_is_polled_four_times_a_second_and_taken_if_no_backup_was_recorded);
    TEST(a_record_that_fails_is_reported_if_no_new_session_opens);
    TEST(a_cluster_with_full_disks_is_saved_without_the_lock);
    TEST(a_directory_needs_room_in_its_path_for_the_name_of_a_backup);
    TEST(a_backup_of_the_same_second_is_replaced_and_other_files_are_ignored);
    TEST(verify_compares_each_total_and_each_count_of_a_quota);
    TEST(an_unreadable_node_fails_every_command_that_reaches_it);
    TEST(a_node_has_changed_if_it_has_another_owner_or_acl);
    return tap_done();
}
