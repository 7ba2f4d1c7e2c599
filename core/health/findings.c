#include "core/health/findings.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/json.h"

static char *text_dup(const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy(mem_alloc(size), text, size);
}

void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *to_do, const char *format, ...)
{
    struct finding added = { level, check, NULL, to_do == NULL ? NULL : text_dup(to_do) };
    size_t at = f->count++;
    va_list args;

    va_start(args, format);
    CHECK(vasprintf(&added.what, format, args) >= 0);
    va_end(args);
    f->at = mem_grow(f->at, f->count * sizeof *f->at);
    for (; at > 0 && f->at[at - 1].level < level; at--) f->at[at] = f->at[at - 1];
    f->at[at] = added;
}

void findings_fini(struct findings *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free(f->at[i].what);
        free(f->at[i].to_do);
    }
    free(f->at);
    *f = (struct findings){ 0 };
}

enum finding_level findings_worst(const struct findings *f)
{
    return f->count == 0 || f->at[0].level < FINDING_OK ? FINDING_OK : f->at[0].level;
}

const char *finding_level_name(enum finding_level level)
{
    static const char *const names[] = { "skip", "ok", "warn", "bad" };

    return names[level - FINDING_SKIPPED];
}

void findings_put_json(const struct findings *f, struct buf *out)
{
    buf_put_u8(out, '[');
    for (size_t i = 0; i < f->count; i++) {
        const struct finding *one = &f->at[i];

        buf_printf(out, "%s{\"level\":\"%s\",\"what\":", i > 0 ? "," : "",
                   finding_level_name(one->level));
        json_put_string(out, bytes_str(one->what));
        buf_put_text(out, ",\"to_do\":");
        if (one->to_do == NULL) buf_put_text(out, "null");
        else json_put_string(out, bytes_str(one->to_do));
        buf_printf(out, ",\"check\":\"%s\"}", one->check);
    }
    buf_put_u8(out, ']');
}
