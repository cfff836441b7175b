#!/usr/bin/env bash
# broker/registry/formats gives the verdicts and the values of Apache Avro for Java, of Google's protobuf and of Python's jsonschema, on
# generated and mutated records. VALUE_SCHEMAS=N sets the number of schemas of each format.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=$here/../../../build/compat/schemas
export PYTHONDONTWRITEBYTECODE=1
# shellcheck source=tests/compat/java/fetch.sh
. "$here/../java/fetch.sh"

if ! missing=$(needs python3 java javac mvn && fetch "$here" "$build"); then
  echo "1..0 # SKIP values: $missing"
  exit 0
fi
if ! cmp -s "$here/requirements.txt" "$build/venv/installed"; then
  if ! python3 -m venv --clear "$build/venv" || ! "$build/venv/bin/pip" install -q -r "$here/requirements.txt"; then
    echo "1..0 # SKIP values: the packages of requirements.txt cannot be installed"
    exit 0
  fi
  cp "$here/requirements.txt" "$build/venv/installed"
fi
javac -proc:none -d "$build/classes" -cp "$build/libs/*" "$here/AvroValues.java" || exit 1
export AVRO_CLASS_PATH="$build/classes:$build/libs/*" OURS=$here/../../../build/release/schema-answers
status=0
for format in ${VALUE_FORMATS:-avro protobuf json}; do
  "$build/venv/bin/python" "$here/${format}_values.py" "${VALUE_SCHEMAS:-1000}" 2> >(grep -v "warning: Import" >&2) || status=1
done
exit "$status"
