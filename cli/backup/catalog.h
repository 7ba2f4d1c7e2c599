/* catalog.h -- finds the backups in a directory by their content, whatever their names. */
#ifndef CLI_BACKUP_CATALOG_H
#define CLI_BACKUP_CATALOG_H

#include "cli/backup/file_name.h"

enum catalog_state {
    CATALOG_BACKUP, /* it has a header and an end; the data between them is not checked */
    CATALOG_TRUNCATED,  /* it has only a header */
    CATALOG_EMPTY,      /* it has no bytes */
    CATALOG_UNREADABLE, /* it may be a backup: see `why` */
    CATALOG_OTHER,      /* it is not a backup */
};

struct catalog_entry {
    char name[BACKUP_FILE_NAME_MAX];
    enum catalog_state state;
    char why[64];
    uint64_t size;
    /* From the header: */
    char cluster[BACKUP_NAME_MAX + 1];
    uint64_t founding, slot, zxid, nodes, bytes;
    uint64_t lineage; /* the first ID of the cluster, which a restore keeps; 0: unknown */
    uint32_t recoveries; /* 0: never restored or recovered; a later rebuild has more */
    int64_t time_ms;
};

struct catalog {
    struct catalog_entry *at; /* oldest state first; the caller frees it */
    size_t count;
};

/* Omits CATALOG_OTHER and partial files. Returns false with errno. */
bool catalog_read(struct catalog *c, const char *folder);
struct catalog_entry catalog_examine(const char *folder, const char *name);

#endif
