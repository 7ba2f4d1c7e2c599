#include "cli/shell/complete.h"

#include "cli/common/credentials.h"
#include "cli/shell/command_line.h"

enum { GLOBALS_MAX = 16 };

void complete_fini(struct complete *c)
{
    buf_fini(&c->words);
}

void complete_add(struct complete *c, struct bytes given, struct bytes word,
                  const char *what)
{
    if (!bytes_begin_with(word, given)) return;
    buf_put_bytes_raw(&c->words, word);
    buf_put_u8(&c->words, '\t');
    buf_put_text(&c->words, what);
    buf_put_u8(&c->words, '\n');
    c->count++;
}

/* --- completions from the command table --- */

static void add_flags(struct complete *c, const struct command_line_state *l,
                      struct bytes given)
{
    for (int i = 0; i < FLAG_COUNT; i++) {
        const struct options_flag_text f = options_flag((enum flag) i);
        char word[48] = "--";

        if ((command_line_flags(l) & ~l->given & ((flag_bits) 1 << i)) == 0) continue;
        strncat(word, f.name, sizeof word - 3);
        complete_add(c, given, bytes_str(word), f.help);
    }
}

static bool is_new_group(const struct complete *c, size_t at, size_t len)
{
    const char *name = c->table->commands[at].name;

    for (size_t i = 0; i < at; i++) {
        if (strncmp(c->table->commands[i].name, name, len + 1) == 0) return false;
    }
    return true;
}

static void add_commands(struct complete *c, const struct command_line_state *l,
                         struct bytes given)
{
    for (size_t i = 0; i < c->table->count; i++) {
        const struct command *one = &c->table->commands[i];
        const size_t len = strcspn(one->name, " ");

        if (l->group != NULL) {
            if (!bytes_equal(bytes_of(one->name, len), bytes_str(l->group))) continue;
            complete_add(c, given, bytes_str(one->name + len + 1), one->summary);
        } else if (one->name[len] == '\0') {
            complete_add(c, given, bytes_str(one->name), one->summary);
        } else if (is_new_group(c, i, len)) {
            complete_add(c, given, bytes_of(one->name, len), "command group");
        }
    }
}

static void add_choices(struct complete *c, struct bytes names, struct bytes given,
                        size_t front)
{
    struct bytes choice;

    while (command_line_choice(&names, &choice)) {
        struct buf word = { 0 };

        buf_put_bytes_raw(&word, bytes_of(given.ptr, front));
        buf_put_bytes_raw(&word, choice);
        complete_add(c, given, buf_bytes(&word), "");
        buf_fini(&word);
    }
}

/* --- from the cluster --- */

/* Parses the line's global flags, such as --servers, to find the cluster to query. */
static bool read_options(const struct complete *c, char *const *words, struct options *o)
{
    char *argv[GLOBALS_MAX + 8] = { "tidelock" };
    struct command_line_state l = line_of(c->table);
    const struct command *command;
    size_t count = 1;

    for (; words[1] != NULL && l.behind < 0; words++) {
        const flag_bits before = l.given;
        const bool value = l.flag >= 0 && (GLOBAL_FLAGS & ((flag_bits) 1 << l.flag)) != 0;

        command_line_take(&l, *words);
        if (count + 2 > GLOBALS_MAX) return false;
        if (value || (GLOBAL_FLAGS & (l.given & ~before)) != 0) argv[count++] = *words;
    }
    argv[count++] = "--timeout=500ms";
    argv[count++] = "ls";
    argv[count++] = "--any";
    argv[count] = "/";
    if (options_parse(c->table, argv, o, &command) >= 0) return false;
    credentials_take(o);
    return true;
}

static void ask_cluster(struct complete *c, char *const *words, enum command_line_kind kind,
                        const char *first, struct bytes front, struct bytes given)
{
    struct options o;

    if (c->o != NULL) {
        o = *c->o;
        o.given |= FLAG_BIT(ANY) | FLAG_BIT(TIMEOUT);
        o.timeout_ms = COMPLETE_MS;
    } else if (!read_options(c, words, &o)) {
        return;
    }
    if (kind == COMMAND_LINE_PATH) complete_path(c, &o, front, given);
    if (kind == COMMAND_LINE_RECIPE) complete_recipe(c, &o, given);
    if (kind == COMMAND_LINE_FUNCTION) complete_function(c, &o, given);
    if (kind == COMMAND_LINE_ARGS) complete_arguments(c, &o, bytes_str(first), given);
}

void complete_line(struct complete *c, char *const *words)
{
    struct command_line_state l = line_of(c->table);
    char *const *last = words;

    c->mode = COMPLETE_WORDS;
    if (*words == NULL) return;
    for (; last[1] != NULL; last++) command_line_take(&l, *last);
    const struct command_line_word w = command_line_next(&l, *last);
    const struct bytes given = bytes_str(*last), front = bytes_of(*last, w.front);

    switch (w.kind) {
    case COMMAND_LINE_NONE:
    case COMMAND_LINE_OTHER:
        return;
    case COMMAND_LINE_COMMAND:
        add_commands(c, &l, given);
        return;
    case COMMAND_LINE_FLAG:
        add_flags(c, &l, given);
        return;
    case COMMAND_LINE_CHOICE:
        add_choices(c, w.name, given, w.front);
        return;
    case COMMAND_LINE_FILE:
        c->mode = COMPLETE_FILES;
        return;
    case COMMAND_LINE_PROGRAM:
        c->mode = COMPLETE_PROGRAMS;
        return;
    case COMMAND_LINE_PATH:
    case COMMAND_LINE_RECIPE:
    case COMMAND_LINE_FUNCTION:
    case COMMAND_LINE_ARGS:
        ask_cluster(c, words, w.kind, l.first, front, bytes_str(*last + w.front));
        return;
    }
}
