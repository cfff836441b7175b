#include "broker/cli/reader/caseless.h"

#include "common/library.h"
#include "common/mem.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define CASELESS_FUNCTIONS(F)                                                                                                              \
    F(pcre2_compile_8) F(pcre2_code_free_8) F(pcre2_match_8) F(pcre2_match_data_create_8) F(pcre2_match_data_free_8)
struct caseless_library {
    CASELESS_FUNCTIONS(LIBRARY_POINTER)
};
LIBRARY_DEFINE(static, load_caseless_library, struct caseless_library, "libpcre2-8.so.0", CASELESS_FUNCTIONS)

struct caseless {
    const struct caseless_library *lib;
    pcre2_code *code;
    pcre2_match_data *match;
};

struct caseless *caseless_create(struct slice wanted)
{
    const struct caseless_library *lib = load_caseless_library();
    const uint32_t options = PCRE2_LITERAL | PCRE2_CASELESS | PCRE2_UTF | PCRE2_MATCH_INVALID_UTF;
    pcre2_code *code = lib ? lib->pcre2_compile_8(wanted.p, wanted.n, options, &(int){0}, &(PCRE2_SIZE){0}, NULL) : NULL;
    if (!code) return NULL;
    struct caseless *caseless = mem_alloc(sizeof *caseless);
    *caseless = (struct caseless){lib, code, lib->pcre2_match_data_create_8(1, NULL)};
    return caseless;
}

void caseless_destroy(struct caseless *caseless)
{
    if (!caseless) return;
    caseless->lib->pcre2_match_data_free_8(caseless->match);
    caseless->lib->pcre2_code_free_8(caseless->code);
    mem_free(caseless);
}

bool caseless_is_in(struct caseless *caseless, struct slice text)
{
    return text.p && caseless->lib->pcre2_match_8(caseless->code, text.p, text.n, 0, 0, caseless->match, NULL) >= 0;
}
