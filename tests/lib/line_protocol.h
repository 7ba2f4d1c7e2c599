/* line_protocol.h -- a wire as small as one can be (core/server/clients/protocol.h): a request is a
 * line, and so is its answer. Its answers carry no number, so they leave in the order of
 * the requests; its first request opens the session that all others belong to; and some
 * failures are told by the end of the connection, as other protocols have it.
 *
 *     open               session ID SECRET   must come first, or
 *     take ID SECRET     session ID SECRET   which is lost to who had it
 *     set PATH DATA      ok
 *     must PATH DATA     ok                  refused, it ends the connection
 *     own PATH           ok                  creates it; it goes with the session
 *     get PATH           value DATA          no older than all that it was told
 *     sure PATH          value DATA          as the cluster has it now
 *     watch PATH         value DATA          and its next change: changed PATH
 *     long N, N bytes    no bad_params       they are not even kept
 *     nonsense           no bad_params
 *     fail               no busy             and the connection ends
 *     end                ok                  so does the session
 *
 * A refusal is the line `no NAME`, of core/base/errors.h. */
#ifndef TESTS_LIB_LINE_PROTOCOL_H
#define TESTS_LIB_LINE_PROTOCOL_H

#include "core/server/clients/protocol.h"

extern const struct client_protocol LINE_PROTOCOL;

#endif
