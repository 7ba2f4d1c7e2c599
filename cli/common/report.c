#include "cli/common/report.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/json.h"
#include "core/base/limits.h"
#include "core/base/os_file.h"
#include "core/base/escape.h"
#include "core/base/close_reasons.h"

enum cli_exit report_exit_of(int code)
{
    switch (code) {
    case ERR_OK:
        return CLI_OK;
    case ERR_CONFIG:
    case ERR_BAD_PATH:
        return CLI_USAGE;
    case ERR_UNREACHABLE:
    case ERR_PENDING:
        return CLI_UNREACHABLE;
    case ERR_NO_NODE:
    case ERR_NO_RECIPE:
    case ERR_NO_FUNCTION:
    case ERR_NO_CALL:
    case ERR_NO_MEMBER:
        return CLI_NOT_FOUND;
    case ERR_NODE_EXISTS:
    case ERR_BAD_VERSION:
    case ERR_NOT_EMPTY:
    case ERR_GUARD_FAILED:
    case ERR_REFUSED:
    case ERR_MEMBER_EXISTS:
    case ERR_MEMBERS_FULL:
    case ERR_LAST_VOTER:
    case ERR_UNSAFE_CHANGE:
    case ERR_NOT_ALL_READY:
        return CLI_CONFLICT;
    case ERR_BAD_SECRET:
    case ERR_RESERVED:
    case ERR_NOT_PERMITTED:
        return CLI_NOT_PERMITTED;
    case ERR_NO_QUORUM:
        return CLI_NO_QUORUM;
    default: /* codes of newer servers included */
        return CLI_FAILED;
    }
}

/* What somebody gave may hold anything, and a script's error have several lines: ours stays one
 * line, and shows what there is. */
static void print_on_one_line(const char *text)
{
    const size_t len = strlen(text);
    char step[ESCAPE_STEP_MAX];

    for (size_t at = 0; at < len;) {
        at += escape_step(bytes_of(text + at, len - at), step);
        fputs(step, stderr);
    }
}

/* `text` behind the word and ": " that it may start with. */
static const char *without_prefix(const char *text, const char *word)
{
    const size_t len = strlen(word);

    if (strncmp(text, word, len) != 0) return text;
    if (text[len] == '\0') return text + len;
    return text[len] == ':' && text[len + 1] == ' ' ? text + len + 2 : text;
}

const char *report_without_name(const char *message, int code)
{
    return without_prefix(message, error_name(code));
}

/* The client library keeps trying other servers after these rejections, and finally reports
 * that it reached none. Its detail text has the last reason. */
static int cause_of(int code, const char **detail)
{
    if (code != ERR_UNREACHABLE || *detail == NULL) return code;
    if (strstr(*detail, CLOSE_REASON_FULL) != NULL) return ERR_BUSY;
    if (strstr(*detail, error_text(ERR_TLS_REQUIRED)) == NULL) return code;
    *detail = "the cluster requires TLS. If it has user accounts, pass your access file "
              "with --access FILE or TIDELOCK_ACCESS. If it has none, set "
              "TIDELOCK_TLS=ca.pem";
    return ERR_TLS_REQUIRED;
}

/* A server's message repeats the name and the text in front of what it adds. */
int report_error(const char *command, int code, const char *detail)
{
    code = cause_of(code, &detail);
    const char *added = detail == NULL ? "" : report_without_name(detail, code);

    added = without_prefix(added, error_text(code));
    fprintf(stderr, "tidelock: %s: %s: %s", command, error_name(code), error_text(code));
    if (added[0] != '\0') {
        fputs(" (", stderr);
        print_on_one_line(added);
        fputc(')', stderr);
    }
    fputc('\n', stderr);
    return (int) report_exit_of(code);
}

static void print_line(const char *command, const char *kind, const char *format,
                       va_list arguments)
{
    char text[2 * LONG_PATH_BYTES_MAX + 2048]; /* a server's message can repeat a path */

    fprintf(stderr, "tidelock: %s%s%s", command == NULL ? "" : command,
            command == NULL ? "" : ": ", kind);
    vsnprintf(text, sizeof text, format, arguments);
    print_on_one_line(text);
    fputc('\n', stderr);
}

int report_usage(const char *command, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    print_line(command, "usage: ", format, arguments);
    va_end(arguments);
    return CLI_USAGE;
}

void report_note(const char *command, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    print_line(command, "", format, arguments);
    va_end(arguments);
}

struct report_time report_time(uint64_t time_ms)
{
    const time_t seconds = (time_t) (time_ms / 1000);
    struct report_time form = { "-" };
    struct tm utc;

    if (gmtime_r(&seconds, &utc) == NULL ||
        strftime(form.text, sizeof form.text, "%Y-%m-%dT%H:%M:%SZ", &utc) == 0) {
        strcpy(form.text, "-");
    }
    return form;
}

int report_write_raw(const char *command, struct bytes text)
{
    if (os_write_all(STDOUT_FILENO, text)) return CLI_OK;
    return errno == EPIPE ? 128 + SIGPIPE : report_error(command, ERR_IO, strerror(errno));
}

int report_write(const char *command, struct bytes text)
{
    struct buf escaped = { 0 };

    if (text.len == 0 || !isatty(STDOUT_FILENO)) return report_write_raw(command, text);
    escape_put_lines(&escaped, text);
    const int status = report_write_raw(command, buf_bytes(&escaped));

    buf_fini(&escaped);
    return status;
}

int report_print(const char *command, struct buf *text)
{
    const int status = report_write(command, buf_bytes(text));

    buf_fini(text);
    return status;
}

int report_write_text(const char *command, bool json, struct bytes text)
{
    struct buf object = { 0 };

    if (!json) return report_write(command, text);
    buf_put_text(&object, "{\"text\":");
    json_put_string(&object, text);
    buf_put_text(&object, "}\n");
    return report_print(command, &object);
}
