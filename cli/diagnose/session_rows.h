/* session_rows.h -- collects the sessions of the whole cluster, with their users and clients. */
#ifndef CLI_DIAGNOSE_SESSION_ROWS_H
#define CLI_DIAGNOSE_SESSION_ROWS_H

#include "cli/common/options.h"

struct session_row {
    uint64_t id;
    uint64_t node; /* 0: it is attached to no server that responded */
    /* The key of its connection, or else the key that opened it; 0: none or unknown. */
    uint64_t key;
    char user[72], name[72], address[128];
};

struct session_rows { /* zeroed */
    struct session_row *at;
    size_t count;
    bool needs_all; /* set by the caller: wait for a quorum, so that no session is missed */
    size_t undecided; /* omitted by --key only because their key is unknown */
};

/* Fetches the sessions that match --user and --key. Returns 0, or prints the error and
 * returns the exit status. */
int session_rows_fetch(struct session_rows *rows, const struct options *o);
void session_rows_fini(struct session_rows *rows);

#endif
