#include "core/server/setup/bootstrap.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/setup/config_keys.h"
#include "core/server/setup/datadir.h"
#include "core/server/setup/exit_codes.h"
#include "core/server/setup/exposed.h"
#include "core/server/setup/markers.h"
#include "core/server/setup/member_file.h"

/* The environment variable with the addresses ("host:port,...") of the cluster to join. A
 * leading '!' means that the data directory must be moved aside first, because this server has
 * just created a single-server cluster in it. */
#define FOUND "TIDELOCK_FOUND_CLUSTER"

enum { ARGUMENTS_MAX = 256, ARGUMENTS_BYTES_MAX = 64 << 10 };

/* Reads this process's command line. The arguments point into `text`. */
static bool arguments_read(char *text, char *arguments[ARGUMENTS_MAX])
{
    const int fd = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    const ssize_t got = fd < 0 ? -1 : read(fd, text, ARGUMENTS_BYTES_MAX);
    unsigned count = 0;

    if (fd >= 0) close(fd);
    if (got <= 0 || got == ARGUMENTS_BYTES_MAX) return false;
    for (char *at = text; at < text + got; at += strlen(at) + 1) {
        if (count == ARGUMENTS_MAX - 1) return false;
        arguments[count++] = at;
    }
    arguments[count] = NULL;
    return true;
}

void bootstrap_join(const struct identity *i, const char *servers)
{
    char *text = mem_zalloc(ARGUMENTS_BYTES_MAX + 1), *arguments[ARGUMENTS_MAX];
    char value[CONFIG_PATH_MAX + 2];

    snprintf(value, sizeof value, "%s%s", i->joined ? "!" : "", servers);
    if (arguments_read(text, arguments) && setenv(FOUND, value, 1) == 0) {
        log_line(LOG_INFO, "server",
                 "msg=\"the cluster already exists and this data directory is new: joining "
                 "the cluster\" at=%s",
                 servers);
        log_finish();
        execv("/proc/self/exe", arguments);
        /* execv() failed, so the server exits. It finds the cluster again at its next start. */
        _exit(SERVER_EXIT_TEMPORARY);
    }
    free(text);
}

void bootstrap_start(void)
{
    char *text = mem_zalloc(ARGUMENTS_BYTES_MAX + 1), *arguments[ARGUMENTS_MAX];

    if (arguments_read(text, arguments)) execv("/proc/self/exe", arguments);
    free(text);
}

/* The test suite sets the variable, because it creates thousands of clusters. */
static bool is_throwaway(const struct config *c)
{
    return config_is_for_development(c) || getenv("TIDELOCK_TEST_INIT") != NULL;
}

static bool is_local_only(const struct config *c)
{
    if (c->id == 0 || config_has_peers(c) || c->found_or_join) return false;
    if (address_is_exposed(&c->client) || address_is_exposed(&c->zookeeper)) return false;
    return config_is_alone(c) || (!address_is_exposed(config_peer_listen(c)) &&
                                  !address_is_exposed(&c->members[c->id - 1]));
}

bool bootstrap_is_permitted(const struct config *c)
{
    return (is_throwaway(c) || is_local_only(c) ||
            marker_exists(c->data, HOST_MAY_CREATE)) &&
           !member_file_forbids_bootstrap(c);
}

bool bootstrap_forbids_members(const struct config *c)
{
    return is_local_only(c) && !is_throwaway(c);
}

const char *bootstrap_advice(const struct config *c)
{
    if (strcmp(c->file, HOST_CONFIG) == 0 && access(HOST_SERVER_DROPIN, F_OK) == 0)
        return "this server's data directory is empty. The server joins by itself when the "
               "other hosts have a leader, so start them. If it should have data, check "
               "that "
               "the volume is mounted. If all hosts are lost, run `tidelock deploy "
               "restore`";
    if (member_file_forbids_bootstrap(c))
        return c->found_or_join ? DATADIR_EMPTIED_AUTO_TEXT : DATADIR_EMPTIED_TEXT;
    return "this server's data directory is empty. To create a new cluster, start all "
           "initial members, and run `tidelock init` once. If the cluster exists, check "
           "`data`, and that the volume is mounted. If all servers are lost, restore a "
           "backup";
}

int bootstrap_permit(const struct config *c, char why[CONFIG_WHY_MAX])
{
    if (!member_file_forbids_bootstrap(c))
        return marker_write(c->data, HOST_MAY_CREATE, BYTES_LIT(""), why);
    snprintf(why, CONFIG_WHY_MAX, "%s", bootstrap_advice(c));
    return ERR_CONFIG;
}

void bootstrap_read(struct config *c)
{
    const char *found = getenv(FOUND);

    if (found == NULL) return;
    if (c->found_or_join) {
        c->rejoin = *found == '!';
        (void) config_key_set(config_key_find("join"), c, found + (*found == '!'));
    }
    unsetenv(FOUND);
}
