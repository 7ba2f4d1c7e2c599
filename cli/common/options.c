#include "cli/common/options.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/suggest.h"
#include "cli/common/report.h"

enum flag_kind { SWITCH, NUMBER, TEXT };

static const struct flag_row {
    const char *name;
    const char *value;
    enum flag_kind kind;
    uint64_t min, max;
    const char *help;
} rows[FLAG_COUNT] = {
#define X(id, name, value, kind, min, max, help) { name, value, kind, min, max, help },
    FLAGS(X)
#undef X
};

/* What the parser knows while it walks the words. */
struct parser {
    const struct command_table *table;
    const struct command *command; /* NULL: not named yet */
    const char *group;             /* "dev" was read, its second word is to come */
    bool lists_all;                /* "help all" */
    struct options *o;
};

struct options_flag_text options_flag(enum flag flag)
{
    return (struct options_flag_text){ rows[flag].name, rows[flag].value, rows[flag].help };
}

bool options_given(const struct options *o, enum flag flag)
{
    return (o->given & ((flag_bits) 1 << flag)) != 0;
}

uint64_t options_number(const struct options *o, enum flag flag, uint64_t otherwise)
{
    return options_given(o, flag) ? o->number[flag] : otherwise;
}

const char *options_text(const struct options *o, enum flag flag, const char *otherwise)
{
    return options_given(o, flag) ? o->text[flag] : otherwise;
}

bool options_read_number(const char *text, uint64_t min, uint64_t max, uint64_t *number)
{
    uint64_t n = 0;

    if (text[0] == '\0') return false;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at < '0' || *at > '9') return false;
        const uint64_t digit = (uint64_t) (*at - '0');
        if (n > (UINT64_MAX - digit) / 10) return false;
        n = n * 10 + digit;
    }
    if (n < min || n > max) return false;
    *number = n;
    return true;
}

/* --- help --- */

static void print_flags(flag_bits flags)
{
    for (unsigned i = 0; i < FLAG_COUNT; i++) {
        char left[64];

        if ((flags & ((flag_bits) 1 << i)) == 0) continue;
        snprintf(left, sizeof left, "--%s%s%s", rows[i].name, rows[i].value ? " " : "",
                 rows[i].value ? rows[i].value : "");
        printf("  %-28s %s\n", left, rows[i].help);
    }
}

static void print_command_help(const struct command *c)
{
    printf("tidelock %s -- %s\n\nusage: tidelock %s [flags]%s%s\n", c->name, c->summary,
           c->name, c->arguments[0] != '\0' ? " " : "", c->arguments);
    if (c->details[0] != '\0') printf("\n%s\n", c->details);
    if (c->flags != 0) {
        printf("\nflags:\n");
        print_flags(c->flags);
    }
    printf("\nglobal flags:\n");
    print_flags(GLOBAL_FLAGS);
}

static bool is_in_group(const struct command *c, const char *group)
{
    const size_t len = group == NULL ? 0 : strlen(group);
    return group == NULL || (strncmp(c->name, group, len) == 0 && c->name[len] == ' ');
}

static const char *const topic_titles[TOPIC_COUNT] = {
    [TOPIC_NODES] = "nodes",
    [TOPIC_COORDINATION] = "locks, elections and configuration",
    [TOPIC_RECIPES] = "recipes",
    [TOPIC_DIAGNOSTICS] = "monitoring and troubleshooting",
    [TOPIC_CLUSTER] = "membership and upgrades",
    [TOPIC_SECURITY] = "TLS, users and permissions",
    [TOPIC_BACKUP] = "backup, import and export",
    [TOPIC_DEV] = "local development cluster",
    [TOPIC_SHELL] = "shell and manual",
};

static bool is_common(const struct command *c)
{
    static const char *const names[] = {
        "create", "get", "set", "delete", "ls", "watch", "history", "revert", "lock", "elect",
        "call", "recipe put", "status", "doctor", "why", "deploy new", "user add", "user allow",
        "backup save", "dev start",
    };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(c->name, names[i]) == 0) return true;
    }
    return false;
}

