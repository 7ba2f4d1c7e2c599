#include "core/server/clients/handover.h"

#include <stdio.h>

#include "core/base/errors.h"
#include "core/server/clients/job_finish.h"
#include "core/server/clients/job_read.h"

enum { ANSWER_MS = 3000 }; /* an answer is due then, whatever became of it */

static void explain_target(const struct job *j, char *why, size_t size)
{
    const struct roster *roster = driver_roster(j->conn->service->driver);

    if (j->node == 0) {
        snprintf(why, size, "the cluster has no other voting server to transfer leadership to");
    } else if (roster_find(roster, j->node) == NULL) {
        snprintf(why, size,
                 "server %u is not a member of this cluster: choose a voter from `tidelock "
                 "member list`",
                 j->node);
    } else {
        snprintf(why, size,
                 "server %u is not a voter: choose a voter from `tidelock member list`",
                 j->node);
    }
}

/* Names the leader, so that the caller can go there. */
static void refuse(struct job *j, int code, uint32_t leader)
{
    char why[160] = "the cluster has no leader";

    if (code == ERR_NOT_LEADER && leader == j->conn->service->config->id) {
        snprintf(why, sizeof why, "this server has only just become the leader: retry");
    } else if (code == ERR_NOT_LEADER && leader != 0) {
        snprintf(why, sizeof why, "this server is not the leader; the leader is server %u", leader);
    } else if (code == ERR_BAD_PARAMS) {
        explain_target(j, why, sizeof why);
    } else if (code != ERR_NOT_LEADER) {
        snprintf(why, sizeof why, "a leadership transfer is already in progress");
    }
    job_fail(j, code, why);
}

void handover_begin(struct job *j)
{
    struct service *s = j->conn->service;
    const uint32_t leader = driver_status(s->driver).leader;
    int code = 0;

    if (j->node == s->config->id && leader == j->node) {
        job_read_and_finish(j);
        return;
    }
    if (job_find(&s->jobs, s->handover.tag) != NULL) code = ERR_BUSY;
    if (code == 0) code = driver_transfer(s->driver, j->node);
    if (code != 0) {
        refuse(j, code, leader);
        return;
    }
    s->handover = (struct handover){ j->tag, uv_now(s->loop) + ANSWER_MS };
}

void handover_turn(struct service *s)
{
    struct job *j = s->handover.tag == 0 ? NULL : job_find(&s->jobs, s->handover.tag);

    if (j == NULL) return;
    const struct replica_status r = driver_status(s->driver);
    const bool led_by_other = r.leader != 0 && r.leader != s->config->id;
    const bool given_up = r.role == PAXOS_LEADING && !r.transferring;
    if (!led_by_other && !given_up && uv_now(s->loop) < s->handover.until_ms) return;
    s->handover.tag = 0;
    if (led_by_other) {
        job_read_and_finish(j);
    } else {
        job_fail(j, ERR_TIMEOUT,
                 given_up
                     ? "the leadership transfer timed out because no other server took "
                       "over; this server is still the leader"
                     : "the cluster has no leader yet");
    }
}
