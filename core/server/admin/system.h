/* system.h -- operating system statistics for this process and its disk.
 *
 * They are read on a libuv worker thread, so that neither a hanging disk nor counting
 * thousands of descriptors blocks the event loop. */
#ifndef CORE_SERVER_ADMIN_SYSTEM_H
#define CORE_SERVER_ADMIN_SYSTEM_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct system_facts {
    uint64_t started_s; /* the start of the process, in Unix time */
    double cpu_s;
    uint64_t resident_bytes, files, files_max;
    uint64_t disk_free_bytes; /* the free space that is available to this user */
    uint64_t state_bytes;     /* the total size of the state's files */
};

struct system_look {
    uv_work_t work;
    const char *data, *state; /* the data and state directories; borrowed */
    struct system_facts facts;
    /* `busy` is true while a read is in progress. `known` is true once a read has completed. */
    bool busy, known;
    void (*done)(struct system_look *look);
};

/* Does nothing while a read is in progress. Returns false if no thread is available. */
bool system_look(uv_loop_t *loop, struct system_look *look);

#endif
