/* rpc.h -- MessagePack-RPC as specified (msgpack-rpc/spec.md), no I/O: scanning untrusted
 * bytes, decoding whole messages against the method table, and building messages.
 *
 *     request [0, msgid, method, params]   response [1, msgid, error, result]
 *     notification [2, method, params]
 *     error = {code: int, name: str, message: str, details: nil or a map}
 *
 * rpc_decode() is preceded by the bounded pre-scan: it bounds size, depth and element
 * counts before anything is allocated (msgpack-c allocates what a header announces).
 * small.h has a shortcut that allocates nothing. Server and client both use this file. */
#ifndef CORE_RPC_RPC_H
#define CORE_RPC_RPC_H

#include <msgpack.h>

#include "core/base/bytes.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/rpc/methods.h"

/* RPC_PROTO is the oldest version that servers speak. RPC_PROTO_UNSAID is for a client that names
 * none, and stays when there are later ones. */
enum { RPC_PROTO = 1, RPC_PROTO_UNSAID = 2, RPC_PROTO_MAX = 2 };

/* --- the pre-scan --- */

enum rpc_scan_verdict {
    RPC_SCAN_WHOLE = 1, /* one whole message of `len` bytes stands at the front */
    RPC_SCAN_MORE,      /* the start of a message: wait */
    RPC_SCAN_BAD,       /* never a message; `why` says what is wrong: close */
};

/* Keeps its place between calls, so that a message that comes byte by byte is read once. */
struct rpc_scan {
    size_t at;     /* bytes already judged */
    size_t last;   /* where the last value that was judged begins */
    uint32_t depth;
    uint32_t values, values_of_whole; /* so far, and in the last message that was whole */
    uint64_t left[RPC_DEPTH_MAX + 1]; /* elements still to come, by depth */
    const char *why;
};

void rpc_scan_init(struct rpc_scan *s);
/* `bytes` starts where the message starts and only grows between calls. A message longer
 * than size_max is bad as soon as a header announces it. On WHOLE, *len is its length and
 * the scan is ready for the next message. */
enum rpc_scan_verdict rpc_scan(struct rpc_scan *s, struct bytes bytes, size_t size_max,
                               size_t *len);

/* --- decoding --- */

struct rpc_message {
    unsigned type; /* 0 request, 1 response, 2 notification */
    uint32_t msgid;
    enum method method;       /* request: METHOD_NONE when unknown */
    struct bytes method_name; /* request, notification; on the wire str or bin */
    const msgpack_object *params; /* an array, empty when nil was sent */
    const msgpack_object *error, *result;
};

/* Decodes one whole scanned message into `zone` (cleared by the caller when done with the
 * message; everything borrows from zone and bytes). ERR_BAD_MESSAGE. */
int rpc_decode(struct bytes bytes, msgpack_zone *zone, struct rpc_message *m);

/* A request's values, checked against the table. Values that were not given have `given`
 * false. In `at` they stand as in the method's row, arguments first; and each has its name:
 * values.CREATE.path, values.CREATE.write.session. */
struct rpc_value {
    bool given;
    struct bytes bytes;        /* p d s x; d: ptr NULL = nil */
    uint64_t number;           /* u, b */
    int64_t integer;           /* i */
    const msgpack_object *any; /* v o g */
};
enum { RPC_VALUES_MAX = 16 };
#define V(name, type) struct rpc_value name;
struct rpc_write_options {
    WRITE_OPTIONS
};
struct rpc_read_options {
    READ_OPTIONS
};
#define WRITES struct rpc_write_options write;
#define READS struct rpc_read_options read;
#define M(id, name, needs, arguments, options, result, text) struct { arguments options } id;
struct rpc_values {
    union {
        struct rpc_value at[RPC_VALUES_MAX];
        METHODS(M)
    };
    char why[200]; /* of an error: which parameter, what it must be */
};
#undef M
#undef READS
#undef WRITES
#undef V

