#include "core/server/clients/handover.h"

#include <stdio.h>

#include "core/base/errors.h"
#include "core/server/clients/dispatch.h"

enum { ANSWER_MS = 3000 }; /* an answer is due then, whatever became of it */

/* Names the leader, so that the caller can go there. */
static void refuse(struct job *j, int code, uint32_t leader)
{
    char why[64] = "no server leads now";

    if (code == ERR_NOT_LEADER && leader == j->conn->service->config->id) {
        snprintf(why, sizeof why, "this server is only beginning to lead: ask again");
    } else if (code == ERR_NOT_LEADER && leader != 0) {
        snprintf(why, sizeof why, "server %u leads, not this one", leader);
    } else if (code == ERR_BAD_PARAMS) {
        snprintf(why, sizeof why, "there is no such other server that votes");
    } else if (code != ERR_NOT_LEADER) {
        snprintf(why, sizeof why, "a transfer is going on");
    }
    dispatch_refuse(j, code, why);
}

void handover_begin(struct job *j)
{
    struct service *s = j->conn->service;
    const uint32_t leader = driver_status(s->driver).leader;
    int code = 0;

    if (j->node == s->config->id && leader == j->node) {
        dispatch_read(j);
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
        dispatch_read(j);
    } else {
        dispatch_refuse(j, ERR_TIMEOUT,
                        given_up ? "no other server took over in time; this one leads on"
                                 : "no server leads yet");
    }
}
