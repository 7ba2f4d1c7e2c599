/* rocks_out_of_memory.h -- logs one line and exits when RocksDB runs out of memory.
 *
 * Internal to core/state. RocksDB reports a failed allocation with a C++ exception. C
 * code cannot catch it, so the process would otherwise abort without a message. */
#ifndef CORE_STATE_ROCKS_OUT_OF_MEMORY_H
#define CORE_STATE_ROCKS_OUT_OF_MEMORY_H

void rocks_out_of_memory_watch(void); /* once or more often, before RocksDB is used */

#endif
