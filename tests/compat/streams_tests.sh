#!/usr/bin/env bash
# The published tests of Kafka Streams and of kafka-streams-groups that have variants for group.protocol=streams, unmodified, against nodes
# that are processes of their own. SKIFF_SERVER=tests/compat/kafka-node.sh runs them on Apache Kafka.
#
#   streams_tests.sh [CLASS-REGEX [METHOD-REGEX]]
. "$(dirname "${BASH_SOURCE[0]}")/../support/lib.sh"
act_like_kafka
. "$root/tests/compat/java/fetch.sh"

here=$root/tests/compat/streams-tests
build=$root/build/compat/streams-tests
class_limit=1800 # seconds
# Not here: KafkaStreamsTelemetryIntegrationTest needs a Java plugin in the broker, and IQv2StoreIntegrationTest repeats one start of an
# application for hundreds of kinds of store.
classes=(
  org.apache.kafka.streams.integration.{InternalTopic,IQv2EndpointToPartitions,StandbyTaskCreation,RebalanceProtocolMigration}IntegrationTest
  org.apache.kafka.streams.integration.{JoinWithIncompleteMetadata,HandlingSourceTopicDeletion,StreamsUncaughtExceptionHandler}IntegrationTest
  org.apache.kafka.tools.streams.{{List,Describe,Delete}StreamsGroup,{Delete,Reset}StreamsGroupOffset}Test
  org.apache.kafka.streams.integration.{KStreamRepartition,Eos,Restore,IQv2,IQv2VersionedStore,SmokeTestDriver,Metrics,RocksDBMetrics}IntegrationTest
)
# This test expects that a promoted standby restores nothing. But Kafka, like Skiff, revokes the standby before it assigns the active task,
# which closes the store. So the test passes only if it looks before the next assignment has been restored.
racing_test=shouldRecycleStateFromStandbyTaskPromotedToActiveTaskAndNotRestore

run_class() { # CLASS METHOD-REGEX
  local name=${1##*.}
  with_server timeout -k 10 "$class_limit" java -Xmx1G -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$build/classes:$build/libs/*" \
    -Dcluster.script="$root/deploy/local-cluster.sh" -Dcluster.dir="$work/cluster" -Djava.io.tmpdir="$work" \
    -Dlog4j2.configurationFile="$here/log4j2.properties" RunTests "$1" "$2" 2>"$work/$name.log" </dev/null || not_ok "$name: see $work/$name.log"
}

missing=$(needs java javac mvn && fetch "$here" "$build") || skip_all "$missing"
must "the harness compiles" javac -nowarn -proc:none -d "$build/classes" -cp "$build/libs/*" "$here"/*.java
mkdir -p "$build/classes/META-INF/services"
echo RunTests >"$build/classes/META-INF/services/org.junit.jupiter.api.extension.Extension"
for class in "${classes[@]}"; do [[ ! $class =~ ${1:-.} ]] || run_class "$class" "${2:-(?!$racing_test).*}"; done
