#!/usr/bin/env bash
# The life of tiered topics on three nodes, with a directory as the store.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

refuses() { local text; ! text=$("${@:2}" 2>&1) && grep -qE -- "$1" <<<"$text" || ! echo "$text"; } # REGEX COMMAND...
set_on() { tool configs --alter --topic "$1" --add-config "$2"; }
count_is() { eval "(($(objects_of "$1" "$2") $3))"; } # TOPIC-ID SUFFIX '== 0'
local_bytes() { cat "$work"/cluster/*/*/"$1"-0/*.log | wc -c; }
is_small_locally() { (($(local_bytes "$1") < 3 * 1048576)); }
delete_below() {
  echo "{\"version\":1,\"partitions\":[{\"topic\":\"$1\",\"partition\":0,\"offset\":$2}]}" >"$work/offsets"
  tool delete-records --offset-json-file "$work/offsets"
}

start_tiered_cluster 3 "file://$objects"
must "a tiered topic" admin create years 1 3 "${tiered[@]}"
must "gets 8 MB" send_numbered years 0 40000
id=$(topic_id years)
must "they leave the leader" await_slowly offset_is years earliest-local '> 35000'
check "and the followers" await_slowly is_small_locally years
same "the topic still starts at 0" 0 "$(offset_at years earliest)"
check "all records are read" has_numbered years 0 40000
check "also from the middle" has_numbered years 12345 40000 -o 12345
time_ms=$(records_of years -o 20000 -c 1 -f %T)
same "a time is found" "$(records_of years -f '%T %o\n' | awk -v t="$time_ms" '!done && $1 >= t { print $2; done = 1 }')" "$(offset_at years "$time_ms")"
check "one manifest is left" await_slowly count_is "$id" .manifest '== 1'

victim=$(leader_of 0 years 0)
must "the leader is killed" cluster kill "$victim"
must "records come" send_numbered years 40000 60000
must "the next leader copies them" await_slowly offset_is years earliest-local '> 55000'
rm -rf "$work/cluster/$victim"/*/years-0
must "the first one comes back without its log" come_back "$victim"
check "and begins where the store ends" shows 'years-0: .*where the object store ends' node_log "$victim"
must "it leads again" await_slowly lead_from "$victim" years
check "and serves all records" has_numbered years 0 60000

check "DeleteRecords" shows 'low_watermark: 30001' delete_below years 30001
check "moves the start" has_numbered years 30001 60000
check "and reaches the store" await_slowly count_is "$id" .log '<= 7'
must "retention.bytes" set_on years retention.bytes=3000000
check "counts the store and the disk together" await_slowly offset_is years earliest '> 38000'
check "and keeps that much" offset_is years earliest '< 46500'

check "local retention may not exceed the total" refuses 'must not keep more' set_on years local.retention.bytes=4000000
check "tiering is not switched off by accident" refuses 'remote.log.delete.on.disable' set_on years remote.storage.enable=false
stored=$(($(offset_at years earliest-local) - $(offset_at years earliest)))
check "a verb counts the records that only the store has" shows "about $stored record.*only in the object store" \
  "$tools/skiff" topic apply years remote.storage.enable=false remote.log.delete.on.disable=true --dry-run -b "$bootstrap"
must "but on purpose" set_on years remote.storage.enable=false,remote.log.delete.on.disable=true
check "which empties the store" await_slowly count_is "$id" '' '== 0'
check "and leaves the local records" has_numbered years "$(offset_at years earliest-local)" 60000

must "a topic whose records expire" admin create brief 1 3 "${tiered[@]}" segment.ms=200
must "gets some" send_numbered brief 0 100
check "its open segment is copied after segment.ms" await_slowly offset_is brief latest-tiered '== 99'
must "retention.ms" set_on brief retention.ms=100
check "takes them from the store" await_slowly count_is "$(topic_id brief)" .log '== 0'
same "and the topic is empty" 100 "$(offset_at brief earliest)"

stored_bytes() { find "$objects" -type f -path "*/topics/$1/0/*.log" -printf '%s\n' | awk '{ sum += $1 } END { print sum + 0 }'; }
is_stored_below() { (($(stored_bytes "$1") < $2)); }
must "a tiered topic with repeated keys" admin create keys 1 3 remote.storage.enable=true segment.bytes=1048576 segment.ms=200
must "gets 3 MB" eval 'keyed_lines 1 40000 100 | send_keyed keys'
id=$(topic_id keys)
must "the store has them" await_slowly offset_is keys latest-tiered '== 39999'
check "all of them" eval "! is_stored_below $id 2500000"
must "it is compacted" set_on keys cleanup.policy=compact,min.cleanable.dirty.ratio=0
check "and so is the store" await_slowly is_stored_below "$id" 100000
must "it is deleted" tool topics --delete --topic keys
check "and so are its objects" await_slowly eval "[[ -z \$(find '$objects' -type f -path '*/topics/$id/*') ]]"
