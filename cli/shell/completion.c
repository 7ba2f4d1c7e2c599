/* completion.c -- `tidelock completion`: prints a shell's completion script, and answers
 * that script's queries.
 *
 * The scripts contain no knowledge of the commands. Given the words of a line after
 * "--", this command prints the completion mode (words, goes-on, files or programs). It
 * then prints one line per candidate: the word, a tab and a description. */
#include <fcntl.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/shell/complete.h"
#include "cli/common/report.h"
#include "cli/common/tokenize.h"
#include "lua/host/shipped.h"

extern const struct recipe_shipped COMPLETION_SHIPPED[]; /* the scripts in cli/shell */

static const char *const modes[] = { [COMPLETE_WORDS] = "words",
                                     [COMPLETE_GOES_ON] = "goes-on",
                                     [COMPLETE_FILES] = "files",
                                     [COMPLETE_PROGRAMS] = "programs" };

/* The user is typing a command line, so error messages must not be printed into it. */
static void be_silent(void)
{
    const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);

    if (nowhere < 0) return;
    dup2(nowhere, STDERR_FILENO);
    close(nowhere);
}

/* Bash passes the words as they were typed, including their quotes. */
static void unquote(char **words)
{
    for (; *words != NULL; words++) {
        struct shell_words w;

        (void) shell_words_split(&w, *words);      /* the last quote may still be open */
        if (w.count == 1) strcpy(*words, w.at[0]); /* unquoting never lengthens a word */
        shell_words_free(&w);
    }
}

static int answer(const struct options *o)
{
    struct complete c = { .table = o->table };
    struct buf text = { 0 };

    be_silent();
    if (strcmp(o->words[0], "bash") == 0) unquote(o->rest);
    complete_line(&c, o->rest);
    buf_printf(&text, "%s\n", modes[c.mode]);
    buf_put_bytes_raw(&text, buf_bytes(&c.words));
    const int status = report_print(o->command, &text);

    complete_fini(&c);
    return status;
}

int command_completion(const struct options *o)
{
    for (const struct recipe_shipped *s = COMPLETION_SHIPPED; s->name != NULL; s++) {
        if (strcmp(s->name, o->words[0]) != 0) continue;
        if (*o->rest != NULL) return answer(o);
        return report_write_text(o->command, o->json, bytes_of(s->source, s->len));
    }
    return report_usage(o->command, "the shell must be bash, zsh or fish, not '%s'",
                        o->words[0]);
}
