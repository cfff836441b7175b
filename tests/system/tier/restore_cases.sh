#!/usr/bin/env bash
# skiff restore from a forged store (forge_store.py): what counts in it, and what is refused. The new cluster has no store.
. "$(dirname "${BASH_SOURCE[0]}")/../backup/lib.sh"
store=$work/store url=file://$work/store

contents() { echo "$(offset_of "$1" -2)..$(offset_of "$1" -1)" "$(read_all "$1" -X isolation.level=read_uncommitted -f '%o=%s\n' | xargs)"; }
noted() { matches "$1" "note: $2" "$(<"$work/said")"; }
flip() { python3 -c 'import sys; f = open(sys.argv[1], "r+b"); b = bytearray(f.read()); b[-1] ^= 1; f.seek(0); f.write(b)' "$1"; }
damaged() { # NAME REGULAR-EXPRESSION FILES COMMAND...: the command gets the last of these files, in a copy of the store
  rm -rf "$work/copy" && cp -r "$store" "$work/copy" && "${@:4}" "$(compgen -G "$work/copy/forged/$3" | LC_ALL=C sort | tail -n 1)"
  refuses "$1" "$2.*Nothing was restored" restore "file://$work/copy"
}
fingerprint() { find "$store" -printf '%p %s %T@\n' | sort; }

must "a store is forged" python3 "$root/tests/system/tier/forge_store.py" "$store"
mkdir -p "$store/unrelated/files" "$work/void" && touch "$store/unrelated/files/a" "$store/README"
check "it is checked without a cluster" "$program" restore --verify "$url"
matches "committed records are counted" "checked txns: partitions 1, records 3," "$(<"$work/output")"
refuses "another kind of URL" "s3://BUCKET/PREFIX" "$program" restore --verify ftp://store
refuses "a directory that is not there" "cannot open the store's directory.*--timeout" "$program" restore --verify "$url-not" --timeout 1
refuses "an empty store" "has no tiered topics" "$program" restore --verify "file://$work/void"
refuses "another cluster" "no topics of cluster other, only of forged" "$program" restore --verify "$url" --cluster-id other
refuses "options of a store with a backup" "are for an object store" "$program" restore --verify "$store" --cluster-id forged
refuses "a backup into a store" "a backup goes to a directory" "$program" backup "$url"

new_cluster 1
many=topics/CwsLCwsLCwsLCwsLCwsLCw
damaged "a bit in the last record" "log is damaged: the checksum" "$many/0/*.log" flip
damaged "a segment that is cut" "log is damaged" "$many/0/*.log" truncate -s -1
damaged "a bit in an index" "index is damaged" "$many/0/*.index" flip
damaged "a bit in a manifest" "manifest is damaged" "$many/0/*.manifest" flip
damaged "an empty description of a topic" "topic is damaged" "$many/topic" truncate -s 0
damaged "a bit in the offsets" "--no-offsets.*offsets/0 is damaged" offsets/0 flip
damaged "a lost description of a topic" "has segments of a topic, but not [^ ]*/topic" "$many/topic" rm
check "the other topics can be chosen" restore --verify "file://$work/copy" --topic '*'
damaged "a lost manifest" "the store has lost the manifest of many-0.*--from-segments" "$many/0/*.manifest" rm
matches "its segments have all records" "many-0 is taken from its segments, which have offsets 0 to 199.*checked many: partitions 1, records 200," \
  "$(restore --verify "file://$work/copy" --from-segments 2>&1)"
