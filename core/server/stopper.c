#include "core/server/stopper.h"

#include "core/base/check.h"

void stopper_init(struct stopper *s)
{
    *s = (struct stopper){ 0 };
    CHECK(pthread_mutex_init(&s->lock, NULL) == 0);
}

/* The caller holds the lock. */
static void tell(struct stopper *s)
{
    if (s->listening && s->asked != 0) CHECK(uv_async_send(&s->told) == 0);
}

bool stopper_ask(struct stopper *s, int number)
{
    pthread_mutex_lock(&s->lock);
    const bool first = s->asked == 0;
    if (first) {
        s->asked = number;
        tell(s);
    }
    pthread_mutex_unlock(&s->lock);
    return first;
}

bool stopper_was_asked(struct stopper *s)
{
    pthread_mutex_lock(&s->lock);
    const bool asked = s->asked != 0;
    pthread_mutex_unlock(&s->lock);
    return asked;
}

static void on_told(uv_async_t *told)
{
    struct stopper *s = told->data;

    s->stop(s->ctx, s->asked); /* `asked` never changes once it is set */
}

void stopper_listen(struct stopper *s, uv_loop_t *loop, void (*stop)(void *ctx, int number),
                    void *ctx)
{
    s->stop = stop;
    s->ctx = ctx;
    CHECK(uv_async_init(loop, &s->told, on_told) == 0);
    s->told.data = s;
    pthread_mutex_lock(&s->lock);
    s->listening = true;
    tell(s);
    pthread_mutex_unlock(&s->lock);
}

void stopper_close(struct stopper *s)
{
    pthread_mutex_lock(&s->lock);
    s->listening = false;
    pthread_mutex_unlock(&s->lock);
    uv_close((uv_handle_t *) &s->told, NULL);
}
