#!/usr/bin/env bash
# The steps of docs/operate/migrate.md from Kafka 2.8 with ZooKeeper to Skiff, and back to Kafka 3.9. Node 1 is the broker, node 0 the controller.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

use_release() { export KAFKA_RELEASE=$1 && . "$root/tests/compat/kafka-env.sh"; }
for release in 3.9.2 2.8.2; do
  use_release $release
  missing=$(kafka_missing)
  [[ -z $missing ]] || skip_all "$missing"
done

set_line() { sed -i "/^${2%%=*}=/d" "$(config_of "$1")" && echo "$2" >>"$(config_of "$1")"; } # NODE KEY=VALUE
restart_broker() { stop_nodes 1 && cluster restart 1 && await_brokers 1 1; }
dump_metadata() {
  "$root/tests/compat/kafka-tool.sh" kafka.tools.DumpLogSegments --cluster-metadata-decoder --files "$work"/cluster/0/data/__cluster_metadata-0/*.log
}
checksum() { kcat -b "$bootstrap" -C -t old -e -q -f '%p %o %T %k %s\n' | sort | sha256sum; }
check_records() { # WHERE
  check "$1: the topic has its setting" await 60 shows retention.ms=999999999 "$tools/admin" "$bootstrap" configs old
  same "$1: and its records" "$before" "$(checksum)"
  check "$1: more are written" write_numbers old
  check "$1: the group goes on where it was" group_goes_on old
  before=$(checksum)
}

configure_roles 2 1 1
skiff=$theirs first_broker=1 zookeeper=127.0.0.1:$(free_port)
sed -i "s|^server=.*|server=$theirs|" "$work/cluster/cluster"
for node in 0 1; do
  printf '%s\n' offsets.topic.replication.factor=1 offsets.topic.num.partitions=2 group.initial.rebalance.delay.ms=0 >>"$(config_of $node)"
done
cp "$(config_of 0)" "$work/controller.properties"
cp "$(config_of 1)" "$work/broker.properties"
sed -i -E '/^(process.roles|controller\.)/d; s/^node.id=/broker.id=/' "$(config_of 1)"
set_line 1 "zookeeper.connect=$zookeeper"
set_line 1 zookeeper.connection.timeout.ms=120000 # both start at once, and by default Kafka waits only 18 s for ZooKeeper
set_line 1 inter.broker.protocol.version=2.8
printf '%s\n' "dataDir=$work/zookeeper" "clientPort=${zookeeper#*:}" clientPortAddress=127.0.0.1 admin.enableServer=false >"$work/zookeeper.cfg"
kafka_prefix=exec kafka_java -Xmx128M -XX:TieredStopAtLevel=1 org.apache.zookeeper.server.ZooKeeperServerMain "$work/zookeeper.cfg" >"$work/zookeeper.log" 2>&1 &
background+=($!)

must "Kafka 2.8 starts" eval 'cluster restart 1 && await_brokers 1 1'
must "a topic" "$tools/admin" "$bootstrap" create old 3 1 retention.ms=999999999 message.format.version=2.8
must "with records" write_numbers old
must "of which a group reads some" eval 'kcat -b "$bootstrap" -G old -X auto.offset.reset=earliest -c 1000 -f "%p %o\n" old >"$work/old.read"'
before=$(checksum)
export KAFKA_CLUSTER_ID
KAFKA_CLUSTER_ID=$(sed -n 's/^cluster.id=//p' "$work/cluster/1/data/meta.properties")

use_release 3.9.2
must "1: the broker runs Kafka 3.9" restart_broker
set_line 1 inter.broker.protocol.version=3.9
must "2: and its protocol" restart_broker
check "with ZooKeeper it is not adopted" shows "must move to KRaft first" eval '! "$ours" adopt --config "$work/broker.properties" --dry-run'

for node in 0 1; do
  set_line $node "zookeeper.connect=$zookeeper"
  set_line $node zookeeper.metadata.migration.enable=true
done
set_line 0 inter.broker.listener.name=PLAINTEXT
grep '^controller\.' "$work/broker.properties" >>"$(config_of 1)"
must "3: a controller starts beside ZooKeeper" cluster restart 0
must "4: the broker knows it" restart_broker
must "the metadata is copied" await 200 shows "type.:.ZK_MIGRATION_STATE_RECORD.*State.:1" dump_metadata
cp "$work/broker.properties" "$(config_of 1)"
must "5: the broker runs without ZooKeeper" restart_broker
check "the migration has not ended, so it is not adopted" shows "migration from ZooKeeper has not ended" \
  eval '! "$ours" adopt --config "$work/controller.properties" --dry-run'
cp "$work/controller.properties" "$(config_of 0)"
must "6: and so does the controller" eval 'stop_nodes 0 && cluster restart 0 && await 200 shows "ZK_MIGRATION_STATE_RECORD.*State.:3" dump_metadata'
check_records "Kafka 3.9"
must "it stops" eval 'stop_nodes 1 && stop_nodes 0'

hand_over adopt 0
must "Skiff starts" start_as "$ours" 1
check_records Skiff
same "the cluster has the id that ZooKeeper gave it" "Cluster ID: $KAFKA_CLUSTER_ID" "$(tool cluster cluster-id)"
must "Skiff stops" eval 'stop_nodes 1 && stop_nodes 0'

hand_over export-kafka 0
must "Kafka 3.9 starts again" start_as "$theirs" 1
check_records "Kafka 3.9 again"
