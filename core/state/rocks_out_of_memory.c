#include "core/state/rocks_out_of_memory.h"

#include <dlfcn.h>
#include <stddef.h>
#include <string.h>

#include "core/base/log.h"

typedef void (*new_handler)(void);

static void stop(void)
{
    log_line(LOG_ERROR, "state",
             "msg=\"out of memory; exiting. Recent writes are safe in the transaction "
             "log. Raise the server's memory limit, or lower cache-bytes\"");
    log_exit(70);
}

/* An exception that nobody takes: a thread that cannot be made, mostly. */
static void stop_too(void)
{
    log_line(LOG_ERROR, "state",
             "msg=\"cannot allocate memory or start a thread; exiting. Recent writes are "
             "safe in the transaction log. Check the server's memory and thread limits\"");
    log_exit(70);
}

/* A function of the C++ library, by the name that every compiler of this platform gives it.
 * The library comes with RocksDB; without the function all stays as it was. */
static void set_handler(const char *function, new_handler handler)
{
    void *symbol = dlsym(RTLD_DEFAULT, function);
    new_handler (*set)(new_handler to);

    if (symbol == NULL) return;
    memcpy(&set, &symbol, sizeof symbol); /* ISO C has no cast to a function */
    (void) set(handler);
}

void rocks_out_of_memory_watch(void)
{
    set_handler("_ZSt15set_new_handlerPFvvE", stop);
    set_handler("_ZSt13set_terminatePFvvE", stop_too);
}
