#include "cli/common/columns.h"

#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "core/base/escape.h"

enum { GAP = 2, WIDTH_USUAL = 80 };

unsigned columns_of_terminal(void)
{
    struct winsize size = { 0 };

    if (!isatty(STDOUT_FILENO)) return 0;
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col
                                                                           : WIDTH_USUAL;
}

bool columns_coloured(void)
{
    const char *no = getenv("NO_COLOR"), *term = getenv("TERM");

    return isatty(STDOUT_FILENO) && (no == NULL || no[0] == '\0') && term != NULL &&
           strcmp(term, "dumb") != 0;
}

/* --- columns --- */

struct cell {
    size_t from, len, width; /* a range of the text; width is in characters */
};

static size_t characters(struct bytes text)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++) count += (text.ptr[i] & 0xc0) != 0x80;
    return count;
}

static size_t width_of(const struct cell *cells, size_t count)
{
    size_t width = 0;

    for (size_t i = 0; i < count; i++) {
        if (cells[i].width > width) width = cells[i].width;
    }
    return width;
}

/* True if the names fit into `rows` rows, with each column as wide as its widest name. */
static bool fits(const struct cell *cells, size_t count, size_t rows, size_t width)
{
    size_t used = 0;

    for (size_t at = 0; at < count; at += rows) {
        const size_t here = count - at < rows ? count - at : rows;

        used += width_of(cells + at, here) + (at + rows < count ? GAP : 0);
    }
    return used <= width;
}

static void put_rows(struct buf *out, const char *text, const struct cell *cells,
                     size_t count, size_t rows)
{
    for (size_t row = 0; row < rows; row++) {
        for (size_t at = row; at < count; at += rows) {
            const struct cell *c = &cells[at];
            const size_t top = at - row, here = count - top < rows ? count - top : rows;
            size_t blanks =
                at + rows < count ? width_of(cells + top, here) + GAP - c->width : 0;

            buf_put(out, text + c->from, c->len);
            while (blanks-- > 0) buf_put_u8(out, ' ');
        }
        buf_put_u8(out, '\n');
    }
}

void columns_put(struct buf *out, struct bytes names, unsigned width)
{
    struct reader r = reader_of(names);
    struct buf text = { 0 }, list = { 0 };
    size_t rows = 1;

    while (reader_left(&r) > 0) {
        struct cell c = { .from = text.len };

        escape_put(&text, read_bytes(&r, names.len));
        c.len = text.len - c.from;
        c.width = characters(bytes_of(text.ptr + c.from, c.len));
        buf_put(&list, &c, sizeof c);
    }
    const struct cell *cells = (const void *) list.ptr;
    const size_t count = list.len / sizeof *cells;

    /* The row count grows geometrically, to stay fast with a hundred thousand names. */
    while (rows < count && !fits(cells, count, rows, width)) rows += 1 + rows / 64;
    if (rows > count) rows = count;
    if (count > 0) put_rows(out, (const char *) text.ptr, cells, count, rows);
    buf_fini(&text);
    buf_fini(&list);
}
