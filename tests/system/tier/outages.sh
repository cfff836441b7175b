#!/usr/bin/env bash
# Three nodes and an S3 server that fails: producers and local readers go on, and the store ends up without a hole or an orphan.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

s3() { curl -fsS --noproxy '*' "$endpoint/-/$1"; }
has_hanging() { shows '^hanging [1-9]' s3 counts; }
of_leader() { tier_metric "$(leader_of 0 years 0)" "$1"; }
leader_has() { (($(of_leader "$1") > ${2:-0})); } # METRIC [MORE-THAN]
# The manifest names a segment's three objects, and no two segments begin at one offset.
is_tidy() {
  local segments
  segments=$(find "$objects" -path "*/topics/$id/0/*.log" -printf '%f\n' | cut -d- -f1 | sort -u | wc -l)
  (($(objects_of "$id") == 3 * segments + 1))
}

read -r endpoint < <(exec python3 "$root/tests/system/store/faulty_s3.py" "$objects" --key test:secret)
background+=($!)
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=$endpoint no_proxy=127.0.0.1
start_tiered_cluster 3 s3://skiff/cluster
must "a tiered topic" admin create years 1 3 "${tiered[@]}"
id=$(topic_id years)
must "gets records" send_numbered years 0 20000
must "which leave the brokers" await_slowly offset_is years earliest-local '> 15000'

must "the store refuses only the topic's description" s3 "fail?mode=error&verbs=PUT&match=$id/topic"
must "which changes" "$tools/skiff" topic apply years retention.bytes=999999999999 --yes --bootstrap-server "$bootstrap"
check "that counts as an error, because a restore would get the old one" await_slowly leader_has errors_total
must "the store takes it" eval 's3 heal && await_slowly grep -aq 999999999999 "$objects"/cluster/*/topics/"$id"/topic'
errors=$(of_leader errors_total)

must "the store answers every call with 503" s3 'fail?mode=slow_down'
check "a producer goes on" send_numbered years 20000 40000
check "the leader counts errors" await_slowly leader_has errors_total "$errors"
check "and what waits to be copied" leader_has copy_lag_bytes
check "and says what the store said" shows '\[tier\].*SlowDown' node_log "$(leader_of 0 years 0)"
check "the brokers keep the new records" has_numbered years 20000 40000 -o 20000
has_numbered years 0 40000 >"$work/reader" 2>&1 &
reader=$!
background+=("$reader")
must "the store is back" s3 heal
check "a reader of old records has only waited" wait "$reader"
check "the rest is copied" await_slowly offset_is years earliest-local '> 35000'

must "the store holds back the next segment" s3 'fail?mode=late&verbs=PUT&match=.log&count=1'
must "records come" send_numbered years 40000 50000
must "the leader is in the middle of a copy" await_slowly has_hanging
victim=$(leader_of 0 years 0)
must "and is killed" cluster kill "$victim"
check "the next leader copies these records" await_slowly offset_is years earliest-local '> 45000'
must "the first one comes back" come_back "$victim"
check "there is no orphan" await_slowly is_tidy
must "it leads again" await_slowly lead_from "$victim" years
must "and is paused" cluster pause "$victim"
must "then its old write arrives" s3 heal
must "and makes an orphan" await 20 eval '! is_tidy'
must "the leader goes on" cluster resume "$victim"
check "and deletes it" await_slowly is_tidy

for mode in wrong_bytes cut unanswered; do must "a tenth of the calls: $mode" s3 "fail?mode=$mode&rate=0.1"; done
must "records come" send_numbered years 50000 60000
check "and are copied" await_slowly offset_is years earliest-local '> 55000'
check "all records are right" has_numbered years 0 60000

must "the store hangs" eval 's3 heal && s3 "fail?mode=hang"'
check "a producer goes on" send_numbered years 60000 70000
must "a call hangs" await_slowly has_hanging
must "the leader is stopped" cluster stop "$victim"
check "which is a clean stop" test -e "$work/cluster/$victim/data/.kafka_cleanshutdown"
must "the store is back" s3 heal
check "nothing is lost" has_numbered years 0 70000