static bool is_listed(const struct parser *p, const struct command *c)
{
    return p->group != NULL ? is_in_group(c, p->group) : p->lists_all || is_common(c);
}

/* Prints nothing if no command of the topic is listed. */
static void print_topic(const struct parser *p, enum command_topic topic)
{
    const struct command_table *table = p->table;
    bool titled = false;

    for (size_t i = 0; i < table->count; i++) {
        const struct command *c = &table->commands[i];

        if (c->topic != topic || !is_listed(p, c)) continue;
        if (!titled) printf("\n%s:\n", topic_titles[topic]);
        titled = true;
        printf("  %-16s %s\n", c->name, c->summary);
    }
}

static void print_overview(const struct parser *p)
{
    const char *group = p->group;

    printf("usage: tidelock %s%sCOMMAND [arguments]\n", group == NULL ? "" : group,
           group == NULL ? "" : " ");
    for (enum command_topic topic = 0; topic < TOPIC_COUNT; topic++) {
        print_topic(p, topic);
    }
    if (group == NULL && !p->lists_all)
        printf("\n`tidelock help all` lists all commands, and `tidelock help GROUP` those of a group,\n"
               "such as config, recipe, deploy, user or backup.\n");
    printf("\nglobal flags:\n");
    print_flags(GLOBAL_FLAGS);
    printf("  --version                    print the version (must precede any command)\n\n"
           "To rebuild a cluster, use `tidelockd restore` (from a backup) or `tidelockd recover`\n"
           "(from a surviving server).\n\n"
           "exit status: 0 ok, 1 failed, 2 usage, 3 unreachable, 4 not found, 5 conflict,\n"
           "6 not permitted, 7 no quorum. Run `tidelock COMMAND --help` for details.\n");
}

/* --- parsing --- */

/* Among the flags of the command: two may have the same name and different meanings. */
static int flag_find(const char *name, size_t len, flag_bits allowed)
{
    if (len == 1 && name[0] == 'o') return FLAG_OUTPUT;
    if (len == 1 && name[0] == 'h') return FLAG_HELP;
    for (int i = 0; i < FLAG_COUNT; i++) {
        if ((allowed & ((flag_bits) 1 << i)) == 0) continue;
        if (strlen(rows[i].name) == len && memcmp(rows[i].name, name, len) == 0) return i;
    }
    return -1;
}

static bool is_time(const struct flag_row *row)
{
    return row->value != NULL && strcmp(row->value, "DURATION") == 0;
}

static const struct unit {
    const char *name;
    uint64_t ms;
} units[] = { { "d", 86400000 }, { "h", 3600000 }, { "m", 60000 }, { "s", 1000 }, { "ms", 1 } };

bool options_read_duration(const char *text, uint64_t min, uint64_t max, uint64_t *ms)
{
    const size_t digits = strspn(text, "0123456789");
    char count[24];

    if (text[digits] == '\0') return options_read_number(text, min, 0, ms);
    if (digits >= sizeof count) return false;
    snprintf(count, sizeof count, "%.*s", (int) digits, text);
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (strcmp(text + digits, units[i].name) != 0) continue;
        if (!options_read_number(count, 0, max / units[i].ms, ms)) return false;
        *ms *= units[i].ms;
        return *ms >= min;
    }
    return false;
}

/* The largest unit that divides `ms`. */
static const struct unit *unit_of(uint64_t ms)
{
    const struct unit *u = units;

    while (u->ms > 1 && (ms == 0 || ms % u->ms != 0)) u++;
    return u;
}

int options_refuse_duration(const char *command, const char *name, const char *text,
                            uint64_t min, uint64_t max)
{
    const struct unit *low = unit_of(min), *high = unit_of(max);
    uint64_t bare;

    if (options_read_number(text, 1, UINT64_MAX, &bare)) {
        return report_usage(command, "--%s needs a unit: did you mean %ss or %sms?", name, text,
                            text);
    }
    return report_usage(command,
                        "--%s must be a duration from %llu%s to %llu%s, with the unit ms, s, m, "
                        "h or d, not '%s'",
                        name, (unsigned long long) (min / low->ms), low->name,
                        (unsigned long long) (max / high->ms), high->name, text);
}

