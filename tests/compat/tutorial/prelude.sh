# Read by the shell of each transcript. $SOURCE is the checkout.

# Apache Kafka's own tool: java_tool kafka-topics --list ...
java_tool() { "$SOURCE/tests/compat/kafka-tool.sh" "$@"; }
# And its download, as far as docs/operate/migrate.md needs it.
KAFKA=$SOURCE/tests/compat/tutorial/apache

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

# Nodes as old tutorials make them: 0 has config/server.properties, N an edited copy and port 9092 + N.
legacy_name() { if (($1)); then echo "server-$1"; else echo server; fi; }
legacy_copy() { # N...
  local n
  for n; do
    sed -E "s/^broker.id=.*/broker.id=$n/; s,^#?listeners=.*,listeners=PLAINTEXT://:$((9092 + n)),; s/^log.dirs=.*/&-$n/" \
      config/server.properties >"config/server-$n.properties"
  done
}
# Starts them at the same time; they serve when this returns.
legacy_start() { # N...
  local n starts=()
  for n; do bin/kafka-server-start.sh -daemon "config/$(legacy_name "$n").properties" & starts+=($!); done
  for n in "${starts[@]}"; do wait "$n" || return; done
  for n; do until (: <>"/dev/tcp/127.0.0.1/$((9092 + n))") 2>/dev/null; do sleep 0.05; done; done
}
legacy_kill() { # N...
  local n pid
  for n; do
    pid=$(<"logs/$(legacy_name "$n").pid") && kill -9 "$pid" || return
    while [[ -e /proc/$pid ]]; do sleep 0.01; done
  done
}
# The ids of the voters, as the broker at this address knows them: "0 1 2".
voters() { bin/skiff quorum status --bootstrap-server "${1:-localhost:9092}" | awk '$2 == "leader" || $2 == "voter" { print $1 }' | xargs; }
# How many partitions of a topic have three replicas in sync.
in_sync() { bin/kafka-topics.sh --describe --zookeeper localhost:2181 --topic "$1" 2>/dev/null | grep -cE 'Isr: [0-9],[0-9],[0-9]'; }

# Further machines with the addresses 192.168.7.N, in a network with this one. `on N COMMAND...` runs there.
add_machines() { # N...
  local n
  mount -t tmpfs none /run && ip link add lan up type bridge && ip address add 192.168.7.1/24 dev lan || return
  for n; do
    ip netns add "m$n" && ip link add "m$n" up master lan type veth peer eth0 netns "m$n" || return
    printf '%s\n' "address add 192.168.7.$n/24 dev eth0" 'link set eth0 up' 'link set lo up' | on "$n" ip -batch - || return
  done
}
on() { nsenter "--net=/run/netns/m$1" "${@:2}"; }
