#include "cli/common/credentials.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/common/configured_servers.h"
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

/* Reads a setting from the server's configuration file. Returns false if it is not set. */
static bool find_value(const char *key, char *value, size_t size)
{
    enum { CONFIG_BYTES_MAX = 1 << 20 }; /* The server has the same limit. */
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
    if (found) snprintf(value, size, "%.*s", PRINTED(s.value));
    buf_fini(&line);
    fclose(f);
    return found;
}

static char optional_tls[512];

/* Lets root authenticate to other servers with the local server's certificate. With `access
 * = closed`, the certificate is always used. In other modes some servers may lack TLS, so
 * the certificate is used only after credentials_offer_certificate(). */
static void take_certificate(void)
{
    char access[32] = "closed", tls[sizeof optional_tls];

    if (getenv("TIDELOCK_TLS") != NULL || !find_value("tls", tls, sizeof tls)) return;
    (void) find_value("access", access, sizeof access);
    if (strcasecmp(access, "closed") == 0) setenv("TIDELOCK_TLS", tls, 1);
    else memcpy(optional_tls, tls, sizeof tls);
}

bool credentials_offer_certificate(void)
{
    return optional_tls[0] != '\0' && setenv("TIDELOCK_TLS", optional_tls, 1) == 0;
}

void credentials_withdraw_certificate(void)
{
    optional_tls[0] = '\0';
    unsetenv("TIDELOCK_TLS");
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

/* Tests the socket by connecting to it, because a killed server leaves its socket file
 * behind. */
static bool is_listening(const char *path)
{
    struct sockaddr_un name = { .sun_family = AF_UNIX };

    if (strlen(path) >= sizeof name.sun_path) return false;
    strcpy(name.sun_path, path);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const bool listens =
        fd >= 0 &&
        (connect(fd, (struct sockaddr *) &name, sizeof name) == 0 || errno == EAGAIN);

    if (fd >= 0) close(fd);
    return listens;
}

static bool surveys_cluster(const char *command)
{
    static const char *const names[] = { "status", "doctor", "restart", "member list",
                                         "init" };

    for (size_t i = 0; command != NULL && i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(command, names[i]) == 0) return true;
    }
    return false;
}

static bool uses_configured_servers;

bool credentials_use_configured_servers(void)
{
    return uses_configured_servers;
}

/* Takes the server addresses from the local server's configuration. Only surveys of the cluster do
 * this. Other commands keep the default address, where a development cluster may be running. */
static void take_configured_servers(struct options *o)
{
    struct servers guessed;

    if (!configured_servers_guess(find_value, &guessed)) return;
    uses_configured_servers = true;
    put_servers(&guessed);
    o->servers = servers;
    take_certificate();
}

/* Makes root use the local server's admin socket if no server was named, so that root can
 * always connect and create the first user. With that socket, whether chosen here or named
 * by the user, root also uses the local server's certificate. */
static void take_socket(struct options *o, bool wants_servers)
{
    char data[512] = DATA_USUAL;
    struct stat s;

    if (geteuid() != 0 || (!wants_servers && strstr(o->servers, "unix:") == NULL)) return;
    (void) find_value("data", data, sizeof data);
    snprintf(servers, sizeof servers, "unix:%s/" ADMIN_SOCKET, data);
    if (wants_servers && surveys_cluster(o->command) &&
        !is_listening(servers + strlen("unix:"))) {
        take_configured_servers(o);
        return;
    }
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
