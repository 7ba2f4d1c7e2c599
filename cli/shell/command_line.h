/* command_line.h -- classifies the words of an unfinished command line.
 *
 * Completion and `tidelock shell` need this while the line may still be invalid.
 * options.h parses finished lines and reports errors. The kind of each word comes from
 * the usage lines in the command table, such as "PATH [DATA|-]". The words are borrowed.
 * No I/O. */
#ifndef CLI_SHELL_COMMAND_LINE_H
#define CLI_SHELL_COMMAND_LINE_H

#include "cli/common/options.h"

enum command_line_kind {
    COMMAND_LINE_NONE,     /* no word belongs here */
    COMMAND_LINE_OTHER,    /* data, numbers, addresses: cannot be completed */
    COMMAND_LINE_COMMAND,  /* the first or second word of a command's name */
    COMMAND_LINE_FLAG,     /* a flag without its value */
    COMMAND_LINE_PATH,     /* a node's path */
    COMMAND_LINE_FILE,     /* a local file or directory */
    COMMAND_LINE_RECIPE,   /* a recipe's name */
    COMMAND_LINE_FUNCTION, /* RECIPE.FUNCTION */
    COMMAND_LINE_ARGS,     /* the JSON arguments of that function */
    COMMAND_LINE_CHOICE,  /* one of the lowercase choices in `name`, such as "json|plain" */
    COMMAND_LINE_PROGRAM, /* a local program, after -- */
};

struct command_line_word {
    enum command_line_kind kind;
    struct bytes name; /* the word's placeholder in the help, such as "json|plain" */
    size_t front;      /* length of the prefix before the value: 8 for "--guard=/a" */
};

struct command_line_state {
    const struct command_table *table;
    const struct command *command; /* NULL: not named yet */
    const char *group;             /* the first word of a two-word command name */
    const char *first;             /* the command's first argument, or NULL */
    size_t position;               /* the number of arguments so far */
    bool flags_end;                /* "--" was seen */
    /* The number of words after "--". It is -1 before "--", or if the command takes no such
     * words. */
    int behind;
    int flag; /* the flag that needs a value next; -1: none */
    flag_bits given;
};

struct command_line_state line_of(const struct command_table *table);
/* Classifies `word` as the next word, without consuming it. */
struct command_line_word command_line_next(const struct command_line_state *l,
                                           const char *word);
void command_line_take(struct command_line_state *l, const char *word);

/* Returns the flags that are allowed here, including GLOBAL_FLAGS. */
flag_bits command_line_flags(const struct command_line_state *l);

/* Takes the next word from `names`, such as "json|plain". Returns false if none is left.
 * Skips placeholders, such as "N" in "N|leader". */
bool command_line_choice(struct bytes *names, struct bytes *choice);

#endif
