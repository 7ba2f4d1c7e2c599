/* limits_reached.h -- the part of `status` from which `tidelock doctor` learns of limits.
 */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_LIMITS_REACHED_H
#define CORE_SERVER_CLIENTS_MSGPACK_LIMITS_REACHED_H

#include "core/server/clients/conn.h"

/* Appends one member of a map, `limits_reached`: [{limit, ago_ms, paces, user}], one entry
 * for each limit that was reached in the last five minutes. Only administrators get `user`.
 */
void put_limits_reached(const struct conn *c, struct buf *out);

#endif
