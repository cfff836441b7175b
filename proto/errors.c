#include "proto/errors.h"

#include "common/array.h"
#include "gen/kmsg.h"

#include <stddef.h>

#define CODE_MIN (-1)

struct error_text {
    const char *name, *message;
    bool is_retriable;
};

static const struct error_text texts[] = {
#define KAFKA_ERROR(name, code, retriable, message) [(code)-CODE_MIN] = {#name, message, retriable},
#include "proto/errors.def"
#undef KAFKA_ERROR
};
#define TEXT_COUNT ((int)ARRAY_COUNT(texts))

/* Kafka's codes have no gaps. This checks that no line is missing in errors.def. */
enum {
#define KAFKA_ERROR(name, code, retriable, message) LINE_OF_##name,
#include "proto/errors.def"
#undef KAFKA_ERROR
    LINE_COUNT
};
_Static_assert(ARRAY_COUNT(texts) == LINE_COUNT, "error codes without gaps or doubles");

static const struct error_text *error_text_of(enum kafka_error code)
{
    static const struct error_text unknown = {"UNKNOWN_ERROR_CODE", "An error code that this version does not know.", false};
    int index = code - CODE_MIN;
    return index >= 0 && index < TEXT_COUNT ? &texts[index] : &unknown;
}

const char *kafka_error_name(enum kafka_error code) { return error_text_of(code)->name; }
const char *kafka_error_message(enum kafka_error code) { return error_text_of(code)->message; }
bool kafka_error_is_retriable(enum kafka_error code) { return error_text_of(code)->is_retriable; }

/* ---- errors that older versions do not know ---------------------------------------------------------------------- */

#define API_ANY (-1)
#define NEVER   INT16_MAX

static const struct {
    int16_t code, api_key, version_first, older;
} younger[] = {
#define ERROR_SINCE(error, api, version_first, older) {KAFKA_##error, API_##api, version_first, KAFKA_##older},
#include "proto/error_versions.def"
#undef ERROR_SINCE
};

enum kafka_error kafka_error_for(int16_t api_key, int16_t api_version, enum kafka_error code)
{
    for (size_t i = 0; i < ARRAY_COUNT(younger); i++) {
        if (younger[i].code != code || (younger[i].api_key != api_key && younger[i].api_key != API_ANY)) continue;
        if (api_version < younger[i].version_first) return younger[i].older;
        break; /* the line of an API comes before the one for all others, and decides */
    }
    return code;
}
