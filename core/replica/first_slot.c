#include "core/replica/first_slot.h"

#include "core/machine/first_slot.h"
#include "core/replica/internal.h"

void replica_skip_first_slot(struct replica *r, uint64_t zxid)
{
    if (zxid == 0 || r->stopped || machine_slot(&r->machine) != 0) return;
    machine_skip_first_slot(&r->machine, zxid);
    replica_step(r, &(struct paxos_input){ .kind = PAXOS_IN_INSTALLED,
                                           .run = &r->machine.run,
                                           .members = roster_sets(replica_roster(r)) });
}

void state_skip_first_slot(struct kv_overlay *applied, uint64_t zxid)
{
    struct machine m;

    if (machine_init(&m, applied) == 0 && machine_slot(&m) == 0)
        machine_skip_first_slot(&m, zxid);
    machine_fini(&m);
}