static int guard_add(struct options *o, const char *text)
{
    const char *colon = strrchr(text, ':');
    struct options_guard guard;

    if (strcmp(text, "none") == 0) {
        o->is_unguarded = true;
        return -1;
    }
    if (colon == NULL || colon == text ||
        !options_read_number(colon + 1, 1, UINT64_MAX, &guard.token)) {
        return report_usage(o->command, "--guard must be PATH:TOKEN or none, not '%s'", text);
    }
    if (o->guards_count == OPTIONS_GUARDS_MAX) {
        return report_usage(o->command, "--guard can be given at most %d times",
                            OPTIONS_GUARDS_MAX);
    }
    guard.path = bytes_of(text, (size_t) (colon - text));
    o->guards[o->guards_count++] = guard;
    return -1;
}

/* Wrapper scripts override their own default for a time or a global flag by repeating the flag.
 * To drop any other value would change what the command does. */
static int check_repetition(const struct options *o, unsigned flag, const char *value)
{
    const struct flag_row *row = &rows[flag];

    if (!options_given(o, (enum flag) flag) || strcmp(o->text[flag], value) == 0) return -1;
    if (!is_time(row) && (GLOBAL_FLAGS & ((flag_bits) 1 << flag)) == 0) {
        return report_usage(o->command, "--%s was given twice, as '%s' and '%s'; pass it once",
                            row->name, o->text[flag], value);
    }
    report_note(o->command, "--%s was given twice; using '%s' instead of '%s'", row->name, value,
                o->text[flag]);
    return -1;
}

static int flag_set(struct parser *p, unsigned flag, const char *value)
{
    const struct flag_row *row = &rows[flag];
    const char *command = p->o->command;
    const int status =
        flag == FLAG_GUARD ? guard_add(p->o, value) : check_repetition(p->o, flag, value);

    if (status >= 0) return status;
    if (is_time(row)) {
        if (!options_read_duration(value, row->min, row->max, &p->o->number[flag])) {
            return options_refuse_duration(command, row->name, value, row->min, row->max);
        }
    } else if (row->kind == NUMBER &&
               !options_read_number(value, row->min, row->max, &p->o->number[flag])) {
        return report_usage(command, "--%s must be a number from %llu to %llu, not '%s'",
                            row->name, (unsigned long long) row->min,
                            (unsigned long long) row->max, value);
    }
    if (flag == FLAG_OUTPUT && strcmp(value, "json") != 0 && strcmp(value, "plain") != 0) {
        return report_usage(command, "--output must be json or plain, not '%s'", value);
    }
    p->o->text[flag] = value;
    p->o->given |= (flag_bits) 1 << flag;
    return -1;
}

/* NULL: no flag has nearly this name. */
static const char *flag_nearest(const struct parser *p, const char *word)
{
    const flag_bits allowed = GLOBAL_FLAGS | (p->command == NULL ? 0 : p->command->flags);
    char name[40];

    word += strspn(word, "-");
    snprintf(name, sizeof name, "%.*s", (int) strcspn(word, "="), word);
    struct suggest n = suggest_of(name);

    for (unsigned i = 0; i < FLAG_COUNT; i++) {
        if ((allowed & ((flag_bits) 1 << i)) != 0) suggest_try(&n, rows[i].name);
    }
    return n.word;
}

/* What other tools call it; NULL: nothing that this command has. */
static const char *flag_translated(const struct parser *p, const char *word)
{
    static const struct {
        const char *word;
        enum flag flag;
        const char *meant;
    } words[] = {
        { "--json", FLAG_OUTPUT, "output json" },  { "--endpoints", FLAG_SERVERS, "servers" },
        { "-s", FLAG_SERVERS, "servers" },         { "-t", FLAG_TIMEOUT, "timeout" },
        { "-p", FLAG_PARENTS, "parents" },         { "-r", FLAG_RECURSIVE, "recursive" },
        { "-r", FLAG_RECURSIVE, "recursive" },       { "-q", FLAG_QUIET, "quiet" },
        { "-f", FLAG_FILE, "file" },
    };
    const flag_bits allowed = GLOBAL_FLAGS | (p->command == NULL ? 0 : p->command->flags);

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if ((allowed & ((flag_bits) 1 << words[i].flag)) == 0) continue;
        if (strcmp(words[i].word, word) == 0) return words[i].meant;
    }
    return NULL;
}

