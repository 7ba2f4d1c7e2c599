#include "cli/common/program.h"

#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

const char *program_beside(const char *name)
{
    static char path[PATH_MAX];
    const ssize_t len = readlink("/proc/self/exe", path, sizeof path - strlen(name) - 1);

    path[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(path, '/');

    if (slash == NULL) return NULL;
    strcpy(slash + 1, name);
    return access(path, X_OK) == 0 ? path : NULL;
}

const char *program_of_server(void)
{
    const char *path = program_beside("tidelockd");

    return path != NULL ? path : "tidelockd";
}

int program_run(const char *const *words)
{
    posix_spawn_file_actions_t actions;
    int status = -1;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    const int error =
        posix_spawnp(&pid, words[0], &actions, NULL, (char *const *) words, environ);

    posix_spawn_file_actions_destroy(&actions);
    if (error != 0) return PROGRAM_MISSING;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
