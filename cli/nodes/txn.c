/* txn.c -- `tidelock txn`: runs several operations as one atomic transaction.
 *
 * Each operation is written like the command of the same name and parsed with that
 * command's table entry, so it takes the same flags. `check` and `absent` exist only
 * here. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fields.h"
#include "cli/common/input.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/common/tokenize.h"
#include "core/base/suggest.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

static const struct command conditions[] = {
    { TOPIC_NODES, "check", "PATH", "", "", FLAG_BIT(VERSION), 1, 1, false, NULL },
    { TOPIC_NODES, "absent", "PATH", "", "", 0, 1, 1, false, NULL },
};
enum { CONDITIONS = sizeof conditions / sizeof conditions[0] };

static const char *const names[] = { "check", "absent", "create", "set",  "put", "delete",
                                     "touch", "copy",   "get",    "stat", NULL };

struct txn_ops {
    const struct options *o;
    struct buf ops;
    uint32_t count;
    /* The operations come from standard input, so their data cannot come from there too. */
    bool from_input;
    struct buf text; /* The output, which is printed at the end. */
};

/* --- packing an operation --- */

static void pack_version(struct buf *out, const struct options *o)
{
    if (options_given(o, FLAG_VERSION)) {
        pack_uint(out, o->number[FLAG_VERSION]);
    } else {
        pack_int(out, -1); /* any version */
    }
}

static void pack_create_options(struct buf *out, const struct options *o)
{
    static const struct {
        enum flag flag;
        const char *name;
    } switches[] = { { FLAG_SEQUENTIAL, "sequential" },
                     { FLAG_PARENTS, "parents" },
                     { FLAG_CONTAINER, "container" } };
    const size_t all = sizeof switches / sizeof switches[0];
    uint32_t count = options_given(o, FLAG_TTL);

    for (size_t i = 0; i < all; i++) count += options_given(o, switches[i].flag);
    pack_map(out, count);
    for (size_t i = 0; i < all; i++) {
        if (!options_given(o, switches[i].flag)) continue;
        pack_cstr(out, switches[i].name);
        pack_bool(out, true);
    }
    if (!options_given(o, FLAG_TTL)) return;
    pack_cstr(out, "ttl_ms");
    pack_uint(out, o->number[FLAG_TTL]);
}

/* Packs the data argument after the path, or null for a create without data. */
static int pack_data(struct txn_ops *t, const struct options *o, bool needed)
{
    const char *from = options_text(o, FLAG_FILE, o->words_count > 1 ? o->words[1] : "");
    struct buf data = { 0 };
    bool given;
    int status;

    if (t->from_input &&
        (strcmp(from, "-") == 0 || (options_given(o, FLAG_FILE) && input_is_stdin(from)))) {
        return report_usage(
            o->command, "standard input is already used for the operations; pass the data "
                        "with --file FILE");
    }
    status = input_take(o, 1, &data, &given);
    if (status == 0 && needed && !given) {
        status = report_usage(
            o->command, "the data is missing; pass it as an argument or with --file FILE");
    }
    if (status == 0) pack_bin(&t->ops, buf_bytes(&data));
    buf_fini(&data);
    return status;
}

static int pack_op(struct txn_ops *t, const char *name, const struct options *o)
{
    const bool put = strcmp(name, "put") == 0;
    const bool create = put || strcmp(name, "create") == 0, set = strcmp(name, "set") == 0;
    const bool versioned = set || strcmp(name, "delete") == 0 || strcmp(name, "check") == 0;
    const bool subtree = options_given(o, FLAG_RECURSIVE);
    int status = 0;

    if (subtree && options_given(o, FLAG_VERSION)) {
        return report_usage(
            o->command,
            "--version applies to a single node and cannot be combined with --recursive");
    }
    if (options_given(o, FLAG_EPHEMERAL)) {
        return report_usage(o->command,
                            "an ephemeral node would be deleted as soon as this "
                            "command exits; use --ttl DURATION instead");
    }
    pack_array(&t->ops, create || set                                    ? 4
                        : (versioned && !subtree) || o->words_count == 2 ? 3
                                                                         : 2);
    pack_cstr(&t->ops, subtree ? "delete_tree" : name);
    pack_cstr(&t->ops, o->words[0]);
    if (create || set) {
        status = pack_data(t, o, set || put);
    } else if (o->words_count == 2) {
        pack_cstr(&t->ops, o->words[1]); /* the destination of `copy` */
    }
    if (create) pack_create_options(&t->ops, o);
    if (versioned && !subtree) pack_version(&t->ops, o);
    t->count++;
    return status;
}

