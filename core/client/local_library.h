/* local_library.h -- the interface between libtidelock and libtidelock-local.so, which contains
 * the embedded server for servers = "local:" or "local:/directory".
 *
 * The server is a separate library so that the client stays small. The two libraries may be
 * from different releases, so a changed function needs a new name. */
#ifndef CORE_CLIENT_LOCAL_LIBRARY_H
#define CORE_CLIENT_LOCAL_LIBRARY_H

enum { LOCAL_ADDRESS_MAX = 128, LOCAL_WHY_MAX = 1024 };

#define LOCAL_LIBRARY "libtidelock-local.so.0"

struct tl_local;

/* Opens the server whose data is in the directory `place`, or in memory if `place` is "". If
 * this process has already opened that server, the server is shared. Returns 0 and sets
 * `address`, or returns an error code and sets `why`. */
typedef int tl_local_open_fn(const char *place, struct tl_local **local,
                             char address[LOCAL_ADDRESS_MAX], char why[LOCAL_WHY_MAX]);
/* The last close stops the server, which discards in-memory data. */
typedef void tl_local_close_fn(struct tl_local *local);

__attribute__((visibility("default"))) extern tl_local_open_fn tl_local_open;
__attribute__((visibility("default"))) extern tl_local_close_fn tl_local_close;

#endif
