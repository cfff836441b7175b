# Sourced by the cluster tests in this folder.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/compaction/keyed.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own tiered storage"
command -v curl >/dev/null || skip_all "curl is not installed"

objects=$work/objects # the store's files lie below this folder
mkdir "$objects"
tool() { "$skiff" "$@" --bootstrap-server "$bootstrap"; }
# Small segments, of which none stays on the brokers once it is copied.
tiered=(remote.storage.enable=true segment.bytes=1048576 local.retention.bytes=0)
start_tiered_cluster() { # NODES URL [arguments of local-cluster.sh]
  start_cluster "$1" --set remote.log.storage.system.enable=true --set "remote.log.storage.url=$2" --set admin.http.listener=127.0.0.1:0 \
    --set remote.log.manager.task.interval.ms=100 --set log.retention.check.interval.ms=100 --set log.cleaner.backoff.ms=50 \
    --set remote.log.cache.bytes=4194304 --set offsets.topic.num.partitions=1 --set replica.fetch.backoff.ms=100 \
    --set log.segment.delete.delay.ms=0 "${@:3}"
}

numbered_lines() { awk -v from="$1" -v to="$2" 'BEGIN { for (i = from; i < to; i++) printf "%d:%0200d\n", i, i }'; } # FROM TO
# Record N has the key N, and the offset N.
send_numbered() { numbered_lines "$2" "$3" | send_keyed "$1" -X batch.num.messages=200; } # TOPIC FROM TO
has_numbered() { # TOPIC FROM TO [OPTION...]
  cmp <(numbered_lines "$2" "$3" | sed 's/^\([0-9]*\):/\1 &/') <(records_of "$1" -f '%o %k:%s\n' "${@:4}")
}
offset_at() { tool get-offsets --topic-partitions "$1:0" --time "$2" | cut -d: -f3; } # TOPIC earliest|earliest-local|latest-tiered|TIME
offset_is() { local offset; offset=$(offset_at "$1" "$2") && [[ -n $offset ]] && eval "(($offset $3))"; } # TOPIC WHICH '> 5'
objects_of() { # TOPIC-ID [SUFFIX]
  find "$objects" -type f -path "*/topics/$1/0/*" -name "*${2:-}" | wc -l
}
topic_id() { tool topics --describe --topic "$1" | sed -n 's/.*TopicId: \([^[:space:]]*\).*/\1/p'; }
tier_metric() { curl -sS --noproxy '*' "http://$(http_of "$1")/metrics" | awk -v name="skiff_tier_$2" '$1 == name { printf "%d\n", $2 }'; } # NODE NAME
is_in_sync() { shows '"under_replicated_partitions":0,"offline_partitions":0' tool node list --json; }
come_back() { cluster restart "$1" && await 60 "$probe" ready 3 ${bootstrap//,/ } && await_slowly is_in_sync; }
lead_from() { # NODE TOPIC
  echo "{\"version\":1,\"partitions\":[{\"topic\":\"$2\",\"partition\":0,\"replicas\":[$1,$((($1 + 1) % 3)),$((($1 + 2) % 3))]}]}" >"$work/plan"
  tool reassign-partitions --execute --reassignment-json-file "$work/plan"
  tool leader-election --election-type preferred --topic "$2" --partition 0
  [[ $(leader_of "$1" "$2" 0) == "$1" ]]
}
