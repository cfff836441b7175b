#!/usr/bin/env bash
# The container image without a container engine: its own scripts in a chroot, as its own user, in a network of their own.
if [[ ${1:-} != inside ]]; then
  . "$(dirname "${BASH_SOURCE[0]}")/../../support/features.sh"
  require_features mount-namespaces
  command -v busybox >/dev/null || { echo "1..0 # SKIP image: busybox is not installed"; exit 0; }
  exec unshare --net --mount "$0" inside
fi
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
busybox ip link set lo up

# Other tests may be reading the image in build/dist, so this one gets a folder of its own there.
mkdir -p "$work/dist" "$root/build/dist" && mount --bind "$work/dist" "$root/build/dist" || exit 1
export PGO=off # a profile would take minutes; the tests of containers have that image
must "make image, without a network" build_with "$root" "$(page_block docs/operate/containers.md 'make image')" --old-file=build/release/skiff
tar -C "$work" -xf "$(built "skiff-*-image-$arch.tar")"
check_image_size "$(built "skiff-*-image-$arch.tar")"

fresh_container() {
  rm -rf "$work/root" && mkdir "$work/root"
  tar -C "$work/root" -xf "$work/base.tar" && tar -C "$work/root" -xf "$work/skiff.tar"
  echo '127.0.0.1 localhost' >"$work/root/etc/hosts"
  touch "$work/root/dev/null"
}
enter() { # [VARIABLE=VALUE]... COMMAND...; replaces the calling shell
  # shellcheck disable=SC2016 # for the inner shell
  exec unshare --mount sh -c 'mount --bind /dev/null "$0/dev/null" && exec chroot --userspec=1000:1000 "$0" /bin/env -i PATH=/usr/bin:/bin "$@"' \
    "$work/root" "$@" 2>&1
}
start() { # NAME [VARIABLE=VALUE]... COMMAND...
  : >"$work/log"
  enter "${@:2}" >>"$work/log" &
  # shellcheck disable=SC2034 # for lib.sh
  background=($!)
  check "$1" await 60 grep 'Kafka Server started' "$work/log" || { cat "$work/log"; exit 1; }
}
refused() { matches "refused: $1" "$2.*status 1" "$( (enter "${@:3}" timeout 60 /etc/kafka/docker/run); echo "status $?")"; }

fresh_container
start "it starts without a variable" /etc/kafka/docker/run
check "it takes records" produce 127.0.0.1:9092
check "SIGTERM reaches the node" stop_node
start "it starts again, with HTTP" HOSTNAME=localhost KAFKA_ADMIN_HTTP_LISTENER=127.0.0.1:9644 \
  'KAFKA_CREATE_TOPICS=ledger:1:1:delete --config=retention.ms=-1 --config segment.ms=60000, last:1:1' /etc/kafka/docker/run
check "with its records" has_records 127.0.0.1:9092
must "and creates topics" await 60 grep 'the topic last exists' "$work/log"
check "with the options behind them" shows 'retention.ms=-1,segment.ms=60000' \
  "$root/build/release/skiff" topics --describe --topic ledger --bootstrap-server 127.0.0.1:9092
is_read_inside() (enter /opt/kafka/bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --include '.*' --from-beginning --max-messages 1)
check "which the console consumer reads" is_read_inside
is_ready() (enter wget -q -O - http://127.0.0.1:9644/ready)
check "a health check can ask /ready" await 60 is_ready
status_of() { (enter "$@" >/dev/null); echo $?; }
same "or nc, or cub" '0 0 1 0 1' "$(status_of nc -z localhost 9092) $(status_of nc localhost 9092 -vzw1) $(status_of nc -z localhost 9093) $(
  status_of cub kafka-ready -b localhost:9092 1 30) $(status_of cub kafka-ready 2 0 -b localhost:9092)"
stop_node
mkdir -p "$work/root/opt/bitnami/kafka/conf"
config_beside() { # LINE
  echo "$1" >"$work/root/opt/bitnami/kafka/conf/server.properties"
  (enter /opt/skiff/print-config)
}
matches "a config in Bitnami's older folder counts" 'num.partitions=7' "$(config_beside num.partitions=7)"
printed=$(config_beside log.dirs=/tmp/elsewhere)
matches "unless it would leave the records behind" "WARNING: .* lacks this node's records" "$printed"
check "the node then keeps its directory" lacks elsewhere echo "$printed"
rm "$work/root/opt/bitnami/kafka/conf/server.properties"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost \
  -keyout "$work/root/node.pem" -out "$work/root/node.crt" 2>/dev/null
