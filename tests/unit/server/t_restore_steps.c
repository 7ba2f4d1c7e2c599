/* The steps of `tidelockd restore`, and what remains when one of them fails.
 *
 * Method: this file replaces the on-disk state, the replay, the identity, the recovery and the
 * clock. Each replacement appends its call to a trace. */
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>

#include "core/backup/backup.h"
#include "core/backup/writer.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/offline/recover.h"
#include "core/offline/restore.h"
#include "core/server/setup/datadir.h"
#include "core/state/state.h"
#include "tests/lib/process/captured.h"
#include "tests/lib/scratch.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { CHUNKS = 14 };

static struct buf trace;
static struct fake {
    const char *failing; /* the step that fails */
    uint64_t pieces, written, ahead_max;
    struct identity identity;
    struct config config;
    struct recover_ask recovery;
    uint32_t next_number;
} fake;

static int step(const char *name, char *why)
{
    buf_printf(&trace, "%s;", name);
    if (strcmp(name, fake.failing) != 0) return 0;
    strcpy(why, "scripted");
    return ERR_IO;
}

/* Each chunk takes a second. */
time_t time(time_t *unused)
{
    return 1000 + (time_t) fake.pieces;
}

/* The disk writes one piece during each pause. */
int usleep(useconds_t us)
{
    fake.written++;
    return 0;
}

int datadir_lock(struct datadir *d, const char *path, char why[CONFIG_WHY_MAX])
{
    strcpy(d->path, path);
    return step("lock", why);
}
void datadir_close(struct datadir *d)
{
    buf_put_text(&trace, "unlock;");
}
int state_open(const struct state_config *config, struct state **state, char *why,
               size_t size)
{
    close(creat("data/state", 0600));
    return step("open", why);
}
void state_close(struct state *s)
{
    buf_put_text(&trace, "close;");
}
void state_stage_begin(struct state *s)
{
    buf_put_text(&trace, "begin;");
}
void state_stage_put(struct state *s, struct bytes cells)
{
    if (++fake.pieces - fake.written > fake.ahead_max)
        fake.ahead_max = fake.pieces - fake.written;
}
void state_stage_seal(struct state *s)
{
    fake.pieces++;
    buf_put_text(&trace, "seal;");
}
int state_staged(struct state *s, uint64_t *done, char *why, size_t size)
{
    *done = fake.written;
    return strcmp(fake.failing, "write") == 0 && fake.written == 1 ? step("write", why) : 0;
}
int state_install(struct state *s, char *why, size_t size)
{
    return step(fake.written == fake.pieces ? "install" : "install early", why);
}
int replay_run(struct state *state, const struct backup_head *head,
               const struct replay_ask *ask, struct replayed *done,
               char why[CONFIG_WHY_MAX])
{
    done->level = 2;
    return step("replay", why);
}
uint64_t identity_draw(void)
{
    return 5;
}
int identity_keep(const struct identity *i, uint32_t number, char *why)
{
    fake.identity = *i;
    fake.config = *i->config;
    fake.next_number = number;
    return step("identity", why);
}
int identity_recovering(struct identity *i, char *why)
{
    return step("recovering", why);
}
bool recover_is_unattended(void)
{
    return false;
}
int recover_run(const struct recover_ask *ask, struct buf *say, char *why, size_t size)
{
    fake.recovery = *ask;
    return step("recover", why);
}

static void add_chunk(struct backup_out *out, struct buf *file, struct bytes key,
                      struct bytes value)
{
    struct buf cells = { 0 };

    buf_put_bytes(&cells, key);
    buf_put_bytes(&cells, value);
    IS(backup_put(out, file, buf_bytes(&cells)), 0);
    buf_fini(&cells);
}

static void write_backup(uint32_t roster_number)
{
    const struct backup_head head = { .cluster = "saved",
                                      .founding = 7,
                                      .slot = 1,
                                      .roster = { .number = roster_number,
                                                  .count = 1,
                                                  .at = { { .id = 1,
                                                            .kind = MEMBER_VOTER,
                                                            .incarnation = 1,
                                                            .peer = "h:1" } } } };
    struct buf file = { 0 }, encoded = { 0 };
    struct kv_overlay state;
    struct machine machine;
    struct backup_out out;
    struct bytes place;
    bool counted;

    kv_overlay_init(&state, NULL, 7);
    IS(machine_init(&machine, &state), 0);
    IS(machine_apply(&machine, &(struct proposal){ 0 }, NULL, NULL, &counted), 0);
    OK(kv_get(&state.view, machine_place_key(), &place));
    backup_head_encode(&encoded, &head);
    backup_begin(&out, &file, buf_bytes(&encoded));
    add_chunk(&out, &file, machine_place_key(), place);
    for (int i = 1; i < CHUNKS; i++)
        add_chunk(&out, &file, bytes_str(formatted("z%02d", i)),
                  bytes_str(repeated("x", 100000)));
    backup_end(&out, &file);
    const int fd = creat("backup", 0600);

    OK(os_write_all(fd, buf_bytes(&file)));
    close(fd);
    machine_fini(&machine);
    kv_overlay_fini(&state);
    buf_fini(&file);
    buf_fini(&encoded);
}

