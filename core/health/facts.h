/* facts.h -- what one server reports about its own health. Pure.
 *
 * Clients read these facts from the `status` response. Servers send them to each other,
 * so that every server's admin page covers the whole cluster. */
#ifndef CORE_HEALTH_FACTS_H
#define CORE_HEALTH_FACTS_H

#include "core/base/bytes.h"

enum { FACTS_TEXT_MAX = 160 };

enum enforcement {
    ENFORCEMENT_OPEN = 0,   /* access = open, or a release without permissions */
    ENFORCEMENT_PERMISSIVE, /* denials are only recorded */
    ENFORCEMENT_CLOSED,
};

/* Why a reboot would not bring back the server as it runs now. These are bits. */
enum boot_fault {
    BOOT_SERVER_DISABLED = 1,
    BOOT_TIMER_DISABLED = 2,
    BOOT_CONFIG_CHANGED = 4,
    BOOT_INSTALL_UNFINISHED = 8,
    BOOT_MOUNT_MISSING = 16,
};

/* A fact that an older release does not report is zero. */
struct server_facts {
    uint32_t node; /* 0: the server did not respond, and nothing is known */
    bool disk_full, state_corrupt;
    uint32_t disk_us;       /* for one log write */
    uint32_t quarantined;   /* requests that are rejected because they crashed a server */
    int64_t clock_offset_s; /* from the other servers' clocks */
    enum enforcement enforcement;
    bool exposed;   /* it is not closed, and other machines can reach it */
    bool has_users; /* users or rules are stored */
    bool tls_expires;
    uint32_t tls_days;
    bool reports_backups;
    uint64_t backup_time_ms;  /* UTC, of the latest scheduled backup; 0: there was none */
    uint32_t backup_period_s; /* between scheduled backups; 0: unknown */
    uint32_t backup_failures; /* scheduled runs that have failed since the latest backup */
    char archive_error[FACTS_TEXT_MAX]; /* why it cannot be written; "": it can */
    bool archive_gap;
    uint64_t archive_delay_ms; /* the age of the oldest change that is not archived */
    uint32_t timers_failing;   /* only the leader reports them */
    char timer_names[FACTS_TEXT_MAX]; /* of the first few, separated by commas */
    uint32_t background_skipped;      /* items; only the leader reports them */
    bool background_suspended;
    uint32_t boot_faults;
    char start_error[FACTS_TEXT_MAX]; /* why it could not start again; "": it could */
    bool disk_low;                    /* see CHECK_DISK_LOW_SHARE */
    bool bundle_outdated;             /* revisions.h */
    bool rehearsal_failed;            /* the latest attempt to restore the off-site copy */
    bool keys_suspended;              /* core/access/suspension.h */
    bool upload_failing;              /* its archive does not reach the other site */
};

/* Adds to timer_names, if it fits. `error` is the name of the latest error, and may be empty. */
void server_facts_name_timer(struct server_facts *s, struct bytes function,
                             struct bytes error);

void server_facts_put(struct buf *out, const struct server_facts *s);
/* False: the bytes are malformed. Fields that a newer release appended are ignored. */
bool server_facts_read(struct bytes in, struct server_facts *s);

#endif
