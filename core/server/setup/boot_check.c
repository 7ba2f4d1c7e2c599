#include "core/server/setup/boot_check.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/hash.h"
#include "core/base/host_paths.h"
#include "core/base/os_file.h"
#include "core/base/setting.h"
#include "core/base/text.h"
#include "core/health/revisions.h"
#include "core/server/setup/boot_mounts.h"
#include "core/tls/keys.h"

enum {
    RETRY_S = 10,    /* after an error, whose cause may be outside the watched files */
    RECHECK_S = 600, /* a certificate expires without a change to its file */
    TEXT_BYTES_MAX = 1 << 20,
    REVISION_BYTES_MAX = 256,
    EXIT_INVALID = 2,
};

static struct {
    char program[PATH_MAX], file[CONFIG_PATH_MAX], tls[CONFIG_PATH_MAX];
    char sasl_users[CONFIG_PATH_MAX], data[CONFIG_PATH_MAX];
    char **words;                       /* NULL: no thread runs */
    uint64_t files_hash, settings_hash; /* at the start */
    pthread_t thread;
    pthread_mutex_t mutex; /* protects the members below */
    pthread_cond_t stopped;
    bool stops;
    uint32_t faults;
    char error[FACTS_TEXT_MAX];
    char revision[REVISION_BYTES_MAX];
} check = { .mutex = PTHREAD_MUTEX_INITIALIZER, .stopped = PTHREAD_COND_INITIALIZER };

/* --- the files --- */

static uint64_t hash_metadata(const char *path, uint64_t seed)
{
    struct stat s = { 0 };

    (void) stat(path, &s);
    const uint64_t values[] = { s.st_ino, (uint64_t) s.st_size, (uint64_t) s.st_ctim.tv_sec,
                                (uint64_t) s.st_ctim.tv_nsec };

    return hash_bytes(bytes_of(values, sizeof values), seed);
}

static uint64_t hash_files(void)
{
    uint64_t hash = hash_metadata(check.file, hash_metadata(check.program, 0));
    char path[TLS_PATH_MAX];

    for (const char *files = check.tls; tls_file_next(&files, path);)
        hash = hash_metadata(path, hash);
    return hash_metadata(check.sasl_users, hash);
}

/* Ignores comments and the order of the lines. */
static uint64_t hash_settings(void)
{
    const int fd = open(check.file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct buf text = { 0 };
    struct setting s;
    uint64_t sum = 0;

    if (fd < 0) return 0;
    (void) os_read_all(fd, &text, TEXT_BYTES_MAX);
    close(fd);
    for (struct bytes rest = buf_bytes(&text); rest.len > 0;) {
        if (setting_read(text_line(&rest), &s) == NULL && s.value.ptr != NULL)
            sum += hash_bytes(s.value, hash_bytes(bytes_str(s.key), 0));
    }
    buf_fini(&text);
    return sum;
}

/* --- the configuration --- */

static void take_first_error(struct bytes output, char error[FACTS_TEXT_MAX])
{
    const struct bytes prefix = BYTES_LIT("tidelockd: ");

    snprintf(error, FACTS_TEXT_MAX, "the configuration is invalid");
    while (output.len > 0) {
        const struct bytes line = text_line(&output);

        if (!bytes_begin_with(line, prefix) ||
            bytes_begin_with(line, BYTES_LIT("tidelockd: warning: ")))
            continue;
        snprintf(error, FACTS_TEXT_MAX, "%.*s", (int) (line.len - prefix.len),
                 (const char *) line.ptr + prefix.len);
        return;
    }
}

static int spawn_check(int output, pid_t *pid)
{
    posix_spawn_file_actions_t actions;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
    const int code = posix_spawn(pid, check.program, &actions, NULL, check.words, environ);

    posix_spawn_file_actions_destroy(&actions);
    return code;
}

/* Returns false, and leaves `error` alone, if the process lacks the resources for the check. */
static bool check_configuration(char error[FACTS_TEXT_MAX])
{
    struct buf output = { 0 };
    int ends[2], status = 0;
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0) return false;
    const int code = spawn_check(ends[1], &pid);
    const bool is_unusable = code == ENOENT || code == EACCES || code == ENOEXEC;

    close(ends[1]);
    (void) os_read_all(ends[0], &output, TEXT_BYTES_MAX);
    close(ends[0]);
    if (is_unusable) {
        snprintf(error, FACTS_TEXT_MAX, "%.120s cannot be run", check.program);
    } else if (code == 0 && waitpid(pid, &status, 0) == pid) {
        error[0] = '\0';
        if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_INVALID)
            take_first_error(buf_bytes(&output), error);
    }
    buf_fini(&output);
    return code == 0 || is_unusable;
}

/* --- the units --- */

/* stat() follows the link, so a unit whose file is gone does not count. */
static bool is_wanted(const char *pattern)
{
    struct stat s;
    glob_t links;
    bool found = false;

    if (glob(pattern, 0, NULL, &links) != 0) return false;
    for (size_t i = 0; i < links.gl_pathc; i++) found |= stat(links.gl_pathv[i], &s) == 0;
    globfree(&links);
    return found;
}

