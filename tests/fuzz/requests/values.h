/* values.h -- generates arguments: mostly plausible ones, often at a limit, one below it or
 * one above it.
 *
 * The limits are the server's own (see CMakeLists.txt) and the constants of the built-in
 * recipes. Returned bytes are valid until values_end_step(). */
#ifndef TESTS_FUZZ_REQUESTS_VALUES_H
#define TESTS_FUZZ_REQUESTS_VALUES_H

#include "core/rpc/rpc.h"

/* While an amplifier is set, it supplies most paths, data and numbers, and the length of each
 * list: see ../cost/shape.h. */
struct value_amplifier {
    void (*put_path)(struct buf *out);
    void (*put_data)(struct buf *out);
    uint64_t (*number)(void);
    uint32_t (*count)(uint32_t limit);
};
extern const struct value_amplifier *value_amplifier;

void values_add_limit(uint64_t limit); /* before the first input */
void values_end_step(void);
void values_end_input(void);

uint64_t value_near_limit(uint64_t most); /* a limit of at most `most`, -1, +0 or +1 */
uint64_t value_number(void);
int64_t value_integer(void);
uint32_t value_count(uint32_t limit); /* of a list: 0 to 4, rarely near `limit` */
/* The elements of a list, each appended by `put`; `*count` is their number. */
struct bytes value_list(uint32_t limit, void (*put)(struct buf *out, const void *ctx),
                        const void *ctx, uint32_t *count);
struct bytes value_path(void);
struct bytes value_data(void);
struct bytes value_text(struct bytes name); /* for the parameter of that name */
struct bytes value_keep(struct buf *taken); /* takes ownership until the step ends */
void value_pack_any(struct buf *out);

/* Tokens, secrets and generated names cannot be guessed, so they are copied from earlier
 * results. values_pick_result() selects one result for the current request, so that
 * arguments that belong together stay together. */
void values_remember(const msgpack_object *result);
void values_pick_result(void);
/* False, with nothing packed, if the selected result has no member of that name. */
bool value_pack_remembered(struct buf *out, struct bytes name);

#endif
