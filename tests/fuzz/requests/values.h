/* values.h -- generates arguments: mostly plausible ones, often at a limit, one below it or
 * one above it.
 *
 * The limits are the server's own (see CMakeLists.txt) and the constants of the built-in
 * recipes. Returned bytes are valid until values_end_step(). */
#ifndef TESTS_FUZZ_REQUESTS_VALUES_H
#define TESTS_FUZZ_REQUESTS_VALUES_H

#include "core/rpc/rpc.h"

void values_add_limit(uint64_t limit); /* before the first input */
void values_end_step(void);
void values_end_input(void);

uint64_t value_near_limit(uint64_t most); /* a limit of at most `most`, -1, +0 or +1 */
uint64_t value_number(void);
int64_t value_integer(void);
uint32_t value_count(uint32_t limit); /* of a list: 0 to 4, rarely near `limit` */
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
