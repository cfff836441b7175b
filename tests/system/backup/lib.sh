# Sourced by the tests of backups. SKIFF_COMMAND=build/asan/skiff runs the two commands with sanitizers.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
for tool in kcat python3; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done
program=${SKIFF_COMMAND:-$built_skiff}

backup() { "$program" backup --bootstrap-server "$bootstrap" "$@"; }
restore() { "$program" restore --bootstrap-server "$bootstrap" "$@"; }
admin() { "$tools/admin" "$bootstrap" "$@"; }
raw() { python3 "$root/tests/system/backup/ask.py" "$bootstrap" "$@"; }
send() { kcat -q -b "$bootstrap" -P -X enable.idempotence=true -t "$@"; }                                             # TOPIC [OPTION...]
read_all() { timeout 120 kcat -q -b "$bootstrap" -C -e -X check.crcs=true -X fetch.wait.max.ms=10 -o beginning -t "$@"; } # TOPIC [OPTION...]
topics() { kcat -b "$bootstrap" -L | sed -n 's/^  topic "\([^_][^"]*\)".*/\1/p' | LC_ALL=C sort; }
# kcat -Q does not try again when the leader has just changed, as it does two seconds after a restart.
offset_of() { # TOPIC -1|-2: the end or the start of partition 0
  local answer
  ask_offset() { answer=$(kcat -b "$bootstrap" -Q -t "$1:0:$2") && [[ $answer == *offset* ]]; }
  await 30 ask_offset "$@" && echo "${answer##* }"
}
new_cluster() { start_cluster "$1" --set offsets.topic.num.partitions=3 --set group.initial.rebalance.delay.ms=0 --set auto.create.topics.enable=false "${@:2}"; }

refuses() { # NAME REGULAR-EXPRESSION COMMAND...: the command ends with status 1 or 2, and says this
  local said
  said=$("${@:3}" 2>&1)
  matches "$1" "^status [12]: .*$2" "status $?: $said"
}
