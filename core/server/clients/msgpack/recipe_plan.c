#include "core/server/clients/msgpack/recipe_plan.h"

#include <stdlib.h>

#include "core/base/lua_requires.h"
#include "core/machine/migration_state.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/msgpack/requests_inside.h"
#include "core/server/clients/read_auth.h"
#include "core/tree/io_budget.h"
#include "core/tree/path.h"
#include "lua/host/host.h"
#include "lua/host/shipped.h"

enum {
    PLAN_TRIES_OF_AN_ATTEMPT = 100, /* each attempt may wait 3 ms longer for the disk */
    PLAN_NAME_SHOWN_MAX = 100,
    PLAN_SOURCE_BYTES_OF_A_STEP = 2, /* of the search for `require` (meter.h) */
};

struct recipe_plan {
    const struct conn *conn;
    struct kv_view *view;
    struct io_budget io;
    bool verifies;
    struct lua_module *recipes; /* they borrow from the job's body */
    size_t count;
    struct list_out migrating, changed, ops;
    struct buf path; /* of the node that was read last */
    struct buf why;
};

/* --- the request --- */

static bool is_file(const msgpack_object *file)
{
    return file->type == MSGPACK_OBJECT_ARRAY && file->via.array.size == 2 &&
           rpc_is_text(&file->via.array.ptr[0]) && rpc_is_text(&file->via.array.ptr[1]);
}

static int reject_shape(struct rpc_values *v)
{
    return requests_refuse(v, ERR_BAD_PARAMS,
                           "`files` must be an array of [name, source] pairs");
}

int recipe_plan_request(struct rpc_values *v, struct job *j)
{
    if (v->RECIPE_PLAN.files.any->type != MSGPACK_OBJECT_ARRAY) return reject_shape(v);
    const msgpack_object_array *files = &v->RECIPE_PLAN.files.any->via.array;

    static_assert(MULTI_OPS_MAX == 1024, "the message names it");
    if (files->size > MULTI_OPS_MAX)
        return requests_refuse(
            v, ERR_TOO_LARGE, "a deployment is limited to 1024 files: split the directory");
    buf_put_u8(&j->body, v->RECIPE_PLAN.verify.number != 0);
    for (uint32_t i = 0; i < files->size; i++) {
        if (!is_file(&files->ptr[i])) return reject_shape(v);
        buf_put_bytes(&j->body, rpc_bytes(&files->ptr[i].via.array.ptr[0]));
        buf_put_bytes(&j->body, rpc_bytes(&files->ptr[i].via.array.ptr[1]));
    }
    j->class = JOB_READ;
    return 0;
}

/* --- the files --- */

/* Starts the error message, which the caller may continue. Returns `code`. */
static int reject_file(struct recipe_plan *p, int code, struct bytes name, const char *text)
{
    const size_t len = name.len < PLAN_NAME_SHOWN_MAX ? name.len : PLAN_NAME_SHOWN_MAX;

    buf_printf(&p->why, "%.*s.lua: %s", (int) len, (const char *) name.ptr, text);
    return code;
}

static int add_file(struct recipe_plan *p, struct bytes name, struct bytes source)
{
    if (lua_source_requires(source, "tidelock")) return 0; /* a client program */
    if (!host_name_is_legal(name))
        return reject_file(p, ERR_BAD_PATH, name, HOST_NAME_RULE);
    p->recipes[p->count++] = (struct lua_module){ name, source };
    return 0;
}

static int read_files(struct recipe_plan *p, struct reader *body)
{
    meter_add(p->conn, reader_left(body) / PLAN_SOURCE_BYTES_OF_A_STEP);
    p->recipes = mem_alloc(MULTI_OPS_MAX * sizeof *p->recipes);
    while (reader_left(body) > 0) {
        const struct bytes name = read_bytes(body, SIZE_MAX);
        const int code = add_file(p, name, read_bytes(body, SIZE_MAX));

        if (code != 0) return code;
    }
    if (p->count == 0) {
        buf_put_text(&p->why, "there is no recipe file (NAME.lua) in the directory");
        return ERR_BAD_PARAMS;
    }
    const struct bytes repeated = lua_modules_sort(p->recipes, p->count);

    if (repeated.ptr == NULL) return 0;
    return reject_file(p, ERR_BAD_PARAMS, repeated,
                       "two files have this recipe name: rename or remove one");
}

/* --- the stored recipes --- */

/* Reads p->path as `get` would. Returns 0, ERR_NO_NODE, ERR_PENDING if the request must wait for a
 * later attempt, or an error with p->why. */
static int read_node(struct recipe_plan *p, struct node *n)
{
    const struct bytes path = buf_bytes(&p->path);

    if (io_budget_has_waited_long(&p->io)) return ERR_PENDING;
    if (meter_cpu_steps(p->conn->service) > METER_ATOMIC_STEPS) {
        buf_put_text(&p->why, "the stored recipes are too large to compare in one request: "
                              "split the directory");
        return ERR_TOO_LARGE;
    }
    if (!permission_check(conn_authorize(p->conn), PERMISSION_READ, path)) {
        read_denial_text(&p->why, path);
        return ERR_NOT_PERMITTED;
    }
    if (!node_read(p->view, path, n)) return ERR_NO_NODE;
    meter_add(p->conn, METER_NODE_STEPS + n->data.len / METER_DATA_BYTES);
    if (!conn_acl_hides(p->conn, path, n)) return 0;
    acl_read_denial_text(&p->why, path);
    return ERR_NOT_PERMITTED;
}

