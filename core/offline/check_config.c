#include "core/offline/check_config.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/sasl/users.h"
#include "core/server/net/keyring.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/exposed.h"

#define FLAG           "--check-config"
#define CONFIG_DEFAULT "/etc/tidelock/tidelockd.conf"

enum { EXIT_INVALID = 2, EXPIRY_WARN_DAYS = 30 };
enum severity { WARNING, ERROR };

struct check {
    struct config config;
    unsigned count[2]; /* by severity */
    bool has_joined;   /* the data is here, so this is the server's own machine */
    char user[64];     /* whose permissions apply; "": those of the caller */
};

__attribute__((format(printf, 3, 4))) static void
report(struct check *k, enum severity severity, const char *format, ...)
{
    char text[2 * CONFIG_WHY_MAX];
    struct buf line = { 0 };
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    escape_put(&line, bytes_str(text));
    fprintf(stderr, "tidelockd: %s%.*s\n", severity == WARNING ? "warning: " : "",
            (int) line.len, (const char *) line.ptr);
    buf_fini(&line);
    k->count[severity]++;
}

/* --- directories --- */

/* Root can read every file, but the server runs as the owner of its data directory. */
static void become_owner_of_data(struct check *k)
{
    struct stat data;

    if (geteuid() != 0 || stat(k->config.data, &data) != 0 || data.st_uid == 0) return;
    const struct passwd *user = getpwuid(data.st_uid);

    if (user == NULL || initgroups(user->pw_name, user->pw_gid) != 0) return;
    if (setegid(user->pw_gid) != 0 || seteuid(user->pw_uid) != 0) return;
    snprintf(k->user, sizeof k->user, "%s", user->pw_name);
}

static bool is_writable_directory(const char *path)
{
    struct stat s;

    if (stat(path, &s) != 0) return false;
    errno = ENOTDIR;
    return S_ISDIR(s.st_mode) && faccessat(AT_FDCWD, path, W_OK | X_OK, AT_EACCESS) == 0;
}

static void check_parent(struct check *k, enum severity severity, const char *key,
                         const char *path)
{
    char copy[CONFIG_PATH_MAX];

    snprintf(copy, sizeof copy, "%s", path);
    const char *parent = dirname(copy);

    if (path[0] == '\0' || is_writable_directory(parent)) return;
    report(k, severity, "%s: cannot create %s in %s: %s", key, path, parent,
           strerror(errno));
}

static void check_directory(struct check *k, enum severity severity, const char *key,
                            const char *path)
{
    if (path[0] == '\0' || is_writable_directory(path)) return;
    if (errno == ENOENT) check_parent(k, severity, key, path);
    else report(k, severity, "%s: cannot write to %s: %s", key, path, strerror(errno));
}

/* A server that root has run by hand and killed leaves files that only root can use. */
static void check_data_files(struct check *k)
{
    static const char *const names[] = { "lock", "log", "state", "state/CURRENT" };
    char path[CONFIG_PATH_MAX + 16];

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", k->config.data, names[i]);
        if (faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) == 0 || errno == ENOENT)
            continue;
        report(k, ERROR, "data: cannot use %s: %s; run `chown -R --reference=%s %s`", path,
               strerror(errno), k->config.data, k->config.data);
        return;
    }
}

/* With `rejoin`, the server moves the old data aside, whatever it is. */
static void check_identity(struct check *k)
{
    struct config *c = &k->config;
    char why[CONFIG_WHY_MAX] = "";

    if (c->data[0] == '\0' || c->rejoin || !is_writable_directory(c->data)) return;
    check_data_files(k);
    const int code = datadir_check(c, &k->has_joined, why);

    if (code == ERR_NO_MEMBER) {
        report(k, ERROR,
               "data: %s belongs to a server that was removed from the cluster: to add the "
               "server again, set `join = HOST:PORT` and `rejoin = yes`",
               c->data);
    } else if (code != 0) {
        report(k, ERROR, "%s", why);
    }
}

/* A member that has joined may have moved to an address that `members` still gives another. */
static void check_intent(struct check *k)
{
    char why[CONFIG_WHY_MAX];

    if (config_has_wrong_id(&k->config, why))
        report(k, k->has_joined ? WARNING : ERROR, "%s", why);
    if (k->config.force_new_cluster) {
        report(k, WARNING,
               "force-new-cluster disables the checks that prevent a second "
               "cluster: remove it after one start");
    }
}

/* --- addresses --- */

struct listen_address {
    const char *key;
    const struct address *address;
};

/* Binding port 0 does not disturb a running server. */
static void check_host(struct check *k, uv_loop_t *loop, struct listen_address l)
{
    const enum severity severity = k->has_joined ? ERROR : WARNING;
    struct address any_port = *l.address;
    struct sockaddr_storage name = { 0 };

    any_port.port = 0;
    if (address_resolve(loop, &any_port, &name) != 0) {
        report(k, severity, "%s: cannot resolve %s on this machine", l.key, any_port.host);
        return;
    }
    const int fd = socket(name.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || bind(fd, (const struct sockaddr *) &name, sizeof name) != 0) {
        report(k, severity, "%s: this machine cannot listen on %s: %s", l.key,
               any_port.host, strerror(errno));
    }
    if (fd >= 0) close(fd);
}

static bool collide(const struct address *a, const struct address *b)
{
    return address_given(b) && a->port != 0 && a->port == b->port &&
           (address_equal(a, b) || address_is_everywhere(a) || address_is_everywhere(b));
}

static const struct address *peer_address(const struct config *c)
{
    static const struct address none;

    if (c->id == 0) return &c->peer;
    return config_is_alone(c) ? &none : config_peer_listen(c);
}

