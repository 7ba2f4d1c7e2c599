/* close_reasons.h -- texts in `closing` notifications that clients recognize.
 *
 * A full server closes the connection without an error response, so that clients of every
 * release try another server. Only this text distinguishes it from a server that is down. */
#ifndef CORE_BASE_CLOSE_REASONS_H
#define CORE_BASE_CLOSE_REASONS_H

#define CLOSE_REASON_FULL "connections, which is the limit"

#endif
