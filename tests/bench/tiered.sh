# Sourced by bench.sh, after storage.sh: tiered storage, on one node. README.md explains the method.

tier_store=$work/store

# Kafka's reference plugin is among its tests, and keeps the objects in a directory.
choose_tier_settings() {
  local jar=$kafka_dir/plugin/kafka-storage-$kafka_version-test.jar
  settings+=(remote.log.storage.system.enable=true remote.log.manager.task.interval.ms=100 log.retention.check.interval.ms=100
    log.initial.task.delay.ms=0 log.segment.bytes=$((100 << 20)))
  [[ $system == kafka* ]] || { settings+=("remote.log.storage.url=file://$tier_store"); return; }
  [[ -e $jar ]] || mvn -q -B dependency:copy -Dartifact="org.apache.kafka:kafka-storage:$kafka_version:jar:test" -DoutputDirectory="${jar%/*}"
  settings+=("remote.log.storage.manager.class.path=$jar" "rsm.config.dir=$tier_store" remote.log.metadata.manager.listener.name=PLAINTEXT
    remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage
    rlmm.config.remote.log.metadata.topic.replication.factor=1 rlmm.config.remote.log.metadata.topic.min.isr=1
    rlmm.config.remote.log.metadata.topic.num.partitions=1)
}

open_segment_of() { find "$data/$1" -name '*.log' -printf '%f\n' | sort | tail -n 1 | sed 's/^0*//; s/\.log$//'; } # TOPIC-PARTITION
# Until each partition's offset of that kind is at least that of its open segment, plus MORE.
await_tier_offsets() { # TOPIC KIND MORE
  local deadline=$((SECONDS + 300)) topic partition offset is_there=0
  until ((is_there)); do
    ((SECONDS < deadline)) || { echo "bench: $system did not move $1 to the store" >&2; exit 1; }
    sleep 0.05
    is_there=0
    while IFS=: read -r topic partition offset; do
      ((offset >= $(open_segment_of "$topic-$partition") + $3)) && is_there=1 || { is_there=0; break; }
    done < <("$tools/skiff" get-offsets --bootstrap-server "$address" --topic "$1" --time "$2")
  done
}
set_topic() { "$tools/skiff" configs --bootstrap-server "$address" --alter --topic "$1" --add-config "$2" >/dev/null; }
copy_to_store() { set_topic "$1" remote.storage.enable=true && await_tier_offsets "$1" latest-tiered -1; }
drop_local_copy() { set_topic "$1" local.retention.bytes=1 && await_tier_offsets "$1" earliest-local 0; }
forget_pages() { sync -f "$work" && find "$@" -type f -exec dd if={} iflag=nocache count=0 status=none \; ; }

measure_catch_up() { # METRIC TOPIC
  local before read speed
  before=$(cpu_ticks)
  read -r read speed < <(load consume "$address" "$2")
  record "$1-cpu-s-per-gb" "$(per_gb $(($(cpu_ticks) - before)) "$read")"
  record "$1-mb-per-s" "$speed"
}

measure_copy() { # METRIC TOPIC
  local before began=${EPOCHREALTIME/./}
  before=$(cpu_ticks)
  copy_to_store "$2"
  record "$1-cpu-s-per-gb" "$(per_gb $(($(cpu_ticks) - before)) "$megabytes")"
  record "$1-mb-per-s" $((megabytes * 1000000 / (${EPOCHREALTIME/./} - began)))
}

measure_one_store() { # PREFIX
  mkdir -p "$tier_store"
  start_storage_node
  fill_topic warm 1 $((megabytes / 2)) && fill_topic bulk 1 "$megabytes" && fill_topic spread 16 $((megabytes / 4))
  load seal "$address" warm 1 && load seal "$address" bulk 1 && load seal "$address" spread 16
  copy_to_store warm && drop_local_copy warm && load consume "$address" warm >/dev/null
  touch_memory
  forget_pages "$data/bulk-0"
  [[ $1 != tier ]] || measure_catch_up tier-local bulk
  measure_copy "$1-copy" bulk
  drop_local_copy bulk && copy_to_store spread && drop_local_copy spread
  forget_pages "$tier_store"
  record "$1-first-record-us" "$(load seek "$address" spread 16 16)"
  measure_catch_up "$1-catch-up" bulk
  end_node KILL
  rm -rf "$tier_store"
}

measure_tiered() {
  local endpoint
  choose_system "$system" 1
  choose_tier_settings
  measure_one_store tier
  [[ $system == skiff* ]] && command -v python3 >/dev/null || return 0
  mkdir -p "$tier_store"
  read -r endpoint < <(exec python3 "$root/tests/system/store/faulty_s3.py" "$tier_store" --no-crc)
  helper_pid=$!
  settings+=(remote.log.storage.url=s3://skiff "remote.log.storage.s3.endpoint=$endpoint" remote.log.storage.s3.access.key.id=test
    remote.log.storage.s3.secret.access.key=test)
  measure_one_store s3
  kill "$helper_pid"
  helper_pid=
}
