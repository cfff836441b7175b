/* PEM: any text gives whole blocks, and not much more than it has. */
#include "common/assert.h"
#include "common/crypto/pem.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct writer out;
    writer_init(&out, 64);
    size_t count = pem_normalize(slice_make(data, size), &out);
    ASSERT((count == 0) == (writer_size(&out) == 0) && writer_size(&out) <= 8 * size + 64);
    struct slice text = writer_slice(&out);
    ASSERT(count == 0 || (text.n > 11 && memcmp(text.p, "-----BEGIN ", 11) == 0 && text.p[text.n - 1] == '\n'));
    writer_deinit(&out);
    return 0;
}
