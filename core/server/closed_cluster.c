#include "core/server/closed_cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/machine/request.h"
#include "core/server/net/clock.h"
#include "core/tree/tx.h"

enum { RETRY_MS = 1000 };

#define REFUSAL                                                                            \
    "this cluster is closed, but this server would not enforce its permissions: set "      \
    "`tls` and `access = closed`. To open the cluster instead, first "                     \
    "run " CLOSED_HOW_TO_OPEN " while its servers are closed"

static const struct closed_record *record_of(struct closed_cluster *c)
{
    struct service *s = c->service;
    const uint64_t access_zxid = driver_tally(s->driver)->access_zxid;

    if (!c->is_cached || c->access_zxid != access_zxid || c->installs != s->installs)
        c->record = closed_read(driver_view(s->driver));
    c->is_cached = true;
    c->access_zxid = access_zxid;
    c->installs = s->installs;
    return &c->record;
}

/* --- enforcing the record --- */

static bool must_not_serve(struct closed_cluster *c)
{
    const struct service *s = c->service;

    return s->config->access != ACCESS_CLOSED && record_of(c)->is_closed &&
           driver_roster(s->driver)->number >= c->identity->number;
}

int closed_cluster_start(struct closed_cluster *c, char why[CONFIG_WHY_MAX])
{
    c->was_new =
        driver_is_new(c->service->driver) && c->identity->number == IDENTITY_NUMBER_FOUNDED;
    if (!must_not_serve(c)) return 0;
    snprintf(why, CONFIG_WHY_MAX, REFUSAL);
    return ERR_CONFIG;
}

/* An orderly shutdown would still answer requests. */
void closed_cluster_enforce(struct closed_cluster *c)
{
    if (!must_not_serve(c)) return;
    log_line(LOG_ERROR, "server", "msg=\"cannot continue\" why=\"" REFUSAL "\"");
    log_exit(EXIT_FAILURE);
}

/* --- writing the record --- */

/* A server that has just started must first give the others the time to report. */
static bool others_are_closed(const struct closed_cluster *c)
{
    const struct service *s = c->service;
    const struct roster *roster = driver_roster(s->driver);
    const bool expects_reports =
        !c->was_new && uv_now(s->loop) - s->started_ms < HEALTH_REPORT_VALID_MS;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct health_report *r = cluster_health_report(c->health, roster->at[i].id);

        if (roster->at[i].id == s->config->id) continue;
        if (r == NULL ? expects_reports : r->facts.enforcement != ENFORCEMENT_CLOSED)
            return false;
    }
    return true;
}

/* Nobody awaits the result. If the write fails, a later turn repeats it. */
static void submit(struct closed_cluster *c, enum want_kind kind, struct bytes data)
{
    struct service *s = c->service;
    const struct want w = { .kind = kind,
                            .path = BYTES_LIT(CLOSED_NODE),
                            .data = data,
                            .flags = kind == WANT_CREATE ? TX_PARENTS : 0,
                            .version = c->record.version };
    struct buf wants = { 0 }, bytes = { 0 };

    want_encode(&wants, &w);
    request_encode(&bytes, &(struct request){ .kind = REQUEST_WRITE,
                                              .by = PRINCIPAL_ADMIN,
                                              .single = true,
                                              .wants_count = 1,
                                              .wants = buf_bytes(&wants) });
    (void) driver_submit(s->driver, 0, 0, buf_bytes(&bytes));
    c->retry_ms = uv_now(s->loop) + RETRY_MS;
    buf_fini(&wants);
    buf_fini(&bytes);
}

static bool is_opening(const struct closed_record *record)
{
    return record->exists &&
           clock_ms(CLOCK_REALTIME) < record->changed_ms + CLOSED_OPENING_MS;
}

void closed_cluster_turn(struct closed_cluster *c)
{
    struct service *s = c->service;
    const struct closed_record *record = record_of(c);
    const bool is_closed = s->config->access == ACCESS_CLOSED;

    closed_cluster_enforce(c);
    if (record->is_closed || (!is_closed && !record->exists)) return;
    if (uv_now(s->loop) < c->retry_ms || !driver_status(s->driver).serving) return;
    if (!is_closed) submit(c, WANT_DELETE, (struct bytes){ 0 });
    else if (!is_opening(record) && others_are_closed(c))
        submit(c, record->exists ? WANT_SET : WANT_CREATE, BYTES_LIT(CLOSED_YES));
}
