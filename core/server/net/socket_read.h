/* socket_read.h -- reads from a stream when the scheduler decides, and not when libuv finds it readable.
 * The simulator replaces this function. */
#ifndef CORE_SERVER_NET_SOCKET_READ_H
#define CORE_SERVER_NET_SOCKET_READ_H

#include <uv.h>

/* Returns the number of bytes, 0 if there are none yet, or a negative libuv code such as UV_EOF. */
ssize_t socket_read(uv_stream_t *stream, void *out, size_t size);

#endif
