#include "cli/history/entries.h"

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "cli/history/sources.h"
#include "core/archive/replay.h"

enum { BARE_AGE_MAX = 86400 };

int moment_parse(const struct options *o, struct moment *m)
{
    const char *text = o->text[FLAG_AT];
    const uint64_t now_ms = clock_utc_ms();
    uint64_t ago_ms;
    int64_t time_ms;

    *m = (struct moment){ .field = "zxid" };
    if (strncmp(text, "zxid:", 5) == 0 &&
        options_read_number(text + 5, 1, INT64_MAX, &m->value))
        return 0;
    if (options_read_number(text, 1, INT64_MAX, &m->value)) {
        m->may_be_age = m->value <= BARE_AGE_MAX;
        return 0;
    }
    if (options_read_duration(text, 1, now_ms - 1, &ago_ms)) {
        time_ms = (int64_t) (now_ms - ago_ms);
    } else if (!replay_parse_time(text, &time_ms)) {
        return report_usage(o->command, "--at needs a zxid, an age such as 10m, or %s",
                            replay_time_advice(text).text);
    }
    *m = (struct moment){ .field = "time_ms", .value = (uint64_t) time_ms };
    return 0;
}

static void ask_value(struct ask *a, const struct options *o, struct moment at,
                      const char *path)
{
    ask_init_with(a, o, METHOD_HISTORY_GET, false, bytes_str(path));
    ask_level(a);
    ask_option_uint(a, at.field, at.value);
}

/* Returns ERR_LAGGED unless another server knows the answer. */
static int ask_others(struct ask *a, struct remote *first, remote_result_fn fn, void *ctx)
{
    const struct servers *sources = sources_find(a->o);

    for (size_t i = 0; i < sources->count; i++) {
        struct remote remote;

        remote_open_one(&remote, &sources->at[i], a->o->timeout_ms);
        const int code = ask_send(a, &remote, fn, ctx);
        const bool is_denial = code == ERR_NO_NODE || code == ERR_BAD_OPTION;

        if (is_denial) memcpy(first->message, remote.message, sizeof remote.message);
        remote_close(&remote);
        if (code == 0 || is_denial) return code;
    }
    return ERR_LAGGED;
}

int moment_read_value(const struct options *o, struct remote *remote, struct moment at,
                      remote_result_fn fn, void *ctx)
{
    struct ask a;

    ask_value(&a, o, at, o->words[0]);
    int code = ask_send(&a, remote, fn, ctx);

    if (code == ERR_LAGGED) code = ask_others(&a, remote, fn, ctx);
    ask_fini(&a);
    return code;
}

int moment_probe(const struct options *o, struct remote *remote, struct moment at,
                 const char *path)
{
    struct ask a;

    ask_value(&a, o, at, path);
    return ask_send_once(&a, remote, NULL, NULL);
}

bool entry_is(const msgpack_object *entry, const char *kind)
{
    return bytes_equal(field_bytes(entry, "kind"), bytes_str(kind));
}

bool entry_is_change(const msgpack_object *entry)
{
    return entry_is(entry, "set") || entry_is(entry, "create") || entry_is(entry, "delete");
}

struct page_start {
    uint64_t before, index;
};

struct paging {
    const struct options *o;
    struct entries *entries;
    struct page_start at;
    bool more;
    uint64_t gap_from;    /* not 0: the page has ended early, at a gap that begins here */
    uint64_t checked_gap; /* the end of a gap that no server can shorten */
};

static int ask_page(struct paging *p, struct remote *remote, uint64_t limit,
                    remote_result_fn fn, void *ctx)
{
    struct ask a;

    ask_init_with(&a, p->o, METHOD_HISTORY, false, bytes_str(p->o->words[0]));
    ask_level(&a);
    if (p->entries->recursive) ask_option_true(&a, "recursive");
    ask_option_uint(&a, "limit", limit);
    if (p->at.before != 0) {
        ask_option_uint(&a, "before", p->at.before);
        ask_option_uint(&a, "before_index", p->at.index);
    }
    return ask_send_once(&a, remote, fn, ctx);
}

static void take_page(void *ctx, const msgpack_object *result)
{
    struct paging *p = ctx;

    p->entries->is_partial |= field_is_true(result, "omitted");
    p->at = (struct page_start){ field_uint(result, "before"),
                                 field_uint(result, "before_index") };
    p->more = true;
    for (struct items each = field_items(result, "changes");
         p->more && items_next(&each);) {
        const uint64_t zxid = field_uint(each.item, "zxid");

        if (entry_is(each.item, "gap") && zxid != p->checked_gap) {
            p->gap_from = field_uint(each.item, "from_zxid");
            p->at = (struct page_start){ zxid + 1, 0 };
            return;
        }
        p->more = p->entries->each(p->entries->ctx, each.item);
    }
    p->more = p->more && field_is_true(result, "more");
}

struct offer {
    uint64_t through;  /* the end of the gap */
    uint64_t gap_from; /* its beginning at another server; `through` + 1 if that has none */
};

static void take_offer(void *ctx, const msgpack_object *result)
{
    const msgpack_object *first = array_item(rpc_member(result, "changes"), 0);
    struct offer *offer = ctx;

    if (field_uint(result, "zxid") < offer->through) return;
    const bool has_gap =
        entry_is(first, "gap") && field_uint(first, "zxid") == offer->through;

    offer->gap_from = has_gap ? field_uint(first, "from_zxid") : offer->through + 1;
}

/* Returns the server with the shortest gap at the cursor, or NULL if none beats the current one. */
static const struct server *find_better(struct paging *p)
{
    const struct servers *sources = sources_find(p->o);
    const struct server *best = NULL;

    p->checked_gap = p->at.before - 1;
    for (size_t i = 0; i < sources->count && p->gap_from < p->at.before; i++) {
        struct offer offer = { .through = p->checked_gap };
        struct remote remote;

        remote_open_one(&remote, &sources->at[i], p->o->timeout_ms);
        (void) ask_page(p, &remote, 1, take_offer, &offer);
        remote_close(&remote);
        if (offer.gap_from <= p->gap_from) continue;
        p->gap_from = offer.gap_from;
        best = &sources->at[i];
    }
    p->gap_from = 0;
    return best;
}

int entries_read(const struct options *o, struct remote *remote, struct entries *e)
{
    struct paging p = { .o = o, .entries = e };
    struct remote other, *current = remote;
    int code;

    while ((code = ask_page(&p, current, e->page_size, take_page, &p)) == 0 && p.more) {
        const struct server *better = p.gap_from != 0 ? find_better(&p) : NULL;

        if (better == NULL) continue;
        if (current == &other) remote_close(&other);
        remote_open_one(&other, better, o->timeout_ms);
        current = &other;
    }
    if (current == &other) {
        memcpy(remote->message, other.message, sizeof other.message);
        remote_close(&other);
    }
    return code;
}

int history_conclude(const struct options *o, struct remote *remote, int code,
                     struct buf *text)
{
    if (code != ERR_REFUSED && code != ERR_LAGGED && code != ERR_BAD_OPTION)
        return ask_conclude(o, remote, code, text);
    const char *why = report_without_name(remote->message, code);
    int status = (int) report_exit_of(code);

    if (code != ERR_BAD_OPTION) report_note(o->command, "%s: %s", error_name(code), why);
    else
        status =
            report_usage(o->command,
                         "%s: --at needs a zxid from `tidelock history`, an age such as "
                         "10m, or a time such as 2026-01-31T14:04:59Z, not a Unix time",
                         why);
    remote_close(remote);
    buf_fini(text);
    return status;
}
