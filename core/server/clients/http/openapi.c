/* openapi.c -- the OpenAPI document: the routes, and the recipe functions that the caller may call.
 *
 * Each recipe's declarations come from a query, so they are authorized and metered like any other.
 * The document is sent recipe by recipe. The names to query are in `listed_last`, and
 * `listed_count` is the offset of the next one. */
#include <ctype.h>

#include "core/access/owner.h"
#include "core/access/recipe_words.h"
#include "core/machine/script.h"
#include "core/server/clients/http/handlers.h"
#include "core/server/clients/http/openapi_schema.h"
#include "core/server/clients/read_auth.h"
#include "core/server/setup/version.h"
#include "lua/host/shipped.h"

/* clang-format off */
#define TEXT    JSON({"type":"string"})
#define FLAG    JSON({"type":"boolean"})
#define NUMBER  JSON({"type":"integer","format":"int64"})
#define ANY     JSON({"nullable":true})
#define DATA    JSON({"nullable":true,"description":"Text, or an object with the field `base64`."})
#define RAW     JSON("application/octet-stream":{"schema":{"type":"string","format":"binary"}})
#define REF(name)           "{\"$ref\":\"#/components/schemas/" #name "\"}"
#define LIST(of)            "{\"type\":\"array\",\"items\":" of "}"
#define OBJECT(fields)      "{\"type\":\"object\",\"properties\":{" fields "}}"
#define FIRST(name, schema) "\"" #name "\":" schema
#define AND(name, schema)   "," FIRST(name, schema)
#define AS_JSON(schema)     "\"application/json\":{\"schema\":" schema "}"
#define LEASE_FIELDS        FIRST(lease, TEXT) AND(token, TEXT) AND(ttl_ms, NUMBER)

static const char SCHEMAS[] =
    FIRST(Stat, OBJECT(FIRST(czxid, TEXT) AND(mzxid, TEXT) AND(pzxid, TEXT) AND(ctime, NUMBER)
        AND(mtime, NUMBER) AND(version, NUMBER) AND(cversion, NUMBER) AND(aversion, NUMBER)
        AND(ephemeralOwner, TEXT) AND(dataLength, NUMBER) AND(numChildren, NUMBER)
        AND(ttl, NUMBER) AND(container, NUMBER)))
    AND(Node, OBJECT(FIRST(path, TEXT) AND(stat, REF(Stat)) AND(data, DATA)))
    AND(Event, OBJECT(FIRST(kind, TEXT) AND(path, TEXT) AND(zxid, TEXT) AND(data, DATA)))
    AND(Lease, OBJECT(LEASE_FIELDS))
    AND(Result, OBJECT(LEASE_FIELDS AND(zxid, TEXT) AND(value, ANY)))
    AND(Written, OBJECT(FIRST(zxid, TEXT) AND(stat, REF(Stat))))
    AND(Problem, OBJECT(FIRST(status, NUMBER) AND(title, TEXT) AND(name, TEXT) AND(detail, TEXT)
        AND(reason, TEXT) AND(index, NUMBER) AND(retry_ms, NUMBER) AND(value, ANY)));

/* The schemas of a route's JSON body and the contents of its response, by the route's name. */
static const struct shape {
    const char *route, *body, *response;
} SHAPES[] = {
    { "", ANY, AS_JSON(JSON({"type":"object"})) }, /* of all other routes */
    { "getNode", NULL, RAW "," AS_JSON(OBJECT(FIRST(data, DATA) AND(stat, REF(Stat))
        AND(zxid, TEXT) AND(children, LIST(TEXT)) AND(nodes, LIST(REF(Node))) AND(partial, FLAG)
        AND(cursor, TEXT))) },
    { "putNode", NULL, AS_JSON(REF(Written)) },
    { "deleteNode", NULL, AS_JSON(REF(Written)) },
    { "transact", OBJECT(FIRST(ops, LIST(LIST(ANY)))),
      AS_JSON(OBJECT(FIRST(zxid, TEXT) AND(results, LIST(JSON({"type":"object"}))))) },
    { "call", ANY, AS_JSON(REF(Result)) },
    { "query", ANY, AS_JSON(REF(Result)) },
    { "acquireLock", NULL, AS_JSON(REF(Lease)) },
    { "getLock", NULL, AS_JSON(OBJECT(FIRST(held, FLAG) AND(resting, FLAG) AND(waiting, NUMBER)
        AND(token, TEXT) AND(session, TEXT) AND(since, NUMBER))) },
    { "renewLease", NULL, AS_JSON(REF(Lease)) },
    { "releaseLease", NULL, AS_JSON(OBJECT(FIRST(released, FLAG))) },
    { "watch", NULL, AS_JSON(OBJECT(FIRST(events, LIST(REF(Event))) AND(cursor, TEXT)))
        ",\"text/event-stream\":{\"schema\":" TEXT "}" },
    { "history", NULL, AS_JSON(OBJECT(FIRST(changes, LIST(JSON({"type":"object"})))
        AND(partial, FLAG) AND(omitted, FLAG) AND(more, FLAG) AND(cursor, TEXT))) },
};

