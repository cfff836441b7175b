#!/usr/bin/env bash
# Backups and restores while the cluster works and changes. A quota slows the command down, and it is stopped in the middle of a partition
# while something happens to that partition.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
records=48000 # of 1,000 bytes

has_begun() { # backup|restore DIR
  if [[ $1 == backup ]]; then [[ -s $2/records/bulk/0 ]]; else (($(offset_of bulk -1) > 0)); fi
}
begin() { # backup|restore DIR [OPTION...]
  raw throttle 500000
  "$program" "$@" --bootstrap-server "$bootstrap" >"$work/said" 2>&1 &
  running=$!
  background+=("$running")
  await 60 has_begun "$1" "$2" && kill -STOP "$running" && raw throttle 0 && ! grep -E '^(saved|restored) bulk' "$work/said"
}
go_on() {
  kill -CONT "$running" 2>/dev/null
  wait "$running"
  said="status $?: $(<"$work/said")"
}
bulk_leader() { await 30 is_partition_led 0 bulk 0 && leader_of 0 bulk 0; }
bulk_sum() { read_all bulk -f '%o %T %s\n' | cksum; }
first_replica_but() { "$probe" topic "$(address_of 0)" "$2" | sed 's/.*replicas=\([^ ]*\).*/\1/' | tr , '\n' | grep -vxm1 "$1"; } # NODE TOPIC
stored_on() { cat "$work/cluster/$1"/data/bulk-0/*.log | cksum; }
stores_more() { [[ $(stored_on "$1") != "$2" ]]; }
is_gone() { ! topics | grep -x "$1"; }
remove() { admin delete "$1" && await 30 is_gone "$1"; }
group_offsets() { "$tools/group-watch" offsets "$bootstrap" readers | sort; }
has_committed() { (($(group_offsets | wc -l) == 3)); }
live_records() { read_all live -f '%p %o %T %k %s\n' | LC_ALL=C sort; }
is_subset() { [[ -s $1 && -z $(LC_ALL=C comm -23 "$1" "$2") ]]; }

new_cluster 3 --set log.flush.policy=os
must "a topic is created" admin create bulk 1 3
seq -f %01000.0f "$records" | send bulk -X batch.num.messages=50
sum=$(bulk_sum)

# ---- a leader dies during each -----------------------------------------------------------------------------------------
client_start "$bootstrap" live --rate 500 --lines 2000
must "records stream" ask await-acks
kcat -q -u -b "$bootstrap" -G readers -X auto.offset.reset=earliest -X auto.commit.interval.ms=50 -f '%p %o %T %k %s\n' live >"$work/handled" 2>/dev/null &
member=$!
background+=("$member")
must "a group commits" await 60 has_committed
group_offsets >"$work/offsets-before"
sed '$d' "$work/handled" | LC_ALL=C sort >"$work/live-before"
must "a backup is under way" begin backup "$work/saved"
victim=$(bulk_leader)
cluster kill "$victim"
go_on
matches "it outlives the leader" "^status 0: .*saved bulk: partitions 1, records $records," "$said"
must "the node is back" cluster restart "$victim" --wait
check "the stream has noticed nothing" client_finish
kill "$member" && wait "$member"
live_records >"$work/live-all"
for topic in bulk live; do must "$topic is deleted" remove "$topic"; done

must "a restore is under way" begin restore "$work/saved"
victim=$(bulk_leader)
# A follower stands still, so the next batch is not acknowledged. The other follower, which will lead, has it and gets it again.
heir=$(first_replica_but "$victim" bulk)
stored=$(stored_on "$heir")
cluster pause $((3 - victim - heir))
kill -CONT "$running"
must "a batch is replicated, but not acknowledged" await 60 stores_more "$heir" "$stored"
cluster kill "$victim"
cluster resume $((3 - victim - heir))
go_on
matches "the restore outlives the leader" "^status 0: " "$said"
must "the node is back" cluster restart "$victim" --wait
same "each record is there once, at its offset" "$sum" "$(bulk_sum)"
live_records >"$work/live-restored"
check "what was read before the backup began is restored" is_subset "$work/live-before" "$work/live-restored"
check "and nothing that was not in the stream at that offset" is_subset "$work/live-restored" "$work/live-all"
same "each committed offset is as new as before the backup, and within the restored records" 3 "$(group_offsets |
  awk 'FILENAME ~ /before$/ { least[$2] = $3; next } FILENAME ~ /restored$/ { end[$1]++; next } $3 >= least[$2] && $3 <= end[$2] { n++ } END { print n }' \
    "$work/offsets-before" "$work/live-restored" -)"

# ---- memory ----------------------------------------------------------------------------------------------------------
peak_kb() { python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)' "$tools/skiff" "$@" --bootstrap-server "$bootstrap"; }
check "a backup of 48 MB takes less than 24 MB of memory" test "$(peak_kb backup "$work/bulk" --topic bulk)" -lt 24000
must "bulk is deleted" remove bulk
check "and so does its restore" test "$(peak_kb restore "$work/bulk")" -lt 24000

# ---- other things happen -----------------------------------------------------------------------------------------------
must "a backup is under way" begin backup "$work/killed" --topic bulk
{ kill -KILL "$running" && wait "$running"; } 2>/dev/null
refuses "it is killed, and not taken for a backup" "unfinished backup" restore --verify "$work/killed"

must "a backup is under way" begin backup "$work/overtaken" --topic bulk
raw trim bulk 30001
go_on
matches "records are deleted ahead of it: it says so, and has the rest" "^status 0: .*deleted offsets 0 to 30000 .*records 17999," "$said"
check "without a hole" restore --verify "$work/overtaken"

must "a backup is under way" begin backup "$work/reborn" --topic bulk --timeout 3
remove bulk && restore "$work/bulk" >/dev/null
go_on
matches "its topic is replaced by another of that name: it fails" "^status 1: .*the topic was deleted meanwhile" "$said"

must "bulk is deleted" remove bulk
must "a restore is under way" begin restore "$work/bulk"
echo stranger | send bulk
go_on
matches "another producer writes: it fails" "^status 1: .*stop other producers.*incomplete" "$said"
same "and leaves that producer's record" 1 "$(read_all bulk | grep -c stranger)"

# The backup has noted the end of `shaky`, and has copied none of it yet. Then another record takes the place of its only one.
remove bulk && restore "$work/bulk" >/dev/null
must "a topic allows unclean elections" admin create shaky 1 2 min.insync.replicas=1 unclean.leader.election.enable=true
await 30 is_partition_led 0 shaky 0
victim=$(leader_of 0 shaky 0)
heir=$(first_replica_but "$victim" shaky)
cluster stop "$heir"
echo first | send shaky
must "a backup is under way" begin backup "$work/unclean" --topic bulk --topic shaky
cluster kill "$victim"
cluster restart "$heir"
echo second | send shaky
go_on
matches "an unclean election replaces a record: it fails" "^status 1: .*shaky-0: the partition has lost records" "$said"
