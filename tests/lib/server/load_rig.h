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
    list_init(&c->wake);
    load_assign(c, user_load_of(&service, bytes_str(user)));
}

static inline void begin(void)
{
    service = (struct service){ .config = &config };
    list_init(&service.wakes);
    user_loads_init(&service);
    for (int i = 0; i < CONNECTIONS; i++) connect_as(&greedy[i], "greedy");
    connect_as(&modest, "modest");
}

static inline void end(void)
{
    for (int i = 0; i < CONNECTIONS; i++) load_assign(&greedy[i], NULL);
    load_assign(&modest, NULL);
    user_loads_fini(&service);
}

static inline void give_each_connection_a_user(void)
{
    char name[16];

    for (int i = 0; i < CONNECTIONS; i++) {
        snprintf(name, sizeof name, "user%d", i);
        load_assign(&greedy[i], user_load_of(&service, bytes_str(name)));
    }
}

#endif
