/* user.c -- `tidelock user add` and `user remove`: manages users and their keys.
 *
 * A server generates the key and returns it only once, so its file is created first. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/auth/access_file.h"
#include "core/access/key.h"
#include "core/base/errors.h"
#include "core/base/level.h"

/* After a first start the leader may have lost sight of a server for a moment. */
enum { MEET_MS = 5000, LOOK_US = 50000 };

/* For these two codes, the server's explanation is complete and the code's own text misleads. */
static int fail(const struct options *o, int code, const char *message)
{
    const char *name = error_name(code);

    if ((code != ERR_BAD_PARAMS && code != ERR_IN_USE) ||
        strncmp(message, name, strlen(name)) != 0)
        return ask_fail(o, code, message);
    report_note(o->command, "%s", message);
    return (int) report_exit_of(code);
}

/* --- add --- */

struct added {
    uint64_t number;
    struct buf key, cluster, ca;
};

static void take_text(struct buf *to, const msgpack_object *from)
{
    buf_clear(to);
    buf_put_bytes_raw(to, rpc_bytes(from));
}

static void on_added(void *ctx, const msgpack_object *result)
{
    struct added *a = ctx;

    a->number = rpc_uint(rpc_member(result, "number"), 0);
    take_text(&a->key, rpc_member(result, "key"));
    take_text(&a->cluster, rpc_member(result, "cluster"));
    take_text(&a->ca, rpc_member(result, "ca"));
}

static void added_fini(struct added *a)
{
    if (a->key.ptr != NULL) explicit_bzero(a->key.ptr, a->key.cap);
    buf_fini(&a->key);
    buf_fini(&a->cluster);
    buf_fini(&a->ca);
}

/* What the servers tell of themselves, by id; or where this command has found one. */
static void find_servers(const struct dial *d, struct servers *s)
{
    s->count = 0;
    servers_add_learnt(s, &d->learnt);
    for (size_t i = 0; i < d->given.count && s->count < SERVERS_MAX; i++) {
        const bool known = s->count > 0 || server_is_path(&d->given.at[i]);

        if (!known) s->at[s->count++] = d->given.at[i];
    }
}

static void ask_add(struct ask *a, const struct options *o)
{
    ask_init(a, o, METHOD_USER_ADD, true);
    pack_cstr(&a->params, o->words[0]);
    a->args_count = 1;
    if (options_given(o, FLAG_ADMIN)) {
        ask_option(a, "admin");
        pack_bool(&a->options, true);
    }
    if (options_given(o, FLAG_NOTE)) {
        ask_option(a, "note");
        pack_cstr(&a->options, o->text[FLAG_NOTE]);
    }
    if (options_given(o, FLAG_CERT)) {
        ask_option(a, "cert");
        pack_cstr(&a->options, o->text[FLAG_CERT]);
    }
    if (options_given(o, FLAG_KEY_TTL)) {
        ask_option(a, "ttl_ms");
        pack_uint(&a->options, o->number[FLAG_KEY_TTL]);
    }
}

/* A key that nobody has is taken back. */
static void take_back(const struct options *o, struct remote *remote, uint64_t number)
{
    struct ask a;

    ask_init(&a, o, METHOD_USER_REMOVE, true);
    pack_cstr(&a.params, o->words[0]);
    a.args_count = 1;
    ask_option(&a, "key");
    pack_uint(&a.options, number);
    (void) ask_send(&a, remote, NULL, NULL);
    ask_fini(&a);
}

static int tell_added(const struct options *o, const char *path, uint64_t number)
{
    struct buf text = { 0 };

    if (options_given(o, FLAG_QUIET) || (path != NULL && strcmp(path, "-") == 0))
        return CLI_OK;
    if (o->json) {
        buf_printf(&text, "{\"name\":\"%s\",\"number\":%llu,\"file\":", o->words[0],
                   (unsigned long long) number);
        if (path == NULL) {
            buf_put_bytes_raw(&text, BYTES_LIT("null"));
        } else {
            json_put_string(&text, bytes_str(path));
        }
        buf_put_bytes_raw(&text, BYTES_LIT("}\n"));
    } else if (path != NULL) {
        buf_printf(&text, "%s\n", path);
    }
    const int status = report_write(o->command, buf_bytes(&text));

    buf_fini(&text);
    return status;
}

static int write_file(const struct options *o, struct remote *remote,
                      struct user_access_file *f, const struct added *added)
{
    struct servers servers;
    const struct user_access access = { .name = bytes_str(o->words[0]),
                                        .note = bytes_str(options_text(o, FLAG_NOTE, "")),
                                        .cluster = buf_bytes(&added->cluster),
                                        .key = buf_bytes(&added->key),
                                        .ca = buf_bytes(&added->ca),
                                        .servers = &servers };

