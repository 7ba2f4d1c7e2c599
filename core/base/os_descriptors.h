/* os_descriptors.h -- how a server divides its file descriptors. Not for pure layers. */
#ifndef CORE_BASE_OS_DESCRIPTORS_H
#define CORE_BASE_OS_DESCRIPTORS_H

#include <stdint.h>

struct descriptor_shares {
    uint32_t connections;
    uint32_t database_files; /* the log, peers and the admin port have the rest */
};

/* Divides the process's current limit. */
struct descriptor_shares os_descriptor_shares(void);

#endif
