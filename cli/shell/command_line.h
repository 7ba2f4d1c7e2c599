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
    COMMAND_LINE_OTHER,    /* data, numbers, addresses: nobody can guess them */
    COMMAND_LINE_COMMAND,  /* a command's name, or its second half */
    COMMAND_LINE_FLAG,     /* a flag without its value */
    COMMAND_LINE_PATH,     /* a node's path */
    COMMAND_LINE_FILE,     /* a file or folder of this machine */
    COMMAND_LINE_RECIPE,   /* a recipe's name */
    COMMAND_LINE_FUNCTION, /* RECIPE.FUNCTION */
    COMMAND_LINE_CHOICE, /* one of the words in lower case that `name` lists: "json|plain" */
    COMMAND_LINE_PROGRAM, /* a program of this machine, behind -- */
};

struct command_line_word {
    enum command_line_kind kind;
    struct bytes name; /* what help calls it: "json|plain" */
    size_t front;      /* bytes of the word before what is meant: of "--guard=/a" 8 */
};

struct command_line_state {
    const struct command_table *table;
    const struct command *command; /* NULL: not named yet */
    const char *group;             /* the first half of a command's name */
    size_t position;               /* words of the command so far */
    bool flags_end;                /* -- was there */
    int behind; /* words behind the -- of a command that takes any; -1: none */
    int flag;   /* it waits for its value; -1: none */
    flag_bits given;
};

struct command_line_state line_of(const struct command_table *table);
/* What this word would be if it came next. */
struct command_line_word command_line_next(const struct command_line_state *l,
                                           const char *word);
void command_line_take(struct command_line_state *l, const char *word);

/* Those that may stand here, GLOBAL_FLAGS too. */
flag_bits command_line_flags(const struct command_line_state *l);

/* Takes the next word of "json|plain" off `names`; false: none is left. What stands for
 * something ("N" of "N|leader") is passed over. */
bool command_line_choice(struct bytes *names, struct bytes *choice);

#endif
