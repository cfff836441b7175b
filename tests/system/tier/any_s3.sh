#!/usr/bin/env bash
# Three nodes with the store that the argument names, and Amazon's variables in the environment. stores_long.py and other_stores.py run it.
url=${1:?usage: any_s3.sh s3://BUCKET/PREFIX}
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

start_tiered_cluster 3 "$url"
must "a tiered topic" admin create years 1 3 "${tiered[@]}" segment.ms=500
must "gets records" send_numbered years 0 20000
must "which leave the brokers" await_slowly offset_is years earliest-local '== 20000'
victim=$(leader_of 0 years 0)
must "the leader is killed" cluster kill "$victim"
must "more records come" send_numbered years 20000 30000
must "and are copied" await_slowly offset_is years latest-tiered '== 29999'
check "all are read" has_numbered years 0 30000
check "a restore finds them" await_slowly shows 'years.*30000' "$skiff" restore --verify "$url"
must "the leader comes back" come_back "$victim"
check "doctor finds one store" await_slowly shows "all brokers see the same object store" tool doctor
must "the topic is deleted" tool topics --delete --topic years
check "and gone from the store" await_slowly eval '! shows years "$skiff" restore --verify "$url"'

must "another topic" admin create kept 1 3 "${tiered[@]}" segment.ms=500
must "gets records" send_numbered kept 0 10000
must "and the store has them" await_slowly shows 'kept.*10000' "$skiff" restore --verify "$url"
must "the cluster is lost" cluster clean
start_cluster 1
must "a new one is restored from the store" tool restore "$url" --topic kept --replication-factor 1
check "with all records" has_numbered kept 0 10000
