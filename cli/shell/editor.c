#include "cli/shell/editor.h"

#include <errno.h>
#include <histedit.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

#include "cli/common/report.h"
#include "cli/common/tokenize.h"
#include "core/base/escape.h"
#include "core/base/os_input.h"

enum { HISTORY_LINES = 1000, SHOWN_MAX = 200 };

struct shell_edit {
    EditLine *edit;
    History *history;
    const char *file, *prompt;
    shell_complete_fn fn;
    void *ctx;
    bool cancelled;
    bool has_invalid_bytes; /* the current line has bytes that are invalid in the locale */
    struct buf line;
};

static char *prompt_of(EditLine *edit)
{
    struct shell_edit *e;

    el_get(edit, EL_CLIENTDATA, &e);
    return (char *) (uintptr_t) e->prompt; /* never modified */
}

/* Replaces libedit's reader, which silently drops bytes that are invalid in the locale. */
static int read_character(EditLine *edit, wchar_t *c)
{
    struct shell_edit *e;
    mbstate_t state = { 0 };

    el_get(edit, EL_CLIENTDATA, &e);
    for (;;) {
        char byte;
        const ssize_t got = read(STDIN_FILENO, &byte, 1);

        if (got < 0 && errno == EINTR) {
            el_set(edit, EL_REFRESH); /* the window was resized, or the shell was resumed */
            continue;
        }
        if (got <= 0) return (int) got;
        const size_t len = mbrtowc(c, &byte, 1, &state);

        if (len == (size_t) -2) continue;
        if (len != (size_t) -1) return 1;
        e->has_invalid_bytes = true;
        *c = byte == '\r' || byte == '\n' ? (wchar_t) byte : L'?';
        return 1;
    }
}

/* --- ^C --- */

static unsigned char on_cancel(EditLine *edit, int c)
{
    struct shell_edit *e;

    (void) c;
    el_get(edit, EL_CLIENTDATA, &e);
    e->cancelled = true;
    return CC_NEWLINE;
}

/* --- Tab --- */

static struct bytes next_word(struct reader *r, struct bytes *what)
{
    const uint8_t *at = r->at;
    const size_t left = reader_left(r);
    const uint8_t *end = memchr(at, '\n', left), *tab = memchr(at, '\t', left);

    (void) read_raw(r, (size_t) (end - at) + 1);
    *what = bytes_of(tab + 1, (size_t) (end - tab) - 1);
    return bytes_of(at, (size_t) (tab - at));
}

/* Returns the common prefix of all completions, without splitting a character. */
static struct bytes common_start(const struct complete *c)
{
    struct reader r = reader_of(buf_bytes(&c->words));
    struct bytes what, start = next_word(&r, &what);

    while (reader_left(&r) > 0) {
        const struct bytes word = next_word(&r, &what);
        size_t len = 0;

        while (len < start.len && len < word.len && start.ptr[len] == word.ptr[len]) len++;
        start.len = len;
    }
    while (c->count > 1 && start.len > 0 && (start.ptr[start.len] & 0xc0) == 0x80)
        start.len--;
    return start;
}

static void show(const struct complete *c)
{
    struct reader r = reader_of(buf_bytes(&c->words));

    putchar('\n');
    for (size_t i = 0; reader_left(&r) > 0; i++) {
        struct bytes what;
        const struct bytes word = next_word(&r, &what);

        if (i == SHOWN_MAX) {
            printf("... and %zu more\n", c->count - i);
            break;
        }
        printf(what.len > 0 ? "%-24s %s\n" : "%s%s\n", escape_text(word).text,
               escape_text(what).text);
    }
    fflush(stdout);
}

static unsigned char replace(EditLine *edit, const struct complete *c, size_t written)
{
    struct buf word = { 0 };

    shell_words_quote(&word, common_start(c));
    if (c->count == 1 && c->mode == COMPLETE_WORDS) buf_put_u8(&word, ' ');
    buf_put_u8(&word, '\0');
    const bool grows = word.len - 1 > written;

    if (grows || c->count == 1) {
        /* Replaces the whole typed word. Appending only the new part would be harder, because
         * libedit counts characters instead of bytes. */
        el_deletestr(edit, (int) written);
        el_insertstr(edit, (const char *) word.ptr);
    }
    buf_fini(&word);
    return grows || c->count == 1 ? CC_REFRESH : CC_ERROR;
}

static size_t characters(const char *text)
{
    size_t count = 0;

    for (; *text != '\0'; text++) count += ((unsigned char) *text & 0xc0) != 0x80;
    return count;
}

static unsigned char on_tab(EditLine *edit, int key)
{
    const LineInfo *info = el_line(edit);
    struct buf line = { 0 };
    struct complete c = { 0 };
    struct shell_edit *e;
    unsigned char does = CC_ERROR;
    size_t start = 0;

    (void) key;
    el_get(edit, EL_CLIENTDATA, &e);
    buf_put(&line, info->buffer, (size_t) (info->cursor - info->buffer));
    buf_put_u8(&line, '\0');
    e->fn(e->ctx, (const char *) line.ptr, &c, &start);
    if (c.count > 0) does = replace(edit, &c, characters((const char *) line.ptr + start));
    if (does == CC_ERROR && c.count > 1) {
        show(&c);
        does = CC_REDISPLAY;
    }
    complete_fini(&c);
    buf_fini(&line);
    return does;
}

