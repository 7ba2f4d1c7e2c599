#include "core/server/net/socket_read.h"

#include <errno.h>
#include <unistd.h>

ssize_t socket_read(uv_stream_t *stream, void *out, size_t size)
{
    uv_os_fd_t fd;
    const int code = uv_fileno((const uv_handle_t *) stream, &fd);

    if (code != 0) return code;
    const ssize_t got = read(fd, out, size);

    if (got >= 0) return got == 0 ? UV_EOF : got;
    return errno == EAGAIN || errno == EINTR ? 0 : uv_translate_sys_error(errno);
}
