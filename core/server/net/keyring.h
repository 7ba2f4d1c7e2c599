/* keyring.h -- the TLS of one server: its keys, as its files have them now.
 *
 * Files that change are read again a moment later, and all of them when the process gets a
 * SIGHUP. New ones count when key, certificate and chain fit and are in date; else the old
 * ones stay, and a line of the log names file and reason. Connections go on with the keys
 * that they began with. */
#ifndef CORE_SERVER_NET_KEYRING_H
#define CORE_SERVER_NET_KEYRING_H

#include <uv.h>

#include "core/tls/tls.h"
#include "core/server/net/tls_handshake_thread.h"

struct keyring_config {
    const char *files; /* `tls`: with commas between them */
    const char *peers; /* `tls-peers`; or "" */
    bool takes_plain;  /* too, from clients and from servers: while a cluster moves */
};

struct keyring {
    struct keyring_config config; /* borrowed */
    uv_loop_t *loop;
    struct tls_keys *keys; /* the newest that fit */
    /* Servers that come back on a busy machine must not wait behind all else, clients may.
     */
    struct handshake_thread *for_peers, *for_clients;
    void (*shake)(
        struct handshake_thread *h,
        struct handshake *s); /* handshake_thread_take(), for who has no threads */
    struct buf room;          /* for what is opened; until the loop's next callback */
    uv_timer_t look;   /* asks for hang-ups, dates, and files that have come to rest */
    unsigned hang_ups; /* of the process, that were heeded */
    bool is_changed;   /* a file, since the last look */
    uint64_t warned_ms;
    uv_fs_poll_t **watched; /* one for each file */
    size_t watched_count;
};

/* NULL, with one line in `why`, when the keys cannot be used. */
struct keyring *keyring_open(uv_loop_t *loop, const struct keyring_config *config,
                             char why[TLS_WHY_MAX]);
void keyring_close(struct keyring *k); /* NULL is fine, here and below */
void keyring_free(struct keyring *k);  /* when the loop has run out */

/* Until this server's certificate or its CA's ends; TLS_DAYS_NEVER. */
static inline int32_t keyring_days(const struct keyring *k)
{
    return k == NULL ? TLS_DAYS_NEVER : tls_keys_days(k->keys);
}

/* From any thread: each keyring of the process reads its files again soon. False: it has
 * none. */
bool keyring_hang_up(void);

#endif
