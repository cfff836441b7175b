#!/usr/bin/env bash
# A store is copied while its cluster works, as sync tools do it: they list first, and skip what is gone when they get to it.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

answer_of() { "$@" 2>&1; echo "status $?"; }
add_segment() { send_numbered years "$1" $(($1 + 100)) && await_slowly offset_is years latest-tiered "== $(($1 + 99))"; }
has_one_manifest() { (($(objects_of "$(topic_id years)" .manifest) == 1)); }
copy_listed() (
  mkdir "$work/copy" && cd "$objects" || exit
  while read -r key; do [[ ! -e $key ]] || cp --parents "$key" "$work/copy" || exit; done <"$work/listed"
)

start_tiered_cluster 1 "file://$objects"
must "a tiered topic" admin create years 1 1 "${tiered[@]}" segment.ms=200
for from in 0 100 200; do must "gets a segment" add_segment "$from"; done
must "the store has the topic" await_slowly shows 'years.*records 300' "$skiff" restore --verify "file://$objects"
must "and one manifest" await_slowly has_one_manifest
(cd "$objects" && find . -type f ! -name '.*') >"$work/listed"
must "a segment is added after the listing" add_segment 300
must "and the listed manifest is deleted" await_slowly has_one_manifest
must "the listed objects are copied" copy_listed

cluster clean
start_cluster 1
matches "a plain restore says what to do" "was copied while in use.*--from-segments.*status 1" "$(answer_of tool restore "file://$work/copy")"
check "the copy is restored from its segments" tool restore "file://$work/copy" --from-segments
check "with all records that the store had at the listing" has_numbered years 0 300