/* --- parsing an operation --- */

static const struct command *find(const struct txn_ops *t, const char *name)
{
    const struct command_table *table = t->o->table;
    bool known = false;

    for (const char *const *n = names; *n != NULL; n++) known |= strcmp(*n, name) == 0;
    for (size_t i = 0; i < CONDITIONS; i++) {
        if (strcmp(conditions[i].name, name) == 0) return &conditions[i];
    }
    for (size_t i = 0; known && i < table->count; i++) {
        if (strcmp(table->commands[i].name, name) == 0) return &table->commands[i];
    }
    return NULL;
}

static int unknown(const struct txn_ops *t, const char *name)
{
    struct suggest near = suggest_of(name);

    for (const char *const *n = names; *n != NULL; n++) suggest_try(&near, *n);
    return report_usage(
        t->o->command,
        "operation %u: unknown operation '%s'%s%s%s; valid operations are "
        "check, absent, create, set, put, delete, touch, copy, get and stat",
        t->count + 1, name, near.word == NULL ? "" : " (did you mean ",
        near.word == NULL ? "" : near.word, near.word == NULL ? "" : "?)");
}

/* Rejects flags that apply to the whole transaction instead of one operation. */
static int refuse_flags(const struct options *o)
{
    const flag_bits whole = GLOBAL_FLAGS | FLAG_BIT(GUARD) | FLAG_BIT(ANY);

    for (int i = 0; i < FLAG_COUNT; i++) {
        if ((o->given & whole & ((flag_bits) 1 << i)) == 0) continue;
        return report_usage(
            o->command,
            "--%s applies to the whole transaction; move it out of the operation: "
            "`tidelock txn --%s ...`",
            options_flag((enum flag) i).name, options_flag((enum flag) i).name);
    }
    return 0;
}

/* Parses one operation. Its number becomes part of the command's name in error messages. */
static int read_op(struct txn_ops *t, struct shell_words *w)
{
    const struct command *c = find(t, w->at[0]);
    const char *name = w->at[0];
    struct options o;
    char title[80];

    if (c == NULL) return unknown(t, name);
    snprintf(title, sizeof title, "txn: operation %u: %s", t->count + 1, name);
    struct command row = *c;
    const struct command_table table = { &row, 1 };
    char **argv = mem_alloc((w->count + 2) * sizeof *argv);

    row.name = title;
    argv[0] = argv[1] = title;
    memcpy(argv + 2, w->at + 1, w->count * sizeof *argv); /* including the final NULL */
    int status = options_parse(&table, argv, &o, &c);

    if (status < 0) status = refuse_flags(&o);
    if (status == 0) status = pack_op(t, name, &o);
    free(argv);
    return status;
}

static int read_line(struct txn_ops *t, const char *line)
{
    struct shell_words w;

    if (shell_is_comment(bytes_str(line))) return 0;
    const char *why = shell_words_split(&w, line);
    int status = 0;

    if (why != NULL) {
        status = report_usage(t->o->command, "operation %u cannot be parsed: %s",
                              t->count + 1, why);
    } else if (w.count > 0) {
        status = read_op(t, &w);
    }
    shell_words_free(&w);
    return status;
}

