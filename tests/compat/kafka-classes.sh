#!/usr/bin/env bash
# Records the classes that a node of Apache Kafka and its tools load, and writes them to an archive that a JVM maps at its start.
# The tests start these programs more than a thousand times, and they then take half the CPU time.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
# shellcheck source=kafka-env.sh
. "$here/kafka-env.sh"
work=$kafka_dir/training
export KAFKA_CLUSTER_DIR=$work/cluster KAFKA_SHORT_LIVED='' JDK_JAVA_OPTIONS="-XX:TieredStopAtLevel=1 -XX:DumpLoadedClassList=$work/%p.list"
tool() { "$here/kafka-tool.sh" "$1" --bootstrap-server "$("$here/kafka.sh" bootstrap)" "${@:2}"; }

mkdir -p "$work"
trap '"$here/kafka.sh" clean; rm -rf "$work"' EXIT
"$here/kafka.sh" start 1 --set offsets.topic.num.partitions=1
tool kafka-topics --create --topic t
tool kafka-console-producer --topic t <<<record
tool kafka-console-consumer --topic t --group g --from-beginning --max-messages 1
tool kafka-consumer-groups --describe --group g
tool kafka-configs --describe --topic t --all
"$here/kafka.sh" stop

# Each list numbers its classes from 0. Only classes of other loaders need the numbers, and those are left out.
sed '/ source: /d; s/ id: [0-9]*$//' "$work"/*.list | awk '!seen[$0]++' >"$work/classes"
JDK_JAVA_OPTIONS='' kafka_java -Xshare:dump -XX:+AOTClassLinking -XX:SharedClassListFile="$work/classes" -XX:SharedArchiveFile="$work/archive"
mv "$work/archive" "$kafka_classes"
