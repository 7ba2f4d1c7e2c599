/* api_list.h -- one page of a list in a response of /api/....
 *
 * Invariant A1: a response without the field "next" or "truncated" has the list's last row. Pass
 * "next" as ?after=... to get the following page, which may be empty.
 *
 * ?filter=TEXT keeps the rows in which a string contains TEXT, ignoring ASCII case. It searches
 * the encoded row, so it cannot reveal what the row hides from the user. */
#ifndef CORE_SERVER_ADMIN_API_LIST_H
#define CORE_SERVER_ADMIN_API_LIST_H

#include "core/server/admin/api.h"

enum {
    API_LIST_ROWS_MAX = 200,
    API_LIST_EXAMINED_MAX = 2000,    /* rows that a filter may reject for one page */
    API_LIST_BYTES_MAX = 1024 << 10, /* of all examined rows, because paths can be long */
};

struct api_list {
    const struct api_request *q;
    struct buf *out;
    struct buf after;  /* the cursor from the request; empty for the first page */
    struct buf filter; /* encoded as a JSON string */
    size_t row_at, sessions_at, bytes;
    uint32_t rows, examined;
    uint64_t skipped; /* by api_list_skips() */
};

void api_list_begin(struct api_list *l, const struct api_request *q, struct buf *out,
                    const char *name);
bool api_list_is_full(const struct api_list *l);
/* Write a row's fields to l->out between these two calls. */
void api_list_row_begin(struct api_list *l);
void api_list_row_end(struct api_list *l);
/* `next` is the cursor of the following page, or empty if the list is complete. */
void api_list_end(struct api_list *l, struct bytes next);

/* For a list without keys, whose cursor is a position. Call api_list_skips() for each of the
 * list's items in order, and write a row unless it returns true. */
uint64_t api_list_position(const struct api_list *l); /* of the page's first item */
bool api_list_skips(struct api_list *l);
void api_list_end_of(struct api_list *l, uint64_t total);

#endif
