/* recipe_profile.c -- `tidelock recipe profile`: prints each line of a function with its
 * cost. As with `call --explain`, the run writes nothing. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fetch.h"
#include "cli/common/fields.h"
#include "cli/recipe/explain.h"
#include "cli/common/json.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "core/machine/script.h"
#include "lua/host/shipped.h"

enum { LINES_MAX = 2000, SOURCES_MAX = 32, SHOWN_MAX = 20 };

struct profile_line {
    char source[RECIPE_NAME_BYTES_MAX + 1];
    uint64_t number, times, fuel, ns;
};

struct recipe_text {
    char name[RECIPE_NAME_BYTES_MAX + 1];
    struct buf text;
};

struct profile_of {
    const struct options *o;
    struct profile_line lines[LINES_MAX];
    size_t lines_count;
    struct recipe_text sources[SOURCES_MAX];
    size_t sources_count;
    uint64_t fuel; /* The fuel that the whole call used. */
    char failed[300];
    bool is_denied;
    bool told; /* this server returned a profile */
};

/* --- the leader's response --- */

static void on_line(struct profile_of *p, const msgpack_object *from)
{
    const struct bytes place = rpc_bytes(array_item(from, 0));
    const uint8_t *colon = place.len == 0 ? NULL : memchr(place.ptr, ':', place.len);
    struct profile_line *l = &p->lines[p->lines_count];

    if (colon == NULL || p->lines_count == LINES_MAX) return;
    p->lines_count++;
    snprintf(l->source, sizeof l->source, "%.*s", (int) (colon - place.ptr),
             (const char *) place.ptr);
    for (const uint8_t *at = colon + 1; at < place.ptr + place.len; at++) {
        l->number = 10 * l->number + (uint64_t) (*at - '0');
    }
    l->times = rpc_uint(array_item(from, 1), 0);
    l->fuel = rpc_uint(array_item(from, 2), 0);
    l->ns = rpc_uint(array_item(from, 3), 0);
}

static void on_explained(void *ctx, const msgpack_object *result)
{
    struct profile_of *p = ctx;
    const msgpack_object *e = rpc_member(result, "explained"),
                         *lines = rpc_member(e, "lines");

    p->told = lines != NULL;
    p->is_denied = bytes_equal(field_bytes(e, "error"), BYTES_LIT("not_permitted"));
    p->fuel = field_uint(e, "fuel");
    field_copy(p->failed, sizeof p->failed, e, "message");
    for (uint32_t i = 0; array_item(lines, i) != NULL; i++)
        on_line(p, array_item(lines, i));
}

/* --- the text of the lines --- */

/* Fetches the recipe's source. Ignores errors, because the profile is useful without it. */
static void read_source(const struct options *o, struct remote *remote,
                        struct recipe_text *s)
{
    const struct recipe_shipped *r = recipe_find_shipped(bytes_str(s->name));
    struct fetched_node n = { 0 };

    (void) fetch_node(o, remote, &n, SCRIPT_DIRECTORY "/%s", s->name);
    s->text = n.data;
    if (s->text.len == 0 && r != NULL) buf_put(&s->text, r->source, r->len);
}

static const struct recipe_text *source_of(const struct profile_of *p, const char *name)
{
    for (size_t i = 0; i < p->sources_count; i++) {
        if (strcmp(p->sources[i].name, name) == 0) return &p->sources[i];
    }
    return NULL;
}

static void read_sources(struct profile_of *p, struct remote *remote)
{
    for (size_t i = 0; i < p->lines_count && p->sources_count < SOURCES_MAX; i++) {
        if (source_of(p, p->lines[i].source) != NULL) continue;
        struct recipe_text *s = &p->sources[p->sources_count++];

        snprintf(s->name, sizeof s->name, "%s", p->lines[i].source);
        read_source(p->o, remote, s);
    }
}

/* Returns the source line without its indentation. */
static struct bytes text_of(const struct profile_of *p, const struct profile_line *l)
{
    const struct recipe_text *s = source_of(p, l->source);
    size_t at = 0, end;

    if (s == NULL || s->text.len == 0) return (struct bytes){ 0 };
    for (uint64_t number = 1; number < l->number && at < s->text.len; at++) {
        number += s->text.ptr[at] == '\n';
    }
    while (at < s->text.len && s->text.ptr[at] == ' ') at++;
    for (end = at; end < s->text.len && s->text.ptr[end] != '\n'; end++) continue;
    return bytes_of(s->text.ptr + at, end - at);
}

