#!/usr/bin/env bash
# Three nodes and a bucket: nothing is downloaded from one that verifies checksums, and log and doctor say what another one lacks.
# shellcheck source=tests/system/tier/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true no_proxy=127.0.0.1

first_segment_is_gone() { ! compgen -G "$work/cluster/*/data/years-0/00000000000000000000.log"; }
offload_to_bucket() { # NAME [options of faulty_s3.py]
  read -r AWS_ENDPOINT_URL < <(exec python3 "$root/tests/system/store/faulty_s3.py" "$objects/$1" --key test:secret "${@:2}")
  background+=($!)
  export AWS_ENDPOINT_URL
  start_tiered_cluster 3 s3://skiff/cluster
  must "$1: a tiered topic" admin create years 1 3 "${tiered[@]}"
  must "$1: gets records" send_numbered years 0 7000
  must "$1: which leave the leader" await_slowly offset_is years earliest-local '> 0'
  must "$1: and the followers" await_slowly first_segment_is_gone
  sent=$(curl -fsS --noproxy '*' "$AWS_ENDPOINT_URL/-/counts" | awk '$1 == "sent" { print $2 }')
}
all_logs() { for node in 0 1 2; do node_log "$node"; done; }

offload_to_bucket good
check "of a segment of 1 MiB, $sent bytes are downloaded" test "$sent" -lt 100000
check "doctor has no warning about the store" lacks '"store-(versions|conditions|checksums)"' tool doctor --json
check "all records are read" has_numbered years 0 7000
must "the cluster goes" cluster clean

offload_to_bucket poor --no-crc --versions --conditions ignored
check "each replica has downloaded it: $sent bytes" test "$sent" -gt 3000000
for name in versions conditions checksums; do
  check "doctor warns with store-$name" await_slowly shows "\"store-$name\"" tool doctor --json
done
for words in 'keeps versions.*NoncurrentVersionExpiration' 'conditional writes do not work' 'does not verify CRC-32C'; do
  check "the log says: $words" shows "WARN \[tier\].*$words" all_logs
done
