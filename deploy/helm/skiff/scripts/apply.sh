#!/usr/bin/env bash
# After an install, an upgrade or a rollback: finishes shrinking or growing, and applies topics, users, ACLs and quotas.
. "${0%/*}/hook.sh"

await() { # WHAT COMMAND...: Helm's --timeout is the limit
  echo "Waiting until $1."
  until "${@:2}"; do sleep 1; done
}

has_wanted_brokers() {
  [[ $(skiff cluster list-endpoints | awk 'NR > 1 { print $1 }' | sort -n) == "$(seq 0 $((REPLICAS - 1)))" ]]
}
has_new_default() { [[ $(skiff configs --describe --broker 0 --all) == *" default.replication.factor=$REPLICATION_FACTOR "* ]]; }
has_no_moves() { [[ $(skiff reassign-partitions --list) == 'No partition reassignments found.' ]]; }

# A broker that is unregistered while drained may come back only with an empty volume. Kubernetes keeps the volume, and would give it to
# the next pod with this index.
unregister() { # ID...
  local id
  drain "$@"
  for id; do
    skiff node undrain "$id"
    skiff cluster unregister --id "$id"
  done
}

# The controller does the same for internal topics by itself.
replicate_topics() {
  local described plan topics topic
  described=$(skiff topics --describe --exclude-internal | awk '$2 != "_schemas"')
  plan=$(awk -v factor="$REPLICATION_FACTOR" -v brokers="$REPLICAS" '$7 == "Replicas:" && split($8, ids, ",") < factor {
    printf "%s{\"topic\":\"%s\",\"partition\":%d,\"replicas\":[", (count++ ? "," : ""), $2, $4
    for (i = 0; i < factor; i++) printf "%s%d", (i ? "," : ""), (count + i) % brokers
    print "]}"
  }' <<<"$described")
  [[ $plan ]] || return 0
  # The balancer would skip these topics from now on, as if an operator had chosen their brokers.
  topics=$(awk '$7 == "ReplicationFactor:" && !/balancer.enable=/ { print $2 }' <<<"$described")
  for topic in $topics; do skiff configs --alter --topic="$topic" --add-config balancer.enable=true; done
  echo "{\"partitions\":[$plan]}" >/run/skiff/plan.json
  skiff reassign-partitions --execute --additional --reassignment-json-file /run/skiff/plan.json
}

# The votes come last: as long as one is missing, the next run of this hook resumes here.
grow_from_one_node() {
  await "node 0 gives new topics $REPLICATION_FACTOR replicas" has_new_default
  await "no replica moves" has_no_moves
  replicate_topics
  await "the new replicas are in sync" has_no_moves
  skiff quorum add 1 2
}

remove_user() { # NAME
  local described mechanism
  described=$(skiff configs --describe --user="$1")
  for mechanism in SCRAM-SHA-256 SCRAM-SHA-512; do
    [[ $described != *$mechanism=iterations* ]] || skiff configs --alter --user="$1" --delete-config "$mechanism"
  done
}

check_config
await "exactly the brokers 0 to $((REPLICAS - 1)) are up" has_wanted_brokers
surplus=$(surplus_nodes)
read -ra ids <<<"$surplus"
unregister "${ids[@]}"
voter_count=$(skiff quorum status | grep -cE '^ *[0-9]+ +(leader|voter) ')
((voter_count >= VOTERS)) || grow_from_one_node
# A config file's value counts only when the cluster forms.
skiff configs --alter --broker-defaults --add-config "min.insync.replicas=$MIN_INSYNC_REPLICAS"
skiff apply /etc/skiff/chart/cluster.json
# shellcheck source=/dev/null
. /etc/skiff/chart/removals.sh