static void add_name(struct list_out *list, struct bytes name)
{
    pack_str(&list->items, name);
    list->count++;
}

static int find_migration(struct recipe_plan *p, struct bytes name)
{
    struct node n;

    migration_path(&p->path, name, "");
    const int code = read_node(p, &n);

    if (code == 0) add_name(&p->migrating, name);
    return code == ERR_NO_NODE ? 0 : code;
}

/* Without the record of a failure, a later deployment has replaced the source, which is no error. */
static int check_migration(struct recipe_plan *p, struct bytes name)
{
    struct node n;

    migration_path(&p->path, name, SCRIPT_MIGRATION_FAILED);
    const int code = read_node(p, &n);

    if (code != 0) return code == ERR_NO_NODE ? 0 : code;
    (void) reject_file(p, ERR_REFUSED, name, "the data migration failed and was undone: ");
    buf_put_bytes_raw(&p->why, n.data);
    return ERR_REFUSED;
}

static bool is_built_in(struct bytes name)
{
    for (const struct recipe_shipped *r = RECIPES_SHIPPED; r->name != NULL; r++) {
        if (bytes_equal(name, bytes_str(r->name))) return true;
    }
    return false;
}

/* Writes to p->path. `stored` is NULL if that node does not exist. */
static void add_write(struct recipe_plan *p, const struct lua_module *recipe,
                      const struct node *stored)
{
    struct buf *op = &p->ops.items;

    add_name(&p->changed, recipe->name);
    p->ops.count++;
    pack_array(op, 4);
    pack_cstr(op, stored != NULL ? "set" : "create");
    pack_str(op, buf_bytes(&p->path));
    pack_bin(op, recipe->source);
    if (stored != NULL) {
        pack_int(op, stored->version);
    } else {
        pack_map(op, 1);
        put_bool(op, "parents", true);
    }
}

static int compare_recipe(struct recipe_plan *p, const struct lua_module *recipe)
{
    struct node n;

    path_join(&p->path, BYTES_LIT(SCRIPT_DIRECTORY), recipe->name);
    const int code = read_node(p, &n);
    const bool exists = code == 0;

    if (!exists && code != ERR_NO_NODE) return code;
    if (exists && n.data.ptr != NULL && bytes_equal(n.data, recipe->source)) return 0;
    if (p->verifies) return check_migration(p, recipe->name);
    if (!exists && is_built_in(recipe->name))
        return reject_file(p, ERR_REFUSED, recipe->name,
                           "a built-in recipe has this name: rename your file. To override "
                           "the built-in recipe instead, deploy your file once with "
                           "`tidelock recipe put --shipped`");
    add_write(p, recipe, exists ? &n : NULL);
    return 0;
}

/* A stored source is final only when its migration has ended. */
static int compare_all(struct recipe_plan *p)
{
    int code = 0;

    for (size_t i = 0; code == 0 && i < p->count; i++)
        code = find_migration(p, p->recipes[i].name);
    for (size_t i = 0; code == 0 && p->migrating.count == 0 && i < p->count; i++)
        code = compare_recipe(p, &p->recipes[i]);
    return code;
}

/* --- the response --- */

static void put_response(struct buf *out, const struct job *j, struct recipe_plan *p,
                         int code)
{
    if (code != 0) {
        buf_put_u8(&p->why, '\0');
        rpc_error(out, j->id, code, (const char *) p->why.ptr);
        return;
    }
    rpc_response_begin(out, j->id);
    pack_map(out, 4);
    put_list(out, "migrating", &p->migrating);
    put_list(out, "changed", &p->changed);
    put_list(out, "ops", &p->ops);
    put_uint(out, "zxid", driver_zxid(j->conn->service->driver));
}

static void plan_fini(struct recipe_plan *p)
{
    free(p->recipes);
    buf_fini(&p->migrating.items);
    buf_fini(&p->changed.items);
    buf_fini(&p->ops.items);
    buf_fini(&p->path);
    buf_fini(&p->why);
}

int recipe_plan_answer(struct buf *out, struct job *j)
{
    struct reader body = reader_of(buf_bytes(&j->body));
    struct recipe_plan p = { .conn = j->conn,
                             .view = driver_view(j->conn->service->driver),
                             .verifies = read_u8(&body) != 0 };
    int code = read_files(&p, &body);

    p.io = io_budget_of(p.view, PLAN_TRIES_OF_AN_ATTEMPT * j->tries);
    if (code == 0) code = compare_all(&p);
    j->unfinished = code == ERR_PENDING;
    if (!j->unfinished) put_response(out, j, &p, code);
    plan_fini(&p);
    return j->unfinished ? 0 : code;
}
