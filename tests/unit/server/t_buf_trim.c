/* t_buf_trim.c -- a connection's buffer keeps little more than the limits count. */
#include "core/server/clients/buf_trim.h"
#include "tests/lib/tap.h"

static void a_trimmed_buffer_keeps_its_bytes_in_at_most_twice_their_size(void)
{
    static uint8_t bytes[128 << 10];

    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t) (i * 7);
    for (size_t left = BUF_TRIM_INPUT_BYTES; left < sizeof bytes; left += 1000) {
        struct buf b = { 0 };

        buf_put(&b, bytes, sizeof bytes);
        buf_drop(&b, sizeof bytes - left);
        buf_trim(&b, BUF_TRIM_INPUT_BYTES);
        OK(b.cap <= 2 * left);
        OK(bytes_equal(buf_bytes(&b), bytes_of(bytes + sizeof bytes - left, left)));
        buf_fini(&b);
    }
}

int main(void)
{
    TEST(a_trimmed_buffer_keeps_its_bytes_in_at_most_twice_their_size);
    return tap_done();
}
