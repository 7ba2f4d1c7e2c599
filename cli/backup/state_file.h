/* state_file.h -- a cluster's state in a temporary file, for a command that has no RocksDB.
 *
 * The entries are in key order, and memory holds only an index of blocks. Changes collect in an
 * overlay, and are merged into a new file when they become too large. */
#ifndef CLI_BACKUP_STATE_FILE_H
#define CLI_BACKUP_STATE_FILE_H

#include "cli/import_export/spool.h"
#include "core/kv/kv.h"

struct state_cells {
    struct spool spool; /* keys and values, each as buf_put_bytes() */
    struct bytes all;
    struct buf blocks, keys; /* the index: struct block, and their first keys */
    size_t last_block;       /* that was read */
};

struct state_file {
    struct kv_view view; /* the first member; it shows `cells` */
    struct state_cells cells;
    struct kv_overlay changes; /* its view shows the state */
    size_t changes_bytes_max;
};

void state_file_init(struct state_file *s);
void state_file_fini(struct state_file *s);
/* Fills the state, in key order. */
void state_file_add(struct state_file *s, struct bytes key, struct bytes value);

/* These return 0, or print the error and return the exit status. */
int state_file_seal(struct state_file *s, const char *command);
/* Call after changes. Values that were read before are no longer valid afterwards. */
int state_file_trim(struct state_file *s, const char *command);

#endif
