/* zookeeper.c -- `tidelock import zookeeper` and `tidelock export zookeeper`: copies a
 * tree between a ZooKeeper ensemble and a Tidelock cluster while both are in use. */
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/import_export/copy_cluster.h"
#include "cli/import_export/copy_ensemble.h"
#include "core/base/bytes.h"

static int copy_with(const struct options *o, struct copy_side *ensemble, bool imports)
{
    struct copy_cluster *ours = mem_zalloc(sizeof *ours);
    int status;

    if (copy_cluster_open(ours, o)) {
        status =
            copy_tree(o, imports ? ensemble : &ours->side, imports ? &ours->side : ensemble,
                      o->words_count > 1 ? o->words[1] : "/");
    } else {
        status = ours->side.status;
    }
    copy_cluster_close(ours);
    free(ours);
    return status;
}

static int copy(const struct options *o, bool imports)
{
    struct copy_ensemble *theirs = mem_zalloc(sizeof *theirs);
    const int status = copy_ensemble_open(theirs, o, o->words[0])
                           ? copy_with(o, &theirs->side, imports)
                           : theirs->side.status;

    copy_ensemble_close(theirs);
    free(theirs);
    return status;
}

int command_import_zookeeper(const struct options *o)
{
    return copy(o, true);
}

int command_export_zookeeper(const struct options *o)
{
    return copy(o, false);
}
