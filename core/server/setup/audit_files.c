#include "core/server/setup/audit_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_file.h"
#include "core/base/os_time.h"

enum { FOLDER_MAX = 1024, TAIL_BYTES = 2 * AUDIT_MARK_BYTES, RETRY_S = 1, CLOSE_MS = 500 };

struct audit_files {
    char folder[FOLDER_MAX];
    /* The number of the current file. Only the writer thread uses this field and the next
     * four. */
    uint64_t number;
    int fd;
    uint64_t size;
    bool has_gap;          /* the next file must say that lines are missing */
    uint64_t scarce_bytes; /* written since the disk was last seen with space to spare */
    atomic_bool is_disk_full;
    pthread_t thread;
    pthread_mutex_t lock; /* protects the following fields */
    pthread_cond_t filled, written;
    struct buf waiting;
    bool ends, fails, is_writing;
};

static void path_of(const struct audit_files *f, uint64_t number,
                    char path[FOLDER_MAX + 32])
{
    snprintf(path, FOLDER_MAX + 32, "%s/%" PRIu64 ".log", f->folder, number);
}

void audit_put_time(struct buf *out, int64_t time_ms)
{
    const time_t seconds = (time_t) (time_ms / 1000);
    struct tm utc;
    char text[32];

    gmtime_r(&seconds, &utc);
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc);
    buf_printf(out, "time=%s.%03dZ", text, (int) (time_ms % 1000));
}

/* --- the thread --- */

static bool file_open(struct audit_files *f)
{
    char path[FOLDER_MAX + 32];
    struct stat file;

    path_of(f, f->number, path);
    /* Recreates the directory in case it was removed. If that fails, open() reports the
     * error. */
    (void) mkdir(f->folder, 0700);
    f->fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (f->fd < 0) return false;
    f->size = fstat(f->fd, &file) == 0 ? (uint64_t) file.st_size : 0;
    return true;
}

static void file_next(struct audit_files *f)
{
    char path[FOLDER_MAX + 32];

    (void) close(f->fd);
    f->fd = -1;
    f->number++;
    if (f->number <= AUDIT_FILES_MAX) return;
    path_of(f, f->number - AUDIT_FILES_MAX, path);
    (void) unlink(path);
}

/* Checks whether another program has rotated the current file, and closes it if it was moved or
 * removed. Returns true if lines may have been lost through removal or truncation. */
static bool file_check(struct audit_files *f)
{
    char path[FOLDER_MAX + 32];
    struct stat own, named;

    path_of(f, f->number, path);
    if (fstat(f->fd, &own) != 0) return false;
    const bool is_lost = own.st_nlink == 0 || (uint64_t) own.st_size < f->size;

    f->size = (uint64_t) own.st_size;
    if (stat(path, &named) != 0 || named.st_ino != own.st_ino ||
        named.st_dev != own.st_dev) {
        (void) close(f->fd);
        f->fd = -1;
    }
    return is_lost;
}

static bool write_missing(struct audit_files *f, const char *what)
{
    struct buf line = { 0 };

    audit_put_time(&line, (int64_t) os_ms(CLOCK_REALTIME));
    buf_printf(&line, " missing what=\"%s\"\n", what);
    const bool is_written = os_write_all(f->fd, buf_bytes(&line));

    if (is_written) f->size += line.len;
    buf_fini(&line);
    return is_written;
}

/* The free space of a full disk is its reserve, which a compaction has released. */
static bool has_space(struct audit_files *f, size_t len)
{
    struct statvfs disk;
    const bool is_scarce = atomic_load(&f->is_disk_full) ||
                           (fstatvfs(f->fd, &disk) == 0 && disk.f_blocks > 0 &&
                            disk.f_bavail * disk.f_frsize < AUDIT_SPARED_BYTES + len);

    if (!is_scarce) f->scarce_bytes = 0;
    return !is_scarce || f->scarce_bytes + len <= AUDIT_SCARCE_BYTES_MAX;
}

/* Returns the number of bytes written. The caller retries the rest. */
static size_t write_some(struct audit_files *f, struct bytes lines)
{
    size_t done = 0;

    if (f->fd >= 0 && file_check(f)) {
        log_line(
            LOG_WARN, "audit",
            "msg=\"the audit file was removed or truncated; continuing in a new file\"");
        f->has_gap = true;
    }
    if (f->fd >= 0 && f->size >= AUDIT_FILE_BYTES) file_next(f);
    if (f->fd < 0 && !file_open(f)) return 0;
    if (!has_space(f, lines.len)) {
        /* Now, because the server may stop before the pause ends. */
        if (!f->fails)
            (void) write_missing(
                f, "later lines may be lost, because the disk is nearly full");
        errno = ENOSPC;
        return 0;
    }
    if (f->has_gap) {
        f->has_gap = !write_missing(f, "earlier lines were lost, because another program "
                                       "removed or truncated this file");
    }
    while (done < lines.len) {
        const ssize_t wrote = write(f->fd, lines.ptr + done, lines.len - done);

        if (wrote < 0 && errno == EINTR) continue;
        if (wrote <= 0) break;
        done += (size_t) wrote;
        f->size += (uint64_t) wrote;
    }
    f->scarce_bytes += done;
    return done;
}

