/* skip_ids.h -- `--skip-ids N` of `tidelockd restore` and `tidelockd recover`.
 *
 * The lost writes may have taken numbers from `id` sequences. Only the operator can say how many,
 * because one call can take a billion. */
#ifndef CORE_OFFLINE_SKIP_IDS_H
#define CORE_OFFLINE_SKIP_IDS_H

#include <stdlib.h>

#include "core/machine/machine.h"
#include "core/server/setup/config.h"
#include "core/state/state.h"

#define SKIP_IDS_MAX UINT64_C(1000000000000) /* as for `tidelock backup restore` */

struct skip_ids {
    bool is_given;
    uint64_t count;
};

static inline bool skip_ids_parse(const char *text, struct skip_ids *skip)
{
    char *end;

    *skip = (struct skip_ids){ true, strtoull(text, &end, 10) };
    return *text >= '0' && *text <= '9' && *end == '\0' && skip->count <= SKIP_IDS_MAX;
}

/* ERR_CONFIG, with one line in `why`, if the state has a sequence and the flag is missing. */
int skip_ids_expect(struct machine *m, struct state *state, struct skip_ids skip,
                    char why[CONFIG_WHY_MAX]);

/* Raises each sequence by `count`, and reports that in `say`. The state is changed outside of any
 * transaction, so machine_refound() must follow. */
void skip_ids(struct machine *m, struct state *state, uint64_t count, struct buf *say);

#endif
