/* Avro values: value_rules.h says what must hold. */
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/value_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    value_rules_check(SCHEMA_AVRO, slice_make(data, size));
    return 0;
}
