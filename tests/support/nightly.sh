#!/usr/bin/env bash
# Runs long targets one after the other, and prints a line for each. A failed target stops nothing; the exit status is then 1.
#
#   tests/support/nightly.sh TARGET...
set -uo pipefail
out=build/nightly status=0
mkdir -p "$out"
echo "nightly: what each target prints is in $out"
for target; do
  began=$SECONDS verdict=ok
  "${MAKE:-make}" --no-print-directory "$target" >"$out/$target.log" 2>&1 </dev/null || verdict=FAILED status=1
  printf '%-7s %-16s %3d min  %s\n' "$verdict" "$target" $(((SECONDS - began + 30) / 60)) \
    "$(grep -aoE '[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$' "$out/$target.log" | tail -n 1)"
done
exit "$status"