static int read_input(struct txn_ops *t)
{
    struct buf text = { 0 }, command = { 0 };
    int status = input_read(t->o, "-", &text);
    struct bytes rest = buf_bytes(&text);

    if (status == 0 && text_is_utf16(rest)) {
        status = report_usage(t->o->command, "standard input is UTF-16: pass UTF-8 text");
    } else if (status == 0 && memchr(text.ptr, '\0', text.len) != NULL) {
        status = report_usage(t->o->command,
                              "standard input contains a NUL byte: pass UTF-8 text");
    }
    t->from_input = true;
    while (status == 0 && rest.len > 0) {
        shell_command_take(&rest, &command);
        status = read_line(t, (const char *) command.ptr);
    }
    buf_fini(&command);
    buf_fini(&text);
    return status;
}

/* --- responses --- */

static void put_result_json(struct buf *out, const msgpack_object *result)
{
    const size_t start = out->len;

    if (utf8_is_text(field_bytes(result, "data"))) return json_from_msgpack(out, result);
    for (uint32_t i = 0; i < result->via.map.size; i++) {
        const msgpack_object_kv *member = &result->via.map.ptr[i];

        if (bytes_equal(rpc_bytes(&member->key), BYTES_LIT("data"))) continue;
        buf_printf(out, ",\"%.*s\":", PRINTED(rpc_bytes(&member->key)));
        json_from_msgpack(out, &member->val);
    }
    json_put_data_member(out, field_bytes(result, "data"));
    out->ptr[start] = '{'; /* in place of the first comma */
    buf_put_u8(out, '}');
}

static void put_json(struct buf *out, const msgpack_object *response)
{
    const char *separator = "";

    buf_put_text(out, "{\"results\":[");
    for (struct items each = field_items(response, "results"); items_next(&each);) {
        buf_put_text(out, separator);
        put_result_json(out, each.item);
        separator = ",";
    }
    buf_printf(out, "],\"zxid\":%llu}\n",
               (unsigned long long) field_uint(response, "zxid"));
}

/* Prints what a script needs: the created paths and the data that was read. */
static void print_results(void *ctx, const msgpack_object *result)
{
    const msgpack_object *results = rpc_member(result, "results");
    struct txn_ops *t = ctx;

    if (t->o->json) {
        put_json(&t->text, result);
        return;
    }
    for (uint32_t i = 0; results != NULL && i < results->via.array.size; i++) {
        const msgpack_object *one = &results->via.array.ptr[i],
                             *data = rpc_member(one, "data");
        const struct bytes kind = field_bytes(one, "kind");

        if (bytes_equal(kind, BYTES_LIT("create"))) {
            buf_put_bytes_raw(&t->text, field_bytes(one, "path"));
        } else if (bytes_equal(kind, BYTES_LIT("get")) && data != NULL) {
            buf_put_bytes_raw(&t->text, rpc_bytes(data));
        } else {
            continue;
        }
        buf_put_u8(&t->text, '\n');
    }
}

int command_txn(const struct options *o)
{
    struct txn_ops t = { .o = o };
    int status = o->words_count == 0 ? read_input(&t) : 0;

    for (size_t i = 0; i < o->words_count && status == 0; i++) {
        status =
            strcmp(o->words[i], "-") == 0 ? read_input(&t) : read_line(&t, o->words[i]);
    }
    if (status == 0 && t.count == 0) {
        status = report_usage(o->command,
                              "no operation specified; pass each operation as one quoted "
                              "argument, such as 'set /a x'");
    }
    if (status == 0) {
        struct ask a;

        ask_init(&a, o, METHOD_MULTI, true);
        pack_array(&a.params, t.count);
        buf_put_bytes_raw(&a.params, buf_bytes(&t.ops));
        a.args_count = 1;
        status = ask_run(&a, print_results, &t, &t.text);
        ask_fini(&a);
    }
    buf_fini(&t.ops);
    buf_fini(&t.text);
    return status;
}
