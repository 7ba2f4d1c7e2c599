/* t_request_deadline.c -- the parts of one request share one deadline. */
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_deploy.h"

#define LIBRARY SCRIPT_DIRECTORY "/lib"

static struct work_clock work_clock = { .stall_ms = 300 };
static struct quarantine quarantine = { .clock = &work_clock };
static struct scripts real;
static const char *slow_name;
static uint32_t slow_ms, later_slow_ms; /* of its first load, and of the others */

/* Like the sandbox, it ends a load at the deadline, before that has found any library. */
static void check_slowly(struct scripts *s, struct tx *tx, struct bytes name,
                         struct bytes source, struct script_result *out)
{
    if (bytes_equal(name, bytes_str(slow_name))) {
        work_clock.cpu_ms += slow_ms;
        slow_ms = later_slow_ms;
    }
    if (quarantine_is_past(&quarantine, DEADLINE_OF_REQUEST)) source = BYTES_LIT("error()");
    real.check(s, tx, name, source, out);
}

static void run_for_10_ms(struct scripts *s, const struct script_call *call, struct tx *tx,
                          struct script_result *out)
{
    work_clock.cpu_ms += 10;
    real.run(s, call, tx, out);
}

static void slow_down(const char *name, uint32_t ms)
{
    slow_name = name;
    slow_ms = ms;
    work_clock.cpu_ms = 0;
    real = *t.resolver->scripts;
    t.resolver->quarantine = &quarantine;
    t.resolver->scripts->check = check_slowly;
    t.resolver->scripts->run = run_for_10_ms;
}

static void triggers_get_only_the_time_that_the_operations_have_left(void)
{
    struct want wants[11] = { want(WANT_CREATE, LIBRARY, "return { n = 1 }") };

    begin();
    create("/e", "");
    IS(put_source("p",
                  "return { on = { { path = '/e', react = '_f' } }, _f = function() end }"),
       0);
    for (int i = 1; i < 11; i++) wants[i] = want(WANT_SET, "/e", "");
    slow_down("lib", 280);
    IS(answer(send_wants(wants, 11))->code, ERR_OVER_BUDGET);
    IS(work_clock.cpu_ms, 300);
    IS(answer(send_wants(wants + 1, 10))->code, 0);
    end();
}

static void begin_with_subtree(int nodes)
{
    char path[32];

    begin();
    create("/fuse", "");
    IS(put_source("inner", "return { f = function(tx) tx:delete_tree('/e') end }"), 0);
    IS(put_source("p", "return { on = { { path = '/fuse', react = '_f' } },\n"
                       "  _f = function(tx) tx:call('inner.f') end }"),
       0);
    for (int i = 0; i < nodes; i++) {
        snprintf(path, sizeof path, "/e/%d", i);
        create(path, "");
    }
}

static void a_late_request_changes_only_a_small_subtree(void)
{
    const struct want last[] = {
        want(WANT_DELETE_TREE, "/e", NULL),
        want(WANT_SET, "/fuse", ""),
        { .kind = WANT_COPY, .path = BYTES_LIT("/e"), .to = BYTES_LIT("/f") }
    };

    for (int i = 0; i < 12; i++) {
        const struct want wants[] = { want(WANT_CREATE, LIBRARY, "return { n = 1 }"),
                                      last[i / 4] };
        const bool is_large = i & 1, is_late = i & 2;

        begin_with_subtree(is_large ? 40 : 4);
        slow_down("lib", is_late ? 230 : 200);
        IS(answer(send_wants(wants, 2))->code, is_large && is_late ? ERR_TOO_LARGE : 0);
        end();
    }
}

/* A new leader first loads the dependent to find its libraries. */
static void a_load_that_the_deadline_ends_is_forgotten(void)
{
    for (int is_new_leader = 0; is_new_leader < 2; is_new_leader++) {
        begin();
        IS(put_source("lib", "return { n = 1 }"), 0);
        IS(put_source("user", "assert(require('lib').n) return { f = function() end }"), 0);
        if (is_new_leader) {
            resolver_stop(t.resolver);
            resolver_start(t.resolver, t.now.now_ms);
        }
        slow_down("user", 300);
        later_slow_ms = 300;
        IS(put_source("lib", "return { n = 2 }"), ERR_TOO_LARGE);
        IS(work_clock.cpu_ms, 300);
        slow_ms = later_slow_ms = 0;
        IS(put_source("lib", "return { n = 2 }"), 0);
        IS(put_source("lib", "return { m = 2 }"), ERR_REFUSED);
        end();
    }
}

int main(void)
{
    TEST(triggers_get_only_the_time_that_the_operations_have_left);
    TEST(a_late_request_changes_only_a_small_subtree);
    TEST(a_load_that_the_deadline_ends_is_forgotten);
    return tap_done();
}
