#include "core/offline/restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/backup/backup.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/markers.h"
#include "core/offline/recover.h"
#include "core/state/state.h"

enum { CACHE_BYTES = 4 << 20, AHEAD_MAX = 8, LOOK_US = 500 };

struct restoring {
    const struct restore_ask *ask;
    char *why;
    int fd;
    struct backup_in in;
    struct datadir dir;
    struct state *state;
    uint64_t pieces; /* the number of chunks passed to the state's staging area so far */
    struct replayed at;
};

/* --- the backup --- */

static long read_file(void *ctx, uint8_t *to, size_t len)
{
    return os_read(((const struct restoring *) ctx)->fd, to, len);
}

static int refuse_backup(struct restoring *r, int code)
{
    snprintf(r->why, CONFIG_WHY_MAX, "%.300s: %s", r->ask->from, r->in.records.why);
    return code;
}

static int open_backup(struct restoring *r)
{
    const bool is_input = strcmp(r->ask->from, "-") == 0;
    struct stat s;

    r->fd = is_input ? STDIN_FILENO : open(r->ask->from, O_RDONLY | O_CLOEXEC);
    if (r->fd < 0) return os_fail(r->why, CONFIG_WHY_MAX, r->ask->from, "open it");
    if (fstat(r->fd, &s) == 0 && S_ISDIR(s.st_mode)) {
        snprintf(
            r->why, CONFIG_WHY_MAX,
            "%.300s is a directory: pass a backup file that `tidelock backup save` wrote. "
            "To restore a copy of a data directory, use `tidelockd recover --from`",
            r->ask->from);
        return ERR_CONFIG;
    }
    const int code = backup_open(&r->in, read_file, r);
    return code == 0 ? 0 : refuse_backup(r, code);
}

static int expect_cluster(struct restoring *r)
{
    const struct config *c = r->ask->config;

    if (!c->cluster_given || strcmp(c->cluster, r->in.head.cluster) == 0) return 0;
    snprintf(r->why, CONFIG_WHY_MAX,
             "the backup %.300s belongs to the cluster '%s', but the `cluster` setting is "
             "'%s': pass another backup file, or change the setting",
             r->ask->from, r->in.head.cluster, c->cluster);
    return ERR_WRONG_CLUSTER;
}

/* --- the directory --- */

/* True for a directory entry that may exist in an "empty" data directory, such as
 * lost+found or what `tidelockd set-aside` leaves behind. */
static bool is_in_empty_directory(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
           strcmp(name, "lost+found") == 0 || strncmp(name, "aside-", 6) == 0 ||
           strcmp(name, "lock") == 0 || strcmp(name, "admin.sock") == 0;
}

static int expect_empty(struct restoring *r, const char *data)
{
    DIR *dir = opendir(data);
    int code = 0;

    if (dir == NULL) return os_fail(r->why, CONFIG_WHY_MAX, data, "read it");
    for (const struct dirent *e; code == 0 && (e = readdir(dir)) != NULL;) {
        if (is_in_empty_directory(e->d_name) || strcmp(e->d_name, MARKER_FILLING) == 0)
            continue;
        snprintf(
            r->why, CONFIG_WHY_MAX,
            "%.300s is not empty (it contains %.100s), and a restore never overwrites "
            "data. Stop the server and run `tidelockd set-aside`, or use another directory",
            data, e->d_name);
        code = ERR_IN_USE;
    }
    closedir(dir);
    return code;
}

/* Removes the files of an incomplete restore. No unrelated file is lost, because that restore
 * began with an empty directory. */
static void remove_partial_files(const struct restoring *r)
{
    DIR *dir = opendir(r->dir.path);
    char path[PATH_MAX];

    if (dir == NULL) return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (is_in_empty_directory(e->d_name) || strcmp(e->d_name, MARKER_FILLING) == 0)
            continue;
        snprintf(path, sizeof path, "%s/%s", r->dir.path, e->d_name);
        os_remove_tree(path);
    }
    closedir(dir);
}

