/* input.h -- data that a command is given: on the line, in a file, on standard input. */
#ifndef CLI_COMMON_INPUT_H
#define CLI_COMMON_INPUT_H

#include "cli/common/options.h"

bool input_is_stdin(const char *name); /* "-" or /dev/stdin */

/* Appends all of a file, or of standard input for "-"; at most REQUEST_BYTES_MAX. Returns
 * 0, or the exit status of a mistake that was told. `data` has memory afterwards, also when
 * nothing was read: empty is not null. */
int input_read(const struct options *o, const char *name, struct buf *data);

/* The data of a command, in the same forms for all of them: its word `at` as it is, standard
 * input where that is "-", or the file that --file names. *given is false when there is none of
 * these. Returns 0, or the exit status of a mistake that was told. */
int input_take(const struct options *o, size_t at, struct buf *data, bool *given);
/* Tells of a pipe or file that somebody meant to be read, but did not say so. */
void input_unread(const struct options *o);

#endif
