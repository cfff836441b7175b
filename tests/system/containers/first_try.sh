#!/usr/bin/env bash
# A project that has run Kafka gets Skiff's image, with one node and with three. The commands in the logs are run as they are printed.
. "$(dirname "$0")/../../compat/kafka-env.sh"
download() { ! kafka_missing | grep .; }
. "$(dirname "$0")/engine.sh"
export COMPOSE_PROJECT_NAME=first-try COMPOSE_PROGRESS=quiet

voters_at() { for id in $(seq "$nodes"); do printf '%s\n' "$id@${1/N/$id}:1909$id"; done | paste -sd,; } # HOST, with N for the id
services() { seq -f kafka%g "$nodes"; }
has_brokers() { await 120 shows "^ $nodes brokers" kcat -b localhost:9091 -L -m 1; }
has_kafka_records() { has_brokers && await 60 has_records localhost:9091; }

# Leaves the directories of a stopped Kafka in of-kafka/NODES/ID.
run_kafka() {
  local id
  for id in $(seq "$nodes"); do
    printf '%s\n' "node.id=$id" process.roles=broker,controller "listeners=PLAINTEXT://localhost:909$id,CONTROLLER://localhost:1909$id" \
      controller.listener.names=CONTROLLER "controller.quorum.voters=$(voters_at localhost)" "default.replication.factor=$nodes" \
      "log.dirs=$work/of-kafka/$nodes/$id" >"kafka$id.properties"
    KAFKA_NODE_OPTS=-XX:TieredStopAtLevel=1 "$root/tests/compat/kafka-node.sh" server --config "kafka$id.properties" >"kafka$id.log" 2>&1 &
    background+=($!)
  done
  await 600 shows "^ $nodes brokers" kcat -b localhost:9091 -L -m 1 && produce localhost:9091 || return
  kill "${background[@]}"
  wait "${background[@]}"
  background=()
}

write_project() { # named|anonymous [LINE]...: the lines are for each service
  local id line
  echo 'volumes: {data1: {}, data2: {}, data3: {}}'
  echo 'services:'
  for id in $(seq "$nodes"); do
    cat <<END
  kafka$id:
    image: skiff
    ports: ["909$id:9092"]
    volumes: ["$work/of-kafka/$nodes/$id:/of-kafka:ro"$([[ $1 == anonymous ]] || echo ", data$id:/var/lib/kafka/data")]
    environment:
      KAFKA_NODE_ID: $id
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: $(voters_at kafkaN)
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_INTER_BROKER_LISTENER_NAME: INNER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_LISTENERS: PLAINTEXT://:9092,INNER://kafka$id:29092,CONTROLLER://kafka$id:1909$id
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:909$id,INNER://kafka$id:29092
END
    for line in "${@:2}"; do echo "    $line"; done
  done
} >compose.yaml

# The first containers stand in for those of Confluent's image, which declares the same volume. A named volume's folder is as one that is
# mounted from the host: it belongs to a user there, who has opened it to all.
change_image() { # named|anonymous OWNER [LINE]...
  local commands="cd /var/lib/kafka/data && cp -a /of-kafka/. . && chown -R $2 ."
  [[ $1 == anonymous ]] || commands+=' && chown 1002 . && chmod 777 .'
  docker compose down -v -t 0 >/dev/null 2>&1
  write_project "$1" 'user: "0"' "command: sh -c '$commands'"
  docker compose up && write_project "$1" "${@:3}" && docker compose up -d
}

log_of() { docker compose logs --no-log-prefix "$1"; }
all_log() { for service in $(services); do await 60 shows "$1" log_of "$service" || return; done; } # REGEX
run_printed() { bash -c "${2//SERVICE/$1}" </dev/null; }                                             # SERVICE COMMAND
checksums() { docker compose exec -T kafka1 sh -c "cd $1 && find . -type f -exec md5sum {} + | sort"; }

follow_steps() {
  local service step command
  all_log '^skiff: +5\. ' || return
  for service in $(services); do log_of "$service" >"$service.advice"; done
  sed -i "/^    image:/a\\    $(grep -m 1 -oP '^skiff: +0\. add \Kuser: \S+' kafka1.advice)" compose.yaml
  for step in 1 2 3 4 5; do
    for service in $(services); do
      command=$(grep -m 1 -oP "^skiff: +$step\. \K.*" "$service.advice") && run_printed "$service" "$command" || return
    done
  done
}

for nodes in 1 3; do
  must "$nodes: Kafka takes records" run_kafka
  must "$nodes: the image changes, without a volume in the file" change_image anonymous 1000
  check "$nodes: the nodes start" has_brokers
  check "$nodes: and warn of Kafka's records" all_log "WARNING: /var/lib/kafka/data is an anonymous volume with Kafka's data"
  check "$nodes: but not of the mapped port" all_log 'INFO .*localhost:909., which works on the host if this container publishes 909.:9092'
  check "$nodes: they take records" kcat -b localhost:9091 -P -t new <<<hello
  must "$nodes: the containers are replaced" docker compose up -d --force-recreate
  must "$nodes: the nodes start again" has_brokers
  same "$nodes: and have those records" hello "$(kcat -b localhost:9091 -C -t new -e -q)"
  same "$nodes: Kafka's files are unchanged" "$(checksums /of-kafka)" "$(checksums /var/lib/kafka/data)"
  must "$nodes: the printed steps run" follow_steps
  check "$nodes: and give Kafka's records" has_kafka_records

  must "$nodes: the image changes, with named volumes of Bitnami's user" change_image named 1001
  check "$nodes: the nodes refuse them" all_log "has Kafka's data. To start without it, give the service another volume"
  must "$nodes: the printed steps run" follow_steps
  check "$nodes: and give Kafka's records" has_kafka_records
  docker compose down -v -t 0
done

nodes=1
adopt() { docker compose run --rm -T "${@:2}" kafka1 /opt/skiff/adopt ${1:+"$1"} 2>&1 </dev/null; } # OPTION [OPTION_OF_RUN]...
must "the image changes, with a read-only root" change_image anonymous 1000 'read_only: true'
check "the node starts" has_brokers
matches "adopt without the printed volume says what is wrong" 'A new container gets new anonymous volumes' "$(adopt '')"

must "the image changes, with a named volume" change_image named 1000
check "the manual has the printed commands" all_log '^skiff: +5\. '
same "word for word" "$(log_of kafka1 | grep -oP '^skiff: +\d\. \K.*' | sed s/SERVICE/kafka/)" \
  "$(page_block docs/operate/containers.md 'docker compose stop')"
matches "a handover file is not saved in a container that goes" 'add -v skiff-handover:/mnt/handover' "$(adopt --save)"

rm -r of-kafka/1/1/__cluster_metadata-0
printf '%s\n' version=0 broker.id=1 cluster.id=4L6g3nShT-eMCtK--X86sw >of-kafka/1/1/meta.properties
must "the image changes after a Kafka with ZooKeeper" change_image anonymous 0
check "the node starts" has_brokers
check "and says that a link copies those records" all_log 'used ZooKeeper.*A link copies them'
