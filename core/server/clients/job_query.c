#include "core/server/clients/job_query.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/locks/fields.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/listing_pages.h"
#include "core/server/clients/replies.h"
#include "core/tree/path.h"

void query_set_subtree(struct job *j, struct bytes path)
{
    if (path.len <= PATH_BYTES_MAX) buf_put_bytes_raw(&j->body, path);
}

static struct bytes subtree_of(const struct job *j, const struct query *query)
{
    const uint8_t *start = query->args.ptr + query->args.len;

    return bytes_of(start, (size_t) (j->body.ptr + j->body.len - start));
}

/* Recipes and their owners are stored below /tidelock, and a query must see the current ones. */
static bool is_pinnable(struct bytes path)
{
    return path_check(path) == 0 && !path_is_root(path) && !path_is_reserved(path);
}

/* The cursor of tx:page() counts only for a caller that has asked for a snapshot. */
static bool has_more(const struct job *j, struct bytes value)
{
    enum { PACKED_TRUE = 0xc3 };
    struct reader more = packed_field_anywhere(value, BYTES_LIT("more"));

    if (reader_left(&more) == 0) return false;
    return *more.at == PACKED_TRUE || (j->wants_snapshot && packed_text(&more).len > 0);
}

static bool answer(struct job *j, struct buf *out)
{
    const struct client_protocol *wire = j->conn->wire;
    struct query query = query_of(j);
    const struct bytes path = subtree_of(j, &query);
    struct listing_page page;
    struct result result;

    if (j->explains) return wire->explain(out, j);
    if (!listing_page_begin(&page, j, path, false)) {
        j->code = ERR_BAD_OPTION;
        wire->refuse(out, j, j->code, LISTING_GONE_WHY);
        return true;
    }
    query.view = page.view;
    if (!queries_run(driver_queries(j->conn->service->driver), &query, &result))
        return false;
    j->code = result.code;
    const bool more = result.code == 0 && has_more(j, result.value);

    j->snapshot = listing_page_end(&page, more, more && is_pinnable(path));
    result.zxid = page.zxid;
    wire->result(out, j, &result);
    return true;
}

bool job_query_now(struct job *j)
{
    struct buf *out = reply_begin(j);
    struct quarantine *q = driver_quarantine(j->conn->service->driver);
    struct guarded_work work = job_guarded_work(j, "query");

    if (!quarantine_enter(q, &work)) {
        j->code = ERR_QUARANTINED;
        j->conn->wire->refuse(out, j, j->code, QUARANTINE_WHY);
        return true;
    }
    const bool done = answer(j, out);

    quarantine_leave(q, &work);
    return done;
}
