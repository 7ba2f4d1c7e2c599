#include "core/offline/skip_ids.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/errors.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"

static bool read_sequence(struct machine *m, struct bytes path, uint64_t *last)
{
    struct node n;

    return !path_is_reserved(path) && node_find(&m->applied->view, path, &n) &&
           id_sequence_last(n.data, last);
}

int skip_ids_expect(struct machine *m, struct state *state, struct skip_ids skip,
                    char why[CONFIG_WHY_MAX])
{
    struct buf key = { 0 }, path = { 0 };
    bool found = false;
    uint64_t last;

    while (!skip.is_given && !found && kv_next(&m->applied->view, BYTES_LIT("n"), &key)) {
        node_key_path(&path, buf_bytes(&key));
        found = read_sequence(m, buf_bytes(&path), &last);
        state_trim(state);
    }
    buf_fini(&key);
    buf_fini(&path);
    if (!found) return 0;
    snprintf(
        why, CONFIG_WHY_MAX,
        "the data has an ID sequence, and `id.next` would repeat the numbers that it "
        "issued in lost writes. Repeat the restore or recovery with --skip-ids N, where "
        "N is at least the count that any one sequence has issued in lost writes");
    return ERR_CONFIG;
}

/* Returns false if the node is not a sequence. */
static bool skip_at(struct machine *m, struct bytes path, uint64_t count)
{
    const struct tree_context context = { .zxid = m->zxid,
                                          .time_ms = m->time_ms,
                                          .clock_ms = m->clock_ms,
                                          .tally = &m->tally,
                                          .level = m->level.number };
    struct buf data = { 0 };
    uint64_t last;

    if (!read_sequence(m, path, &last)) return false;
    buf_printf(&data, ID_SEQUENCE_PREFIX "%" PRIu64,
               last + count < INT64_MAX ? last + count : INT64_MAX);
    m->applied->digesting = true;
    tree_apply(m->applied, &context,
               &(struct op){ .kind = OP_SET, .path = path, .data = buf_bytes(&data) });
    m->applied->digesting = false;
    buf_fini(&data);
    return true;
}

void skip_ids(struct machine *m, struct state *state, uint64_t count, struct buf *say)
{
    struct buf key = { 0 }, path = { 0 };
    uint64_t sequences = 0;

    while (kv_next(&m->applied->view, BYTES_LIT("n"), &key)) {
        node_key_path(&path, buf_bytes(&key));
        sequences += skip_at(m, buf_bytes(&path), count);
        state_trim(state);
    }
    buf_printf(say, "each ID sequence skips %" PRIu64 " numbers (sequences: %" PRIu64 ")\n",
               count, sequences);
    buf_fini(&key);
    buf_fini(&path);
}
