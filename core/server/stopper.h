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
    void (*stop)(void *ctx, int number); /* in the loop, once */
    void *ctx;
    pthread_mutex_t lock;
    bool listening; /* under `lock`, as is what follows */
    int asked;      /* the requested number; 0: none */
};

void stopper_init(struct stopper *s);

/* `number` is a signal number, and not 0. Returns false, and changes nothing, if a
 * shutdown was already requested. */
bool stopper_ask(struct stopper *s, int number);

bool stopper_was_asked(struct stopper *s);

/* Call in the loop. From now on stop() is called there, also for an earlier request. */
void stopper_listen(struct stopper *s, uv_loop_t *loop, void (*stop)(void *ctx, int number),
                    void *ctx);
void stopper_close(struct stopper *s);

#endif
