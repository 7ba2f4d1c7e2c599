/* load_rig.h -- connections without sockets: many of the user `greedy`, and one of `modest`. */
#ifndef TESTS_LIB_LOAD_RIG_H
#define TESTS_LIB_LOAD_RIG_H

#include <stdio.h>

#include "core/server/clients/user_load.h"

enum { CONNECTIONS = 300 };

static const struct config config = { .user_max = { [SHARE_REQUEST_BYTES] =
                                                        USER_REQUEST_BYTES_MAX } };
static struct service service = { .config = &config };
static struct conn greedy[CONNECTIONS], modest;

static inline void connect_as(struct conn *c, const char *user)
{
    *c = (struct conn){ .service = &service, .admission.admitted = true };
    c->out.stream = &c->stream;
    load_assign(c, user_load_of(&service, bytes_str(user)));
}

static inline void disconnect(struct conn *c)
{
    c->closing = true;
    load_assign(c, NULL);
}

static inline void begin(void)
{
    service = (struct service){ .config = &config };
    service.scheduler = scheduler_new(&(struct scheduler_config){ 0 });
    user_loads_init(&service);
    for (int i = 0; i < CONNECTIONS; i++) connect_as(&greedy[i], "greedy");
    connect_as(&modest, "modest");
}

static inline void end(void)
{
    for (int i = 0; i < CONNECTIONS; i++) disconnect(&greedy[i]);
    disconnect(&modest);
    user_loads_fini(&service);
    scheduler_free(service.scheduler);
}

#endif
