#!/usr/bin/env bash
# --chaos: no false alarm under any fault, a seed repeats its faults, and nothing is left behind.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

export TMPDIR=$work/tmp
mkdir "$TMPDIR"
faults_of() { grep -oE '(node .|all nodes): .*' "$work/$1" | sed -n "1,$2p"; } # NAME COUNT
has_faults() { (($(faults_of "$1" "$2" | wc -l) == $2)); }
nodes() { pgrep -f "server --config $TMPDIR/"; }
is_clean() { [[ -z $(ls -A "$TMPDIR") ]] && ! nodes; }

start_verify whole --chaos --seed 1
must "a round of faults is over" await 300 has_faults whole 6
signal_verify whole INT
ends_with whole 0 'OK: no anomaly'
same "it had five kinds" 5 "$(faults_of whole 5 | tr -d 0-9 | sort -u | wc -l)"
check "nothing is left" is_clean

start_verify killed --chaos --seed 1
await_line killed ': pause'
signal_verify killed KILL
check "nothing is left after kill -9" await 30 is_clean
same "the seed repeats the faults" "$(faults_of whole 3)" "$(faults_of killed 3)"

start_verify crashed --chaos --seed 1
await_line crashed 'node 1: controlled shutdown'
kill -KILL "$(pgrep -P "${pids[crashed]}" -f 0.properties)"
ends_with crashed 3 'node 0 exited unexpectedly with signal 9.*are kept in'
check "the logs are kept" compgen -G "$TMPDIR/*/0.log"
