/* The work of compiling and checking large sets of rules, counted in comparisons of names. */
#include "core/access/rules_inside.h"
#include "core/base/rng.h"
#include "tests/lib/expect.h"

static volatile size_t comparisons;
static struct buf text;

int __real_memcmp(const void *a, const void *b, size_t len);
int __wrap_memcmp(const void *a, const void *b, size_t len);
int __wrap_memcmp(const void *a, const void *b, size_t len)
{
    comparisons++;
    return __real_memcmp(a, b, len);
}

static struct rules *compiled(void)
{
    struct rules *r =
        rules_new(buf_bytes(&text), BYTES_LIT("web"), &(struct rules_source){ 0 });

    buf_clear(&text);
    comparisons = 0;
    return r;
}

static void wildcards_add_no_lookups_to_a_check(void)
{
    for (int i = 0; i < RULES_MAX; i++) {
        buf_put_text(&text, "allow read ");
        for (int bit = 0; bit < 10; bit++) buf_put_text(&text, i >> bit & 1 ? "/a" : "/*");
        buf_put_text(&text, "/a/a\n");
    }
    struct rules *r = compiled();

    OK(rules_may(r, 0, PERMISSION_READ, bytes_str(repeated("/a", 12))));
    OK(comparisons <= 2 * 12);
    rules_free(r);
}

static void a_check_visits_one_rule_for_each_path_and_kind(void)
{
    int visited = 0;

    buf_printf(&text, "%sallow write /a\nallow delete /a only\ndeny create /a\n",
               repeated("allow read create /a\n", RULES_MAX - 3));
    struct rules *r = compiled();

    for (int group = 0; group < RULE_GROUPS; group++)
        visited += __builtin_popcountll(r->distinct.lines[group]);
    IS(visited, 3);
    OK(rules_may(r, 0, PERMISSION_WRITE, BYTES_LIT("/a/b")));
    OK(!rules_may(r, 0, PERMISSION_DELETE, BYTES_LIT("/a/b")));
    OK(!rules_may(r, 0, PERMISSION_CREATE, BYTES_LIT("/a/b")));
    rules_free(r);
}

static void a_call_does_not_check_the_path_of_each_rule(void)
{
    buf_printf(&text, "%sdeny lock /a\n", repeated("allow lock /a/#\n", RULES_MAX - 1));
    struct rules *r = compiled();

    OK(!rules_may_call(r, BYTES_LIT("lock"), BYTES_LIT("acquire"), true));
    OK(comparisons < 10);
    rules_free(r);
}

static void a_rule_of_many_wildcards_adds_no_lookups_to_a_call(void)
{
    buf_printf(&text, "allow read %s\ndeny read /a\n", repeated("/*", 40));
    struct rules *r = compiled();

    OK(rules_may_call(r, BYTES_LIT("counter"), BYTES_LIT("add"), false));
    OK(rules_may(r, 0, PERMISSION_READ, bytes_str(repeated("/\x01", 40))));
    OK(comparisons <= 2 * 40);
    rules_free(r);
}

static void an_explanation_does_not_check_the_path_of_each_rule(void)
{
    buf_put_text(&text, repeated("deny read /a/#\n", RULES_MAX));
    struct rules *r = compiled();

    BYTES(rules_why(r, 0, PERMISSION_READ, BYTES_LIT("/a/999")), "deny read /a/999");
    OK(comparisons < 30);
    rules_free(r);
}

static void a_check_does_not_compare_each_owned_name(void)
{
    buf_printf(&text, "%sallow own * /a",
               repeated("allow own a# b#_* ${user}#x /a\n", 999));
    struct rules *r = compiled();

    BYTES(rules_why_owned(r, BYTES_LIT("a900")), "allow own a900 b900_* ${user}900x /a");
    BYTES(rules_why_owned(r, BYTES_LIT("b900_")), "allow own a900 b900_* ${user}900x /a");
    BYTES(rules_why_owned(r, BYTES_LIT("web64x")), "allow own a64 b64_* ${user}64x /a");
    BYTES(rules_why_owned(r, BYTES_LIT("web64xy")), "allow own * /a");
    OK(comparisons < 100);
    rules_free(r);
}

