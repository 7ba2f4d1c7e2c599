/* tidelockd -- the server's program: what is asked on its command line. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/common/std_fds.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/log/log.h"
#include "core/machine/batch.h"
#include "core/rpc/rpc.h"
#include "core/server/admin/metrics.h"
#include "core/offline/check_config.h"
#include "core/server/setup/boot_check.h"
#include "core/server/setup/version.h"
#include "core/offline/recover.h"
#include "core/offline/restore.h"
#include "core/server/server.h"
#include "core/offline/skip_ids.h"
#include "core/offline/set_aside_command.h"

enum { EXIT_USAGE = 2 };

static void print(struct buf *text)
{
    fwrite(text->ptr, 1, text->len, stdout);
    buf_fini(text);
}

static int help(void)
{
    struct buf keys = { 0 };

    printf(
        "Usage: tidelockd --dev                 run a single server without configuration\n"
        "       tidelockd --id N --data DIR --members 1=host:port,... [flags]\n"
        "       tidelockd --config FILE [flags]\n"
        "       tidelockd --check-config [--config FILE] [flags]\n"
        "                                       validate a configuration without starting\n"
        "       tidelockd --join HOST:PORT,... --data DIR --peer HOST:PORT [flags]\n"
        "                                       join an existing cluster\n"
        "       tidelockd recover --data DIR|--config FILE [--from COPY] "
        "--i-lost-the-majority\n"
        "                                       recover from one surviving server or a "
        "copy\n"
        "       tidelockd restore --from FILE --data DIR [flags]\n"
        "                                       create a cluster from a backup (tidelock "
        "backup save)\n"
        "       tidelockd set-aside --data DIR|--config FILE\n"
        "                                       move a stopped server's data to a subdirectory\n"
        "       tidelockd log dump DIR          print the log in a data directory\n"
        "       tidelockd log verify DIR        check the log without printing it\n"
        "       tidelockd --print-protocol | --print-metrics | --version | --help\n"
        "\n"
        "Flags can also be set in FILE as key = value. The command line overrides the "
        "file:\n");
    config_print_keys(&keys);
    print(&keys);
    return EXIT_SUCCESS;
}

static int print_protocol(void)
{
    struct buf text = { 0 };

    rpc_print_protocol(&text);
    print(&text);
    return EXIT_SUCCESS;
}

static int print_metrics(void)
{
    struct buf text = { 0 };

    metrics_print(&text);
    print(&text);
    return EXIT_SUCCESS;
}

/* --- tidelockd log --- */

static void print_line(void *ctx, const char *text)
{
    struct buf line = { 0 };

    (void)ctx;
    escape_put_lines(&line, bytes_str(text));
    buf_put_u8(&line, '\n');
    print(&line);
}

static void drop_line(void *ctx, const char *text)
{
    (void)ctx;
    (void)text;
}

static const struct log_printer dumper = { .line = print_line, .batch = batch_print };
static const struct log_printer judge_only = { .line = drop_line };

static int log_usage(void)
{
    fprintf(stderr, "tidelockd: usage: tidelockd log dump|verify DIR, where DIR is a "
                    "server's data directory\n");
    return EXIT_USAGE;
}

/* The directory is the last argument; `--data` before it may be written, as for a server. */
static int log_command(int argc, char **argv)
{
    char dir[CONFIG_PATH_MAX + 8], why[CONFIG_WHY_MAX] = "";

    if (argc < 4 || argc > 5) return log_usage();
    if (argc == 5 && strcmp(argv[3], "--data") != 0) return log_usage();
    if (argv[argc - 1][0] == '-') return log_usage();
    bool dump = strcmp(argv[2], "dump") == 0;
    if (!dump && strcmp(argv[2], "verify") != 0) return log_usage();
    if (strlen(argv[argc - 1]) >= CONFIG_PATH_MAX) return log_usage();
    snprintf(dir, sizeof dir, "%s/log", argv[argc - 1]);
    int code = log_dump(dir, dump ? &dumper : &judge_only, why, sizeof why);
    fflush(stdout);
    if (code != 0) {
        fprintf(stderr, "tidelockd: %s: %s\n", error_name(code), why);
        return EXIT_FAILURE;
    }
    if (!dump) puts("the log is intact");
    return EXIT_SUCCESS;
}

/* --- tidelockd recover --- */

