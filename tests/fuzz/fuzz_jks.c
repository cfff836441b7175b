/* JKS: all that a file gives lies inside it, and no key opens with a wrong password. */
#include "common/assert.h"
#include "common/crypto/crypto.h"
#include "common/crypto/jks.h"
#include "tests/fuzz/fuzz.h"

static bool is_inside(struct slice part, struct slice file)
{
    return part.n == 0 || (part.p >= file.p && part.p + part.n <= file.p + file.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice file = slice_make(data, size);
    struct jks_entry *entry = NULL;
    struct arena arena;
    if (!crypto_load()) return 0;
    arena_init(&arena, SIZE_MAX);
    bool is_parsed = jks_parse(file, &arena, &entry);
    ASSERT(!is_parsed || (jks_has_magic(file) && !jks_has_password(file, "wrong")));
    for (; is_parsed && entry; entry = entry->next) {
        for (size_t i = 0; i < entry->certificate_count; i++) ASSERT(is_inside(entry->certificates[i], file));
        ASSERT(is_inside(entry->protected_key, file) && jks_open_key(entry, "wrong\xf0", &arena).n == 0);
        ASSERT(jks_open_key(entry, "secret", &arena).n < size);
    }
    arena_deinit(&arena);
    return 0;
}
