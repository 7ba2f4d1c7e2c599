#include "core/offline/set_aside_command.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/base/host_paths.h"
#include "core/offline/later_writes.h"
#include "core/server/setup/datadir.h"

enum { EXIT_USAGE = 2 };

static int usage(void)
{
    fprintf(stderr,
            "tidelockd: usage: tidelockd set-aside --data DIR|--config FILE\n"
            "Moves a stopped server's data into DIR/aside-DATE-TIME. The server can then\n"
            "join a cluster as a new member, or be restored from a backup.\n");
    return EXIT_USAGE;
}

/* The moves take milliseconds, and stopping between them would split the data. */
static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
}

static int move(const char *data, char aside[DATADIR_ASIDE_MAX], char *why)
{
    struct datadir d;

    if (access(data, F_OK) != 0 && errno == ENOENT) return 0;
    block_signals();
    int code = datadir_lock(&d, data, why);

    if (code != 0) return code;
    code = datadir_set_aside(&d, aside, why);
    datadir_close(&d);
    return code;
}

static int run(const char *data)
{
    char aside[DATADIR_ASIDE_MAX] = "", why[CONFIG_WHY_MAX] = "";
    const int code = move(data, aside, why);

    if (code != 0) {
        fprintf(stderr, "tidelockd: set-aside: %s: %s%s\n", error_name(code), why,
                code == ERR_IN_USE ? "; stop the server first" : "");
        return EXIT_FAILURE;
    }
    if (aside[0] == '\0') printf("%s contains no server data\n", data);
    else
        printf("moved the server's data to %s; delete it when you no longer need it\n",
               aside);
    return EXIT_SUCCESS;
}

/* For `tidelock deploy install`, which explains a refusal. */
static int run_up_to(const char *data, const char *zxid)
{
    char why[CONFIG_WHY_MAX];
    struct datadir d;

    if (datadir_lock(&d, data, why) != 0) {
        fprintf(stderr, "tidelockd: set-aside: %s\n", why);
        return EXIT_FAILURE;
    }
    const bool has_later = later_writes_exist(&d, strtoull(zxid, NULL, 10));

    datadir_close(&d);
    return has_later ? HOST_HAS_LATER_WRITES : run(data);
}

static int run_configured(int argc, char **argv)
{
    struct config *c = mem_zalloc(sizeof *c);
    char why[CONFIG_WHY_MAX];
    int status = EXIT_USAGE;

    if (config_read(c, argc, argv, why) != 0)
        fprintf(stderr, "tidelockd: set-aside: %s\n", why);
    else status = c->data[0] == '\0' ? usage() : run(c->data);
    free(c);
    return status;
}

int set_aside_command(int argc, char **argv)
{
    if (argc < 3 || strcmp(argv[2], "--help") == 0 || strcmp(argv[2], "-h") == 0)
        return usage();
    const bool has_data =
        argc >= 4 && strcmp(argv[2], "--data") == 0 && strlen(argv[3]) < CONFIG_PATH_MAX;

    if (has_data && argc == 4) return run(argv[3]);
    if (has_data && argc == 6 && strcmp(argv[4], "--max-zxid") == 0)
        return run_up_to(argv[3], argv[5]);
    return run_configured(argc - 1, argv + 1);
}
