# Read by the shell of each transcript. $SOURCE is the checkout.

# Apache Kafka's own tool: java_tool kafka-topics --list ...
java_tool() { "$SOURCE/tests/compat/kafka-tool.sh" "$@"; }

# One node on localhost:9092; it serves when this returns. The arguments are for the server.
start_node() {
  bin/skiff server "$@" >>node.log 2>&1 &
  until "$SOURCE/build/release/probe" ready 1 localhost:9092 >/dev/null; do
    kill -0 $! || return 1
    sleep 0.02
  done
}

# deploy/local-cluster.sh. `cluster start --wait` gives nodes 0, 1 and 2 on localhost:9092 to 9094.
cluster() { SKIFF_SERVER=/tmp/kafka/bin/skiff "$SOURCE/deploy/local-cluster.sh" "$@" --dir /tmp/cluster >>cluster.log; }

# The next two take a client of tests/compat/clients, for which the transcript says `needs client:NAME`.
export KAFKA_OPTS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn'
# java_with CLIENT CLASS-OR-SOURCE ARGUMENT...
java_with() { java $KAFKA_OPTS -cp "$SOURCE/build/compat/$1/classes:$SOURCE/build/compat/$1/libs/*" "${@:2}"; }
# Fills libs/ as a download of Kafka has it.
download_kafka() { mkdir libs && ln -s "$SOURCE"/build/kafka-[0-9]*/libs/* libs && ln -sf "$SOURCE/build/compat/$1"/libs/* libs; }
