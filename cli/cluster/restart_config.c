#include "cli/cluster/restart_config.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/os_file.h"

#define PROGRAM "tidelockd"
#define CONFIG  "/etc/tidelock/tidelockd.conf"

enum { WORDS_MAX = 256, TEXT_BYTES_MAX = 64 << 10, EXIT_INVALID = 2, EXIT_NOT_RUN = 127 };

struct config_probe {
    struct buf text; /* the words point into it */
    char *words[WORDS_MAX];
    char directory[40]; /* "": the current one */
};

static bool is_server(const char *path)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash == NULL ? path : slash + 1, PROGRAM) == 0;
}

/* Reads the command line of the server process. Only root and the server's own account may
 * check it, because other accounts cannot read the server's files. */
static bool read_arguments(uint32_t pid, struct config_probe *c)
{
    char path[40];
    struct stat s;
    size_t count = 0;

    snprintf(path, sizeof path, "/proc/%u/cmdline", (unsigned) pid);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool read = fd >= 0 && fstat(fd, &s) == 0 &&
                      (geteuid() == 0 || s.st_uid == geteuid()) &&
                      os_read_all(fd, &c->text, TEXT_BYTES_MAX);

    if (fd >= 0) close(fd);
    if (!read || c->text.len == 0 || c->text.ptr[c->text.len - 1] != '\0') return false;
    for (size_t at = 0; at < c->text.len; at += strlen(c->words[count++]) + 1) {
        if (count == WORDS_MAX - 2) return false;
        c->words[count] = (char *) c->text.ptr + at;
    }
    c->words[count] = "--check-config";
    snprintf(c->directory, sizeof c->directory, "/proc/%u/cwd", (unsigned) pid);
    return count > 1 && is_server(c->words[0]);
}

/* The restart will run the installed program, which may be newer than the running one. */
_Noreturn static void run(const struct config_probe *c, int output)
{
    char path[PATH_MAX + sizeof PROGRAM] = "";
    const ssize_t len = readlink("/proc/self/exe", path, PATH_MAX);
    char *slash = len > 0 ? strrchr(path, '/') : NULL;

    if (c->directory[0] != '\0' && chdir(c->directory) != 0) _exit(EXIT_NOT_RUN);
    if (dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0)
        _exit(EXIT_NOT_RUN);
    if (slash != NULL) {
        strcpy(slash + 1, PROGRAM);
        execv(path, c->words);
    }
    execvp(PROGRAM, c->words);
    _exit(EXIT_NOT_RUN);
}

static bool passes(const struct config_probe *c)
{
    struct buf output = { 0 };
    int ends[2], status = 0;

    if (pipe2(ends, O_CLOEXEC) != 0) return true;
    const pid_t child = fork();

    if (child == 0) run(c, ends[1]);
    close(ends[1]);
    (void) os_read_all(ends[0], &output, TEXT_BYTES_MAX);
    close(ends[0]);
    const bool rejected = child > 0 && waitpid(child, &status, 0) == child &&
                          WIFEXITED(status) && WEXITSTATUS(status) == EXIT_INVALID;

    if (rejected) (void) os_write_all(STDERR_FILENO, buf_bytes(&output));
    buf_fini(&output);
    return !rejected;
}

bool restart_config_is_usable(uint32_t pid, bool by_systemd)
{
    static const struct config_probe packaged = { .words = { PROGRAM, "--check-config",
                                                             CONFIG } };
    struct config_probe own = { 0 };
    bool usable = true;

    if (pid != 0 && read_arguments(pid, &own)) usable = passes(&own);
    else if (by_systemd && geteuid() == 0 && access(CONFIG, R_OK) == 0)
        usable = passes(&packaged);
    buf_fini(&own.text);
    return usable;
}
