#!/usr/bin/env bash
# For each alert: causes the trouble, sees the alert fire in a real Prometheus, runs the steps of its page, and sees all alerts end.
#
#   tests/system/runbook/alerts.sh [ALERT]...
. "$(dirname "${BASH_SOURCE[0]}")/../disks/volumes.sh"
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need python3 curl jq kcat prlimit ss

# ---- Prometheus ------------------------------------------------------------------------------------------------------
# Debian's packages are only unpacked, because installing them would start a service. Newer releases have promtool in a package of its own.
find_prometheus() {
  local folder=$root/build/prometheus program
  PATH=$PATH:$folder/usr/bin
  for program in prometheus promtool; do
    command -v "$program" >/dev/null ||
      (cd "$work" && apt-get download "$program" && dpkg-deb -x "$program"_*.deb "$folder") >"$work/output" 2>&1 ||
      skip_all "$program is not installed, and apt-get cannot download it: $(tail -n 1 "$work/output")"
  done
}

# Runs the files of deploy/monitoring with this cluster's nodes, and with seconds in place of minutes.
start_prometheus() {
  local targets
  targets=$(for i in 0 1 2; do setting_of "$i" admin.http.listener; done | jq -Rnc '[inputs]')
  sed -E '/^ *for:/d; s/\[[0-9]+m\]/[10s]/g' "$monitoring/alerts.yml" >"$work/alerts.yml"
  sed "s/15s/1s/; s/targets: .*/targets: $targets/" "$monitoring/prometheus.yml" >"$work/prometheus.yml"
  prometheus=127.0.0.1:$(free_port)
  prometheus --config.file="$work/prometheus.yml" --storage.tsdb.path="$work/samples" --web.listen-address="$prometheus" \
    >"$work/prometheus.log" 2>&1 &
  background+=($!)
}
holds() { curl -fsS "http://$prometheus/api/v1/query" --data-urlencode "query=$1" | jq -e '.data.result != []'; } # QUERY
firing() { curl -fsS "http://$prometheus/api/v1/alerts" | jq -r '.data.alerts[] | "\(.labels.alertname): \(.annotations.summary)"'; }

# Like `await`, at a pace that suits Prometheus. Lists the alerts if the time runs out.
eventually() { # COMMAND...
  local deadline=$((SECONDS + 90))
  until "$@"; do
    ((SECONDS < deadline)) || { firing; return 1; }
    sleep 0.3
  done
}
fires() { must "$page fires" eventually shows "^$page: .*$1" firing; } # REGEX for the summary
# All nodes were scraped for longer than the rules' interval after TIME, and no alert fires.
is_quiet() { holds "count(timestamp(skiff_build_info) > $1 + 2) == 3 unless on () ALERTS" >/dev/null; } # TIME

before_page() { on_node 1; }
after_page() {
  must "$page: all alerts have ended" eventually is_quiet "$(date +%s.%N)"
  must "$page: the first records and offsets are there" await 60 has_orders
}

# ---- troubles --------------------------------------------------------------------------------------------------------
fault() { printf '%s' "$2" >"$work/cluster/$1/fault"; } # NODE PLAN (tests/system/disks/disk_fault.c)
free_mb() { df -m --output=avail "$TEST_VOLUMES/$1" | tail -n 1; } # NODE
leave_free() { given fallocate -l "$(($(free_mb "$1") - $2))M" "$TEST_VOLUMES/$1/somebody-elses"; } # NODE MEGABYTES
produce_megabytes() { head -c "$2M" /dev/zero | tr '\0' x | fold -w 10000 | kcat -b "$bootstrap" -P -t "$1"; } # TOPIC COUNT
has_no_table_worker() { ! pgrep -P "$(cat "$work"/cluster/*/pid | paste -sd,)" -f table-worker; }

# ---- the pages -------------------------------------------------------------------------------------------------------
page_skiffnoactivecontroller() {
  given cluster kill 0
  given cluster kill 2
  fires "skiff has no"
  given await 30 shows '"id":0.*"id":2' curl -s "http://$HTTP/ready"
  step 1 "the connection is refused"
  for i in 0 2; do on_node "$i" && step 2; done
  step 3
}

