#include "cli/auth/access_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/os_file.h"

/* Under sudo, makes the invoking user the file's owner, so that they can read it. */
static void give_to_caller(int fd)
{
    const char *user = getenv("SUDO_UID"), *group = getenv("SUDO_GID");
    uint64_t uid, gid;

    if (geteuid() != 0 || user == NULL || group == NULL) return;
    if (!options_read_number(user, 0, INT32_MAX, &uid)) return;
    if (!options_read_number(group, 0, INT32_MAX, &gid)) return;
    (void) !fchown(fd, (uid_t) uid,
                   (gid_t) gid); /* If this fails, root remains the owner. */
}

int user_access_file_make(const struct options *o, const char *name,
                          struct user_access_file *f)
{
    const char *to = options_text(o, FLAG_ACCESS_TO, NULL);

    if (to != NULL) {
        snprintf(f->path, sizeof f->path, "%s", to);
    } else {
        snprintf(f->path, sizeof f->path, "%s.access", name);
    }
    f->fd = -1;
    if (strcmp(f->path, "-") == 0) return CLI_OK;
    f->fd = open(f->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (f->fd >= 0) {
        give_to_caller(f->fd);
        return CLI_OK;
    }
    if (errno != EEXIST) {
        report_note(o->command, "%s: %s", f->path, strerror(errno));
        return CLI_FAILED;
    }
    report_note(o->command,
                "%s already exists and will not be overwritten; move it, or choose "
                "another file with --to",
                f->path);
    return CLI_CONFLICT;
}

void user_access_file_drop(struct user_access_file *f)
{
    if (f->fd < 0) return;
    close(f->fd);
    (void) unlink(f->path);
    f->fd = -1;
}

/* Writes the note as one comment line, replacing its control characters. */
static void put_comment(struct buf *text, struct bytes note)
{
    buf_put_text(text, "# ");
    for (size_t i = 0; i < note.len; i++) {
        buf_put_u8(text, note.ptr[i] < ' ' ? ' ' : note.ptr[i]);
    }
    buf_put_u8(text, '\n');
}

void user_access_put_servers(struct buf *text, const struct servers *s)
{
    char one[SERVER_TEXT_MAX];

    for (size_t i = 0; i < s->count; i++) {
        buf_printf(text, "%s%s", i == 0 ? "servers = " : ", ", server_text(&s->at[i], one));
    }
    if (s->count > 0) buf_put_u8(text, '\n');
}

void user_access_put(struct buf *text, const struct user_access *a)
{
    buf_printf(text,
               "# Tidelock access file for %.*s. Keep it secret: it contains the "
               "user's credentials.\n",
               PRINTED(a->name));
    if (a->note.len > 0) put_comment(text, a->note);
    if (a->cluster.len > 0) {
        buf_printf(text, "cluster = %.*s\n", PRINTED(a->cluster));
    }
    user_access_put_servers(text, a->servers);
    buf_printf(text, "key = %.*s\n", PRINTED(a->key));
    buf_put_bytes_raw(text, a->ca);
}

static const char *write_all(int fd, struct bytes content)
{
    return os_write_all(fd, content) && fsync(fd) == 0 ? NULL : strerror(errno);
}

int user_access_file_fill(const struct options *o, struct user_access_file *f,
                          const struct user_access *a)
{
    struct buf text = { 0 };
    int status = CLI_OK;

    user_access_put(&text, a);
    if (f->fd < 0) {
        status = report_write(o->command, buf_bytes(&text));
    } else {
        const char *wrong = write_all(f->fd, buf_bytes(&text));

        if (wrong != NULL) {
            report_note(o->command, "%s: %s", f->path, wrong);
            user_access_file_drop(f);
            status = CLI_FAILED;
        } else {
            close(f->fd);
            f->fd = -1;
        }
    }
    explicit_bzero(text.ptr, text.cap);
    buf_fini(&text);
    return status;
}
