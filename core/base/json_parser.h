/* json_parser.h -- the JSON (RFC 8259) parser of the command line and of recipes.
 *
 * The caller pulls one value at a time, and limits the depth of its own recursion. The parser
 * owns no memory, so a Lua error may unwind through the caller at any point. It does not
 * check that strings are UTF-8, and it leaves the conversion of numbers to the caller.
 *
 * After an error, `why` keeps the first cause, `at` its position, and every call fails. */
#ifndef CORE_BASE_JSON_PARSER_H
#define CORE_BASE_JSON_PARSER_H

#include "core/base/bytes.h"

enum json_kind {
    JSON_INVALID,
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_INTEGER, /* a number without a fraction or an exponent */
    JSON_FLOAT,
    JSON_STRING,
    JSON_ARRAY,  /* continue with json_parse_element() */
    JSON_OBJECT, /* continue with json_parse_member() */
};

struct json_parser {
    const uint8_t *at, *end; /* the unread input */
    const uint8_t *token;    /* where the current token begins */
    /* Optional. Extends the input, keeping the bytes from `token` on, and updates the three
     * pointers. Returns false at the end of the input. */
    bool (*read_more)(struct json_parser *p);
    struct buf *scratch; /* borrowed */
    struct bytes text; /* of the latest string, key or number; valid until the next call */
    const char *why;   /* static */
};

enum json_kind json_parse_value(struct json_parser *p);
/* Whether another element follows the `count` that were read. False after an error too. */
bool json_parse_element(struct json_parser *p, size_t count);
/* The same for an object. If a member follows, `text` is its key. */
bool json_parse_member(struct json_parser *p, size_t count);
/* Whether the input was valid and only white space remains. */
bool json_parse_end(struct json_parser *p);

/* Skips white space. Returns the next byte without consuming it, or -1 at the end. */
int json_parse_peek(struct json_parser *p);
/* Records an error that the caller has found. Returns false. */
bool json_parse_fail(struct json_parser *p, const char *why);

#endif
