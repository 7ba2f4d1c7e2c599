/* trim.h -- deletes the oldest archive files, to bound an archive and to keep its disk writable.
 *
 * Each cluster's files go in the order of their slots, so that a crash leaves no gap. Among
 * clusters, the file that was written first goes first. Several servers may trim one directory at
 * once, from any thread.
 *
 * Other programs may be what fills the disk. For free space, the archive therefore deletes nothing
 * unless that suffices, and keeps its newest files: as much as four log segments, or a 16th of the
 * disk if that is less. */
#ifndef CORE_ARCHIVE_TRIM_H
#define CORE_ARCHIVE_TRIM_H

#include <stdbool.h>
#include <stdint.h>

struct archive_limits {
    uint64_t bytes_max;     /* of all files; 0: half of the file system */
    uint64_t segment_bytes; /* of the log, which may share the disk */
};

/* Returns the free space that an archive leaves to others on the file system of `path`. */
struct archive_space {
    uint64_t size, free, wanted;
};
struct archive_space archive_space_of(const char *path,
                                      const struct archive_limits *limits);

struct archive_trimmed {
    uint64_t files;
    bool has_room; /* the wanted space is free, even after the new file */
};

/* Makes room for a new file of `new_bytes`, and deletes `yield_bytes` if it can spare them. */
struct archive_trimmed archive_trim(const char *folder, const struct archive_limits *limits,
                                    uint64_t new_bytes, uint64_t yield_bytes);

#endif
