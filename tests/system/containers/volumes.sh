#!/usr/bin/env bash
# Volumes at each family's path, at wrong ones, and with Kafka's own data. No record lands outside the volume without a warning.
. "$(dirname "$0")/../../compat/kafka-env.sh"
download() { ! kafka_missing | grep .; }
. "$(dirname "$0")/engine.sh"

has_them_with() { run_node "$@" && has_records localhost:9092 && lacks WARNING: docker logs kafka; }
keeps_records() { run_node "$@" && produce localhost:9092 && has_them_with "$@"; }
warns() { run_node "${@:2}" && has_logged "WARNING: $1"; }
refused() { matches "refused: $1" "$2.*status 1$" "$(timeout 60 docker run --rm "${@:3}" skiff 2>&1; echo "status $?")"; }
checksums() { find of-kafka -type f -exec md5sum {} + | sort; }

for path in /var/lib/kafka{/data,} /bitnami{,/kafka,/kafka/data} /tmp/{kraft-combined,kafka}-logs; do
  check "a volume at $path, any user, a read-only root" keeps_records -v "at${path//\//-}:$path" --user 4711:4711 --read-only
done
check "a volume that moves from /bitnami to Confluent's path" has_them_with -v at-bitnami:/var/lib/kafka/data --user 4711
check "and one that moves the other way" has_them_with -v at-var-lib-kafka-data:/bitnami/kafka --user 4711
refused "another user's data" 'user 1000 cannot.*add user: "4711"' -v at-bitnami:/bitnami
check "a warning for a volume at an unknown path" warns '/var/lib/kafka/data is not on a named volume' -v other:/kafka
check "and for log.dirs beside the volume" warns '/tmp/logs is not.*KAFKA_LOG_DIRS=/bitnami/kafka/data' \
  -v other:/bitnami -e KAFKA_LOG_DIRS=/tmp/logs
check "which keeps the records when it is set as advised" keeps_records -v other:/bitnami -e KAFKA_LOG_DIRS=/bitnami/kafka/data
install -d -o 1001 folder
refused "another user's folder" 'cannot write to /bitnami/kafka, which belongs to user 1001' -v "$work/folder:/bitnami/kafka"
refused "a read-only volume" 'cannot write to /bitnami/kafka/data' -v other:/bitnami:ro
refused "a mistyped file, of which Docker makes a folder" 'is not a file' -v "$work/typo:/mnt/shared/config/server.properties"
check "that user's container takes the folder" keeps_records -v "$work/folder:/bitnami/kafka" --user 1001
refused "a second container on it" 'in use by another process' -v "$work/folder:/bitnami/kafka" --user 1001
docker rm -fv kafka >/dev/null

mkdir secured
printf '%s\n' listeners=SASL_PLAINTEXT://:9092 sasl.enabled.mechanisms=PLAIN >secured/server.properties
reads_config() { shows '^listeners=SASL' docker run --rm -v "$work/$1" skiff /opt/skiff/print-config; } # MOUNT
for path in {/opt,}/bitnami/kafka/{conf,config}; do check "a folder with a config counts at $path" reads_config "secured:$path"; done
check "so does a file in place of Apache's defaults" reads_config secured/server.properties:/etc/kafka/docker/server.properties
for path in /etc/kafka{,/docker} /opt/kafka/config/kraft; do
  refused "security in a file at $path, which is not read" 'would lack the security' -e KAFKA_NODE_ID=1 \
    -v "$work/secured/server.properties:$path/server.properties"
done
check "a node with data starts beside such a file" run_node -v other:/bitnami -v "$work/secured:/etc/kafka"
check "a new volume has only the image's example" warns '/opt/kafka/config/server.properties is not read' -v config:/opt/kafka/config
docker rm -fv kafka >/dev/null

mkdir -p with-zookeeper/orders-0 && printf '%s\n' version=0 broker.id=1 cluster.id=4L6g3nShT-eMCtK--X86sw >with-zookeeper/meta.properties
refused "the directory of a Kafka with ZooKeeper" 'used ZooKeeper' -v "$work/with-zookeeper:/var/lib/kafka/data" --user 0

printf '%s\n' node.id=0 process.roles=broker,controller listeners=PLAINTEXT://:9092,CONTROLLER://:9093 \
  controller.listener.names=CONTROLLER advertised.listeners=PLAINTEXT://localhost:9092 controller.quorum.voters=0@localhost:9093 >kafka.properties
sed 's/^/KAFKA_CFG_/' kafka.properties >kafka.env
echo "log.dirs=$work/of-kafka/data" >>kafka.properties
KAFKA_NODE_OPTS=-XX:TieredStopAtLevel=1 "$root/tests/compat/kafka-node.sh" server --config kafka.properties >kafka.log 2>&1 &
background=($!)
must "Kafka starts" await 240 kcat -b localhost:9092 -L
must "and takes records" produce localhost:9092
stop_node
chown -R 1001 of-kafka
before=$(checksums) options=(--env-file kafka.env --user 1001 -v "$work/of-kafka:/bitnami/kafka")
refused "Kafka's data" /opt/skiff/adopt "${options[@]}"
same "which is unchanged" "$before" "$(checksums)"
check "the image adopts it" docker run --rm "${options[@]}" skiff /etc/kafka/docker/adopt
check "and has Kafka's records" has_them_with "${options[@]}"
