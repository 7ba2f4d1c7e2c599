#include "tests/fuzz/cost/shape.h"

#include <inttypes.h>

#include "core/base/limits.h"
#include "tests/fuzz/requests/choices.h"

enum { FAMILY_NODES_MAX = 8000, PATH_SLACK_BYTES = 40 };

const struct family *shape_family;
uint32_t shape_cursor;

static struct family families[FAMILIES];
static uint64_t serial;
static bool
    is_extreme; /* all amounts are large; independent ones would rarely be so together */

uint32_t shape_amount(uint32_t limit)
{
    uint32_t most = limit, bits = 0;

    if (limit <= 1) return 1;
    if (is_extreme || one_in(2)) {
        most = !one_in(3) ? limit : 1 + (limit - 1) / (2 + choose(3));
        return most - choose(1 + most / 8);
    }
    while (limit >> bits > 1) bits++;
    most = limit >> choose(bits + 1);
    return most - choose((most + 1) / 2);
}

void shape_put_repeated(struct buf *out, const char *unit, size_t times)
{
    const size_t start = out->len, len = times * strlen(unit);

    buf_reserve(out, len + 1);
    if (times > 0) buf_put_text(out, unit);
    for (size_t have; (have = out->len - start) < len;)
        buf_put(out, out->ptr + start, have < len - have ? have : len - have);
}

/* The bytes of a path go to the directory's name or depth, the members' names, or chains. */
static void choose_family(struct family *f, uint32_t number)
{
    uint32_t left = one_in(3) ? 0 : PATH_BYTES_MAX - PATH_SLACK_BYTES;

    f->depth = one_in(3) ? shape_amount(left / (one_in(2) ? 2 : 16)) : 0;
    left -= left > 0 ? 2 * f->depth : 0;
    const uint32_t padding = one_in(3) ? left : choose(left + 1) * choose(2);
    const uint32_t rest = one_in(4) ? 0 : left - padding;

    shape_put_repeated(&f->padding, "x", padding);
    buf_printf(&f->directory, SHAPE_ROOT "/f%u", number);
    shape_put_repeated(&f->directory, one_in(2) ? "/x" : "xx", rest / 2);
    f->members = shape_amount(f->depth > 0 ? FAMILY_NODES_MAX / (f->depth + 1)
                              : one_in(3)  ? SUBTREE_NODES_MAX - 1
                                           : 2 * MULTI_OPS_MAX);
}

void shape_choose(void)
{
    is_extreme = !one_in(3);
    for (uint32_t i = 0; i < FAMILIES; i++) choose_family(&families[i], i);
    shape_family = &families[0];
}

void shape_begin_step(uint32_t family)
{
    shape_family = &families[family];
    shape_cursor = 0;
}

void shape_put_member(struct buf *out, uint32_t index, uint32_t level)
{
    buf_put_bytes_raw(out, buf_bytes(&shape_family->directory));
    buf_printf(out, "/%05u", index);
    buf_put_bytes_raw(out, buf_bytes(&shape_family->padding));
    shape_put_repeated(out, "/x", level);
}

/* --- values for the request generators --- */

static void put_path(struct buf *out)
{
    const struct family *f = shape_family;
    const uint32_t kind = choose(12);

    if (kind < 4) buf_put_bytes_raw(out, buf_bytes(&f->directory));
    else if (kind < 5) buf_put_text(out, SHAPE_ROOT);
    else if (kind < 6) shape_put_member(out, 0, 0);
    else if (kind < 9) shape_put_member(out, shape_cursor++ % f->members, 0);
    else if (kind < 10) shape_put_member(out, shape_cursor++ % f->members, f->depth);
    else shape_put_member(out, f->members + shape_cursor++, 0); /* a new one */
}

/* Each value is different, and is valid as a ZooKeeper login. */
static void put_data(struct buf *out)
{
    buf_printf(out, "%" PRIu64 ":", ++serial);
    shape_put_repeated(out, "x", one_in(2) ? 1 : shape_amount(REQUEST_BYTES_MAX - 8192));
}

static uint64_t next_number(void)
{
    return ++serial;
}

const struct value_amplifier SHAPE_AMPLIFIER = { put_path, put_data, next_number,
                                                 shape_amount };