/* --- printing --- */

static int compare(const void *a, const void *b)
{
    const struct profile_line *one = a, *two = b;
    const int by_name = strcmp(one->source, two->source);

    if (one->fuel != two->fuel) return one->fuel < two->fuel ? 1 : -1;
    if (by_name != 0) return by_name;
    return (one->number > two->number) - (one->number < two->number);
}

static void put_json(const struct profile_of *p, struct buf *out)
{
    buf_printf(out, "{\"fuel\":%llu,\"lines\":[", (unsigned long long) p->fuel);
    for (size_t i = 0; i < p->lines_count; i++) {
        const struct profile_line *l = &p->lines[i];

        buf_printf(
            out,
            "%s{\"recipe\":\"%s\",\"line\":%llu,\"times\":%llu,\"fuel\":%llu,\"ns\":%llu,",
            i == 0 ? "" : ",", l->source, (unsigned long long) l->number,
            (unsigned long long) l->times, (unsigned long long) l->fuel,
            (unsigned long long) l->ns);
        buf_put_text(out, "\"text\":");
        json_put_string(out, text_of(p, l));
        buf_put_u8(out, '}');
    }
    buf_put_text(out, "]}\n");
}

static void put_plain(const struct profile_of *p, struct buf *out)
{
    uint64_t ran = 0;

    buf_printf(out, "%8s %8s %8s\n", "fuel", "us", "times");
    for (size_t i = 0; i < p->lines_count && i < SHOWN_MAX; i++) {
        const struct profile_line *l = &p->lines[i];
        const struct bytes text = text_of(p, l);

        buf_printf(out, "%8llu %8.1f %8llu  %s:%llu  ", (unsigned long long) l->fuel,
                   (double) l->ns / 1000, (unsigned long long) l->times, l->source,
                   (unsigned long long) l->number);
        buf_put_bytes_raw(out, text);
        buf_put_u8(out, '\n');
    }
    if (p->lines_count > SHOWN_MAX) {
        buf_printf(out,
                   "%zu more source lines, with lower costs, are not shown; use -o json "
                   "to see them\n",
                   p->lines_count - SHOWN_MAX);
    }
    for (size_t i = 0; i < p->lines_count; i++) ran += p->lines[i].times;
    if (ran >= SCRIPT_LINES_MAX) {
        buf_printf(out,
                   "the profile is incomplete: it covers only the first %d "
                   "executed lines\n",
                   SCRIPT_LINES_MAX);
    }
    buf_printf(out,
               "%8llu fuel units used in total, including loading and call overhead "
               "(limit: %u)\n",
               (unsigned long long) p->fuel, SCRIPT_FUEL_MAX);
}

static int tell(const struct profile_of *p)
{
    struct buf text = { 0 };
    int status;

    if (p->lines_count == 0) {
        report_note(p->o->command, "%s", p->failed);
        return p->is_denied ? CLI_NOT_PERMITTED : CLI_FAILED;
    }
    (p->o->json ? put_json : put_plain)(p, &text);
    status = report_print(p->o->command, &text);
    if (status == 0 && p->failed[0] != '\0') {
        report_note(p->o->command, "the call would fail: %s", p->failed);
    }
    return status;
}

static int profile(struct profile_of *p, struct ask *a)
{
    struct remote remote;
    int code, status = a->mistake != 0 ? a->mistake : broadcast_open_leader(p->o, &remote);

    if (status != 0) return status;
    code = explain_ask(a, &remote, on_explained, p);
    if (code == 0) read_sources(p, &remote);
    status = code == 0 ? 0 : ask_fail(p->o, code, remote.message);
    remote_close(&remote);
    if (status != 0) return status;
    if (!p->told) {
        report_note(p->o->command,
                    "the leader runs an older version that does not support profiling; "
                    "upgrade the servers");
        return CLI_FAILED;
    }
    qsort(p->lines, p->lines_count, sizeof *p->lines, compare);
    return tell(p);
}

int command_recipe_profile(const struct options *o)
{
    struct profile_of *p = mem_zalloc(sizeof *p);
    struct ask a;
    int status;

    p->o = o;
    ask_init(&a, o, METHOD_QUERY, false);
    pack_cstr(&a.params, o->words[0]);
    explain_pack_arguments(&a);
    a.args_count = 2;
    status = profile(p, &a);
    ask_fini(&a);
    for (size_t i = 0; i < p->sources_count; i++) buf_fini(&p->sources[i].text);
    free(p);
    return status;
}
