/* seeded.c -- runs the request fuzzer on random inputs, in any build and without libFuzzer.
 *
 *     tidelock-fuzz-requests FIRST_SEED COUNT
 *
 * Each seed is printed before its input runs, so the last line names the one that has failed. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/rng.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void run_seed(uint64_t seed)
{
    uint8_t input[2048];
    struct rng rng;

    printf("seed %" PRIu64 "\n", seed);
    fflush(stdout);
    rng_init(&rng, seed);
    for (size_t i = 0; i < sizeof input; i++) input[i] = (uint8_t) (rng_next(&rng) >> 32);
    LLVMFuzzerTestOneInput(input, sizeof input);
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: %s FIRST_SEED COUNT\n", argv[0]);
        return 2;
    }
    const uint64_t first = strtoull(argv[1], NULL, 10), count = strtoull(argv[2], NULL, 10);

    LLVMFuzzerInitialize(&argc, &argv);
    for (uint64_t i = 0; i < count; i++) run_seed(first + i);
    return 0;
}