cat "$work/root/node.crt" >>"$work/root/node.pem" && chmod a+r "$work/root/node.pem"
printf 'security.protocol=SSL\nssl.truststore.location=%s\n' "$work/root/node.crt" >"$work/tls.properties"
start "it starts with a TLS listener" KAFKA_LISTENERS=SSL://localhost:9095 KAFKA_INTER_BROKER_LISTENER_NAME=SSL \
  KAFKA_SSL_KEYSTORE_LOCATION=/node.pem KAFKA_SSL_TRUSTSTORE_LOCATION=/node.crt /etc/kafka/docker/run
check "which serves" "$root/build/release/skiff" topics --list --bootstrap-server localhost:9095 --command-config "$work/tls.properties"
stop_node
echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret"; };' >"$work/root/jaas.conf"
for family in kafka confluent; do
  start "the script in /etc/$family finds the JAAS file of EXTRA_ARGS" KAFKA_LISTENERS=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9095 \
    KAFKA_SASL_ENABLED_MECHANISMS=PLAIN 'EXTRA_ARGS=-name kafkaServer -Djava.security.auth.login.config=/jaas.conf' "/etc/$family/docker/run"
  stop_node
done
refused "the id of another cluster" 'has the data of cluster' CLUSTER_ID=4L6g3nShT-eMCtK--X86sw
refused "any other text as its id" 'not of mine' CLUSTER_ID=mine
refused "a wrong value" 'num.partitions=many' KAFKA_NUM_PARTITIONS=many
start "a node with data starts with an unknown variable" KAFKA_NUM_PARTITION=2 /etc/kafka/docker/run
check "and no word of unused data" lacks "has a node's data" cat "$work/log"
stop_node
start "it starts on another directory" KAFKA_CFG_LOG_DIRS=/bitnami/kafka/data /etc/kafka/docker/run
check "and says where the earlier records are" grep "WARNING: /var/lib/kafka/data has a node's data" "$work/log"
stop_node
mv "$work/root/bitnami/kafka/data" "$work/root/var/lib/kafka/data/earlier"
start "it starts on an empty directory" KAFKA_LOG_DIRS=/tmp/empty /etc/kafka/docker/run
check "and also finds records at another depth" grep "WARNING: /var/lib/kafka/data/earlier has a node's data" "$work/log"
stop_node
mv "$work/root/var/lib/kafka/data/earlier" "$work/root/bitnami/kafka/data"
start "it starts with other users than before" KAFKA_CLIENT_{USERS=ann,PASSWORDS=new} /etc/kafka/docker/run
check "and says that SCRAM keeps the old ones" grep 'SCRAM keeps' "$work/log"
stop_node
start "it starts with only a variable that advertises a mapped port" KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092 /etc/kafka/docker/run
same "and stays on 9092" 0 "$(status_of nc -z localhost 9092)"
stop_node
echo advertised.listeners=PLAINTEXT://localhost:29092 >"$work/root/mnt/shared/config/server.properties"
start "it starts with a file that advertises a mapped port" /etc/kafka/docker/run
same "and listens on 9092" 0 "$(status_of nc -z localhost 9092)"
stop_node
mapfile -t variables < <(enter skiff internal config-table | awk 'NR > 2 { gsub(/\./, "_", $2); print "KAFKA_" toupper($2) "=1" }')
same "of all settings, only Java's reporters are passed over" 'skiff: these variables have no effect here: KAFKA_METRIC_REPORTERS' \
  "$(enter "${variables[@]}" /etc/kafka/docker/print-config | grep ^skiff:)"

fresh_container
for variable in NUM_PARTITION=2 CFG_ADVERTISED_LISTENER=x SASL_OAUTHBEARER_EXPECTED_SCOPE=x SSL_ENABLED=true LOG_RETENTION_DAYS=900 \
  LISTENER_NAME_PLAINTEXT_SECURITY_PROTOCOL=SSL INTER_BROKER_PROTOCOL=SSL KEYSTORE=x KEYTAB=x; do
  refused "KAFKA_$variable" "no setting for KAFKA_${variable%=*} " "KAFKA_$variable"
done
refused "days, which are not taken for milliseconds" 'DAYS .it bears on the safety' KAFKA_LOG_RETENTION_DAYS=7
(enter KAFKA_NUM_PARTITION=2 SKIFF_IGNORE_VARIABLES=KAFKA_NUM_PARTITION /etc/confluent/docker/configure) >/dev/null
same "but not once it is listed as advised" 0 $?
harmless=(KAFKA_{BUFFER_MEMORY=1,HOST=kafka,LISTENER_NAME_PLAINTEXT_SECURITY_PROTOCOL=plaintext,REPLICATION_FACTOR=1,SSL_ENABLED=false,TLS=off})
same "other unknown variables cost a warning" \
  "skiff: WARNING: these variables name no setting, and are ignored: ${harmless[*]%=*} status 0" \
  "$( (enter "${harmless[@]}" /etc/confluent/docker/configure) | grep 'no setting' | tr '\n' ' '; echo "status ${PIPESTATUS[0]}")"
