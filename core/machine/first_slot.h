/* first_slot.h -- the machine's part of core/replica/first_slot.h. */
#ifndef CORE_MACHINE_FIRST_SLOT_H
#define CORE_MACHINE_FIRST_SLOT_H

#include "core/machine/machine.h"

/* Moves a state at slot 0 to slot 1 and `zxid`, without changing the tree. */
void machine_skip_first_slot(struct machine *m, uint64_t zxid);

#endif
