/* tokenize.h -- splits a line into words, with a shell's single quotes, double quotes
 * and backslashes. It expands no variables or patterns. Pure. */
#ifndef CLI_COMMON_TOKENIZE_H
#define CLI_COMMON_TOKENIZE_H

#include "core/base/bytes.h"

enum { SHELL_WORDS_MAX = 2048 };

struct shell_words {
    char *at[SHELL_WORDS_MAX + 1]; /* NULL-terminated */
    size_t count;
    bool goes_on; /* the line ends inside the last word; otherwise a new word begins */
    size_t last;  /* that word's offset in the line */
    char *text;   /* owns the words */
};

/* Returns NULL, or a description of the syntax error. The words before an error are
 * still filled in. Always call shell_words_free(). */
const char *shell_words_split(struct shell_words *w, const char *line);
void shell_words_free(struct shell_words *w);

/* A comment must be skipped before it is split, because its quotes need not be closed. */
bool shell_is_comment(struct bytes line);

/* Takes the next command off `rest`, which must not be empty, and stores it with a NUL; a comment
 * becomes an empty command. A command ends with its line, except inside a quoted word, where CRLF
 * becomes LF. */
void shell_command_take(struct bytes *rest, struct buf *command);

/* Appends the word, quoted so that it parses back as the same single word. */
void shell_words_quote(struct buf *out, struct bytes word);

#endif
