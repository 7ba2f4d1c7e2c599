/* driver.c -- reads the commands and writes their results. See driver.h. */
#include "driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

tl_client *client;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards `running` */
static pthread_cond_t finished = PTHREAD_COND_INITIALIZER;
static struct command *running;

/* --- values --- */

const char *text_of(struct command *m, msgpack_object o)
{
    if (o.type != MSGPACK_OBJECT_STR && o.type != MSGPACK_OBJECT_BIN) return NULL;
    char *text = msgpack_zone_malloc(m->words.zone, o.via.str.size + 1);

    memcpy(text, o.via.str.ptr, o.via.str.size);
    text[o.via.str.size] = '\0';
    return text;
}

int64_t number_of(msgpack_object o, int64_t if_nil)
{
    if (o.type == MSGPACK_OBJECT_BOOLEAN) return o.via.boolean;
    return o.type == MSGPACK_OBJECT_NIL ? if_nil : o.via.i64;
}

msgpack_object member_of(msgpack_object map, const char *name)
{
    for (uint32_t i = 0; map.type == MSGPACK_OBJECT_MAP && i < map.via.map.size; i++) {
        const msgpack_object_str key = map.via.map.ptr[i].key.via.str;

        if (key.size == strlen(name) && memcmp(key.ptr, name, key.size) == 0) {
            return map.via.map.ptr[i].val;
        }
    }
    return (msgpack_object){ .type = MSGPACK_OBJECT_NIL };
}

void put_text(msgpack_packer *out, const char *text)
{
    (void) (text == NULL ? msgpack_pack_nil(out)
                         : msgpack_pack_str_with_body(out, text, strlen(text)));
}

void put_bytes(msgpack_packer *out, const void *data, size_t len)
{
    (void) (data == NULL ? msgpack_pack_nil(out)
                         : msgpack_pack_bin_with_body(out, data, len));
}

/* --- one command --- */

static void pack_result(const struct command *m, int code, msgpack_sbuffer *line)
{
    msgpack_packer out;

    msgpack_packer_init(&out, line, msgpack_sbuffer_write);
    msgpack_pack_array(&out, 3);
    msgpack_pack_uint64(&out, m->number);
    if (code == 0) {
        msgpack_pack_nil(&out);
    } else {
        msgpack_pack_array(&out, 3);
        put_text(&out, m->own_error != NULL ? m->own_error : tl_last_name());
        put_text(&out, m->own_error != NULL ? m->name : tl_message());
        put_text(&out, m->recipe_code);
    }
    if (code != 0 || m->value.size == 0) {
        msgpack_pack_nil(&out);
    } else {
        msgpack_sbuffer_write(line, m->value.data, m->value.size);
    }
}

static void print(const msgpack_sbuffer *line)
{
    for (size_t i = 0; i < line->size; i++) printf("%02x", (unsigned char) line->data[i]);
    puts("");
    fflush(stdout);
}

static _Thread_local msgpack_sbuffer event;
static _Thread_local msgpack_packer event_packer;

msgpack_packer *event_begin(const char *name, size_t count)
{
    msgpack_sbuffer_init(&event);
    msgpack_packer_init(&event_packer, &event, msgpack_sbuffer_write);
    msgpack_pack_array(&event_packer, 3);
    msgpack_pack_int(&event_packer, 0);
    msgpack_pack_nil(&event_packer);
    msgpack_pack_array(&event_packer, count);
    put_text(&event_packer, name);
    return &event_packer;
}

void event_end(void)
{
    flockfile(stdout);
    print(&event);
    funlockfile(stdout);
    msgpack_sbuffer_destroy(&event);
}

static void finish(struct command *m, int code)
{
    msgpack_sbuffer line = { 0 };
    struct command **at = &running;

    pack_result(m, code, &line);
    pthread_mutex_lock(&lock);
    while (*at != NULL && *at != m) at = &(*at)->next;
    if (*at != NULL) *at = m->next;
    flockfile(stdout);
    print(&line);
    funlockfile(stdout);
    pthread_cond_broadcast(&finished);
    pthread_mutex_unlock(&lock);
    msgpack_sbuffer_destroy(&line);
    msgpack_sbuffer_destroy(&m->value);
    msgpack_unpacked_destroy(&m->words);
    free(m->line);
    free(m);
}

static void *run(void *arg)
{
    struct command *m = arg;

    tl_scope_use(&m->scope);
    const int code = command_run(m);

    tl_scope_use(NULL);
    finish(m, code);
    return NULL;
}

static int digit_of(char c)
{
    return c <= '9' ? c - '0' : c - 'a' + 10;
}

static struct command *parse(const char *hex)
{
    struct command *m = calloc(1, sizeof *m);
    const size_t len = strlen(hex) / 2;

    if (m == NULL || (m->line = malloc(len)) == NULL) abort();
    for (size_t i = 0; i < len; i++) {
        m->line[i] = (char) (digit_of(hex[2 * i]) << 4 | digit_of(hex[2 * i + 1]));
    }
    if (msgpack_unpack_next(&m->words, m->line, len, NULL) != MSGPACK_UNPACK_SUCCESS)
        abort();
    const msgpack_object_array words = m->words.data.via.array;
    const bool timed = strcmp(text_of(m, words.ptr[1]), "within") == 0;
    const uint32_t at = timed ? 3 : 1;

    m->number = words.ptr[0].via.u64;
    m->name = text_of(m, words.ptr[at]);
    for (uint32_t i = 0; i < ARGS_MAX && at + 1 + i < words.size; i++) {
        m->args[i] = words.ptr[at + 1 + i];
    }
    tl_scope_init(&m->scope, timed ? (uint32_t) words.ptr[2].via.u64 : 0);
    msgpack_packer_init(&m->out, &m->value, msgpack_sbuffer_write);
    return m;
}

/* --- the reading loop --- */

static void end_stream(struct stream *s)
{
    stream_end(s, TL_CLOSED);
}

/* Number 0 cancels all commands and waits for them, because none may use a freed client. */
static void cancel(uint64_t number)
{
    if (number == 0) streams_each(end_stream);
    pthread_mutex_lock(&lock);
    for (struct command *m = running; m != NULL && client != NULL; m = m->next) {
        if (number == 0 || m->number == number) tl_scope_cancel(client, &m->scope);
    }
    while (number == 0 && running != NULL) pthread_cond_wait(&finished, &lock);
    pthread_mutex_unlock(&lock);
}

static void start(struct command *m)
{
    pthread_t thread;

    pthread_mutex_lock(&lock);
    m->next = running;
    running = m;
    pthread_mutex_unlock(&lock);
    if (pthread_create(&thread, NULL, run, m) != 0) abort();
    pthread_detach(thread);
}

int main(void)
{
    char *line = NULL;
    size_t size = 0;

    while (getline(&line, &size, stdin) > 0) {
        struct command *m = parse(line);

        if (strcmp(m->name, "cancel") == 0) {
            cancel(m->args[0].via.u64);
            finish(m, 0);
        } else if (strcmp(m->name, "tell") == 0) { /* in order */
            run(m);
        } else if (strcmp(m->name, "connect") == 0) {
            cancel(0);
            run(m);
        } else {
            start(m);
        }
    }
    _exit(0); /* commands may still be running */
}
