# shellcheck shell=bash
# Sourced by tests that use classes of Confluent's registry. Maven Central does not have them, so javac builds them from the checkout of
# github.com/confluentinc/schema-registry that SCHEMA_REGISTRY names. They are tested with its commit 794611bd.
#
#   . checkout.sh NAME      builds in build/compat/NAME
schemas_home=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
schemas_build=$schemas_home/../../../build/compat/$1
# shellcheck source=tests/compat/java/fetch.sh
. "$schemas_home/../java/fetch.sh"
checkout_classes="$schemas_build/classes:$schemas_build/libs/*"

# Says what is missing, and exits with 77.
needs_checkout() {
  if [[ ! -d ${SCHEMA_REGISTRY:-/nonexistent}/client/src ]]; then
    echo "SCHEMA_REGISTRY names no checkout of Confluent's registry"
    exit 77
  fi
  needs java javac mvn
  fetch "$schemas_home" "$schemas_build"
}

compile_with_checkout() { # FILE...
  local sources
  rm -rf "$schemas_build/classes"
  mkdir "$schemas_build/classes"
  cp -r --no-preserve=mode "$SCHEMA_REGISTRY"/{json-schema-provider/src/main/resources,protobuf-types/src/main/proto}/. \
    "$schemas_build/classes"
  sources=$(printf '%s:' "$SCHEMA_REGISTRY"/{client,core,*-provider,*-types,*-serializer}/src/main/java)
  javac -J'-XX:TieredStopAtLevel=1' -nowarn -proc:none -encoding UTF-8 -d "$schemas_build/classes" -cp "$checkout_classes" \
    -sourcepath "$sources$SCHEMA_REGISTRY/core/src/test/java:$schemas_build/generated" "$@"
}

generate_avro_classes() { # SCHEMA...: each behind those that it uses
  java -XX:TieredStopAtLevel=1 -Dslf4j.internal.verbosity=ERROR -cp "$checkout_classes" "$schemas_home/AvroClasses.java" \
    "$schemas_build/generated" "$@"
}
