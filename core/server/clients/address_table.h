/* address_table.h -- counts the pending and admitted connections of each client address.
 *
 * admission.h consults it for every new connection, so no operation scans the connections
 * or the addresses. Pure. */
#ifndef CORE_SERVER_CLIENTS_ADDRESS_TABLE_H
#define CORE_SERVER_CLIENTS_ADDRESS_TABLE_H

#include "core/base/list.h"
#include "core/base/table.h"

enum { CLIENT_ADDRESS_BYTES = 16 };

/* An IPv4 address is stored in the form in which an IPv6 socket reports it. */
#define V4_MAPPED_PREFIX "\0\0\0\0\0\0\0\0\0\0\xff\xff"
enum { V4_MAPPED_PREFIX_BYTES = sizeof V4_MAPPED_PREFIX - 1 };

struct address_entry {
    struct table_link link;
    uint8_t address[CLIENT_ADDRESS_BYTES];
    struct list pending; /* of struct address_member, the oldest first */
    uint32_t pending_count, admitted_count;
    uint32_t heap_index; /* valid while pending_count > 0 */
};

struct address_member {          /* one connection; starts zeroed */
    struct address_entry *entry; /* NULL: it is not in the table */
    struct list link;
    uint64_t number; /* in order of arrival */
    bool admitted;
};

struct address_table { /* starts zeroed, except for the seed */
    uint64_t seed;
    struct table entries;
    /* The entries with pending connections, as a binary heap in order of eviction. */
    struct address_entry **heap;
    uint32_t heap_count, heap_capacity;
    uint32_t pending, admitted;
    uint64_t arrivals;
};

void address_table_fini(struct address_table *t); /* it must be empty */

/* Adds a pending connection. */
void address_table_add(struct address_table *t, struct address_member *m,
                       const uint8_t address[CLIENT_ADDRESS_BYTES]);
void address_table_admit(struct address_table *t, struct address_member *m);
/* Does nothing if the connection is not in the table. */
void address_table_remove(struct address_table *t, struct address_member *m);
/* The oldest pending connection of the addresses that have the most. NULL: none is pending. */
struct address_member *address_table_victim(const struct address_table *t);

#endif
