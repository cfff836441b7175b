# Sourced by the drivers of programs that watch a cluster. It makes a state whose numbers are known, and compares the program's reports.
#
# The program runs as `PROGRAM BOOTSTRAP TOPIC` until it is killed, and prints one report a line: FACT=VALUE, separated by blanks.
# A fact about partitions has a value for each, as in ends=[100 200 300]. The functions known_FACT below say what is true.
# TOPIC has three partitions. The group TOPIC-idle has offsets but no members. TOPIC-reader has one member, which reads everything.
. "$(dirname "${BASH_SOURCE[0]}")/../../java/tool_client.sh"

case_limit=$((360 * patience)) # Kafka takes its time to replace and to restart a node
skiff=$root/build/release/skiff
ask() { "$skiff" "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}"; }

# ---- the state -------------------------------------------------------------------------------------------------------
brokers=3 ends=(0 0 0) newest=() commits=()

# Keys go to partitions as with the Java client: these three to 0, 1 and 2.
keys=(1 4 2)
append() { # COUNT COUNT COUNT: the values from 1 to COUNT for each partition
  local i
  newest=("$@")
  for i in 0 1 2; do seq -f "${keys[i]}:%g" "${newest[i]}"; done |
    ask console-producer --topic "$topic" --reader-property parse.key=true --reader-property key.separator=: || fail "cannot produce"
  for i in 0 1 2; do ((ends[i] += newest[i])); done
}
commit() { # OFFSET OFFSET OFFSET
  commits=("$@")
  printf "$topic,%d,%d\n" 0 "$1" 1 "$2" 2 "$3" >"$WORK/offsets.csv"
  await 60 ask consumer-groups --reset-offsets --group "$topic-idle" --from-file "$WORK/offsets.csv" --execute || fail "cannot commit"
}
make_state() {
  "$KILL_LEADER" >&2 || fail "not all nodes come back"
  ask topics --create --topic "$topic" --partitions 3 --replication-factor 3 --config retention.ms=172800000 >&2 || fail "cannot create $topic"
  append 100 200 300
  echo "{\"version\":1,\"partitions\":[{\"topic\":\"$topic\",\"partition\":0,\"offset\":10}]}" >"$WORK/delete.json"
  ask delete-records --offset-json-file "$WORK/delete.json" >&2 || fail "cannot delete records"
  commit 40 150 300
  start reader "$skiff" console-consumer --bootstrap-server "$BOOTSTRAP" --topic "$topic" --group "$topic-reader" --from-beginning \
    --command-property client.id=reader --command-property auto.commit.interval.ms=500
}

leaders() { ask topics --describe --topic "$topic" | grep -oP 'Leader: \K\S+'; }
# The node that is killed also coordinates the idle group, so the program has to find both successors.
kill_leader() {
  local coordinator partition
  coordinator=$(ask consumer-groups --describe --state --group "$topic-idle" | grep -oP ':\d+ +\(\K\d+')
  partition=$(leaders | awk -v node="$coordinator" '$1 == node { print NR - 1; exit }')
  "$KILL_LEADER" "$topic" "$partition" || fail "the leader could not be killed"
  brokers=2
}

# ---- facts -----------------------------------------------------------------------------------------------------------
known_brokers() { echo "$brokers"; }
known_leaders() { echo "[$(leaders | xargs)]"; }
known_in_sync() { echo "[$brokers $brokers $brokers]"; }
known_starts() { echo "[10 0 0]"; }
known_ends() { echo "[${ends[*]}]"; }
known_lags() { echo "[$((ends[0] - commits[0])) $((ends[1] - commits[1])) $((ends[2] - commits[2]))]"; }
known_logged_lags() { known_lags; } # from the records of __consumer_offsets
known_reader_lags() { echo "[0 0 0]"; }
known_owners() { echo "[reader reader reader]"; }
known_copies() { known_in_sync; } # replicas that have a size in a log directory
known_newest() { echo "[${newest[*]}]"; } # the values of the last records
known_voters() { echo 3; }
known_retention() { echo 172800000; }

expected() { for fact in "${facts[@]}"; do echo "$fact=$("known_$fact")"; done | xargs; }
report() { tail -n 1 "$WORK/program"; }
is_reported() { [[ $(report) == "$(expected)" ]]; }
await_report() { # WHEN
  await 60 is_reported || fail "$1: expected '$(expected)', found '$(report)'; $(tail -n 1 "$WORK/program.errors")"
}

# watch_cluster PROGRAM...: the driver has set `facts` to those that the program reports, in its order.
watch_cluster() {
  topic=$PREFIX-watched
  make_state
  start program "$@" "$BOOTSTRAP" "$topic"
  await_report "at the start"
  kill_leader
  append 1 2 3
  commit 50 160 301
  await_report "after the kill"
  "$KILL_LEADER" >&2 || fail "the node does not come back"
  brokers=3
  append 1 2 3
  await_report "after the node is back"
}
