/* t_json_tree.c -- the meaning of the files of `tidelock import json`, and the parser's
 * robustness.
 *
 * Method: examples, then a valid file with random bytes changed, omitted and duplicated (SEED).
 * Each result must be an error with a reason, or nodes in order. The sanitizers detect
 * overruns. */
#include "cli/import_export/json_tree.h"
#include "cli/common/nodes_walk.h"
#include "core/base/rng.h"
#include "tests/lib/tap.h"

/* Returns the nodes in the form "/a=x /a/b", or the error. */
static const char *nodes_of(const char *text, const char *to)
{
    static struct buf told;
    struct json_tree t;
    const char *why = json_tree_read(&t, bytes_str(text), to);

    buf_clear(&told);
    for (size_t i = 0; why == NULL && i < t.count; i++) {
        if (i > 0) buf_put_u8(&told, ' ');
        buf_put_bytes_raw(&told, t.at[i].path);
        if (t.at[i].data.ptr != NULL) buf_put_u8(&told, '=');
        buf_put_bytes_raw(&told, t.at[i].data);
    }
    if (why != NULL) buf_put_bytes_raw(&told, bytes_str(why));
    buf_put_u8(&told, '\0');
    json_tree_fini(&t);
    return (const char *) told.ptr;
}

static void nodes_come_in_the_order_of_the_tree(void)
{
    STR(nodes_of("{\"nodes\":[{\"path\":\"/a-\"},{\"path\":\"/a/b\"},{\"path\":\"/a\"}]}",
                 NULL),
        "/a /a/b /a-");
}

static void data_is_text_bytes_or_nothing(void)
{
    STR(nodes_of(
            "{\"nodes\":[{\"path\":\"/a\",\"data\":\"x\"},{\"path\":\"/b\",\"data\":\"\"},"
            "{\"path\":\"/c\",\"data\":null},{\"path\":\"/"
            "d\",\"data_base64\":\"YWJjZA==\"}]}",
            NULL),
        "/a=x /b= /c /d=abcd");
}

static void another_place_may_be_given(void)
{
    static const char app[] =
        "{\"path\":\"/app\",\"nodes\":[{\"path\":\"/app\"},{\"path\":\"/app/x\"}]}";
    static const char all[] =
        "{\"path\":\"/\",\"nodes\":[{\"path\":\"/\"},{\"path\":\"/x\"}]}";

    STR(nodes_of(app, "/new/one"), "/new/one /new/one/x");
    STR(nodes_of(app, "/"), "/ /x");
    STR(nodes_of(app, NULL), "/app /app/x");
    STR(nodes_of(all, "/old"), "/old /old/x");
    STR(nodes_of(all, "/"), "/ /x");
}

static void no_text_breaks_the_reader(void)
{
    static const char good[] = "{\"path\":\"/a\",\"zxid\":7,\"nodes\":[{\"path\":\"/"
                               "a\",\"data\":null},{\"path\":\"/a/b\","
                               "\"data\":\"x\\u00e4\",\"ttl_ms\":5},{\"path\":\"/a/"
                               "c\",\"data_base64\":\"/wD+\",\"container\":true}]}";
    unsigned read = 0, disorder = 0;
    struct rng rng;

    rng_init(&rng, tap_seed(1));
    for (int round = 0; round < 30000; round++) {
        char text[2 * sizeof good];
        size_t len = sizeof good - 1;
        struct json_tree t;

        memcpy(text, good, len);
        for (uint64_t changes = 1 + rng_below(&rng, 3); changes > 0; changes--) {
            const size_t at = rng_below(&rng, len), part = rng_below(&rng, len - at);

            switch (rng_below(&rng, 4)) {
            case 0:
                text[at] = (char) rng_below(&rng, 256);
                break;
            case 1:
                text[at] = good[rng_below(&rng, sizeof good - 1)];
                break;
            case 2:
                memmove(text + at, text + at + part / 8, len - at - part / 8);
                len -= part / 8;
                break;
            default:
                if (len + part / 8 > sizeof text) break;
                memmove(text + at + part / 8, text + at, len - at);
                len += part / 8;
            }
        }
        const char *why =
            json_tree_read(&t, bytes_of(text, len), rng_below(&rng, 2) ? "/to" : NULL);

        read += why == NULL;
        for (size_t i = 1; why == NULL && i < t.count; i++) {
            disorder += nodes_walk_cmp(t.at[i - 1].path, t.at[i].path) >= 0;
        }
        json_tree_fini(&t);
    }
    OK(read > 100);
    IS(disorder, 0);
}

int main(void)
{
    TEST(nodes_come_in_the_order_of_the_tree);
    TEST(data_is_text_bytes_or_nothing);
    TEST(another_place_may_be_given);
    TEST(no_text_breaks_the_reader);
    return tap_done();
}
