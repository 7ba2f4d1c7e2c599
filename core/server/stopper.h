/* stopper.h -- requests a server's shutdown from any thread.
 *
 * A request that arrives before the event loop exists is kept until it does. */
#ifndef CORE_SERVER_STOPPER_H
#define CORE_SERVER_STOPPER_H

#include <pthread.h>
#include <stdbool.h>
#include <uv.h>

struct stopper {
    uv_async_t told;
    void (*stop)(void *ctx, int number); /* called once, in the event loop */
    void *ctx;
    pthread_mutex_t lock;
    bool listening; /* `lock` protects this field and `asked` */
    /* The signal number of the shutdown request, or 0 if there is none yet. */
    int asked;
};

void stopper_init(struct stopper *s);

/* `number` is a signal number, and not 0. Returns false, and changes nothing, if a
 * shutdown was already requested. */
bool stopper_ask(struct stopper *s, int number);

bool stopper_was_asked(struct stopper *s);

/* Call from the event loop's thread. From then on, a shutdown request calls stop() in that
 * loop, even if the request arrived earlier. */
void stopper_listen(struct stopper *s, uv_loop_t *loop, void (*stop)(void *ctx, int number),
                    void *ctx);
void stopper_close(struct stopper *s);

#endif
