#include "core/resolver/locks/deadlocks.h"

#include "core/machine/recipe_viewer.h"
#include "core/tree/path.h"

void deadlock_add_step(struct deadlock_row *row, uint64_t session, struct bytes path)
{
    if (row->length < DEADLOCK_STEPS_MAX)
        row->steps[row->length] = (struct deadlock_step){ session, path };
    row->length++;
}

void deadlock_store(struct deadlock *d, const struct deadlock_row *row)
{
    buf_clear(&d->paths);
    for (uint32_t i = 0; i < deadlock_step_count(row); i++)
        buf_put_bytes(&d->paths, row->steps[i].path);
    struct reader paths = reader_of(buf_bytes(&d->paths));

    d->row = *row;
    for (uint32_t i = 0; i < deadlock_step_count(row); i++)
        d->row.steps[i].path = read_bytes(&paths, SIZE_MAX);
    d->is_taken = false;
}

void deadlocks_clear(struct locks *all)
{
    for (size_t i = 0; i < DEADLOCKS_KEPT; i++) buf_fini(&all->deadlocks[i].paths);
    all->deadlock_count = 0;
    all->search_due_ms = 0;
}

static bool may_use(const struct recipe_viewer *viewer, struct bytes recipe,
                    struct bytes function, struct bytes path)
{
    return rules_may(viewer->rules, rules_function(viewer->rules, recipe, function),
                     PERMISSION_READ, path);
}

bool viewer_sees_lock(const struct resolver *r, const struct recipe_viewer *viewer,
                      struct bytes path)
{
    if (viewer == NULL || viewer_sees_path(viewer, path)) return true;
    if (viewer->rules == NULL || path_check(path) != 0) return false;
    const struct known_lock *l = lock_find(r, path);

    return may_use(viewer, BYTES_LIT("lock"), BYTES_LIT("acquire"), path) ||
           (l != NULL && l->recipe_len > 0 &&
            may_use(viewer, lock_recipe(l), lock_function(l), path));
}

bool deadlock_redact(const struct resolver *r, const struct recipe_viewer *viewer,
                     struct deadlock_row *row)
{
    bool sees_any = false;

    for (uint32_t i = 0; i < deadlock_step_count(row); i++) {
        if (viewer_sees_lock(r, viewer, row->steps[i].path)) sees_any = true;
        else row->steps[i].path = BYTES_LIT(VIEWER_HIDDEN);
    }
    return sees_any;
}

void deadlock_put_text(const struct deadlock_row *row, struct buf *out)
{
    enum { TEXT_BYTES_AIM = 700 }; /* a result's message is cut at about 1 KiB */
    const size_t start = out->len;
    uint32_t i = 0;

    buf_printf(out, "session %" PRIu64, row->steps[0].session);
    for (; i < deadlock_step_count(row) && out->len - start < TEXT_BYTES_AIM; i++) {
        const bool is_last = i + 1 == row->length;

        if (!is_last && i + 1 == DEADLOCK_STEPS_MAX) break;
        buf_printf(out, "%s waits for ", i == 0 ? "" : ", which");
        buf_put_bytes_raw(out, row->steps[i].path);
        buf_printf(out, ", held by session %" PRIu64,
                   row->steps[is_last ? 0 : i + 1].session);
    }
    if (i < row->length)
        buf_printf(out, ", and so on for %" PRIu32 " more locks", row->length - i);
}

bool resolver_take_deadlock(struct resolver *r, struct buf *text)
{
    for (size_t i = 0; i < r->locks->deadlock_count && i < DEADLOCKS_KEPT; i++) {
        struct deadlock *d = &r->locks->deadlocks[i];

        if (d->is_taken) continue;
        d->is_taken = true;
        deadlock_put_text(&d->row, text);
        return true;
    }
    return false;
}
