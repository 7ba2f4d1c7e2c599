#include "cli/common/children.h"

#include "cli/common/ask.h"
#include "cli/common/fields.h"

struct children_page {
    struct buf *names;
    struct buf last; /* the last name of the page */
    bool more;
};

static void on_page(void *ctx, const msgpack_object *result)
{
    struct children_page *p = ctx;

    p->more = false; /* an empty page ends a listing, whatever it says */
    for (struct items each = field_items(result, "children"); items_next(&each);) {
        buf_put_bytes(p->names, rpc_bytes(each.item));
        p->more = field_is_true(result, "more");
        buf_clear(&p->last);
        buf_put_bytes_raw(&p->last, rpc_bytes(each.item));
    }
}

int children_ask(const struct options *o, struct remote *remote, struct bytes path,
                 struct buf *names)
{
    struct children_page p = { .names = names };
    int code;

    do {
        struct ask a;

        ask_init_with(&a, o, METHOD_CHILDREN, false, path);
        if (p.last.len > 0) ask_option_text(&a, "after", buf_bytes(&p.last));
        code = ask_send_once(&a, remote, on_page, &p);
    } while (code == 0 && p.more);
    buf_fini(&p.last);
    return code;
}
