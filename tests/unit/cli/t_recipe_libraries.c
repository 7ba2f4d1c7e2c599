/* How `tidelock recipe` finds the libraries in the directory of a recipe file. */
#include <unistd.h>

#include "cli/recipe/requires.h"
#include "core/base/limits.h"
#include "tests/lib/expect.h"
#include "tests/lib/scratch.h"

static char folder[200], recipe[300];
static struct libraries libraries;
static struct host_beside beside;

static void begin(void)
{
    OK(scratch_make(folder, sizeof folder, "libraries"));
    snprintf(recipe, sizeof recipe, "%s/recipe.lua", folder);
    beside = libraries_begin(&libraries, recipe);
}

static void end(void)
{
    libraries_fini(&libraries);
    IS(libraries.count, 0);
    scratch_wipe(folder);
}

/* The file contains its name, and is then cut or extended to `size` bytes. */
static void write_library(const char *name, size_t size)
{
    const char *path = formatted("%s/%s.lua", folder, name);
    FILE *file = fopen(path, "w");

    OK(file != NULL && fputs(name, file) >= 0 && fclose(file) == 0);
    IS(truncate(path, (off_t) size), 0);
}

/* The size of the library, or -1 if it is not found. */
static long find(const char *name)
{
    struct bytes source;

    if (!beside.find(beside.ctx, bytes_str(name), &source)) return -1;
    OK(bytes_begin_with(source, bytes_str(name)));
    return (long) source.len;
}

static void a_library_needs_the_name_and_the_size_of_a_recipe(void)
{
    begin();
    write_library("1st", 10);
    write_library("empty", 0);
    write_library("huge", REQUEST_BYTES_MAX + 1);
    write_library("largest", REQUEST_BYTES_MAX);
    write_library("a", 1);
    IS(find("missing"), -1);
    IS(find("1st"), -1);
    IS(find("./a"), -1);
    IS(find("empty"), -1);
    IS(find("huge"), -1);
    IS(find("largest"), REQUEST_BYTES_MAX);
    IS(find("a"), 1);
    end();
}

static void each_of_a_limited_number_of_libraries_is_read_once(void)
{
    begin();
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i <= LIBRARIES_MAX; i++) {
            write_library(formatted("lib%d", i), round == 0 ? 10 + (size_t) i : 5);
            IS(find(formatted("lib%d", i)), i < LIBRARIES_MAX ? 10 + i : -1);
        }
    }
    end();
}

static void standard_input_has_no_libraries(void)
{
    OK(libraries_begin(&libraries, "-").find == NULL);
}

int main(void)
{
    TEST(a_library_needs_the_name_and_the_size_of_a_recipe);
    TEST(each_of_a_limited_number_of_libraries_is_read_once);
    TEST(standard_input_has_no_libraries);
    return tap_done();
}
