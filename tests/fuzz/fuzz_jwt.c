/* JSON Web Tokens: the input is a set of keys, a line break and a token. A token that is accepted has a subject and has not expired, and
 * is not accepted with another signature. */
#include "common/assert.h"
#include "common/str.h"
#include "proto/auth/jwt.h"
#include "tests/fuzz/fuzz.h"

#define NOW_MS 1700000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice token = slice_make(data, size), keys;
    const char *wrong = NULL;
    if (!str_split(&token, '\n', &keys) || token.n < 8) return 0;
    struct jwt_rules rules = {jwt_keys_create(keys, &wrong), "https://issuer.example", "kafka", "aud", "sub", 0};
    ASSERT(rules.keys || wrong);
    if (!rules.keys) return 0;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct jwt_verdict verdict = jwt_verify(&rules, token, NOW_MS, &arena);
    if (!verdict.wrong) {
        uint8_t *changed = arena_alloc(&arena, token.n);
        ASSERT(verdict.subject.n > 0 && verdict.expiry_ms >= NOW_MS);
        memcpy(changed, token.p, token.n);
        changed[token.n - 8] = changed[token.n - 8] == 'A' ? 'B' : 'A';
        ASSERT(jwt_verify(&rules, slice_make(changed, token.n), NOW_MS, &arena).wrong != NULL);
    }
    arena_deinit(&arena);
    jwt_keys_destroy(rules.keys);
    return 0;
}
