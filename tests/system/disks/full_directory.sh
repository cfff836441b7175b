#!/usr/bin/env bash
# One node with two log directories on small volumes. Another program fills the first: the node warns, trims, refuses low topics and then all
# there, while the second directory serves and gets the new replicas, also after a crash.
. "$(dirname "${BASH_SOURCE[0]}")/volumes.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "it is about Skiff's disks"
for program in kcat curl; do command -v "$program" >/dev/null || skip_all "$program is not installed"; done

first=$TEST_VOLUMES/0/data second=$TEST_VOLUMES/other/data
admin() { "$tools/admin" "$bootstrap" "$@"; }
answers() { shows "$1" "$tools/produce-once" "$bootstrap" "$2" "$3"; } # REGEX TOPIC PARTITION
takes() { await 30 answers '^0' "$@"; }
partition_in() { local log=("$1/$2"-*) && echo "${log[0]##*-}"; } # DIRECTORY TOPIC
page() { curl -fsS "http://$(http_of 0)/$1"; }
doctor() { "$skiff" doctor --bootstrap-server "$bootstrap" || true; }
leave_free() { head -c "$(($(df -k --output=avail "$first" | tail -n 1) - $1))K" /dev/zero >>"$TEST_VOLUMES/0/somebody-elses"; } # KILOBYTES
numbers() { kcat -q -b "$bootstrap" -C -e -t "$1" -p "$(partition_in "$first" "$1")" -o "$2" -f '%o\n'; } # TOPIC FROM

must "a node is configured" cluster configure --nodes 1 --port 0 --set admin.http.listener=127.0.0.1:0 --set log.segment.bytes=1048576 \
  --set log.dir.full.warning.ms=72000 --set log.dir.reserved.bytes=$((4 << 20)) --set log.dir.priority.bytes=$((16 << 20))
must "a volume of 64 MiB" give_volume 0 64m
mkdir "$TEST_VOLUMES/other" && must "and another" mount -t tmpfs -o size=64m other "$TEST_VOLUMES/other"
sed -i "s|^log.dirs=.*|&,$second|" "$work/cluster/0/server.properties"
must "it starts" cluster start --wait --timeout 60
bootstrap=$(cluster bootstrap)

for topic in normal low expendable; do
  must "a topic with disk.priority=$topic" admin create "$topic" 2 1 "disk.priority=$topic"
  for p in 0 1; do seq -f '%010000g' 400 | kcat -b "$bootstrap" -P -t "$topic" -p "$p" -X batch.size=100000; done
  must "has a partition in each directory" ls -d {"$first","$second"}/"$topic"-*
done
must "a topic without records" admin create unused 2 1

must "the log warns of the filling" fill_slowly_until 0 shows "WARN.* $first will be full in about" node_log 0
check "so do the metrics" fill_slowly_until 0 shows "^skiff_log_dir_full_in_seconds.dir=\"$first\". [1-9].?$" page metrics
check "the doctor" fill_slowly_until 0 shows "$first, which will be full" doctor
check "and the dashboard" fill_slowly_until 0 shows SkiffDiskFullSoon page cluster
# On a busy machine the records above took so long to write that they, too, looked like a filling for a while.
check "but not of the other directory" fill_slowly_until 0 shows "^skiff_log_dir_full_in_seconds.dir=\"$second\". [0-9]{4}" page metrics

leave_free 6000
check "the expendable topic is trimmed" await 30 shows "WARN.* expendable-.: trimmed offsets 0 to .* $first " node_log 0
check "which is counted" shows '^skiff_trimmed_bytes_total [1-9]' page metrics
check "the low topic is refused" await 30 answers "^19 .*$first has .*disk.priority" low "$(partition_in "$first" low)"
check "the normal one is not" takes normal "$(partition_in "$first" normal)"

serves_beside_full_directory() { # NEW-TOPIC
  check "the full directory refuses" await 30 answers "^19 .*$first is full" normal "$(partition_in "$first" normal)"
  for topic in normal low; do
    check "it has all of $topic" cmp <(seq 0 399) <(numbers "$topic" beginning | sed -n 1,400p)
    check "the other directory takes $topic" takes "$topic" "$(partition_in "$second" "$topic")"
  done
  must "a new topic" admin create "$1" 2 1
  for p in 0 1; do check "its partition $p takes records" takes "$1" "$p"; done
  check "in the other directory" ls -d "$second/$1"-{0,1}
}
is_trimmed_to_the_end() { local logs=("$first"/expendable-*/*.log*) && ((${#logs[@]} == 1)); }
must "only the open segment is left" await 60 is_trimmed_to_the_end
check "with the newest records" shows '^399$' numbers expendable beginning
fill_volume 0
must "a topic is deleted, which frees nothing" admin delete unused
serves_beside_full_directory new
must "the node is killed" cluster kill 0
fill_volume 0
must "and starts again" cluster restart 0 --wait
serves_beside_full_directory newer

relieve_volume 0
check "with space the low topic is taken again" takes low "$(partition_in "$first" low)"
check "nothing was trimmed in the other directory" lacks "trimmed offsets.* $second " node_log 0
