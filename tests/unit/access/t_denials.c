/* t_denials.c -- denials are counted, limited in number, and listed newest first. */
#include <stdio.h>

#include "core/access/denials.h"
#include "tests/lib/tap.h"

static struct denials r;

static void refuse(uint64_t by, const char *right, const char *path)
{
    r.now_ms++;
    denials_add(&r, by, right, bytes_str(path));
}

static void equal_ones_are_one_row_with_a_count(void)
{
    refuse(7, "write", "/a");
    refuse(7, "read", "/a");
    refuse(8, "write", "/a");
    refuse(7, "write", "/a");
    struct denial_row *row = denials_next(&r, NULL);

    IS(row->by, 7);
    STR(row->right, "write");
    IS(row->count, 2);
    IS(row->time_ms, 4);
    row = denials_next(&r, row);
    IS(row->by, 8);
    row = denials_next(&r, row);
    STR(row->right, "read");
    OK(denials_next(&r, row) == NULL);
    denials_fini(&r);
}

static void the_bucket_of_a_row_depends_on_the_secret(void)
{
    uint64_t hashes[2];

    for (r.seed = 0; r.seed < 2; r.seed++) {
        refuse(7, "read", "/a");
        hashes[r.seed] = denials_next(&r, NULL)->link.hash;
        denials_fini(&r);
    }
    r.seed = 0;
    OK(hashes[0] != hashes[1]);
}

static void a_new_one_takes_the_place_of_the_oldest(void)
{
    char path[32];
    int rows = 0;

    refuse(7, "write", "/first");
    for (int i = 0; i < DENIALS_MAX; i++) {
        snprintf(path, sizeof path, "/%d", i);
        refuse(7, "write", path);
    }
    for (struct denial_row *row = NULL; (row = denials_next(&r, row)) != NULL; rows++) {
        if (bytes_equal(buf_bytes(&row->path), BYTES_LIT("/first"))) STR("it", "is gone");
    }
    IS(rows, DENIALS_MAX);
    denials_fini(&r);
}

static void nobody_has_to_want_them(void)
{
    denials_add(NULL, 7, "write", BYTES_LIT("/a"));
    OK(denials_next(&r, NULL) == NULL);
}

static void a_path_that_only_zookeeper_allows_is_shortened(void)
{
    static char path[2000] = "/";

    memset(path + 1, 'x', sizeof path - 2);
    denials_add(&r, 7, "read", bytes_str(path));
    IS(denials_next(&r, NULL)->path.len, DENIAL_INVALID_PATH_BYTES_MAX + strlen("..."));
    denials_fini(&r);
}

int main(void)
{
    TEST(equal_ones_are_one_row_with_a_count);
    TEST(the_bucket_of_a_row_depends_on_the_secret);
    TEST(a_new_one_takes_the_place_of_the_oldest);
    TEST(nobody_has_to_want_them);
    TEST(a_path_that_only_zookeeper_allows_is_shortened);
    return tap_done();
}
