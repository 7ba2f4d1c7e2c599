#include "cli/backup/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/backup/writer.h"
#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"

enum { POLL_MS = 10, EXIT_CANNOT_RUN = 127 };

/* Without pipefail, `encrypt | upload` would succeed with an empty upload. Some versions of
 * dash lack that option, so bash is preferred. */
static _Noreturn void run_shell(const struct passwd *account, const char *command,
                                const char *path, int input, int output)
{
    struct buf script = { 0 };

    setsid();
    if (account != NULL &&
        (setenv("HOME", account->pw_dir, 1) != 0 || setgroups(0, NULL) != 0 ||
         setgid(account->pw_gid) != 0 || setuid(account->pw_uid) != 0))
        _exit(EXIT_CANNOT_RUN);
    signal(SIGPIPE, SIG_DFL);
    setenv("TIDELOCK_BACKUP", path, 1);
    setenv("TIDELOCK_BACKUP_NAME", strrchr(path, '/') + 1, 1);
    if (dup2(input, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0)
        _exit(EXIT_CANNOT_RUN);
    execlp("bash", "bash", "-o", "pipefail", "-c", command, (char *) NULL);
    buf_printf(&script, "(set -o pipefail) 2>/dev/null && set -o pipefail\n%s%c", command,
               0);
    execl("/bin/sh", "sh", "-c", (const char *) script.ptr, (char *) NULL);
    perror("/bin/sh");
    _exit(EXIT_CANNOT_RUN);
}

/* Returns false if the command was killed. */
static bool await(pid_t pid, uint64_t until_ms, struct remote *lock, int *result)
{
    struct pollfd fd = { .fd = -1 };

    while (waitpid(pid, result, WNOHANG) == 0) {
        (void) interrupt_poll(&fd, 0, POLL_MS);
        if (interrupt_came() != 0 || clock_now_ms() >= until_ms) {
            kill(pid, SIGKILL); /* it may not have its own process group yet */
            kill(-pid, SIGKILL);
            while (waitpid(pid, result, 0) < 0 && errno == EINTR) continue;
            return false;
        }
        if (lock != NULL) remote_poll(lock, &fd, 1, 0);
    }
    return true;
}

/* `kind` is NULL for an upload that the backup depends on. */
static int report_failure(const struct options *o, const char *kind, const char *path,
                          bool finished, int result)
{
    char how[64] = "did not finish within the time of --every";

    if (interrupt_came() != 0) return CLI_FAILED;
    if (finished && WIFEXITED(result))
        snprintf(how, sizeof how, "exited with status %d", WEXITSTATUS(result));
    else if (finished)
        snprintf(how, sizeof how, "was killed by signal %d", WTERMSIG(result));
    if (kind == NULL) {
        report_note(o->command,
                    "the backup failed: the upload command %s. The local copy is %s", how,
                    path);
    } else {
        report_note(o->command, "the `%s` command %s, for %s", kind, how, path);
    }
    return CLI_FAILED;
}

static int run(const struct offsite_run *t, const char *kind, const char *command,
               const char *path, const char *input_path, int output)
{
    if (interrupt_came() != 0) return CLI_FAILED;
    const int input = open(input_path, O_RDONLY | O_CLOEXEC);
    int result = -1;

    if (input < 0) return backup_report_error(t->o, input_path, "open it");
    interrupt_catch();
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, the exit status is lost */
    const pid_t pid = fork();

    if (pid == 0) run_shell(t->account, command, path, input, output);
    const int status = pid < 0 ? backup_report_error(t->o, path, "start the command") : 0;

    close(input);
    if (status != 0) return status;
    const bool finished = await(pid, t->until_ms, t->lock, &result);

    return finished && result == 0 ? 0 : report_failure(t->o, kind, path, finished, result);
}

struct offsite_run offsite_run_begin(const struct options *o, struct remote *lock)
{
    return (struct offsite_run){
        o, lock, clock_now_ms() + options_number(o, FLAG_BACKUP_EVERY, INT64_MAX), NULL
    };
}

int offsite_run_upload(const struct offsite_run *t, const char *command, const char *path)
{
    return run(t, NULL, command, path, path, STDERR_FILENO);
}

int offsite_run_overwrite(const struct offsite_run *t, const char *command,
                          const char *path)
{
    return run(t, "upload", command, path, path, STDERR_FILENO);
}

int offsite_run_to_file(const struct offsite_run *t, const char *kind, const char *command,
                        const char *path, int output)
{
    return run(t, kind, command, path, "/dev/null", output);
}
