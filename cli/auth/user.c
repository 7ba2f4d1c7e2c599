/* user.c -- `tidelock user add` and `user remove`: manages users and their keys.
 *
 * A server generates the key and returns it only once, so its file is created first. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/auth/access_file.h"
#include "cli/auth/own_overlaps.h"
#include "core/access/key.h"
#include "core/base/errors.h"

/* Prints an error and returns the exit status. For bad_params and in_use, prints only the
 * server's message, because the usual explanation of these codes would mislead here. */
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

static void on_added(void *ctx, const msgpack_object *result)
{
    struct added *a = ctx;

    a->number = field_uint(result, "number");
    buf_put_bytes_raw(&a->key, field_bytes(result, "key"));
    buf_put_bytes_raw(&a->cluster, field_bytes(result, "cluster"));
    buf_put_bytes_raw(&a->ca, field_bytes(result, "ca"));
}

static void added_fini(struct added *a)
{
    if (a->key.ptr != NULL) explicit_bzero(a->key.ptr, a->key.cap);
    buf_fini(&a->key);
    buf_fini(&a->cluster);
    buf_fini(&a->ca);
}

/* Lists the addresses that the servers advertise, or else the addresses that this command was
 * given. */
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
    ask_init_with(a, o, METHOD_USER_ADD, true, bytes_str(o->words[0]));
    ask_switch(a, FLAG_ADMIN, "admin");
    ask_text(a, FLAG_NOTE, "note");
    ask_text(a, FLAG_CERT, "cert");
    ask_number(a, FLAG_TTL, "ttl_ms");
}

/* Deletes a new key that could not be delivered to the user. */
static void take_back(const struct options *o, struct remote *remote, uint64_t number)
{
    struct ask a;

    ask_init_with(&a, o, METHOD_USER_REMOVE, true, bytes_str(o->words[0]));
    ask_option_uint(&a, "key", number);
    (void) ask_send_once(&a, remote, NULL, NULL);
}

static int tell_added(const struct options *o, const char *path, uint64_t number)
{
    struct buf text = { 0 };

    if (options_given(o, FLAG_QUIET) || (path != NULL && strcmp(path, "-") == 0))
        return CLI_OK;
    if (o->json) {
        buf_printf(&text, "{\"name\":\"%s\",\"number\":%llu,\"file\":", o->words[0],
                   (unsigned long long) number);
        if (path == NULL) buf_put_text(&text, "null");
        else json_put_string(&text, bytes_str(path));
        buf_put_text(&text, "}\n");
    } else if (path != NULL) {
        buf_printf(&text, "%s\n", path);
    }
    return report_print(o->command, &text);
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

static int send_add(const struct options *o, struct remote *remote, struct added *added)
{
    struct ask a;

    ask_add(&a, o);
    const int code = ask_send(&a, remote, on_added, added);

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
    if (status == CLI_OK) own_overlaps_warn(o, &remote, true);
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
    /* A certificate needs no key file. */
    if (options_given(o, FLAG_CERT)) return add(o, NULL);
    int status = user_access_file_make(o, o->words[0], &f);

    if (status != CLI_OK) return status;
    status = add(o, &f);
    user_access_file_drop(&f); /* This does nothing if the key was written. */
    return status;
}

/* --- remove --- */

int command_user_remove(const struct options *o)
{
    struct remote remote;
    struct ask a;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    ask_init_with(&a, o, METHOD_USER_REMOVE, true, bytes_str(o->words[0]));
    ask_number(&a, FLAG_KEY, "key");
    code = ask_send_once(&a, &remote, NULL, NULL);
    const int status = code == 0 ? CLI_OK : fail(o, code, remote.message);

    remote_close(&remote);
    return status;
}
