/* The envelopes: what stands before and around the values of a message. */
#include "core/rpc/packer.h"
#include "core/rpc/rpc.h"

enum { TYPE_REQUEST = 0, TYPE_RESPONSE = 1, TYPE_NOTIFICATION = 2 };
enum { RETRY_MS_MIN = 50, RETRY_MS_SPREAD = 64 };

void rpc_request_begin(struct buf *b, uint32_t msgid, enum method method)
{
    pack_array(b, 4);
    pack_uint(b, TYPE_REQUEST);
    pack_uint(b, msgid);
    pack_cstr(b, rpc_method_name(method));
}

void rpc_response_begin(struct buf *b, uint32_t msgid)
{
    uint8_t *at = cursor_begin(b, 2, 2);

    *at++ = 0x94; /* an array of 4 */
    at = packer_uint(packer_uint(at, TYPE_RESPONSE), msgid);
    *at++ = 0xc0; /* nil: no error */
    cursor_end(b, at);
}

uint64_t rpc_retry_ms(uint32_t msgid)
{
    return RETRY_MS_MIN + (msgid * UINT32_C(2654435761) >> 16) % RETRY_MS_SPREAD;
}

bool rpc_error_persists(int code, struct bytes message)
{
    if (code == ERR_DISK_FULL) return bytes_equal(message, BYTES_LIT(ERROR_CLUSTER_FULL));
    return code == ERR_BUSY && (bytes_begin_with(message, BYTES_LIT("limit ")) ||
                                bytes_begin_with(message, BYTES_LIT("busy: limit ")));
}

void rpc_put_retry(struct buf *b, uint32_t msgid, bool persists)
{
    pack_cstr(b, "retry_ms");
    pack_uint(b, rpc_retry_ms(msgid));
    if (!persists) return;
    pack_cstr(b, "persistent");
    pack_bool(b, true);
}

static void put_details(struct buf *b, uint32_t msgid, int code, struct bytes message)
{
    const bool persists = rpc_error_persists(code, message);

    if (code == ERR_BAD_PROTOCOL) {
        pack_map(b, 2);
        pack_cstr(b, "min");
        pack_uint(b, RPC_PROTO);
        pack_cstr(b, "max");
        pack_uint(b, RPC_PROTO_MAX);
        return;
    }
    if (code != ERR_BUSY && !persists) {
        pack_nil(b);
        return;
    }
    pack_map(b, 1u + persists);
    rpc_put_retry(b, msgid, persists);
}

void rpc_error(struct buf *b, uint32_t msgid, int code, const char *message)
{
    pack_array(b, 4);
    pack_uint(b, TYPE_RESPONSE);
    pack_uint(b, msgid);
    pack_map(b, 4);
    pack_cstr(b, "code");
    pack_int(b, code);
    pack_cstr(b, "name");
    pack_cstr(b, error_name(code));
    pack_cstr(b, "message");
    pack_message(b, bytes_str(message == NULL ? error_text(code) : message));
    pack_cstr(b, "details");
    put_details(b, msgid, code, bytes_str(message == NULL ? "" : message));
    pack_nil(b); /* the result */
}

void rpc_notification_begin(struct buf *b, const char *name)
{
    pack_array(b, 3);
    pack_uint(b, TYPE_NOTIFICATION);
    pack_cstr(b, name);
}