static int unknown_flag(const struct parser *p, const char *word)
{
    const char *translated = flag_translated(p, word);
    const char *meant = translated != NULL ? translated : flag_nearest(p, word);

    if (meant != NULL) {
        return report_usage(p->o->command, "unknown flag '%s'; did you mean --%s?", word, meant);
    }
    if (p->command == NULL) {
        return report_usage(
            NULL, "unknown flag '%s' before the command's name; see tidelock --help", word);
    }
    return report_usage(p->o->command,
                        "unknown flag '%s'; see tidelock %s --help (to pass an argument "
                        "that starts with a hyphen, put -- before it)",
                        word, p->o->command);
}

/* Reads the flag at *at and moves *at to its last word. */
static int parse_flag(struct parser *p, char ***at)
{
    const char *word = **at, *name = word + (word[1] == '-' ? 2 : 1);
    const char *equals = strchr(name, '=');
    const size_t len = equals == NULL ? strlen(name) : (size_t) (equals - name);
    const flag_bits allowed = GLOBAL_FLAGS | (p->command == NULL ? 0 : p->command->flags);
    const int flag = (word[1] == '-' && len == 1) || (word[1] != '-' && len > 1)
                         ? -1
                         : flag_find(name, len, allowed);

    if (flag < 0 && strncmp(word, "-o", 2) == 0) return flag_set(p, FLAG_OUTPUT, word + 2);
    if (flag < 0) return unknown_flag(p, word);
    if (rows[flag].kind == SWITCH) {
        if (equals != NULL) {
            return report_usage(p->o->command, "--%s takes no value", rows[flag].name);
        }
        return flag_set(p, (unsigned) flag, "");
    }
    if (equals != NULL) return flag_set(p, (unsigned) flag, equals + 1);
    if ((*at)[1] == NULL) {
        return report_usage(p->o->command, "--%s needs a value: %s", rows[flag].name,
                            rows[flag].value);
    }
    *at += 1;
    return flag_set(p, (unsigned) flag, **at);
}

static const struct command *command_find(const struct parser *p, const char *word)
{
    for (size_t i = 0; i < p->table->count; i++) {
        const struct command *c = &p->table->commands[i];
        if (!is_in_group(c, p->group)) continue;
        if (strcmp(c->name + (p->group == NULL ? 0 : strlen(p->group) + 1), word) == 0) {
            return c;
        }
    }
    return NULL;
}

static bool is_group(const struct command_table *table, const char *word)
{
    for (size_t i = 0; i < table->count; i++) {
        if (is_in_group(&table->commands[i], word)) return true;
    }
    return false;
}

/* What other tools call it. */
static const char *translated(const char *word)
{
    static const char *const words[][2] = { { "put", "set" },       { "write", "set" },
                                            { "read", "get" },      { "cat", "get" },
                                            { "rm", "delete" },     { "del", "delete" },
                                            { "remove", "delete" }, { "list", "ls" },
                                            { "mkdir", "create" },  { "cp", "copy" },
                                            { "add", "create" },    { "members", "member" },
                                            { "leader", "status" }, { "run", "call" } };

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcmp(words[i][0], word) == 0) return words[i][1];
    }
    return word;
}

static int unknown_command(const struct parser *p, const char *word)
{
    const char *group = p->group == NULL ? "" : p->group, *blank = p->group == NULL ? "" : " ";
    struct suggest n = suggest_of(p->group == NULL ? translated(word) : word);

    for (size_t i = 0; i < p->table->count; i++) {
        const struct command *c = &p->table->commands[i];

        if (is_in_group(c, p->group)) suggest_try(&n, c->name + strlen(group) + strlen(blank));
    }
    if (n.word != NULL) {
        return report_usage(p->group, "unknown command '%s'; did you mean tidelock%s%s %s?", word,
                            blank, group, n.word);
    }
    return report_usage(p->group, "unknown command '%s'; see tidelock%s%s --help", word, blank,
                        group);
}