static int recover_usage(void)
{
    fprintf(stderr,
            "tidelockd: usage: tidelockd recover --data DIR|--config FILE [--from COPY]\n"
            "                                    --i-lost-the-majority\n"
            "Use this command only if a majority of the voters is permanently lost, or to\n"
            "recover from a copy of a data directory. Writes stored only on the lost servers\n"
            "are lost, even if they were acknowledged.\n"
            "  1. Choose ONE surviving server: the one that has applied the most log entries\n"
            "     (see tidelock status or tidelockd log dump).\n"
            "  2. Run the command on that server only.\n"
            "  3. Keep all other servers stopped until you have run tidelockd set-aside there.\n"
            "--from COPY copies the directory COPY into DIR; the old contents are moved aside.\n"
            "--config FILE reads the server's settings from FILE.\n"
            "--skip-ids N raises each ID sequence by N, for the numbers of the lost writes.\n"
            "--force-new-cluster lets the server start although it finds another cluster.\n");
    return EXIT_USAGE;
}

/* Where the server is, and who, as its configuration says. */
static int recover_configured(const char *file, struct config *c, struct recover_ask *ask)
{
    char *const arguments[] = { "tidelockd", "--config", (char *)file, NULL };
    char why[CONFIG_WHY_MAX];

    if (config_read(c, 3, (char **)arguments, why) != 0) {
        fprintf(stderr, "tidelockd: recover: %s\n", why);
        return EXIT_USAGE;
    }
    if (ask->data == NULL) ask->data = c->data;
    ask->id = c->id;
    if (c->id != 0) ask->peer = *config_peer_told(c);
    return EXIT_SUCCESS;
}

static int recover_now(const struct recover_ask *ask)
{
    char why[CONFIG_WHY_MAX] = "";
    struct buf say = { 0 };
    const int code = recover_run(ask, &say, why, sizeof why);

    print(&say);
    if (code == 0) return EXIT_SUCCESS;
    fprintf(stderr, "tidelockd: recover: %s: %s\n", error_name(code), why);
    return EXIT_FAILURE;
}

static int recover_command(int argc, char **argv)
{
    struct recover_ask ask = { 0 };
    struct config *config = mem_zalloc(sizeof *config);
    const char *file = NULL;
    int status = EXIT_SUCCESS;
    bool sure = false, sound = true;

    for (int i = 2; i < argc && sound; i++) {
        const char **value = strcmp(argv[i], "--data") == 0     ? &ask.data
                             : strcmp(argv[i], "--from") == 0   ? &ask.from
                             : strcmp(argv[i], "--config") == 0 ? &file
                                                                : NULL;

        if (strcmp(argv[i], "--i-lost-the-majority") == 0) {
            sure = true;
        } else if (strcmp(argv[i], "--force-new-cluster") == 0) {
            ask.forces = true;
        } else if (strcmp(argv[i], "--skip-ids") == 0 && i + 1 < argc) {
            sound = skip_ids_parse(argv[++i], &ask.skip_ids);
        } else if (value != NULL && i + 1 < argc) {
            *value = argv[++i];
        } else {
            sound = false;
        }
    }
    if (!sound || !sure || (ask.data == NULL && file == NULL)) status = recover_usage();
    if (status == EXIT_SUCCESS && file != NULL) status = recover_configured(file, config, &ask);
    if (status == EXIT_SUCCESS) status = recover_now(&ask);
    free(config);
    return status;
}

/* --- the server --- */

static int serve(int argc, char **argv)
{
    struct config *config = mem_zalloc(sizeof *config);
    char why[CONFIG_WHY_MAX] = "";
    const int code = config_read(config, argc, argv, why);
    int status = code == ERR_BUSY ? SERVER_EXIT_TEMPORARY : EXIT_USAGE;

    if (code != 0) {
        fprintf(stderr, "tidelockd: %s\n", why);
    } else {
        boot_check_start(config, argc, argv);
        status = server_run(config);
        boot_check_stop();
    }
    free(config);
    return status;
}

int main(int argc, char **argv)
{
    const char *first = argc > 1 ? argv[1] : "";

    std_fds_open();
    server_handle_out_of_memory();
    if (strcmp(first, "log") == 0) return log_command(argc, argv);
    if (strcmp(first, "recover") == 0) return recover_command(argc, argv);
    if (strcmp(first, "restore") == 0) return restore_command(argc, argv);
    if (strcmp(first, "set-aside") == 0) return set_aside_command(argc, argv);
    if (strcmp(first, "--help") == 0 || strcmp(first, "-h") == 0) return help();
    if (strcmp(first, "--print-protocol") == 0) return print_protocol();
    if (strcmp(first, "--print-metrics") == 0) return print_metrics();
    if (strcmp(first, "--version") == 0) {
        puts("tidelockd " TIDELOCK_VERSION);
        return EXIT_SUCCESS;
    }
    if (check_config_is_requested(argc, argv)) return check_config_command(argc, argv);
    return serve(argc, argv);
}
