#include "core/health/facts.h"

#include <stdio.h>

/* In the order of the encoding. New fields go after the texts. */
#define NUMBERS(F)                                                                         \
    F(node, uint32_t)                                                                      \
    F(disk_full, bool)                                                                     \
    F(state_corrupt, bool)                                                                 \
    F(disk_us, uint32_t)                                                                   \
    F(quarantined, uint32_t)                                                               \
    F(clock_offset_s, int64_t)                                                             \
    F(enforcement, enum enforcement)                                                       \
    F(exposed, bool)                                                                       \
    F(has_users, bool)                                                                     \
    F(tls_expires, bool)                                                                   \
    F(tls_days, uint32_t)                                                                  \
    F(reports_backups, bool)                                                               \
    F(backup_time_ms, uint64_t)                                                            \
    F(archive_gap, bool)                                                                   \
    F(archive_delay_ms, uint64_t)                                                          \
    F(timers_failing, uint32_t)

void server_facts_name_timer(struct server_facts *s, struct bytes function,
                             struct bytes error)
{
    size_t len = strlen(s->timer_names);

    if (function.len == 0 || len + 2 + function.len >= sizeof s->timer_names) return;
    if (len > 0) {
        s->timer_names[len++] = ',';
        s->timer_names[len++] = ' ';
    }
    memcpy(s->timer_names + len, function.ptr, function.len);
    len += function.len;
    s->timer_names[len] = '\0';
    if (error.len == 0 || len + 3 + error.len >= sizeof s->timer_names) return;
    snprintf(s->timer_names + len, sizeof s->timer_names - len, " (%.*s)", (int) error.len,
             (const char *) error.ptr);
}

void server_facts_put(struct buf *out, const struct server_facts *s)
{
#define PUT(name, type) buf_put_uint(out, (uint64_t) s->name);
    NUMBERS(PUT)
#undef PUT
    buf_put_bytes(out, bytes_str(s->archive_error));
    buf_put_bytes(out, bytes_str(s->timer_names));
    const bool warns = s->disk_low || s->bundle_outdated || s->rehearsal_failed ||
                       s->keys_suspended || s->upload_failing;
    const bool boots = s->boot_faults == 0 && s->start_error[0] == '\0';

    if (s->background_skipped == 0 && !s->background_suspended && s->backup_period_s == 0 &&
        s->backup_failures == 0 && boots && !warns) {
        return;
    }
    buf_put_uint(out, s->background_skipped);
    buf_put_uint(out, s->background_suspended);
    buf_put_uint(out, s->backup_period_s);
    buf_put_uint(out, s->backup_failures);
    if (boots && !warns) return;
    buf_put_uint(out, s->boot_faults);
    buf_put_bytes(out, bytes_str(s->start_error));
    if (!warns) return;
    buf_put_uint(out, s->disk_low);
    buf_put_uint(out, s->bundle_outdated);
    buf_put_uint(out, s->rehearsal_failed);
    buf_put_uint(out, s->keys_suspended);
    buf_put_uint(out, s->upload_failing);
}

static void read_text(struct reader *r, char out[FACTS_TEXT_MAX])
{
    const struct bytes text = read_bytes(r, FACTS_TEXT_MAX - 1);

    if (text.len > 0) memcpy(out, text.ptr, text.len);
}

/* These fields are optional, and omitted if they are zero. */
static void read_optional(struct reader *r, struct server_facts *s)
{
    const uint64_t skipped = read_uint(r), suspended = read_uint(r);
    const uint64_t period_s = read_uint(r), failures = read_uint(r);

    if (r->bad) return;
    s->background_skipped = (uint32_t) skipped;
    s->background_suspended = suspended != 0;
    s->backup_period_s = (uint32_t) period_s;
    s->backup_failures = (uint32_t) failures;
    if (reader_left(r) == 0) return;
    s->boot_faults = (uint32_t) read_uint(r);
    read_text(r, s->start_error);
    if (reader_left(r) == 0) return;
    s->disk_low = read_uint(r) != 0;
    s->bundle_outdated = read_uint(r) != 0;
    s->rehearsal_failed = read_uint(r) != 0;
    s->keys_suspended = read_uint(r) != 0;
    s->upload_failing = read_uint(r) != 0;
}

bool server_facts_read(struct bytes in, struct server_facts *s)
{
    struct reader r = reader_of(in);

    *s = (struct server_facts){ 0 };
#define READ(name, type) s->name = (type) read_uint(&r);
    NUMBERS(READ)
#undef READ
    read_text(&r, s->archive_error);
    read_text(&r, s->timer_names);
    if (r.bad) return false;
    read_optional(&r, s);
    return true;
}
