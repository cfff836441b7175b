#!/bin/sh
# Runs a Java program of Apache Kafka, such as Connect or the word count of Streams. Skiff has no jars: they come from a download of Kafka.
set -eu
bin=$(dirname "$(readlink -f "$0")")
home=$(dirname "$bin")
libs=${KAFKA_LIBS:-$home/libs}
name=java is_daemon=false

usage() {
  cat <<TEXT
usage: kafka-run-class.sh [-daemon] [-name NAME] CLASS [ARGUMENT]...

  -daemon      run in the background, with the output in logs/NAME.out
  -name NAME   of that file

The jars are those in \$KAFKA_LIBS ($libs) and in \$CLASSPATH.

example: kafka-run-class.sh org.apache.kafka.streams.examples.wordcount.WordCountDemo
TEXT
}

while [ $# -gt 0 ]; do
  case $1 in
    -daemon) is_daemon=true ;;
    -name) name=${2:?-name needs a value} && shift ;;
    -loggc) ;;
    -h | --help) usage && exit ;;
    --version) exec "$bin/skiff" --version ;;
    *) break ;;
  esac
  shift
done
[ $# -gt 0 ] || { usage >&2 && exit 1; }
class=$1
shift

name_successor() { # TOOL ITS-USUAL-ARGUMENTS FIRST-GIVEN-ARGUMENT
  echo "${class##*.} is no longer a part of Kafka. Its successor: $1 --bootstrap-server localhost:9092 $2" >&2
  case $3 in -h | --help | --version) exec "$bin/$1" "$3" ;; esac
  exit 1
}

# Older tutorials start these tools by their class. Skiff has them itself.
case $class in
  kafka.Kafka) exec "$bin/kafka-server-start.sh" $($is_daemon && echo -daemon) "$@" ;;
  *kafka.tools.TransactionsCommand) exec "$bin/kafka-transactions.sh" "$@" ;;
  *kafka.tools.GetOffsetShell) exec "$bin/kafka-get-offsets.sh" "$@" ;;
  *kafka.tools.DumpLogSegments) exec "$bin/kafka-dump-log.sh" "$@" ;;
  *kafka.tools.ProducerPerformance) exec "$bin/kafka-producer-perf-test.sh" "$@" ;;
  kafka.admin.TopicCommand) exec "$bin/kafka-topics.sh" "$@" ;;
  kafka.admin.ConsumerGroupCommand) exec "$bin/kafka-consumer-groups.sh" "$@" ;;
  kafka.admin.DeleteTopicCommand) exec "$bin/kafka-topics.sh" --delete "$@" ;;
  kafka.admin.PreferredReplicaLeaderElectionCommand)
    echo "This tool is outdated: write kafka-leader-election.sh --election-type preferred" >&2
    case " $*" in ' ' | *' --path'*) ;; *) set -- "$@" --all-topic-partitions ;; esac
    exec "$bin/kafka-leader-election.sh" --election-type preferred "$@"
    ;;
  kafka.tools.ConsumerOffsetChecker) name_successor kafka-consumer-groups.sh '--describe --group GROUP' "${1:-}" ;;
  kafka.tools.SimpleConsumerShell) name_successor kafka-console-consumer.sh '--topic TOPIC --partition 0 --offset earliest' "${1:-}" ;;
esac

if ! ls "$libs"/kafka-clients*.jar >/dev/null 2>&1 && [ "${CLASSPATH:-}" = "" ]; then
  echo "${class##*.} is a Java program of Apache Kafka, and $libs does not have Kafka's jars. Download Kafka, then link its folder libs" \
    "there or name it in KAFKA_LIBS." >&2
  exit 1
fi
java=${JAVA_HOME:+$JAVA_HOME/bin/}java
command -v "$java" >/dev/null || { echo "${class##*.} is a Java program, and $java is not installed. Kafka 4 needs Java 17." >&2 && exit 1; }

set -- "$java" ${KAFKA_HEAP_OPTS:-} ${KAFKA_LOG4J_OPTS:--Dlog4j2.level=INFO} ${KAFKA_OPTS:-} -cp "${CLASSPATH:+$CLASSPATH:}$libs/*" "$class" "$@"
$is_daemon || exec "$@"
logs=${LOG_DIR:-$home/logs}
mkdir -p "$logs"
nohup "$@" >"$logs/$name.out" 2>&1 </dev/null &
