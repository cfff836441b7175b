#!/usr/bin/env bash
# From one node to three, five and three again under `skiff verify`, with an operator's mistakes on the way.
. "$(dirname "$0")/lib.sh"

scale() { deploy --reuse-values --set "replicas=$1" "${@:2}"; }
replica_counts() { tool topics --describe --json | jq -cs '[.[].partitions[].isr | length] | unique'; }

must "one node is installed" deploy --set replicas=1 --set-json 'topics=[{"name": "early", "partitions": 10}]' \
  --set-json 'config={"balancer.delay.ms": 1000, "offsets.topic.num.partitions": 5, "transaction.state.log.num.partitions": 5}'
must "and gets records" send_numbers early
start_verify

must "it grows to three nodes" scale 3
same "which all vote" "0 1 2" "$(nodes 'select(.voter).id')"
same "every partition has three replicas in sync" "[3]" "$(replica_counts)"
check "of which writes need two" shows 'min.insync.replicas=2' tool topics --describe --topic early
before=$(containers)
check "it does not go back to one" refuses 'would remove the controllers 1 2' scale 1

must "the manual's command grows it to five" env -C "$root" bash -ec "$(page_block docs/operate/kubernetes.md replicas=5)"
same "the new nodes are only brokers" "3 4" "$(nodes 'select(.voter | not).id')"
check "and get a share of the first topic" await 90 shows 'Replicas: [0-9,]*[34]' tool topics --describe --topic early
must "a topic lives only on them" tool topics --create --topic single --replica-assignment 3,4
must "and gets records" send_numbers single
must "another one has four replicas" tool topic apply wide --replication-factor 4
check "which stops the shrinking" refuses 'below a replication factor.*wide has 4' scale 3
must "until it is deleted" tool topics --delete --topic wide

must "kubectl scale passes the hook by" kubectl scale statefulset kafka-skiff --replicas 4
check "skiff doctor names the missing broker" await 60 refuses 'node 4 is down' in_pod skiff doctor
check "the last copy of a partition is not given up" refuses 'single-1 has no leader' scale 3 --force-conflicts --set drainThrottle=7M
check "the other drain was throttled" shows 'Broker 3: .* up to 7.0 MiB/s' kubectl logs job/kafka-skiff-prepare
same "and no broker stays drained" "up up up up down" "$(nodes .state)"
must "kubectl scale brings the broker back, and adds a pod" kubectl scale statefulset kafka-skiff --replicas 6
check "which says why it does not start" await 60 shows 'has no service' kubectl logs kafka-skiff-5
must "the cluster is healthy" await 90 is_healthy 5

must "it shrinks to three" scale 3 --force-conflicts
check "which are all that it knows" await 30 nodes_are "0 1 2" .id
check "and healthy" is_healthy 3
check "the only copies have moved" has_numbers single

must "it grows again, onto the old volumes" scale 5
check "which get replicas" await 90 nodes_are "0 1 2 3 4" 'select(.replicas > 0).id'
must "a rollback shrinks it, too" helm rollback kafka --wait --timeout 4m
check "to a healthy cluster" is_healthy 3
same "none of this has restarted the first three pods" "$before" "$(containers)"
finish_verify

must "the release is uninstalled" uninstall kafka default
check "one node cannot start on the volume of a larger cluster" refuses 'not ready' deploy --set replicas=1 --timeout 10s
must "three nodes can" deploy --set replicas=3
check "and have the records" await 60 has_numbers early
