/* restore_user.c -- `tidelock user restore`: copies a user from a backup into the running cluster.
 *
 * A key that the cluster lacks was revoked, so it returns only if --keys names it. All changes are
 * one transaction. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/backup/online_restore.h"
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fetch.h"
#include "cli/common/report.h"
#include "core/access/principal.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/tree/path.h"
#include "core/tree/walk.h"

struct user_restore {
    const struct options *o;
    struct online_restore source;
    struct remote remote;
    struct buf ops, plan;
    unsigned ops_count, keys_restored, keys_left, keys_named;
};

static struct kv_view *past_view(struct user_restore *u)
{
    return &u->source.past.file.changes.view;
}

/* `option` and `value` are the operation's one numeric option, unless `value` is UINT64_MAX. */
static void add_op(struct user_restore *u, const char *kind, struct bytes path,
                   struct bytes data, const char *option, uint64_t value)
{
    const bool creates = strcmp(kind, "create") == 0, has_option = value != UINT64_MAX;

    pack_array(&u->ops, 4);
    pack_cstr(&u->ops, kind);
    pack_str(&u->ops, path);
    pack_bin(&u->ops, data.ptr == NULL ? BYTES_LIT("") : data);
    pack_map(&u->ops, (uint32_t) creates + has_option);
    if (creates) pack_cstr(&u->ops, "parents");
    if (creates) pack_bool(&u->ops, true);
    if (has_option) pack_cstr(&u->ops, option);
    if (has_option) pack_uint(&u->ops, value);
    u->ops_count++;
}

/* --- the rules --- */

static int plan_rules(struct user_restore *u, struct bytes path, const struct node *past)
{
    struct fetched_node live = { 0 };
    const int code = fetch_node(u->o, &u->remote, &live, "%.*s", PRINTED(path));

    if (code == ERR_NO_NODE) {
        add_op(u, "create", path, past->data, NULL, UINT64_MAX);
    } else if (code == 0 && bytes_cmp(buf_bytes(&live.data), past->data) != 0) {
        add_op(u, "set", path, past->data, "version", live.version);
    }
    if (u->ops_count > 0) {
        buf_printf(&u->plan, "%s user %s, with these rules:\n", code == 0 ? "~" : "+",
                   u->o->words[0]);
        escape_put_lines(&u->plan, past->data);
    }
    buf_fini(&live.data);
    return code == ERR_NO_NODE ? 0 : code;
}

/* --- the keys --- */

static bool is_named(const struct options *o, struct bytes number)
{
    for (struct bytes rest = bytes_str(options_text(o, FLAG_RESTORE_KEYS, ""));
         rest.len > 0;) {
        if (bytes_equal(bytes_cut(&rest, ','), number)) return true;
    }
    return false;
}

static void add_key(struct user_restore *u, struct bytes path, struct bytes data,
                    const struct key_record *key, uint64_t ttl_ms)
{
    struct buf cert = { 0 };
    struct node n;

    add_op(u, "create", path, data, "ttl_ms", ttl_ms);
    if (key->cert.ptr != NULL && principal_cert_path(&cert, key->cert) &&
        node_find(past_view(u), buf_bytes(&cert), &n))
        add_op(u, "create", buf_bytes(&cert), n.data, "ttl_ms", ttl_ms);
    buf_fini(&cert);
    u->keys_restored++;
}

static int plan_key(struct user_restore *u, struct bytes path, struct bytes data)
{
    const size_t skipped = strlen(ACCESS_KEYS "/");
    const struct bytes number = bytes_of(path.ptr + skipped, path.len - skipped);
    const uint64_t now_ms = clock_utc_ms();
    struct key_record key;

    if (!key_record_read(data, &key) || !bytes_equal(key.user, bytes_str(u->o->words[0])) ||
        (key.until_ms != 0 && key.until_ms <= now_ms))
        return 0;
    const bool is_wanted = is_named(u->o, number) || is_named(u->o, BYTES_LIT("all"));
    const int code = ask_about(u->o, &u->remote, METHOD_STAT, path, NULL, NULL);

    u->keys_named += is_named(u->o, number);
    if (code != ERR_NO_NODE) return code;
    buf_printf(&u->plan, "%s key %.*s%s ", is_wanted ? "+" : " ", PRINTED(number),
               is_wanted ? "" : " stays revoked, unless --keys names it");
    escape_put(&u->plan, key.note);
    buf_put_u8(&u->plan, '\n');
    if (is_wanted)
        add_key(u, path, data, &key,
                key.until_ms == 0 ? UINT64_MAX : key.until_ms - now_ms);
    u->keys_left += !is_wanted;
    return 0;
}

