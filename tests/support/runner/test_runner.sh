#!/usr/bin/env bash
# tests/run.py and the assertions of the scripts fail on each kind of planted fault.
# shellcheck disable=SC2016 # the programs' variables are for their own shells
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

program() { printf '%s\n' '#!/usr/bin/env bash' "${@:2}" >"$1" && chmod +x "$1"; } # NAME LINE...
run() { CI=${IN_CI-} MISSING_FEATURES=${MISSING-} "$root/tests/run.py" -o output.d --times seconds --skips skips "$@"; }
verdict() { # ARGUMENT...: the last line, and the status
  local status=0
  run "$@" >said 2>&1 || status=$?
  echo "$(tail -n 1 said), status $status"
}
fails() { # NAME EXPECTED-SUM LINE...
  program faulty "${@:3}"
  same "$1" "$2, status 1" "$(verdict ./faulty)"
}

program good 'echo ok 1' 'echo "ok 2 - $1 $WORD"'
same "passed tests are added up" "long: 4 passed, 0 failed, 0 skipped, status 0" "$(verdict --name long ./good 'WORD=b ./good a')"
check "a program gets its variables and arguments" grep -x 'ok 2 - a b' output.d/WORD=b_._good_a.log
check "its seconds are kept" grep -E '^ +[0-9.]+ +[0-9.]+ WORD=b ./good a$' seconds
same "no program at all is a failure" "0 passed, 0 failed, 0 skipped, status 1" "$(verdict)"
same "so is one that is not there" "0 passed, 1 failed, 0 skipped, status 1" "$(verdict ./absent)"
fails "a failed test, whatever the exit status" "1 passed, 1 failed, 0 skipped" 'echo ok' 'echo "not ok"'
fails "a failed test that calls itself skipped" "0 passed, 1 failed, 0 skipped" 'echo "not ok # SKIP"'
check "the last lines repeat which test has failed" grep -x '    not ok # SKIP' <(tail -n 4 said)
fails "an exit status" "1 passed, 1 failed, 0 skipped" 'echo ok' 'exit 3'
fails "a signal" "1 passed, 1 failed, 0 skipped" 'echo ok' 'kill -KILL $$'
fails "no test" "0 passed, 1 failed, 0 skipped" 'echo okay'
fails "fewer tests than planned" "1 passed, 1 failed, 0 skipped" 'echo 1..2' 'echo ok'
fails "libcheck without its last line" "1 passed, 1 failed, 0 skipped" 'echo ok >"$CK_TAP_LOG_FILE_NAME"'

program endless 'echo ok' 'exec tail -f /dev/null'
same "the time limit" "1 passed, 1 failed, 0 skipped, status 1" "$(verdict -t 1 ./endless)"
program hung-up 'echo ok' 'kill -HUP $$'
same "a program does not inherit nohup" "1 passed, 1 failed, 0 skipped, status 1" "$(trap '' HUP && verdict ./hung-up)"
program untidy 'setsid tail -f /dev/null & echo $! >left' 'echo ok'
must "a program leaves a process behind" run ./untidy
check "which is ended" test ! -e "/proc/$(<left)"

mkfifo began stopping may-clean
program tidy 'trap "echo >stopping; cat may-clean; touch cleaned; exit" TERM' 'echo $PPID >began' 'tail -f /dev/null & wait'
run ./tidy >said &
read -r supervisor <began
kill -TERM "$supervisor" && read -r <stopping && kill -TERM "$supervisor"
timeout 10 sh -c 'echo >may-clean'
wait $!
check "a second signal to stop does not cut a program's cleanup short" test -e cleaned

