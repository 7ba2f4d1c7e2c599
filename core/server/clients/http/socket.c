#include "core/server/clients/http/socket.h"

#include <fcntl.h>
#include <unistd.h>

bool http_socket_take(struct http_socket *s, struct tls_accept *from, struct bytes input)
{
    const uv_stream_t *stream = from->out->stream;
    uv_os_fd_t fd;

    if (out_queued(from->out) > 0 || uv_fileno((const uv_handle_t *) stream, &fd) != 0)
        return false;
    *s = (struct http_socket){ .type = stream->type,
                               .fd = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1),
                               .state = from->state,
                               .tls_conn = from->tls_conn,
                               .input = input };
    if (s->fd < 0) return false;
    from->tls_conn = from->out->tls_conn = NULL;
    return true;
}

bool http_socket_give(const struct http_socket *s, struct tls_accept *to)
{
    uv_stream_t *stream = to->out->stream;
    const int code = s->type == UV_TCP ? uv_tcp_open((uv_tcp_t *) stream, s->fd)
                                       : uv_pipe_open((uv_pipe_t *) stream, s->fd);

    if (code != 0) close(s->fd);
    to->tls_conn = s->tls_conn;
    to->state = s->state;
    if (s->tls_conn != NULL) {
        out_hold(to->out);
        out_encrypt(to->out, s->tls_conn);
    }
    return code == 0;
}
