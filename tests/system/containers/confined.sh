#!/usr/bin/env bash
# An unknown user, a read-only root and no capabilities: signals, and the features whose libraries are loaded on first use.
download() {
  root=$here/../../..
  # shellcheck source=tests/support/kdc.sh
  . "$root/tests/support/kdc.sh"
  unpack_kdc >/dev/null 2>&1 || { echo "apt-get cannot download MIT's KDC" && false; }
}
. "$(dirname "$0")/engine.sh"
confined=(--user 1000660000:4711 --read-only --cap-drop ALL --security-opt no-new-privileges)

stop_status() { docker stop -t 60 kafka >/dev/null && docker wait kafka; }
tool() { timeout 60 docker exec -i kafka skiff "$@"; }

must "it starts" run_node "${confined[@]}"
for codec in gzip snappy lz4 zstd; do
  check "the console producer sends $codec" tool console-producer --topic codecs --compression-codec "$codec" < <(records)
done
same "all arrive" 400 "$(tool console-consumer --topic codecs --from-beginning --max-messages 400 | grep -c ^record)"
docker exec kafka sh -c 'sleep 0.1 &'
check "an orphan leaves no zombie" await 20 lacks sleep docker exec kafka ps
same "SIGTERM ends it with status 0" 0 "$(stop_status)"
check "after a clean shutdown" shows kafka_cleanshutdown docker run --rm --user 0 --volumes-from kafka skiff find /var/lib/kafka/data
docker rm -fv kafka >/dev/null
docker run -d --name kafka "${confined[@]}" --add-host zk:127.0.0.1 -e KAFKA_ZOOKEEPER_CONNECT=zk:2181 skiff >/dev/null
await 60 has_logged 'asking the ZooKeeper'
same "and also before the node runs" 143 "$(stop_status)"

mkdir objects mounted
"$root/tests/system/store/faulty_s3.py" objects --key id:secret --port 9000 >s3.log &
background+=($!)
must "it starts with S3" run_node "${confined[@]}" --network host -e KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE=true \
  --env=KAFKA_REMOTE_LOG_STORAGE_{URL=s3://skiff/a,S3_{ENDPOINT=http://127.0.0.1:9000,REGION=us-east-1}} \
  -e AWS_ACCESS_KEY_ID=id -e AWS_SECRET_ACCESS_KEY=secret \
  -e AWS_EC2_METADATA_DISABLED=true -e KAFKA_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS=100 -e KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS=100
tool topics --create --topic kept --config={remote.storage.enable=true,segment.ms=500,local.retention.bytes=0} && produce localhost:9092
check "records move to the bucket" await 60 shows :100$ tool get-offsets --topic kept --time earliest-local
check "and are read from there" has_records localhost:9092

TEST_WORK=$work/mounted python3 -c 'import signal, kdc
realm = kdc.Kdc()
realm.add("kafka/localhost"), realm.add("ann"), open("ready", "w"), signal.pause()' &
background+=($!)
must "a KDC starts" await 60 test -e mounted/ready
login() { echo "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab=\"/m/${1%/*}.keytab\" principal=\"$1@TEST\";"; }
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.kerberos.service.name=kafka "sasl.jaas.config=$(login ann)" >mounted/ann.properties
chmod -R a+rX mounted
must "it starts with Kerberos" run_node "${confined[@]}" --network host -v "$work/mounted:/m:ro" -e SKIFF_COMMAND_CONFIG=/m/ann.properties \
  -e KAFKA_OPTS=-Djava.security.krb5.conf=/m/krb5.conf -e KAFKA_ADVERTISED_LISTENERS=SASL_PLAINTEXT://localhost:9092 \
  -e KAFKA_SASL_KERBEROS_SERVICE_NAME=kafka -e "KAFKA_SASL_JAAS_CONFIG=$(login kafka/localhost)"
check "an admin tool logs in" tool topics --create --topic secret
check "and a console tool" tool console-producer --topic secret <<<hello