# ---- skips -----------------------------------------------------------------------------------------------------------
program skipping 'echo ok' 'echo "ok - a # SKIP no kernel module"'
program skipped 'echo "1..0 # SKIP no tool"'
echo './skipping | no kernel module | CI cannot load one' >skips
same "outside CI any skip passes" "1 passed, 0 failed, 2 skipped, status 0" "$(verdict ./skipping ./skipped)"
same "but a run that only skips has proved nothing" "0 passed, 0 failed, 1 skipped, status 1" "$(verdict ./skipped)"
same "in CI one that is on the list" "1 passed, 0 failed, 1 skipped, status 0" "$(IN_CI=true verdict ./skipping)"
same "and no other" "0 passed, 1 failed, 0 skipped, status 1" "$(IN_CI=true verdict ./skipped)"
echo './skipped | no kernel module | CI cannot load one' >skips
same "nor the same in another program" "1 passed, 1 failed, 0 skipped, status 1" "$(IN_CI=true verdict ./skipping)"
echo './skipping | no kernel module' >skips
matches "a line without a reason is refused" 'skips:1: expected .*status 1' "$(IN_CI=true verdict ./skipping)"

# ---- features and .ci/run --------------------------------------------------------------------------------------------
: >skips
# These stand-ins are functions, because the runner puts the folder of Python, which may have the real programs, first in PATH.
strace() { [[ ${CAN_TRACE-} ]] || { echo "not permitted" >&2; return 1; }; }
make() { echo "make $*, without: $MISSING_FEATURES" && [[ ${*: -1} != "${FAILS-}" ]]; }
export -f strace make
program tracing ". '$root/tests/support/features.sh'" 'require_features ptrace' 'echo ok'
same "a test runs where its feature is" "1 passed, 0 failed, 0 skipped, status 0" "$(CAN_TRACE=1 IN_CI=true verdict ./tracing)"
same "CI=true alone allows no skip for a feature" "2 passed, 1 failed, 0 skipped, status 1" "$(IN_CI=true verdict ./good ./tracing)"
same "it is allowed once the feature is known to be missing" "2 passed, 0 failed, 1 skipped, status 0" \
  "$(IN_CI=true MISSING='ipv6 ptrace' verdict ./good ./tracing)"
same "but not if only another one is" "2 passed, 1 failed, 0 skipped, status 1" "$(IN_CI=true MISSING=ipv6 verdict ./good ./tracing)"
same "nor is any other skip" "2 passed, 1 failed, 0 skipped, status 1" "$(IN_CI=true MISSING=ptrace verdict ./good ./skipped)"
fails "a feature that does not exist is no skip" "0 passed, 1 failed, 0 skipped" ". '$root/tests/support/features.sh'" 'require_features x'

mkdir -p project/{.ci,deploy,tests/support}
cp "$root/.ci/run" project/.ci
cp "$root"/tests/support/{features.py,cgroup.sh} project/tests/support
program project/deploy/deps.sh 'exit "${DEPS_STATUS-0}"'
ci() { "$1/.ci/run" 2>&1 | paste -sd '|'; echo "status ${PIPESTATUS[0]}"; } # CHECKOUT
matches "a missing tool ends the run before the build" '^.status 1$' "$(DEPS_STATUS=1 ci project)"
matches "a missing feature gets a line, and its name reaches the tests" \
  'skipped, because this machine lacks ptrace: it needs [^|]*\(not permitted\)\|.*check, without: [^|]*ptrace.*status 0' "$(ci project)"
matches "the tests run after a linter has failed, and the run fails" 'lint, without.*check, without.*status 1$' "$(FAILS=lint ci project)"
check "a feature that the machine has gets neither" lacks ptrace env CAN_TRACE=1 project/.ci/run
unset -f strace make

