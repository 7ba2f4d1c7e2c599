/* shell.c -- `tidelock shell`: runs commands without the word "tidelock", relative to a
 * current node.
 *
 * Each command runs in its own process, so it can be interrupted and behaves exactly as
 * it does outside the shell. This file keeps what outlives a command: the current node,
 * the history and the Lua state. */
#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/commands.h"
#include "cli/shell/editor.h"
#include "cli/shell/lua_eval.h"
#include "cli/shell/path.h"
#include "cli/shell/run.h"
#include "cli/common/tokenize.h"
#include "core/base/escape.h"
#include "core/base/os_input.h"
#include "core/base/text.h"

enum {
    STATEMENT_BYTES_MAX = 8 << 20
}; /* fits the largest node value, even fully escaped */

struct shell {
    const struct options *o;
    char folder[SHELL_PATH_MAX];
    struct lua_State *lua;
    struct buf text; /* an incomplete Lua statement, or empty */
    bool in_lua;     /* lines are Lua until the end of input */
    bool ends;
    int status;      /* the exit status of the last command */
    int exit_status; /* the argument of `exit` */
};

static const struct {
    const char *name, *help;
} builtins[] = {
    { "cd", "change the current node, which is the base for relative paths" },
    { "pwd", "print the current node" },
    { "lua", "run a line of Lua; without an argument, switch to Lua mode" },
    { "help", "list the commands, or describe one command" },
    { "exit", "exit the shell (or press Ctrl-D)" },
};
enum { BUILTINS = sizeof builtins / sizeof builtins[0] };

/* --- built-in commands --- */

static int change_folder(struct shell *s, const char *word)
{
    char path[SHELL_PATH_MAX];
    struct options o = *s->o;
    struct buf none = { 0 };
    struct ask a;
    int status;

    if (!shell_path(s->folder, bytes_str(word), path)) {
        return report_usage("cd", "the path is too long");
    }
    o.command = "cd";
    o.words[0] = path;
    o.words_count = 1;
    ask_init_with(&a, &o, METHOD_STAT, false, bytes_str(path));
    status = ask_run(&a, NULL, NULL, &none);
    ask_fini(&a);
    if (status == CLI_OK) strcpy(s->folder, path);
    return status;
}

static int help(struct shell *s, char **words, size_t count)
{
    const int status = shell_run(s->o, s->folder, words, count);

    if (count > 1) return status;
    printf("\nin this shell:\n");
    for (size_t i = 0; i < BUILTINS; i++) {
        printf("  %-16s %s\n", builtins[i].name, builtins[i].help);
    }
    fflush(stdout);
    return status;
}

static int print_folder(const struct shell *s)
{
    char line[SHELL_PATH_MAX + 1];

    snprintf(line, sizeof line, "%s\n", s->folder);
    return report_write_text("pwd", s->o->json, bytes_str(s->o->json ? s->folder : line));
}

static int leave_with(struct shell *s, char **words, size_t count)
{
    uint64_t status = CLI_OK;

    if (count > 2 || (count == 2 && !options_read_number(words[1], 0, 255, &status))) {
        return report_usage(words[0], "pass one exit status from 0 to 255, or no argument");
    }
    s->ends = true;
    s->exit_status = (int) status;
    return CLI_OK;
}

/* Returns false if the command is not built into the shell. */
static bool run_builtin(struct shell *s, char **words, size_t count)
{
    if (strcmp(words[0], "cd") == 0) {
        s->status = count > 2 ? report_usage("cd",
                                             "expected one path but got %zu; quote a path "
                                             "that contains spaces: 'a b'",
                                             count - 1)
                              : change_folder(s, count == 2 ? words[1] : "/");
    } else if (strcmp(words[0], "pwd") == 0) {
        s->status = count > 1 ? report_usage("pwd", "this command takes no arguments")
                              : print_folder(s);
    } else if (strcmp(words[0], "exit") == 0 || strcmp(words[0], "quit") == 0) {
        s->status = leave_with(s, words, count);
    } else if (strcmp(words[0], "help") == 0) {
        s->status = help(s, words, count);
    } else if (strcmp(words[0], "shell") == 0) {
        s->status = report_usage("shell", "you are already in the tidelock shell");
    } else {
        return false;
    }
    return true;
}

