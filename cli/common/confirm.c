#include "cli/common/confirm.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "cli/common/tokenize.h"
#include "core/base/escape.h"
#include "core/base/os_file.h"

int confirm_ask(const struct options *o, int fd)
{
    char answer[16] = "";

    fputs("Apply these changes? [y/N] ", stderr);
    (void) os_read(fd, answer, sizeof answer - 1);
    if (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0) return 0;
    report_note(o->command, "nothing was changed");
    return CLI_FAILED;
}

static void put_word(struct buf *out, struct bytes word)
{
    struct buf quoted = { 0 };

    shell_words_quote(&quoted, word);
    escape_put(out, buf_bytes(&quoted));
    buf_fini(&quoted);
}

void confirm_put_command(struct buf *out, const struct options *o, const char *change)
{
    static const enum flag kept[] = { FLAG_RECURSIVE, FLAG_VERSION, FLAG_SERVERS,
                                      FLAG_ACCESS };

    buf_printf(out, "tidelock %s ", o->command);
    put_word(out, bytes_str(o->words[0]));
    buf_printf(out, " %s", change);
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        const struct options_flag_text flag = options_flag(kept[i]);

        if (!options_given(o, kept[i])) continue;
        buf_printf(out, flag.value != NULL ? " --%s " : " --%s", flag.name);
        if (flag.value != NULL) put_word(out, bytes_str(o->text[kept[i]]));
    }
    for (size_t i = 0; i < o->guards_count; i++) {
        buf_put_text(out, " --guard ");
        put_word(out, o->guards[i].path);
        buf_printf(out, ":%" PRIu64, o->guards[i].token);
    }
    if (o->is_unguarded) buf_put_text(out, " --guard none");
}

int confirm_undo(const struct options *o, const char *change)
{
    const bool asks = isatty(STDIN_FILENO) == 1 && !options_given(o, FLAG_DRY_RUN);
    struct buf command = { 0 };

    confirm_put_command(&command, o, change);
    report_note(o->command,
                asks ? "this is `%.*s`" : "nothing was changed: to do this, run `%.*s`",
                PRINTED(command));
    buf_fini(&command);
    return asks ? confirm_ask(o, STDIN_FILENO) : CLI_USAGE;
}
