#!/usr/bin/env bash
# Three machines of their own (network namespaces on a bridge that this script makes). One is cut off without a sign: its link stays up and
# nothing passes any more. Others take its partitions over long before its session ends, also when it was the active controller. A process
# that stands still is not taken for that.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/machines.sh"

# One record with acks=all to each partition, by clients that know nothing yet.
takes_records() { # NODE-TO-LEAVE-OUT
  local partition
  for partition in 0 1 2; do
    echo x | timeout 2 kcat -q -P -b "$(brokers "$1")" -t t -p $partition -X acks=all -X message.timeout.ms=400 -X socket.connection.setup.timeout.ms=1000 || return 1
  done
}
leaders() { "$probe" topic "$subnet.$(($1 + 1)):9092" t | awk '{ sub("leader=", "", $2); printf "%s ", $2 }'; } # seen by NODE
all_lead() { # and every node knows
  local i
  for i in 0 1 2; do [[ $(leaders $i | tr ' ' '\n' | sort -u | xargs) == "0 1 2" ]] || return 1; done
}
controller() { grep -h 'is the active controller, term' "$work"/[012]/log | sed 's/.*node \([0-9]*\) is the active controller, term \([0-9]*\).*/\2 \1/' | sort -n | awk 'END { print $2 }'; }
now_ms() { date +%s%3N; }

# A broker that is cut off is also demoted, and each time for twice as long. So only a single round leaves demotion on.
rounds=${CUT_OFF_ROUNDS:-1} demotes=true
((rounds == 1)) || demotes=false
for i in 0 1 2; do must "machine $i starts" start_machine $i broker.demotion.enable=$demotes; done
must "all are unfenced" await 30 "$probe" ready 3 "$subnet".{1,2,3}:9092
must "the cluster takes records" await 30 takes_records ""
must "each node leads a partition" await 30 all_lead

replaced_by() { ! grep -qw "$1" <<<"$(leaders $((($1 + 1) % 3)))"; } # NODE: it leads nothing
count_lines() { cat "$work"/[012]/log | grep -cE "$1"; } # REGEX
has_more_lines() { (($(count_lines "$1") > $2)); }       # REGEX COUNT-BEFORE
# The controller gives these verdicts only while a broker's session lasts. test_controller_sessions.c has the bound of 1.5 s.
cut_and_measure() { # NODE WHAT VERDICTS
  local node=$1 what=$2 verdict="broker $1 is ($3)" began before
  sleep 1 # a quiet second between two faults: what is measured is one of them
  began=$(now_ms) before=$(count_lines "$verdict")
  cut_off "$node"
  check "$what: others lead" await 20 replaced_by "$node"
  echo "# $what: replaced after $(($(now_ms) - began)) ms"
  check "$what: before its session ends" await 20 has_more_lines "$verdict" "$before"
  check "$what: all partitions take records" await 60 takes_records "$node"
  mend "$node"
  must "$what: it is back and leads again" await 40 all_lead
}
for ((round = 0; round < rounds; round++)); do
  active=$(controller)
  cut_and_measure $(((active + 1) % 3)) "a broker" "cut off"
  # After a slow election, the probes that led to it are too old to count.
  cut_and_measure "$(controller)" "the active controller" "cut off|demoted"
done

# Clients still reach a broker that has lost only the active controller. It must not go on telling them that it leads.
fails() { ! "$@"; }
active=$(controller)
lonely=$(((active + 1) % 3))
neighbour() { nsenter --net --target "${holders[lonely]}" ip neighbour "$1" "$subnet.$((active + 1))" dev eth0 "${@:2}"; }
neighbour replace lladdr 02:00:00:00:ff:ff nud permanent
must "a broker that has lost the controller is replaced" await 30 replaced_by "$lonely"
check "it turns clients away" await 30 fails "$probe" topic "$subnet.$((lonely + 1)):9092" t
check "and says why" await 30 grep -q 'in which this broker is fenced' "$work/$lonely/log"
check "our tools go on to the next broker" "$skiff" node list --bootstrap-server "$subnet.$((lonely + 1)):9092,$(brokers "$lonely")"
check "so do clients" await 30 takes_records ""
neighbour delete
must "mended, it leads again" await 60 all_lead

# The kernel of a stopped process goes on accepting connections, so that is a case for demotion.py.
$demotes || exit "$failures"
verdicts() { cat "$work"/[012]/log | grep -cE 'broker [0-9]+ is (cut off|fenced)'; }
before=$(verdicts)
stopped=$((($(controller) + 1) % 3))
kill -STOP "${servers[stopped]}"
must "a stopped process is replaced" await 20 replaced_by "$stopped"
kill -CONT "${servers[stopped]}"
must "records are taken" await 30 takes_records ""
same "it was neither cut off nor fenced" "$before" "$(verdicts)"
