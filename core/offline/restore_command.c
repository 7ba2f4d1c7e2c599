/* restore_command.c -- `tidelockd restore`, which takes its own flags and all server
 * flags. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/base/errors.h"
#include "core/offline/restore.h"
#include "core/server/setup/config_keys.h"
#include "core/offline/skip_ids.h"

enum { EXIT_USAGE = 2, QUIET_S = 2, LINE_S = 10 };

struct telling {
    time_t begun, told;
};

static int usage(void)
{
    fprintf(
        stderr,
        "tidelockd: usage: tidelockd restore --from FILE --data DIR|--config FILE [flags]\n"
        "           [--archive DIR] [--to-zxid N | --to-time 2026-01-31T14:05:00Z]\n"
        "           [--accept-loss] [--skip-ids N]\n"
        "Creates a single-server cluster from a backup that `tidelock backup save` wrote.\n"
        "The server's addresses come from the flags or the configuration file.\n"
        "Run it on ONE machine. Its data directory must be empty: see tidelockd "
        "set-aside.\n"
        "Afterwards, start the server with the same settings and let other servers join "
        "it.\n"
        "  --from -        read the backup from standard input\n"
        "  --archive DIR   replay the later changes from DIR (default: the `archive` "
        "setting)\n"
        "  --to-zxid N     stop the replay at this transaction ID\n"
        "  --to-time TIME  stop the replay at this time, which ends in Z or an offset\n"
        "  --accept-loss   continue if the archive is missing, damaged or has a gap, and\n"
        "                  serve without waiting for all former members to return empty\n"
        "  --skip-ids N    raise each ID sequence by N, for the numbers of lost writes\n"
        "The restore fails if the archive ends before the requested zxid or time. It "
        "keeps\n"
        "the revocations and sequence numbers that the archive has after that point.\n");
    return EXIT_USAGE;
}

static bool read_zxid(const char *text, uint64_t *zxid)
{
    char *end;

    errno = 0;
    *zxid = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && *end == '\0' && errno == 0 && *zxid > 0;
}

static bool take_flag(const char *name, const char *value, struct restore_ask *ask)
{
    if (strcmp(name, "--from") == 0) {
        ask->from = value;
    } else if (strcmp(name, "--archive") == 0) {
        ask->moment.archive = value;
    } else if (strcmp(name, "--skip-ids") == 0) {
        return skip_ids_parse(value, &ask->skip_ids);
    } else if (strcmp(name, "--to-zxid") == 0) {
        return read_zxid(value, &ask->moment.to_zxid);
    } else {
        return replay_parse_time(value, &ask->moment.to_time_ms);
    }
    return true;
}

static bool is_ours(const char *name)
{
    return strcmp(name, "--from") == 0 || strcmp(name, "--archive") == 0 ||
           strcmp(name, "--to-zxid") == 0 || strcmp(name, "--to-time") == 0 ||
           strcmp(name, "--skip-ids") == 0;
}

/* Splits each restore flag of the form --NAME=VALUE into two words. Otherwise --archive=DIR
 * would be parsed as a server flag, and the archive would not be replayed. */
static void split_flags(int argc, char **argv, char **words, int *count)
{
    for (int i = 0; i < argc; i++) {
        char *equals = strchr(argv[i], '=');

        words[(*count)++] = argv[i];
        if (equals == NULL) continue;
        *equals = '\0';
        if (is_ours(argv[i])) words[(*count)++] = equals + 1;
        else *equals = '=';
    }
}

/* Reports that --from is missing. Also lists the unknown flags, because one of them may be
 * a misspelled --from. */
static void report_missing_from(char **rest, int count)
{
    for (int i = 1; i < count; i++) {
        char name[64];

        if (strcmp(rest[i], "--help") == 0 || strcmp(rest[i], "-h") == 0) return;
        if (sscanf(rest[i], "--%63[^=]", name) != 1 || strcmp(name, "config") == 0)
            continue;
        if (config_key_find(name) == NULL)
            fprintf(stderr, "tidelockd: restore: --%s is not a known flag\n", name);
    }
    fprintf(stderr, "tidelockd: restore: no backup file specified: pass --from FILE\n");
}

