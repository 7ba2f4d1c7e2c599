/* columns.h -- terminal output: names in columns, and colours.
 *
 * If standard output is not a terminal, names are printed one per line without colours.
 * Colours are also off if $NO_COLOR has any value, or $TERM is "dumb". */
#ifndef CLI_COMMON_COLUMNS_H
#define CLI_COMMON_COLUMNS_H

#include "core/base/bytes.h"

unsigned columns_of_terminal(void); /* standard output's width; 0: not a terminal */
bool columns_coloured(void);

/* Lays out `names`, each encoded with buf_put_bytes(), in as many columns as fit. The
 * order runs down each column. */
void columns_put(struct buf *out, struct bytes names, unsigned width);

#endif
