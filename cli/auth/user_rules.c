/* user_rules.c -- `tidelock user allow`, `user deny` and `user like`: edits one line of a
 * user's rules in /tidelock/access/users/NAME.
 *
 * The text is read, and written back only if it has not changed. The servers validate
 * it. */
#include <stdio.h>

#include "cli/auth/own_overlaps.h"
#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "core/access/key.h"
#include "core/access/principal.h"
#include "core/access/requirement.h"
#include "core/base/errors.h"

enum { TRIES = 10 };

/* Set `creates` if the user has no node yet. */
static int user_text_write(const struct options *o, struct remote *remote,
                           struct bytes text, uint64_t version, bool creates)
{
    struct buf path = { 0 };
    struct ask a;

    buf_printf(&path, ACCESS_USERS "/%s", o->words[0]);
    ask_init(&a, o, creates ? METHOD_CREATE : METHOD_SET, true);
    pack_str(&a.params, buf_bytes(&path));
    pack_bin(&a.params, text.len > 0 ? text : BYTES_LIT(""));
    a.args_count = 2;
    if (creates) ask_option_true(&a, "parents");
    else ask_option_uint(&a, "version", version);
    const int code = ask_send_once(&a, remote, NULL, NULL);

    buf_fini(&path);
    return code;
}

static bool is_anybody(const struct options *o)
{
    return strcmp(o->words[0], PRINCIPAL_ANYBODY_NAME) == 0;
}

struct rule_change {
    struct buf rule;
    struct buf text; /* the new rules, or the reason why `rule` is invalid */
    enum rules_edit_result result;
};

/* Makes one attempt to edit the rules. Creates the user `anybody` if needed, because `user add`
 * does not create that user. */
static int change_once(const struct options *o, struct remote *remote,
                       struct rule_change *c)
{
    struct fetched_node t = { 0 };
    int code = fetch_node(o, remote, &t, ACCESS_USERS "/%s", o->words[0]);
    const bool creates = code == ERR_NO_NODE && is_anybody(o);

    if (code == 0 || creates) {
        c->result = rules_edit(buf_bytes(&t.data), buf_bytes(&c->rule),
                               options_given(o, FLAG_REMOVE), &c->text);
        code = c->result != RULES_CHANGED
                   ? 0
                   : user_text_write(o, remote, buf_bytes(&c->text), t.version, creates);
    }
    buf_fini(&t.data);
    return code;
}

static int change_retrying(const struct options *o, struct remote *remote,
                           struct rule_change *c)
{
    int code = change_once(o, remote, c);

    for (int i = 1; i < TRIES && (code == ERR_BAD_VERSION || code == ERR_NODE_EXISTS); i++)
        code = change_once(o, remote, c); /* another client has edited the rules */
    return code;
}

/* Replaces the words `backup` and `monitor` in the rule with the cluster permissions
 * @backup and @monitor. Returns false if the rule has neither word. Either word may name a
 * recipe instead, so call this only after the rule as typed was rejected or not found. */
static bool respell(struct rule_change *c)
{
    const bool differs = rules_spell_cluster_words(buf_bytes(&c->rule), NULL, &c->text);

    if (differs) {
        buf_clear(&c->rule);
        buf_put_bytes_raw(&c->rule, buf_bytes(&c->text));
    }
    return differs;
}

/* Prints the server's validation error without its "line N:" prefix. The number refers to the
 * stored rules, which the user does not see here. */
static int report_invalid(const struct options *o, const char *message)
{
    const char *line = strstr(message, "line ");
    int prefix = 0;

    if (line == NULL) return report_usage(o->command, "%s", message);
    (void) sscanf(line, "line %*[0-9]: %n", &prefix);
    return report_usage(o->command, "%s", line + prefix);
}

static int report_failure(const struct options *o, int code, const char *message)
{
    if (code == ERR_BAD_PARAMS) return report_invalid(o, message);
    if (code != ERR_NO_NODE) return report_error(o->command, code, message);
    report_note(o->command, "there is no user %s; create it with `tidelock user add %s`",
                o->words[0], o->words[0]);
    return CLI_NOT_FOUND;
}

struct role_reader {
    const struct options *o;
    struct remote *remote;
    struct fetched_node role;
};

static bool read_role(void *ctx, struct bytes user, struct bytes *text)
{
    struct role_reader *r = ctx;

    if (fetch_node(r->o, r->remote, &r->role, ACCESS_USERS "/%.*s", PRINTED(user)) != 0)
        return false;
    *text = buf_bytes(&r->role.data);
    return true;
}

