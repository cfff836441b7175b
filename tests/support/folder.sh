#!/usr/bin/env bash
# Builds and runs the tests of some folders. Those of broker/storage/log are in tests/unit/storage/log, tests/node/storage/log and
# tests/system/log. A folder without tests of its own, such as a core, has those of its parent.
#
#   folder.sh [PATH...]    folders of code or of tests, or files in them; without any, the files that differ from the last commit
#   folder.sh --verify     TAP: each folder of code has tests, and each folder of C tests has the path of some code
set -euo pipefail
shopt -s nullglob extglob
cd "$(dirname "$0")/../.."

# `make test` passes the lists of programs that need only the builds of `make check`.
is_script() { [[ " ${SCRIPTS-} ${ASAN_SCRIPTS-} " == *" $1"[\ \']* ]]; }
is_test() { [[ $1 == @(*/programs/main.c|*.transcript) || "${C_PROGRAMS-} ${SLOW_PROGRAMS-} " == *"/${1%.c} "* ]] || is_script "$1"; }

# Real processes take long, so they are left to `make check` where there are tests on virtual hosts.
test_folders_of() { # FOLDER
  local path=${1#broker/} found=() unit node
  unit=("tests/unit/$path"/*.c) node=("tests/node/$path"/*.c)
  ((${#unit[@]} == 0)) || found+=("tests/unit/$path")
  if ((${#node[@]})); then
    found+=("tests/node/$path")
  elif [[ $path != */core/* && -d tests/system/${path##*/} ]]; then
    found+=("tests/system/${path##*/}")
  fi
  if ((${#found[@]})); then
    printf '%s\n' "${found[@]}"
  elif [[ $path == */* ]]; then
    test_folders_of "${path%/*}"
  else
    printf '%s\n' "tests/node/$path"/*/
  fi
}

tests_of() { # PATH
  local path=${1%/} folders folder file
  if [[ -f $path ]] && is_test "$path"; then
    echo "$path"
    return
  fi
  [[ -d $path ]] || path=$(dirname "$path")
  case $path in
    docs*) folders=tests/lint ;;
    tests/sim*) folders='tests/node/sim tests/sim/programs' ;;
    tests/*) folders=$path ;;
    *) folders=$(test_folders_of "$path") ;;
  esac
  for folder in $folders; do
    for file in "${folder%/}"/*; do ! is_test "$file" || echo "$file"; done
  done
}

verify() {
  local folder path
  while read -r folder; do
    [[ -n $(test_folders_of "$folder") ]] || printf 'not '
    echo "ok - $folder has tests"
  done < <(find common proto controller broker/*/ -name '*.c' -printf '%h\n' | sort -u)
  while read -r folder; do
    path=${folder#tests/*/}
    [[ -d $path || -d broker/$path || $path == sim ]] && [[ $path != tests/* ]] || printf 'not '
    echo "ok - $folder has the path of the code that it tests"
  done < <(find tests/unit tests/node -name 'test_*.c' -printf '%h\n' | sort -u)
  # The shared programs find a test file by its name alone.
  path=$(find tests/unit tests/node -name 'test_*.c' -printf '%f\n' | sort | uniq -d | xargs)
  echo "${path:+not }ok - no two test files have the same name${path:+: $path}"
}

if [[ ${1-} == --verify ]]; then
  verify
  exit
fi
paths=("$@") programs=() asan=() release=()
(($#)) || mapfile -t paths < <(git diff --name-only --diff-filter=d HEAD && git ls-files --others --exclude-standard)
for path in "${paths[@]}"; do
  [[ -e $path ]] || { echo "There is no $path. Name a folder of code, as in: make test DIR=broker/storage/log" >&2; exit 2; }
  [[ -n $(tests_of "${path#./}") ]] || echo "Not tested here: $path has no tests at its path. make check runs all tests." >&2
done
while read -r test; do
  case $test in
    tests/sim/programs/main.c) release+=(build/release/sim) && programs+=("build/release/sim --runs 60") ;;
    *.c)
      if [[ "${SLOW_PROGRAMS-} " == *"/${test%.c} "* ]]; then
        release+=("build/release/${test%.c}") && programs+=("build/release/${test%.c}")
      else
        asan+=("build/asan/${test%.c}") && programs+=("build/asan/${test%.c}")
      fi
      ;;
    *.transcript) release+=(release-build) && programs+=("tests/compat/tutorial/run.py ${test##*/}") ;;
    *)
      release+=(release-build)
      if [[ " ${ASAN_SCRIPTS-} " == *" $test "* ]]; then
        asan+=(asan-servers) && programs+=("SKIFF_BUILD=asan $test")
      else
        programs+=("$test")
      fi
      ;;
  esac
done < <(for path in "${paths[@]}"; do tests_of "${path#./}"; done | sort -u)
if ((${#programs[@]} == 0)); then
  echo "There is nothing to run. Name a folder of code, as in: make test DIR=broker/storage/log" >&2
  exit 2
fi
((${#asan[@]} == 0)) || make --no-print-directory MODE=asan "${asan[@]}"
((${#release[@]} == 0)) || make --no-print-directory MODE=release "${release[@]}"
exec tests/run.py "${programs[@]}"