page_skiffmetadatarolledback() {
  local i keeper others=()
  given cluster stop
  for i in 0 1 2; do given cp -a "$TEST_VOLUMES/$i/data/controller" "$work/metadata$i"; done
  given cluster start --wait
  given cluster stop
  for i in 0 1 2; do given rm -r "$TEST_VOLUMES/$i/data/controller" && given mv "$work/metadata$i" "$TEST_VOLUMES/$i/data/controller"; done
  for i in 0 1 2; do given cluster restart "$i"; done
  fires "gone back in time"
  given eventually holds 'sum(skiff_metadata_rolled_back) == 3'
  step 1 "stop node [0-2] and run"
  keeper=$(grep -oPm1 'stop node \K[0-2]' "$work/output" | head -n 1)
  on_node "$keeper" && step 2 "only voter"
  for i in 0 1 2; do ((i == keeper)) || { others+=("$i") && on_node "$i" && step 3; }; done
  FIRST=${others[0]} SECOND=${others[1]} step 4
}

page_skiffdiskfailed() {
  create_topic spread --partitions 8
  fault 1 "fdatasync 5 /second/"
  given produce spread 1000 -X sticky.partitioning.linger.ms=0
  fires "$HTTP"
  step 1 "second is offline"
  fault 1 ""
  step 2
}

page_skiffdiskfull() {
  create_topic bulky segment.bytes=1048576 --partitions 1
  given produce_megabytes bulky 80
  leave_free 1 5
  fires "$HTTP"
  step 1 "bulky +1 +3 +[0-9.]+ MiB"
  BYTES=2000000 step 2
  step 3
  after_page
  relieve_volume 1
}

create_topic_here() { export TOPIC=$1 && given admin topics --create --topic "$1" --replica-assignment "$NODE"; } # NAME
page_skiffpartitionsoffline() {
  lose_the_complete_replica offline
  fires "without a leader: 1\."
  step 1 "offline +0 +- "
  find_raft_leader && on_node "$leader"
  step 2 "offline-0 gets no leader: broker $ahead is"
  on_node "$ahead"
  step 3
  same "$page: no record is lost" 15 "$(consume offline | wc -l)"
}

page_skiffunderminisr() {
  create_topic pairs --partitions 3 --replication-factor 2
  given cluster kill 1
  fires "replicas: [1-9]"
  step 1 "pairs +[0-9].*lacks 1"
  step 3
  for i in 0 1 2; do check "$page: partition $i takes records without the node" produce pairs 10 -p "$i"; done
  step 2
  step 4 "min.insync.replicas"
}

page_skiffuncleanelection() {
  lose_the_complete_replica unclean
  given eventually holds 'skiff_offline_partitions > 0'
  given admin topic apply unclean unclean.leader.election.enable=true
  fires "skiff has elected"
  find_raft_leader && on_node "$leader"
  given await 30 shows "was not in sync" node_log "$leader"
  step 1 "unclean-0 \(broker $behind\)"
  step 2 "unclean.leader.election.enable"
  on_node "$ahead"
  step 3
  same "$page: the topic has the records of the elected replica" 10 "$(consume unclean | wc -l)"
  check "$page: the others are set aside" shows "Offsets 10 to 14 " cat "$TEST_VOLUMES/$ahead"/*/unclean-0.*-stray/skiff.set-aside
  given rm -r "$TEST_VOLUMES/$ahead"/*/unclean-0.*-stray
}

page_skiffreplicadamaged() {
  create_topic_here rotten
  for i in 1 2; do given produce rotten 1; done
  given cluster stop 1
  given dd of="$(find "$TEST_VOLUMES/1" -path '*/rotten-0/*.log')" bs=1 seek=62 conv=notrunc <<<rot
  given cluster restart 1 --wait
  consume rotten >"$work/output" 2>&1
  fires "$HTTP .*: 1\."
  step 1 "rotten-0/.*offsets 0 to 0"
  PARTITION=0 OFFSET=1 step 3
  same "$page: the later record can be read" 1 "$(consume rotten)"
}

page_skiffrecordssetaside() {
  lose_the_complete_replica overtaken
  given admin topic apply overtaken unclean.leader.election.enable=true
  given produce overtaken 1
  given cluster restart "$ahead" --wait
  on_node "$ahead"
  fires "$HTTP .*: 1\."
  check "$page: doctor says it" shows "node $ahead has set aside" admin doctor
  local aside
  aside=$(find "$TEST_VOLUMES/$ahead" -name 'overtaken-0.*-stray')
  DATA=$TEST_VOLUMES/$ahead step 1 "Offsets 10 to 14 of overtaken-0"
  ASIDE=$aside step 2 "offset: 10 .*payload: 1.*offset: 14 .*payload: 5"
  ASIDE=$aside step 3 "Restored 5 records to overtaken-0, from offset 11 on"
  ASIDE=$aside step 4
}

