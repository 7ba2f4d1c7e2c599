/* t_state_reopen.c -- when the writer asks the loop to reopen a broken database. */
#include <sys/stat.h>

#include "core/base/os_time.h"
#include "core/state/rocks_inside.h"
#include "tests/lib/storage/state_rig.h"

static uint64_t compactions, later_ms;

int __real_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value);
int __wrap_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value);
int __wrap_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value)
{
    const int code = __real_rocksdb_property_int(db, name, value);

    if (code == 0 && strcmp(name, "rocksdb.num-running-compactions") == 0)
        *value = compactions;
    return code;
}

uint64_t __wrap_os_ms(clockid_t clock);
uint64_t __wrap_os_ms(clockid_t clock)
{
    (void) clock;
    return 1000 + later_ms;
}

static void break_during_a_compaction(struct rocks *r)
{
    compactions = 1;
    atomic_store(&r->phase, ROCKS_BROKEN);
    rocks_look(r);
    OK(!rocks_asks(r));
}

static void it_lets_a_failed_compaction_end_first_but_does_not_wait_for_a_long_one(void)
{
    static struct rocks r;

    IS(mkdir(dir, 0700), 0);
    IS(rocks_open(&r, dir, why, sizeof why), 0);
    break_during_a_compaction(&r);
    later_ms += 1000;
    compactions = 0;
    rocks_look(&r);
    OK(rocks_asks(&r));
    later_ms += 5000;
    break_during_a_compaction(&r);
    later_ms += 5000;
    rocks_look(&r);
    OK(rocks_asks(&r));
    rocks_close(&r);
}

int main(void)
{
    if (!rig_begin("t_state_reopen")) return 1;
    TEST(it_lets_a_failed_compaction_end_first_but_does_not_wait_for_a_long_one);
    rig_end();
    return tap_done();
}