static void undo(const struct restoring *r)
{
    /* Errors are ignored, because the next restore accepts leftover files. */
    char ignored[CONFIG_WHY_MAX];

    remove_partial_files(r);
    (void) marker_remove(r->dir.path, MARKER_FILLING, ignored);
    (void) marker_remove(r->dir.path, "lock", ignored);
}

static bool has_partial_restore(const char *data)
{
    struct buf content = { 0 };
    const bool found = marker_read(data, MARKER_FILLING, &content) &&
                       strcmp((const char *) content.ptr, "restore") == 0;

    buf_fini(&content);
    return found;
}

/* Creates and locks the data directory. The directory must be empty, which is checked first
 * so that no lock file is left in an unrelated directory. */
static int take_directory(struct restoring *r)
{
    const char *data = r->ask->config->data;

    if (mkdir(data, 0700) != 0 && errno != EEXIST)
        return os_fail(r->why, CONFIG_WHY_MAX, data, "create it");
    int code = has_partial_restore(data) ? 0 : expect_empty(r, data);

    if (code == 0) code = datadir_lock(&r->dir, data, r->why);
    if (code != 0) return code;
    if (has_partial_restore(data)) remove_partial_files(r);
    else if ((code = expect_empty(r, data)) == 0)
        code = marker_write(data, MARKER_FILLING, BYTES_LIT("restore"), r->why);
    if (code != 0) datadir_close(&r->dir);
    return code;
}

/* --- the state --- */

/* Waits until at most `ahead` pieces remain to be written. */
static int await_stage(struct restoring *r, uint64_t ahead)
{
    uint64_t done;

    for (;;) {
        const int code = state_staged(r->state, &done, r->why, CONFIG_WHY_MAX);
        if (code != 0 || done + ahead >= r->pieces) return code;
        usleep(LOOK_US);
    }
}

static int stage_cells(struct restoring *r)
{
    struct bytes cells;
    int code;

    state_stage_begin(r->state);
    while ((code = backup_next(&r->in, &cells)) == 0 && cells.len > 0) {
        state_stage_put(r->state, cells);
        r->pieces++;
        code = await_stage(r, AHEAD_MAX);
        if (code != 0) return code;
        if (r->ask->progress != NULL) r->ask->progress(r->ask->ctx, r->in.bytes);
    }
    if (code != 0) return refuse_backup(r, code);
    state_stage_seal(r->state);
    r->pieces++;
    return await_stage(r, 0);
}

static int fill_state(struct restoring *r)
{
    const struct state_config config = { .dir = r->dir.state,
                                         .cache_bytes = CACHE_BYTES,
                                         .dirty_bytes = CACHE_BYTES,
                                         .audit_ms = UINT64_MAX,
                                         .seed = identity_draw() };
    int code = state_open(&config, &r->state, r->why, CONFIG_WHY_MAX);

    if (code != 0) return code;
    code = stage_cells(r);
    if (code == 0) code = state_install(r->state, r->why, CONFIG_WHY_MAX);
    if (code == 0)
        code = replay_run(r->state, &r->in.head, &r->ask->moment, &r->at, r->why);
    state_close(r->state);
    return code;
}

/* --- the identity --- */

/* Writes an identity file for the backed-up cluster, marked as being recovered. The mark keeps
 * a server from starting until recover_run() has turned the directory into a new cluster. */
static int write_identity(struct restoring *r)
{
    struct config *c = mem_alloc(sizeof *c);
    const struct backup_head *head = &r->in.head;
    const uint32_t number = head->roster.number > 0 ? head->roster.number : 1;

    *c = *r->ask->config;
    memcpy(c->cluster, head->cluster, sizeof c->cluster);
    memset(c->members, 0, sizeof c->members);
    c->members[c->id - 1] = r->ask->config->members[c->id - 1];
    c->members_count = 1;
    struct identity i = { .config = c,
                          .folder = r->dir.path,
                          .number = number,
                          .level = r->at.level,
                          .incarnation = identity_draw(),
                          .founding = head->founding,
                          .joined = true };
    int code = identity_keep(&i, number + RECOVER_NUMBER_LEAP, r->why);
    if (code == 0) code = identity_recovering(&i, r->why);
    free(c);
    return code;
}

