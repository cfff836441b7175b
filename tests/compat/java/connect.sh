# Sourced, after tool_client.sh, by the drivers that run Kafka Connect. The driver says where its connectors are in `plugin_path`.

worker_settings() {
  printf '%s\n' "bootstrap.servers=$BOOTSTRAP" key.converter=org.apache.kafka.connect.json.JsonConverter \
    value.converter=org.apache.kafka.connect.json.JsonConverter key.converter.schemas.enable=true value.converter.schemas.enable=true \
    offset.flush.interval.ms=1000 "plugin.path=$plugin_path"
}
start_distributed() { # NAME PORT [KEY=VALUE]...
  {
    worker_settings
    printf '%s\n' "group.id=$PREFIX-workers" "listeners=http://127.0.0.1:$2" scheduled.rebalance.max.delay.ms=2000 session.timeout.ms=10000
    printf '%s\n' "offset.storage.topic=$PREFIX-offsets" "config.storage.topic=$PREFIX-configs" "status.storage.topic=$PREFIX-status"
    printf '%s\n' {offset,config,status}.storage.replication.factor=3 "${@:3}"
  } >"$WORK/$1.properties"
  start_tool "$1" connect-distributed "$WORK/$1.properties"
}
submit() { # PORT NAME KEY=VALUE...
  local settings
  settings=$(printf ',"%s"' "${@:3}" | sed 's/=/":"/g')
  rest "$1" /connectors -X POST -H 'Content-Type: application/json' -d "{\"name\":\"$2\",\"config\":{\"tasks.max\":\"1\"$settings}}"
}
