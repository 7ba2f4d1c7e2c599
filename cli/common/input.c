#include "cli/common/input.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/base/os_file.h"

static int fail(const struct options *o, const char *name, int code, const char *why)
{
    char detail[440];

    snprintf(detail, sizeof detail, "%.200s%s%s", name, why[0] == '\0' ? "" : ": ", why);
    return report_error(o->command, code, detail);
}

static int fail_to_read(const struct options *o, const char *name, const char *why)
{
    report_note(o->command, "%s: cannot read %.200s: %s", error_name(ERR_IO), name, why);
    return (int) report_exit_of(ERR_IO);
}

/* Of a file the size is known; of a pipe only that it is too much. */
static int fail_large(const struct options *o, const char *name, int fd)
{
    struct stat file;
    char why[200];

    if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) {
        return fail(o, name, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    }
    snprintf(why, sizeof why,
             "the file has %lld bytes, but " REQUEST_BYTES_TOLD
             "; split the data, or store it elsewhere and keep only a reference "
             "in the node",
             (long long) file.st_size);
    return fail(o, name, ERR_TOO_LARGE, why);
}

bool input_is_stdin(const char *name)
{
    return strcmp(name, "-") == 0 || strcmp(name, "/dev/stdin") == 0;
}

/* cli/shell/run.c gives the commands of a script an input that cannot be read. */
static const char *input_error_text(int error)
{
    return error == EBADF ? "this command has no standard input, which is normal in a "
                            "`tidelock shell` script; pass the data as an argument or "
                            "with --file"
                          : strerror(error);
}

static int read_all(const struct options *o, const char *name, int fd, struct buf *data)
{
    if (!os_read_all(fd, data, REQUEST_BYTES_MAX))
        return fail_to_read(o, name, input_error_text(errno));
    return data->len > REQUEST_BYTES_MAX ? fail_large(o, name, fd) : 0;
}

int input_read(const struct options *o, const char *name, struct buf *data)
{
    int fd, status;

    if (input_is_stdin(name)) return read_all(o, "standard input", STDIN_FILENO, data);
    fd = open(name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return fail_to_read(o, name, strerror(errno));
    status = read_all(o, name, fd, data);
    close(fd);
    return status;
}

int input_take(const struct options *o, size_t at, struct buf *data, bool *given)
{
    const char *word = o->words_count > at ? o->words[at] : NULL;

    *given = word != NULL || options_given(o, FLAG_FILE);
    if (options_given(o, FLAG_FILE)) {
        if (word == NULL) return input_read(o, o->text[FLAG_FILE], data);
        return report_usage(
            o->command,
            "the data was given twice, as '%.40s' and with --file; pass only "
            "one of them",
            word);
    }
    if (word == NULL) return 0;
    if (strcmp(word, "-") == 0) return input_read(o, word, data);
    if (word[0] == '@' && access(word + 1, R_OK) == 0) {
        report_note(o->command,
                    "the argument %s is used as the data itself, not as a file name; to "
                    "use the contents of the file, pass --file %s",
                    word, word + 1);
    }
    buf_reserve(data, 1); /* empty is not null */
    buf_put_bytes_raw(data, bytes_str(word));
    return 0;
}

void input_unread(const struct options *o)
{
    struct pollfd in = { .fd = STDIN_FILENO, .events = POLLIN };
    struct stat file;

    if (fstat(in.fd, &file) != 0 || !(S_ISFIFO(file.st_mode) || S_ISREG(file.st_mode))) return;
    if (S_ISREG(file.st_mode) && lseek(in.fd, 0, SEEK_CUR) >= file.st_size) return;
    if (poll(&in, 1, 0) != 1 || (in.revents & POLLIN) == 0) return;
    report_note(o->command, "the data on standard input was ignored; to store that data, "
                            "pass - as the data argument");
}
