/* t_scrub.c -- the state's checksum, and its verification in chunks while the state changes
 * (scrub.h).
 *
 * Method: numbered entries in memory, some of which change between any two reads. Replay:
 * SEED=<n> ./t_scrub */
#include <fcntl.h>
#include <unistd.h>

#include "core/base/rng.h"
#include "core/state/scrub.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

enum { CELLS = 60, ROUNDS = 300 };

static struct rng rng;
static uint32_t cells[CELLS]; /* 0: it is not there */
static struct scrub audit;

static struct bytes number(const uint32_t *n)
{
    if (*n == 0) return (struct bytes){ 0 };
    return bytes_of(n, sizeof *n);
}

static void change_some(void)
{
    scrub_begin(&audit);
    for (uint64_t left = rng_below(&rng, 4); left > 0; left--) {
        const uint8_t key = (uint8_t) rng_below(&rng, CELLS);
        const uint32_t old = cells[key];

        cells[key] = (uint32_t) rng_below(&rng, 5);
        scrub_change(&audit, bytes_of(&key, 1), number(&old), number(&cells[key]));
    }
    scrub_end(&audit);
}

/* Returns the first entry after the cursor, or CELLS if there is none. */
static uint8_t next_cell(void)
{
    uint8_t key = audit.cursor.len == 0 ? 0 : (uint8_t) (audit.cursor.ptr[0] + 1);

    while (key < CELLS && cells[key] == 0) key++;
    return key;
}

/* Scrubs all entries during concurrent writes, and returns whether the sums match. */
static bool is_read_as_right(void)
{
    uint8_t key;

    change_some();
    while ((key = next_cell()) < CELLS) {
        scrub_read(&audit, bytes_of(&key, 1), number(&cells[key]));
        change_some();
    }
    return scrub_matches(&audit);
}

static void begin(void)
{
    scrub_fini(&audit);
    memset(cells, 0, sizeof cells);
    audit = (struct scrub){ .known = true };
}

static void a_state_that_changes_while_it_is_read_is_right(void)
{
    begin();
    for (int i = 0; i < ROUNDS; i++) OK(is_read_as_right());
}

static void a_cell_that_changes_by_itself_is_found_once_and_for_all(void)
{
    begin();
    for (int i = 0; i < 5; i++) OK(is_read_as_right());
    cells[rng_below(&rng, CELLS)] = 99;
    for (int i = 0; i < 5; i++) OK(!is_read_as_right());
}

static void a_sum_that_is_not_known_is_found_by_reading(void)
{
    begin();
    for (int i = 0; i < 20; i++) change_some();
    audit.known = false;
    audit.now.sum = 12345;
    for (int i = 0; i < 5; i++) OK(is_read_as_right());
}

/* Restarts between any two entries, also in the middle of a write that may or may not take
 * effect. */
static void a_reading_goes_on_after_restarts(void)
{
    char scratch[256];
    uint8_t key;
    uint64_t mark = 1;

    OK(scratch_make(scratch, sizeof scratch, "t_audit"));
    const int fd = open(scratch, O_RDONLY | O_DIRECTORY);

    begin();
    for (int i = 0; i < 20; i++) change_some();
    audit.now.mark = audit.next.mark = mark;
    for (int cells_read = 0; (key = next_cell()) < CELLS; cells_read++) {
        const uint8_t changed = (uint8_t) rng_below(&rng, CELLS);
        const uint32_t old = cells[changed], new = 7;
        const bool happens = rng_below(&rng, 2) == 0;

        scrub_read(&audit, bytes_of(&key, 1), number(&cells[key]));
        scrub_begin(&audit);
        scrub_change(&audit, bytes_of(&changed, 1), number(&old), number(&new));
        audit.next.mark = mark + 1;
        scrub_store(&audit, fd);
        if (happens) cells[changed] = new;
        mark += happens;
        scrub_fini(&audit);
        audit = (struct scrub){ 0 };
        scrub_load(&audit, fd, mark, false);
        OK(audit.known);
        IS(audit.cursor.len, 1);
        IS(audit.cursor.ptr[0], key);
    }
    OK(scrub_matches(&audit));
    unlinkat(fd, "sum", 0);
    close(fd);
    rmdir(scratch);
}

/* A machine crash can damage the file. */
static void a_damaged_sum_is_not_believed(void)
{
    char scratch[256], byte;

    OK(scratch_make(scratch, sizeof scratch, "t_audit"));
    const int fd = open(scratch, O_RDONLY | O_DIRECTORY);

    for (off_t at = 0; at < 57; at++) {
        begin();
        audit.now.mark = audit.next.mark = 5;
        scrub_store(&audit, fd);
        const int sum = openat(fd, "sum", O_RDWR);
        IS(pread(sum, &byte, 1, at), 1);
        byte ^= 4;
        IS(pwrite(sum, &byte, 1, at), 1);
        close(sum);
        scrub_load(&audit, fd, 5, false);
        OK(!audit.known);
    }
    unlinkat(fd, "sum", 0);
    close(fd);
    rmdir(scratch);
}

int main(void)
{
    rng_init(&rng, tap_seed(20261225));
    TEST(a_state_that_changes_while_it_is_read_is_right);
    TEST(a_cell_that_changes_by_itself_is_found_once_and_for_all);
    TEST(a_sum_that_is_not_known_is_found_by_reading);
    TEST(a_reading_goes_on_after_restarts);
    TEST(a_damaged_sum_is_not_believed);
    scrub_fini(&audit);
    return tap_done();
}