/* --- lines --- */

static void run_lua(struct shell *s, const char *line)
{
    bool failed;

    buf_put_text(&s->text, line);
    buf_put_u8(&s->text, '\0');
    if (shell_lua_run(&s->lua, s->o, (const char *) s->text.ptr, &failed)) {
        s->status = failed ? CLI_FAILED : CLI_OK;
        buf_clear(&s->text);
    } else {
        s->text.ptr[s->text.len - 1] = '\n';
    }
}

/* Returns the text after the word "lua", or NULL. It is not split, because Lua has its own
 * quoting. */
static const char *lua_of(const char *line)
{
    line += strspn(line, " \t");
    if (strncmp(line, "lua", 3) != 0 || strchr(" \t", line[3]) == NULL) return NULL;
    return line + 3 + strspn(line + 3, " \t");
}

static void run_line(struct shell *s, const char *line)
{
    const char *lua = s->in_lua || s->text.len > 0 ? line : lua_of(line);
    struct shell_words w;

    if (lua != NULL && lua != line && *lua == '\0') {
        s->in_lua = true;
        return;
    }
    if (lua != NULL) {
        run_lua(s, lua);
        return;
    }
    if (shell_is_comment(bytes_str(line))) return;
    const char *why = shell_words_split(&w, line);

    if (why != NULL) {
        s->status = report_usage("shell", "cannot parse the line: %s", why);
    } else if (w.count > 0 && !run_builtin(s, w.at, w.count)) {
        s->status = shell_run(s->o, s->folder, w.at, w.count);
    }
    shell_words_free(&w);
}

/* --- in a terminal --- */

static void complete(void *ctx, const char *line, struct complete *c, size_t *start)
{
    struct shell *s = ctx;
    char *words[SHELL_WORDS_MAX + 2], empty[] = "", ls[] = "ls";
    struct shell_words w;
    size_t n = 0;

    if (s->in_lua || s->text.len > 0 || lua_of(line) != NULL) return;
    (void) shell_words_split(&w, line);
    for (size_t i = 0; i < w.count; i++) words[n++] = w.at[i];
    if (!w.goes_on) words[n++] = empty;
    words[n] = NULL;
    if (n == 2 && strcmp(words[0], "cd") == 0) words[0] = ls;
    *start = w.goes_on ? w.last : strlen(line);
    c->table = s->o->table;
    c->folder = s->folder;
    c->o = s->o;
    complete_line(c, words);
    for (size_t i = 0; i < BUILTINS && n == 1; i++) {
        complete_add(c, bytes_str(words[0]), bytes_str(builtins[i].name), builtins[i].help);
    }
    shell_words_free(&w);
}

/* Returns NULL if there is no history file, or the user has disabled it. */
static char *history_file(void)
{
    const char *named = getenv("TIDELOCK_HISTORY"), *home = getenv("HOME");
    struct buf path = { 0 };

    if (named != NULL) return named[0] == '\0' ? NULL : strdup(named);
    if (home == NULL || home[0] == '\0') return NULL;
    buf_printf(&path, "%s/.tidelock_history", home);
    buf_put_u8(&path, '\0');
    return (char *) path.ptr;
}

static void put_prompt(const struct shell *s, struct buf *prompt)
{
    buf_clear(prompt);
    if (s->text.len > 0) {
        buf_put_text(prompt, "  >> ");
    } else {
        escape_put(prompt, bytes_str(s->in_lua ? "lua" : s->folder));
        buf_put_text(prompt, "> ");
    }
    buf_put_u8(prompt, '\0');
}

/* Handles ^C and ^D. Both discard an unfinished Lua statement. If there is none, ^D leaves Lua
 * mode, or exits the shell when not in Lua mode. */
