/* copy_summary.h -- prints what a copy has done, skipped or could not preserve. */
#ifndef CLI_IMPORT_EXPORT_COPY_SUMMARY_H
#define CLI_IMPORT_EXPORT_COPY_SUMMARY_H

#include "cli/import_export/copy_tree.h"

/* Returns the exit status, which is 0 only if every persistent node was copied or is equal. */
int copy_summary(const struct copy *c, const struct copy_counts *n);

#endif
