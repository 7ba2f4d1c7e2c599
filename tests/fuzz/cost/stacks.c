#include "tests/fuzz/cost/stacks.h"

#include <execinfo.h>
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <unwind.h>

#include "core/base/check.h"
#include "tests/fuzz/cost/counters.h"

enum { NAMES_MAX = 8 };

static struct stack *next_stack(struct stacks *s, const void *block)
{
    for (struct stack *k = s->kept; block != NULL && k < s->kept + STACKS_KEPT; k++) {
        if (k->block != NULL && !counters_is_allocated(k->block)) return k;
    }
    return &s->kept[s->taken++ % STACKS_KEPT];
}

void stacks_take(struct stacks *s, const void *block)
{
    struct stack *stack = next_stack(s, block);

    stack->block = block;
    stack->depth = backtrace(stack->frames, STACK_FRAMES_MAX);
}

static sigjmp_buf after_unwinding;

static void on_unwinder_fault(int number)
{
    siglongjmp(after_unwinding, number);
}

void stacks_take_interrupted(struct stacks *s)
{
    struct sigaction before;

    sigaction(SIGSEGV, &(struct sigaction){ .sa_handler = on_unwinder_fault }, &before);
    if (sigsetjmp(after_unwinding, 1) == 0) stacks_take(s, NULL);
    else s->kept[--s->taken % STACKS_KEPT].depth = 0;
    sigaction(SIGSEGV, &before, NULL);
}

static bool contains(const struct stack *stack, void *function)
{
    for (int i = 0; i < stack->depth; i++) {
        if (_Unwind_FindEnclosingFunction(stack->frames[i]) == function) return true;
    }
    return false;
}

static struct stack common_part(const struct stacks *s, unsigned count,
                                const struct stack *of)
{
    struct stack common = { 0 };

    for (int i = 0; i < of->depth; i++) {
        void *function = _Unwind_FindEnclosingFunction(of->frames[i]);
        unsigned found = 0;

        for (unsigned k = 0; k < count; k++) found += contains(&s->kept[k], function);
        if (2 * found >= count) common.frames[common.depth++] = function;
    }
    return common;
}

static void put_names(const struct stack *stack, struct buf *out)
{
    char program[PATH_MAX] = "", name[256], file[PATH_MAX];
    struct buf command = { 0 };
    int named = 0;

    CHECK(readlink("/proc/self/exe", program, sizeof program - 1) > 0);
    buf_printf(&command, "addr2line -f -e '%s' 0", program);
    for (int i = 0; i < stack->depth; i++) buf_printf(&command, " %p", stack->frames[i]);
    buf_put_u8(&command, 0);
    FILE *lines = popen((const char *) command.ptr, "r");

    CHECK(lines != NULL);
    while (fgets(name, sizeof name, lines) && fgets(file, sizeof file, lines)) {
        if (file[0] == '?' || strstr(file, "tests/") || strstr(file, "core/base/") ||
            strstr(file, "core/kv/") || strstr(file, "/include/") || named == NAMES_MAX)
            continue;
        buf_printf(out, "%s%.*s", named++ ? " < " : "", (int) strcspn(name, ".\n"), name);
    }
    pclose(lines);
    buf_fini(&command);
}

void stacks_describe(const struct stacks *s, struct buf *out)
{
    const unsigned count = s->taken < STACKS_KEPT ? s->taken : STACKS_KEPT;
    struct stack deepest = { 0 };

    for (unsigned k = 0; k < count; k++) {
        const struct stack common = common_part(s, count, &s->kept[k]);

        if (common.depth > deepest.depth) deepest = common;
    }
    put_names(&deepest, out);
}
