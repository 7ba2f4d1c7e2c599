#include "tests/sim/workloads/permission_model.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"

enum { RULES = 5, TEXTS_MAX = 1 << 14, CHANGES_MAX = 1 << 14 };

#define USERS "/tidelock/access/users/p"
#define KEYS  "/tidelock/access/keys/"

struct line {
    bool denies, only;
    unsigned words;
    const char *path;
};

struct text {
    struct line lines[RULES];
    uint32_t count;
};

/* A change to a user's rules or to a key's owner. The value -1 means that it was deleted. */
struct change {
    uint64_t zxid;
    int user, key; /* one of them; the other is -1 */
    int now;
};

struct permission_model {
    struct text texts[TEXTS_MAX];
    uint32_t texts_count;
    struct change changes[CHANGES_MAX];
    uint32_t changes_count;
};

struct permission_model *permission_model_new(void)
{
    return mem_zalloc(sizeof(struct permission_model));
}

void permission_model_free(struct permission_model *b)
{
    free(b);
}

/* --- rules --- */

static void put_line(struct buf *text, const struct line *l)
{
    static const char *const words[] = { "read", "create", "write", "delete", "counter" };
    char path[64];

    buf_put_bytes_raw(text, bytes_str(l->denies ? "deny" : "allow"));
    for (unsigned i = 0; i < 5; i++) {
        if ((l->words >> i & 1) == 0) continue;
        buf_put_u8(text, ' ');
        buf_put_bytes_raw(text, bytes_str(words[i]));
    }
    snprintf(path, sizeof path, " %s%s\n", l->path, l->only ? " only" : "");
    buf_put_bytes_raw(text, bytes_str(path));
}

void permission_model_draw(struct permission_model *b, struct rng *rng, struct buf *out)
{
    static const char *const paths[] = { "/",         "/land",     "/land",
                                         "/land/a",   "/land/b",   "/land/a/x",
                                         "/land/*/x", "/land/a/*", "/land/*" };
    const uint32_t number = b->texts_count++ % TEXTS_MAX;
    struct text *t = &b->texts[number];
    char head[24];

    t->count = (uint32_t) (rng_below(rng, 8) == 0 ? 0 : 1 + rng_below(rng, RULES));
    snprintf(head, sizeof head, "# %u\n", (unsigned) number);
    buf_clear(out);
    buf_put_bytes_raw(out, bytes_str(head));
    for (uint32_t i = 0; i < t->count; i++) {
        t->lines[i] = (struct line){
            .denies = rng_below(rng, 5) == 0,
            .only = rng_below(rng, 5) == 0,
            .words = 1 + (unsigned) (rng_below(rng, 32) | rng_below(rng, 32)) % 31,
            .path = paths[rng_below(rng, sizeof paths / sizeof *paths)]
        };
        put_line(out, &t->lines[i]);
    }
}

/* --- the history --- */

static bool begins(struct bytes s, const char *with)
{
    return s.len > strlen(with) && memcmp(s.ptr, with, strlen(with)) == 0;
}

/* Parses the number after the prefix `before`. Returns -1 if there is none. */
static int number_behind(struct bytes s, const char *before)
{
    char digits[16] = "";
    const size_t from = strlen(before);

    if (!begins(s, before)) return -1;
    memcpy(digits, s.ptr + from, s.len - from < 15 ? s.len - from : 15);
    return digits[0] < '0' || digits[0] > '9' ? -1 : atoi(digits);
}

void permission_model_note(struct permission_model *b, uint64_t zxid, const struct op *op)
{
    struct change c = { .zxid = zxid, .key = -1, .now = -1 };

    if (op->kind != OP_CREATE && op->kind != OP_SET && op->kind != OP_DELETE) return;
    c.user = number_behind(op->path, USERS);
    if (c.user < 0) c.key = number_behind(op->path, KEYS);
    if (c.user < 0 && c.key < 0) return;
    if (op->kind != OP_DELETE)
        c.now = number_behind(op->data, c.user < 0 ? "user p" : "# ");
    CHECK(b->changes_count < CHANGES_MAX);
    b->changes[b->changes_count++] = c;
}

static int state_of(const struct permission_model *b, uint64_t zxid, int user, int key)
{
    for (uint32_t i = b->changes_count; i > 0; i--) {
        const struct change *c = &b->changes[i - 1];

        if (c->zxid <= zxid && c->user == user && c->key == key) return c->now;
    }
    return -1;
}

static const struct text *text_of(const struct permission_model *b, uint64_t zxid,
                                  uint64_t key)
{
    const int user = state_of(b, zxid, -1, (int) key);
    const int text = user < 0 ? -1 : state_of(b, zxid, user, -1);

    return text < 0 ? NULL : &b->texts[text];
}

/* --- checks --- */

/* Compares component by component. Both strings start at a slash. */
static bool holds(const struct line *l, const char *path)
{
    const char *rule = strcmp(l->path, "/") == 0 ? "" : l->path;

    while (*rule != '\0') {
        const size_t want = strcspn(rule + 1, "/"), is = strcspn(path + 1, "/");

        if (*path == '\0') return false;
        if (!(want == 1 && rule[1] == '*') &&
            (want != is || memcmp(rule, path, is + 1) != 0)) {
            return false;
        }
        rule += want + 1;
        path += is + 1;
    }
    return !l->only || *path == '\0';
}

bool permission_model_may(const struct permission_model *b, uint64_t zxid, uint64_t key,
                          unsigned words, struct bytes path)
{
    const struct text *t = text_of(b, zxid, key);
    bool allowed = false;
    char at[128];

    CHECK(path.len < sizeof at);
    memcpy(at, path.ptr, path.len);
    at[path.len] = '\0';
    for (uint32_t i = 0; t != NULL && i < t->count; i++) {
        const struct line *l = &t->lines[i];

        if ((l->words & words) == 0 || !holds(l, at)) continue;
        if (l->denies) return false;
        allowed = true;
    }
    return allowed;
}

bool permission_model_denies(const struct permission_model *b, uint64_t zxid, uint64_t key)
{
    const struct text *t = text_of(b, zxid, key);

    for (uint32_t i = 0; t != NULL && i < t->count; i++) {
        if (t->lines[i].denies || t->lines[i].only || strchr(t->lines[i].path, '*') != NULL)
            return true;
    }
    return t == NULL || t->count > 0;
}
