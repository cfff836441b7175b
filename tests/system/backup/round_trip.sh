#!/usr/bin/env bash
# What clients see of a restored cluster is what they saw of the saved one. A backup that is damaged or unfinished, or that would overwrite
# something, changes nothing.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
saved=$work/saved far=7000000000

fill() (
  set -e
  admin create codecs 3 1 max.message.bytes=3000000
  for codec in none gzip snappy lz4 zstd; do
    seq 600 | sed "s/.*/key &:record & in $codec/" | send codecs -K: -z "$codec" -H "codec=$codec" -X batch.num.messages=20
  done
  head -c 1500000 /dev/urandom | base64 -w0 | send codecs -p 1 -X message.max.bytes=3000000
  admin create stamped 1 1 message.timestamp.type=LogAppendTime
  for topic in odd far emptied empty; do admin create "$topic" 1 1 retention.ms=-1; done
  raw skip_billions far 7
  for topic in stamped stamped odd far emptied; do raw odd "$topic" 1000000000000; done
  raw trim far $((far + 1))
  raw trim stamped 4
  raw trim emptied 6
  # These settings would refuse or change the records that the topics hold already.
  admin alter far cleanup.policy=compact message.timestamp.before.max.ms=1000
  admin alter codecs max.message.bytes=1000 compression.type=gzip segment.bytes=1048576
  raw commit readers far $((far + 4)) "a note"
  raw commit readers emptied 6 ""
  raw commit "other group" odd 2 größe
)

contents() {
  local topic
  for topic in $(topics); do
    echo "$topic: $(offset_of "$topic" -2) to $(offset_of "$topic" -1)"
    admin configs "$topic" | grep -v '^min.insync.replicas='
    read_all "$topic" -J | sed 's/"broker":[0-9]*,//' | LC_ALL=C sort
  done
}
is_as_before() { contents | cmp - "$work/before"; }

new_cluster 1
refuses "a cluster without topics" "the cluster has no topics" backup "$saved"
fill
same "a cluster is filled" 0 $? || exit
contents >"$work/before"
same "clients see its records" 3020 "$(grep -c '"offset"' "$work/before")"
refuses "a topic that is not there" "no topic of the cluster matches --topic od " backup "$saved" --topic far --topic od
must "a backup is made" backup "$saved"
prints_nothing "only its owner may read it" find "$saved" -perm /077
refuses "a directory that is in use" "is not empty" backup "$saved"
refuses "a file as the directory" "Not a directory" backup "$work/before"
refuses "no directory" "name one directory" backup
check "chosen topics are saved" backup "$work/some" --topic 'empt*' --topic odd
same "and no others" "emptied empty odd" "$(restore --verify "$work/some" | sed -n 's/^checked \(.*\):.*/\1/p' | xargs)"
cramped() (trap '' XFSZ && ulimit -f 100 && backup "$@")
refuses "a write that fails" "cannot write .*codecs/1: File too large.*is unfinished" cramped "$work/cramped"
if reason=$(why_lacking ptrace); then
  strace -y -e trace=fsync,/rename -o "$work/calls" "$tools/skiff" backup "$work/traced" --topic odd --bootstrap-server "$bootstrap" >/dev/null
  same "files and names are durable before the manifest appears" "0 odd records traced ${work##*/} manifest.new rename traced" \
    "$(sed -n -e 's|^fsync(.*/\(.*\)>).*|\1|p' -e 's/^rename.*/rename/p' "$work/calls" | xargs)"
else
  skip "files and names are durable before the manifest appears" "$reason"
fi
must "the cluster is destroyed" cluster clean
check "the backup is checked without a cluster" restore --verify "$saved"

