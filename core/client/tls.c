#include "core/client/tls.h"

#include <assert.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/base/hash.h"
#include "core/client/environment.h"
#include "core/tls/functions.h"

/* Encryption pauses while more than this many encrypted bytes are unsent. A request cannot
 * be cancelled once it is encrypted, so waiting requests stay unencrypted. */
enum { WIRE_AIM = 1 << 20 };

static_assert((int) CLIENT_TLS_WHY_MAX == (int) TLS_WHY_MAX, "one is given for the other");

struct secure {
    struct tls_conn *tls_conn;
    struct buf wire, said;
};

/* --- state shared by all connections, protected by the lock --- */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static const struct tls_functions *f; /* NULL: not loaded yet */
static struct tls_keys *keys;         /* the most recently loaded keys */
static uint64_t keys_print; /* the fingerprint of the files that `keys` came from */

/* Defined only if the TLS code is linked statically. Otherwise load() opens TLS_LIBRARY. */
#pragma weak tl_seal_functions

static bool load(char why[CLIENT_TLS_WHY_MAX])
{
    const struct tls_functions *found = &tl_seal_functions;

    if (f != NULL) return true;
    void *library = found == NULL ? dlopen(TLS_LIBRARY, RTLD_NOW | RTLD_LOCAL) : NULL;

    if (library != NULL) found = dlsym(library, "tl_seal_functions");
    if (found == NULL) {
        snprintf(why, CLIENT_TLS_WHY_MAX,
                 "TLS needs the library %s, which is installed with tidelock: %s",
                 TLS_LIBRARY, dlerror());
    } else if (found->size < sizeof *found) {
        snprintf(why, CLIENT_TLS_WHY_MAX,
                 "%s is older than this libtidelock: install the same version of both",
                 TLS_LIBRARY);
    } else {
        f = found;
    }
    return f != NULL;
}

/* Returns a fingerprint of the files, which shows when they have changed. */
static uint64_t print_of(const char *files)
{
    uint64_t print = hash_bytes(bytes_str(files), 0);
    char path[TLS_PATH_MAX];
    struct stat s;

    while (f->file_next(&files, path)) {
        if (stat(path, &s) != 0) continue;
        const uint64_t parts[] = { (uint64_t) s.st_mtim.tv_sec,
                                   (uint64_t) s.st_mtim.tv_nsec, (uint64_t) s.st_ino,
                                   (uint64_t) s.st_size };

        print = hash_bytes(bytes_of(parts, sizeof parts), print);
    }
    return print;
}

/* Replaces the cached keys. */
static void keys_keep(struct tls_keys *read, uint64_t print)
{
    f->keys_drop(keys);
    keys = read;
    keys_print = print;
}

/* Returns the TLS keys for `files`. If `files` is an access file, `a` is its parsed content;
 * otherwise `a` is NULL. */
static struct tls_keys *keys_of(const struct access *a, const char *files,
                                char why[CLIENT_TLS_WHY_MAX])
{
    const bool has_text = a != NULL && a->pem.len > 0;
    const uint64_t print = has_text ? hash_bytes(a->pem, 1) : print_of(files);

    if (keys == NULL || print != keys_print) {
        keys_keep(has_text ? f->keys_take(files, a->pem, why) : f->keys_read(files, why),
                  print);
    }
    return keys == NULL ? NULL : f->keys_hold(keys);
}

/* --- one connection --- */

/* Returns NULL if TLS is not configured. */
static const char *files_of(const char *option)
{
    static _Thread_local char room[PATH_MAX];
    const char *files = option != NULL ? option : environment_file("TIDELOCK_TLS", room);

    return files == NULL || files[0] == '\0' ? NULL : files;
}

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

/* Returns the keys, and sets *files to their source. Returns NULL with an empty `why` if TLS is not
 * configured. */
static struct tls_keys *keys_load(const struct access *a, const char *path,
                                  const char **files, char why[CLIENT_TLS_WHY_MAX])
{
    struct tls_keys *own = NULL;

    why[0] = '\0';
    *files = a != NULL && a->pem.len > 0 ? path : files_of(*files);
    if (*files != NULL) {
        pthread_mutex_lock(&lock);
        if (load(why)) own = keys_of(a, *files, why);
        pthread_mutex_unlock(&lock);
    } else if (a != NULL) {
        snprintf(why, CLIENT_TLS_WHY_MAX,
                 "%.200s: the CA certificate is missing from this access file, and the "
                 "client needs it to connect over TLS. Append the cluster's ca.pem, which "
                 "`tidelock cert new` created",
                 path);
    }
    return own;
}

bool client_tls_check(const struct access *a, const char *path, const char *files,
                      char why[CLIENT_TLS_WHY_MAX])
{
    struct tls_keys *own = keys_load(a, path, &files, why);

    if (own != NULL) f->keys_drop(own);
    return why[0] == '\0';
}

struct secure *client_tls_new(const char *files, const char *host,
                              char why[CLIENT_TLS_WHY_MAX])
{
    return client_tls_new_with(NULL, NULL, files, host, why);
}

struct secure *client_tls_new_with(const struct access *a, const char *path,
                                   const char *files, const char *host,
                                   char why[CLIENT_TLS_WHY_MAX])
{
    struct tls_keys *own = keys_load(a, path, &files, why);

    if (own == NULL) return NULL;

    struct secure *s = mem_zalloc(sizeof *s);

    s->tls_conn = f->create(own, TLS_CLIENT, host);
    f->keys_drop(own);
    if (a != NULL) f->expect(s->tls_conn, a->cluster, last_part(files));
    if (f->begin(s->tls_conn, &s->wire)) return s;
    snprintf(why, CLIENT_TLS_WHY_MAX, "%s", f->why(s->tls_conn));
    client_tls_free(s);
    return NULL;
}

void client_tls_free(struct secure *s)
{
    if (s == NULL) return;
    f->free(s->tls_conn);
    buf_fini(&s->wire);
    buf_fini(&s->said);
    free(s);
}

struct buf *client_tls_wire(struct secure *s)
{
    return &s->wire;
}

bool client_tls_is_ready(const struct secure *s)
{
    return f->is_ready(s->tls_conn);
}

bool client_tls_take(struct secure *s, struct bytes received, struct bytes *said)
{
    buf_clear(&s->said);
    const bool works = f->open(s->tls_conn, received, &s->said, &s->wire);

    *said = buf_bytes(&s->said);
    return works;
}

/* Ignores encryption errors, because the next read reports them. */
void client_tls_put(struct secure *s, struct buf *out)
{
    if (out->len == 0 || s->wire.len > WIRE_AIM) return;
    (void) f->put(s->tls_conn, buf_bytes(out), &s->wire);
    buf_clear(out);
}

const char *client_tls_error(const struct secure *s)
{
    return f->why(s->tls_conn);
}
