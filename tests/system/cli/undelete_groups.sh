#!/usr/bin/env bash
# Neither an undelete nor an unclean election makes a group skip records. A deletion on a disk that is short of space says what will
# follow.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own commands"
command -v kcat >/dev/null || skip_all "kcat is not installed"

topic() { "$tools/skiff" topic "$@" --bootstrap-server "$bootstrap" 2>&1; echo "status $?"; }
says() { matches "$1" "$2" "$(topic "${@:3}" | paste -sd' ')"; } # NAME REGEX ARGUMENT...
group() { "$tools/skiff" group "$@" --bootstrap-server "$bootstrap"; }
write() { seq "$1" "$2" | kcat -q -b "$bootstrap" -P -t orders -p 0; }
group_is() { shows "$2" "$tools/skiff" consumer-groups --bootstrap-server "$bootstrap" --describe --state --group "$1"; }
start_consumer() { # GROUP
  kcat -q -E -u -b "$bootstrap" -X auto.offset.reset=earliest -X session.timeout.ms=3000 -X heartbeat.interval.ms=300 \
    -G "$1" orders >"$work/read" 2>/dev/null &
  background=($!)
}
# kcat may never end by itself once its topic is gone.
stop_consumer() { { kill -KILL "${background[@]}" && wait "${background[@]}"; } 2>/dev/null; background=(); }
data=$work/cluster/1/data

# Node 0 is the controller, and has the offsets.
configure_roles 2 1 0
for node in 0 1; do
  printf '%s\n' log.dir.priority.bytes=0 group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 \
    offsets.topic.replication.factor=1 auto.create.topics.enable=false group.min.session.timeout.ms=3000 \
    share.coordinator.state.topic.replication.factor=1 share.coordinator.state.topic.min.isr=1 >>"$work/cluster/$node/server.properties"
done
must "both nodes start" cluster start --wait
says "the offsets get their topic" 'status 0' create __consumer_offsets --replica-assignment 0 cleanup.policy=compact
says "so do those of share groups" 'status 0' create __share_group_state --replica-assignment 0

# ---- The topic comes back shorter ----
says "a topic" 'status 0' create orders --replica-assignment 1
must "with 40 records" write 1 40
cluster pause 1 && cp -a "$data/orders-0" "$work/copy" && cluster resume 1
must "and 10 more" write 41 50
must "one group has read all" "$tools/admin" "$bootstrap" commit ahead orders 50
must "so has a share group" group reset workers --share --topic orders --to 50 --yes
must "another only some" "$tools/admin" "$bootstrap" commit behind orders 20
start_consumer early
must "a third one runs" await 20 grep -qx 50 "$work/read"
says "it is deleted" 'status 0' delete orders --yes
must "and its log is put away" await 20 compgen -G "$data/orders~deleted~*-0"
cluster stop 1
cp "$work"/copy/*.log "$data"/orders~deleted~*-0/
must "the broker returns with 40 records" cluster restart 1 --wait
must "which it reports" await 20 shows 'incomplete in 1' topic deleted
says "a running consumer is in the way" 'running consumers of group early could skip records.* status 1' undelete orders --unclean
stop_consumer
must "it has left" await 20 group_is early Empty
says "the undelete lowers an offset" 'group ahead had read more of partition 0 .* lowered to 40.* status 0' undelete orders --unclean
check "also that of the share group" shows '^orders +0 +40 ' group describe workers --window 0
must "new records" write 101 110
same "which that group reads" "$(seq 101 110)" "$(timeout 20 kcat -q -b "$bootstrap" -e -G ahead orders)"
check "the other group has kept its offset" shows '^20$' "$tools/admin" "$bootstrap" committed behind orders

# ---- It takes the place of a newer topic ----
says "it is deleted again" 'status 0' delete orders --yes
id=$(topic deleted | awk '$1 == "orders" { print $2 }')
says "and created anew" 'status 0' create orders --replica-assignment 1
must "with 20 records" write 201 220
start_consumer running
must "a consumer reads them" await 20 grep -qx 220 "$work/read"
says "that is deleted, too" 'status 0' delete orders --yes
says "and purged" 'status 0' purge orders --yes --id "$(topic deleted | awk -v old="$id" '$1 == "orders" && $2 != old { print $2 }')"
says "the consumer is in the way" 'running consumers of group running could skip records.* status 1' undelete orders
stop_consumer
must "it has left" await 20 group_is running 'Empty|does not exist'
says "the older one comes back, with a warning about consumers without a group" 'assign partitions themselves.* status 0' undelete orders
start_consumer running
must "the consumer reads that one" await 60 grep -qx 110 "$work/read"
same "from its start" "$(seq 40; seq 101 110)" "$(<"$work/read")"
stop_consumer

# ---- An unclean election makes it shorter ----
raw() { python3 "$root/tests/system/backup/ask.py" "$bootstrap" "$@"; }
must "a group has read all 50 records" raw commit ahead orders 50 "" 0
must "another group has read 40" raw commit behind orders 40 "" 0
cluster stop 1
cp "$work"/copy/*.log "$data"/orders-0/
must "the broker returns with 40 records" cluster restart 1 --wait
is_lowered() { [[ $("$tools/admin" "$bootstrap" committed ahead orders) == 40 ]]; }
says "the election warns of running consumers" 'may skip new ones.*status 0' elect orders --unclean --yes
check "and the group goes back to the end" await 60 is_lowered
must "a running consumer commits its old position" raw commit ahead orders 50 "" 0
said=$("$tools/skiff" backup "$work/backup" -b "$bootstrap" 2>&1)
matches "a backup finds it by its leader epoch" "group ahead has offset 50 .* ends at offset 40" "$said"
prints_nothing "and does not name the other one" matching behind <<<"$said"
says "the topic is deleted" 'status 0' delete orders --yes
said=$("$tools/skiff" restore "$work/backup" --replication-factor 1 --config disk.priority=expendable -b "$bootstrap" 2>&1)
matches "a restore says that a topic may be trimmed meanwhile" "orders is expendable" "$said"
says "it gets its priority back" 'status 0' config orders disk.priority=normal
matches "a restore lowers the offset" "group ahead had read more than the backup has" "$said"
same "to the end" 40 "$("$tools/admin" "$bootstrap" committed ahead orders)"
says "the topic is on its broker again" 'status 0' move orders --partition 0 --replicas 1

# ---- A disk that is short of space ----
echo log.dir.priority.bytes=1000000000000000 >>"$work/cluster/1/server.properties"
must "the broker wants more free space than it has" cluster restart 1 --wait
says "a deletion says so beforehand" 'orders probably cannot be undeleted.* short of space.* Deleted topic orders' delete orders --yes