/* --- history --- */

/* Each line is appended immediately, so that several shells can share the file and a closed
 * terminal loses nothing. The history contains data, so only its owner may read it. */
static FILE *open_file(const struct shell_edit *e, const char *mode)
{
    const mode_t before = umask(077);
    FILE *file = e->file == NULL ? NULL : fopen(e->file, mode);

    umask(before);
    return file;
}

static void keep(struct shell_edit *e, const char *line)
{
    FILE *file = open_file(e, "ae");
    HistEvent event;

    history(e->history, &event, H_ENTER, line);
    if (file == NULL) return;
    fprintf(file, "%s\n", line);
    fclose(file);
}

static void load(struct shell_edit *e)
{
    enum { HISTORY_BYTES_MAX = 16 << 20 };
    FILE *file = e->file == NULL ? NULL : os_input_fopen(e->file);
    struct os_input in = { .file = file, .bytes_max = HISTORY_BYTES_MAX };
    struct buf line = { 0 };
    size_t lines = 0;
    HistEvent event;

    for (; file != NULL && os_input_line(&in, &line, HISTORY_BYTES_MAX); lines++) {
        char *text = (char *) line.ptr;

        text[strcspn(text, "\n")] = '\0';
        history(e->history, &event, H_ENTER, text);
    }
    buf_fini(&line);
    if (file != NULL) fclose(file);
    if (file != NULL && in.status != OS_INPUT_END) {
        report_note("shell",
                    "the history is not saved, because the file %s is unreadable, not a "
                    "text file, or larger than 16 MiB; remove the file",
                    e->file);
        e->file = NULL;
    }
    if (lines < 2 * HISTORY_LINES) return;
    file = open_file(e, "we"); /* drops the oldest lines */
    for (int more = history(e->history, &event, H_LAST); file != NULL && more >= 0;
         more = history(e->history, &event, H_PREV)) {
        fprintf(file, "%s\n", event.str);
    }
    if (file != NULL) fclose(file);
}

/* --- the editor --- */

struct shell_edit *shell_edit_open(const char *file, shell_complete_fn fn, void *ctx)
{
    struct shell_edit *e = mem_zalloc(sizeof *e);
    HistEvent event;

    *e = (struct shell_edit){ .file = file, .fn = fn, .ctx = ctx };
    e->edit = el_init("tidelock", stdin, stdout, stderr);
    e->history = history_init();
    if (e->edit == NULL || e->history == NULL) {
        shell_edit_close(e);
        return NULL;
    }
    history(e->history, &event, H_SETSIZE, HISTORY_LINES);
    history(e->history, &event, H_SETUNIQUE, 1);
    load(e);
    el_set(e->edit, EL_CLIENTDATA, e);
    el_set(e->edit, EL_PROMPT, prompt_of);
    el_set(e->edit, EL_GETCFN, read_character);
    el_set(e->edit, EL_EDITOR, "emacs");
    el_set(e->edit, EL_SIGNAL, 1);
    el_set(e->edit, EL_HIST, history, e->history);
    el_set(e->edit, EL_ADDFN, "tidelock-complete", "complete the current word", on_tab);
    el_set(e->edit, EL_ADDFN, "tidelock-cancel", "begin a new line", on_cancel);
    el_set(e->edit, EL_BIND, "^I", "tidelock-complete", NULL);
    el_set(e->edit, EL_BIND, "^R", "em-inc-search-prev", NULL);
    el_source(e->edit, NULL);                       /* applies ~/.editrc */
    el_set(e->edit, EL_SETTY, "-d", "-isig", NULL); /* ^C is read as a key, not a signal */
    el_set(e->edit, EL_BIND, "^C", "tidelock-cancel", NULL);
    return e;
}

void shell_edit_close(struct shell_edit *e)
{
    if (e->history != NULL) history_end(e->history);
    if (e->edit != NULL) el_end(e->edit);
    buf_fini(&e->line);
    free(e);
}

enum shell_read shell_edit_read(struct shell_edit *e, const char *prompt, const char **line)
{
    int count = 0;
    const char *text;

    e->prompt = prompt;
    e->cancelled = e->has_invalid_bytes = false;
    text = el_gets(e->edit, &count);
    if (e->cancelled) {
        fputs("^C\n", stdout);
        return SHELL_CANCELLED;
    }
    if (text == NULL || count <= 0) return SHELL_END;
    if (e->has_invalid_bytes) {
        report_note("shell",
                    "the line was not run, because it is not valid text in the current "
                    "locale: set LANG to match the terminal's encoding");
        return SHELL_CANCELLED;
    }
    buf_clear(&e->line);
    buf_put(&e->line, text, strcspn(text, "\r\n"));
    buf_put_u8(&e->line, '\0');
    *line = (const char *) e->line.ptr;
    /* As in other shells, a leading space keeps a line out of the history. */
    if (**line != '\0' && **line != ' ') keep(e, *line);
    return SHELL_LINE;
}
