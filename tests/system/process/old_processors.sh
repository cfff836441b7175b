#!/usr/bin/env bash
# A node on the processors that hypervisors present by default: it warns only if there is no CRC instruction.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own log"
[[ $(uname -m) == x86_64 ]] || skip_all "these are models of x86-64"
command -v qemu-x86_64 >/dev/null || skip_all "qemu-x86_64 is not installed"

run_on() { # MODEL: each run reads the checksums that the one before has written
  rm -f "$work/log" # the wait below can begin before the shell has emptied the output of an earlier start
  qemu-x86_64 -cpu "$1" "$skiff" server --config "$work/cluster/0/server.properties" >"$work/log" 2>&1 &
  local pid=$!
  background+=("$pid")
  must "a node starts on $1" await 60 shows 'broker 0 on' cat "$work/log"
  kill -KILL "$pid" # under qemu 7.2 a node does not survive a signal that it handles
  wait "$pid" 2>/dev/null
}

start_cluster 1
must "a node on this processor stops" cluster stop
run_on qemu64
check "it warns without SSE4.2" shows 'WARN .*no CRC-32C instruction' cat "$work/log"
run_on qemu64,+popcnt,+sse4.1,+sse4.2,+ssse3
check "SSE4.2 is enough without PCLMULQDQ" lacks 'CRC-32C' cat "$work/log"
