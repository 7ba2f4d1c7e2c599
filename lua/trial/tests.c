#include "lua/trial/tests.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/errors.h"
#include "lua/trial/test_file.h"

/* One file of tests on its way through the protected functions. */
struct running {
    struct test_file file;
    struct trial_report *report;
    lua_Integer at; /* the test at hand */
    struct buf name;
};

/* --- report --- */

static void put(struct buf *out, struct bytes text)
{
    buf_put_bytes_raw(out, text);
}

static void put_number(struct buf *out, uint64_t number)
{
    char text[24];
    const int len = snprintf(text, sizeof text, "%" PRIu64, number);

    buf_put(out, text, (size_t) len);
}

/* A message of several lines stays a comment. */
static void put_comment(struct buf *out, struct bytes text)
{
    put(out, BYTES_LIT("# "));
    for (size_t i = 0; i < text.len; i++) {
        buf_put(out, &text.ptr[i], 1);
        if (text.ptr[i] == '\n') put(out, BYTES_LIT("# "));
    }
    put(out, BYTES_LIT("\n"));
}

static void put_outcome(struct trial_report *report, bool good, struct bytes name,
                        struct bytes why)
{
    report->run++;
    report->failed += good ? 0 : 1;
    if (!good) put_comment(&report->text, why);
    put(&report->text, good ? BYTES_LIT("ok ") : BYTES_LIT("not ok "));
    put_number(&report->text, report->run);
    put(&report->text, BYTES_LIT(" - "));
    put(&report->text, name);
    put(&report->text, BYTES_LIT("\n"));
}

/* --- inside the sandbox --- */

/* The name of the test at hand; empty: there is none. */
static int find(lua_State *L)
{
    struct running *r = lua_touserdata(L, 1);
    size_t len = 0;
    const char *name;

    test_file_push(L, "name");
    lua_pushinteger(L, r->at);
    lua_call(L, 1, 1);
    buf_clear(&r->name);
    name = lua_tolstring(L, -1, &len);
    if (name != NULL) buf_put(&r->name, name, len);
    return 0;
}

static int run(lua_State *L)
{
    const struct running *r = lua_touserdata(L, 1);

    test_file_push(L, "run");
    lua_pushinteger(L, r->at);
    lua_pushinteger(L, (lua_Integer) r->file.tests->seed);
    lua_call(L, 2, 0);
    return 0;
}

/* --- one test --- */

static void run_one(struct running *r)
{
    struct test_file *f = &r->file;
    bool good;

    buf_clear(&f->said);
    test_file_new_trial(f, trial_init);
    good = test_file_put_recipes(f) && test_file_call(f, run, r);
    if (f->trial.endless.len > 0 && (good || !f->trial.base.is_frozen)) {
        good = false;
        buf_clear(&f->message);
        put(&f->message, buf_bytes(&f->trial.endless));
    }
    if (f->said.len > 0) put_comment(&r->report->text, bytes_of(f->said.ptr, f->said.len - 1));
    put_outcome(r->report, good, buf_bytes(&r->name), buf_bytes(&f->message));
}

static void run_all(struct running *r)
{
    const struct bytes only = r->file.tests->only;

    for (r->at = 1; r->file.sandbox.over == SANDBOX_WITHIN; r->at++) {
        if (!test_file_call(&r->file, find, r) || r->name.len == 0) return;
        if (only.ptr == NULL || bytes_equal(only, buf_bytes(&r->name))) run_one(r);
    }
}

int trial_tests_run(const struct trial_tests *tests, struct trial_report *report)
{
    struct running r = { .report = report };
    int code = 0;

    if (!test_file_open(&r.file, tests)) {
        put_outcome(report, false, tests->tests_name, buf_bytes(&r.file.message));
        code = ERR_SCRIPT_FAILED;
    } else {
        run_all(&r);
    }
    if (!tests->part) {
        put(&report->text, BYTES_LIT("1.."));
        put_number(&report->text, report->run);
        put(&report->text, BYTES_LIT("\n"));
    }
    test_file_close(&r.file);
    buf_fini(&r.name);
    return code;
}