# ---- what is refused -------------------------------------------------------------------------------------------------
new_cluster 3
flip() { python3 -c 'import sys; f = open(sys.argv[1], "r+b"); b = bytearray(f.read()); b[int(sys.argv[2])] ^= 1; f.seek(0); f.write(b)' "$@"; }
damaged() { # NAME REGULAR-EXPRESSION COMMAND...: the command runs in a copy of the backup
  rm -rf "$work/copy" && cp -r "$saved" "$work/copy" && (cd "$work/copy" && "${@:3}")
  refuses "$1" "$2.*Nothing was restored" restore "$work/copy"
}
damaged "a bit in the last record of the last topic" "stamped/0 is damaged in the batch at byte" flip records/stamped/0 -1
damaged "a bit in an offset" "odd/0 is damaged" flip records/odd/0 7
damaged "a bit in a length" "odd/0 is damaged" flip records/odd/0 8
damaged "a bit that the batch's checksum does not cover" "not the file that the manifest describes" flip records/odd/0 15
damaged "a file that is cut" "has 0 bytes instead of" truncate -s 0 records/odd/0
damaged "a file that is too long" "bytes instead of" truncate -s +1 records/odd/0
damaged "a missing file" "cannot open .*empty/0" rm records/empty/0
damaged "a bit in the manifest" "manifest is damaged" flip manifest 100
damaged "an empty manifest" "manifest is damaged" truncate -s 0 manifest
refuses "an unfinished backup" "has no manifest" restore "$work/cramped"
refuses "too few brokers" "use --replication-factor" restore "$saved" --replication-factor 4
refuses "a setting without a value" "takes KEY=VALUE" restore "$saved" --config retention.ms
refuses "an unknown setting" "INVALID_CONFIG" restore "$saved" --config retention=1
by_timestamp=(--config retention.by.arrival=false)
refuses "records that would expire at once" "topic odd: .*--let-expire" restore "$saved" "${by_timestamp[@]}" --config retention.ms=86400000
refuses "also with a unit" "topic odd: .*retention.ms=86400000 " restore "$saved" "${by_timestamp[@]}" --config retention.ms=1d
default() { "$skiff" cluster config --bootstrap-server "$bootstrap" "$@"; }
for setting in retention.bytes=1000 cleanup.policy=compact; do
  must "the cluster gets another default" default "log.$setting" --yes
  refuses "records that $setting would delete" "topic codecs: .*$setting.*--let-expire" restore "$saved" --topic codecs
  must "and loses it" default --unset "log.${setting%=*}"
done
must "another topic has a name of the backup" admin create stamped 1 3
refuses "a topic that exists" "topic stamped: it exists" restore "$saved"
kcat -b "$bootstrap" -G readers stamped 2>"$work/member" &
background+=("$!")
must "a group has a member" await 60 grep -q assigned: "$work/member"
refuses "a group that is at work" "group readers: it has members" restore "$saved" --topic far
kill "$!" && wait "$!"
same "none of these has created a topic" stamped "$(topics)"
must "the other topic is deleted" admin delete stamped

# ---- the restore -----------------------------------------------------------------------------------------------------
must "the backup is restored, with three replicas" restore "$saved" --replication-factor 3
matches "a default that differs is named" "odd: min.insync.replicas was 1 and will be 2" "$(<"$work/output")"
check "settings, log starts, offsets, times and their types, keys, values and headers are the same" await 30 is_as_before
same "committed offsets are back, without the old leader epochs" "emptied 0 6 -1 far 0 $((far + 4)) -1 a note odd 0 2 -1 größe" \
  "$({ raw committed readers && raw committed "other group"; } | xargs)"
same "a group goes on at its record" $((far + 4)) "$(timeout 60 kcat -q -b "$bootstrap" -G readers -c 1 -f %o far)"
refuses "a second restore" "it exists" restore "$saved"
for node in 0 1 2; do cluster kill "$node"; done
for node in 0 1 2; do cluster restart "$node"; done
must "all nodes are killed and come back" await 60 "$probe" ready 3 ${bootstrap//,/ }
check "and everything is still the same" await 60 is_as_before
echo new | send emptied
same "a partition without records goes on at its old end" 6:new "$(read_all emptied -f %o:%s)"
must "a topic is deleted by mistake" admin delete odd
check "it is restored alone, without offsets" restore "$saved" --topic odd --no-offsets --config retention.ms=86400000 --let-expire
same "so its group has none" "6 " "$(offset_of odd -1) $(raw committed "other group")"
