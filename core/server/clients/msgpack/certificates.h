/* certificates.h -- the method `certificates`, which returns the public part of `tls`. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_CERTIFICATES_H
#define CORE_SERVER_CLIENTS_MSGPACK_CERTIFICATES_H

#include "core/server/clients/conn.h"

void certificates_answer(const struct service *s, uint32_t msgid, struct buf *out);

#endif
