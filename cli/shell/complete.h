/* complete.h -- what the last word of a command line can become.
 *
 * All of it comes from the table of commands and, for paths and recipes, from the live
 * cluster, which is asked for COMPLETE_MS at most. When none answers there is nothing to
 * choose from, and nothing is said. */
#ifndef CLI_SHELL_COMPLETE_H
#define CLI_SHELL_COMPLETE_H

#include "cli/common/options.h"

enum { COMPLETE_MS = 700, COMPLETE_COUNT_MAX = 1000 };

enum complete_mode {
    COMPLETE_WORDS,   /* the words that were found; a blank follows the one that is taken */
    COMPLETE_GOES_ON, /* the same, but the word may go on: a path, "lock." */
    COMPLETE_FILES,   /* the shell knows the files of this machine better */
    COMPLETE_PROGRAMS, /* ... and the programs */
};

struct complete {
    const struct command_table *table;
    const char *folder;      /* of relative paths; NULL: there are none */
    const struct options *o; /* how the cluster is reached; NULL: as the line says */
    /* Filled in: */
    enum complete_mode mode;
    struct buf words; /* each "WORD\tWHAT IT IS\n"; the second half may be empty */
    size_t count;
};

/* `words` stand behind "tidelock", the last one is to be completed; ended by NULL.
 * complete_fini() is due. */
void complete_line(struct complete *c, char *const *words);
void complete_fini(struct complete *c);

/* Adds a word that begins with `given`. */
void complete_add(struct complete *c, struct bytes given, struct bytes word,
                  const char *what);

/* Asks the cluster that `o` names: complete_live.c. `front` stands before each word, as
 * "--guard=" does. */
void complete_path(struct complete *c, const struct options *o, struct bytes front,
                   struct bytes given);
void complete_recipe(struct complete *c, const struct options *o, struct bytes given);
void complete_function(struct complete *c, const struct options *o, struct bytes given);

#endif
