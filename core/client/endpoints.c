#include "core/client/endpoints.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/client/access_file.h"
#include "core/client/client.h"

static bool is_named(const char *text)
{
    return text != NULL && text[0] != '\0';
}

const char *endpoints_access(const tl_options *o)
{
    const bool is_local = o->servers != NULL && strncmp(o->servers, "local:", 6) == 0;

    return is_local ? NULL : access_file_path(o->access);
}

static int find_named(const tl_options *o, struct local *local, struct servers *servers)
{
    char why[SERVERS_WHY_MAX];
    int code;
    const char *text = local_begin(local, o->servers, &code);

    if (code != 0) return client_fail(code, local->why);
    code = servers_parse_why(text, servers, why);
    if (code == 0) return 0;
    if (!is_named(text)) return client_fail(code, why);
    const char *variable = getenv("TIDELOCK_SERVERS");
    const bool is_variable = variable != NULL && strcmp(variable, text) == 0;
    char message[SERVERS_WHY_MAX + 32];

    snprintf(message, sizeof message, "%s (in %s)", why,
             is_variable ? "TIDELOCK_SERVERS" : "the option `servers`");
    return client_fail(code, message);
}

static bool any_address(const struct servers *s)
{
    for (size_t i = 0; i < s->count; i++) {
        if (!server_is_path(&s->at[i])) return true;
    }
    return false;
}

/* Warns if all local users can read the access file. The warning goes to the application's
 * stderr, so it is printed only if $TIDELOCK_DEBUG is set. */
static void tell_of_readers(const struct access_file *f, const char *path)
{
    if (!f->is_open_to_all || getenv("TIDELOCK_DEBUG") == NULL) return;
    fprintf(stderr,
            "libtidelock: %s is readable by every user of this machine: restrict "
            "it with chmod 600\n",
            path);
}

static int check_access(const tl_options *o, const struct access_file *f, const char *path,
                        const struct servers *servers)
{
    char why[CLIENT_TLS_WHY_MAX] = "";

    tell_of_readers(f, path);
    if (!any_address(servers) || client_tls_check(&f->access, path, o->tls, why)) return 0;
    return client_fail(ERR_CONFIG, why);
}

static int find_with(const tl_options *o, const char *path, struct local *local,
                     struct servers *servers)
{
    struct access_file f;
    char why[ACCESS_FILE_WHY_MAX];
    int code = 0;

    *local = (struct local){ 0 };
    if (!access_file_read(&f, path, why)) {
        code = client_fail(ERR_CONFIG, why);
    } else if (is_named(o->servers)) {
        code = find_named(o, local, servers);
    } else if (f.access.servers.count > 0) {
        *servers = f.access.servers;
    } else {
        snprintf(why, sizeof why,
                 "%.200s lists no servers: add the line `servers = HOST:PORT`", path);
        code = client_fail(ERR_CONFIG, why);
    }
    if (code == 0) code = check_access(o, &f, path, servers);
    access_file_wipe(&f);
    return code;
}

int endpoints_find(const tl_options *o, struct local *local, struct servers *servers)
{
    const char *path = endpoints_access(o);
    char why[CLIENT_TLS_WHY_MAX];

    if (path != NULL) return find_with(o, path, local, servers);
    if (!client_tls_check(NULL, NULL, o->tls, why)) return client_fail(ERR_CONFIG, why);
    return find_named(o, local, servers);
}
