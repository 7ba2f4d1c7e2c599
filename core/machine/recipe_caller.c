#include "core/machine/recipe_caller.h"

/* An inner run's stretch comes before those of the runs around it. */
struct author {
    size_t from, to;
    char name[ACCESS_NAME_MAX + 1];
};

static size_t authors_count(const struct tx *t)
{
    return t->authors.len / sizeof(struct author);
}

static const struct author *author_at(const struct tx *t, size_t index)
{
    return (const struct author *) (const void *) t->authors.ptr + index;
}

static bool is_other(const char *name, const char *owner)
{
    return name[0] != '\0' && strcmp(name, owner) != 0;
}

/* A write that is only proposed has no op, so any author may have proposed it. */
static const char *author_of(const struct tx *t, const struct script_event *event,
                             const char *owner)
{
    const size_t op_end = event->op_end;

    if (event->written_in != NULL) t = event->written_in;
    for (size_t i = 0; i < authors_count(t); i++) {
        const struct author *a = author_at(t, i);
        const bool wrote = op_end == SIZE_MAX || (a->from < op_end && op_end <= a->to);

        if (wrote && is_other(a->name, owner)) return a->name;
    }
    return "";
}

static void copy_name(char to[ACCESS_NAME_MAX + 1], const char *name)
{
    memcpy(to, name, strlen(name) + 1);
}

void caller_enter(struct recipe_caller *c, const struct recipe_caller *around,
                  const struct tx *t, const char *owner, const struct script_event *event)
{
    c->owner = owner;
    c->ops_from = t->ops.len;
    c->is_outermost = around == NULL;
    if (around != NULL)
        copy_name(c->via, is_other(around->owner, owner) ? around->owner : around->via);
    else copy_name(c->via, event != NULL ? author_of(t, event, owner) : "");
}

static void add_author(struct tx *t, size_t from, const char *name)
{
    struct author a = { .from = from, .to = t->ops.len };

    if (name[0] == '\0') return;
    copy_name(a.name, name);
    buf_put(&t->authors, &a, sizeof a);
}

void caller_leave(const struct recipe_caller *c, struct tx *t)
{
    if (t->read_only || (t->ops.len == c->ops_from && t->judged.len == 0)) return;
    add_author(t, c->ops_from, c->owner);
    if (c->is_outermost) add_author(t, c->ops_from, c->via);
}

void caller_join(struct tx *around, const struct tx *inner, size_t at)
{
    for (size_t i = 0; i < authors_count(inner); i++) {
        struct author a = *author_at(inner, i);

        a.from += at;
        a.to += at;
        buf_put(&around->authors, &a, sizeof a);
    }
}
