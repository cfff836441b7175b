#!/usr/bin/env bash
# Runs the long set for `make nightly`, in three lanes. Each argument is a list of make targets, which run one after the other.
#
#   tests/nightly.sh FIRST CLUSTERS CLIENTS COMPUTING
#
# CLUSTERS and CLIENTS wait most of the time. They run side by side after FIRST, with which both share folders. COMPUTING runs from the
# start, on the CPU time that the others leave. A failed target stops nothing; the exit status is then 1.
set -uo pipefail
out=build/nightly

run_lane() { # NICENESS TARGET...
  local target began verdict status=0
  for target in "${@:2}"; do
    began=$SECONDS verdict=ok
    nice -n "$1" "${MAKE:-make}" --no-print-directory "$target" >"$out/$target.log" 2>&1 </dev/null 9>&- || verdict=FAILED status=1
    printf '%-7s %-18s %5d s  %s\n' "$verdict" "$target" $((SECONDS - began)) "$(grep -aE '^[0-9]+ passed, ' "$out/$target.log" | tail -n 1)"
  done
  return "$status"
}

rm -rf "$out" && mkdir -p "$out"
echo "nightly: what each target prints is in $out"
# Pipelines, not background jobs: those would ignore ^C, and hand that down to the programs under test.
exec 9>&1
run_lane 10 $4 >&9 | {
  run_lane 0 $1
  first=$?
  run_lane 0 $2 >&9 | run_lane 0 $3 && ((first == 0))
}
status=$?
echo "nightly: $( ((status == 0)) && echo passed || echo FAILED) after $((SECONDS / 60)) minutes"
exit "$status"
