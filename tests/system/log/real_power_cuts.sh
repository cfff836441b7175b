#!/usr/bin/env bash
# Power cuts of all nodes on a real file system, under load.      real_power_cuts.sh ext4|xfs|btrfs [CUTS [SEED]]
#
# A node's disk is a loop device. Its image is a file in another file system, the medium, whose page cache is thus the disk's write cache.
# A cut writes back random parts of that cache, and shuts the medium down. What was not flushed is then gone, or there in part.
if [[ ${1:-} != inside ]]; then
  . "$(dirname "${BASH_SOURCE[0]}")/../../support/features.sh"
  require_features mount-namespaces
  exec unshare --mount "$0" inside "$@"
fi
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
kind=${2:?which file system} cuts=${3:-12} seed=${4:-$RANDOM}
scenario="$scenario $kind"
RANDOM=$seed
echo "# seed $seed"
for needed in xfs_io "mkfs.$kind" mkfs.ext4 curl kcat; do command -v "$needed" >/dev/null || skip_all "$needed is not installed"; done
disks=$(mktemp -d)
disk_mb=400
trap 'status=$?; umount -l "$disks" && rmdir "$disks"; (exit "$status"); leave' EXIT
mount -t tmpfs none "$disks"

# ---- disks ----
mount_medium() { mount -o loop "$disks/$1/medium.image" "$disks/$1/medium"; }
mount_disk() { mount -o loop "$disks/$1/medium/disk.image" "$disks/$1/disk"; }
unmount() { await 20 umount "$disks/$1/disk" && await 20 umount "$disks/$1/medium"; }

# The image is written whole and never trimmed, so that a later write to it needs no change of the medium's metadata.
make_disk() { # NODE
  local at=$disks/$1 keeps_blocks=-K
  [[ $kind != ext4 ]] || keeps_blocks=-Enodiscard,lazy_itable_init=0,lazy_journal_init=0
  mkdir -p "$at"/{medium,disk} && truncate -s "$((disk_mb + 100))M" "$at/medium.image" && mkfs.ext4 -q -b 4096 -m 0 "$at/medium.image" &&
    mount_medium "$1" && xfs_io -f -c "pwrite -q -S 0 -b 1m 0 ${disk_mb}m" -c fsync "$at/medium/disk.image" &&
    "mkfs.$kind" -q "$keeps_blocks" "$at/medium/disk.image" && mount_disk "$1" &&
    sed -i "s|^log.dirs=.*|log.dirs=$at/disk/data|" "$work/cluster/$1/server.properties"
}

write_back_some() { # FILE PERCENT FROM STEP: waits until that share of the file's steps from there on is one level further down
  local at size
  size=$(stat -c %s "$1") || return
  for ((at = $3; at < size; at += $4)); do ((RANDOM % 100 >= $2)) || echo "sync_range -baw $at $4"; done >"$work/ranges"
  xfs_io "$1" <"$work/ranges" >/dev/null
}

lose_power() { # NODE PERCENT: about that much of what is not flushed stays
  local at=$disks/$1 segment size
  for segment in "$at"/disk/data/stream-*/*.log; do
    size=$(stat -c %s "$segment")
    write_back_some "$segment" "$2" "$((size > 262144 ? size / 4096 * 4096 - 262144 : 0))" 4096 || return
  done
  write_back_some "$at/medium/disk.image" "$2" 0 65536 && xfs_io -x -c shutdown "$at/medium"
}

cut_and_restart() { # PERCENT
  local node
  for node in "${nodes[@]}"; do cluster pause "$node" || return; done
  for node in "${nodes[@]}"; do lose_power "$node" "$1" && cluster kill "$node" || return; done
  for node in "${nodes[@]}"; do unmount "$node" && mount_medium "$node" && mount_disk "$node" && cluster restart "$node" || return; done
}

# ---- runs ----
prepare() { # NAME NODES SETTING
  local node
  name=$1
  mapfile -t nodes < <(seq 0 "$(($2 - 1))")
  cluster configure --nodes "$2" --port 0 --set "$3" --set log.segment.bytes=8388608 --set admin.http.listener=127.0.0.1:0 >/dev/null
  for node in "${nodes[@]}"; do must "$name: node $node gets a disk" make_disk "$node"; done
  must "$name: the cluster starts" cluster start --wait
}

begin() { # NAME NODES SETTING CLIENT-OPTION...
  prepare "$@"
  client_start "$(cluster bootstrap)" stream --replicas "$2" --min-insync "$(($2 > 1 ? 2 : 1))" --lines 1 --request-timeout 2000 \
    --set reconnect.backoff.max.ms=200 "${@:4}"
}

end() {
  local node
  cluster stop >/dev/null
  for node in "${nodes[@]}"; do unmount "$node" && rm -r "${disks:?}/$node"; done
  cluster clean
}

stream_a_while() {
  local left
  for ((left = 2 + RANDOM % 12; left > 0; left--)); do ask await-acks || return; done
}

has_written() { shows "^$1(\{.*\})? [1-9]" curl -s "http://$(http_of 0)/metrics"; } # METRIC
lacks_damage() { ! grep -E "is damaged|is offline: " "$work"/cluster/*/log; }

