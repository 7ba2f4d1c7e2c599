/* complete.h -- finds the completions for the last word of a command line.
 *
 * They come from the command table and, for paths and recipes, from the cluster, with a
 * timeout of COMPLETE_MS. If no server responds, there are no completions and no error. */
#ifndef CLI_SHELL_COMPLETE_H
#define CLI_SHELL_COMPLETE_H

#include "cli/common/options.h"

enum { COMPLETE_MS = 700, COMPLETE_COUNT_MAX = 1000 };

enum complete_mode {
    COMPLETE_WORDS, /* The shell offers `words`, and adds a space after the chosen word. */
    /* Like COMPLETE_WORDS, but no space is added, because a path or "lock." may continue. */
    COMPLETE_GOES_ON,
    COMPLETE_FILES,    /* the shell completes local files */
    COMPLETE_PROGRAMS, /* the shell completes local programs */
};

struct complete {
    const struct command_table *table;
    const char *folder;      /* the base of relative paths; NULL: they are not allowed */
    const struct options *o; /* connection options; NULL: use those in the line */
    /* Outputs: */
    enum complete_mode mode;
    /* Each completion is a line "WORD\tDESCRIPTION\n". The description may be empty. */
    struct buf words;
    size_t count;
};

/* `words` is the NULL-terminated list of words after "tidelock". The last word is
 * completed. The caller must call complete_fini(). */
void complete_line(struct complete *c, char *const *words);
void complete_fini(struct complete *c);

/* Adds `word` as a completion if it begins with `given`. */
void complete_add(struct complete *c, struct bytes given, struct bytes word,
                  const char *what);

/* These functions (complete_live.c) get completions from the cluster. `front` is prepended
 * to each completion, for example "--guard=". */
void complete_path(struct complete *c, const struct options *o, struct bytes front,
                   struct bytes given);
void complete_recipe(struct complete *c, const struct options *o, struct bytes given);
void complete_function(struct complete *c, const struct options *o, struct bytes given);
/* Continues the JSON text `given` with the declared arguments of RECIPE.FUNCTION. */
void complete_arguments(struct complete *c, const struct options *o, struct bytes function,
                        struct bytes given);

#endif
