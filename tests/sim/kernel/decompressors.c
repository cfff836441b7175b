/* zlib, lz4 and zstd allocate past memory.c, so the contexts in a killed node's decompressors would look like leaks. */
#include "proto/records/decompression.h"
#include "tests/sim/kernel/sim_internal.h"

struct decompressor *__real_decompressor_create(void);
struct decompressor *__wrap_decompressor_create(void);

static void destroy_decompressor(void *decompressor) { decompressor_destroy(decompressor); }

struct decompressor *__wrap_decompressor_create(void)
{
    struct decompressor *decompressor = __real_decompressor_create();
    sim_memory_set_destructor(decompressor, destroy_decompressor);
    return decompressor;
}
