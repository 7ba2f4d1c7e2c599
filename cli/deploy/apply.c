#include "cli/deploy/apply.h"

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/json.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/ca.h"
#include "core/tls/cert_generate.h"

enum { SSH_FAILED = 255 };

/* The arguments are the host, the directory, the flags and the release's install.sh. Host names need no
 * quoting. /tmp may be mounted with noexec, so the release goes to root's home directory. */
#define SEND_BUNDLE "ssh \"root@$0\" \"tidelock deploy install - $2\" <\"$1/$0.bundle\""
#define SEND_RELEASE                                                                       \
    "cd \"$1\" && tar -c \"$0.bundle\" -C \"${3%/*}\" install.sh bin lib share | ssh "     \
    "\"root@$0\" "                                                                         \
    "\"sh -ec 'd=\\$(mktemp -d ./.tidelock-XXXXXX); trap \\\"rm -r \\$d\\\" EXIT; "        \
    "mkdir \\$d/r; tar -xo -C \\$d/r; \\$d/r/install.sh \\$d/r/$0.bundle $2'\""

struct apply_plan {
    const char *hosts[DIRECTORY_HOSTS_MAX];
    size_t count;
};

static bool bundle_has(const struct deploy_dir *d, const char *host, const char *key)
{
    struct buf bundle = { 0 };

    (void) file_read_if_exists(d->o, path_of(d->path, host, ".bundle").text, &bundle);
    const bool found = settings_find(buf_bytes(&bundle), key).len > 0;

    tls_wipe(&bundle);
    return found;
}

const char *apply_find_rebuilder(const struct deploy_dir *d)
{
    for (size_t i = 0; i < d->count; i++) {
        if (bundle_has(d, d->hosts[i], "rebuild-hosts")) return d->hosts[i];
    }
    return NULL;
}

/* The host that rebuilds the cluster goes first, and so does one that replaces a server, because that
 * server may be down, and no other could then restart. */
static struct apply_plan plan_of(const struct deploy_dir *d)
{
    struct apply_plan p = { .count = 0 };

    for (size_t i = 1; i < d->o->words_count; i++) {
        const char *known = directory_find(d, d->o->words[i]);

        p.hosts[p.count++] = known != NULL ? known : d->o->words[i];
    }
    for (int is_early = 1; is_early >= 0 && d->o->words_count == 1; is_early--) {
        for (size_t i = 0; i < d->count; i++) {
            const char *host = d->hosts[i];

            if ((bundle_has(d, host, "rebuild-hosts") || bundle_has(d, host, "replaces")) ==
                is_early)
                p.hosts[p.count++] = host;
        }
    }
    return p;
}

static void put_flags(struct buf *flags, const struct options *o)
{
    if (options_given(o, FLAG_FORCE)) buf_put_text(flags, " --force");
    if (options_given(o, FLAG_ACCEPT_LOSS)) buf_put_text(flags, " --accept-loss");
    if (options_given(o, FLAG_TIMEOUT))
        buf_printf(flags, " --timeout %ums", (unsigned) o->timeout_ms);
    buf_put_u8(flags, '\0');
}

/* NULL unless this program is in an unpacked release. Another install.sh must not run as root. */
static const char *find_installer(void)
{
    const char *library = program_beside("../lib");

    if (library == NULL ||
        !file_exists(path_of(library, "sysusers.d/tidelock-server", ".conf").text))
        return NULL;
    return program_beside("../install.sh");
}

static int install_on(const struct deploy_dir *d, const char *host)
{
    const char *installer = bundle_has(d, host, "erase") ? NULL : find_installer();
    struct buf flags = { 0 };

    put_flags(&flags, d->o);
    report_note(d->o->command, "installing on %s", host);
    const int status =
        PROGRAM_RUN("/bin/sh", "-c", installer != NULL ? SEND_RELEASE : SEND_BUNDLE, host,
                    d->path, (const char *) flags.ptr, installer);

    buf_fini(&flags);
    if (status == CLI_OK) return CLI_OK;
    report_note(
        d->o->command,
        "the installation on %s failed. Correct the cause, and repeat this command. To "
        "skip a host, name the others",
        host);
    return status == SSH_FAILED         ? CLI_UNREACHABLE
           : status > 0 && status < 126 ? status
                                        : CLI_FAILED;
}

static int install_at_once(const struct deploy_dir *d, const struct apply_plan *p)
{
    int status = CLI_OK, result;

    for (size_t i = 0; i < p->count; i++) {
        const pid_t pid = fork();

        if (pid == 0) _exit(install_on(d, p->hosts[i]));
        if (pid < 0) status = file_fail(d->o, "start ssh for", p->hosts[i]);
    }
    while (wait(&result) > 0) {
        if (status == CLI_OK) status = WIFEXITED(result) ? WEXITSTATUS(result) : CLI_FAILED;
    }
    return status;
}

int apply_bundles(const struct deploy_dir *d)
{
    const struct apply_plan p = plan_of(d);
    bool replaces_ca = false;
    int status = ca_find_replacement(d, &replaces_ca);

    for (size_t i = 0; i < p.count && status == CLI_OK; i++) {
        if (file_exists(path_of(d->path, p.hosts[i], ".bundle").text)) continue;
        report_note(d->o->command, "%s is not a host of %s; nothing was installed",
                    p.hosts[i], d->path);
        status = CLI_NOT_FOUND;
    }
    if (status == CLI_OK && replaces_ca && d->o->words_count == 1)
        return install_at_once(d, &p);
    for (size_t i = 0; i < p.count && status == CLI_OK; i++)
        status = install_on(d, p.hosts[i]);
    return status;
}

int apply_print(const struct deploy_dir *d)
{
    const struct apply_plan p = plan_of(d);
    struct buf text = { 0 };

    buf_put_text(&text, d->o->json ? "{\"hosts\":[" : "The bundles are installed on");
    for (size_t i = 0; i < p.count; i++) {
        if (d->o->json) json_put_after(&text, i > 0 ? "," : "", p.hosts[i]);
        else buf_printf(&text, "%s %s", i > 0 ? "," : "", p.hosts[i]);
    }
    buf_put_text(&text, d->o->json ? "]}\n" : ".\n");
    return report_print(d->o->command, &text);
}