/* Makes integers of floats without a fraction, which some languages send: everywhere but in what
 * is the caller's own (type v), where only those are meant that need more than 32 bits. */
void rpc_settle_integers(struct rpc_message *m);
/* ERR_UNKNOWN_METHOD, ERR_BAD_PARAMS, ERR_BAD_OPTION with `why`. */
int rpc_check(const struct rpc_message *m, struct rpc_values *values);
/* The position of a name in a method's row; CHECKs that there is one. For setup only. */
unsigned rpc_value_index(enum method method, const char *name);
bool rpc_has_value(enum method method, const char *name);

/* --- building: MessagePack appended to a buf, shortest forms --- */

void pack_nil(struct buf *b);
void pack_bool(struct buf *b, bool v);
void pack_uint(struct buf *b, uint64_t v);
void pack_int(struct buf *b, int64_t v);
void pack_str(struct buf *b, struct bytes s);
static inline void pack_cstr(struct buf *b, const char *s) /* the length of a literal is known */
{
    enum { FIXSTR = 0xa0, FIXSTR_BYTES_MAX = 31 };
    const size_t len = strlen(s);

    if (len > FIXSTR_BYTES_MAX) {
        pack_str(b, bytes_of(s, len));
        return;
    }
    buf_reserve(b, 1 + len);
    uint8_t *at = b->ptr + b->len;

    b->len += 1 + len;
    at[0] = (uint8_t) (FIXSTR | len);
    memcpy(at + 1, s, len);
}
/* Text for a person, which may show what somebody gave: bytes that are not UTF-8 are spelt out, as
 * `\xff`, since many languages refuse to read a str that holds them. */
void pack_message(struct buf *b, struct bytes s);
void pack_bin(struct buf *b, struct bytes s); /* null bytes: nil */
void pack_array(struct buf *b, uint32_t count);
void pack_map(struct buf *b, uint32_t count);
void pack_object(struct buf *b, const msgpack_object *o); /* canonical copy */
/* A packed value whose maps get text for keys that are integers: many languages' MessagePack
 * reads no others unless told to. */
void pack_text_keys(struct buf *b, struct bytes packed);

void rpc_request_begin(struct buf *b, uint32_t msgid, enum method method); /* then params */
void rpc_response_begin(struct buf *b, uint32_t msgid); /* nil error; then the result */
void rpc_notification_begin(struct buf *b, const char *name); /* then params */
/* When whoever is told ERR_BUSY is to ask again: `retry_ms` in its details. It differs from
 * request to request, so that those who are refused together do not come back together. */
uint64_t rpc_retry_ms(uint32_t msgid);
/* Whether a retry, here or on another server, would fail until something is freed: the user's
 * share is used up (core/access/user_shares.h), or the whole cluster is out of disk space. */
bool rpc_error_persists(int code, struct bytes message);
/* Members of an error's details: `retry_ms`, and `persistent` if it persists. */
void rpc_put_retry(struct buf *b, uint32_t msgid, bool persists);
/* With nil details, but for those errors, ERR_BUSY and ERR_BAD_PROTOCOL. `message` NULL: the text of the
 * code. */
void rpc_error(struct buf *b, uint32_t msgid, int code, const char *message);
const char *rpc_method_name(enum method method);
enum method_needs rpc_method_needs(enum method method); /* not METHOD_NONE */
const char *rpc_needs_text(enum method_needs needs);

/* A member of a map by name; NULL when there is none or `map` is no map. */
const msgpack_object *rpc_member(const msgpack_object *map, const char *name);
/* Reading a result with defaults. */
uint64_t rpc_uint(const msgpack_object *o, uint64_t otherwise);
int64_t rpc_int(const msgpack_object *o, int64_t otherwise);
bool rpc_is_true(const msgpack_object *o);
struct bytes rpc_bytes(const msgpack_object *o); /* str or bin; else null */
bool rpc_is_text(const msgpack_object *o);       /* str or bin: some languages have one type */

/* Prints the protocol document from the table, in Markdown. */
void rpc_print_protocol(struct buf *out);

#endif
