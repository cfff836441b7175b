#!/usr/bin/env bash
# TLS on a real node: stores, versions, certificates of clients, reloading, floods, HTTPS.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
run_python_test