page_skifftransactionhangs() {
  set_setting 1 transaction.hanging.grace.ms 40000 && given cluster restart 1 --wait
  create_topic_here ledger
  coproc producer { exec kcat -q -b "$bootstrap" -P -t ledger -X transactional.id=lost; }
  seq 2000 >&"${producer[1]}"
  given await 60 shows . kcat -q -b "$bootstrap" -C -e -t ledger -X isolation.level=read_uncommitted
  kill -9 "$producer_PID"
  given "$tools/admin" "$bootstrap" delete __transaction_state
  given produce ledger 1 -X transactional.id=other
  fires "$HTTP does not end"
  step 1 "ledger-0: .* at offset 0, .* hangs"
  PARTITION=0 OFFSET=0 step 2
  same "$page: consumers get the later transaction" 1 "$(consume ledger)"
}

page_skiffnodedown() {
  given cluster kill 1
  fires "$HTTP of skiff"
  step 1 "down|unreachable"
  step 2 INFO
  step 3
}

page_skiffbrokerfenced() {
  given cluster pause 1
  fires "do not serve: 1\."
  step 1 down
  find_raft_leader && on_node "$leader"
  step 2 "broker 1 is fenced: it has sent no heartbeat"
  on_node 1
  step 3
}

page_skiffunderreplicated() {
  given cluster stop 1
  fires "not in sync: [1-9]"
  step 1 "orders +0 [ 0-9,]*lacks 1"
  step 2 INFO
  step 3
}

warn_before() { set_setting 1 log.dir.full.warning.ms "$1" && given cluster restart 1 --wait; } # MILLISECONDS
page_skiffdiskfullsoon() {
  create_topic chatty --partitions 1
  warn_before 72000
  given fill_slowly_until 1 shows 'will be full' node_log 1
  check "$page fires" fill_slowly_until 1 shows "^$page: $DATA on $HTTP will be full" firing
  step 1 "$DATA will be full"
  step 2 disk.priority
  relieve_volume 1
  warn_before 21600000
}

page_skiffdiskfilling() {
  create_topic growing segment.bytes=1048576 --partitions 1
  given produce_megabytes growing 40
  leave_free 1 35
  fires "$DATA on $HTTP has 1[0-9.]+%"
  step 1 "growing +1 +3 +[0-9.]+ MiB"
  AGE=1s step 2
  after_page
  relieve_volume 1
}

page_skiffdiskslow() {
  client_start "$bootstrap" slow --rate 100 --lines 100
  given ask await-acks
  fault 1 "fdatasync -500 /skiff.journal"
  fires "$HTTP takes [0-9.]+m?s"
  step 1 skiff_flush_seconds_count
  step 2
  check "$page: the other nodes take records" ask await-acks
  fault 1 ""
  step 3
  check "$page: nothing is lost, doubled or reordered" client_finish
}