/* The server does without the admin port if its default address is in use. */
static void check_addresses(struct check *k)
{
    const struct config *c = &k->config;
    const struct listen_address all[] = { { "client", &c->client },
                                          { "peer", peer_address(c) },
                                          { "zookeeper", &c->zookeeper },
                                          { "admin", &c->admin } };
    uv_loop_t loop;

    CHECK(uv_loop_init(&loop) == 0);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        const bool is_default = all[i].address == &c->admin && !c->admin_given;

        if (!address_given(all[i].address)) continue;
        check_host(k, &loop, all[i]);
        for (size_t j = 0; j < i; j++) {
            if (!collide(all[i].address, all[j].address)) continue;
            report(k, is_default ? WARNING : ERROR,
                   "%s and %s both use port %u: change one of them", all[j].key, all[i].key,
                   (unsigned) all[i].address->port);
        }
    }
    CHECK(uv_loop_close(&loop) == 0);
}

/* --- security --- */

static void check_certificate(struct check *k, const struct tls_keys *keys)
{
    const struct config *c = &k->config;
    const struct address *host = address_given(&c->advertise) ? &c->advertise : &c->client;
    const int days = tls_keys_days(keys);

    if (tls_keys_expiry_s(keys) <= time(NULL)) {
        report(
            k, WARNING,
            "tls: a CA in the certificate's chain has expired: see `tidelock cert show`");
    } else if (days <= EXPIRY_WARN_DAYS) {
        report(k, WARNING, "tls: the certificate or a CA in its chain expires in %d days",
               days);
    }
    if (address_given(host) && !address_is_everywhere(host) &&
        !tls_keys_serve_host(keys, host->host)) {
        report(k, WARNING,
               "tls: the certificate is not valid for %s, so clients cannot connect to "
               "that address: set `advertise` to a host name that the certificate lists",
               host->host);
    }
    if (config_has_peers(c) && !tls_keys_match_peers(keys)) {
        report(
            k, WARNING,
            "tls-peers matches none of the names in this server's certificate: add one "
            "of those names to tls-peers on all servers, or they will reject this server");
    }
    if (tls_keys_have_crl(keys)) report(k, ERROR, KEYRING_CRL_UNSUPPORTED);
}

static void check_security(struct check *k)
{
    const struct config *c = &k->config;
    const struct tls_source from = { .files = c->tls,
                                     .peers = c->tls_peers,
                                     .has_peers = config_has_peers(c) };
    char why[TLS_WHY_MAX], exposure[CONFIG_WHY_MAX];

    if (exposure_check(c, exposure) != 0) {
        report(k, ERROR, "%s", exposure);
    } else if (config_is_exposed(c) || (c->tls[0] != '\0' && c->access != ACCESS_CLOSED)) {
        report(k, WARNING,
               "permissions are not enforced, so any client that can connect has full "
               "access: %sset `access = closed`",
               c->tls[0] == '\0' ? "configure `tls` and " : "");
    }
    if (c->tls[0] == '\0') return;
    struct tls_keys *keys = tls_keys_read(&from, why);

    if (keys == NULL) report(k, ERROR, "tls: %s", why);
    else check_certificate(k, keys);
    tls_keys_drop(keys);
}

static void check_sasl_users(struct check *k)
{
    const char *path = k->config.zookeeper_sasl_users;
    char why[SASL_WHY_MAX];

    if (path[0] == '\0' || sasl_users_check(path, why)) return;
    report(k, ERROR, "zookeeper-sasl-users: %s", why);
}

/* --- the command --- */

bool check_config_is_requested(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], FLAG) == 0) return true;
    }
    return false;
}

/* The arguments without FLAG. `FLAG FILE` is short for `FLAG --config FILE`. */
static bool read_config(struct check *k, int argc, char **argv)
{
    char **words = mem_zalloc(((size_t) argc + 3) * sizeof *words), why[CONFIG_WHY_MAX];
    int count = 0;

    for (int i = 0; i < argc; i++) {
        if (strcmp(argv[i], FLAG) != 0) words[count++] = argv[i];
        else if (i + 1 < argc && argv[i + 1][0] != '-') words[count++] = "--config";
    }
    if (count == 1) words[count++] = "--config=" CONFIG_DEFAULT;
    const bool valid = config_read(&k->config, count, words, why) == 0;

    if (!valid) report(k, ERROR, "%s", why);
    free(words);
    return valid;
}

static void check_all(struct check *k)
{
    check_directory(k, ERROR, "data", k->config.data);
    check_identity(k);
    check_intent(k);
    check_directory(k, WARNING, "archive", k->config.archive);
    /* The service manager may create a socket's directory at the start. */
    check_parent(k, WARNING, "client", k->config.client_path);
    check_parent(k, WARNING, "admin", k->config.admin_path);
    check_addresses(k);
    check_security(k);
    check_sasl_users(k);
}

static int print_result(const struct check *k)
{
    printf("the configuration is %s", k->count[ERROR] > 0 ? "invalid" : "valid");
    if (k->count[WARNING] > 0) {
        printf(", with %u warning%s", k->count[WARNING], k->count[WARNING] == 1 ? "" : "s");
    }
    if (k->user[0] != '\0')
        printf(" (checked as user %s, who owns the data directory)", k->user);
    putchar('\n');
    return k->count[ERROR] > 0 ? EXIT_INVALID : EXIT_SUCCESS;
}

int check_config_command(int argc, char **argv)
{
    struct check *k = mem_zalloc(sizeof *k);

    if (read_config(k, argc, argv)) {
        become_owner_of_data(k);
        check_all(k);
    }
    const int status = print_result(k);

    free(k);
    return status;
}
