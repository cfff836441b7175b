# Sourced by the tests in this folder.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/compaction/keyed.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own cleaner"
command -v curl >/dev/null || skip_all "curl is not installed"

tool() { "$skiff" "$@" --bootstrap-server "$bootstrap"; }
start_cleaning_cluster() { # NODES [arguments of local-cluster.sh]
  start_cluster "$1" --set log.cleaner.backoff.ms=50 --set admin.http.listener=127.0.0.1:0 --set offsets.topic.num.partitions=1 "${@:2}"
}
page() { curl -sS --noproxy '*' "http://$(http_of "$1")$2"; } # NODE PATH
metric_is() { page "$1" /metrics | awk -v name="skiff_cleaner_$2" '$1 == name { print; is_so = $2 '"$3"' } END { exit !is_so }'; } # NODE NAME '> 0'
cleanings_of() { node_log "$1" | grep -c " $2-0: compacted up to"; } # NODE TOPIC
