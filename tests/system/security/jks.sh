#!/usr/bin/env bash
# JKS and PKCS12 files from Java. With --kafka the same config also runs on Apache Kafka, and lets the same clients in.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
. "$root/tests/compat/kafka-env.sh"
command -v keytool >/dev/null || skip_all "keytool is not installed"
reason=${1:+$(kafka_missing)}
[[ -z $reason ]] || skip_all "$reason"
run_python_test ${1:+"$root/tests/compat/kafka-node.sh"}
