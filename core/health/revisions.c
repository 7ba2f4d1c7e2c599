#include "core/health/revisions.h"

#include "core/base/text.h"

uint64_t revisions_newest(struct bytes list, struct bytes host)
{
    uint64_t newest = 0;

    while (list.len > 0) {
        struct bytes word = bytes_cut(&list, ' ');
        const struct bytes name = bytes_cut(&word, '=');
        uint64_t number = 0;

        for (size_t i = 0; i < word.len; i++) number = 10 * number + (word.ptr[i] & 15u);
        if (number > newest && (host.len == 0 || bytes_equal(name, host))) newest = number;
    }
    return newest;
}

bool revision_is_outdated(struct bytes own, struct bytes list)
{
    struct bytes rest = own;
    const struct bytes host = bytes_cut(&rest, '=');

    return host.len > 0 && revisions_newest(own, host) < revisions_newest(list, host);
}