static void warn_about_words(const struct options *o, const struct rules *rules,
                             const struct rule *allow)
{
    struct bytes words = allow->words, word;

    while (rule_word(&words, &word) && !bytes_equal(word, BYTES_LIT("own"))) {
        const struct bytes deny =
            requirement_blocked_by(rules, word, buf_bytes(&allow->path));

        if (deny.len == 0) continue;
        report_note(o->command,
                    "warning: the allow rule was stored, but deny rules take precedence: "
                    "`%.*s` still blocks the permission `%.*s` on this path. See "
                    "`tidelock user list %s`",
                    PRINTED(deny), PRINTED(word), o->words[0]);
    }
}

/* Warns if a deny rule blocks the new allow rule. The allow rule stays stored and takes effect
 * once the deny rule is removed. */
static void warn_if_blocked(const struct options *o, struct remote *remote,
                            const struct rule_change *c)
{
    const struct bytes user = bytes_str(o->words[0]);
    struct role_reader roles = { .o = o, .remote = remote };
    const struct rules_source source = { .ctx = &roles, .text_of = read_role };
    struct rule_reader reader;

    rule_reader_init(&reader, buf_bytes(&c->rule), user);
    if (rule_next(&reader) && reader.rule.kind == RULE_ALLOW) {
        struct rules *rules = rules_new(buf_bytes(&c->text), user, &source);

        warn_about_words(o, rules, &reader.rule);
        rules_free(rules);
    }
    rule_reader_fini(&reader);
    buf_fini(&roles.role.data);
}

static int report_result(const struct options *o, const struct rule_change *c)
{
    if (c->result == RULES_INVALID)
        return report_usage(o->command, "%.*s", PRINTED(c->text));
    if (c->result == RULES_NOT_FOUND) {
        report_note(o->command, "%s has no rule `%.*s`; see `tidelock user list %s`",
                    o->words[0], PRINTED(c->rule), o->words[0]);
        return CLI_NOT_FOUND;
    }
    if (is_anybody(o) && !options_given(o, FLAG_REMOVE) && c->rule.ptr[0] != 'd')
        report_note(
            o->command,
            "warning: this rule applies to every client that connects without a user key "
            "(every anonymous client)");
    return CLI_OK;
}

static bool may_add_ownership(const struct rule_change *c)
{
    return bytes_begin_with(buf_bytes(&c->rule), BYTES_LIT("allow own ")) ||
           bytes_begin_with(buf_bytes(&c->rule), BYTES_LIT("like "));
}

static int change(const struct options *o, struct rule_change *c)
{
    struct remote remote;

    if (!access_name_fits(bytes_str(o->words[0])))
        return report_usage(o->command, "'%s' is not a valid user name", o->words[0]);
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return report_error(o->command, code, remote.message);
    code = change_retrying(o, &remote, c);
    if ((code == ERR_BAD_PARAMS || (code == 0 && c->result == RULES_NOT_FOUND)) &&
        respell(c))
        code = change_retrying(o, &remote, c);
    const int status =
        code == 0 ? report_result(o, c) : report_failure(o, code, remote.message);

    if (status == CLI_OK && !options_given(o, FLAG_REMOVE)) warn_if_blocked(o, &remote, c);
    if (status == CLI_OK && !options_given(o, FLAG_REMOVE) && may_add_ownership(c))
        own_overlaps_warn(o, &remote, false);
    remote_close(&remote);
    return status;
}

static void put_words(struct buf *rule, const char *list)
{
    struct bytes words = bytes_str(list), word;

    while (rule_word(&words, &word)) buf_printf(rule, " %.*s", PRINTED(word));
}

static int change_rule(const struct options *o, const char *kind)
{
    struct rule_change c = { .result = RULES_UNCHANGED };

    if (o->words_count > 3 && strcmp(o->words[1], "own") != 0) {
        return report_usage(o->command,
                            "too many arguments: separate permissions with commas, "
                            "and give one path");
    }
    buf_put_text(&c.rule, kind);
    put_words(&c.rule, o->words[1]);
    if (o->words_count > 3) put_words(&c.rule, o->words[2]);
    if (o->words_count > 2) {
        buf_put_u8(&c.rule, ' ');
        rule_put_pattern(&c.rule, bytes_str(o->words[o->words_count - 1]));
    }
    if (options_given(o, FLAG_ONLY_GIVEN)) buf_put_text(&c.rule, " only");
    const int status = change(o, &c);

    buf_fini(&c.rule);
    buf_fini(&c.text);
    return status;
}

int command_user_allow(const struct options *o)
{
    return change_rule(o, "allow");
}

int command_user_deny(const struct options *o)
{
    return change_rule(o, "deny");
}

int command_user_like(const struct options *o)
{
    return change_rule(o, "like");
}
