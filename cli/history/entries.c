#include "cli/history/entries.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/report.h"
#include "core/archive/replay.h"

int moment_parse(const struct options *o, struct moment *m)
{
    const char *text = o->text[FLAG_AT];
    int64_t time_ms;

    m->field = "zxid";
    if (options_read_number(text, 1, INT64_MAX, &m->value)) return 0;
    if (!replay_parse_time(text, &time_ms)) {
        return report_usage(o->command,
                            "--at needs a zxid, or a time such as 2026-01-31T14:04:59Z");
    }
    *m = (struct moment){ "time_ms", (uint64_t) time_ms };
    return 0;
}

bool entry_is(const msgpack_object *entry, const char *kind)
{
    return bytes_equal(field_bytes(entry, "kind"), bytes_str(kind));
}

bool entry_is_change(const msgpack_object *entry)
{
    return entry_is(entry, "set") || entry_is(entry, "create") || entry_is(entry, "delete");
}

struct paging {
    struct entries *entries;
    bool more;
    uint64_t before, before_index;
};

static void take_page(void *ctx, const msgpack_object *result)
{
    struct paging *p = ctx;

    p->entries->is_partial |= field_is_true(result, "partial");
    p->before = field_uint(result, "before");
    p->before_index = field_uint(result, "before_index");
    p->more = true;
    for (struct items each = field_items(result, "changes"); p->more && items_next(&each);)
        p->more = p->entries->each(p->entries->ctx, each.item);
    p->more = p->more && field_is_true(result, "more");
}

int entries_read(const struct options *o, struct remote *remote, struct entries *e)
{
    struct paging p = { .entries = e };
    int code;

    do {
        struct ask a;

        ask_init_with(&a, o, METHOD_HISTORY, false, bytes_str(o->words[0]));
        ask_level(&a);
        ask_switch(&a, FLAG_RECURSIVE, "recursive");
        ask_option_uint(&a, "limit", e->page_size);
        if (p.more) {
            ask_option_uint(&a, "before", p.before);
            ask_option_uint(&a, "before_index", p.before_index);
        }
        code = ask_send_once(&a, remote, take_page, &p);
    } while (code == 0 && p.more);
    return code;
}
