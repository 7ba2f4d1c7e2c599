/* user_can.c -- `tidelock user can`: shows whether a user may do something, and which
 * rule decides.
 *
 * It uses the current rules, and the same code that authorizes requests
 * (core/access/rules.h). */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/auth/user_rules.h"
#include "core/access/rules.h"
#include "core/base/errors.h"

struct can_look {
    const struct options *o;
    struct remote *remote;
    struct user_text other; /* of whom the user is like */
};

static bool text_of(void *ctx, struct bytes user, struct bytes *text)
{
    struct can_look *l = ctx;

    if (user_text_read(l->o, l->remote, user, &l->other) != 0) return false;
    *text = buf_bytes(&l->other.text);
    return true;
}

struct verdict {
    bool can;
    struct buf rule; /* that allowed or denied it; empty: none did */
    struct buf needs;
};

static void put_yes_no(struct buf *text, const struct verdict *v)
{
    buf_printf(text, v->can ? "yes" : "no");
    if (v->rule.len > 0) {
        buf_printf(text, ", by: %.*s", (int) v->rule.len, (const char *) v->rule.ptr);
    } else if (v->needs.len > 0) {
        buf_printf(text, ", requires: %.*s", (int) v->needs.len,
                   (const char *) v->needs.ptr);
    }
    buf_put_u8(text, '\n');
}

static void put_text(struct buf *text, const char *name, const struct buf *value)
{
    buf_printf(text, ",\"%s\":", name);
    if (value->len == 0) {
        buf_put_bytes_raw(text, BYTES_LIT("null"));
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
        buf_put_bytes_raw(&text, BYTES_LIT("}\n"));
    } else {
        put_yes_no(&text, v);
    }
    const int status = report_write(o->command, buf_bytes(&text));

    buf_fini(&text);
    if (status != CLI_OK) return status;
    return v->can ? CLI_OK : CLI_NOT_PERMITTED;
}

/* `word`: a right; or a recipe, which does there what its functions do. */
static void judge(const struct rules *rules, const char *word, struct bytes path,
                  struct verdict *v)
{
    const enum permission asked = right_of(bytes_str(word));
    const uint64_t recipe = asked != 0 ? 0 : rules_recipe(rules, bytes_str(word));
    const enum permission right = asked != 0 ? asked : PERMISSION_WRITE;
    const bool is_named = asked != 0 || recipe != 0;

    v->can = is_named && rules_may(rules, recipe, right, path);
    if (is_named) buf_put_bytes_raw(&v->rule, rules_why(rules, recipe, right, path));
    if (v->can || v->rule.len > 0) return;
    buf_printf(&v->needs, "allow %s ", word);
    rule_put_path(&v->needs, path);
}

int command_user_can(const struct options *o)
{
    const struct bytes name = bytes_str(o->words[0]);
    struct user_text own = { .version = 0 };
    struct verdict v = { .can = false };
    struct remote remote;

    if (o->words[2][0] != '/') {
        return report_usage(o->command, "the path must begin with /, not '%s'",
                            o->words[2]);
    }
    int code = remote_open(&remote, o, 0);

    if (code != 0) return report_error(o->command, code, remote.message);
    struct can_look look = { .o = o, .remote = &remote };
    const struct rules_source source = { .ctx = &look, .text_of = text_of };
    int status;

    code = user_text_read(o, &remote, name, &own);
    if (code != 0) {
        status = user_fail(o, code, o->words[0], remote.message);
    } else {
        struct rules *rules = rules_new(buf_bytes(&own.text), name, &source);

        if (rules != NULL) judge(rules, o->words[1], bytes_str(o->words[2]), &v);
        rules_free(rules);
        status = tell(o, &v);
    }
    buf_fini(&own.text);
    buf_fini(&look.other.text);
    buf_fini(&v.rule);
    buf_fini(&v.needs);
    remote_close(&remote);
    return status;
}
