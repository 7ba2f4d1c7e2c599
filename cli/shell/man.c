/* man.c -- `tidelock man`: generates manual pages from the command table and its help
 * texts, so that they always match the program.
 *
 * tidelock(1) lists the commands. Each has its own page, such as tidelock-config-put(1). */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

/* --- escaping for troff --- */

/* Writes a dash as a minus sign, so that flags can be copied. Escapes a dot or quote at the
 * start of a line. */
static void put_text(struct buf *out, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const char c = text[i];

        if (i == 0 && (c == '.' || c == '\'')) buf_put_text(out, "\\&");
        if (c == '\\') {
            buf_put_text(out, "\\e");
        } else if (c == '-') {
            buf_put_text(out, "\\-");
        } else {
            buf_put_u8(out, (uint8_t) c);
        }
    }
}

static void put_line(struct buf *out, const char *text)
{
    put_text(out, text, strlen(text));
    buf_put_u8(out, '\n');
}

/* Indented lines are tables, and keep their layout. */
static void put_details(struct buf *out, const char *text)
{
    bool table = false;

    while (*text != '\0') {
        const size_t len = strcspn(text, "\n");

        if ((*text == ' ') != table) {
            table = !table;
            buf_put_text(out, table ? ".PP\n.nf\n" : ".fi\n.PP\n");
        } else if (len == 0 && text[1] != ' ') { /* a table starts its own paragraph */
            buf_put_text(out, ".PP\n");
        }
        if (len > 0) {
            put_text(out, text, len);
            buf_put_u8(out, '\n');
        }
        text += len + (text[len] == '\n');
    }
    if (table) buf_put_text(out, ".fi\n");
}

/* "config put" -> "config-put" */
static void put_name(struct buf *out, const char *name)
{
    for (; *name != '\0'; name++) buf_put_u8(out, (uint8_t) (*name == ' ' ? '-' : *name));
}

static void put_head(struct buf *out, const char *name, const char *summary)
{
    buf_put_text(out, ".TH TIDELOCK");
    if (name[0] != '\0') {
        buf_put_u8(out, '-');
        for (const char *c = name; *c != '\0'; c++) {
            buf_put_u8(out, (uint8_t) (*c == ' '                ? '-'
                                       : *c >= 'a' && *c <= 'z' ? *c - 32
                                                                : *c));
        }
    }
    buf_printf(out,
               " 1 \"\" \"Tidelock " CLI_VERSION "\" \"Tidelock\"\n.SH NAME\ntidelock%s",
               name[0] == '\0' ? "" : "\\-");
    put_name(out, name);
    buf_put_text(out, " \\- ");
    put_line(out, summary);
}

static void put_flags(struct buf *out, const char *title, flag_bits flags)
{
    if (flags == 0) return;
    buf_printf(out, ".SH %s\n", title);
    for (int i = 0; i < FLAG_COUNT; i++) {
        const struct options_flag_text f = options_flag((enum flag) i);

        if ((flags & ((flag_bits) 1 << i)) == 0) continue;
        buf_put_text(out, ".TP\n\\fB\\-\\-");
        put_text(out, f.name, strlen(f.name));
        buf_put_text(out, "\\fR");
        if (f.value != NULL) {
            buf_put_text(out, " \\fI");
            put_text(out, f.value, strlen(f.value));
            buf_put_text(out, "\\fR");
        }
        buf_put_u8(out, '\n');
        put_line(out, f.help);
    }
}

/* --- pages --- */

static void put_command(struct buf *out, const struct command *c)
{
    put_head(out, c->name, c->summary);
    buf_put_text(out, ".SH SYNOPSIS\n\\fBtidelock ");
    put_text(out, c->name, strlen(c->name));
    buf_put_text(out, c->arguments[0] == '\0' ? "\\fR [flags]" : "\\fR [flags] ");
    put_line(out, c->arguments);
    if (c->details[0] != '\0') {
        buf_put_text(out, ".SH DESCRIPTION\n");
        put_details(out, c->details);
    }
    put_flags(out, "FLAGS", c->flags);
    put_flags(out, "GLOBAL FLAGS", GLOBAL_FLAGS);
    buf_put_text(out, ".SH SEE ALSO\n.BR tidelock (1)\n");
}

