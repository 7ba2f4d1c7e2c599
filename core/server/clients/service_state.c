#include "core/server/clients/service_state.h"

#include "core/server/net/clock.h"

uint64_t service_now_us(struct service *s)
{
    if (s->now_us == 0) s->now_us = clock_us();
    return s->now_us;
}
