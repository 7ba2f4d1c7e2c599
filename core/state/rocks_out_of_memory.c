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

/* Handles an uncaught exception, which usually means that a thread could not be started. */
static void stop_too(void)
{
    log_line(LOG_ERROR, "state",
             "msg=\"cannot allocate memory or start a thread; exiting. Recent writes are "
             "safe in the transaction log. Check the server's memory and thread limits\"");
    log_exit(70);
}

/* Looks up a function of the C++ library, which RocksDB links, by its mangled name. Does
 * nothing if the function is missing. */
static void set_handler(const char *function, new_handler handler)
{
    void *symbol = dlsym(RTLD_DEFAULT, function);
    new_handler (*set)(new_handler to);

    if (symbol == NULL) return;
    /* ISO C cannot cast void * to a function pointer. */
    memcpy(&set, &symbol, sizeof symbol);
    (void) set(handler);
}

void rocks_out_of_memory_watch(void)
{
    set_handler("_ZSt15set_new_handlerPFvvE", stop);
    set_handler("_ZSt13set_terminatePFvvE", stop_too);
}