# ---- order -----------------------------------------------------------------------------------------------------------
mkfifo meeting
program writer 'echo ok >meeting && echo ok'
program reader 'cat meeting'
same "scripts run side by side" "2 passed, 0 failed, 0 skipped, status 0" "$(verdict -t 60 --cores 1 ./writer ./reader)"
for name in short long; do program $name "echo $name >>order" 'echo ok'; done
program timed '# alone' 'echo timed >>order' 'echo ok'
printf '%s\n' '1.0 0.1 ./short' '9.0 0.1 ./long' '99.0 0.1 ./timed' >seconds
must "one at a time" run --cores 1 --scripts-per-core 1 ./timed ./short ./long
same "the longest goes first, and one that runs alone last" "long short timed" "$(xargs <order)"
same "a program waits for its build" "2 passed, 0 failed, 0 skipped, status 0" "$(verdict --after 'cp good built' ./built)"
same "and fails with it" "0 passed, 2 failed, 0 skipped, status 1" "$(verdict --after false ./good)"
program counting 'echo >>builds'
must "two lists need one build" run --after ./counting ./good --after ./counting WORD=c './good b'
same "which runs once" 1 "$(wc -l <builds)"
check "a list's variable reaches its programs" grep -x 'ok 2 - b c' output.d/WORD=c_._good_b.log
program exclusive 'mkdir running && ls / >/dev/null && rmdir running && echo ok'
same "a script that takes all slots runs alone" "6 passed, 0 failed, 0 skipped, status 0" \
  "$(verdict --cores 1 TEST_SLOTS=5 './exclusive '{1..6})"
rm order
must "two scripts that take three of four slots, and a light one" run --cores 1 ./short TEST_SLOTS=3 './long 1' './long 2'
same "the light one does not overtake the second" long "$(head -n 1 order)"

# ---- only the failed programs ----------------------------------------------------------------------------------------
rm -r output.d builds
matches "there are none before the first run" 'There is no earlier run.*status 1' "$(verdict --only-failed ./good)"
program repairable 'test -e repaired && echo ok'
all=(./good --after ./counting ./repairable --after 'touch other' ./short)
same "a run goes on after a failure" "3 passed, 1 failed, 0 skipped, status 1" "$(verdict "${all[@]}")"
must "a run of other programs" run ./long
rm other
same "the failed program runs again, alone" "0 passed, 1 failed, 0 skipped, status 1" "$(verdict --only-failed "${all[@]}")"
same "with its build, and no other" "2 builds" "$(wc -l <builds) $(ls -d builds other 2>/dev/null)"
touch repaired
same "until it passes" "1 passed, 0 failed, 0 skipped, status 0" "$(verdict --only-failed "${all[@]}")"
same "and then none is left" "No program has failed., status 0" "$(verdict --only-failed "${all[@]}")"
program interrupting 'read -r _ _ _ runner _ <"/proc/$PPID/stat"' 'kill -TERM "$runner"' 'exec tail -f /dev/null'
same "a run is interrupted" "interrupted, status 130" "$(verdict --cores 1 --scripts-per-core 1 ./interrupting ./good)"
same "what had not ended counts as failed" "./good ./interrupting" "$(xargs <output.d/failed)"

# ---- cleaning up -----------------------------------------------------------------------------------------------------
tail -f /dev/null &
bystander=$! background+=($!)
program cleaning ". '$root/tests/support/lib.sh'" 'mkfifo "$work/never" && exec 3<>"$work/never"' \
  'read -r -u 3 & background+=($! "$1")' 'echo $! >own'
must "a script ends that lists a pid which another process has got meanwhile" ./cleaning "$bystander"
check "it has ended its own process" await 60 test ! -e "/proc/$(<own)"
kill -KILL "$bystander"
wait "$bystander" 2>/dev/null
same "and has sent the other no signal" $((128 + 9)) $?

# ---- assertions ------------------------------------------------------------------------------------------------------
refused() { same "$1" "not ok" "$("${@:2}" 2>/dev/null | grep -oE '^(not )?ok')"; }
refused "same: two commands that both fail" same planted "$(false)" "$(false)"
refused "matches: an expression that matches nothing at all" matches planted '[0-9]*' "$(false)"
refused "prints_nothing: a command that fails" prints_nothing planted false
refused "prints_nothing: output" prints_nothing planted echo text
refused "matching: a file that is not there" prints_nothing planted matching text absent
refused "filtered: a command that fails" prints_nothing planted filtered text false
prints_nothing "matching: no such line" matching text order
prints_nothing "filtered: no such line" filtered text cat order
