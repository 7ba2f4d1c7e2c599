#include "core/base/log_recent.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static uint8_t ring[LOG_RECENT_BYTES];
/* The ring buffer holds `len` bytes, starting at index `first`. */
static size_t first, len;

static void drop_line(void)
{
    bool ended = false;

    while (len > 0 && !ended) {
        ended = ring[first] == '\n';
        first = (first + 1) % LOG_RECENT_BYTES;
        len--;
    }
}

void log_recent_keep(struct bytes line)
{
    if (line.len > LOG_RECENT_BYTES) return;
    pthread_mutex_lock(&lock);
    while (LOG_RECENT_BYTES - len < line.len) drop_line();
    for (size_t i = 0; i < line.len; i++)
        ring[(first + len++) % LOG_RECENT_BYTES] = line.ptr[i];
    pthread_mutex_unlock(&lock);
}

void log_recent_read(struct buf *out)
{
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < len; i++) buf_put_u8(out, ring[(first + i) % LOG_RECENT_BYTES]);
    pthread_mutex_unlock(&lock);
}
