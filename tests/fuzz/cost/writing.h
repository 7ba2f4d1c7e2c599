/* writing.h -- packs and sends the requests that the steps share. */
#ifndef TESTS_FUZZ_COST_WRITING_H
#define TESTS_FUZZ_COST_WRITING_H

#include "core/rpc/spec.h"
#include "tests/fuzz/requests/client.h"

enum { DATA_BYTES_MAX = REQUEST_BYTES_MAX - 8192 };

/* Operations are collected into as few `multi` requests as the limits allow. */
extern struct buf ops;

void flush(struct client *c);
void pack_flag(struct buf *out, const char *name, bool value);
void pack_number(struct buf *out, const char *name, uint64_t value);
void pack_member(struct buf *out, uint32_t index, uint32_t level);
void pack_filler(struct buf *out, size_t size);
/* Appends the session's options to the arguments. */
void send_write(struct client *c, enum method method, struct buf *params);
/* The same for a call that times out. 0: never. */
void send_write_within(struct client *c, enum method method, struct buf *params,
                       uint64_t timeout_ms);
/* A numbered call of the session with one argument. */
void send_call(struct client *c, const char *function, uint64_t argument);
void send_call_with_text(struct client *c, const char *function, const char *argument);
void allow(const char *user, const char *rule); /* as the administrator */
/* Creates the node with its parents, or sets it: one of the two requests fails. */
void put_node(struct client *c, struct bytes path, struct bytes data);
void send_ops(struct client *c);
/* Begins an operation on a member. The caller packs `more` values, with `size` bytes of data. */
void add_op(struct client *c, const char *name, uint32_t index, uint32_t level,
            uint32_t more, size_t size);
/* The same one or two sequences of decisions, with the amplifier's next values. The
 * requests go out in growing bursts, so that a merely expensive repetition ends early. */
void repeat(struct client *c, uint32_t times, void (*send)(struct client *, uint32_t),
            uint32_t argument);
uint32_t repetitions(void);

#endif
