/* line_crowd.h -- clients of line_clients.h, with access to the server's side of their connections. */
#ifndef TESTS_LIB_SERVER_LINE_CROWD_H
#define TESTS_LIB_SERVER_LINE_CROWD_H

#include "core/server/clients/conn.h"
#include "core/server/clients/service.h"
#include "tests/lib/server/line_clients.h"

enum { CROWD = 32 };

static struct client crowd[CROWD];

/* Returns the service to which the crowd is connected. */
static inline struct service *begin_with_crowd(void)
{
    begin(1);
    for (int i = 0; i < CROWD; i++) open_session(&crowd[i], 1);
    return &scene_node(world, 1)->front->service;
}

static inline void end_with_crowd(void)
{
    for (int i = 0; i < CROWD; i++) hang_up(&crowd[i]);
    end();
}

static inline struct conn *begin_with_one(void)
{
    begin(1);
    open_session(&one, 1);
    return LIST_FIRST(&scene_node(world, 1)->front->service.conns, struct conn, member);
}

/* Gives the connection this input, and one slice to take it. */
static inline void take_now(struct conn *c, const char *text)
{
    tls_accept_take(&c->tls_accept, bytes_str(text));
    conn_resume(c);
}

static inline void queue_line(struct conn *c, int bytes)
{
    buf_printf(conn_out(c), "%*s\n", bytes - 1, "");
}

#endif