static const char *errors;

/* Returns the exit status. The report on standard output is discarded. */
static int restore(const char *failing, const char *flags)
{
    const int real_stdout = dup(STDOUT_FILENO), null = open("/dev/null", O_WRONLY);
    char line[300], *words[20];
    int count = 0;

    snprintf(line, sizeof line, "tidelockd restore --from backup %s", flags);
    for (char *word = strtok(line, " "); word != NULL; word = strtok(NULL, " "))
        words[count++] = word;
    fake = (struct fake){ .failing = failing };
    buf_clear(&trace);
    os_remove_tree("data");
    fflush(stdout);
    capture_begin();
    dup2(null, STDOUT_FILENO);
    close(null);
    const int status = restore_command(count, words);

    fflush(stdout);
    dup2(real_stdout, STDOUT_FILENO);
    IS(fcntl(null, F_GETFD), -1); /* the backup had this descriptor */
    errors = capture_end();
    close(real_stdout);
    return status;
}

#define STAGED "lock;open;begin;seal;install;"

static void a_step_that_fails_ends_the_restore_and_empties_the_directory(void)
{
    static const char *const cases[][2] = {
        { "lock", "lock;" },
        { "open", "lock;open;unlock;" },
        { "write", "lock;open;begin;write;close;unlock;" },
        { "install", STAGED "close;unlock;" },
        { "replay", STAGED "replay;close;unlock;" },
        { "identity", STAGED "replay;close;identity;unlock;" },
        { "recovering", STAGED "replay;close;identity;recovering;unlock;" },
    };

    write_backup(0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        IS(restore(cases[i][0], "--data data"), EXIT_FAILURE);
        BYTES(buf_bytes(&trace), cases[i][1]);
        HAS(errors, "scripted");
        IS(rmdir("data"), 0);
    }
    IS(restore("recover", "--data data"), EXIT_FAILURE);
}

static void
the_disk_is_at_most_nine_chunks_behind_and_progress_is_shown_every_ten_seconds(void)
{
    write_backup(0);
    IS(restore("", "--data data"), EXIT_SUCCESS);
    BYTES(buf_bytes(&trace), STAGED "replay;close;identity;recovering;unlock;recover;");
    IS(fake.ahead_max, 9);
    STR(errors,
        "tidelockd: restore: 0 MB read so far\ntidelockd: restore: 1 MB read so far\n");
}

static void the_identity_has_the_saved_cluster_and_this_server_as_its_only_member(void)
{
    for (uint32_t number = 0; number <= 4; number += 4) {
        write_backup(number);
        IS(restore(
               "",
               "--data data --id 2 --members 1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"),
           0);
        IS(fake.identity.number, number == 0 ? 1 : number);
        IS(fake.next_number, fake.identity.number + RECOVER_NUMBER_LEAP);
        OK(fake.identity.joined && fake.identity.founding == 7 && fake.identity.level == 2);
        STR(fake.config.cluster, "saved");
        OK(fake.config.id == 2 && fake.config.members_count == 1);
        for (int id = 1; id <= 3; id++)
            IS(address_given(&fake.config.members[id - 1]), id == 2);
        OK(fake.recovery.restores && fake.recovery.id == 2);
    }
}

static void the_new_cluster_announces_the_advertised_address(void)
{
    char text[ADDRESS_TEXT_MAX];

    write_backup(0);
    IS(restore("", "--data data --client 127.0.0.1:5 --advertise 127.0.0.1:6"), 0);
    address_format(&fake.recovery.client, text);
    STR(text, "127.0.0.1:6");
}

int main(void)
{
    char directory[200];

    if (!scratch_make(directory, sizeof directory, "restore") || chdir(directory) != 0)
        return 1;
    TEST(a_step_that_fails_ends_the_restore_and_empties_the_directory);
    TEST(the_disk_is_at_most_nine_chunks_behind_and_progress_is_shown_every_ten_seconds);
    TEST(the_identity_has_the_saved_cluster_and_this_server_as_its_only_member);
    TEST(the_new_cluster_announces_the_advertised_address);
    os_remove_tree(directory);
    buf_fini(&trace);
    return tap_done();
}
