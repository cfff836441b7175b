#!/usr/bin/env bash
# Runs one libFuzzer harness that `make fuzz` has built, from its committed corpus. The canary's planted fault must be found instead.
# computes
#
#   fuzz.sh SECONDS NAME
set -uo pipefail
seconds=$1 name=$2
programs=build/fuzz/tests/fuzz corpora=build/fuzz/corpus
log=$corpora/$name.log
mkdir -p "$corpora/$name"
# With many small allocations, the default quarantine of freed memory alone passes the limit of the RSS.
# Timers and operations often live on a stack, and a use after their function has returned is found only on request.
export ASAN_OPTIONS=quarantine_size_mb=64:detect_stack_use_after_return=1:${ASAN_OPTIONS:-}

if [[ $name == canary ]]; then
  rm -f "$corpora"/canary-crash-*
  "$programs/canary" -max_total_time="$seconds" -use_value_profile=1 -artifact_prefix="$corpora/canary-" >"$log" 2>&1
  compgen -G "$corpora/canary-crash-*" >/dev/null && echo "ok - fuzz: the canary's fault was found" && exit
  echo "not ok - fuzz: the canary's fault was not found within $seconds s, so fuzzing proves nothing here"
elif "$programs/fuzz_$name" -rss_limit_mb=512 -malloc_limit_mb=64 -timeout=5 -max_total_time="$seconds" -print_final_stats=1 \
  -artifact_prefix="$corpora/$name-" "$corpora/$name" "tests/fuzz/corpus/$name" >"$log" 2>&1; then
  echo "ok - fuzz: $name, $(sed -n 's/^stat::number_of_executed_units: *//p' "$log") inputs in $seconds s"
  exit
else
  echo "not ok - fuzz: $name"
fi
tail -n 40 "$log"
exit 1
