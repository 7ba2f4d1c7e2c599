/* os_file.h -- helpers for complete and durable file I/O. Not for pure layers.
 *
 * Calls that a signal interrupts are retried. After false or -1, errno has the cause. */
#ifndef CORE_BASE_OS_FILE_H
#define CORE_BASE_OS_FILE_H

#include "core/base/bytes.h"

long os_read(int fd, void *to, size_t len); /* like read(), but retries after a signal */
/* Appends the rest of the file to `to`. Stops early, and still returns true, once `to`
 * holds more than `len_max` bytes. */
bool os_read_all(int fd, struct buf *to, size_t len_max);
bool os_write_all(int fd, struct bytes content);

bool os_sync_folder(const char *folder);
bool os_sync_folder_of(const char *path);
/* Best effort. Does not follow symbolic links, or enter a mount below `path`. */
void os_remove_tree(const char *path);

/* Maps an errno to ERR_DISK_FULL, ERR_NOT_PERMITTED or ERR_IO. */
int os_error_code(int error);
/* Returns os_error_code(errno), and writes "PATH: cannot WHAT: the reason" to `why`. */
int os_fail(char *why, size_t why_size, const char *path, const char *what);

#endif
