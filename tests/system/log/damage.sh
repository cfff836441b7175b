#!/usr/bin/env bash
# Bits flip in closed segments. Reads and the scrubber find them, the replicas repair each other, and a consumer notices nothing. With one
# replica the records around the damage are served, and the log says what to do.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
for program in kcat curl; do command -v "$program" >/dev/null || skip_all "$program is not installed"; done

lines() { seq -f "%0100g" "$1" "$2"; }
consume() { timeout 60 kcat -q -b "$bootstrap" -C -e -p 0 -t "$@"; }
first_file() { echo "$work/cluster/$1/data/$2-0/00000000000000000000.${3:-log}"; } # NODE TOPIC [SUFFIX]
flip() { # FILE POSITION
  printf '%b' "\\0$(printf %o $(($(od -An -tu1 -j "$2" -N 1 "$1") ^ 4)))" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
is_whole() { cmp "$work/whole.${2:-log}" "$(first_file "$1" rot "${2:-log}")"; } # NODE [SUFFIX]
metrics() { curl -fsS "http://$(http_of "$1")/metrics"; }

start_cluster 3 --set admin.http.listener=127.0.0.1:0
must "a topic on three nodes" "$tools/admin" "$bootstrap" create rot 1 3 segment.bytes=1048576
must "and one on a single node" "$tools/admin" "$bootstrap" create alone 1 1 segment.bytes=1048576
for topic in rot alone; do lines 0 24999 | kcat -q -b "$bootstrap" -P -p 0 -t "$topic" -X acks=all -X batch.num.messages=100; done
owner=$(leader_of 0 alone 0)
must "all stop" cluster stop
for suffix in log index; do cp "$(first_file 0 rot "$suffix")" "$work/whole.$suffix"; done
for i in 0 1 2; do flip "$(first_file "$i" rot)" $((100000 + 300000 * i)); done
flip "$(first_file "$owner" alone)" 500000
must "each replica has a flipped bit; all start" cluster start --wait
check "a consumer gets every record as it was" cmp <(lines 0 24999) <(consume rot)
check "its reads made a node repair itself" await 30 grep 'rot-0: offsets .* are repaired from broker' "$work"/cluster/*/log

consume alone >"$work/before" 2>"$work/error"
matches "with one replica the consumer gets an error" 'Invalid message' "$(cat "$work/error")"
matches "the log names file, position and offsets" 'alone-0/0+\.log is damaged at position [0-9]+, [0-9]+ bytes, offsets ([0-9]+) to ([0-9]+)' \
  "$(node_log "$owner")" || exit 1
first=${BASH_REMATCH[1]} next=$((BASH_REMATCH[2] + 1))
check "and says what to do" shows "no other replica.* move consumers on to offset $next" node_log "$owner"
check "the records before the damage came" cmp <(lines 0 $((first - 1))) "$work/before"
check "so do those after it" cmp <(lines "$next" 24999) <(consume alone -o "$next")

must "all stop again" cluster stop
for i in 0 1 2; do echo log.scrub.interval.ms=1000 >>"$work/cluster/$i/server.properties"; done
must "they start with a busy scrubber" cluster start --wait
for i in 0 1 2; do check "node $i is whole, though nobody reads" await 60 is_whole "$i"; done
flip "$(first_file 0 rot)" 10
flip "$(first_file 1 rot)" 800000
flip "$(first_file 2 rot index)" 23
for i in 0 1; do check "node $i repairs a flip while it runs" await 60 is_whole "$i"; done
check "node 2 repairs its index" await 60 is_whole 2 index
check "the metrics count the repairs" await 30 shows '^skiff_damage_repaired_total [12]$' metrics 0
check "and the replica that stays damaged" await 30 shows '^skiff_damaged_replicas 1$' metrics "$owner"
check "the dashboard shows it" await 30 shows SkiffReplicaDamaged curl -fsS "http://$(http_of 0)/cluster"
check "the scrubber could read everything" shows '^skiff_scrub_errors_total 0$' metrics 0
check "every record is still there" cmp <(lines 0 24999) <(consume rot)
must "all stop at last" cluster stop
