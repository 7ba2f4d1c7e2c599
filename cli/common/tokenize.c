#include "cli/common/tokenize.h"

#include <ctype.h>
#include <stdlib.h>

/* Copies one word to *to; *at then stands behind it. Returns the quote that is open at the
 * end of the line, '\\' for a lone backslash, or 0. */
static char take_word(const char **at, char **to)
{
    char quote = 0;

    for (; **at != '\0' && (quote != 0 || !isspace((unsigned char) **at)); *at += 1) {
        const char c = **at, next = (*at)[1];

        if (quote != 0 && c == quote) {
            quote = 0;
        } else if (quote == 0 && (c == '"' || c == '\'')) {
            quote = c;
        } else if (c == '\\' &&
                   (quote == 0 || (quote == '"' && (next == '"' || next == '\\')))) {
            *at += 1;
            if (next == '\0') return c;
            *(*to)++ = next;
        } else {
            *(*to)++ = c;
        }
    }
    return quote;
}

const char *shell_words_split(struct shell_words *w, const char *line)
{
    char *to = w->text = mem_alloc(2 * strlen(line) + 1); /* a zero behind each word */
    char open = 0;

    w->count = 0;
    w->last = 0;
    w->goes_on = false;
    for (const char *at = line;;) {
        at += strspn(at, " \t\r\n\v\f");
        if (*at == '\0') break;
        if (w->count == SHELL_WORDS_MAX) {
            w->at[w->count] = NULL;
            return "it has too many words";
        }
        w->at[w->count++] = to;
        w->last = (size_t) (at - line);
        open = take_word(&at, &to);
        *to++ = '\0';
        w->goes_on = *at == '\0' || open != 0;
    }
    w->at[w->count] = NULL;
    if (open == '\\') return "it ends with a backslash";
    if (open != 0)
        return open == '"' ? "a double quote is not closed"
                           : "a single quote is not closed";
    return NULL;
}

void shell_words_free(struct shell_words *w)
{
    free(w->text);
    w->text = NULL;
}

void shell_words_quote(struct buf *out, struct bytes word)
{
    if (word.len == 0) buf_put_bytes_raw(out, BYTES_LIT("''"));
    for (size_t i = 0; i < word.len; i++) {
        if (isspace(word.ptr[i]) || strchr("\"'\\", word.ptr[i]) != NULL)
            buf_put_u8(out, '\\');
        buf_put_u8(out, word.ptr[i]);
    }
}
