/* rocks_out_of_memory.h -- logs one line and exits when RocksDB runs out of memory.
 *
 * RocksDB reports a failed allocation with a C++ exception. C code cannot catch it, so the
 * process would otherwise abort without a message. */
#ifndef CORE_STATE_ROCKS_OUT_OF_MEMORY_H
#define CORE_STATE_ROCKS_OUT_OF_MEMORY_H

/* Replaces the process's C++ `new` and `terminate` handlers, so only tidelockd may call it. */
void rocks_out_of_memory_watch(void);

#endif
