/* What must hold for any text in any format of broker/registry/formats. An input is a schema, a second one and a reference named "ref",
 * with a form feed between them. */
#ifndef SKIFF_TESTS_FUZZ_SCHEMA_RULES_H
#define SKIFF_TESTS_FUZZ_SCHEMA_RULES_H

#include "broker/registry/formats/schema.h"

void schema_rules_check(enum schema_type type, struct slice input);

#endif
