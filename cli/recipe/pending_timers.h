/* pending_timers.h -- warns when a change to a recipe discards its one-shot timers, or removes a
 * function that they call. The change itself is never prevented. */
#ifndef CLI_RECIPE_PENDING_TIMERS_H
#define CLI_RECIPE_PENDING_TIMERS_H

#include "cli/common/remote.h"

struct pending_timers {
    uint64_t count;
    bool loads;           /* the stored source could be loaded, so `functions` is known */
    struct buf functions; /* of that source, each as buf_put_bytes() */
};

/* Call before the change. Without timers, it costs two reads. */
void pending_timers_read(const struct options *o, struct remote *remote, struct bytes name,
                         struct pending_timers *p);
void pending_timers_fini(struct pending_timers *p);

/* Call one of these after the recipe was removed, or replaced. */
void pending_timers_report_removal(const struct options *o, struct bytes name,
                                   const struct pending_timers *p);
void pending_timers_report_orphans(const struct options *o, struct remote *remote,
                                   struct bytes name, const struct pending_timers *p);

#endif
