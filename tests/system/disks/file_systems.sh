#!/usr/bin/env bash
# A node on file systems that differ from ext4. They are mounted in a namespace of the script's own.
if [[ ${1:-} != inside ]]; then
  . "$(dirname "${BASH_SOURCE[0]}")/../../support/features.sh"
  require_features mount-namespaces
  exec unshare --mount "$0" inside
fi
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
for needed in kcat fincore; do command -v "$needed" >/dev/null || skip_all "$needed is not installed"; done
disk=$work/disk
segment=$disk/data/numbers-0/00000000000000000000.log
below=$work/below
mkdir "$disk" "$below"
seq -f '%01000g' 30000 >"$work/records"

mount_overlay() {
  truncate -s 2G "$work/ext4" && mkfs.ext4 -q "$work/ext4" && mount -o loop "$work/ext4" "$below" && mkdir "$below"/{lower,upper,spare} &&
    mount -t overlay -o "lowerdir=$below/lower,upperdir=$below/upper,workdir=$below/spare" overlay "$disk"
}
mount_btrfs() { truncate -s 2G "$work/btrfs" && mkfs.btrfs -q "$work/btrfs" && mount -o loop,compress=zstd "$work/btrfs" "$disk"; }
mount_xfs() { truncate -s 8G "$work/shared" && mkfs.xfs -q -m reflink=1 "$work/shared" && mount -o loop "$work/shared" "$disk"; }
mount_without_case() { truncate -s 200M "$work/ntfs" && mkntfs -qFf "$work/ntfs" && lowntfs-3g -o ignore_case "$work/ntfs" "$disk"; }
mount_large_sectors() {
  local device
  truncate -s 2G "$work/xfs" && device=$(losetup --find --show --sector-size 16384 "$work/xfs") || return
  mkfs.xfs -q -b size=16384 -s size=16384 "$device" && mount "$device" "$disk"
  losetup --detach "$device" # takes effect with the unmount
  mountpoint -q "$disk"
}

start_node() { cluster restart 0 && await 30 "$probe" ready 1 "$bootstrap"; }
has_records() { timeout 60 kcat -b "$bootstrap" -C -t numbers -e -q | cmp - "$work/records"; }
# The first thread is the loop. This counts what it has had read from the disk.
loop_read_bytes() { awk '$1 == "read_bytes:" { print $2 }' "/proc/$(node_pid 0)/task/$(node_pid 0)/io"; }

# Without read-ahead, which counts for the thread that sets it off although that does not wait.
check_cold_reads() {
  local before bytes device ahead
  device=$(findmnt -no SOURCE "$below") && ahead=$(blockdev --getra "$device") && blockdev --setra 0 "$device"
  cluster kill 0 && start_node && has_records && dd if="$segment" iflag=nocache count=0 status=none
  same "overlayfs: the segment leaves the memory" 0 "$(fincore -rnbo RES "$segment")"
  before=$(loop_read_bytes)
  check "overlayfs: and is read from the disk" has_records
  bytes=$(($(loop_read_bytes) - before))
  blockdev --setra "$ahead" "$device"
  check "overlayfs: the loop has waited for $bytes of its 30 million bytes" test "$bytes" -lt 1000000
}

check_compression() {
  sync -f "$disk"
  local used
  used=$(df --output=used -m "$disk" | tail -n 1)
  # Without the segment: the journal and the reserves are not compressed.
  cluster kill 0 && rm "$segment" && sync -f "$disk"
  used=$((used - $(df --output=used -m "$disk" | tail -n 1)))
  check "Btrfs: 30 MB of records take $used MiB" test "$used" -ge 1 -a "$used" -le 10
}

check_no_errors() { check "sectors of 16 KiB: no error of the disk" lacks '(WARN|ERROR) .(log|replica).' node_log 0; }

write_to() { kcat -b "$bootstrap" -P -t "$1" -X enable.idempotence=true -X message.timeout.ms=60000 "${@:2}"; } # TOPIC [OPTION]...

check_case() {
  "$tools/admin" "$bootstrap" create Numbers 1 1 2>"$work/refusal" && write_to Numbers <<<other
  check "NTFS: a name that differs only in case is refused" grep collides "$work/refusal"
  cluster stop 0 && start_node
  check "NTFS: the first topic keeps its records" has_records
}

fillings() { node_log 0 | grep -c 'is full and takes no records'; }
has_filled_since() { (($(fillings) > $1)); }
write_singly() { write_to "$1" -X batch.num.messages=1 -X max.in.flight=1 -l "$work/more"; }
has_written_twice() { timeout 60 kcat -b "$bootstrap" -C -t "$1" -e -q | cmp - <(cat "$work/more" "$work/more"); }

# A block that a copy shares needs new space for each write, also in the journal and where space was reserved.
check_full_after_reflink() { # TOPIC RECORDS BYTES-OF-EACH
  local before
  seq -f "%0$3g" "$2" >"$work/more"
  check "XFS, $1: a new topic takes records" write_singly "$1"
  cp -a --reflink=always "$disk/data" "$disk/copy"
  before=$(fillings)
  fallocate -l "$(($(df --output=avail -m "$disk" | tail -n 1) - 16))M" "$disk/filler"
  cat /dev/zero >>"$disk/filler" 2>/dev/null
  write_singly "$1" &
  background=($!)
  check "XFS, $1: more of them find the disk full after a reflink copy" await 30 has_filled_since "$before"
  rm -r "$disk/filler" "$disk/copy"
  check "XFS, $1: they are taken when there is space" wait "${background[@]}"
  cluster kill 0 && start_node
  check "XFS, $1: and are there once after a crash" has_written_twice "$1"
}
check_reflinks() {
  check_full_after_reflink tiny 1 10
  check_full_after_reflink small 40 30000
}

run_on() { # NAME MOUNT CHECK
  reason=$("$2" 2>&1) || { skip "$1" "it cannot be mounted here: ${reason%%$'\n'*}"; return; }
  cluster configure --nodes 1 --port 0 --set log.scrub.interval.ms=100 >/dev/null
  sed -i "s|^log.dirs=.*|log.dirs=$disk/data|" "$work/cluster/0/server.properties"
  bootstrap=$(cluster bootstrap)
  check "$1: a node starts" start_node &&
    check "$1: takes small batches, which go through the journal" kcat -b "$bootstrap" -P -t numbers -X batch.num.messages=50 \
      -X max.in.flight=1 -l "$work/records" &&
    cluster kill 0 && check "$1: starts after a crash" start_node && check "$1: with all records" has_records && "$3"
  cluster clean
  umount "$disk"
}

run_on overlayfs mount_overlay check_cold_reads
! mountpoint -q "$below" || umount "$below"
run_on Btrfs mount_btrfs check_compression
run_on "sectors of 16 KiB" mount_large_sectors check_no_errors
run_on NTFS mount_without_case check_case
run_on XFS mount_xfs check_reflinks
