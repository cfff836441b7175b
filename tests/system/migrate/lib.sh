# Sourced by the scenarios in this folder: a cluster that changes between Apache Kafka and Skiff, and what must stay the same meanwhile.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/compat/kafka-env.sh"
command -v kcat >/dev/null || skip_all "kcat is not installed"
export KAFKA_NODE_OPTS=${KAFKA_NODE_OPTS:--XX:TieredStopAtLevel=1}

replicas=3 first_broker=0
ours=$built_skiff theirs=$root/tests/compat/kafka-node.sh
config_of() { echo "$work/cluster/$1/server.properties"; }
all_nodes() { (cd "$work/cluster" && echo [0-9]*); }
tool() { "$ours" "$1" --bootstrap-server "$bootstrap" "${@:2}"; }

# ---- changing the program --------------------------------------------------------------------------------------------
start_as() { # PROGRAM BROKERS
  local node
  skiff=$1
  sed -i "s|^server=.*|server=$1|" "$work/cluster/cluster"
  for node in $(all_nodes); do cluster restart "$node" || return; done
  await_brokers "$2" $(all_nodes)
}
has_ended() { [[ ! -e /proc/$1 ]] || grep -q '^State:.Z' "/proc/$1/status"; }
await_brokers() { # COUNT NODE...: gives up when one of the nodes ends
  local node deadline=$((SECONDS + 280))
  until await 1 "$probe" ready "$1" "${bootstrap%%,*}"; do
    for node in "${@:2}"; do ! has_ended "$(node_pid "$node")" || return; done
    ((SECONDS < deadline)) || return
  done
}
# Kafka's broker waits five minutes for a quorum that has gone before it.
stop_nodes() { # NODE...
  local node pids=()
  for node; do pids+=("$(node_pid "$node")"); done
  kill "${pids[@]}"
  for node in "${pids[@]}"; do await 400 has_ended "$node" || return; done
}
# A segment that Kafka has left empty gets a batch header of 61 bytes.
record_files() { find "$work"/cluster/*/data* -name '*.log' -size +61c -regex '.*/[^/]*-[0-9]+/[^/]*' ! -path '*/__cluster_metadata-0/*' -exec sha256sum {} + | sort; }
save_files() { # COMMAND CONTROLLER...
  local node
  rm -f "$work"/*.handover
  for node in "${@:2}"; do "$ours" "$1" --config "$(config_of "$node")" --save "$work/$node.handover" || return; done
}
give_files() { # COMMAND NODE...
  local node
  for node in "${@:2}"; do "$ours" "$1" --config "$(config_of "$node")" "$work"/*.handover || return; done
}
hand_over() { # COMMAND CONTROLLER...
  local before
  before=$(record_files)
  must "$1: each controller saves its file" save_files "$@"
  must "$1: each node takes them" give_files "$1" $(all_nodes)
  same "$1: no file with records has changed" "${before:-there are none}" "$(record_files)"
}

# ---- what the cluster has --------------------------------------------------------------------------------------------
# Gives each broker a second log directory, and a listener with SCRAM. Sets `sasl_bootstrap`.
configure_extras() {
  local node file address
  for node in $(all_nodes); do
    file=$(config_of "$node") address=127.0.0.1:$(free_port)
    printf '%s\n' authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
      offsets.topic.num.partitions=3 transaction.state.log.num.partitions=3 group.initial.rebalance.delay.ms=0 \
      broker.heartbeat.interval.ms=200 log.cleaner.backoff.ms=200 >>"$file"
    grep -q '^process.roles=broker' "$file" || continue
    sed -i -e "s|^\(advertised.\)\?listeners=.*|&,SASL_PLAINTEXT://$address|" -e 's|^listener.security.protocol.map=.*|&,SASL_PLAINTEXT:SASL_PLAINTEXT|' \
      -e 's|^log.dirs=\(.*\)|&,\1-2|' "$file"
    printf '%s\n' sasl.enabled.mechanisms=SCRAM-SHA-512 \
      'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;' >>"$file"
    sasl_bootstrap=$address
  done
}

write_numbers() { seq -f "$1-%g" 3000 | sed 's/.*/&:&/' | kcat -b "$bootstrap" -P -t "$1" -K : -z lz4 -X enable.idempotence=true -X batch.num.messages=100; }
# Everything whose name begins with NAME. Some of it is changed or removed again, so that the metadata has a history.
fill_cluster() { # NAME
  "$tools/admin" "$bootstrap" create "$1" 3 "$replicas" retention.ms=999999999 segment.ms=600000 &&
    "$tools/admin" "$bootstrap" create "$1-gone" 1 1 cleanup.policy=compact file.delete.delay.ms=0 &&
    await 30 "$tools/admin" "$bootstrap" delete "$1-gone" &&
    await 30 "$tools/admin" "$bootstrap" partitions "$1" 4 && await 60 is_partition_led "$first_broker" "$1" 3 && write_numbers "$1" &&
    tool configs --alter --topic "$1" --delete-config segment.ms &&
    tool delete-records --offset-json-file <(echo "{\"version\":1,\"partitions\":[{\"topic\":\"$1\",\"partition\":0,\"offset\":7}]}") &&
    kcat -b "$bootstrap" -G "$1" -X auto.offset.reset=earliest -c 1000 -f '%p %o\n' "$1" >"$work/$1.read" &&
    tool configs --alter --user "$1" --add-config "SCRAM-SHA-512=[password=$1-secret]" &&
    tool configs --alter --user "$1" --client "$1" --add-config producer_byte_rate=9000000 &&
    tool configs --alter --broker-defaults --add-config "log.retention.ms=88888888${#1}" &&
    tool acls --add --allow-principal "User:$1" --allow-principal User:gone --operation Read --topic "$1" --resource-pattern-type prefixed &&
    await 30 shows User:gone tool acls --list &&
    tool acls --remove --force --allow-principal User:gone --operation Read --topic "$1" --resource-pattern-type prefixed &&
    await 30 lacks User:gone tool acls --list
}

# `skiff consumer-groups` asks in versions that Kafka 3 lacks. There group_goes_on checks the other partitions.
describe_offsets() { # NAME
  [[ ${KAFKA_RELEASE:-} != 3.* ]] || { "$tools/admin" "$bootstrap" committed "$1" "$1"; return; }
  tool consumer-groups --describe --group "$1" 2>/dev/null | awk '{ print $1, $2, $3, $4, $5 }' | sort
}
describe_cluster() { # NAME...
  local name
  tool cluster cluster-id || return
  tool topics --describe --exclude-internal | sed -E 's/\tLeader: [^\t]*//; s/\tIsr:.*//; s/\tConfigs:.*//' | sort || return
  tool configs --describe --broker-defaults | grep -o '^ *log.retention.ms=[0-9]*' || return
  tool acls --list | sort || return
  for name; do
    tool configs --describe --topic "$name" | sed 's/ synonyms=.*//' && tool configs --describe --user "$name" && tool configs --describe --user "$name" --client "$name" &&
      describe_offsets "$name" && kcat -b "$bootstrap" -C -t "$name" -e -q -f '%p %o %T %k %s\n' | sort || return
  done
}
are_all_in_sync() { is_silent tool topics --describe --under-replicated-partitions; }
remember_cluster() { await 60 are_all_in_sync && describe_cluster "$@" >"$work/remembered"; }
is_as_remembered() { describe_cluster "$@" | diff "$work/remembered" - >"$work/difference" || ! head -n 20 "$work/difference"; }

# Not with kcat: Kafka 4 refuses the SCRAM of librdkafka before 2.6.1.
list_topics_as() { # USER
  printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 \
    "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"$1\" password=\"$1-secret\";" >"$work/login"
  "$ours" topics --bootstrap-server "$sasl_bootstrap" --command-config "$work/login" --list 2>&1
}
# With what it has read before, the group has each record once.
group_goes_on() { # NAME
  kcat -b "$bootstrap" -G "$1" -X auto.offset.reset=earliest -e -f '%p %o\n' "$1" >>"$work/$1.read" &&
    diff <(kcat -b "$bootstrap" -C -t "$1" -e -q -f '%p %o\n' | sort) <(sort "$work/$1.read")
}

# ---- a table that the cluster has compacted ---------------------------------------------------------------------------
# Its first segment has only old values, and each of the others ends with one.
write_table() {
  awk 'BEGIN { large = sprintf("%05000d", 0); for (i = 0; i < 900; i++) print (i < 300 ? "hot" : "key" i) ":" large "\nhot:" i }' |
    kcat -b "$bootstrap" -P -t table -K : -X batch.num.messages=1 -X max.in.flight=20
}
read_table() { kcat -b "$bootstrap" -C -t table -o 0 -e -q -X auto.offset.reset=error -f '%k %o\n'; }
table_content() { read_table | awk '{ last[$1] = $2 } END { for (key in last) print key, last[key] }' | sort | sha256sum; }
is_table_compacted() { # No replica has more than the 601 keys and the 410 records of an active segment.
  local folder
  for folder in "$work"/cluster/*/data*/table-0; do
    (($("$ours" dump-log --files "$(echo "$folder"/*.log | tr ' ' ,)" 2>/dev/null | grep -c ' count: 1 ') <= 601 + 410)) || return
  done
}
begin_table() {
  "$tools/admin" "$bootstrap" create table 1 3 segment.bytes=1048576 min.cleanable.dirty.ratio=0 && write_table &&
    tool configs --alter --topic table --add-config cleanup.policy=compact && await 120 is_table_compacted
}

# ---- transactions ----------------------------------------------------------------------------------------------------
# Commits two, and is killed in the third. The next run with its id aborts that one.
leave_transaction_open() { "$tools/txn-client" bank "$bootstrap" "$1" written >>"$work/transfers"; (($? == 137)); }
read_transfers() { kcat -b "$bootstrap" -C -t ledger -e -q -X isolation.level=read_committed | cut -d ' ' -f 1 | sort; }
has_committed_transfers() { diff <(awk '$1 == "committed" { print $2; print $2 }' "$work/transfers" | sort) <(read_transfers); }

check_cluster() { # WHERE NAME...: after a change
  check "$1: all replicas get in sync" await 120 are_all_in_sync
  await 60 is_as_remembered "${@:2}"
  check "$1: ids, replicas, settings, quotas, users, ACLs, offsets and records are the same" is_as_remembered "${@:2}"
  check "$1: a group goes on where it was" group_goes_on "${@: -1}"
  same "$1: a user logs in, and sees only what is allowed" "${*: -1}" "$(list_topics_as "${@: -1}")"
  check "$1: a transactional id goes on" leave_transaction_open $((++transfer_runs)) 2>/dev/null
  check "$1: only what was committed is read" await 60 has_committed_transfers
  check "$1: the producer that has waited goes on" ask await-acks
}

begin_cluster() { # NAME
  transfer_runs=1
  must "topics, groups, users, ACLs and quotas are made" fill_cluster "$1"
  must "and a topic for transactions" "$tools/admin" "$bootstrap" create ledger 3 3
  must "one of them stays open" leave_transaction_open 1 2>/dev/null
  # With more in flight, librdkafka 2.0 gives up when Kafka answers NOT_ENOUGH_REPLICAS to the first and takes the rest for out of order.
  client_start "$bootstrap" stream --rate 200 --lines 100 --set reconnect.backoff.max.ms=500 --set max.in.flight=1 2>"$work/client.log"
  must "an idempotent producer writes all the time" ask await-acks
  must "all that is noted" remember_cluster "$1"
}
