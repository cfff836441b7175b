#!/usr/bin/env bash
# tests/long.py and .ci/release, in a small repository whose long targets take no time.
# shellcheck disable=SC2016 # the programs' variables are for their own shells
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
repository=$work/repository
mkdir -p "$repository"/{.ci,docs,tests/support} && cd "$repository" || exit 1
cp "$root"/tests/{long.py,run.py} tests && cp -r "$root"/tests/support/{long,runner} tests/support && cp "$root/.ci/release" .ci
touch tests/skips.txt
echo /build/ >.gitignore
printf '%s\n' 'long-list: ; @echo first second' 'version: ; @echo 1.0.0' 'packages: ; @touch ../packed; false' \
  'first: ; @tests/run.py --cores 1 --scripts-per-core 1 "./step a" "./step b" "./step c"' 'second: ; @tests/run.py ./other' >Makefile

program() { printf '%s\n' '#!/usr/bin/env bash' "${@:2}" >"$1" && chmod +x "$1"; } # NAME LINE...
commit() { git add --all && git -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit --quiet --message change; }
head_commit() { git rev-parse HEAD | cut -c1-12; }
line_of() { awk -v target="$1" '$1 == target { print $2, $3 }' tests/long.txt | xargs; }
long() { # ARGUMENT...: what it prints, on one line, and its status
  local status=0
  tests/long.py "$@" >"$work/said" 2>&1 || status=$?
  echo "$(tr '\n' ' ' <"$work/said")status $status"
}

program step "echo \$1 >>'$work/steps'" "[[ -e '$work/fail-'\$1 ]] && echo 'not ok' || echo ok"
program other '[[ -z ${SEQUENCES-}${TEST_JOURNAL-} ]] && echo ok'
must "a repository" git init --quiet
commit

# ---- which target runs, and what is written --------------------------------------------------------------------------
touch stray
matches "a tree with a new file is refused" 'not committed: stray.*status 2' "$(long part)"
check "and nothing is written" test ! -e tests/long.txt
rm stray
matches "so is a target that does not exist" 'These are: first, second.*status 2' "$(long part third)"
matches "one target runs" 'first is green after 0 minutes.*status 0' "$(long part)"
same "its line has the verdict and the commit" "green $(head_commit), never" "$(line_of first), $(line_of second)"
check "its copy is removed" test ! -e build/long/first
matches "the next is the one that never ran, without variables that narrow it" 'second is green' "$(SEQUENCES=1 long part)"
matches "then the one that has waited longest" 'first is green' "$(long part)"

# ---- parts -----------------------------------------------------------------------------------------------------------
commit
begun=$(head_commit) before=$(line_of first)
rm "$work/steps"
touch "$work/fail-a"
matches "a run pauses when its time is over" 'FAILED +./step a first has paused.*status 1' "$(long part --minutes 0 first)"
same "without a verdict" "$before" "$(line_of first)"
rm "$work/fail-a"
program step 'echo "not ok"' && commit
matches "it resumes before another target begins" 'first has paused' "$(long part --minutes 0)"
matches "a failure of an earlier part makes it red" 'FAILED +./step a first is red.*status 1' "$(long part)"
same "each program has run once, as the first commit has it" "a b c" "$(xargs <"$work/steps")"
same "and the line names that commit" "red $begun" "$(line_of first)"
check "the sum counts all parts" grep -x '2 passed, 1 failed, 0 skipped' build/long/first.log
check "the copy of a red run stays" test -d build/long/first/build/test-output

mkfifo "$work/began"
program step "echo \$1 >>'$work/steps'" \
  "[[ \$1 != b || -e '$work/resumed' ]] || { echo \$\$ >'$work/began'; exec tail -f /dev/null; }" 'echo ok' && commit
rm "$work/steps"
tests/long.py part first >/dev/null &
runner=$! background+=($!)
read -r hanging <"$work/began"
matches "a target does not run twice at once" 'already running first.*status 2' "$(long part first)"
kill -TERM "$runner" && wait "$runner"
check "an interrupted run ends its programs" await 60 test ! -e "/proc/$hanging"
touch "$work/resumed"
matches "and resumes" 'first is green' "$(long part)"
same "with the program that was interrupted" "a b b c" "$(xargs <"$work/steps")"

mkfifo "$work/go-on"
program step "[[ \$1 != b || -e '$work/killed' ]] || { echo >'$work/began'; cat '$work/go-on'; }" 'echo ok' && commit
tests/long.py part first >/dev/null &
runner=$! background+=($!)
read -r <"$work/began"
kill -KILL "$runner" && wait "$runner" 2>/dev/null
touch "$work/killed"
matches "a run that has outlived its runner keeps the lock" 'already running first' "$(long part first)"
echo 'not ok' >"$work/go-on"
check "until it ends" await 60 flock --nonblock build/long/first.lock true
matches "and its failure counts" 'first is red' "$(long part first)"

# ---- what is not green -----------------------------------------------------------------------------------------------
program other 'echo ok' 'echo "ok # SKIP no tool"' && commit
matches "a skip for lack of a tool is red, and stops no other target" 'second is red.*first is green.*status 1' "$(long whole second first)"
program other 'echo ok' 'echo >>Makefile' && commit
matches "so is a run that changes its copy" 'second is red' "$(long whole second)"
check "the log names the file" grep 'differ: Makefile' build/long/second.log
program other 'echo ok' 'echo >>results.md' && commit
matches "but it may write documentation" 'second is green' "$(long whole second)"
matches "a red target goes before one that is green on this code" 'first has paused' "$(long part --minutes 0)"
git -C build/long/first checkout --quiet HEAD~1
matches "a copy that was moved to another commit is red" 'first is red' "$(long part)"
program other 'echo "not ok"' && commit
matches "and so is a failed test" 'second is red' "$(long whole second)"

# ---- a release -------------------------------------------------------------------------------------------------------
mkdir "$work/bin" && program "$work/bin/helm" && program "$work/bin/mvn"
refused() { # NAME EXPRESSION
  rm -f "$work/packed"
  matches "$1" "$2" "$(PATH=$work/bin:$PATH TAG='' .ci/release 2>&1 | tr '\n' ' ')"
  check "and nothing is built" test ! -e "$work/packed"
}
commit
refused "no release with a red line" 'second was red on commit'
sed -i 's/ red  / green/' tests/long.txt && commit
refused "nor with one that was edited" 'second has never run to its end, or its line was edited'
program other 'echo ok' && program step "[[ -e '$work/flaky' ]] && echo 'not ok' || echo ok" && commit
matches "all targets run to their end" 'first is green.*second is green.*status 0' "$(long whole)"
refused "no release before the verdicts are committed" 'tests/long.txt has changes'
echo text | tee README.md >docs/picture.svg && commit
PATH=$work/bin:$PATH TAG='' .ci/release >"$work/said" 2>&1
check "a release is built after changes to documentation" test -e "$work/packed"
git clone --quiet --depth 1 "file://$repository" "$work/shallow"
matches "a shallow clone is told what to do" 'git fetch --unshallow' "$("$work/shallow/tests/long.py" check 2>&1)"
touch "$work/flaky"
matches "a later run fails, and pauses" 'first has paused' "$(long part --minutes 0 first)"
refused "no release then" 'first has failed on this code'
echo >>other
refused "no release with a change that is not committed" 'not committed: other'
git checkout --quiet other && git mv other docs/other && commit
refused "nor after code has changed" 'second ran on commit [0-9a-f]+, before changes to other\.'