survive_cuts() { # METRIC that shows the way of the writes; then as for begin
  local cut
  begin "${@:2}"
  must "$name: records are acknowledged" stream_a_while
  check "$name: $1 counts them" await 30 has_written "$1"
  for ((cut = 1; cut <= cuts; cut++)); do
    must "$name: cut $cut" cut_and_restart "$((RANDOM % 3 * 35))"
    must "$name: records are acknowledged again" stream_a_while
  done
  check "$name: nothing is lost, doubled or reordered" client_finish
  sed 's/^/# /' "$work/output"
  check "$name: no log is called damaged" lacks_damage
  end
}

small=(--partitions 6 --rate 2000)
large=(--partitions 1 --rate 20000 --set linger.ms=100 --set compression.type=none)
large_way=skiff_log_direct_bytes_total
[[ $kind != btrfs ]] || large_way=skiff_bytes_in_total
survive_cuts skiff_journal_written_bytes_total "small batches" 1 log.flush.policy=fsync "${small[@]}"
survive_cuts "$large_way" "large batches" 1 log.flush.policy=fsync "${large[@]}"
survive_cuts skiff_journal_written_bytes_total "three nodes" 3 log.flush.policy=fsync "${small[@]}"

# A topic changes its policy between the cuts. Its numbers are its offsets plus one, until a cut has taken some.
send() { seq "$1" "$2" | kcat -q -b "$(cluster bootstrap)" -P -t stream -p 0 -X acks=all; }
numbers() { kcat -q -b "$(cluster bootstrap)" -C -e -t stream -p 0 -f '%s\n'; }
tool() { "$skiff" "$@" --bootstrap-server "$(cluster bootstrap)"; }
committed() { tool group reset readers --topic stream --to current --export | cut -d, -f3; }
is_in_sync() { [[ $("$probe" topic "$(address_of 0)" stream) == *isr=?,?,?* ]]; }
has_none_pending() { for node in "${nodes[@]}"; do curl -s "http://$(http_of "$node")/metrics"; done | grep -c '^skiff_flush_pending_partitions.* 0$' | grep -qx 3; }
change_policy_between_cuts() {
  local left
  prepare "a topic's policy" 3 log.flush.policy=fsync
  must "$name: a topic" tool topic create stream --partitions 1 --replication-factor 3 min.insync.replicas=2
  must "$name: gets records with fsync" send 1 1000
  must "$name: and a group" tool group reset readers --topic stream --to earliest --yes
  must "$name: chooses os" tool topic config stream flush.policy=os
  must "$name: gets more" send 1001 5000
  must "$name: which the group reads" tool group reset readers --topic stream --to 5000 --yes
  must "$name: a cut" cut_and_restart 0
  must "$name: all replicas are in sync again" await 60 is_in_sync
  left=$(numbers | tee "$work/left" | wc -l)
  check "$name: the first $left are left, with all that were promised a flush" cmp <(seq 1 "$((left > 1000 ? left : 1000))") "$work/left"
  must "$name: new records take the offsets" send "$((left + 1))" 6000
  check "$name: the group goes on at the first of them" await 30 shows "^$left\$" committed
  must "$name: the topic chooses fsync" tool topic config stream flush.policy=fsync
  must "$name: gets one more record" send 6001 6001
  must "$name: no flush is pending" await 30 has_none_pending
  must "$name: another cut" cut_and_restart 0
  must "$name: all replicas are in sync once more" await 60 is_in_sync
  check "$name: nothing is lost" cmp <(seq 1 6001) <(numbers)
  check "$name: no log is called damaged" lacks_damage
  end
}
change_policy_between_cuts

# The control shows that these cuts lose what was not flushed, and that the client notices.
begin "without flushes" 1 log.flush.policy=os "${small[@]}" --set enable.idempotence=false
must "$name: records are acknowledged" stream_a_while
must "$name: a cut" cut_and_restart 0
must "$name: records are acknowledged again" stream_a_while
client_finish >"$work/verdict" 2>&1
check "$name: acknowledged records are lost" grep -E 'lost +[1-9]' "$work/verdict" || cat "$work/verdict"
end
