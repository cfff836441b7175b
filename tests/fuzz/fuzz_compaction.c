/* Each pair of bytes is a step on a compacted log: an append, a cleaning, a crash, a truncation ... The log must fit its full history. */
#include "tests/fuzz/fuzz.h"
#include "tests/node/fixture/keyed.h"

#define INPUT_BYTES_MAX 600

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct keyed *keyed = keyed_create(1);
    for (size_t at = 0; at + 2 <= size && at < INPUT_BYTES_MAX; at += 2) keyed_step(keyed, data[at], data[at + 1]);
    (void)keyed_check(keyed);
    (void)keyed_end_cleaning(keyed);
    (void)keyed_check(keyed);
    keyed_destroy(keyed);
    return 0;
}
