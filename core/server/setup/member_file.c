#include "core/server/setup/member_file.h"

#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/base/log.h"
#include "core/base/os_file.h"
#include "core/server/setup/markers.h"

enum { FOLDERS_MAX = 3, NAME_BYTES = 32, CONTENT_BYTES = 64 };

struct folders {
    char at[FOLDERS_MAX][CONFIG_PATH_MAX + sizeof ".member"];
    unsigned count;
};

/* --- places and names --- */

static void add_beside(struct folders *f, const char *path, size_t len)
{
    while (len > 0 && path[len - 1] == '/') len--;
    if (len == 0 || len >= CONFIG_PATH_MAX) return;
    snprintf(f->at[f->count], sizeof f->at[0], "%.*s.member", (int) len, path);
    for (unsigned n = 0; n < f->count; n++) {
        if (strcmp(f->at[n], f->at[f->count]) == 0) return;
    }
    f->count++;
}

static struct folders folders_of(const struct config *c)
{
    const char *state = getenv("STATE_DIRECTORY");
    struct folders f = { .count = 0 };
    struct stat s;

    if (config_is_for_development(c)) return f;
    add_beside(&f, c->data, strlen(c->data));
    if (stat(c->file, &s) == 0 && S_ISREG(s.st_mode) && strncmp(c->file, "/dev/", 5) != 0)
        add_beside(&f, c->file, strlen(c->file));
    if (state != NULL) add_beside(&f, state, strcspn(state, ":"));
    return f;
}

static void server_name(const struct config *c, char name[NAME_BYTES])
{
    char peer[ADDRESS_TEXT_MAX];

    address_format(config_peer_listen(c), peer);
    snprintf(name, NAME_BYTES, "server-%016" PRIx64,
             hash_bytes(bytes_str(peer), hash_bytes(bytes_str(c->cluster), 0)));
}

static void volume_name(const struct config *c, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "volume-%016" PRIx64, hash_bytes(bytes_str(c->data), 0));
}

static bool write_file(const char *folder, const char *name, const char *content)
{
    char why[CONFIG_WHY_MAX];

    if (mkdir(folder, 0700) == 0) (void) os_sync_folder_of(folder);
    return marker_write(folder, name, bytes_str(content), why) == 0;
}

/* --- the server --- */

/* The content up to the number of starts. A recovery keeps the incarnation, but counts anew. */
static size_t put_owner(const struct identity *i, char text[CONTENT_BYTES])
{
    return (size_t) snprintf(text, CONTENT_BYTES, "%016" PRIx64 " %016" PRIx64 " ",
                             i->founding, i->incarnation);
}

void member_file_write(const struct identity *i, uint64_t boot)
{
    const struct folders f = folders_of(i->config);
    char name[NAME_BYTES], text[CONTENT_BYTES];
    const size_t len = put_owner(i, text);
    bool written = f.count == 0;

    server_name(i->config, name);
    snprintf(text + len, sizeof text - len, "%" PRIu64 "\n", boot);
    for (unsigned n = 0; n < f.count; n++) written |= write_file(f.at[n], name, text);
    if (written) return;
    log_line(LOG_INFO, "server",
             "msg=\"cannot write the member file, which detects a lost or outdated data "
             "directory\" to_do=\"create the directory %s for this server's user\"",
             f.at[0]);
}

bool member_file_forbids_bootstrap(const struct config *c)
{
    const struct folders f = folders_of(c);
    char name[NAME_BYTES];

    server_name(c, name);
    for (unsigned n = 0; n < f.count; n++) {
        if (marker_exists(f.at[n], name)) return !c->force_new_cluster;
    }
    return false;
}

bool member_file_is_ahead(const struct identity *i, uint64_t boot)
{
    const struct folders f = folders_of(i->config);
    char name[NAME_BYTES], owner[CONTENT_BYTES];
    const size_t len = put_owner(i, owner);
    bool is_ahead = false;

    server_name(i->config, name);
    for (unsigned n = 0; n < f.count && !is_ahead; n++) {
        struct buf text = { 0 };

        is_ahead = marker_read(f.at[n], name, &text) &&
                   strncmp((const char *) text.ptr, owner, len) == 0 &&
                   strtoull((const char *) text.ptr + len, NULL, 10) >= boot;
        buf_fini(&text);
    }
    return is_ahead;
}

/* --- the volume --- */

/* The file system of `path`, or of its parent if `path` does not exist. 0 if neither does. */
static dev_t device_of(const char *path)
{
    char parent[CONFIG_PATH_MAX + sizeof ".member"];
    struct stat s;

    snprintf(parent, sizeof parent, "%s", path);
    return stat(path, &s) == 0 || stat(dirname(parent), &s) == 0 ? s.st_dev : 0;
}

void member_file_note_volume(const struct config *c)
{
    const struct folders f = folders_of(c);
    char name[NAME_BYTES], why[CONFIG_WHY_MAX];

    volume_name(c, name);
    for (unsigned n = 0; n < f.count; n++) {
        const bool is_apart = device_of(f.at[n]) != device_of(c->data);

        if (is_apart == marker_exists(f.at[n], name)) continue;
        if (is_apart) (void) write_file(f.at[n], name, "");
        else (void) marker_remove(f.at[n], name, why);
    }
}

int member_file_expect_volume(const struct config *c, char why[CONFIG_WHY_MAX])
{
    const struct folders f = folders_of(c);
    char name[NAME_BYTES];

    volume_name(c, name);
    for (unsigned n = 0; n < f.count; n++) {
        if (!marker_exists(f.at[n], name) || device_of(f.at[n]) != device_of(c->data))
            continue;
        snprintf(
            why, CONFIG_WHY_MAX,
            "the data directory %.300s is empty, and the volume that it was on is not "
            "mounted. Mount the volume. If the volume is gone for good, delete %.520s/%s",
            c->data, f.at[n], name);
        return ERR_IO;
    }
    return 0;
}
