/* t_json.c -- JSON to MessagePack and back: what is kept, what is refused.
 *
 * Method: text is read into MessagePack, that is decoded by msgpack-c, and printed again. A
 * storm then cuts and flips good texts: reading must end, with a verdict. */
#include <sys/socket.h>
#include <unistd.h>

#include "cli/common/json.h"
#include "core/base/rng.h"
#include "tests/lib/tap.h"

static char printed[4096];

/* Reads and prints again; on a refusal gives "!" and the reason. */
static const char *again(const char *text)
{
    struct buf packed = { 0 }, out = { 0 };
    const char *why;
    msgpack_unpacked value;
    size_t at = 0;

    if (!json_to_msgpack(bytes_str(text), &packed, &why)) {
        snprintf(printed, sizeof printed, "!%s", why);
        buf_fini(&packed);
        return printed;
    }
    msgpack_unpacked_init(&value);
    OK(msgpack_unpack_next(&value, (const char *) packed.ptr, packed.len, &at) ==
       MSGPACK_UNPACK_SUCCESS);
    IS(at, packed.len);
    json_from_msgpack(&out, &value.data);
    snprintf(printed, sizeof printed, "%.*s", (int) out.len, (const char *) out.ptr);
    msgpack_unpacked_destroy(&value);
    buf_fini(&packed);
    buf_fini(&out);
    return printed;
}

static bool refused(const char *text)
{
    return again(text)[0] == '!';
}

static void values_of_every_kind_come_back(void)
{
    STR(again("null"), "null");
    STR(again(" true "), "true");
    STR(again("[ ]"), "[]");
    STR(again("{\"a\":[1,-2,{\"b\":\"c\"}],\"\":false}"),
        "{\"a\":[1,-2,{\"b\":\"c\"}],\"\":false}");
    STR(again("\"\""), "\"\"");
}

static void integers_keep_all_64_bits(void)
{
    STR(again("18446744073709551615"), "18446744073709551615");
    STR(again("-9223372036854775808"), "-9223372036854775808");
    STR(again("9007199254740993"), "9007199254740993");
    OK(refused("18446744073709551616"));
    OK(refused("-9223372036854775809"));
}

static void floats_stay_floats(void)
{
    STR(again("1.5"), "1.5");
    STR(again("1.0"), "1.0");
    STR(again("0.1"), "0.1");
    STR(again("1e300"), "1e+300");
    OK(refused("1e999"));
}

static void escapes_become_characters(void)
{
    STR(again("\"\\u0041\\n\\/\\\"\""), "\"A\\n/\\\"\"");
    STR(again("\"\\ud83d\\ude00\""), "\"\xf0\x9f\x98\x80\"");
    STR(again("\"\\u0000\""), "\"\\u0000\"");
    OK(refused("\"\\ud83d\""));
    OK(refused("\"\\ude00\\ud83d\""));
    OK(refused("\"\\x41\""));
}

static void what_is_almost_json_is_refused(void)
{
    static const char *const texts[] = {
        "",
        " ",
        "nul",
        "nulll",
        "01",
        "-",
        "+1",
        ".5",
        "1.",
        "1e",
        "[1,]",
        "[1 2]",
        "{\"a\"}",
        "{\"a\":1,}",
        "{a:1}",
        "{1:1}",
        "'a'",
        "\"a",
        "\"a\nb\"",
        "1 2",
        "[",
        "{",
        "]",
        "NaN",
        "Infinity",
        "\xff",
        "\"\xc0\x80\"",
        "\"\xed\xa0\x80\"",
        "// x\n1",
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (!refused(texts[i])) printf("# not refused: %s\n", texts[i]);
        OK(refused(texts[i]));
    }
}

static void a_key_that_comes_twice_is_refused(void)
{
    OK(refused("{\"a\":1,\"a\":2}"));
    OK(refused("{\"a\":1,\"\\u0061\":2}"));
    STR(again("{\"a\":{\"a\":1},\"b\":1}"), "{\"a\":{\"a\":1},\"b\":1}");
}

static void depth_is_bounded(void)
{
    char text[2 * JSON_DEPTH_MAX + 3] = "";

    memset(text, '[', JSON_DEPTH_MAX);
    memset(text + JSON_DEPTH_MAX, ']', JSON_DEPTH_MAX);
    STR(again(text), text);
    memset(text, '[', JSON_DEPTH_MAX + 1);
    memset(text + JSON_DEPTH_MAX + 1, ']', JSON_DEPTH_MAX + 1);
    OK(refused(text));
}

static void a_refusal_appends_nothing(void)
{
    struct buf out = { 0 };
    const char *why = NULL;

    buf_put_u8(&out, 7);
    OK(!json_to_msgpack(bytes_str("[1,2,x]"), &out, &why));
    IS(out.len, 1);
    STR(why, "expected a value, at byte 6");
    buf_fini(&out);
}

static void refused_since(struct bytes text, const char *cause)
{
    struct buf out = { 0 };
    const char *why = "";

    OK(!json_to_msgpack(text, &out, &why));
    OK(strstr(why, cause) != NULL);
    buf_fini(&out);
}

