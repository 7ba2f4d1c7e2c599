/* trial_messages.h -- changes recipes in a trial, and reads the resulting messages and log. */
#ifndef TESTS_LIB_TRIAL_MESSAGES_H
#define TESTS_LIB_TRIAL_MESSAGES_H

#include <stdlib.h>

#include "core/access/owner.h"
#include "core/machine/later.h"
#include "core/machine/recipe_stamp.h"
#include "core/resolver/inside.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/resolver/deployment/recipe_ownership.h"
#include "core/tree/path.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

#define OLD "return { f = function() return 'old' end }"

static inline const char *path_of(const char *recipe)
{
    return formatted(SCRIPT_DIRECTORY "/%s", recipe);
}

static inline const char *message(size_t call)
{
    return as_text(answer(call)->message);
}

static inline const char *replace(const char *recipe, const char *source)
{
    return message(
        send_one(source == NULL ? WANT_DELETE : WANT_SET, path_of(recipe), source));
}

static inline struct node node_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n : (struct node){ 0 };
}

static inline void run(const char *statements)
{
    IS(put_source("setup", formatted("return { f = function(tx) %s end }", statements)), 0);
    STR(message(start_call(session, "setup", "f")), "");
}

static inline const char *migration(const char *statements)
{
    return formatted(
        "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e) %s end }",
        statements);
}

static inline bool was_logged(const char *text)
{
    struct bytes note;

    for (size_t i = 0; host_note_at(t.host, i, &note); i++) {
        if (memmem(note.ptr, note.len, text, strlen(text)) != NULL) return true;
    }
    return false;
}

#endif
