#include "cli/common/ask.h"

#include <stdio.h>
#include <string.h>

#include "cli/common/report.h"
#include "cli/common/shipped.h"
#include "core/base/limits.h"

void ask_init(struct ask *a, const struct options *o, enum method method, bool write)
{
    *a =
        (struct ask){ .o = o, .method = method, .write = write, .limit_ms = o->timeout_ms };
}

void ask_init_call(struct ask *a, const struct options *o, const char *function,
                   uint32_t count)
{
    ask_init(a, o, METHOD_CALL, true);
    a->args_count = 2;
    pack_cstr(&a->params, function);
    pack_map(&a->params, count);
}

void ask_init_query(struct ask *a, const struct options *o, const char *function,
                    uint32_t count)
{
    ask_init_call(a, o, function, count);
    a->method = METHOD_QUERY;
    a->write = false;
    a->calls = !options_given(o, FLAG_ANY); /* a call would wait for a majority */
    ask_level(a);
}

void ask_fini(struct ask *a)
{
    buf_fini(&a->params);
    buf_fini(&a->options);
}

void ask_option(struct ask *a, const char *name)
{
    pack_cstr(&a->options, name);
    a->options_count++;
}

void ask_level(struct ask *a)
{
    if (!options_given(a->o, FLAG_ANY)) return;
    ask_option(a, "consistency");
    pack_cstr(&a->options, "any");
}

void ask_number(struct ask *a, enum flag flag, const char *name)
{
    if (!options_given(a->o, flag)) return;
    ask_option(a, name);
    pack_uint(&a->options, a->o->number[flag]);
}

void ask_guard(struct ask *a)
{
    struct options_guard guard;

    if (!options_guard(a->o, &guard)) {
        a->mistake = report_usage(a->o->command, "--guard must be PATH:TOKEN, not '%s'",
                                  a->o->text[FLAG_GUARD]);
        return;
    }
    if (guard.path.ptr == NULL) return;
    ask_option(a, "guard");
    pack_array(&a->options, 1);
    pack_array(&a->options, 2);
    pack_str(&a->options, guard.path);
    pack_uint(&a->options, guard.token);
}

int ask_send(struct ask *a, struct remote *remote, remote_result_fn fn, void *ctx)
{
    struct client_request request = {
        .method = a->method,
        .params = buf_bytes(&a->params),
        .options = buf_bytes(&a->options),
        .args_count = a->args_count,
        .options_count = a->options_count,
        .write = a->write,
    };

    remote->fail_fast = !options_given(a->o, FLAG_TIMEOUT);
    return remote_ask(remote, &request, a->limit_ms, fn, ctx);
}

/* What a limit is, how far the command is from it, and what to do. */
static int fail_long_path(const struct options *o, size_t len)
{
    char detail[200];

    snprintf(detail, sizeof detail,
             "the path is too long: it has %zu bytes, and the limit is %u; use shorter "
             "names. Only ZooKeeper clients can create longer paths",
             len, PATH_BYTES_MAX);
    return report_error(o->command, ERR_TOO_LARGE, detail);
}

int ask_fail(const struct options *o, int code, const char *message)
{
    const size_t len = o->words_count > 0 ? strlen(o->words[0]) : 0;

    if (code == ERR_TOO_LARGE && len > PATH_BYTES_MAX && o->words[0][0] == '/') {
        return fail_long_path(o, len);
    }
    if (code == ERR_PENDING) {
        report_note(o->command,
                    "%s: unknown outcome: the request was sent, but no response "
                    "arrived in time; it may still take effect",
                    error_name(code));
        return CLI_UNREACHABLE;
    }
    return report_error(o->command, code, message);
}

int ask_run(struct ask *a, remote_result_fn fn, void *ctx, struct buf *text)
{
    struct remote remote;
    int code, status;

    if (a->mistake != 0) return a->mistake;
    code = remote_open(&remote, a->o, a->write ? SESSION_TIMEOUT_DEFAULT_MS : 0);
    if (code != 0) return ask_fail(a->o, code, remote.message);
    code = ask_send(a, &remote, fn, ctx);
    if (code == ERR_READ_ONLY && a->calls) {
        remote_close(&remote);
        a->method = METHOD_CALL;
        a->write = true;
        a->calls = false;
        return ask_run(a, fn, ctx, text);
    }
    if (code == ERR_NO_RECIPE) shipped_nearest(a->o, &remote, a->o->words[0]);
    status = code != 0 ? ask_fail(a->o, code, remote.message)
                       : report_write(a->o->command, buf_bytes(text));
    remote_close(&remote);
    return status;
}

int ask_finish(struct ask *a, remote_result_fn fn)
{
    struct buf text = { 0 };
    struct printer p = { .o = a->o, .text = &text };
    const int status = ask_run(a, fn, &p, &text);

    buf_fini(&text);
    ask_fini(a);
    return status;
}