/* --- the restore --- */

static void put_archive_report(const struct restoring *r, struct buf *say)
{
    const struct replay_ask *moment = &r->ask->moment;
    const uint64_t saved_zxid = r->in.head.zxid;

    if (r->at.zxid > saved_zxid && moment->to_zxid == 0 && moment->to_time_ms == 0) {
        buf_printf(say,
                   "the archive %s was applied to its end. To stop at the backup instead, "
                   "restore again with --to-zxid %llu\n",
                   moment->archive, (unsigned long long) saved_zxid);
    }
    if (r->at.removed + r->at.narrowed == 0) return;
    buf_printf(say,
               "later revocations were kept (users and keys removed: %llu, rules and ACLs "
               "changed: %llu)\n",
               (unsigned long long) r->at.removed, (unsigned long long) r->at.narrowed);
}

static const struct address *client_told(const struct config *c)
{
    return address_given(&c->advertise) ? &c->advertise : &c->client;
}

/* Explains how other servers can join. Adds nothing if this server has no peer address, because
 * no server can join then. */
static void put_join_advice(const struct config *c, struct buf *say)
{
    const struct address *client = client_told(c);
    char text[ADDRESS_TEXT_MAX] = "HOST:PORT";

    if (!address_given(config_peer_told(c))) return;
    if (address_given(client) && !address_is_everywhere(client))
        address_format(client, text);
    buf_printf(say, "the other servers join at this server's client address: join = %s\n",
               text);
    buf_put_text(say, RECOVER_ONE_MACHINE);
}

static void tell(const struct restoring *r, struct buf *say)
{
    const struct backup_head *h = &r->in.head;
    const struct config *c = r->ask->config;
    char stamp[REPLAY_TIME_MAX];

    replay_format_time(r->at.time_ms, stamp);
    buf_printf(say, "restored the cluster %s as of %s (nodes: %llu, zxid: %llu)\n",
               h->cluster, stamp, (unsigned long long) r->at.nodes,
               (unsigned long long) r->at.zxid);
    if (!recover_is_unattended()) {
        buf_printf(
            say,
            "server %u is now the cluster's only member. Start it with `--id %u` and the "
            "settings that you used for this restore, then let other servers join it\n",
            (unsigned) c->id, (unsigned) c->id);
        put_join_advice(c, say);
    }
    put_archive_report(r, say);
    if (r->at.missing[0] != '\0')
        buf_printf(say, "warning: sequence numbers may be issued again: %s\n",
                   r->at.missing);
}

static int fill(struct restoring *r)
{
    int code = take_directory(r);

    if (code != 0) return code;
    code = fill_state(r);
    if (code == 0) code = write_identity(r);
    if (code != 0) undo(r);
    datadir_close(&r->dir);
    return code;
}

static int found(struct restoring *r, struct buf *say)
{
    const struct config *c = r->ask->config;
    const struct replay_ask *moment = &r->ask->moment;
    const struct recover_ask ask = {
        .data = c->data,
        .id = c->id,
        .peer = *config_peer_told(c),
        .client = *client_told(c),
        .forces = c->force_new_cluster,
        .skip_ids = r->ask->skip_ids,
        .awaits_all =
            !moment->accepts_loss && moment->to_zxid == 0 && moment->to_time_ms == 0,
        .restores = true,
    };

    const int code = recover_run(&ask, say, r->why, CONFIG_WHY_MAX);

    if (code == ERR_CONFIG) undo(r); /* a refusal, not an interruption */
    return code;
}

int restore_run(const struct restore_ask *ask, struct buf *say, char why[CONFIG_WHY_MAX])
{
    struct restoring *r = mem_zalloc(sizeof *r);

    r->ask = ask;
    r->why = why;
    int code = open_backup(r);
    if (code == 0) code = expect_cluster(r);
    if (code == 0) code = fill(r);
    if (code == 0) code = found(r, say);
    if (code == 0) tell(r, say);
    backup_close(&r->in);
    if (r->fd > STDERR_FILENO) close(r->fd);
    free(r);
    return code;
}
