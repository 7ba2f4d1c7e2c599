/* t_rocks_error.c -- a RocksDB error is classified by its code and errno, never by the paths
 * and keys in its text. */
#include <errno.h>

#include "core/base/errors.h"
#include "core/state/rocks_error.h"
#include "tests/lib/tap.h"

#define MEANS(text, code) STR(error_name(rocks_error_code(text)), error_name(code))

static void each_word_for_no_room_is_a_full_disk(void)
{
    MEANS("IO error: No space left on device: While appending to file: /d/1.sst: No space "
          "left "
          "on device",
          ERR_DISK_FULL);
    MEANS("IO error: While appending to file: /d/1.sst: Disk quota exceeded",
          ERR_DISK_FULL);
    MEANS("IO error: While appending to file: /d/1.sst: File too large", ERR_DISK_FULL);
    MEANS("IO error: Space limit reached: Max allowed space was reached", ERR_DISK_FULL);
}

static void damage_is_damage_whatever_it_names(void)
{
    MEANS("Corruption: block checksum mismatch: stored = 1, computed = 2 in /d/1.sst",
          ERR_DAMAGED);
    MEANS("Corruption: Corruption: IO error: No such file or directory: While open a file "
          "for "
          "random read: /d/9.ldb: No such file or directory in file /d/MANIFEST-5",
          ERR_DAMAGED);
    MEANS("Corruption: bad block contents in /d/No space left on device", ERR_DAMAGED);
    MEANS("Corruption: truncated block read from /LOCK/1.sst: Disk quota exceeded",
          ERR_DAMAGED);
}

static void a_state_in_use_is_known_by_its_lock(void)
{
    MEANS("IO error: While lock file: /d/LOCK: Resource temporarily unavailable",
          ERR_IN_USE);
    MEANS("IO error: lock hold by current process, acquire time 1 acquiring thread 2: "
          "/d/LOCK: No "
          "locks available",
          ERR_IN_USE);
}

static void words_in_a_path_change_nothing(void)
{
    MEANS("IO error: While fdatasync: /LOCK/lock state/1.sst: Input/output error", ERR_IO);
    MEANS("IO error: No space left on device: While appending to file: /LOCK/1.sst: No "
          "space left "
          "on device",
          ERR_DISK_FULL);
    MEANS("IO error: While fdatasync: /No space left on device/1: Input/output error",
          ERR_IO);
    MEANS("IO error: While fdatasync: /a: Disk quota exceeded/1: Input/output error",
          ERR_IO);
    MEANS("IO error: While open a file for appending: /lock /1.log: Read-only file system",
          ERR_NOT_PERMITTED);
    MEANS("IO error: While mkdir: /d: Permission denied", ERR_NOT_PERMITTED);
    MEANS("Permission denied", ERR_IO);
    MEANS("", ERR_IO);
}

static void an_errno_means_the_same(void)
{
    IS(rocks_errno_code(ENOSPC), ERR_DISK_FULL);
    IS(rocks_errno_code(EDQUOT), ERR_DISK_FULL);
    IS(rocks_errno_code(EFBIG), ERR_DISK_FULL);
    IS(rocks_errno_code(EROFS), ERR_NOT_PERMITTED);
    IS(rocks_errno_code(EIO), ERR_IO);
}

int main(void)
{
    TEST(each_word_for_no_room_is_a_full_disk);
    TEST(damage_is_damage_whatever_it_names);
    TEST(a_state_in_use_is_known_by_its_lock);
    TEST(words_in_a_path_change_nothing);
    TEST(an_errno_means_the_same);
    return tap_done();
}
