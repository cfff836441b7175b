#!/usr/bin/env bash
# broker/registry/formats gives the answers of the reference implementations, on generated schemas: of Apache Avro and of protoc, and of the classes
# of Confluent's registry if SCHEMA_REGISTRY names a checkout of it. Maven Central does not have those.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../../..
build=$root/build/compat/schemas
ours=$root/build/release/schema-answers
pairs=${SCHEMA_PAIRS:-5000}
export PYTHONDONTWRITEBYTECODE=1
. "$here/../java/fetch.sh"

if ! missing=$(needs python3 java javac mvn && fetch "$here" "$build"); then
  echo "1..0 # SKIP schemas: $missing"
  exit 0
fi
status=0
answers=(java -Dslf4j.internal.verbosity=ERROR -cp "$build/classes:$build/libs/*:${SCHEMA_REGISTRY:-}/json-schema-provider/src/main/resources")
registry=()

javac -proc:none -d "$build/classes" -cp "$build/libs/*" "$here/Answers.java" || exit 1
"$here/beside.py" AVRO "$pairs" "$ours" "${answers[@]}" Answers || status=1

if [[ -n ${SCHEMA_REGISTRY:-} ]]; then
  sources=$(printf '%s:' "$SCHEMA_REGISTRY"/{client,{protobuf,json-schema}-provider,{avro,protobuf,schema}-types}/src/main/java)
  javac -nowarn -proc:none -d "$build/classes" -cp "$build/libs/*" -sourcepath "$sources" "$here"/*.java || exit 1
  registry=("${answers[@]}" RegistryAnswers)
  for type in AVRO PROTOBUF JSON; do "$here/beside.py" "$type" $((pairs / 2)) "$ours" "${registry[@]}" || status=1; done
  LENIENT=1 "$here/beside.py" JSON $((pairs / 2)) "$ours" "${registry[@]}" || status=1
else
  echo "ok - schemas beside Confluent's registry # SKIP SCHEMA_REGISTRY names no checkout"
fi

if command -v protoc >/dev/null && [[ -e /usr/include/google/protobuf/descriptor.proto ]]; then
  "$here/protoc.py" $((pairs / 5)) "$ours" "${registry[@]}" || status=1
else
  echo "ok - schemas beside protoc # SKIP protobuf-compiler and libprotobuf-dev are not installed"
fi
exit "$status"