static void *run(void *arg)
{
    struct audit_files *f = arg;
    struct buf lines = { 0 };

    pthread_mutex_lock(&f->lock);
    while (!f->ends || (f->waiting.len > 0 && !f->fails)) {
        if (f->waiting.len == 0) {
            pthread_cond_wait(&f->filled, &f->lock);
            continue;
        }
        const struct buf taken = f->waiting;

        f->waiting = lines;
        f->is_writing = true;
        pthread_mutex_unlock(&f->lock);
        lines = taken;
        const size_t done = write_some(f, buf_bytes(&lines));

        if (done < lines.len && !f->fails) { /* only this thread changes `fails` */
            log_line(LOG_ERROR, "audit",
                     "msg=\"cannot write the audit log; retrying every second\" "
                     "folder=\"%s\" why=\"%s\"",
                     f->folder, strerror(errno));
        }
        buf_drop(&lines, done);
        pthread_mutex_lock(&f->lock);
        f->is_writing = false;
        f->fails = lines.len > 0;
        if (f->fails) { /* unwritten lines go before the lines that arrived meanwhile */
            const struct timespec again = os_after_ms(CLOCK_REALTIME, RETRY_S * 1000);

            buf_put_bytes_raw(&lines, buf_bytes(&f->waiting));
            buf_clear(&f->waiting);
            const struct buf rest = lines;

            lines = f->waiting;
            f->waiting = rest;
            if (!f->ends) (void) pthread_cond_timedwait(&f->filled, &f->lock, &again);
        }
        pthread_cond_broadcast(&f->written);
    }
    pthread_mutex_unlock(&f->lock);
    buf_fini(&lines);
    return NULL;
}

/* --- opening --- */

static uint64_t newest_of(const char *folder)
{
    DIR *files = opendir(folder);
    uint64_t newest = 1;

    for (struct dirent *at; files != NULL && (at = readdir(files)) != NULL;) {
        const uint64_t number = strtoull(at->d_name, NULL, 10);

        if (number > newest) newest = number;
    }
    if (files != NULL) closedir(files);
    return newest;
}

/* Returns the last zxid in audit file `number`, or 0. Ignores an incomplete last line, and ends
 * that line with a newline. */
static uint64_t last_zxid(const struct audit_files *f, uint64_t number)
{
    char path[FOLDER_MAX + 32], tail[TAIL_BYTES + 1];
    uint64_t zxid = 0;

    path_of(f, number, path);
    const int fd = open(path, O_RDWR | O_APPEND | O_CLOEXEC);

    if (fd < 0) return 0;
    const off_t end = lseek(fd, 0, SEEK_END);
    const off_t from = end > TAIL_BYTES ? end - TAIL_BYTES : 0;
    const ssize_t got = pread(fd, tail, TAIL_BYTES, from);

    if (got > 0) {
        tail[got] = '\0';
        if (tail[got - 1] != '\n' && write(fd, "\n", 1) != 1) zxid = 0;
        for (char *line = tail, *next; (next = strchr(line, '\n')) != NULL;
             line = next + 1) {
            *next = '\0';
            line[strcspn(line, "\"")] = '\0'; /* a user's text may look like a field */
            const char *at = strstr(line, " zxid=");

            if (at != NULL && (line > tail || from == 0)) zxid = strtoull(at + 6, NULL, 10);
        }
    }
    (void) close(fd);
    return zxid;
}

static void thread_start(struct audit_files *f)
{
    sigset_t all, before;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* the new thread blocks all signals */
    CHECK(pthread_create(&f->thread, NULL, run, f) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

struct audit_files *audit_files_open(const char *data, uint64_t *zxid)
{
    struct audit_files *f = mem_zalloc(sizeof *f);
    const int len = snprintf(f->folder, sizeof f->folder, "%s/audit", data);

    *zxid = 0;
    if (len >= (int) sizeof f->folder || (mkdir(f->folder, 0700) != 0 && errno != EEXIST)) {
        log_line(LOG_ERROR, "audit",
                 "msg=\"cannot write the audit log\" folder=\"%s\" why=\"%s\"", f->folder,
                 strerror(errno));
        free(f);
        return NULL;
    }
    f->fd = -1;
    f->number = newest_of(f->folder);
    *zxid = last_zxid(f, f->number);
    if (*zxid == 0) *zxid = last_zxid(f, f->number - 1);
    CHECK(pthread_mutex_init(&f->lock, NULL) == 0);
    CHECK(pthread_cond_init(&f->filled, NULL) == 0);
    CHECK(pthread_cond_init(&f->written, NULL) == 0);
    thread_start(f);
    return f;
}

void audit_files_close(struct audit_files *f)
{
    if (f == NULL) return;
    const struct timespec end = os_after_ms(CLOCK_REALTIME, CLOSE_MS);

    pthread_mutex_lock(&f->lock);
    while ((f->waiting.len > 0 || f->is_writing) && !f->fails &&
           pthread_cond_timedwait(&f->written, &f->lock, &end) == 0) {
        continue;
    }
    f->ends = true;
    pthread_cond_signal(&f->filled);
    pthread_mutex_unlock(&f->lock);
    pthread_join(f->thread, NULL);
    if (f->fd >= 0) (void) close(f->fd);
    pthread_cond_destroy(&f->filled);
    pthread_cond_destroy(&f->written);
    pthread_mutex_destroy(&f->lock);
    buf_fini(&f->waiting);
    free(f);
}

/* --- lines --- */

void audit_files_note_disk(struct audit_files *f, bool is_full)
{
    atomic_store(&f->is_disk_full, is_full);
}

bool audit_files_have_room(struct audit_files *f)
{
    pthread_mutex_lock(&f->lock);
    const bool room = f->waiting.len < AUDIT_WAITING_BYTES && !f->fails;

    pthread_mutex_unlock(&f->lock);
    return room;
}

void audit_files_put(struct audit_files *f, struct bytes lines)
{
    pthread_mutex_lock(&f->lock);
    buf_put_bytes_raw(&f->waiting, lines);
    pthread_cond_signal(&f->filled);
    pthread_mutex_unlock(&f->lock);
}