static int parse_word(struct parser *p, const char *word)
{
    if (p->command == NULL) {
        p->command = command_find(p, word);
        if (p->command != NULL) {
            p->o->command = p->command->name;
            return -1;
        }
        if (p->group == NULL && is_group(p->table, word)) {
            p->group = word;
            return -1;
        }
        if (p->group == NULL && strcmp(word, "help") == 0) return flag_set(p, FLAG_HELP, "");
        p->lists_all = options_given(p->o, FLAG_HELP) && strcmp(word, "all") == 0;
        return p->lists_all ? -1 : unknown_command(p, word);
    }
    if (p->o->words_count == p->command->words_max) {
        return report_usage(p->o->command,
                            "unexpected argument '%s'; usage: tidelock %s%s%s", word,
                            p->command->name,
                            p->command->arguments[0] != '\0' ? " " : "",
                            p->command->arguments);
    }
    CHECK(p->o->words_count < OPTIONS_WORDS_MAX);
    p->o->words[p->o->words_count++] = word;
    return -1;
}

static bool is_version(const struct parser *p, const char *word)
{
    return strcmp(word, "--version") == 0 || strcmp(word, "-V") == 0 ||
           (p->group == NULL && strcmp(word, "version") == 0);
}

/* Words are read until the end, or up to a "--" whose rest is another program's. */
static int parse_words(struct parser *p, char **argv)
{
    bool flags_end = false;

    for (char **at = argv; *at != NULL; at++) {
        const char *word = *at;
        int status;

        if (!flags_end && strcmp(word, "--") == 0) {
            if (p->command != NULL && p->command->takes_rest) {
                p->o->rest = at + 1;
                return -1;
            }
            flags_end = true;
            continue;
        }
        if (p->command == NULL && is_version(p, word)) {
            printf("tidelock %s\n", CLI_VERSION);
            return CLI_OK;
        }
        status = !flags_end && word[0] == '-' && word[1] != '\0' ? parse_flag(p, &at)
                                                                 : parse_word(p, word);
        if (status >= 0) return status;
    }
    return -1;
}

static int fill_defaults(const struct command *c, struct options *o)
{
    const char *env = getenv("TIDELOCK_SERVERS");

    if (o->words_count < c->words_min) {
        return report_usage(c->name, "an argument is missing; usage: tidelock %s %s",
                            c->name, c->arguments);
    }
    o->servers = options_text(o, FLAG_SERVERS,
                              env != NULL && env[0] != '\0' ? env : "127.0.0.1:7400");
    o->timeout_ms = (uint32_t) options_number(o, FLAG_TIMEOUT, 10000);
    o->json = strcmp(options_text(o, FLAG_OUTPUT, "plain"), "json") == 0;
    return -1;
}

/* Such a command runs despite --help, so that it can describe the function. */
static bool names_a_function(const struct parser *p)
{
    return p->o->words_count > 0 &&
           bytes_begin_with(bytes_str(p->command->arguments), BYTES_LIT("RECIPE.FUNCTION"));
}

int options_parse(const struct command_table *table, char **argv, struct options *o,
                  const struct command **command)
{
    static char *nothing[] = { NULL };
    struct parser p = { .table = table, .o = o };
    int status;

    *o = (struct options){ .table = table, .rest = nothing };
    status = parse_words(&p, argv + 1);
    if (status >= 0) return status;
    *command = p.command;
    if (options_given(o, FLAG_HELP) && !names_a_function(&p)) {
        if (p.command != NULL) {
            print_command_help(p.command);
        } else {
            print_overview(&p);
        }
        return CLI_OK;
    }
    if (p.command == NULL) {
        return report_usage(p.group, "no command specified; see tidelock%s%s --help",
                            p.group == NULL ? "" : " ", p.group == NULL ? "" : p.group);
    }
    return fill_defaults(p.command, o);
}
