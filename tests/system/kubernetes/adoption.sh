#!/usr/bin/env bash
# The manual's steps on claims that Apache Kafka has written, with the names, folders, owner and node ids of Bitnami's chart.
. "$(dirname "$0")/../../compat/kafka-env.sh"
missing=$(kafka_missing) # before the test loses its network
. "$(dirname "$0")/lib.sh"
[[ -z $missing ]] || skip_all "$missing"
export KAFKA_NODE_OPTS='-XX:TieredStopAtLevel=1 -Xms128M'
ids=(0 1 2 100) claims=(data-kafka-controller-{0,1,2} data-kafka-broker-0)
login=(-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=user1 -X sasl.password=secret)

with_commas() { (IFS=, && echo "$*"); }

# The network is the test's own, so the ports can be fixed.
write_kafka_config() { # ID ROLES QUORUM FOLDER
  local listeners=()
  [[ $2 != *controller* ]] || listeners+=("CONTROLLER://127.0.0.1:$((19000 + $1))")
  [[ $2 != *broker* ]] || listeners+=("CLIENT://127.0.0.1:$((20000 + $1))" "INTERNAL://127.0.0.1:$((21000 + $1))")
  printf '%s\n' "node.id=$1" "process.roles=$2" "$3" "log.dirs=$4" "listeners=$(with_commas "${listeners[@]}")" \
    controller.listener.names=CONTROLLER inter.broker.listener.name=INTERNAL offsets.topic.{num.partitions,replication.factor}=1 \
    listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT >"kafka-$1.properties"
}

start_kafka() { # dynamic|static CONTROLLERS'-ROLES
  local i roles=$2 voters=() initial=() quorum options=()
  for i in "${ids[@]:0:3}"; do voters+=("$i@127.0.0.1:1900$i") initial+=("$i@127.0.0.1:1900$i:c2tpZmYtdGVzdHMta2Fm${i}A"); done
  quorum=controller.quorum.voters=$(with_commas "${voters[@]}")
  if [[ $1 == dynamic ]]; then
    quorum=controller.quorum.bootstrap.servers=$(with_commas "${voters[@]#*@}")
    options=(--initial-controllers "$(with_commas "${initial[@]}")")
  fi
  for i in "${!ids[@]}"; do
    ((i < 3)) || roles=broker options=(${options[0]:+--no-initial-controllers})
    write_kafka_config "${ids[i]}" "$roles" "$quorum" "$STATE/volumes/${volumes[i]}/data"
    kafka_java -XX:TieredStopAtLevel=1 kafka.tools.StorageTool format --cluster-id=c2tpZmYtdGVzdHMta2Fma2 \
      -c "kafka-${ids[i]}.properties" "${options[@]}" || return
  done
  kafka_pids=()
  for i in "${ids[@]}"; do
    "$root/tests/compat/kafka-node.sh" server --config "kafka-$i.properties" >"kafka-$i.log" 2>&1 &
    kafka_pids+=($!)
  done
}

stop_jvms() { kill "$@" && { wait "$@" || (($? == 143)); }; } # PID...

records() { # KCAT-ARGUMENT...
  local topic
  for topic in orders single; do kcat -b "$bootstrap" -C -t "$topic" -e -q -f '%t %p %o %T %k %s\n' "$@"; done | sort
}
group_reads() { timeout 120 kcat -b "$bootstrap" -G billing -X auto.offset.reset=earliest -q "$@" orders; }
send_keys() { seq 1000 | sed 's/.*/&:&/' | kcat -b "$bootstrap" -P -t "$1" -K : -X enable.idempotence=true; } # TOPIC

