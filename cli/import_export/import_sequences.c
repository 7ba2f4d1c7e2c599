#include "cli/import_export/import_sequences.h"

#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/report.h"
#include "cli/import_export/import_requests.h"
#include "core/base/errors.h"
#include "core/tree/sequence.h"

enum { OPS_MAX = 100 }; /* fits into one request with the longest paths */

static int raise_counters(const struct options *o, struct remote *remote,
                          const struct json_sequence *at, size_t count, uint64_t limit)
{
    struct ask a;

    ask_init(&a, o, METHOD_MULTI, true);
    pack_array(&a.params, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        pack_array(&a.params, 3);
        pack_cstr(&a.params, "sequence");
        pack_str(&a.params, at[i].path);
        pack_uint(&a.params, at[i].next < limit ? at[i].next : limit);
    }
    a.args_count = 1;
    int code = ask_send_once(&a, remote, NULL, NULL);

    if (count == 1 || !import_is_too_expensive(code)) return code;
    code = raise_counters(o, remote, at, count / 2, limit);
    return code != 0 ? code
                     : raise_counters(o, remote, at + count / 2, count - count / 2, limit);
}

/* A lower counter is harmless as long as it is above the numbers of all children. */
static int continue_without_counters(const struct options *o, struct remote *remote,
                                     const struct json_tree *tree)
{
    for (size_t i = 0; i < tree->sequences_count; i++) {
        const struct json_sequence *s = &tree->sequences[i];

        if (s->needed <= s->children) continue;
        snprintf(
            remote->message, sizeof remote->message,
            "the nodes were imported, but this cluster cannot set the sequence counter of "
            "%.*s: run `tidelock upgrade finish`, then import the file again",
            PRINTED(s->path));
        return ERR_BAD_OPTION;
    }
    report_note(o->command, "the nodes were imported with their names, but their sequence "
                            "counters were not. To import the counters, run `tidelock "
                            "upgrade finish`, then import the file again");
    return 0;
}

/* The server accepts a counter above its limit only if the node has reached it. A lower counter is
 * an error only if new names could collide with those of imported children. */
static int check_high_counter(const struct options *o, struct remote *remote,
                              const struct json_sequence *s)
{
    if (s->next <= SEQUENCE_RAISE_MAX) return 0;
    const int code = raise_counters(o, remote, s, 1, UINT64_MAX);

    if (code != ERR_TOO_LARGE || s->needed > 0) return code;
    report_note(o->command,
                "the sequence counter of %.*s stays too low, because none can be raised "
                "above 9999999999",
                PRINTED(s->path));
    return 0;
}

int import_sequences(const struct options *o, struct remote *remote,
                     const struct json_tree *tree)
{
    int code = 0;

    for (size_t i = 0; i < tree->sequences_count && code == 0; i += OPS_MAX) {
        const size_t left = tree->sequences_count - i;

        code = raise_counters(o, remote, &tree->sequences[i],
                              left < OPS_MAX ? left : OPS_MAX, SEQUENCE_RAISE_MAX);
    }
    for (size_t i = 0; i < tree->sequences_count && code == 0; i++)
        code = check_high_counter(o, remote, &tree->sequences[i]);
    return import_is_unsupported(code) ? continue_without_counters(o, remote, tree) : code;
}
