#include "core/base/os_input.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "core/base/os_file.h"

enum { PIECE_BYTES = 1 << 16 };

int os_input_open(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd >= 0) (void) fcntl(fd, F_SETFL, 0); /* reads wait for a writer that exists */
    return fd;
}

FILE *os_input_fopen(const char *path)
{
    const int fd = os_input_open(path);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");

    if (fd >= 0 && file == NULL) close(fd);
    return file;
}

static bool stop(struct os_input *in, enum os_input_status status)
{
    in->status = status;
    in->error = status == OS_INPUT_FAILED ? errno : 0;
    return false;
}

static bool count(struct os_input *in, size_t bytes)
{
    in->bytes += bytes;
    return in->bytes <= in->bytes_max || stop(in, OS_INPUT_TOO_LARGE);
}

static bool read_line(struct os_input *in, struct buf *line, size_t line_max)
{
    for (int c; (c = getc(in->file)) != EOF;) {
        if (!count(in, 1)) return false;
        if (c == '\0') return stop(in, OS_INPUT_NOT_TEXT);
        if (line->len == line_max) return stop(in, OS_INPUT_LINE_TOO_LONG);
        const bool completes_crlf = in->after_cr && c == '\n';

        in->after_cr = c == '\r';
        if (completes_crlf) continue;
        buf_put_u8(line, c == '\r' ? '\n' : (uint8_t) c);
        if (c == '\n' || c == '\r') return true;
    }
    if (ferror(in->file)) return stop(in, OS_INPUT_FAILED);
    return line->len > 0 || stop(in, OS_INPUT_END);
}

bool os_input_line(struct os_input *in, struct buf *line, size_t line_max)
{
    buf_clear(line);
    const bool read = in->status == OS_INPUT_OK && read_line(in, line, line_max);

    buf_reserve(line, 1);
    line->ptr[line->len] = '\0';
    return read;
}

bool os_input_more(struct os_input *in, struct buf *to)
{
    if (in->status != OS_INPUT_OK) return false;
    buf_reserve(to, PIECE_BYTES);
    const long got = os_read(fileno(in->file), to->ptr + to->len, PIECE_BYTES);

    if (got <= 0) return stop(in, got == 0 ? OS_INPUT_END : OS_INPUT_FAILED);
    if (!count(in, (size_t) got)) return false;
    to->len += (size_t) got;
    return true;
}
