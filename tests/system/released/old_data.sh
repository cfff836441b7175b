#!/usr/bin/env bash
# What a released version stored opens, whole: the same offsets, times, keys, values, headers and committed offsets, and the cluster
# takes new records. make_data.sh makes such data.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the data is Skiff's"
command -v kcat >/dev/null || skip_all "kcat is not installed"

open_data() { # NAME
  local node end data=$golden/$1.tar.gz expected=$golden/$1.txt
  must "$1: a cluster is configured" cluster configure --nodes 3 --port 0 --set log.retention.ms=-1 --set offsets.retention.minutes=2147483647
  bootstrap=$(cluster bootstrap)
  must "$1: its data is unpacked" tar -C "$work/cluster" -xzf "$data"
  for node in 0 1 2; do must "$1: node $node starts on it" cluster restart "$node"; done
  must "$1: clients can produce" await 60 "$probe" ready 3 ${bootstrap//,/ }
  check "$1: it runs at skiff.version 9" shows '^skiff.version +9 ' "$tools/skiff" features describe -b "$bootstrap"
  check "$1: clients see what they saw then" diff "$expected" <(print_contents "$bootstrap")
  # Leaderships move while the nodes join, and a plain producer may then write its record twice.
  check "$1: it takes new records" eval "echo new | kcat -b $bootstrap -P -t trimmed -p 0 -X enable.idempotence=true"
  end=$(awk -F'[ -]' '$1 == "trimmed" { print $4 + 1 }' "$expected")
  check "$1: behind the old ones" test "$(kcat -q -b "$bootstrap" -C -t trimmed -p 0 -o -1 -c 1 -f %s:%o)" = "new:$end"
  must "$1: the cluster is removed" cluster clean
}

for data in "$golden"/*.tar.gz; do open_data "$(basename "$data" .tar.gz)"; done
