#include "cli/shell/command_line.h"

#include <ctype.h>

struct command_line_state line_of(const struct command_table *table)
{
    return (struct command_line_state){ .table = table, .behind = -1, .flag = -1 };
}

/* --- names of arguments --- */

static const struct {
    const char *name;
    enum command_line_kind kind;
} kinds[] = {
    { "PATH", COMMAND_LINE_PATH },
    { "PATH:TOKEN", COMMAND_LINE_PATH },
    { "FILE", COMMAND_LINE_FILE },
    { "F", COMMAND_LINE_FILE },
    { "D", COMMAND_LINE_FILE },
    { "TESTS", COMMAND_LINE_FILE },
    { "RECIPE.FUNCTION", COMMAND_LINE_FUNCTION },
    { "NAME.FUNCTION", COMMAND_LINE_FUNCTION },
    { "ARGS", COMMAND_LINE_ARGS },
};

bool command_line_choice(struct bytes *names, struct bytes *choice)
{
    while (names->len > 0) {
        *choice = bytes_cut(names, '|');
        if (choice->len > 0 && islower(choice->ptr[0])) return true;
    }
    return false;
}

static enum command_line_kind kind_of(struct bytes name)
{
    struct bytes rest = name, choice;
    const struct bytes first = bytes_cut(&rest, '|');

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (bytes_equal(first, bytes_str(kinds[i].name))) return kinds[i].kind;
    }
    rest = name;
    return command_line_choice(&rest, &choice) ? COMMAND_LINE_CHOICE : COMMAND_LINE_OTHER;
}

/* Classifies the placeholders whose meaning depends on the command. */
static enum command_line_kind kind_in(const struct command *c, struct bytes name)
{
    const bool recipe =
        strncmp(c->name, "recipe ", 7) == 0 && strcmp(c->name, "recipe new") != 0;
    struct bytes rest = name;

    if (strcmp(c->arguments, "FROM TO") == 0)
        /* This matches only `copy`, whose two arguments are paths. */
        return COMMAND_LINE_PATH;
    if (strcmp(c->name, "backup diff") == 0 && name.len == 1)
        return COMMAND_LINE_FILE; /* The arguments A and B are backup files. */
    if (recipe && bytes_equal(bytes_cut(&rest, '|'), BYTES_LIT("NAME")))
        return COMMAND_LINE_RECIPE;
    return kind_of(name);
}

static struct command_line_word argument(const struct command *c, size_t at)
{
    struct bytes rest = bytes_str(c->arguments), name = { 0 };

    if (at >= c->words_max) return (struct command_line_word){ .kind = COMMAND_LINE_NONE };
    for (size_t i = 0; i <= at; i++) name = bytes_cut(&rest, ' ');
    while (name.len > 0 && name.ptr[0] == '[') name = bytes_of(name.ptr + 1, name.len - 1);
    while (name.len > 0 && name.ptr[name.len - 1] == ']') name.len--;
    return (struct command_line_word){ .kind = kind_in(c, name), .name = name };
}

/* --- flags --- */

flag_bits command_line_flags(const struct command_line_state *l)
{
    return GLOBAL_FLAGS | (l->command == NULL ? 0 : l->command->flags);
}

/* Returns the flag that "--name" or "--name=value" names, or -1 if it is not allowed here. */
static int find_flag(const struct command_line_state *l, const char *word)
{
    const char *name = word + strspn(word, "-");
    const size_t len = strcspn(name, "=");

    if (len == 1 && name[0] == 'o') return FLAG_OUTPUT;
    for (int i = 0; i < FLAG_COUNT; i++) {
        const char *one = options_flag((enum flag) i).name;

        if ((command_line_flags(l) & ((flag_bits) 1 << i)) == 0) continue;
        if (strlen(one) == len && memcmp(one, name, len) == 0) return i;
    }
    return -1;
}

static struct command_line_word value_of(int flag, size_t front)
{
    const char *value = flag < 0 ? NULL : options_flag((enum flag) flag).value;

    if (value == NULL) return (struct command_line_word){ .kind = COMMAND_LINE_NONE };
    return (struct command_line_word){ kind_of(bytes_str(value)), bytes_str(value), front };
}

/* --- words --- */

struct command_line_word command_line_next(const struct command_line_state *l,
                                           const char *word)
{
    if (l->behind >= 0) {
        /* Words after "--" are completed only for commands that run a program. The first
         * word is the program, and the rest are completed as files. */
        const bool runs = strstr(l->command->arguments, "COMMAND") != NULL;
        const enum command_line_kind kind =
            l->behind == 0 ? COMMAND_LINE_PROGRAM : COMMAND_LINE_FILE;

        return (struct command_line_word){ .kind = runs ? kind : COMMAND_LINE_OTHER };
    }
    if (l->flag >= 0) return value_of(l->flag, 0);
    if (!l->flags_end && word[0] == '-') {
        const char *equals = strchr(word, '=');

        if (equals == NULL) return (struct command_line_word){ .kind = COMMAND_LINE_FLAG };
        return value_of(find_flag(l, word), (size_t) (equals - word) + 1);
    }
    if (l->command == NULL)
        return (struct command_line_word){ .kind = COMMAND_LINE_COMMAND };
    return argument(l->command, l->position);
}

/* Skips "help" and unknown words, so that a later word can still name the command. */
static void take_name(struct command_line_state *l, const char *word)
{
    const size_t group = l->group == NULL ? 0 : strlen(l->group), len = strlen(word);

    for (size_t i = 0; i < l->table->count; i++) {
        const struct command *c = &l->table->commands[i];
        const char *name = c->name;

        if (group > 0) {
            if (strncmp(name, l->group, group) != 0 || name[group] != ' ') continue;
            name += group + 1;
        }
        if (strcmp(name, word) == 0) {
            l->command = c;
            return;
        }
        if (group == 0 && strncmp(name, word, len) == 0 && name[len] == ' ') {
            l->group = word;
            return;
        }
    }
}

void command_line_take(struct command_line_state *l, const char *word)
{
    if (l->behind >= 0) {
        l->behind++;
    } else if (l->flag >= 0) {
        l->flag = -1;
    } else if (!l->flags_end && strcmp(word, "--") == 0) {
        l->flags_end = true;
        if (l->command != NULL && l->command->takes_rest) l->behind = 0;
    } else if (!l->flags_end && word[0] == '-' && word[1] != '\0') {
        const int flag = find_flag(l, word);

        if (flag < 0) return;
        l->given |= (flag_bits) 1 << flag;
        if (strchr(word, '=') == NULL && options_flag((enum flag) flag).value != NULL) {
            l->flag = flag;
        }
    } else if (l->command == NULL) {
        take_name(l, word);
    } else {
        /* `user allow` and `user can` take a recipe name only after the permission `own`.
         * After any other permission, skip that argument's position. */
        const bool skips = l->position == 1 && strcmp(word, "own") != 0 &&
                           strstr(l->command->arguments, "] PATH") != NULL;

        if (l->position == 0) l->first = word;
        l->position += skips ? 2 : 1;
    }
}