same "dub and ub check variables and paths" '0 1 0 1 2' "$(status_of A=1 dub ensure-atleast-one B A) $(status_of ub ensure B) $(
  status_of dub path /tmp writable) $(status_of ub path /usr writable) $(status_of dub template a b)"
refused "a missing password file" 'KEY_CREDENTIALS: /etc/kafka/secrets/pw is not a file' KAFKA_SSL_KEY_CREDENTIALS=pw
refused "Bitnami's default password" 'needs KAFKA_CLIENT_PASSWORDS' KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092
kraft=(CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk KAFKA_NODE_ID=7 'KAFKA_LISTENERS=PLAINTEXT://:9093,CONTROLLER://:9094' KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS=7@localhost:9094 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093)
start "Confluent's script starts it" "${kraft[@]}" /etc/confluent/docker/run
check "with the id that was asked for" grep 'in cluster MkU3OEVBNTcwNTJENDM2Qg' "$work/log"
check "on the port that was asked for" produce 127.0.0.1:9093
stop_node
start "Apache's script starts it on the same volume" "${kraft[@]}" /etc/kafka/docker/run
check "with the same records" has_records 127.0.0.1:9093
stop_node

fresh_container
with_users() { # NAME USERS [VARIABLE=VALUE]...
  start "$1" HOSTNAME=localhost KAFKA_CLIENT_{USERS,PASSWORDS}="$2" KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512 \
    KAFKA_CFG_{LISTENERS=SASL_PLAINTEXT://localhost:9092,SECURITY_INTER_BROKER_PROTOCOL=SASL_PLAINTEXT} \
    KAFKA_CLIENT_LISTENER_NAME=SASL_PLAINTEXT "${@:3}" /etc/kafka/docker/run
}
user_tool() (enter skiff user "$@" -c /opt/kafka/config/producer.properties)
with_users "it starts with three users" ann,bob,eve
must "a fourth is not from a variable" user_tool create joe --password-file /etc/hosts
must "and one is deleted by hand" user_tool delete --yes eve
stop_node
with_users "it starts with one, who may not delete users" ann \
  KAFKA_CFG_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer KAFKA_CFG_SUPER_USERS=User:ANONYMOUS
# In a chroot the script that deletes users outlives its node, and its unfinished attempt would reach the next one.
for user in bob eve; do check "and warns of $user" await 30 grep "WARNING: $user .* can still log in" "$work/log"; done
stop_node
with_users "it starts with that right" ann
for user in bob eve; do check "and deletes $user" await 60 grep "$user .* has no SCRAM password now" "$work/log"; done
same "but no other" 'ann joe' "$(user_tool list | awk 'NR > 1 { print $1 }' | sort -u | xargs)"
stop_node

for host in localhost kafka1; do # as Testcontainers, and as a compose file
  fresh_container
  echo '127.0.1.1 kafka1' >>"$work/root/etc/hosts"
  start "it starts with zookeeper.connect=$host:2181" "KAFKA_ZOOKEEPER_CONNECT=$host:2181" KAFKA_BROKER_ID=1 /etc/confluent/docker/run
  stop_node
done

printf '\xef\xbb\xbfbroker.id = 3\r\nlog.dir=/tmp/data' >"$work/root/mnt/shared/config/server.properties"
# shellcheck disable=SC2016 # a password
printf 'a\\b$c\r\n' >"$work/root/etc/kafka/secrets/pw"
# shellcheck disable=SC2016 # a password
same "a mounted file, then variables; none of the JVM or of Kubernetes" 'skiff: these variables have no effect here: KAFKA_JMX_PORT KAFKA_MINE
broker.id = 3
log.dir=/tmp/data

a.b_c-d=x=y z
advertised.listeners=A_B://[::1]:1,C://kafka:2
e-f.g=1
listener.name.a_b.scram-sha-256.sasl.jaas.config=j
listeners=A_B://0.0.0.0:1,C://0.0.0.0:2
ssl.key.password=a\\b$c' \
  "$(enter $'KAFKA_A_B__C___D=x=y\nz' 'KAFKA_ADVERTISED_LISTENERS=A_B://[::1]:1,C://kafka:2' KAFKA_E-f.g=1 KAFKA_CFG_E___F_G=2 \
    KAFKA_LISTENER_NAME_A_B_SCRAM_SHA_256_SASL_JAAS_CONFIG=j KAFKA_SSL_KEY_CREDENTIALS=pw KAFKA_MINE=1 SKIFF_IGNORE_VARIABLES=KAFKA_MINE \
    KAFKA_JMX_PORT=1 KAFKA_HEAP_OPTS=-Xmx1g KAFKA_PORT=tcp://localhost:9092 KAFKA_SERVICE_HOST=localhost KAFKA_PORT_9092_TCP_PROTO=tcp \
    /etc/kafka/docker/print-config)"
