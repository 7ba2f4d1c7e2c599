/* replay.h -- advances the state of a backup to a later point in time, from an archive.
 *
 * Each slot is applied by the run rule, as on every server. Each batch carries a digest
 * that the state must match, and a mismatch fails the replay. Of the last batch, only
 * the transactions up to the target are applied, so the result must never serve as a
 * replica of the original cluster. */
#ifndef CORE_ARCHIVE_REPLAY_H
#define CORE_ARCHIVE_REPLAY_H

#include "core/archive/reader.h"
#include "core/backup/backup.h"

struct replay_ask {
    const char *archive; /* the directory; NULL: none */
    uint64_t to_zxid;    /* 0: to the end of the archive */
    int64_t to_time_ms;  /* likewise */
    /* For a whole cluster: an incomplete archive is used as far as it goes (core/offline/replay.h). */
    bool accepts_loss;
};

struct archive_replay {
    const struct replay_ask *ask;
    const struct backup_head *head;
    struct machine *machine; /* initialized with the state that `head` describes */
    /* Called after each slot, to limit the memory of the changes. Returns 0 or an error code. */
    int (*applied)(void *ctx, uint64_t slot);
    void *ctx;
    /* Outputs: */
    bool ended;      /* a transaction after the target was seen */
    bool ends_early; /* it failed only because the archive does not reach the target yet */
    bool
        lacks_slots; /* it failed at a missing or unreadable file, and the state is sound */
    char why[ARCHIVE_WHY_MAX];
};

/* Returns 0, or a code with one line in `why`. After `ends_early`, another call continues. */
int replay_advance(struct archive_replay *r);

enum { REPLAY_TIME_MAX = 32 };
/* Formats a time as --to-time accepts it. */
void replay_format_time(int64_t time_ms, char text[REPLAY_TIME_MAX]);
/* Accepts 2026-01-31T14:05:00Z. The seconds are optional, a space may replace the T, and an
 * offset such as +01:00 may replace the Z. A time without either is invalid. */
bool replay_parse_time(const char *text, int64_t *time_ms);
/* For a text that replay_parse_time() rejects, completes the sentence "FLAG needs ...". */
struct replay_advice {
    char text[160];
};
struct replay_advice replay_time_advice(const char *text);

#endif