static void put_overview(struct buf *out, const struct command_table *table)
{
    put_head(out, "", "locks, elections, configuration and recipes on a Tidelock cluster");
    buf_put_text(out, ".SH SYNOPSIS\n"
                      "\\fBtidelock\\fR COMMAND [flags] [arguments]\n"
                      ".SH DESCRIPTION\n"
                      "Each command has its own manual page, such as\n"
                      ".BR tidelock\\-config\\-put (1).\n"
                      "\\fBtidelock COMMAND \\-\\-help\\fR prints the same text.\n"
                      ".SH COMMANDS\n");
    for (size_t i = 0; i < table->count; i++) {
        buf_put_text(out, ".TP\n\\fB");
        put_text(out, table->commands[i].name, strlen(table->commands[i].name));
        buf_put_text(out, "\\fR\n");
        put_line(out, table->commands[i].summary);
    }
    put_flags(out, "GLOBAL FLAGS", GLOBAL_FLAGS);
    buf_put_text(out, ".SH EXIT STATUS\n"
                      "0 success, 1 failure, 2 usage error, 3 no server is reachable or "
                      "the outcome of a write is unknown, 4 not found, 5 conflict, 6 "
                      "permission denied, 7 no quorum.\n"
                      ".SH ENVIRONMENT\n"
                      ".TP\n"
                      ".B TIDELOCK_SERVERS\n"
                      "The server list (host:port,host:port) to use if "
                      "\\fB\\-\\-servers\\fR is not given.\n"
                      ".SH SEE ALSO\n"
                      ".BR tidelockd (8)\n");
}

/* --- writing the files --- */

static int write_page(const struct options *o, const char *folder, const char *name,
                      const struct buf *page)
{
    struct buf path = { 0 };

    buf_put_text(&path, folder);
    buf_put_text(&path, name[0] == '\0' ? "/tidelock" : "/tidelock-");
    put_name(&path, name);
    buf_put(&path, ".1", 3);
    FILE *file = fopen((const char *) path.ptr, "we");
    bool good = file != NULL && fwrite(page->ptr, 1, page->len, file) == page->len;

    if (file != NULL && fclose(file) != 0) good = false;
    if (!good) {
        report_note(o->command, "%s: %s", (const char *) path.ptr, strerror(errno));
    }
    buf_fini(&path);
    return good ? CLI_OK : CLI_FAILED;
}

static int write_all(const struct options *o, const char *folder)
{
    struct buf page = { 0 };
    int status;

    if (mkdir(folder, 0777) != 0 && errno != EEXIST) {
        return report_error(o->command, ERR_IO, strerror(errno));
    }
    put_overview(&page, o->table);
    status = write_page(o, folder, "", &page);
    for (size_t i = 0; i < o->table->count && status == CLI_OK; i++) {
        buf_clear(&page);
        put_command(&page, &o->table->commands[i]);
        status = write_page(o, folder, o->table->commands[i].name, &page);
    }
    buf_fini(&page);
    return status;
}

/* "config put" may come as one word or as two. */
static const struct command *find(const struct options *o)
{
    char name[80];

    snprintf(name, sizeof name, "%s%s%s", o->words[0], o->words_count > 1 ? " " : "",
             o->words_count > 1 ? o->words[1] : "");
    for (size_t i = 0; i < o->table->count; i++) {
        if (strcmp(o->table->commands[i].name, name) == 0) return &o->table->commands[i];
    }
    report_usage(o->command, "there is no command '%s'; see tidelock --help", name);
    return NULL;
}

int command_man(const struct options *o)
{
    struct buf page = { 0 };

    if (options_given(o, FLAG_BACKUP_DIR)) return write_all(o, o->text[FLAG_BACKUP_DIR]);
    if (o->words_count == 0) {
        put_overview(&page, o->table);
    } else {
        const struct command *c = find(o);

        if (c == NULL) return CLI_USAGE;
        put_command(&page, c);
    }
    const int status = report_write_text(o->command, o->json, buf_bytes(&page));

    buf_fini(&page);
    return status;
}
