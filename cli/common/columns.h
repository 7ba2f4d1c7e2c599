/* columns.h -- what people see who look at a terminal: names side by side, and colours.
 *
 * Scripts get neither: where standard output is no terminal, names come a line each.
 * Colours are also left out when $NO_COLOR is set to anything, or $TERM is "dumb". */
#ifndef CLI_COMMON_COLUMNS_H
#define CLI_COMMON_COLUMNS_H

#include "core/base/bytes.h"

unsigned columns_of_terminal(void); /* of standard output; 0: it is none */
bool columns_coloured(void);

/* `names`, as buf_put_bytes() each, in as many columns as fit, read downwards. */
void columns_put(struct buf *out, struct bytes names, unsigned width);

/* Appends text that holds whatever a user put there; control characters are shown, not
 * obeyed. */
void columns_put_visible(struct buf *out, struct bytes text);

#endif
