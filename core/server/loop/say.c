#include "core/server/loop/say.h"

#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/base/log.h"
#include "core/resolver/locks/locks.h"
#include "core/resolver/triggers/timer_failures.h"

void say_role(const struct replica_status *s)
{
    unsigned long long round = s->ballot.round;

    if (s->role == PAXOS_LEADING) {
        log_line(LOG_INFO, "paxos",
                 "msg=\"leading\" round=%llu text=\"this server is now the leader\"", round);
    } else if (s->role == PAXOS_FOLLOWER && s->leader != 0) {
        log_line(LOG_INFO, "paxos",
                 "msg=\"following\" leader=%u round=%llu text=\"this server is now a follower\"",
                 s->leader, round);
    } else {
        log_line(LOG_DEBUG, "paxos", "msg=\"this server currently has no leader\" role=%s",
                 paxos_role_name(s->role));
    }
}

void say_leaderless(void)
{
    log_line(LOG_WARN, "paxos",
             "msg=\"no server leads\" why=\"the cluster has no leader, because a majority "
             "of the voters cannot be reached or wait for their disks: writes and strong reads fail\"");
}

void say_timer_failures(struct resolver *resolver)
{
    enum { LINES_MAX = 4 }; /* for each tick, so that many timers do not flood the log */
    struct timer_failure f;

    for (int i = 0; i < LINES_MAX && resolver_take_timer_failure(resolver, &f); i++) {
        log_line(LOG_WARN, "recipes",
                 "msg=\"a timer failed; `tidelock recipe log` shows the details\" function=%s "
                 "error=%s failures=%llu",
                 f.function, error_name(f.code), (unsigned long long) f.failures);
    }
}

void say_deadlocks(struct resolver *resolver)
{
    struct buf cycle = { 0 };

    if (!resolver_take_deadlock(resolver, &cycle)) return; /* one line in each tick */
    for (size_t i = 0; i < cycle.len; i++) {
        if (cycle.ptr[i] == '"') cycle.ptr[i] = '\''; /* a path must not end the field */
    }
    log_line(LOG_WARN, "recipes", "msg=\"failed a call to end a deadlock\" cycle=\"%s\"",
             escape_text(buf_bytes(&cycle)).text);
    buf_fini(&cycle);
}

void say_members(const struct roster *roster)
{
    const struct members sets = roster_sets(roster);

    log_line(LOG_INFO, "server",
             "msg=\"loaded the current list of cluster members\" number=%u "
             "voters=%d learners=%d",
             (unsigned)roster->number, __builtin_popcount(sets.voters),
             __builtin_popcount(sets.learners));
}

void say_recovered(const struct log_recovered *recovered)
{
    if (recovered->skipped[0] != '\0') {
        log_line(LOG_WARN, "log", "msg=\"%s\"", recovered->skipped);
    }
    if (recovered->torn_bytes > 0) {
        log_line(LOG_WARN, "log",
                 "msg=\"discarded an incomplete, unacknowledged write at the end of the "
                 "log\" bytes=%llu",
                 (unsigned long long) recovered->torn_bytes);
    }
}

void say_migration(bool is_needed, uint32_t level)
{
    if (!is_needed) {
        log_line(LOG_INFO, "server", "msg=\"the data is migrated\" level=%u", (unsigned) level);
        return;
    }
    log_line(LOG_WARN, "server",
             "msg=\"the data has old formats\" level=%u text=\"this server serves no clients "
             "until a leader has migrated the data. Start a majority of the servers with this "
             "version, or run `tidelock upgrade finish` if the others run 0.3.0 or 0.4.0\"",
             (unsigned) level);
}

void say_other_level(uint32_t node)
{
    log_line(LOG_ERROR, "server", "msg=\"this server stops\" says=\"server %u\" why=\"%s\"",
             (unsigned)node, REPLICA_OTHER_LEVEL);
}
