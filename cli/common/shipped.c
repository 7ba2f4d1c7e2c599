#include "cli/common/shipped.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cli/common/ask.h"
#include "cli/common/children.h"
#include "cli/common/fields.h"
#include "core/base/suggest.h"

static void on_status(void *names, const msgpack_object *result)
{
    for (struct items each = field_items(result, "shipped"); items_next(&each);)
        buf_put_bytes(names, rpc_bytes(each.item));
}

int shipped_ask(const struct options *o, struct remote *remote, struct buf *names)
{
    return ask_plain(o, remote, METHOD_STATUS, on_status, names);
}

bool shipped_has(struct bytes names, struct bytes name)
{
    struct reader r = reader_of(names);

    while (reader_left(&r) > 0) {
        if (bytes_equal(read_bytes(&r, names.len), name)) return true;
    }
    return false;
}

void shipped_nearest(const struct options *o, struct remote *remote, const char *name)
{
    char message[sizeof remote->message], given[RECIPE_NAME_BYTES_MAX + 1], meant[sizeof given];
    struct buf names = { 0 };

    snprintf(given, sizeof given, "%.*s", (int) strcspn(name, "."), name);
    memcpy(message, remote->message, sizeof message); /* asking may say something else */
    (void) shipped_ask(o, remote, &names);
    (void) children_ask(o, remote, BYTES_LIT(RECIPES_DIRECTORY), &names);

    struct suggest n = suggest_of(given);
    struct reader r = reader_of(buf_bytes(&names));

    while (reader_left(&r) > 0) {
        const struct bytes one = read_bytes(&r, names.len);
        char word[sizeof given];
        const unsigned slips = n.word == NULL ? UINT_MAX : n.slips;

        snprintf(word, sizeof word, "%.*s", (int) one.len, (const char *) one.ptr);
        suggest_try(&n, word);
        if (n.word != NULL && n.slips < slips) n.word = strcpy(meant, word);
    }
    snprintf(remote->message, sizeof remote->message, "%.3000s%s%s%s", message,
             n.word == NULL ? "" : "; did you mean ", n.word == NULL ? "" : n.word,
             n.word == NULL ? "" : "?");
    buf_fini(&names);
}