static int plan_keys(struct user_restore *u)
{
    struct buf data = { 0 }; /* the next read of the view ends the node's life */
    struct tree_walk walk;
    struct node n;
    int code = 0;

    tree_walk_init(&walk, past_view(u), BYTES_LIT(ACCESS_KEYS), BYTES_LIT(""));
    while (code == 0 && tree_walk_down(&walk, true, &n)) {
        if (walk.path.len <= strlen(ACCESS_KEYS)) continue;
        buf_clear(&data);
        buf_put_bytes_raw(&data, n.data);
        code = plan_key(u, buf_bytes(&walk.path), buf_bytes(&data));
    }
    tree_walk_fini(&walk);
    buf_fini(&data);
    return code;
}

static int expect_named_keys(const struct user_restore *u)
{
    const char *keys = options_text(u->o, FLAG_RESTORE_KEYS, "all");
    unsigned count = 1;

    for (const char *at = keys; *at != '\0'; at++) count += *at == ',';
    if (strcmp(keys, "all") == 0 || count == u->keys_named) return 0;
    report_note(u->o->command,
                "nothing was changed: --keys %s names a key that %s did not have, or that "
                "has expired; --dry-run without --keys lists the keys",
                keys, u->o->words[0]);
    return CLI_NOT_FOUND;
}

/* --- the command --- */

static int make_plan(struct user_restore *u, struct bytes path)
{
    struct node past;

    if (!node_find(past_view(u), path, &past)) {
        return report_error(
            u->o->command, ERR_NO_NODE,
            "the backup has no such user: choose an earlier backup or time");
    }
    int code = remote_open(&u->remote, u->o, 0);

    if (code != 0) return ask_fail(u->o, code, u->remote.message);
    code = plan_rules(u, path, &past);
    if (code == 0) code = plan_keys(u);
    remote_close(&u->remote);
    return code == 0 ? expect_named_keys(u) : ask_fail(u->o, code, u->remote.message);
}

static int apply(struct user_restore *u)
{
    const int status = online_restore_confirm(u->o, u->o->words[1]);
    struct ask a;

    if (status != 0) return status;
    ask_init(&a, u->o, METHOD_MULTI, true);
    pack_array(&a.params, u->ops_count);
    buf_put_bytes_raw(&a.params, buf_bytes(&u->ops));
    a.args_count = 1;
    return ask_finish(&a, NULL);
}

static int run_plan(struct user_restore *u)
{
    const bool is_dry = options_given(u->o, FLAG_DRY_RUN);
    struct buf text = { 0 };

    if (u->ops_count == 0) buf_put_text(&u->plan, "nothing to change\n");
    int status = u->o->json ? 0 : report_write(u->o->command, buf_bytes(&u->plan));

    if (status == 0 && u->ops_count > 0 && !is_dry) status = apply(u);
    if (status != 0 || !u->o->json) return status;
    buf_printf(&text, "{\"changed\":%s,\"keys\":%u,\"keys_revoked\":%u,\"dry_run\":%s}\n",
               u->ops_count > 0 ? "true" : "false", u->keys_restored, u->keys_left,
               is_dry ? "true" : "false");
    return report_print(u->o->command, &text);
}

int command_user_restore(const struct options *o)
{
    if (!access_name_fits(bytes_str(o->words[0])))
        return report_usage(o->command, "'%s' is not a user name", o->words[0]);
    struct user_restore *u = mem_zalloc(sizeof *u);
    struct buf path = { 0 };
    int status = online_restore_load(&u->source, o, o->words[1], BYTES_LIT(ACCESS_TOP));

    u->o = o;
    path_join(&path, BYTES_LIT(ACCESS_USERS), bytes_str(o->words[0]));
    if (status == 0) {
        status = make_plan(u, buf_bytes(&path));
        past_state_fini(&u->source.past);
    }
    if (status == 0) status = run_plan(u);
    buf_fini(&path);
    buf_fini(&u->ops);
    buf_fini(&u->plan);
    free(u);
    return status;
}
