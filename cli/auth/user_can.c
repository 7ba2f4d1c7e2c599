/* user_can.c -- `tidelock user can`: shows whether a user may do something, and which
 * rule decides.
 *
 * A server evaluates the rules, so users can check their own permissions. */
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"
#include "core/base/errors.h"

struct verdict {
    bool can, is_user;
    struct buf rule; /* the deciding rule; empty if none matched */
    struct buf needs;
};

static void put_yes_no(struct buf *text, const struct verdict *v)
{
    buf_printf(text, v->can ? "yes" : "no");
    if (v->rule.len > 0) {
        buf_put_text(text, ", by: ");
        escape_put(text, buf_bytes(&v->rule));
    } else if (v->needs.len > 0) {
        buf_put_text(text, ", requires: ");
        escape_put(text, buf_bytes(&v->needs));
    }
    buf_put_u8(text, '\n');
}

static void put_text(struct buf *text, const char *name, const struct buf *value)
{
    buf_printf(text, ",\"%s\":", name);
    if (value->len == 0) {
        buf_put_text(text, "null");
    } else {
        json_put_string(text, buf_bytes(value));
    }
}

static int tell(const struct options *o, const struct verdict *v)
{
    struct buf text = { 0 };

    if (o->json) {
        buf_printf(&text, "{\"can\":%s", v->can ? "true" : "false");
        put_text(&text, "rule", &v->rule);
        put_text(&text, "needs", &v->needs);
        buf_put_text(&text, "}\n");
    } else {
        put_yes_no(&text, v);
    }
    const int status = report_print(o->command, &text);

    if (status != CLI_OK) return status;
    return v->can ? CLI_OK : CLI_NOT_PERMITTED;
}

static void on_verdict(void *ctx, const msgpack_object *result)
{
    struct verdict *v = ctx;

    v->can = field_is_true(result, "can");
    v->is_user = rpc_member(result, "exists") == NULL || field_is_true(result, "exists");
    buf_put_bytes_raw(&v->rule, field_bytes(result, "rule"));
    buf_put_bytes_raw(&v->needs, field_bytes(result, "needs"));
}

static int ask_verdict(const struct options *o, struct remote *remote, struct verdict *v)
{
    struct buf right = { 0 };
    struct ask a;

    buf_put_text(&right, o->words[1]);
    if (o->words_count > 3) buf_printf(&right, " %s", o->words[2]);
    ask_init(&a, o, METHOD_USER_CAN, false);
    pack_cstr(&a.params, o->words[0]);
    pack_str(&a.params, buf_bytes(&right));
    pack_cstr(&a.params, o->words[o->words_count - 1]);
    a.args_count = 3;
    buf_fini(&right);
    const int code = ask_send_once(&a, remote, on_verdict, v);

    if (code == ERR_BAD_PARAMS) return report_usage(o->command, "%s", remote->message);
    if (code != 0) return ask_fail(o, code, remote->message);
    if (v->is_user) return tell(o, v);
    report_note(o->command, "there is no user %s; create it with `tidelock user add %s`",
                o->words[0], o->words[0]);
    return CLI_NOT_FOUND;
}

int command_user_can(const struct options *o)
{
    struct verdict v = { .can = false };
    struct remote remote;
    const char *path = o->words[o->words_count - 1];

    if (path[0] != '/')
        return report_usage(o->command, "the path must begin with /, not '%s'", path);
    const int code = remote_open(&remote, o, 0);

    if (code != 0) return report_error(o->command, code, remote.message);
    const int status = ask_verdict(o, &remote, &v);

    buf_fini(&v.rule);
    buf_fini(&v.needs);
    remote_close(&remote);
    return status;
}
