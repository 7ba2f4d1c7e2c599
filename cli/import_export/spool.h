/* spool.h -- bytes that are written once and then read, and need not fit into memory.
 *
 * Beyond SPOOL_MEMORY_BYTES they go to a file in $TMPDIR. The file has no name, so it disappears
 * however the process ends, and no other user can open it. */
#ifndef CLI_IMPORT_EXPORT_SPOOL_H
#define CLI_IMPORT_EXPORT_SPOOL_H

#include "core/base/bytes.h"

enum { SPOOL_MEMORY_BYTES = 1 << 20 };

struct spool {      /* zeroed: empty */
    bool in_memory; /* it never creates a file */
    struct buf tail;
    int fd;           /* 0: none */
    uint64_t written; /* to the file; `tail` follows */
    int error;        /* the first errno */
    struct bytes map;
    size_t resident; /* an estimate of the bytes of `map` that occupy memory */
};

void spool_put(struct spool *s, struct bytes bytes);
uint64_t spool_size(const struct spool *s);
void spool_truncate(struct spool *s, uint64_t size);
/* Ends the writing. `all` is valid until spool_fini(). Returns 0, or prints the error and returns
 * the exit status. */
int spool_read(struct spool *s, const char *command, struct bytes *all);
/* Call with the number of bytes that were read, so that their pages are released in time. */
void spool_note_read(struct spool *s, size_t len);
void spool_fini(struct spool *s);

#endif
