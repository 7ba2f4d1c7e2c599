#include "tests/fuzz/requests/choices.h"

#include "core/base/hash.h"

static struct reader left;
static struct rng overflow;

void choices_begin(const uint8_t step[STEP_BYTES])
{
    left = reader_of(bytes_of(step, STEP_BYTES));
    rng_init(&overflow, hash_bytes(bytes_of(step, STEP_BYTES), 0));
}

struct choices choices_mark(void)
{
    return (struct choices){ left, overflow };
}

void choices_rewind(struct choices mark)
{
    left = mark.left;
    overflow = mark.overflow;
}

static uint8_t next_byte(void)
{
    return reader_left(&left) > 0 ? read_u8(&left) : (uint8_t) rng_next(&overflow);
}

uint32_t choose(size_t count)
{
    uint64_t drawn = next_byte();

    for (size_t reach = 256; reach < count; reach *= 256) drawn = drawn << 8 | next_byte();
    return (uint32_t) (drawn % count);
}

bool one_in(uint32_t count)
{
    return choose(count) == count - 1;
}