static bool is_masked(const char *path)
{
    struct stat s;

    return stat(path, &s) == 0 && s.st_size == 0;
}

static uint32_t check_host(void)
{
    if (strcmp(check.file, HOST_CONFIG) != 0) return 0;
    uint32_t faults = access(HOST_UNFINISHED, F_OK) == 0 ? BOOT_INSTALL_UNFINISHED : 0;

    if (access(HOST_SYSTEMD, F_OK) != 0) return faults;
    if (!is_wanted(HOST_UNITS "/*.wants/tidelock*.service") ||
        is_masked(HOST_UNITS "/tidelockd.service"))
        faults |= BOOT_SERVER_DISABLED;
    if (boot_mounts_lack(check.data)) faults |= BOOT_MOUNT_MISSING;
    /* A host that `deploy` did not install may have another scheduler. */
    if (access(HOST_SERVER_DROPIN, F_OK) == 0 &&
        (!is_wanted(HOST_UNITS "/*.wants/tidelock-backup.timer") ||
         is_masked(HOST_UNITS "/tidelock-backup.timer") ||
         is_masked(HOST_UNITS "/tidelock-backup.service")))
        faults |= BOOT_TIMER_DISABLED;
    return faults;
}

static void read_revision(char word[REVISION_BYTES_MAX])
{
    const int fd = strcmp(check.file, HOST_CONFIG) == 0
                       ? open(HOST_REVISION, O_RDONLY | O_CLOEXEC)
                       : -1;
    const ssize_t len = fd < 0 ? 0 : read(fd, word, REVISION_BYTES_MAX - 1);

    word[len > 0 ? len : 0] = '\0';
    if (fd >= 0) close(fd);
}

/* --- the thread --- */

/* Then waits for a second. Returns false if the thread must end. */
static bool publish(uint32_t faults, const char error[FACTS_TEXT_MAX])
{
    char revision[REVISION_BYTES_MAX];
    struct timespec until;

    read_revision(revision);
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    pthread_mutex_lock(&check.mutex);
    check.faults = faults;
    strcpy(check.revision, revision);
    memcpy(check.error, error, sizeof check.error);
    if (!check.stops)
        pthread_cond_clockwait(&check.stopped, &check.mutex, CLOCK_MONOTONIC, &until);
    const bool goes_on = !check.stops;

    pthread_mutex_unlock(&check.mutex);
    return goes_on;
}

static void *run(void *unused)
{
    char error[FACTS_TEXT_MAX] = "";
    uint64_t checked = check.files_hash;
    uint32_t changed = 0;

    for (int due_s = RECHECK_S; publish(changed | check_host(), error); due_s--) {
        const uint64_t hash = hash_files();

        if (hash == checked && due_s > 0) continue;
        checked = hash;
        changed = hash_settings() == check.settings_hash ? 0 : BOOT_CONFIG_CHANGED;
        due_s = check_configuration(error) && error[0] == '\0' ? RECHECK_S : RETRY_S;
    }
    return unused;
}

/* A pipe or a descriptor cannot be read a second time. */
static bool has_files(const struct config *c)
{
    struct stat s;

    if (c->file[0] == '\0') return c->tls[0] != '\0';
    return stat(c->file, &s) == 0 && S_ISREG(s.st_mode) &&
           strncmp(c->file, "/dev/", 5) != 0;
}

void boot_check_start(const struct config *c, int argc, char **argv)
{
    sigset_t all, before;

    if (config_is_for_development(c) || !has_files(c) ||
        readlink("/proc/self/exe", check.program, sizeof check.program - 1) <= 0)
        return;
    memcpy(check.file, c->file, sizeof check.file);
    memcpy(check.data, c->data, sizeof check.data);
    memcpy(check.tls, c->tls, sizeof check.tls);
    memcpy(check.sasl_users, c->zookeeper_sasl_users, sizeof check.sasl_users);
    check.files_hash = hash_files();
    check.settings_hash = hash_settings();
    check.words = mem_zalloc(((size_t) argc + 2) * sizeof *check.words);
    memcpy(check.words, argv, (size_t) argc * sizeof *argv);
    check.words[argc] = "--check-config";
    sigfillset(&all); /* signals are for the server's own threads */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&check.thread, NULL, run, NULL) != 0) {
        snprintf(check.error, sizeof check.error, "no thread could be started to check it");
        free(check.words);
        check.words = NULL;
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void boot_check_stop(void)
{
    if (check.words == NULL) return;
    pthread_mutex_lock(&check.mutex);
    check.stops = true;
    pthread_cond_signal(&check.stopped);
    pthread_mutex_unlock(&check.mutex);
    pthread_join(check.thread, NULL);
    free(check.words);
    check.words = NULL;
}

void boot_check_read(struct server_facts *f, struct bytes revisions)
{
    pthread_mutex_lock(&check.mutex);
    f->boot_faults = check.faults;
    f->bundle_outdated = revision_is_outdated(bytes_str(check.revision), revisions);
    memcpy(f->start_error, check.error, sizeof f->start_error);
    pthread_mutex_unlock(&check.mutex);
}
