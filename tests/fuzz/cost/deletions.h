/* deletions.h -- finds seeks that cannot pause among deleted nodes.
 *
 * A real database keeps deleted keys until a compaction, and a seek passes them all. The fuzzer's
 * state forgets them, so this module keeps their names. A few are enough for a finding, because a
 * user who can leave a few in a seek's way can leave millions. */
#ifndef TESTS_FUZZ_COST_DELETIONS_H
#define TESTS_FUZZ_COST_DELETIONS_H

#include "core/kv/kv.h"

void deletions_watch(struct kv_overlay *applied);

#endif
