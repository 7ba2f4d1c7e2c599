/* skip_ids.h -- `--skip-ids N` of `tidelockd restore` and `tidelockd recover`.
 *
 * The lost writes may have taken numbers from `id` sequences. Only the operator can say how many,
 * because one call can take a billion. */
#ifndef CORE_OFFLINE_SKIP_IDS_H
#define CORE_OFFLINE_SKIP_IDS_H

#include <stdlib.h>

#include "core/machine/machine.h"
#include "core/state/state.h"

/* A format with two strings: the time of the newest write, and the step to take first. */
#define SKIP_IDS_WARNING                                                                   \
    "warning: `id.next` repeats the numbers that it issued in lost writes. If you use it " \
    "and writes after %s are lost, do not start the server yet: %srepeat this command "    \
    "with --skip-ids N, where N is at least the count that any one sequence has issued "   \
    "since\n"

#define SKIP_IDS_MAX UINT64_C(1000000000000) /* as for `tidelock backup restore` */

static inline bool skip_ids_parse(const char *text, uint64_t *count)
{
    char *end;

    *count = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && *end == '\0' && *count <= SKIP_IDS_MAX;
}

bool skip_ids_has_sequence(struct machine *m, struct state *state);

/* Raises each sequence by `count`, and reports that in `say`. The state is changed outside of any
 * transaction, so machine_refound() must follow. */
void skip_ids(struct machine *m, struct state *state, uint64_t count, struct buf *say);

#endif
