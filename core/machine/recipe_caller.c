#include "core/machine/recipe_caller.h"

/* An inner run's stretch comes before those of the runs around it. */
struct author {
    struct stretch {
        size_t from, to;
    } ops, judged;
    char name[ACCESS_NAME_MAX + 1];
};

static size_t authors_count(const struct tx *t)
{
    return t->authors.len / sizeof(struct author);
}

static struct author *author_at(const struct tx *t, size_t index)
{
    return (struct author *) (void *) t->authors.ptr + index;
}

static bool is_other(const char *name, const char *owner)
{
    return name[0] != '\0' && strcmp(name, owner) != 0;
}

static bool ends_in(size_t end, struct stretch s)
{
    return s.from < end && end <= s.to;
}

/* The server deletes a container, but any author may have emptied it. */
static const char *author_of(const struct tx *t, const struct script_event *event,
                             const char *owner)
{
    if (event->cause == SCRIPT_EMPTIED) return CALLER_UNKNOWN;
    if (event->written_in != NULL) t = event->written_in;
    for (size_t i = 0; i < authors_count(t); i++) {
        const struct author *a = author_at(t, i);
        const bool wrote =
            ends_in(event->op_end, a->ops) || ends_in(event->judged_end, a->judged);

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
    c->from = caller_position(t);
    c->is_outermost = around == NULL;
    if (around != NULL)
        copy_name(c->via, is_other(around->owner, owner) ? around->owner : around->via);
    else copy_name(c->via, event != NULL ? author_of(t, event, owner) : "");
}

static void add_author(struct tx *t, struct caller_position from, const char *name)
{
    struct author a = { .ops = { from.ops, t->ops.len },
                        .judged = { from.judged, t->judged.len } };

    if (name[0] == '\0') return;
    copy_name(a.name, name);
    buf_put(&t->authors, &a, sizeof a);
}

void caller_leave(const struct recipe_caller *c, struct tx *t)
{
    if (t->read_only || (t->ops.len == c->from.ops && t->judged.len == c->from.judged))
        return;
    add_author(t, c->from, c->owner);
    if (c->is_outermost) add_author(t, c->from, c->via);
}

void caller_join(struct tx *around, const struct tx *inner, struct caller_position at)
{
    for (size_t i = 0; i < authors_count(inner); i++) {
        struct author a = *author_at(inner, i);

        a.ops = (struct stretch){ at.ops + a.ops.from, at.ops + a.ops.to };
        a.judged = (struct stretch){ at.judged + a.judged.from, at.judged + a.judged.to };
        buf_put(&around->authors, &a, sizeof a);
    }
}

void caller_clear_judged(struct tx *t)
{
    for (size_t i = 0; i < authors_count(t); i++)
        author_at(t, i)->judged = (struct stretch){ 0 };
    buf_clear(&t->judged);
}
