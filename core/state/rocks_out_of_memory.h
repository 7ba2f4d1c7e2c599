/* rocks_out_of_memory.h -- RocksDB without memory: the process stops with one line that says so.
 *
 * Internal to core/state. RocksDB is written in C++, whose way to tell that memory cannot
 * be had is an exception, and no C code can meet one: it would end the process without a
 * word. */
#ifndef CORE_STATE_ROCKS_OUT_OF_MEMORY_H
#define CORE_STATE_ROCKS_OUT_OF_MEMORY_H

void rocks_out_of_memory_watch(void); /* once or more often, before RocksDB is used */

#endif