page_skiffoutoffiles() {
  local files=("/proc/$(node_pid 1)/fd"/*)
  given prlimit --pid "$(node_pid 1)" --nofile=$((${#files[@]} * 9 / 8)):
  fires "$HTTP uses [0-9.]+%"
  step 1 "[0-9]+ 127.0.0.1"
  FILES=$(ulimit -Hn) step 2
}

page_skifflimitnear() {
  local address
  address=$(cut -d, -f2 <<<"$bootstrap")
  given cluster stop 1
  KAFKA_HEAP_OPTS=-Xmx16M given cluster start --wait
  given await 60 admin leader-election --election-type preferred --all-topic-partitions
  given python3 "$here/take_ids.py" "${address##*:}"
  fires "$HTTP uses [0-9]+% of its limit transaction_bytes"
  step 1 "transactional.id.expiration.ms"
  TIME=1ms step 2 # an id that is not due at the one early sweep would stay until the hourly one
  given await 60 shows 'used_ratio.limit="transaction_bytes". 0$' curl -fsS "$HTTP/metrics"
  given admin cluster config --unset transactional.id.expiration.ms
  TIME=1h step 3
  given admin cluster config --unset producer.id.expiration.ms
  given cluster stop 1
  given cluster start --wait
}

page_skiffstorefailing() {
  create_topic archive remote.storage.enable=true segment.ms=100 --partitions 1 --replication-factor 1
  on_node "$(leader_of 0 archive 0)"
  given mv "$work/bucket" "$work/unmounted"
  given produce archive 10
  fires "to the object store keep failing"
  step 1 "$work/bucket" "lag_bytes [1-9]"
  given mv "$work/unmounted" "$work/bucket"
}

page_skiffgrouplag() {
  export GROUP=reports
  create_topic clicks --partitions 1 --replication-factor 2
  given produce clicks 150001
  given "$tools/admin" "$bootstrap" commit reports clicks 1
  fires "reports is 150k records behind in clicks"
  step 1 150000
  step 3 150001
}

page_skiffdeadletters() {
  create_topic_here jobs
  given produce jobs 1
  given admin group reset jobs --share --topic jobs --to earliest --yes
  given python3 "$here/reject_job.py" "$(address_of "$NODE")" jobs
  fires "given up on records"
  step 1 "given up on 1 record"
  given admin topics --delete --topic dlq.share-groups
}

page_skifflinkbehind() {
  create_link standby
  bootstrap=$link_source given admin topics --delete --topic standby
  bootstrap=$link_source given produce standby 5
  fires "standby is stuck"
  step 1 "deleted and created again"
  step 2 "offsets 0 to 9 aside"
  given await 60 shows "^ready" admin link status standby
  given rm -r "${TEST_VOLUMES:?}"/*/*/standby-0.*-stray # or SkiffRecordsSetAside stays
}

page_skifflinksourcegrows() {
  create_link moved
  given admin link failover moved --yes
  bootstrap=$link_source given produce moved 5
  fires "has 5 more"
  step 1 "offsets 10 to 14"
  step 2
}

page_skifftablestuck() {
  create_table renewed
  given admin topics --delete --topic renewed
  create_topic renewed iceberg.mode=append iceberg.commit.ms=1000
  fires "renewed has not been"
  step 1 "deleted and created again"
  step 2 "running again"
  given admin topic config renewed iceberg.mode=off
}

page_skifftablebehind() {
  create_topic lagging iceberg.mode=append iceberg.commit.ms=1h iceberg.hold.bytes=1MB segment.bytes=1048576
  given await 60 shows "running +0 " admin table status lagging
  given produce lagging 300000 -p 0
  fires "lagging is so far behind"
  step 1
  step 2 running
  given admin topic delete lagging --yes
}

page_skifftablegap() {
  create_table emptied
  given admin topic config emptied iceberg.mode=off
  given await 60 has_no_table_worker
  given produce emptied 5
  given admin topic empty emptied --yes
  given admin topic config emptied iceberg.mode=append
  fires "emptied has missed records"
  step 1 "records of 5 offsets"
  step 2
  given admin topic config emptied iceberg.mode=off # or the alert stays for a day
}

page_skifffewvoters() {
  given admin quorum remove 1 --yes
  fires "Voters: 2\."
  step 1 "1 +learner"
  step 2
}

page_skiffmixedversions() {
  find_previous_release || return
  install_on 1 "$released" && given cluster restart 1 --wait
  fires "run 2 different"
  step 1 "[+]${last_release:0:7} "
  PACKAGE=$tools/skiff step 2
}

find_prometheus
check "promtool accepts the config and its rules" promtool check config "$monitoring/prometheus.yml"
check "the rules wait, and keep clusters apart" promtool test rules "$here/timing.yml"

configure_nodes 3
for i in 0 1 2; do
  given give_volume "$i" 200m
  set_setting "$i" log.dirs "$TEST_VOLUMES/$i/data,$TEST_VOLUMES/$i/second"
  set_setting "$i" remote.log.storage.system.enable true
  set_setting "$i" remote.log.storage.url "file://$work/bucket"
  set_setting "$i" remote.log.manager.task.interval.ms 100
  set_setting "$i" iceberg.warehouse "file://$work/lake"
done
mkdir "$work/bucket" "$work/lake"
given cluster start --wait
start_prometheus
create_orders
must "a sound cluster has no alert" eventually is_quiet "$(date +%s.%N)"
has_data() { produce traffic 100 && "$here/queries.py" data "$monitoring" "$prometheus"; }
check "every query of the dashboard has data" eventually has_data
tail -n 1 "$work/output" | sed 's/^/# /'

run_pages Alerts "$@"
kill "${background[@]}" && wait "${background[@]}"
background=()
