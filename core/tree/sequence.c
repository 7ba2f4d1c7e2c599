#include "core/tree/sequence.h"

#include <inttypes.h>

#include "core/base/errors.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"

void sequence_put(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    memset(digits, '0', sizeof digits);
    for (; number > 0; number /= 10) digits[--at] = (char) ('0' + number % 10);
    if (at > sizeof digits - SEQUENCE_DIGITS) at = sizeof digits - SEQUENCE_DIGITS;
    buf_put(out, digits + at, sizeof digits - at);
}

/* The op is a touch only in its encoding, so it must not require a touch's permission. */
void tx_append_sequence(struct tx *t, struct bytes path, uint64_t next)
{
    struct node n;

    if (!node_read_head(&t->over.view, path, &n) || n.created >= next) return;
    const struct tx_unasked unasked = tx_unasked_begin(t);
    tx_append_uncounted(t,
                        &(struct op){ .kind = OP_TOUCH, .path = path, .sequence = next });
    tx_unasked_end(t, unasked);
}

static bool has_shorter_number(struct bytes sibling, struct bytes name, size_t digits)
{
    const size_t prefix_len = name.len - digits;

    if (sibling.len < prefix_len + 10 || sibling.len >= name.len) return false;
    for (size_t i = prefix_len; i < sibling.len; i++) {
        if (sibling.ptr[i] < '0' || sibling.ptr[i] > '9') return false;
    }
    return memcmp(sibling.ptr, name.ptr, prefix_len) == 0;
}

int tx_check_sorts_last(struct tx *t, struct bytes path, size_t digits)
{
    const struct bytes name = path_name(path);
    struct buf next = { 0 }, sibling = { 0 };
    struct node n;

    if (!node_child_next(tx_seek_view(t), path_parent(path), name, KV_FORWARD, &next)) {
        buf_fini(&next);
        return 0;
    }
    const bool overtakes = has_shorter_number(buf_bytes(&next), name, digits);

    path_join(&sibling, path_parent(path), buf_bytes(&next));
    /* The seek has loaded it. */
    if (node_find(&t->over.view, buf_bytes(&sibling), &n)) tx_charge(t, cost_of_load(&n));
    buf_fini(&next);
    buf_fini(&sibling);
    if (!overtakes) return 0;
    tx_why(
        t,
        "the next sequence number has more digits than those of the existing children, "
        "and would sort before them: retry when they are deleted, or use another parent");
    return ERR_TOO_LARGE;
}

int tx_raise_sequence(struct tx *t, struct bytes path, uint64_t next)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_CREATE, path);

    if (err != 0) return err;
    if (!tx_find(t, path, &n)) return ERR_NO_NODE;
    if (n.owner != 0) return ERR_EPHEMERAL_PARENT;
    tx_charge(t, cost_of_load(&n));
    err = tx_ask_acl(t, ACL_CREATE, path, &n);
    if (err == 0) err = tx_check_cost(t, 0);
    if (err != 0 || n.created >= next) return err;
    if (next > SEQUENCE_RAISE_MAX) {
        tx_why(t, "a sequence counter cannot be raised above %" PRIu64, SEQUENCE_RAISE_MAX);
        return ERR_TOO_LARGE;
    }
    err = tx_check_room(t, 1, path.len);
    if (err == 0) tx_append_sequence(t, path, next);
    return err;
}