static const char *const PARAM_SCHEMAS[] = {
    [HTTP_FLAG] = FLAG,
    [HTTP_NUMBER] = JSON({"type":"integer","minimum":0}),
    [HTTP_DURATION] = JSON({"type":"string","pattern":"^[0-9]+(ms|s|m|h|d)$"}),
    [HTTP_TEXT] = TEXT,
    [HTTP_TEXTS] = LIST(TEXT) ",\"required\":true",
    [HTTP_HEADER] = TEXT,
};

static const char HEAD[] =
    JSON({"openapi":"3.0.3","security":[{},{"key":[]}],"info":{"title":"Tidelock","version":)
    "\"" TIDELOCK_VERSION "\""
    JSON(},"components":{"securitySchemes":{"key":{"type":"http","scheme":"bearer"}},
         "responses":{"Problem":{"description":"An error, whose `name` identifies it.","content":
             {"application/problem+json":{"schema":{"$ref":"#/components/schemas/Problem"}}}}},
         "schemas":{);
static const char BEFORE_RESPONSE[] =
    JSON(,"responses":{"default":{"$ref":"#/components/responses/Problem"},
                       "200":{"description":"Success.","content":{);
                        /* clang-format on */

                        /* --- routes --- */

                        static void put_components(struct buf * out)
                        {
                            buf_printf(out, "%s%s},\"parameters\":{", HEAD, SCHEMAS);
                            for (const struct http_param *p = HTTP_PARAM_TABLE;
                                 p < HTTP_PARAM_TABLE + PARAM_COUNT; p++) {
                                openapi_put_comma(out);
                                buf_printf(
                                    out,
                                    "\"%s\":{\"name\":\"%s\",\"in\":\"%s\",\"schema\":%s",
                                    p->name, p->name,
                                    p->type == HTTP_HEADER ? "header" : "query",
                                    PARAM_SCHEMAS[p->type]);
                                openapi_put_text(out, "description", bytes_str(p->summary));
                                buf_put_u8(out, '}');
                            }
                            buf_put_text(out, "}},\"paths\":{");
                        }

                        static void put_parameters(struct buf * out, const char *path,
                                                   uint32_t params)
                        {
                            const char *variable = strchr(path, '{');

                            buf_put_text(out, ",\"parameters\":[");
                            if (variable != NULL) {
                                buf_printf(out,
                                           "{\"name\":\"%.*s\",\"in\":\"path\","
                                           "\"required\":true,\"schema\":" TEXT "}",
                                           (int) strcspn(variable + 1, "}"), variable + 1);
                            }
                            for (unsigned id = 0; id < PARAM_COUNT; id++) {
                                if ((params >> id & 1) == 0) continue;
                                openapi_put_comma(out);
                                buf_printf(out, "{\"$ref\":\"#/components/parameters/%s\"}",
                                           HTTP_PARAM_TABLE[id].name);
                            }
                            buf_put_u8(out, ']');
                        }

                        static void put_route(struct buf * out,
                                              const struct http_route *route)
                        {
                            const struct shape *shape =
                                &SHAPES[sizeof SHAPES / sizeof SHAPES[0] - 1];

                            while (shape > SHAPES && strcmp(shape->route, route->name) != 0)
                                shape--;
                            openapi_put_comma(out);
                            buf_put_u8(out, '"');
                            for (const char *c = route->method; *c != '\0'; c++)
                                buf_put_u8(out, (uint8_t) tolower(*c));
                            buf_printf(out, "\":{\"operationId\":\"%s\"", route->name);
                            openapi_put_text(out, "summary", bytes_str(route->summary));
                            put_parameters(out, route->path, route->params);
                            if (route->body == HTTP_BODY_RAW)
                                buf_put_text(out,
                                             ",\"requestBody\":{\"content\":{" RAW "}}");
                            if (route->body == HTTP_BODY_JSON)
                                buf_printf(
                                    out,
                                    ",\"requestBody\":{\"content\":{" AS_JSON("%s") "}}",
                                    shape->body);
                            buf_printf(out, "%s%s}}}}", BEFORE_RESPONSE, shape->response);
                        }

                        /* The routes of one path are adjacent in the table. */
                        static void put_routes(struct buf * out)
                        {
                            for (size_t i = 0; i < HTTP_ROUTES_COUNT; i++) {
                                const char *path = HTTP_ROUTES[i].path;

                                if (i == 0 || strcmp(path, HTTP_ROUTES[i - 1].path) != 0)
                                    buf_printf(out, "%s\n\"%s\":{", i == 0 ? "" : "},",
                                               path);
                                put_route(out, &HTTP_ROUTES[i]);
                            }
                            buf_put_u8(out, '}');
                        }

                        /* --- recipe functions --- */

                        static uint32_t params_of_call(void)
                        {
                            const struct http_route *route = HTTP_ROUTES;

                            while (route->start != route_call) route++;
                            return route->params;
                        }

                        static void put_description(struct buf * out,
                                                    const msgpack_object *function)
                        {
                            const msgpack_object *errors = rpc_member(function, "errors");
                            const bool has_errors =
                                errors != NULL && errors->type == MSGPACK_OBJECT_MAP;
                            struct buf text = { 0 };

                            buf_put_bytes_raw(&text,
                                              rpc_bytes(rpc_member(function, "doc")));
                            for (uint32_t i = 0; has_errors && i < errors->via.map.size;
                                 i++) {
                                const msgpack_object_kv *error = &errors->via.map.ptr[i];

                                buf_put_text(&text, i == 0
                                                        ? "\n\nThe error `refused` has one "
                                                          "of these in `value.code`:\n\n- `"
                                                        : "\n- `");
                                buf_put_bytes_raw(&text, rpc_bytes(&error->key));
                                buf_put_text(&text, "`: ");
                                buf_put_bytes_raw(
                                    &text, rpc_bytes(rpc_is_text(&error->val)
                                                         ? &error->val
                                                         : rpc_member(&error->val, "doc")));
                            }
                            openapi_put_text(out, "description", buf_bytes(&text));
                            buf_fini(&text);
                        }

                        /* The names of recipes and of public functions need no escapes (host_name_is_legal()). */
                        static void put_function(struct buf * out, struct bytes recipe,
                                                 const msgpack_object_kv *function)
                        {
                            const struct bytes own = rpc_bytes(&function->key);
                            char name[2 * SCRIPT_NAME_BYTES_MAX + 2];

                            snprintf(name, sizeof name, "%.*s.%.*s", (int) recipe.len,
                                     (const char *) recipe.ptr, (int) own.len,
                                     (const char *) own.ptr);
                            buf_printf(out,
                                       ",\n\"/v1/call/"
                                       "%s\":{\"post\":{\"operationId\":\"%s\",\"tags\":["
                                       "\"%.*s\"]",
                                       name, name, (int) recipe.len, name);
                            put_description(out, &function->val);
                            put_parameters(out, "", params_of_call());
                            buf_put_text(out,
                                         ",\"requestBody\":{\"required\":true,\"content\":{"
                                         "\"application/json\":{\"schema\":");
                            openapi_put_arguments(out, &function->val);
                            buf_printf(
                                out,
                                "}}}%s\"application/"
                                "json\":{\"schema\":{\"type\":\"object\",\"properties\":"
                                "{" LEASE_FIELDS AND(zxid, TEXT) ",\"value\":",
                                BEFORE_RESPONSE);
                            openapi_put_result(out, &function->val);
                            buf_put_text(out, "}}}}}}}}");
                        }

                        static bool may_call(const struct recipe_viewer *v,
                                             struct bytes recipe, struct bytes function)
                        {
                            struct recipe_owner owner;

                            return v->sees_all ||
                                   rules_may_call(v->rules, recipe, function,
                                                  owner_read(v->state, recipe, &owner));
                        }

                        /* Returns the name at `listed_count`, and sets `end` to the offset after it. */
                        static struct bytes current_name(const struct exchange *x,
                                                         uint64_t *end)
                        {
                            struct reader r =
                                reader_of(bytes_of(x->listed_last.ptr + x->listed_count,
                                                   x->listed_last.len - x->listed_count));
                            const struct bytes name = read_bytes(&r, SIZE_MAX);

                            *end = x->listed_last.len - reader_left(&r);
                            return name;
                        }

                        static void query_next(struct exchange * x);

                        static void on_declarations(struct exchange * x,
                                                    msgpack_object * result)
                        {
                            const struct recipe_viewer viewer = conn_recipe_viewer(x->conn);
                            const msgpack_object *about = rpc_member(result, "value");
                            struct bytes name = current_name(x, &x->listed_count);
                            const struct bytes recipe = bytes_cut(&name, '.');

                            for (uint32_t i = 0; about->type == MSGPACK_OBJECT_MAP &&
                                                 i < about->via.map.size;
                                 i++) {
                                const struct bytes function =
                                    rpc_bytes(&about->via.map.ptr[i].key);

                                if (!bytes_begin_with(function, BYTES_LIT("_")) &&
                                    may_call(&viewer, recipe, function))
                                    put_function(&x->reply.body, recipe,
                                                 &about->via.map.ptr[i]);
                            }
                            if (exchange_stream(x)) query_next(x);
                        }

                        /* A recipe that is gone, is no longer allowed or does not load has no functions to call. */
                        static bool on_query_error(struct exchange * x, int code,
                                                   const msgpack_object *error)
                        {
                            (void) error;
                            if (code != ERR_NO_RECIPE && code != ERR_NO_FUNCTION &&
                                code != ERR_NOT_PERMITTED && code != ERR_SCRIPT_FAILED)
                                return false;
                            (void) current_name(x, &x->listed_count);
                            query_next(x);
                            return true;
                        }

                        static void query_next(struct exchange * x)
                        {
                            uint64_t end;

                            if (x->listed_count == x->listed_last.len) {
                                buf_put_text(&x->reply.body, "}}\n");
                                exchange_reply(x, 200);
                                return;
                            }
                            struct buf *out =
                                exchange_request(x, METHOD_QUERY, 2, on_declarations);

                            pack_str(out, current_name(x, &end));
                            pack_nil(out);
                            x->deadline_ms = exchange_now_ms(x) + HTTP_RESPONSE_MS;
                            x->on_error = on_query_error;
                            exchange_send(x);
                        }

                        /* --- the recipes to describe --- */

                        static void add_query(struct buf * names, struct bytes recipe,
                                              struct bytes function)
                        {
                            char name[2 * SCRIPT_NAME_BYTES_MAX + sizeof ".." SCRIPT_ABOUT];

                            snprintf(name, sizeof name, "%.*s.%.*s%s" SCRIPT_ABOUT,
                                     (int) recipe.len, (const char *) recipe.ptr,
                                     (int) function.len, (const char *) function.ptr,
                                     function.len > 0 ? "." : "");
                            if (function.len == 0 ||
                                !script_names_have(buf_bytes(names), bytes_str(name)))
                                buf_put_bytes(names, bytes_str(name));
                        }

                        static void add_recipe(struct buf * names,
                                               const struct recipe_viewer *v,
                                               struct bytes recipe)
                        {
                            if (recipe.len <= SCRIPT_NAME_BYTES_MAX &&
                                may_call(v, recipe, BYTES_LIT(SCRIPT_ABOUT)))
                                add_query(names, recipe, BYTES_LIT(""));
                        }

                        /* A user who may call only some functions of a recipe has rules that name them. */
                        static void add_single_functions(struct buf * names,
                                                         const struct recipe_viewer *v)
                        {
                            struct bytes word, recipe, function;

                            for (uint32_t i = 0; v->rules != NULL &&
                                                 rules_recipe_word_at(v->rules, i, &word);
                                 i++) {
                                recipe_word_split(word, &recipe, &function);
                                if (function.len > 0 &&
                                    !may_call(v, recipe, BYTES_LIT(SCRIPT_ABOUT)) &&
                                    may_call(v, recipe, function))
                                    add_query(names, recipe, function);
                            }
                        }

                        static void on_synced(struct exchange * x, msgpack_object * result)
                        {
                            const struct recipe_viewer viewer = conn_recipe_viewer(x->conn);
                            struct kv_view *view = driver_view(x->conn->service->driver);
                            struct buf name = { 0 }, after = { 0 };

                            (void) result;
                            for (const struct recipe_shipped *r = RECIPES_SHIPPED;
                                 r->name != NULL; r++) {
                                if (script_node_data(view, SCRIPT_DIRECTORY,
                                                     bytes_str(r->name))
                                        .ptr == NULL)
                                    add_recipe(&x->listed_last, &viewer,
                                               bytes_str(r->name));
                            }
                            while (node_child_next(view, BYTES_LIT(SCRIPT_DIRECTORY),
                                                   buf_bytes(&after), KV_FORWARD, &name)) {
                                add_recipe(&x->listed_last, &viewer, buf_bytes(&name));
                                conn_note_work(x->conn, PATH_BYTES_MAX);
                                buf_clear(&after);
                                buf_put_bytes_raw(&after, buf_bytes(&name));
                            }
                            buf_fini(&name);
                            buf_fini(&after);
                            add_single_functions(&x->listed_last, &viewer);
                            put_components(&x->reply.body);
                            put_routes(&x->reply.body);
                            query_next(x);
                        }

                        void route_openapi(struct exchange * x)
                        {
                            exchange_sync(x, on_synced);
                        }
