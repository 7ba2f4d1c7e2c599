#include "core/server/net/listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"

enum {
    BACKLOG = 65535, /* for the clients of a failed server; net.core.somaxconn caps it */
    SILENT_S = 30, /* then TCP probes whether the other side is there, */
    PROBE_S = 10,  /* so often, */
    PROBES = 3,    /* and gives up behind so many without an answer */
};

static int code_of(int error)
{
    if (error == UV_EADDRINUSE) return ERR_IN_USE;
    if (error == UV_EACCES || error == UV_EPERM) return ERR_NOT_PERMITTED;
    return ERR_IO; /* an address or a name may only not be there yet */
}

static int refuse(int error, const struct address *a, char *why, size_t why_size)
{
    char text[ADDRESS_TEXT_MAX];

    address_format(a, text);
    snprintf(why, why_size, "cannot listen on %s: %s", text, uv_strerror(error));
    return code_of(error);
}

static void port_fill(const uv_tcp_t *tcp, struct address *a)
{
    struct sockaddr_storage name;
    int len = sizeof name;

    CHECK(uv_tcp_getsockname(tcp, (struct sockaddr *)&name, &len) == 0);
    a->port = ntohs(name.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&name)->sin6_port
                                               : ((struct sockaddr_in *)&name)->sin_port);
}

/* Linux hands these on to every connection that is accepted: one whose other side vanished
 * without a FIN would stay for ever. Without them all else works. */
static void keep_alive(const uv_tcp_t *tcp)
{
    const int on = 1, silent_s = SILENT_S, probe_s = PROBE_S, probes = PROBES;
    uv_os_fd_t fd;

    if (uv_fileno((const uv_handle_t *)tcp, &fd) != 0) return;
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &silent_s, sizeof silent_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &probe_s, sizeof probe_s);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

int listener_open(uv_loop_t *loop, uv_tcp_t *tcp, struct address *a,
                  uv_connection_cb on_connection, char *why, size_t why_size)
{
    struct sockaddr_storage name;

    CHECK(uv_tcp_init(loop, tcp) == 0);
    if (address_resolve(loop, a, &name) != 0)
        return refuse(UV_EAI_NONAME, a, why, why_size);
    int error = uv_tcp_bind(tcp, (const struct sockaddr *)&name, 0);
    /* [::] means all addresses, also on a kernel without IPv6. */
    if (error == UV_EAFNOSUPPORT && address_is_everywhere(a)) {
        CHECK(uv_ip4_addr("0.0.0.0", a->port, (struct sockaddr_in *)&name) == 0);
        error = uv_tcp_bind(tcp, (const struct sockaddr *)&name, 0);
    }
    if (error == 0) error = uv_listen((uv_stream_t *)tcp, BACKLOG, on_connection);
    if (error != 0) return refuse(error, a, why, why_size);
    keep_alive(tcp);
    port_fill(tcp, a);
    return 0;
}

bool accept_budget_take(struct accept_budget *b, uv_stream_t *listener)
{
    enum { ACCEPTS_MAX = 32 };

    if (++b->used > ACCEPTS_MAX) b->paused = listener;
    return b->paused == NULL;
}

void accept_budget_renew(struct accept_budget *b, uv_connection_cb on_connection)
{
    uv_stream_t *paused = b->paused;

    *b = (struct accept_budget){ 0 };
    if (paused != NULL && !uv_is_closing((uv_handle_t *)paused)) on_connection(paused, 0);
}

/* --- Unix sockets --- */

/* What connecting to the socket says: 0, somebody listens; ECONNREFUSED, nobody does. */
static int try_path(const char *path)
{
    struct sockaddr_un name = { .sun_family = AF_UNIX };
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = 0;

    if (fd < 0) return errno;
    strcpy(name.sun_path, path);
    if (connect(fd, (const struct sockaddr *)&name, sizeof name) != 0) error = errno;
    close(fd);
    return error == EAGAIN ? 0 : error; /* so many connect that there is a queue */
}

/* 0: the path is free now; else a code, and what is in the way. Only a process that listens there
 * may go by itself. */
static int path_clear(const char *path, const char **taken)
{
    struct stat file;

    if (lstat(path, &file) != 0) {
        *taken = strerror(errno);
        return errno == ENOENT ? 0 : code_of(-errno);
    }
    if (!S_ISSOCK(file.st_mode)) {
        *taken =
            "the path exists and is not a socket: remove the file, or use another path";
        return ERR_CONFIG;
    }
    switch (try_path(path)) {
    case 0:
        *taken =
            "another process is listening on this socket: stop that process, or use "
            "another path";
        return ERR_IN_USE;
    case ECONNREFUSED:
        if (unlink(path) == 0) return 0;
        *taken = strerror(errno);
        return code_of(-errno);
    default:
        *taken = "a socket already exists at this path, and the server has no permission "
                 "to access it: remove the socket if it is unused, or use another path";
        return ERR_NOT_PERMITTED;
    }
}

/* libuv says EACCES of a directory that is not there, too; that may come yet. */
static int bind_error(const char *path, int error)
{
    char folder[LISTENER_PATH_MAX];

    if (error != UV_EACCES) return error;
    strcpy(folder, path);
    *strrchr(folder, '/') = '\0';
    return access(folder[0] == '\0' ? "/" : folder, F_OK) != 0 && errno == ENOENT ? UV_ENOENT : error;
}

static const char *bind_text(int error)
{
    if (error == UV_ENOENT) return "the directory does not exist";
    return error == UV_EACCES ? "this user has no write permission on the directory"
                              : uv_strerror(error);
}

int listener_open_path(uv_loop_t *loop, uv_pipe_t *pipe, const char *path, uint32_t mode,
                       uv_connection_cb on_connection, char *why, size_t why_size)
{
    CHECK(strlen(path) < LISTENER_PATH_MAX);
    CHECK(uv_pipe_init(loop, pipe, 0) == 0);

    const char *taken = NULL;
    const int code = path_clear(path, &taken);

    if (code != 0) {
        snprintf(why, why_size, "cannot listen on unix:%s: %s", path, taken);
        return code;
    }
    int error = bind_error(path, uv_pipe_bind(pipe, path));
    if (error == 0 && chmod(path, mode) != 0) error = -errno; /* nobody can connect yet */
    if (error == 0) error = uv_listen((uv_stream_t *)pipe, BACKLOG, on_connection);
    if (error == 0) return 0;
    snprintf(why, why_size, "cannot listen on unix:%s: %s", path, bind_text(error));
    return code_of(error);
}
