/* directory.h -- the files of a journal in a directory. Each function is safe in any thread. */
#ifndef CORE_HISTORY_DIRECTORY_H
#define CORE_HISTORY_DIRECTORY_H

#include <stdatomic.h>

#include "core/history/journal.h"

struct history_directory {
    int fd;            /* -1: it could not be opened, and every write fails */
    _Atomic int error; /* the errno of the latest write, or 0 */
};

/* Creates the directory if necessary. */
void history_directory_open(struct history_directory *d, const char *path);
void history_directory_close(struct history_directory *d);
struct history_files history_directory_files(struct history_directory *d);
/* Like history_files.replace, but it survives only a crash of the process. */
bool history_directory_put(struct history_directory *d, uint64_t number,
                           struct bytes bytes);
/* UINT64_MAX if the file system does not tell. */
uint64_t history_directory_free_bytes(const struct history_directory *d);

#endif
