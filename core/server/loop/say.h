/* say.h -- the lines that a server's log gets about its replica and its log. */
#ifndef CORE_SERVER_LOOP_SAY_H
#define CORE_SERVER_LOOP_SAY_H

#include "core/log/log.h"
#include "core/replica/replica.h"

void say_role(const struct replica_status *s);
void say_leaderless(void);
void say_migration(bool is_needed, uint32_t level);
void say_timer_failures(struct resolver *resolver);
void say_deadlocks(struct resolver *resolver);
void say_members(const struct roster *roster);
void say_other_level(uint32_t node); /* that server said so, and this one stops */
void say_recovered(const struct log_recovered *recovered);

#endif
