#include "cli/common/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/report.h"
#include "core/base/os_input.h"
#include "core/base/setting.h"
#include "core/base/text.h"
#include "core/client/access_file.h"

#define CONFIG       "/etc/tidelock/tidelockd.conf"
#define DATA_USUAL   "/var/lib/tidelock"
#define ADMIN_SOCKET "admin.sock" /* in the server's data directory */

static char servers[SERVERS_MAX * SERVER_TEXT_MAX];

static void put_servers(const struct servers *s)
{
    size_t len = 0;

    for (size_t i = 0; i < s->count; i++) {
        char text[SERVER_TEXT_MAX];

        len += (size_t) snprintf(servers + len, sizeof servers - len, "%s%s",
                                 i == 0 ? "" : ",", server_text(&s->at[i], text));
    }
}

static void take_file(struct options *o, const char *path, bool wants_servers)
{
    struct access_file f;
    char why[ACCESS_FILE_WHY_MAX];

    if (access_file_read(&f, path, why)) {
        if (f.is_open_to_all) {
            report_note(o->command,
                        "%s is readable by every user of this machine; run: chmod 600 %s",
                        path, path);
        }
        if (wants_servers && f.access.servers.count > 0) {
            put_servers(&f.access.servers);
            o->servers = servers;
        }
    }
    access_file_wipe(&f);
}

/* Reads a key of the server's configuration, as the server does. False: it is not set. */
static bool find_value(const char *key, char *value, size_t size)
{
    enum { CONFIG_BYTES_MAX = 1 << 20 }; /* as in the server */
    FILE *f = os_input_fopen(CONFIG);
    struct os_input in = { .file = f, .bytes_max = CONFIG_BYTES_MAX };
    struct buf line = { 0 };
    struct setting s;
    bool found = false;

    if (f == NULL) return false;
    while (!found && os_input_line(&in, &line, CONFIG_BYTES_MAX)) {
        found = setting_read(text_without_bom(buf_bytes(&line)), &s) == NULL &&
                s.value.len > 0 && strcmp(s.key, key) == 0;
    }
    if (found) snprintf(value, size, "%.*s", (int) s.value.len, (const char *) s.value.ptr);
    buf_fini(&line);
    fclose(f);
    return found;
}

/* Other servers know root by the certificate of this one. While they move to TLS, some have
 * none yet, and all take everybody. */
static void take_certificate(void)
{
    char access[32] = "closed", tls[512];

    (void) find_value("access", access, sizeof access);
    if (strcasecmp(access, "closed") != 0 || !find_value("tls", tls, sizeof tls)) return;
    setenv("TIDELOCK_TLS", tls, 0);
}

static bool names_file(const char *list, const struct stat *file)
{
    struct servers named;
    struct stat s;

    if (servers_parse(list, &named) != 0 || named.count != 1) return false;
    return server_is_path(&named.at[0]) &&
           stat(named.at[0].host + strlen("unix:"), &s) == 0 && s.st_dev == file->st_dev &&
           s.st_ino == file->st_ino;
}

/* So that root is never locked out, and can make the first user. Naming the same socket has
 * the same effect as naming no server. */
static void take_socket(struct options *o, bool wants_servers)
{
    char data[512] = DATA_USUAL;
    struct stat s;

    if (geteuid() != 0 || (!wants_servers && strstr(o->servers, "unix:") == NULL)) return;
    (void) find_value("data", data, sizeof data);
    snprintf(servers, sizeof servers, "unix:%s/" ADMIN_SOCKET, data);
    if (stat(servers + strlen("unix:"), &s) != 0 || !S_ISSOCK(s.st_mode)) return;
    if (wants_servers) o->servers = servers;
    if (wants_servers || names_file(o->servers, &s)) take_certificate();
}

void credentials_take(struct options *o)
{
    const char *env = getenv("TIDELOCK_SERVERS");
    const bool is_flag = options_given(o, FLAG_ACCESS);
    const bool has_env = env != NULL && env[0] != '\0' && !is_flag;

    if (is_flag) setenv("TIDELOCK_ACCESS", o->text[FLAG_ACCESS], 1);
    const char *path = access_file_path(NULL);
    const bool wants_servers = !options_given(o, FLAG_SERVERS) && !has_env;

    if (path != NULL) take_file(o, path, wants_servers);
    else take_socket(o, wants_servers);
}

bool credentials_check(char *why, size_t size)
{
    const char *path = access_file_path(NULL);
    char mistake[ACCESS_FILE_WHY_MAX];
    struct access_file f;

    if (path == NULL) return true;
    const bool good = access_file_read(&f, path, mistake);

    access_file_wipe(&f);
    if (!good) snprintf(why, size, "%s", mistake);
    return good;
}
