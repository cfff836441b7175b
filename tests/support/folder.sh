#!/usr/bin/env bash
# Builds and runs the tests of some folders, as tests/folders.txt lists them.
#
#   folder.sh [PATH...]    folders of code, files in them, or tests; without any, the files that differ from the last commit
#   folder.sh --verify     TAP: each folder of code has tests, and each pattern names some
set -euo pipefail
cd "$(dirname "$0")/.."

patterns_of() { awk -v folder="$1" '$1 == folder { for (i = 2; i <= NF; i++) print "tests/" $i }' tests/folders.txt; }
expand() { eval "printf '%s\n' $1"; } # braces and stars

is_script() { [[ " ${SCRIPTS-} ${ASAN_SCRIPTS-} " == *" $1 "* ]]; } # of `make check`, which passes its lists

tests_of() { # PATH
  local path=${1%/} pattern
  if [[ $path == tests/*/@(test_*.c|fuzz_*.c|*_sim.c|*.transcript) ]] || is_script "$path"; then
    echo "$path"
  elif is_script "${path%.py}.sh"; then
    echo "${path%.py}.sh"
  else
    [[ -d $path ]] || path=$(dirname "$path")
    while read -r pattern; do expand "$pattern"; done < <(patterns_of "$path")
  fi
}

verify() {
  local folder test wrong
  while read -r folder; do
    wrong=
    [[ -n $(patterns_of "$folder") ]] || wrong=" no line"
    while read -r test; do [[ -e $test ]] || wrong+=" no $test"; done < <(tests_of "$folder")
    echo "${wrong:+not }ok - tests/folders.txt has the tests of $folder${wrong:+:$wrong}"
  done < <({ find common proto controller broker -name '*.c' -printf '%h\n' && awk '/^[a-z]/ { print $1 }' tests/folders.txt; } | sort -u)
}

if [[ ${1-} == --verify ]]; then
  verify
  exit
fi
paths=("$@") programs=() asan=() release=()
(($#)) || mapfile -t paths < <(git diff --name-only --diff-filter=d HEAD && git ls-files --others --exclude-standard)
for path in "${paths[@]}"; do
  [[ -e $path ]] || { echo "There is no $path. Name a folder of tests/folders.txt, as in: make test DIR=broker/storage/log" >&2; exit 2; }
  [[ -n $(tests_of "${path#./}") ]] || echo "Not tested here: $path has no line in tests/folders.txt. make check runs all tests." >&2
done
while read -r test; do
  case $test in
    tests/integration/test_verdict.c) asan+=(build/asan/test_verdict) && programs+=(build/asan/test_verdict) ;;
    tests/sim/main.c) release+=(build/release/sim) && programs+=("build/release/sim --runs 60") ;;
    *.c)
      if [[ $test == *_sim.c && $test != */test_* || "${SLOW_PROGRAMS-} " == *"/${test%.c} "* ]]; then
        release+=("build/release/${test%.c}") && programs+=("build/release/${test%.c}")
      else
        asan+=("build/asan/${test%.c}") && programs+=("build/asan/${test%.c}")
      fi
      ;;
    *.transcript) release+=(release-build) && programs+=("tests/compat/tutorial/run.py ${test##*/}") ;;
    *) release+=(release-build) && programs+=("$test") ;;
  esac
  # These run the node with sanitizers if there is one, so it must not be stale.
  [[ " ${ASAN_SCRIPTS-} " != *" $test "* ]] || asan+=(asan-servers)
done < <(for path in "${paths[@]}"; do tests_of "${path#./}"; done | sort -u)
if ((${#programs[@]} == 0)); then
  echo "There is nothing to run. Name a folder of tests/folders.txt, as in: make test DIR=broker/storage/log" >&2
  exit 2
fi
((${#asan[@]} == 0)) || make --no-print-directory -j"$(nproc)" MODE=asan "${asan[@]}"
((${#release[@]} == 0)) || make --no-print-directory -j"$(nproc)" MODE=release "${release[@]}"
STORE_TOOLS=build/asan exec tests/run.py "${programs[@]}"