static void leave(struct shell *s, enum shell_read read)
{
    const bool inside = s->in_lua || s->text.len > 0;

    if (s->text.len > 0) {
        buf_clear(&s->text);
    } else if (read == SHELL_END) {
        s->in_lua = false;
    }
    if (read != SHELL_END) return;
    putchar('\n');
    s->ends = !inside;
}

/* In the C locale, libedit drops every character that is not ASCII. */
static void choose_locale(void)
{
    setlocale(LC_CTYPE, "");
    if (strcmp(nl_langinfo(CODESET), "ANSI_X3.4-1968") == 0) setlocale(LC_CTYPE, "C.UTF-8");
}

static int talk(struct shell *s)
{
    char *file = history_file();
    struct buf prompt = { 0 };
    struct shell_edit *e;
    const char *line;

    choose_locale();
    e = shell_edit_open(file, complete, s);
    if (e == NULL) {
        free(file);
        report_note("shell",
                    "this terminal is not supported; check the TERM environment variable");
        return CLI_FAILED;
    }
    while (!s->ends) {
        put_prompt(s, &prompt);
        const enum shell_read read = shell_edit_read(e, (const char *) prompt.ptr, &line);

        if (read == SHELL_LINE) run_line(s, line);
        else leave(s, read);
    }
    shell_edit_close(e);
    buf_fini(&prompt);
    free(file);
    return s->exit_status;
}

/* --- a script --- */

static int report_input(const struct os_input *in)
{
    if (in->status == OS_INPUT_FAILED) {
        report_note("shell", "standard input: %s", strerror(in->error));
        return CLI_FAILED;
    }
    if (in->status == OS_INPUT_NOT_TEXT) {
        return report_usage(
            "shell", "the script contains a NUL byte and may be UTF-16: save it as UTF-8");
    }
    return report_usage("shell",
                        "a line or Lua statement of the script is longer than %d bytes",
                        STATEMENT_BYTES_MAX);
}

/* Stops at the first failure, because later commands usually depend on earlier ones. After a
 * failed `cd`, they would change the wrong nodes. */
static int run_lines(struct shell *s, struct os_input *in)
{
    struct buf line = { 0 };
    unsigned long long number = 0;

    while (!s->ends && s->status == CLI_OK &&
           os_input_line(in, &line, STATEMENT_BYTES_MAX - s->text.len)) {
        number++;
        line.ptr[strcspn((char *) line.ptr, "\n")] = '\0';
        run_line(s, (const char *) text_without_bom(buf_bytes(&line)).ptr);
        if (s->text.len >= STATEMENT_BYTES_MAX) in->status = OS_INPUT_LINE_TOO_LONG;
    }
    buf_fini(&line);
    if (s->status != CLI_OK) {
        report_note("shell", "the script was stopped because line %llu failed", number);
        return s->status;
    }
    if (in->status != OS_INPUT_OK && in->status != OS_INPUT_END) return report_input(in);
    if (s->text.len == 0) return s->exit_status;
    return report_usage("lua", "the input ends in the middle of a statement");
}

/* Moves the script from standard input to a private descriptor, so that commands cannot
 * consume part of the script. The script may have any size, because each statement is
 * discarded after it has run. */
static int run_script(struct shell *s)
{
    const int fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    struct os_input in = { .file = fd < 0 ? NULL : fdopen(fd, "r"),
                           .bytes_max = UINT64_MAX };
    int status = CLI_FAILED;

    if (in.file == NULL || freopen("/dev/null", "r", stdin) == NULL) {
        report_note("shell", "standard input: %s", strerror(errno));
    } else {
        status = run_lines(s, &in);
    }
    if (in.file != NULL) fclose(in.file);
    return status;
}

int command_shell(const struct options *o)
{
    struct shell s = { .o = o, .folder = "/" };

    const int status = isatty(STDIN_FILENO) ? talk(&s) : run_script(&s);

    shell_lua_close(s.lua);
    buf_fini(&s.text);
    return status;
}
