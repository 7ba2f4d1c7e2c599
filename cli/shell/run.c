#include "cli/shell/run.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/shell/command_line.h"
#include "cli/common/report.h"
#include "cli/shell/path.h"
#include "cli/common/tokenize.h"
#include "core/base/check.h"

extern char **environ;

enum { GLOBALS_MAX = 16 };

static bool is_one_of(const char *word, const char *const *words)
{
    while (*words != NULL && strcmp(*words, word) != 0) words++;
    return *words != NULL;
}

/* Resolves a path argument against `folder`, or returns NULL to leave the word unchanged. A
 * trailing slash is kept for `create --sequential`. A path that is too long is passed on, so
 * that the command reports the limit. */
static char *absolute(const char *folder, const struct command_line_state *l,
                      const char *word)
{
    const struct command_line_word w = command_line_next(l, word);
    const char *path = word + w.front;
    const size_t len = strlen(path);
    char whole[SHELL_PATH_MAX];
    struct buf text = { 0 };

    if (w.kind != COMMAND_LINE_PATH || len == 0) return NULL;
    buf_put(&text, word, w.front);
    if (shell_path(folder, bytes_str(path), whole)) {
        buf_put_text(&text, whole);
    } else {
        buf_printf(&text, "/%s", path);
    }
    if (len > 1 && path[len - 1] == '/' && strcmp(l->command->name, "create") == 0) {
        buf_put_u8(&text, '/');
    }
    buf_put_u8(&text, '\0');
    return (char *) text.ptr;
}

/* Each argument of `txn` is itself a command. `check` and `absent` take the same arguments as
 * `delete`. */
static char *absolute_op(const struct options *o, const char *folder, const char *op)
{
    struct command_line_state l = line_of(o->table);
    struct buf text = { 0 };
    struct shell_words w;
    const bool good = shell_words_split(&w, op) == NULL;

    for (size_t i = 0; i < w.count; i++) {
        const bool asks = strcmp(w.at[i], "check") == 0 || strcmp(w.at[i], "absent") == 0;
        char *whole = absolute(folder, &l, w.at[i]);

        shell_words_quote(&text, bytes_str(whole != NULL ? whole : w.at[i]));
        buf_put_u8(&text, i + 1 < w.count ? ' ' : '\0');
        command_line_take(&l, i == 0 && asks ? "delete" : w.at[i]);
        free(whole);
    }
    shell_words_free(&w);
    if (good && text.len > 0) return (char *) text.ptr;
    buf_fini(&text);
    return NULL;
}

static int wait_for(pid_t pid)
{
    int status;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) return CLI_FAILED;
    }
    if (!WIFSIGNALED(status)) return WEXITSTATUS(status);
    /* Ends the line on which the terminal has echoed ^C. */
    if (WTERMSIG(status) == SIGINT) putchar('\n');
    return 128 + WTERMSIG(status);
}

/* The terminal sends ^C to the whole process group, but only the command should react. */
static int run(char **argv, const posix_spawn_file_actions_t *files)
{
    struct sigaction ignored = { .sa_handler = SIG_IGN }, before[2];
    posix_spawnattr_t how;
    sigset_t ours;
    pid_t pid;

    sigemptyset(&ours);
    sigaddset(&ours, SIGINT);
    sigaddset(&ours, SIGQUIT);
    sigaddset(&ours, SIGPIPE); /* SIGPIPE is reset too, because tidelock ignores it. */
    posix_spawnattr_init(&how);
    posix_spawnattr_setsigdefault(&how, &ours);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGDEF);
    sigaction(SIGINT, &ignored, &before[0]);
    sigaction(SIGQUIT, &ignored, &before[1]);
    const int code = posix_spawn(&pid, "/proc/self/exe", files, &how, argv, environ);
    const int status = code == 0 ? wait_for(pid) : CLI_FAILED;

    if (code != 0) report_note("shell", "%s: %s", argv[1], strerror(code));
    sigaction(SIGINT, &before[0], NULL);
    sigaction(SIGQUIT, &before[1], NULL);
    posix_spawnattr_destroy(&how);
    return status;
}

/* Runs a command. In a script, the command gets an unreadable standard input, so that `set
 * PATH -` fails instead of storing an empty value. Commands that start other programs keep
 * their standard input. */
static int run_with_input(char **argv, const struct command_line_state *l)
{
    const bool starts_programs =
        l->command != NULL && (l->command->takes_rest || (l->given & FLAG_BIT(EXEC)) != 0);
    posix_spawn_file_actions_t files;

    CHECK(posix_spawn_file_actions_init(&files) == 0);
    if (!starts_programs && !isatty(STDIN_FILENO)) {
        CHECK(posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_WRONLY,
                                               0) == 0);
    }
    const int status = run(argv, &files);

    posix_spawn_file_actions_destroy(&files);
    return status;
}

/* Passes on the shell's global flags, such as "--servers=...". */
static size_t put_globals(const struct options *o, char **argv)
{
    size_t count = 0;

    for (int i = 0; i < FLAG_COUNT; i++) {
        const struct options_flag_text f = options_flag((enum flag) i);
        struct buf word = { 0 };

        if ((GLOBAL_FLAGS & o->given & ((flag_bits) 1 << i)) == 0) continue;
        buf_printf(&word, "--%s%s%s", f.name, f.value == NULL ? "" : "=",
                   f.value == NULL ? "" : o->text[i]);
        buf_put_u8(&word, '\0');
        argv[count++] = (char *) word.ptr;
    }
    return count;
}

int shell_run(const struct options *o, const char *folder, char **words, size_t count)
{
    static const char *const looks[] = { "ls", "tree", "get", "stat", "watch", NULL };
    char **argv = mem_zalloc((count + GLOBALS_MAX + 3) * sizeof *argv);
    char **owned = mem_zalloc((count + GLOBALS_MAX) * sizeof *owned);
    const size_t globals = put_globals(o, owned);
    struct command_line_state l = line_of(o->table);
    size_t n = 0;

    argv[n++] = "tidelock";
    for (size_t i = 0; i < globals; i++) argv[n++] = owned[i];
    for (size_t i = 0; i < count; i++) {
        const bool op = l.command != NULL && strcmp(l.command->name, "txn") == 0 &&
                        command_line_next(&l, words[i]).kind == COMMAND_LINE_OTHER;
        char *word = op ? absolute_op(o, folder, words[i]) : absolute(folder, &l, words[i]);

        owned[globals + i] = word;
        argv[n++] = word != NULL ? word : words[i];
        command_line_take(&l, words[i]);
    }
    if (l.command != NULL && l.position == 0 && l.flag < 0 &&
        is_one_of(l.command->name, looks) && (l.given & FLAG_BIT(HELP)) == 0) {
        argv[n++] = (char *) (uintptr_t) folder; /* never modified */
    }
    const int status = run_with_input(argv, &l);

    for (size_t i = 0; i < globals + count; i++) free(owned[i]);
    free(owned);
    free(argv);
    return status;
}
