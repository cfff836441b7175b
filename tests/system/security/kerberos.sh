#!/usr/bin/env bash
# Kerberos against MIT's KDC, for clients, tools and nodes. With --kafka the same config also runs on Apache Kafka, and Java and franz-go log in.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
. "$root/tests/support/kdc.sh"
. "$root/tests/compat/kafka-env.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
require_features localhost
use_kdc
if [[ ${1-} == --kafka ]]; then
  reason=$(kafka_missing)
  [[ -z $reason ]] || skip_all "$reason"
  check "Kafka makes the same names" kafka_java "$test_folder/KerberosNames.java" "$root/tests/unit/proto/auth/kerberos_rules.txt"
  if (cd "$test_folder/kerberos-go" && go mod download) 2>/dev/null; then
    must "franz-go's client builds" go -C "$test_folder/kerberos-go" build -o "$work/franz-go" .
  else
    skip franz-go "go is not installed, or cannot fetch the modules"
  fi
  run_python_test "$root/tests/compat"
else
  run_python_test
fi