fill_kafka() { # BROKERS REPLICAS
  bootstrap=127.0.0.1:$((20000 + ids[-1]))
  must "Kafka has its brokers" await 400 "$probe" ready "$1" "$bootstrap"
  must "a topic" "$tools/admin" "$bootstrap" create orders 8 "$2"
  must "one with a single copy of each partition" "$tools/admin" "$bootstrap" create single 4 1
  for topic in orders single; do must "$topic gets records" send_keys "$topic"; done
  group_reads -c 300 >read-by-group
  records >of-kafka
  same "Kafka serves them, and a group has read some" "2000 300" "$(wc -l <of-kafka) $(wc -l <read-by-group)"
  ((${#ids[@]} == 1)) || must "its broker stops" stop_jvms "${kafka_pids[3]}"
  must "its controllers stop" stop_jvms "${kafka_pids[@]:0:3}"
}

make_claims() { # STORAGE-CLASS
  local i
  for i in "${!ids[@]}"; do
    chown -R 1001:1001 "$STATE/volumes/${volumes[i]}/data"
    echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ${claims[i]}}, spec: {volumeName: ${volumes[i]},
      storageClassName: '$1', accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}}" | kubectl create -f - || return
  done
  kubectl wait --for 'jsonpath={.status.phase}=Bound' pvc --all --timeout 1m
}

checksums() { find "$STATE"/volumes/*/data -type f ! -name .lock -exec md5sum {} + | sort; }
pods_wait() { [[ $(kubectl logs -l app.kubernetes.io/instance=skiff | grep -c '^Waiting until Kafka') == "$1" ]]; } # COUNT
convert() { bash <(page_block docs/operate/kubernetes.md 'adopt.sh save'); }

install_chart() {
  ((${#ids[@]} == 1)) || must "the manual's commands rename the broker's claim" manual 'kubectl patch pv'
  must "the manual's values are installed" helm install skiff "$chart" --no-hooks -f <(page_block docs/operate/kubernetes.md adopt:) "$@"
  must "all pods wait" await 120 pods_wait "${#ids[@]}"
}

remove_chart() { uninstall skiff default && kubectl delete pod,pvc --all; }

finish_adoption() { # NODES: each as ID:IS-VOTER
  bootstrap=kafka.$domain:9092
  must "the manual's commands convert the claims" lacks 'Refused|exit code' convert
  must "the pods get ready" kubectl wait --for condition=Ready pods -l app.kubernetes.io/instance=skiff --timeout 2m
  check "the commands may be repeated" lacks 'Refused|exit code' convert
  must "the manual's command ends the adoption" manual adopt=false
  check "each record has its offset and time" cmp of-kafka <(records "${login[@]}")
  group_reads -e "${login[@]}" >>read-by-group
  check "the group goes on where it was" cmp <(seq 1000) <(sort -n read-by-group)
  same "the nodes have their ids and votes" "$1" \
    "$(kubectl exec kafka-controller-0 -- skiff node list --json | jq -r '.nodes[] | "\(.id):\(.voter)"' | xargs)"
  check "helm test passes" helm test skiff
}

must "the passwords" put_secret kafka-passwords --from-literal={admin,user1}=secret
volumes=(plain-{1..4})
must "Kafka starts as in Bitnami's chart 32, with one more broker" start_kafka dynamic controller,broker
fill_kafka 4 3
must "its claims" make_claims ''
checksums >before
must "the chart is installed on them, without adopt" helm install skiff "$chart" --no-hooks --set fullnameOverride=kafka-controller
check "a pod says why it does not start" await 60 shows "has Kafka's data" kubectl logs kafka-controller-0
must "the release is uninstalled" uninstall skiff default
must "it is installed without the broker" helm install skiff "$chart" --no-hooks --set replicas=3 \
  -f <(page_block docs/operate/kubernetes.md adopt:)
must "the controllers wait" await 120 pods_wait 3
check "and are not converted" refuses 'no pod: 100[.]' convert
must "that release is uninstalled, too" uninstall skiff default
install_chart
mark=$STATE/volumes/plain-4/data/.kafka_cleanshutdown
mv "$mark" mark
check "one broker that did not stop cleanly stops all pods" refuses 'kafka-controller-3 has not passed' convert
mv mark "$mark"
check "none of this has changed a file of Kafka" diff before <(checksums)
finish_adoption "0:true 1:true 2:true 100:false"
check "an upgrade that forgets the node ids is refused" refuses 'begin nodeIds with 0, 1, 2, 100' \
  helm upgrade skiff "$chart" --reuse-values --set-json 'nodeIds=[]'
must "the cluster shrinks to three nodes" helm upgrade skiff "$chart" --reuse-values --set replicas=3 --wait --timeout 4m
check "and keeps the records" cmp of-kafka <(records "${login[@]}")
must "it is removed" remove_chart

volumes=(fast-{1..4})
must "Kafka starts as in chart 31, with controllerOnly" start_kafka static controller
fill_kafka 1 1
must "its claims" make_claims fast
install_chart --set persistence.storageClass=fast
finish_adoption "0:true 1:true 2:true 100:false"
must "it is removed" remove_chart

ids=(0) volumes=(plain-5)
must "Kafka starts as a single node" start_kafka static controller,broker
fill_kafka 1 1
must "its claim" make_claims ''
install_chart --set replicas=1 --set-json 'nodeIds=[]'
finish_adoption 0:true
