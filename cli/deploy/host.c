#include "cli/deploy/host.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "core/base/text.h"

enum { PROBE_MS = 3000 };

bool host_probe(const struct host *h, struct probe *p)
{
    struct server local;

    *p = (struct probe){ 0 };
    return server_parse(bytes_str(h->socket), &local) &&
           probe_ask(p, &local, PROBE_MS) == 0;
}

bool host_probe_other(struct bytes address, const char *pem, struct probe *p)
{
    struct server server;

    *p = (struct probe){ .why = "the address is invalid" };
    setenv("TIDELOCK_TLS", pem, 1);
    const bool responds =
        server_parse(text_trim(address), &server) && probe_ask(p, &server, PROBE_MS) == 0;

    setenv("TIDELOCK_TLS", HOST_PEM, 1);
    return responds;
}

bool host_has_data(const struct host *h)
{
    return file_exists(path_of(h->bundle.data, "identity", "").text);
}

bool host_is_forced(const struct host *h)
{
    return options_given(&h->o, FLAG_FORCE);
}

bool host_may_wait(const struct host *h)
{
    usleep(HOST_POLL_US);
    return interrupt_came() == 0 && clock_now_ms() < h->until_ms;
}

/* Prefers the server beside this program, because sudo may leave it out of PATH. */
static void find_server(char path[PATH_MAX])
{
    const ssize_t len = readlink("/proc/self/exe", path, PATH_MAX - sizeof "tidelockd" - 1);

    path[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(path, '/');

    if (slash != NULL) strcpy(slash + 1, "tidelockd");
    if (slash == NULL || access(path, X_OK) != 0) strcpy(path, "tidelockd");
}

int host_run_server(const struct host *h, const char **words)
{
    static char server[PATH_MAX];

    find_server(server);
    words[0] = server;
    setenv(HOST_INSTALLING, "1", 1);
    const int result = program_run(words);

    if (result != PROGRAM_MISSING) return result;
    report_note(h->o.command, "tidelockd is not installed; run the release's install.sh");
    return CLI_FAILED;
}

int host_mark_unfinished(const struct host *h)
{
    (void) utimensat(AT_FDCWD, HOST_UNFINISHED, NULL, 0);
    return file_store(&h->o, HOST_UNFINISHED,
                      BYTES_LIT("Repeat `tidelock deploy install` on this host.\n"));
}

int host_stop_server(const struct host *h)
{
    struct probe p;

    if (h->has_systemd) (void) PROGRAM_RUN("systemctl", "stop", "tidelockd.service");
    if (!host_probe(h, &p)) return CLI_OK;
    report_note(h->o.command, "stop the server on this host, and repeat this command");
    return CLI_FAILED;
}