/* Parses the restore flags, and leaves the server's flags in `rest`. Returns false if a restore
 * flag has a missing or invalid value. */
static bool take_flags(int argc, char **argv, struct restore_ask *ask, char **rest,
                       int *count)
{
    rest[(*count)++] = argv[0];
    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--accept-loss") == 0) {
            ask->moment.accepts_loss = true;
        } else if (!is_ours(argv[i])) {
            rest[(*count)++] = argv[i];
        } else if (i + 1 == argc || !take_flag(argv[i], argv[i + 1], ask)) {
            fprintf(stderr, "tidelockd: restore: %s needs %s\n", argv[i],
                    strcmp(argv[i], "--to-time") == 0
                        ? replay_time_advice(i + 1 < argc ? argv[i + 1] : "").text
                    : strcmp(argv[i], "--to-zxid") == 0  ? "a number"
                    : strcmp(argv[i], "--skip-ids") == 0 ? "a number up to 10^12"
                                                         : "a path");
            return false;
        } else {
            i++;
        }
    }
    if (ask->from == NULL) {
        report_missing_from(rest, *count);
        return false;
    }
    if (ask->moment.to_zxid == 0 || ask->moment.to_time_ms == 0) return true;
    fprintf(stderr, "tidelockd: restore: pass either --to-zxid or --to-time, not both\n");
    return false;
}

static void tell(void *ctx, uint64_t bytes)
{
    struct telling *t = ctx;
    const time_t now = time(NULL);

    if (now - t->begun < QUIET_S || now - t->told < (t->told == 0 ? 0 : LINE_S)) return;
    t->told = now;
    fprintf(stderr, "tidelockd: restore: %llu MB read so far\n",
            (unsigned long long) (bytes / 1000000));
}

static int run(const struct restore_ask *flags)
{
    struct telling telling = { .begun = time(NULL) };
    char why[CONFIG_WHY_MAX] = "";
    struct buf say = { 0 };

    struct restore_ask ask = *flags;

    if (ask.moment.archive == NULL && ask.config->archive[0] != '\0') {
        ask.moment.archive = ask.config->archive;
    }

    ask.progress = tell;
    ask.ctx = &telling;
    const int code = restore_run(&ask, &say, why);
    if (say.len > 0) fwrite(say.ptr, 1, say.len, stdout);
    buf_fini(&say);
    if (code == 0) return EXIT_SUCCESS;
    fprintf(stderr, "tidelockd: restore: %s: %s\n", error_name(code), why);
    return EXIT_FAILURE;
}

/* The server ID defaults to 1. */
static bool read_config(struct config *c, int count, char **arguments, char *why)
{
    int code = config_read(c, count, arguments, why);

    if (code != 0 && c->id == 0 && c->join[0] == '\0') {
        arguments[count++] = "--id=1";
        code = config_read(c, count, arguments, why);
    }
    if (code == 0 && c->join[0] != '\0') {
        snprintf(why, CONFIG_WHY_MAX,
                 "a restore creates a new cluster and cannot join an existing one: remove "
                 "the setting `join`, and set `id = 1`");
        return false;
    }
    if (code == 0 && c->data[0] == '\0') {
        snprintf(why, CONFIG_WHY_MAX,
                 "no data directory specified: pass --data DIR, or set `data` in the "
                 "configuration file");
        return false;
    }
    return code == 0;
}

int restore_command(int argc, char **argv)
{
    char **rest = mem_alloc((size_t) (2 * argc + 3) * sizeof *rest),
         why[CONFIG_WHY_MAX] = "";
    struct config *config = mem_zalloc(sizeof *config);
    struct restore_ask ask = { .config = config };
    char **words = mem_alloc((size_t) (2 * argc) * sizeof *words);
    int words_count = 0, count = 0, status;

    split_flags(argc, argv, words, &words_count);
    if (!take_flags(words_count, words, &ask, rest, &count)) {
        status = usage();
    } else if (!read_config(config, count, rest, why)) {
        fprintf(stderr, "tidelockd: restore: %s\n", why);
        status = EXIT_USAGE;
    } else {
        status = run(&ask);
    }
    free(config);
    free(rest);
    free(words);
    return status;
}
