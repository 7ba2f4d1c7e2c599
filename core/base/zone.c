#include "core/base/zone.h"

bool zone_is_valid(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.ptr[i], lower = c | 0x20;
        const bool is_alphanumeric =
            (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9');

        if (!is_alphanumeric && c != '.' && c != '-' && c != '_') return false;
    }
    return name.len <= ZONE_BYTES_MAX;
}
