/* rocks_error.h -- classifies RocksDB's errors.
 *
 * Internal to core/state, and pure. RocksDB's C interface returns errors only as text.
 * The text has a fixed form, and only its two ends are examined, because the middle
 * contains paths and keys, which may contain any word:
 *
 *     IO error: No space left on device: While appending to ...: No space left on device
 *     [ code ]  [ subcode, if any     ]                          [ errno, if any       ] */
#ifndef CORE_STATE_ROCKS_ERROR_H
#define CORE_STATE_ROCKS_ERROR_H

/* Maps a RocksDB error to ERR_DAMAGED, ERR_DISK_FULL, ERR_IN_USE, ERR_NOT_PERMITTED or
 * ERR_IO. */
int rocks_error_code(const char *error);
/* Maps an errno to the same codes as rocks_error_code(). */
int rocks_errno_code(int number);
/* Returns a message for the operator: why the state is unusable, and what to do. */
const char *rocks_error_advice(int code);

#endif