static void put_path(struct rng *rng, struct buf *out, uint64_t depth, bool stars)
{
    for (; depth > 0; depth--)
        buf_printf(out, "/%c", "abcde*"[rng_below(rng, stars ? 6 : 5)]);
}

static struct rules *random_rules(struct rng *rng, int count)
{
    for (int i = 0; i < count; i++) {
        buf_put_text(&text, rng_below(rng, 4) == 0 ? "deny read " : "allow read ");
        put_path(rng, &text, 4 + rng_below(rng, 3), true);
        buf_put_text(&text, rng_below(rng, 4) == 0 ? " only\n" : "\n");
    }
    return compiled();
}

/* Reads the rules one by one. Each component has one byte. */
static struct bytes deciding_text(const struct rules *r, struct bytes path)
{
    struct bytes allows = { 0 };

    for (uint32_t i = 0; i < r->lines_count; i++) {
        const struct line *l = &r->lines[i];
        bool holds = l->only ? l->path.len == path.len : l->path.len <= path.len;

        for (size_t k = 0; holds && k < l->path.len; k++)
            holds = l->path.ptr[k] == path.ptr[k] || l->path.ptr[k] == RULE_ANY;
        if (holds && l->denies) return l->text;
        if (holds && allows.ptr == NULL) allows = l->text;
    }
    return allows;
}

static void the_index_agrees_with_the_text_for_any_number_of_rules(void)
{
    static const int counts[] = { 0, 1, 63, 64, 65, 128, 129, 500, RULES_MAX };
    struct buf path = { 0 };
    struct rng rng;
    int wrong = 0, allowed = 0;

    rng_init(&rng, tap_seed(1));
    for (size_t i = 0; i < COUNT_OF(counts); i++) {
        struct rules *r = random_rules(&rng, counts[i]);

        for (int k = 0; k < 2000; k++) {
            buf_clear(&path);
            put_path(&rng, &path, 3 + rng_below(&rng, 5), false);
            const struct bytes why = rules_why(r, 0, PERMISSION_READ, buf_bytes(&path));
            const bool may = rules_may(r, 0, PERMISSION_READ, buf_bytes(&path));

            allowed += may;
            wrong += why.ptr != deciding_text(r, buf_bytes(&path)).ptr;
            wrong += may != bytes_begin_with(why, BYTES_LIT("allow"));
        }
        rules_free(r);
    }
    OK(wrong == 0 && allowed > 500);
    buf_fini(&path);
}

/* Each role has the same text. */
static bool role_text(void *ctx, struct bytes user, struct bytes *role)
{
    (void) user;
    *role = bytes_str(ctx);
    return true;
}

/* Each of `count` roles inherits from all, so there are count * count lines. */
static size_t comparisons_to_inherit(unsigned count)
{
    const struct rules_source roles = {
        .ctx = (void *) formatted("%sallow read /a\n", repeated("like r#\n", count)),
        .text_of = role_text
    };

    comparisons = 0;
    struct rules *r = rules_new(BYTES_LIT("like r0"), BYTES_LIT("web"), &roles);
    const size_t made = comparisons;

    OK(r->lines_count == count);
    BYTES(rules_why(r, 0, PERMISSION_READ, BYTES_LIT("/a")), "allow read /a");
    rules_free(r);
    return made;
}

/* The comparisons per line depend on what the compiler inlines, but must hardly grow with the roles. */
static void inherited_text_is_read_in_linear_time(void)
{
    const size_t few = comparisons_to_inherit(10), many = comparisons_to_inherit(100);

    printf("# %zu and %zu comparisons\n", few, many);
    OK(few > 0 && many < 2 * 100 * few);
}

int main(void)
{
    TEST(wildcards_add_no_lookups_to_a_check);
    TEST(a_check_visits_one_rule_for_each_path_and_kind);
    TEST(a_call_does_not_check_the_path_of_each_rule);
    TEST(a_rule_of_many_wildcards_adds_no_lookups_to_a_call);
    TEST(an_explanation_does_not_check_the_path_of_each_rule);
    TEST(a_check_does_not_compare_each_owned_name);
    TEST(the_index_agrees_with_the_text_for_any_number_of_rules);
    TEST(inherited_text_is_read_in_linear_time);
    buf_fini(&text);
    return tap_done();
}
