/* rocks_tombstones.c -- finds the key ranges where RocksDB has many tombstones, and
 * compacts them. See compactor.h. */
#include <rocksdb/c.h>

#include "core/base/check.h"
#include "core/state/rocks.h"

/* BOTTOMMOST_TOO is RocksDB's kForceOptimized. */
enum { FILE_MARKS_MIN = 50, BOTTOMMOST_TOO = 3, BYTES_OF_A_MARK = 256 };

struct marks_stretch {
    struct bytes first, last; /* borrowed from the list of files */
    uint64_t cells, marks;
};

static struct marks_stretch file_at(const rocksdb_livefiles_t *files, int i)
{
    struct marks_stretch f = { .cells = rocksdb_livefiles_entries(files, i),
                               .marks = rocksdb_livefiles_deletions(files, i) };

    f.first.ptr = (const uint8_t *) rocksdb_livefiles_smallestkey(files, i, &f.first.len);
    f.last.ptr = (const uint8_t *) rocksdb_livefiles_largestkey(files, i, &f.last.len);
    return f;
}

static bool overlap(const struct marks_stretch *a, const struct marks_stretch *b)
{
    return bytes_cmp(a->first, b->last) <= 0 && bytes_cmp(b->first, a->last) <= 0;
}

static bool is_mostly_marks(const struct marks_stretch *f)
{
    return f->marks >= FILE_MARKS_MIN && 2 * f->marks >= f->cells;
}

/* Adds up the entries and tombstones of all files that overlap this key range. The entries of level 0
 * do not count: they may be many old versions of the deleted keys, and need a compaction anyway. */
static struct marks_stretch stretch_of(const rocksdb_livefiles_t *files,
                                       struct marks_stretch of)
{
    of.cells = of.marks = 0;
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        const struct marks_stretch f = file_at(files, i);

        if (!overlap(&of, &f)) continue;
        if (rocksdb_livefiles_level(files, i) > 0) of.cells += f.cells;
        of.marks += f.marks;
    }
    return of;
}

/* RocksDB keeps a tombstone while the range of a lower file covers it, but compacts a range only down
 * to the lowest file with a key in it. This extends the range to a key of the lowest file around it. */
static struct marks_stretch reach_lowest_file(const rocksdb_livefiles_t *files,
                                              struct marks_stretch of)
{
    for (int i = rocksdb_livefiles_count(files); i-- > 0;) { /* from the lowest level up */
        const struct marks_stretch f = file_at(files, i);

        if (!overlap(&of, &f)) continue;
        if (bytes_cmp(f.first, of.first) < 0 && bytes_cmp(f.last, of.last) > 0)
            of.last = f.last;
        break;
    }
    return of;
}

uint64_t rocks_marks(const struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    uint64_t marks = 0;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        marks += rocksdb_livefiles_deletions(files, i);
    }
    rocksdb_livefiles_destroy(files);
    return marks;
}

static void merge(struct rocks *r, const struct marks_stretch *s)
{
    rocksdb_compactoptions_t *how = rocksdb_compactoptions_create();

    rocksdb_compactoptions_set_exclusive_manual_compaction(how, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(how, BOTTOMMOST_TOO);
    rocksdb_compact_range_opt(r->db, how, (const char *) s->first.ptr, s->first.len,
                              (const char *) s->last.ptr, s->last.len);
    rocksdb_compactoptions_destroy(how);
}

/* A seek can pass the tombstones of many files, and long ones take more time and memory. */
static uint64_t dense_marks(const struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    uint64_t total = 0;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        const struct marks_stretch f = file_at(files, i);
        const uint64_t by_size = rocksdb_livefiles_size(files, i) / BYTES_OF_A_MARK;

        if (is_mostly_marks(&f))
            total += f.marks == f.cells && by_size > f.marks ? by_size : f.marks;
    }
    rocksdb_livefiles_destroy(files);
    return total;
}

/* Compacts one range that has enough tombstones. Returns false if there is none. */
static bool compact_one(struct rocks *r, uint64_t marks_min, uint64_t share, bool widens)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    bool found = false;

    for (int i = 0; !found && i < rocksdb_livefiles_count(files); i++) {
        const struct marks_stretch f = file_at(files, i);
        if (!is_mostly_marks(&f)) continue;
        const struct marks_stretch all =
            stretch_of(files, widens ? reach_lowest_file(files, f) : f);

        found = all.marks >= marks_min && all.marks * share >= all.cells;
        if (found) merge(r, &all);
    }
    rocksdb_livefiles_destroy(files);
    return found;
}

/* Compacts ranges until the number of tombstones stops falling, even with wider ranges. Some tombstones may remain,
 * because an open snapshot still needs them. Does nothing on a full disk, where the
 * compaction in reclaim.c removes tombstones instead. */
void rocks_compactor(struct rocks *r, uint64_t marks_min, uint64_t share)
{
    uint64_t before = rocks_marks(r);
    bool widens = false;

    if (dense_marks(r) >= marks_min) marks_min = 0;
    while (!atomic_load(&r->compactor_stops) && !rocks_is_short(r) &&
           atomic_load(&r->phase) == ROCKS_SOUND &&
           compact_one(r, marks_min, share, widens)) {
        const uint64_t now = rocks_marks(r);

        if (now >= before && widens) return;
        widens = now >= before;
        before = now;
    }
}

void rocks_compactor_stop(struct rocks *r)
{
    atomic_store(&r->compactor_stops, true);
    rocksdb_disable_manual_compaction(r->db);
}