for object in "$work/copy/forged/$many"/0/*040-*.{log,index}; do cp "$object" "${object%040-*}040-99-${object##*-}"; done
for ending in log index; do
  flip "$work/copy/forged/$many"/0/*040-99-*.$ending
  matches "of two copies the one with a damaged $ending is left out" "040-99-[^ ]*$ending is damaged.*checked many: partitions 1, records 200," \
    "$(restore --verify "file://$work/copy" --from-segments 2>&1)"
done
flip "$work/copy/forged/$many"/0/*180-*.index
refuses "but not the only copy" "180-[^ ]*index is damaged, and the store has no other copy" restore --verify "file://$work/copy" --from-segments
rm "$work/copy/forged/$many"/0/*180-*.index
matches "a segment without its index is named" "180-[^ ]*log has no index.*records 180," "$(restore --verify "file://$work/copy" --from-segments 2>&1)"
rm "$work/copy/forged/$many"/0/*040-*.log
refuses "but not across a gap" "no segment with offsets 40 to 59 of many-0" restore --verify "file://$work/copy" --from-segments
damaged "a lost segment" "the store has lost segments or the last manifest of many-0" "$many/0/*.log" rm
matches "the segments before it can be taken" "offsets 180 to 199 are lost.*checked many: partitions 1, records 180," \
  "$(restore --verify "file://$work/copy" --from-segments 2>&1)"
refuses "but that is no success" "has lost records of 1 partitions" restore --verify "file://$work/copy" --from-segments
cp -r "$store/forged" "$work/copy/forged2"
refuses "two clusters" "2 clusters: choose with --cluster-id among forged, forged2" restore "file://$work/copy"
check "of which one can be chosen" restore --verify "file://$work/copy" --cluster-id forged2
refuses "a deleted topic" "no topic of the store matches --topic deleted" restore "$url" --topic deleted
refuses "tiering that the cluster does not have" "needs tiered storage" restore "$url" --config remote.storage.enable=true
prints_nothing "no refusal has created a topic" topics

before=$(fingerprint)
must "the store is restored" restore "$url"
cp "$work/output" "$work/said"
same "it was only read" "$before" "$(fingerprint)"
same "deleted topics stay deleted" "empty grown halfway leaders many twin txns" "$(topics | xargs)"
same "a segment counts from its own start and from that of the log" "3..12 3=new3 5=new5 6=old6 7=old7 9=old9" "$(contents halfway)"
noted "compaction that was ahead of the store is named" "halfway-0 was compacted up to offset 15, but the store ends at 12"
same "aborted transactions are gaps" "2..11 2=good2 5=good5 9=good9" "$(contents txns)"
same "the newest whole manifest counts" "0..1 0=elected0" "$(contents leaders)"
noted "the broken one is named" "[^ ]*manifest lists objects that the store does not have"
same "the newest topic of a name counts" "0..1 0=newest0" "$(contents twin)"
same "a partition that the catalog lacks is restored" "2 late0" "$(read_all grown -f '%p %s')"
same "chunks keep their order" "0..200 $(seq 0 199 | sed 's/.*/&=n&/' | xargs)" "$(contents many)"
same "offsets are lowered to the end" $'halfway 0 12 -1 ahead\ntxns 0 5 -1 within' "$(raw committed readers)"
noted "with a note" "halfway: group readers had read more than the store has: 1 of its offsets are lowered to the end, by up to 87"
same "the topics are not tiered" "local.retention.ms=-2 remote.storage.enable=false retention.ms=-1" \
  "$(admin configs twin | grep -E '^(remote.storage.enable|(local.)?retention.ms)=' | sort | xargs)"
noted "with a note" "twin will not be tiered"
noted "what no store has is named" ".* has no ACLs, users, quotas"

# ---- a store that changes --------------------------------------------------------------------------------------------
# The command stops when it has printed what the store holds, because no broker answers.
meanwhile() { # NAME REGULAR-EXPRESSION COMMAND...
  local job
  rm -rf "$work/copy" && cp -r "$store" "$work/copy"
  : >"$work/said"
  cluster pause 0
  restore "file://$work/copy" --topic many >"$work/said" 2>&1 &
  job=$!
  await 60 grep -q "^The store of" "$work/said"
  "${@:3}"
  cluster resume 0
  wait $job
  matches "$1" "^status 1: .*$2.* still changes it.*Nothing was restored" "status $?: $(<"$work/said")"
}
admin delete many
folder=$work/copy/forged/$many/0 manifest=$(compgen -G "$store/forged/$many/0/*.manifest")
meanwhile "a segment goes" "log was deleted meanwhile" find "$folder" -name '*180-*.log' -delete
meanwhile "a manifest comes" "many-0 has got a new manifest" cp "$manifest" "$folder/00000000000000000002-0-00000000000000ff.manifest"