    find_servers(&remote->connection.dial, &servers);
    const int status = user_access_file_fill(o, f, &access);

    if (status != CLI_OK) {
        take_back(o, remote, added->number);
        return status;
    }
    if (added->ca.len == 0) {
        report_note(o->command,
                    "the access file %s works only over Unix sockets, because the servers "
                    "do not use TLS. For network access, configure `tls` on the servers, "
                    "then create a new access file",
                    f->path);
    } else if (servers.count == 0) {
        report_note(o->command,
                    "no server reported its address; add the line `servers = HOST:PORT` "
                    "to the access file %s",
                    f->path);
    }
    return tell_added(o, f->path, added->number);
}

/* --- users need what this version stores --- */

struct user_levels {
    uint64_t newest;
};

static void on_levels(void *ctx, const msgpack_object *result)
{
    struct user_levels *l = ctx;

    l->newest = rpc_uint(rpc_member(result, "level_newest"), 1);
}

static int ask_level_up(const struct options *o, struct remote *remote)
{
    struct user_levels levels = { 0 };
    struct ask a;

    ask_init(&a, o, METHOD_STATUS, false);
    int code = ask_send(&a, remote, on_levels, &levels);
    ask_fini(&a);
    if (code != 0 || levels.newest < LEVEL_0_2) return code != 0 ? code : ERR_NOT_ALL_READY;
    ask_init(&a, o, METHOD_UPGRADE, false);
    pack_uint(&a.params, LEVEL_0_2);
    a.args_count = 1;
    code = ask_send(&a, remote, NULL, NULL);
    ask_fini(&a);
    if (code == 0 && !options_given(o, FLAG_QUIET)) {
        report_note(
            o->command,
            "user accounts need a newer data format, so this command raised the cluster's "
            "format level to 2");
    }
    return code;
}

/* Level 1 cannot store users. Never go above level 2 here: only that level can be rolled
 * back. */
static int send_add(const struct options *o, struct remote *remote, struct added *added)
{
    const uint64_t until_ms = clock_now_ms() + MEET_MS;
    struct ask a;
    int code;

    ask_add(&a, o);
    while ((code = ask_send(&a, remote, on_added, added)) == ERR_NOT_ALL_READY) {
        code = ask_level_up(o, remote);
        if (code != 0 && (code != ERR_NOT_ALL_READY || clock_now_ms() >= until_ms)) break;
        if (code != 0) usleep(LOOK_US);
    }
    ask_fini(&a);
    return code;
}

static int add(const struct options *o, struct user_access_file *f)
{
    struct added added = { 0 };
    struct remote remote;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS), status;

    if (code != 0) return ask_fail(o, code, remote.message);
    code = send_add(o, &remote, &added);
    if (code != 0) {
        status = fail(o, code, remote.message);
    } else if (f == NULL) {
        status = tell_added(o, NULL, added.number);
    } else {
        status = write_file(o, &remote, f, &added);
    }
    added_fini(&added);
    remote_close(&remote);
    return status;
}

int command_user_add(const struct options *o)
{
    struct user_access_file f;

    if (!access_name_fits(bytes_str(o->words[0]))) {
        return report_usage(
            o->command, "a user name must be 1 to %d letters, digits, _ and -, not '%s'",
            ACCESS_NAME_MAX, o->words[0]);
    }
    if (options_given(o, FLAG_CERT) && options_given(o, FLAG_ACCESS_TO)) {
        return report_usage(o->command,
                            "--to cannot be combined with --cert, because --cert writes "
                            "no access file. Write the access file yourself: it needs a "
                            "`servers = ...` line, the CA certificate, and the user's "
                            "certificate and private key");
    }
    if (options_given(o, FLAG_CERT)) return add(o, NULL); /* there is no key */
    int status = user_access_file_make(o, o->words[0], &f);

    if (status != CLI_OK) return status;
    status = add(o, &f);
    user_access_file_drop(&f); /* unless it was filled */
    return status;
}

/* --- remove --- */

int command_user_remove(const struct options *o)
{
    struct remote remote;
    struct ask a;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    ask_init(&a, o, METHOD_USER_REMOVE, true);
    pack_cstr(&a.params, o->words[0]);
    a.args_count = 1;
    if (options_given(o, FLAG_KEY)) {
        ask_option(&a, "key");
        pack_uint(&a.options, o->number[FLAG_KEY]);
    }
    code = ask_send(&a, &remote, NULL, NULL);
    const int status = code == 0 ? CLI_OK : fail(o, code, remote.message);

    ask_fini(&a);
    remote_close(&remote);
    return status;
}
