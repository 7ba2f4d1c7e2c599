#include "core/client/protocol/guard_lines.h"

#include <inttypes.h>
#include <stdio.h>

static void begin_entry(struct guard_entries *list, uint32_t parts, struct bytes path,
                        uint64_t token)
{
    pack_array(&list->packed, parts);
    pack_str(&list->packed, path);
    pack_uint(&list->packed, token);
    list->count++;
}

void guard_entries_add(struct guard_entries *list, struct bytes path, uint64_t token)
{
    begin_entry(list, 2, path, token);
}

bool guard_entries_add_lines(struct guard_entries *list, const char *lines)
{
    for (const char *line = lines == NULL ? "" : lines; *line != '\0';) {
        const char *end = strchrnul(line, '\n');
        char cluster[17];
        uint64_t token;
        int start = 0;

        if (sscanf(line, "%16[0-9a-f]%*[ ]%19" SCNu64 " %n", cluster, &token, &start) !=
                2 ||
            line + start >= end || line[start] != '/') {
            return false;
        }
        begin_entry(list, 3, bytes_of(line + start, (size_t) (end - line - start)), token);
        pack_cstr(&list->packed, cluster);
        line = *end == '\0' ? end : end + 1;
    }
    return true;
}

uint32_t guard_entries_take(struct guard_entries *list, const char *option,
                            struct buf *options)
{
    if (list->count == 0) return 0;
    pack_cstr(options, option);
    pack_array(options, list->count);
    buf_put_bytes_raw(options, buf_bytes(&list->packed));
    buf_fini(&list->packed);
    *list = (struct guard_entries){ 0 };
    return 1;
}
