#!/usr/bin/env bash
# The REST tests of Confluent's registry, through its Java client, each on a new node. confluent/differences.txt has those that must fail.
# SCHEMA_REGISTRY names a checkout (tests/compat/schemas/checkout.sh); ONLY is an expression that chooses tests.
folder=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/support/lib.sh
. "$folder/../../support/lib.sh"
# shellcheck source=tests/compat/schemas/checkout.sh
. "$folder/../../compat/schemas/checkout.sh" registry-tests

missing=$(needs_checkout) || skip_all "$missing"

# The tests take their error codes from classes that extend those of Confluent's rest-utils, which is another repository.
stand_ins=$schemas_build/rest-utils
mkdir -p "$stand_ins"
while read -r name parent status; do
  echo "package io.confluent.rest.exceptions; public class $name extends $parent {
    public static final int DEFAULT_ERROR_CODE = $status; public $name(Object... unused) {} }" >"$stand_ins/$name.java"
done <<LIST
RestException RuntimeException 500
RestNotFoundException RestException 404
RestConstraintViolationException RestException 422
RestServerErrorException RestException 500
LIST
generate_avro_classes "$SCHEMA_REGISTRY"/core/src/test/avro/{subrecord.avsc,record.avsc} || exit 1
compile_with_checkout "$folder"/confluent/*.java "$stand_ins"/*.java || exit 1
CLASSPATH=$checkout_classes TEST_WORK=$work python3 "$folder/confluent.py"
