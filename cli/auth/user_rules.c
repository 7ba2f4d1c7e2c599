/* user_rules.c -- `tidelock user allow` and `user deny`: edits one line of a user's
 * rules in /tidelock/access/users/NAME.
 *
 * The text is read, and written back only if it has not changed. The servers validate
 * it. */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/report.h"
#include "cli/auth/user_rules.h"
#include "core/access/key.h"
#include "core/access/principal.h"
#include "core/base/errors.h"

enum { TRIES = 10 };

/* --- the text --- */

static void on_text(void *ctx, const msgpack_object *result)
{
    struct user_text *t = ctx;

    buf_clear(&t->text);
    buf_put_bytes_raw(&t->text, rpc_bytes(rpc_member(result, "data")));
    t->version = rpc_uint(rpc_member(rpc_member(result, "stat"), "version"), 0);
}

static void user_path(struct buf *path, struct bytes name)
{
    buf_clear(path);
    buf_put_bytes_raw(path, BYTES_LIT(ACCESS_USERS "/"));
    buf_put_bytes_raw(path, name);
}

int user_text_read(const struct options *o, struct remote *remote, struct bytes name,
                   struct user_text *t)
{
    struct buf path = { 0 };
    struct ask a;

    user_path(&path, name);
    ask_init(&a, o, METHOD_GET, false);
    pack_str(&a.params, buf_bytes(&path));
    a.args_count = 1;
    const int code = ask_send(&a, remote, on_text, t);

    ask_fini(&a);
    buf_fini(&path);
    return code;
}

static int user_text_write(const struct options *o, struct remote *remote, const char *name,
                           const struct user_text *t)
{
    struct buf path = { 0 };
    struct ask a;

    user_path(&path, bytes_str(name));
    ask_init(&a, o, METHOD_SET, true);
    pack_str(&a.params, buf_bytes(&path));
    pack_bin(&a.params, buf_bytes(&t->text));
    a.args_count = 2;
    ask_option(&a, "version");
    pack_uint(&a.options, t->version);
    const int code = ask_send(&a, remote, NULL, NULL);

    ask_fini(&a);
    buf_fini(&path);
    return code;
}

/* --- a line of it --- */

static bool is_between(uint8_t c)
{
    return c == ' ' || c == '\t' || c == ',' || c == '\r';
}

/* The words with one blank between them, however they were written, without a comment. */
static void line_tidy(struct buf *out, struct bytes line)
{
    bool quoted = false, gap = false;

    buf_clear(out);
    for (size_t i = 0; i < line.len; i++) {
        const uint8_t c = line.ptr[i];

        if (!quoted && c == '#' && (gap || out->len == 0)) break;
        if (!quoted && is_between(c)) {
            gap = out->len > 0;
            continue;
        }
        if (gap) buf_put_u8(out, ' ');
        gap = false;
        if (c == '"') quoted = !quoted;
        buf_put_u8(out, c);
        if (quoted && c == '\\' && i + 1 < line.len) buf_put_u8(out, line.ptr[++i]);
    }
}

/* The text without the lines that say the same as `rule`; whether there was one. */
static bool lines_without(struct bytes text, struct bytes rule, struct buf *out)
{
    struct buf compactor = { 0 };
    bool found = false;

    while (text.len > 0) {
        const uint8_t *end = memchr(text.ptr, '\n', text.len);
        const size_t len = end == NULL ? text.len : (size_t) (end + 1 - text.ptr);
        const size_t shown = end == NULL ? len : len - 1;

        line_tidy(&compactor, bytes_of(text.ptr, shown));
        const bool is_that = bytes_equal(buf_bytes(&compactor), rule);

        found |= is_that;
        if (!is_that) buf_put(out, text.ptr, len);
        text = bytes_of(text.ptr + len, text.len - len);
    }
    buf_fini(&compactor);
    return found;
}

bool user_rule_change(struct buf *text, struct bytes rule, bool removes)
{
    struct buf others = { 0 };
    const bool was_there = lines_without(buf_bytes(text), rule, &others);

    if (was_there != removes) {
        buf_fini(&others);
        return false;
    }
    if (!removes) {
        if (others.len > 0 && others.ptr[others.len - 1] != '\n') buf_put_u8(&others, '\n');
        buf_put_bytes_raw(&others, rule);
        buf_put_u8(&others, '\n');
    }
    buf_fini(text);
    *text = others;
    return true;
}

/* --- the commands --- */

/* In quotes where the rule's text would read it otherwise. */
static void put_path(struct buf *out, const char *path)
{
    const bool quotes = strpbrk(path, " \t,#\"\\\n") != NULL;

    if (quotes) buf_put_u8(out, '"');
    for (; *path != '\0'; path++) {
        if (quotes && (*path == '"' || *path == '\\')) buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t) *path);
    }
    if (quotes) buf_put_u8(out, '"');
}

static void put_rule(struct buf *rule, const struct options *o, const char *kind)
{
    struct buf line = { 0 };

    buf_printf(&line, "%s %s ", kind, o->words[1]);
    put_path(&line, o->words[2]);
    if (options_given(o, FLAG_NODE_ONLY)) buf_put_bytes_raw(&line, BYTES_LIT(" only"));
    line_tidy(rule, buf_bytes(&line));
    buf_fini(&line);
}

static int change_once(const struct options *o, struct remote *remote, struct bytes rule,
                       bool *found)
{
    struct user_text t = { .version = 0 };
    int code = user_text_read(o, remote, bytes_str(o->words[0]), &t);

    if (code == 0) {
        *found = user_rule_change(&t.text, rule, options_given(o, FLAG_REMOVE));
        if (*found) code = user_text_write(o, remote, o->words[0], &t);
    }
    buf_fini(&t.text);
    return code;
}

/* What is wrong with the rule, without the line of a text that nobody sees here. */
static const char *mistake_in(const char *message)
{
    const char *line = strstr(message, "line "),
               *text = line == NULL ? NULL : strstr(line, ": ");

    return text == NULL ? message : text + 2;
}

int user_fail(const struct options *o, int code, const char *name, const char *message)
{
    if (code == ERR_BAD_PARAMS) return report_usage(o->command, "%s", mistake_in(message));
    if (code != ERR_NO_NODE) return report_error(o->command, code, message);
    report_note(o->command, "there is no user %s; create it with `tidelock user add %s`",
                name, name);
    return CLI_NOT_FOUND;
}

static int change(const struct options *o, const char *kind)
{
    struct buf rule = { 0 };
    struct remote remote;
    bool found = false;

    if (!access_name_fits(bytes_str(o->words[0]))) {
        return report_usage(o->command, "'%s' is not a valid user name", o->words[0]);
    }
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return report_error(o->command, code, remote.message);
    put_rule(&rule, o, kind);
    for (int i = 0; i < TRIES; i++) {
        code = change_once(o, &remote, buf_bytes(&rule), &found);
        if (code != ERR_BAD_VERSION) break; /* else another one was faster */
    }
    int status = code == 0 ? CLI_OK : user_fail(o, code, o->words[0], remote.message);

    if (code == 0 && !found && options_given(o, FLAG_REMOVE)) {
        report_note(o->command, "%s has no rule `%.*s`; see `tidelock user list %s`",
                    o->words[0], (int) rule.len, (const char *) rule.ptr, o->words[0]);
        status = CLI_NOT_FOUND;
    }
    remote_close(&remote);
    buf_fini(&rule);
    return status;
}

int command_user_allow(const struct options *o)
{
    return change(o, "allow");
}

int command_user_deny(const struct options *o)
{
    return change(o, "deny");
}
