/* What must hold for any value of any schema in broker/registry/formats. An input is a schema, a form feed, and bytes that are taken both
 * for the data of a record and for JSON. */
#ifndef SKIFF_TESTS_FUZZ_VALUE_RULES_H
#define SKIFF_TESTS_FUZZ_VALUE_RULES_H

#include "broker/registry/formats/schema.h"

void value_rules_check(enum schema_type type, struct slice input);

#endif