static void what_an_editor_made_of_a_file_is_named(void)
{
    refused_since(BYTES_LIT("\xff\xfe{\0}\0"), "UTF-16");
    refused_since(BYTES_LIT("\xfe\xff\0{\0}"), "UTF-16");
    refused_since(BYTES_LIT("{\0}\0"), "UTF-16");
    refused_since(BYTES_LIT("{\"a\":\"caf\xe9\"}"), "not UTF-8");
    refused_since(BYTES_LIT(" \r\n"), "is empty");
}

static void bytes_that_are_no_text_are_printed_as_base64(void)
{
    static const char raw[] = { (char) 0xff, 0, 1, 2 };
    msgpack_object bin = { .type = MSGPACK_OBJECT_BIN };
    struct buf out = { 0 };

    bin.via.bin.ptr = raw;
    bin.via.bin.size = sizeof raw;
    json_from_msgpack(&out, &bin);
    buf_put_u8(&out, 0);
    STR((const char *) out.ptr, "{\"base64\":\"/wABAg==\"}");
    buf_clear(&out);
    bin.via.bin.ptr = "text";
    json_from_msgpack(&out, &bin);
    buf_put_u8(&out, 0);
    STR((const char *) out.ptr, "\"text\"");
    buf_fini(&out);
}

static void broken_texts_always_get_a_verdict(void)
{
    static const char good[] = "{\"a\":[1,-2.5e3,\"x\\u00e9\\ud83d\\ude00\",{\"b\":null}],"
                               "\"c\":{\"d\":[true,false]}}";
    struct buf out = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(20260301));
    for (int i = 0; i < 20000; i++) {
        char text[sizeof good];
        const char *why = NULL;
        const size_t len = rng_below(&rng, sizeof good);

        memcpy(text, good, sizeof good);
        for (uint64_t k = rng_below(&rng, 4); k > 0; k--) {
            text[rng_below(&rng, sizeof good)] = (char) rng_below(&rng, 256);
        }
        buf_clear(&out);
        if (!json_to_msgpack(bytes_of(text, len), &out, &why) && why == NULL) {
            OK(why != NULL);
        }
    }
    OK(out.cap > 0);
    buf_fini(&out);
}

/* A datagram socket returns one piece for each read, so every token is split somewhere. */
static bool parse_in_pieces(struct bytes text, struct rng *rng, struct buf *out)
{
    const char *why;
    int ends[2];

    IS(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends), 0);
    for (size_t at = 0, len; at < text.len; at += len) {
        len = 1 + rng_below(rng, text.len - at < 4 ? text.len - at : 4);
        if (write(ends[1], text.ptr + at, len) != (ssize_t) len) OK(false);
    }
    close(ends[1]);
    struct os_input in = { .file = fdopen(ends[0], "r"), .bytes_max = text.len };
    const bool good = json_stream_to_msgpack(&in, out, &why);

    fclose(in.file);
    return good;
}

static void a_stream_is_parsed_like_the_whole_text(void)
{
    static const char good[] =
        "\xef\xbb\xbf{\"a\": [1,-2.5e3,\"\xc3\xa9\\ud83d\\ude00\"],\n"
        "\"c\":{\"d\":[true,false,null]}} ";
    struct buf whole = { 0 }, pieces = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(20260302));
    for (int i = 0; i < 2000; i++) {
        char text[sizeof good];
        const struct bytes all = bytes_of(text, sizeof good - 1);
        const char *why;

        memcpy(text, good, sizeof good);
        if (i % 2 == 1) text[rng_below(&rng, all.len)] = (char) rng_below(&rng, 256);
        buf_clear(&whole);
        buf_clear(&pieces);
        const bool valid = json_to_msgpack(all, &whole, &why);

        OK(valid || i % 2 == 1);
        IS(parse_in_pieces(all, &rng, &pieces), valid);
        OK(bytes_equal(buf_bytes(&whole), buf_bytes(&pieces)));
    }
    buf_fini(&whole);
    buf_fini(&pieces);
}

static void what_people_write_in_place_of_json_is_named(void)
{
    refused_since(BYTES_LIT("{\n  \"a\": 1,\n}"), "(line 3): remove the trailing comma");
    refused_since(BYTES_LIT("// note\n1"), "JSON does not allow comments");
    refused_since(BYTES_LIT("```json\n1\n```"), "code fence");
    refused_since(BYTES_LIT("{'a': 1}"), "need double quotes");
    refused_since(BYTES_LIT("[NaN]"), "does not allow NaN");
}

int main(void)
{
    TEST(values_of_every_kind_come_back);
    TEST(integers_keep_all_64_bits);
    TEST(floats_stay_floats);
    TEST(escapes_become_characters);
    TEST(what_is_almost_json_is_refused);
    TEST(a_key_that_comes_twice_is_refused);
    TEST(depth_is_bounded);
    TEST(a_refusal_appends_nothing);
    TEST(what_an_editor_made_of_a_file_is_named);
    TEST(bytes_that_are_no_text_are_printed_as_base64);
    TEST(broken_texts_always_get_a_verdict);
    TEST(a_stream_is_parsed_like_the_whole_text);
    TEST(what_people_write_in_place_of_json_is_named);
    return tap_done();
}
