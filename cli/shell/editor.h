/* editor.h -- line editing, history and Tab completion in a terminal, using libedit. */
#ifndef CLI_SHELL_EDITOR_H
#define CLI_SHELL_EDITOR_H

#include "cli/shell/complete.h"

struct shell_edit;

/* Finds the completions for the line up to the cursor. `start` is where its last word
 * begins. The caller must call complete_fini(). */
typedef void (*shell_complete_fn)(void *ctx, const char *line, struct complete *c,
                                  size_t *start);

/* `file` stores the history. If it is NULL, the history is not saved. */
struct shell_edit *shell_edit_open(const char *file, shell_complete_fn fn, void *ctx);
void shell_edit_close(struct shell_edit *e);

enum shell_read {
    SHELL_LINE,
    SHELL_CANCELLED, /* ^C: the line is discarded */
    SHELL_END,       /* ^D, or the terminal is gone */
};

/* *line is without its newline, and borrowed until the next call. */
enum shell_read shell_edit_read(struct shell_edit *e, const char *prompt,
                                const char **line);

#endif
