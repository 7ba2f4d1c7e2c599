/* line_protocol.h -- a minimal client protocol (core/server/clients/protocol.h), in
 * which each request and each response is one line.
 *
 * Responses have no IDs, so they are sent in request order. The first request opens the
 * session that all later requests use. Some failures are reported by closing the
 * connection, as in other protocols.
 *
 *     open               session ID SECRET   must be the first request, or:
 *     take ID SECRET     session ID SECRET   takes the session from its old connection
 *     set PATH DATA      ok
 *     must PATH DATA     ok                  a rejection closes the connection
 *     own PATH           ok                  creates an ephemeral node
 *     get PATH           value DATA          not older than any earlier response
 *     sure PATH          value DATA          a linearizable read
 *     watch PATH         value DATA          and at the next change: changed PATH
 *     tree PATH          value DATA          and for each node of a snapshot: node PATH
 *     long N, N bytes    no bad_params       the bytes are skipped
 *     hold               no bad_params       only after more input has arrived
 *     nonsense           no bad_params
 *     fail               no busy             and closes the connection
 *     end                ok                  closes the session and the connection
 *
 * An error is the line `no NAME`, with a name from core/base/errors.h. */
#ifndef TESTS_LIB_LINE_PROTOCOL_H
#define TESTS_LIB_LINE_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol LINE_PROTOCOL;

#endif
